/* test_shm_region.c - a region that cannot be made, opened or enlarged is refused with the reason,
 * and its file stays as it was. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "shm/shm_page.h"

static struct shm_region r;
static struct shm_error e;
static char path[100], long_path[300];
static struct shm_region_options options;

static void
choose_options(void)
{
    snprintf(path, sizeof path, "/dev/shm/kvstash-test-region-%d", (int)getpid());
    memset(long_path, 'x', sizeof long_path - 1);
    options = (struct shm_region_options){.path = path,
        .bytes = 64 << 20,
        .shards = 4,
        .databases = 2,
        .slots = 3,
        .shared_bytes = 4096,
        .hugepages = SHM_HUGEPAGES_NEVER};
}

static void
remove_file(void)
{
    unlink(path);
}

TestSuite(region, .init = choose_options, .fini = remove_file);

static void
expect_refusal(bool done, const char *reason)
{
    cr_assert_not(done, "not refused: %s", reason);
    cr_assert(strstr(e.text, reason), "'%s' is not: %s", e.text, reason);
}

#define EXPECT_NO_REGION_WITH(option, value, reason)                                               \
    do {                                                                                           \
        struct shm_region_options o = options;                                                     \
        o.option = value;                                                                          \
        expect_refusal(shm_region_create(&r, &o, &e), reason);                                     \
        cr_assert_neq(access(path, F_OK), 0);                                                      \
    } while (0)

Test(region, is_not_made_with_impossible_options)
{
    EXPECT_NO_REGION_WITH(shards, 3, "must be a power of two");
    EXPECT_NO_REGION_WITH(databases, SHM_DATABASES_MAX + 1, "databases is 16385");
    EXPECT_NO_REGION_WITH(slots, SHM_SLOTS_MAX + 1, "process slots: 121");
    EXPECT_NO_REGION_WITH(path, long_path, "xxx");
}

static void
create_and_close(void)
{
    cr_assert(shm_region_create(&r, &options, &e), "%s", e.text);
    *(uint64_t *)r.shared = 7;
    shm_region_close(&r, false);
}

static void
expect_same_region(void)
{
    cr_assert(shm_region_attach(&r, path, &e), "%s", e.text);
    cr_assert_eq(*(uint64_t *)r.shared, 7);
    shm_region_close(&r, false);
}

Test(region, is_not_made_over_another_one)
{
    create_and_close();
    expect_refusal(shm_region_create(&r, &options, &e), "File exists");
    expect_same_region();
}

Test(region, is_not_opened_if_others_can_reach_it)
{
    char other[sizeof path + 8];
    snprintf(other, sizeof other, "%s-other", path);
    create_and_close();
    cr_assert_eq(chmod(path, 0644), 0);
    expect_refusal(shm_region_attach(&r, path, &e), "is not a region of this user");
    cr_assert_eq(chmod(path, 0600), 0);

    cr_assert_eq(link(path, other), 0);
    bool attached = shm_region_attach(&r, path, &e);
    unlink(other);
    expect_refusal(attached, "with one link");

    cr_assert_eq(symlink(path, other), 0);
    attached = shm_region_attach(&r, other, &e);
    unlink(other);
    expect_refusal(attached, "cannot open the region");
    expect_refusal(shm_region_attach(&r, long_path, &e), "xxx");
    expect_same_region();
}

Test(region, is_not_opened_with_impossible_counts_in_its_header)
{
    static const size_t places[] = {offsetof(struct shm_header_sh, state),
        offsetof(struct shm_header_sh, committed_extents),
        offsetof(struct shm_header_sh, allowed_extents),
        offsetof(struct shm_header_sh, ring_slots)};
    const uint32_t much = 1u << 20;
    create_and_close();
    const int fd = open(path, O_RDWR);
    for (size_t i = 0; i < sizeof places / sizeof places[0]; i++) {
        uint32_t was;
        cr_assert_eq(pread(fd, &was, sizeof was, (off_t)places[i]), sizeof was);
        cr_assert_eq(pwrite(fd, &much, sizeof much, (off_t)places[i]), sizeof much);
        expect_refusal(shm_region_attach(&r, path, &e), "has a damaged header: state");
        cr_assert_eq(pwrite(fd, &was, sizeof was, (off_t)places[i]), sizeof was);
    }
    close(fd);
    expect_same_region();
}

Test(region, is_not_mapped_over_other_memory)
{
    struct shm_region second;
    create_and_close();
    cr_assert(shm_region_attach(&r, path, &e), "%s", e.text);
    expect_refusal(shm_region_attach(&second, path, &e), "cannot map");
    cr_assert_eq(*(uint64_t *)r.shared, 7);
    shm_region_close(&r, false);
}

Test(region, counts_no_extent_that_got_no_memory)
{
    cr_assert(shm_region_create(&r, &options, &e), "%s", e.text);
    const int writable = r.fd;
    r.fd = open(path, O_RDONLY); /* on which the file system refuses fallocate */
    cr_assert_eq(shm_region_commit(&r, 2), 0);
    cr_assert_eq(atomic_load(&r.header->committed_extents), 0);
    close(r.fd);
    r.fd = writable;
    cr_assert_eq(shm_region_commit(&r, 2), 2);
    shm_region_close(&r, false);
}

static void
never_fill(const void *old, void *new, uint32_t core_version)
{
    (void)old, (void)new, (void)core_version;
    cr_assert_fail("there is no new page");
}

Test(region, keeps_its_shared_page_if_the_file_cannot_grow)
{
    struct rlimit before, limit;
    create_and_close();
    cr_assert(shm_region_attach(&r, path, &e), "%s", e.text);
    cr_assert_eq(getrlimit(RLIMIT_FSIZE, &before), 0);
    limit = (struct rlimit){r.bytes, before.rlim_max};
    signal(SIGXFSZ, SIG_IGN);
    cr_assert_eq(setrlimit(RLIMIT_FSIZE, &limit), 0);
    const bool renewed = shm_page_renew(&r, 3 << 20, never_fill, &e);
    cr_assert_eq(setrlimit(RLIMIT_FSIZE, &before), 0);
    expect_refusal(renewed, "needs 4 MB more");
    shm_region_close(&r, false);
    expect_same_region();
}
