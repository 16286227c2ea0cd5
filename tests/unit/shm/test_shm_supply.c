/* test_shm_supply.c - a transaction that finds no memory: one that has done much waits where it stands, another one is undone. */
#include <criterion/criterion.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fixture.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_span.h"

#define EXTENTS 2u
#define ROOM 8u /* extents that the region may have */
#define BLOCK 8000u
#define PER_SPAN 4u
#define WORK 10000u /* of what counts as progress */
#define MANY_SLEEPS 5

/* Commits one extent whenever somebody found none, as the housekeeper does. */
static pid_t
housekeeper(struct shm_region *r)
{
    pid_t pid = fork();
    cr_assert(pid >= 0);
    if (pid > 0)
        return pid;
    for (uint64_t seen = 0;; usleep(500)) {
        uint64_t wanted = atomic_load(&r->header->commit_wanted);
        if (wanted != seen)
            shm_region_commit(r, 1);
        seen = wanted;
    }
}

/* How often this process has slept so far: who waits for memory sleeps again and again, and a busy
 * machine does not change that. */
static long
sleeps(void)
{
    struct rusage used;
    getrusage(RUSAGE_SELF, &used);
    return used.ru_nvcsw;
}

/* Takes blocks until the pool is empty or there are n; how many it got. */
static unsigned
take(struct fixture *f, unsigned n, unsigned work)
{
    uint16_t shard = 0;
    unsigned got = 0;
    cr_assert(shm_tx_begin(&f->tx));
    shm_tx_enter(&f->tx, &shard, 1);
    for (unsigned i = 0; i < work; i++)
        shm_region_progress(&f->region);
    while (got < n && shm_tx_alloc(&f->tx, shard, BLOCK))
        got++;
    return got;
}

static void
open_to_grow(struct fixture *f)
{
    fixture_open(f, EXTENTS);
    shm_region_limit(&f->region, ROOM);
    f->tx.stays = true;
}

Test(supply, waits_when_much_was_done)
{
    struct fixture f;
    unsigned all = (EXTENTS + 2) * SHM_SPANS_PER_EXTENT * PER_SPAN;
    open_to_grow(&f);
    pid_t pid = housekeeper(&f.region);
    cr_assert_eq(take(&f, all, WORK), all);
    cr_assert_eq(f.tx.want, SHM_WANT_NOTHING);
    shm_tx_abort(&f.tx);
    kill(pid, SIGKILL);
    waitpid(pid, NULL, 0);
    fixture_check(&f);
    fixture_close(&f);
}

Test(supply, is_undone_when_little_was_done)
{
    struct fixture f;
    uint64_t word, rover = 0;
    open_to_grow(&f);
    while (shm_span_claim(&f.region, 1, 0, &rover, &word) != UINT64_MAX)
        ;
    long from = sleeps();
    cr_assert_eq(take(&f, 1, 0), 0);
    cr_assert_eq(f.tx.want, SHM_WANT_POOL);
    cr_assert_lt(sleeps() - from, MANY_SLEEPS);
    shm_tx_abort(&f.tx);
    shm_span_sweep(&f.region, 1);
    fixture_close(&f);
}

/* Nobody commits: it does not wait for ever. At the limit it does not wait at all. */
Test(supply, gives_up)
{
    struct fixture f;
    open_to_grow(&f);
    long from = sleeps();
    take(&f, UINT32_MAX, WORK);
    cr_assert_eq(f.tx.want, SHM_WANT_POOL);
    cr_assert_geq(sleeps() - from, MANY_SLEEPS);
    shm_tx_abort(&f.tx);
    shm_region_limit(&f.region, EXTENTS);
    from = sleeps();
    take(&f, UINT32_MAX, WORK);
    cr_assert_eq(f.tx.want, SHM_WANT_LIMIT);
    cr_assert_lt(sleeps() - from, MANY_SLEEPS);
    shm_tx_abort(&f.tx);
    fixture_close(&f);
}

/* A claim that fails wakes the housekeeper by a system call. Here the housekeeper is so quick that
 * it has committed an extent before that call returns. */
static struct shm_region *tended;
long __real_syscall(long number, ...);
long __wrap_syscall(long number, long a, long b, long c, long d, long e, long f);
long
__wrap_syscall(long number, long a, long b, long c, long d, long e, long f)
{
    static uint64_t seen;
    if (tended && atomic_load(&tended->header->commit_wanted) != seen) {
        seen = atomic_load(&tended->header->commit_wanted);
        shm_region_commit(tended, 1);
    }
    return __real_syscall(number, a, b, c, d, e, f);
}

/* A loader that took the region for full at that moment would end the start. */
Test(supply, gets_the_last_extent_that_comes_behind_a_failed_claim)
{
    struct fixture f;
    open_to_grow(&f);
    shm_region_limit(&f.region, EXTENTS + 1);
    f.tx.urgent = true;
    shm_headroom_set_rank(SHM_RANK_SERVER); /* as a loader, it has no floor */
    tended = &f.region;
    cr_assert_gt(take(&f, UINT32_MAX, WORK), EXTENTS * SHM_SPANS_PER_EXTENT * PER_SPAN);
    cr_assert_eq(f.tx.want, SHM_WANT_LIMIT);
    tended = NULL;
    shm_tx_abort(&f.tx);
    fixture_close(&f);
}

/* The housekeeper may lose the processor before it has counted the spans of a new extent. */
Test(supply, finds_an_extent_that_is_not_counted_yet)
{
    struct fixture f;
    uint64_t word, rover = 0;
    open_to_grow(&f);
    while (shm_span_claim(&f.region, 1, 0, &rover, &word) != UINT64_MAX)
        ;
    const uint64_t span = EXTENTS * SHM_SPANS_PER_EXTENT - 1;
    atomic_store(&f.region.span_words[span], shm_span_word(1, 0, 0, SHM_SPAN_FREE));
    atomic_store(&f.region.extent_hints[EXTENTS - 1], 1);
    rover = 0;
    cr_assert_eq(shm_span_claim(&f.region, 1, 0, &rover, &word), span);
    fixture_close(&f);
}
