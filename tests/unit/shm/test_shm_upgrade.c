/* test_shm_upgrade.c - a region of the oldest format is converted with all its keys, wherever the
 * process dies, and stays as it was if its file cannot grow.
 *
 * No release that the tests build writes that format. So the test rewrites a new region, which
 * holds only short strings: it has no common shard then, and no trees of functions.
 */
#include <criterion/criterion.h>
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fixture.h"
#include "shm/shm_crash.h"
#include "shm/shm_upgrade.h"

#define SHARED_BYTES 100000u
#define MARK 77u /* in the shared page */

static struct fixture f;
static struct shm_error e;
static int fd; /* keeps the file, which has no name */
static uint64_t digest;

static uint64_t
round_up(uint64_t n, uint64_t unit)
{
    return (n + unit - 1) / unit * unit;
}

static void
rewrite_as_oldest(struct shm_region *r)
{
    struct shm_header_sh *h = r->header;
    const size_t roots_bytes = h->databases * sizeof(struct shm_dbroot_sh);
    h->core_version = SHM_CORE_OLDEST;
    h->off_dbroots = h->off_shards + h->shards * sizeof(struct shm_shard_sh);
    h->off_locks = round_up(h->off_dbroots + h->shards * roots_bytes, 128);
    h->off_keyslots = h->off_locks + (h->shards + SHM_REGISTRIES) * sizeof(struct shm_lock_sh);
    h->layout_crc = shm_region_geometry_crc(h);
    for (unsigned shard = 0; shard < h->shards; shard++)
        memmove(r->base + h->off_dbroots + shard * roots_bytes, shm_region_dbroot(r, shard, 0),
            roots_bytes);
    memset(r->base + h->off_locks, 0, h->off_slots - h->off_locks);
    shm_region_bind(r);
    shm_region_reset_locks(r);
}

static void
make_oldest(void)
{
    char key[16];
    fixture_open(&f, 2);
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter_all(&f.tx);
    for (int i = 0; i < 200; i++) {
        snprintf(key, sizeof key, "k%d", i);
        cr_assert(fixture_put(&f.tx, key, key, strlen(key)));
    }
    cr_assert(shm_tx_commit(&f.tx));
    digest = fixture_digest(&f.region);
    *(uint64_t *)f.region.shared = MARK;
    rewrite_as_oldest(&f.region);
    fd = dup(f.region.fd);
    fixture_close(&f);
}

static void
attach(void)
{
    char path[40];
    snprintf(path, sizeof path, SHM_UNNAMED "%d", fd);
    cr_assert(shm_region_attach(&f.region, path, &e), "%s", e.text);
    cr_assert_eq(fixture_digest(&f.region), digest);
}

static void
carry(const void *old, void *new, uint32_t core_version)
{
    *(uint64_t *)new = *(const uint64_t *)old + core_version;
}

/* Does what a start does, and then opens the region once more. */
static void
expect_conversion(void)
{
    attach();
    if (f.region.header->core_version == SHM_CORE_OLDEST)
        cr_assert(shm_upgrade(&f.region, SHARED_BYTES, carry, &e), "%s", e.text);
    cr_assert_eq(*(uint64_t *)f.region.shared, MARK + SHM_CORE_OLDEST);
    memset(f.region.shared, 0xFF, SHARED_BYTES); /* it is nobody else's */
    shm_region_close(&f.region, false);
    attach();
    cr_assert_eq(f.region.header->core_version, SHM_CORE_CONVERTED);
    fixture_check(&f);
    shm_region_close(&f.region, false);
    close(fd);
}

Test(upgrade, leaves_the_old_format_if_the_file_cannot_grow)
{
    struct rlimit before;
    make_oldest();
    attach();
    cr_assert_eq(getrlimit(RLIMIT_FSIZE, &before), 0);
    signal(SIGXFSZ, SIG_IGN);
    cr_assert_eq(setrlimit(RLIMIT_FSIZE, &(struct rlimit){f.region.bytes, before.rlim_max}), 0);
    const bool upgraded = shm_upgrade(&f.region, SHARED_BYTES, carry, &e);
    cr_assert_eq(setrlimit(RLIMIT_FSIZE, &before), 0);
    cr_assert(!upgraded && strstr(e.text, "needs 2 MB more"), "%s", e.text);
    cr_assert_eq(f.region.header->core_version, SHM_CORE_OLDEST);
    shm_region_close(&f.region, false);
    expect_conversion();
}

#ifdef KVSTASH_CRASH_POINTS
Test(upgrade, is_completed_after_a_death_at_any_point, .timeout = 600)
{
    int status = 0;
    uint64_t point = 0;
    do {
        make_oldest();
        attach();
        point++;
        const pid_t pid = fork();
        cr_assert_geq(pid, 0);
        if (pid == 0) {
            shm_crash_arm(point);
            _exit(!shm_upgrade(&f.region, SHARED_BYTES, carry, &e));
        }
        cr_assert_eq(waitpid(pid, &status, 0), pid);
        shm_region_close(&f.region, false);
        expect_conversion();
    } while (WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
    cr_assert(status == 0 && point > 5, "status %d at point %lu", status, (unsigned long)point);
}
#endif
