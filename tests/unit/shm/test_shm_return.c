/* test_shm_return.c - extents go back to the file system when nobody can look at them any more, and come again. */
#include <criterion/criterion.h>
#include <dlfcn.h>
#include <signal.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "fixture.h"
#include "runtime/value/type_value.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/alloc/shm_back.h"
#include "shm/shm_check.h"
#include "shm/shm_crash.h"
#include "shm/alloc/shm_epoch.h"
#include "shm/alloc/shm_hollow.h"
#include "shm/tx/shm_recover.h"
#include "shm/alloc/shm_return.h"
#include "shm/alloc/shm_span.h"
#include "shm/alloc/shm_trim.h"

#define EXTENTS 8u

static uint64_t
file_bytes(const struct shm_region *r)
{
    struct stat st;
    cr_assert_eq(fstat(r->fd, &st), 0);
    return (uint64_t)st.st_blocks * 512;
}

Test(give_back, and_commit_again)
{
    struct fixture f;
    struct shm_return t = {0};
    fixture_open(&f, EXTENTS);
    uint64_t before = file_bytes(&f.region);
    cr_assert_eq(shm_return_begin(&f.region, 2, &t, 3), 3);
    cr_assert_eq(atomic_load(&f.region.header->committed_extents), EXTENTS - 3);
    cr_assert(shm_return_finish(&f.region, 2, &t));
    cr_assert_eq(before - file_bytes(&f.region), 3 * SHM_EXTENT_BYTES);
    fixture_check(&f);
    cr_assert_eq(shm_region_commit(&f.region, 3), 3);
    cr_assert_eq(file_bytes(&f.region), before);
    fixture_check(&f);
    fixture_close(&f);
}

Test(give_back, waits_for_readers)
{
    struct fixture f;
    struct shm_return t = {0};
    fixture_open(&f, EXTENTS);
    shm_epoch_enter(&f.region, 1);
    cr_assert_eq(shm_return_begin(&f.region, 2, &t, 1), 1);
    cr_assert_not(shm_return_finish(&f.region, 2, &t));
    shm_epoch_leave(&f.region, 1);
    shm_epoch_enter(&f.region, 1); /* a later look cannot find what is given back */
    cr_assert(shm_return_finish(&f.region, 2, &t));
    fixture_close(&f);
}

/* Who needs memory may be the one who has not passed the epoch. */
Test(give_back, is_taken_back)
{
    struct fixture f;
    struct shm_return t = {0};
    fixture_open(&f, EXTENTS);
    uint64_t before = file_bytes(&f.region);
    shm_epoch_enter(&f.region, 1);
    cr_assert_eq(shm_return_begin(&f.region, 2, &t, 3), 3);
    cr_assert_not(shm_return_finish(&f.region, 2, &t));
    shm_return_cancel(&f.region, &t);
    cr_assert_eq(atomic_load(&f.region.header->committed_extents), EXTENTS);
    cr_assert_eq(shm_span_count_free(&f.region), EXTENTS * SHM_SPANS_PER_EXTENT);
    cr_assert(shm_return_finish(&f.region, 2, &t));
    cr_assert_eq(file_bytes(&f.region), before);
    fixture_check(&f);
    fixture_close(&f);
}

#ifdef KVSTASH_CRASH_POINTS
/* However long the housekeeper stands still, the region's check takes its claims for no leak. */
Test(give_back, is_no_leak_at_any_point)
{
    struct fixture f;
    int status;
    fixture_open(&f, EXTENTS);
    for (uint64_t point = 1, stopped = 1; stopped; point += 13) {
        pid_t pid = fork();
        if (pid == 0) {
            struct shm_return t = {0};
            shm_crash_arm_stop(point);
            shm_return_begin(&f.region, 2, &t, 1);
            shm_return_cancel(&f.region, &t);
            _exit(0);
        }
        cr_assert_eq(waitpid(pid, &status, WUNTRACED), pid);
        stopped = WIFSTOPPED(status);
        cr_assert(stopped || point > SHM_SPANS_PER_EXTENT);
        if (stopped) {
            struct shm_check_result result; /* a failed assert would leave the child stopped */
            bool ok = shm_check_region(&f.region, type_value_check, &result);
            cr_assert(kill(pid, SIGCONT) == 0 && waitpid(pid, &status, 0) == pid);
            cr_assert(ok, "at point %lu: %s", (unsigned long)point, result.first);
        }
    }
    fixture_close(&f);
}
#endif

Test(give_back, spares_what_is_used)
{
    struct fixture f;
    struct shm_return t = {0};
    static char value[8000];
    char key[16];
    fixture_open(&f, 2);
    for (int i = 0; i < 300; i++) { /* more than one extent */
        cr_assert(shm_tx_begin(&f.tx));
        snprintf(key, sizeof key, "k%d", i);
        uint16_t shard = fixture_shard(&f.region, key);
        shm_tx_enter(&f.tx, &shard, 1);
        cr_assert(fixture_put(&f.tx, key, value, sizeof value) && shm_tx_commit(&f.tx));
    }
    uint64_t digest = fixture_digest(&f.region);
    cr_assert_eq(shm_return_begin(&f.region, 2, &t, 2), 0);
    cr_assert_eq(fixture_digest(&f.region), digest);
    fixture_check(&f);
    fixture_close(&f);
}

/* A housekeeper that dies between the two steps leaves claims behind the committed extents. What a worker found there, because its heir died
 * as well, half-way through committing them again, is the worker's. */
Test(give_back, dies_half_way)
{
    struct fixture f;
    struct shm_return t = {0};
    uint64_t found = (EXTENTS - 1) * SHM_SPANS_PER_EXTENT;
    fixture_open(&f, EXTENTS);
    atomic_store(&f.region.slots[2].kind, SHM_PROC_HOUSEKEEPER);
    atomic_store(&f.region.slots[1].kind, SHM_PROC_WORKER);
    cr_assert_eq(shm_return_begin(&f.region, 2, &t, 2), 2);
    fixture_check(&f);
    uint64_t word = shm_span_word(1000, 1, SHM_CLASS_WHOLE, SHM_SPAN_CLAIMED);
    atomic_store(&f.region.span_words[found], word);
    cr_assert_eq(shm_region_commit(&f.region, 2), 2);
    cr_assert_eq(atomic_load(&f.region.span_words[found]), word);
    cr_assert_eq(shm_span_sweep(&f.region, 1), 1);
    fixture_check(&f);
    for (uint64_t s = 0; s < EXTENTS * SHM_SPANS_PER_EXTENT; s++)
        cr_assert_neq(shm_span_word_state(atomic_load(&f.region.span_words[s])), SHM_SPAN_CLAIMED);
    fixture_close(&f);
}

/* ---- free spans between others (shm_hollow.h) ---- */

/* Takes all spans, and leaves one in each extent to slot 0. */
static void
leave_one_each(struct shm_region *r)
{
    uint64_t rover = 0, word, words[EXTENTS * SHM_SPANS_PER_EXTENT];
    for (unsigned i = 0; i < EXTENTS * SHM_SPANS_PER_EXTENT; i++) {
        uint64_t span = shm_span_claim(r, 0, 0, &rover, &word);
        cr_assert_neq(span, UINT64_MAX);
        words[span] = word;
        memset(r->base + shm_span_off(r, span), 7, SHM_SPAN_BYTES);
    }
    for (unsigned s = 0; s < EXTENTS * SHM_SPANS_PER_EXTENT; s++)
        if (s % SHM_SPANS_PER_EXTENT != s / SHM_SPANS_PER_EXTENT)
            shm_span_unclaim(r, s, words[s]);
}

#define BETWEEN (EXTENTS * (SHM_SPANS_PER_EXTENT - 1))

Test(hollow, goes_and_comes_again)
{
    static struct shm_hollow t;
    struct fixture f;
    uint64_t rover = 0, word;
    fixture_open(&f, EXTENTS);
    leave_one_each(&f.region);
    uint64_t before = file_bytes(&f.region);
    cr_assert_eq(shm_hollow_begin(&f.region, 2, &t, 500), 500);
    cr_assert(shm_hollow_finish(&f.region, 2, &t));
    cr_assert_eq(shm_hollow_begin(&f.region, 2, &t, SHM_HOLLOW_MAX), BETWEEN - 500);
    cr_assert(shm_hollow_finish(&f.region, 2, &t));
    cr_assert_eq(before - file_bytes(&f.region), BETWEEN * (uint64_t)SHM_SPAN_BYTES);
    cr_assert_eq(shm_hollow_spans(f.region.header), BETWEEN);
    for (unsigned i = 0; i < EXTENTS; i++) /* what is in use stays as it is */
        cr_assert_eq(f.region.base[shm_span_off(&f.region, i * SHM_SPANS_PER_EXTENT + i)], 7);
    cr_assert_eq(shm_span_claim(&f.region, 1, 0, &rover, &word), UINT64_MAX);
    cr_assert_eq(shm_alloc_want(&f.region), SHM_WANT_POOL, "there is more to be had, though all extents are committed");
    for (unsigned i = 1; shm_hollow_fill(&f.region, &t); i++)
        cr_assert_eq(shm_span_count_free(&f.region), i * (SHM_SPANS_PER_EXTENT - 1));
    cr_assert_eq(file_bytes(&f.region), before);
    cr_assert_eq(shm_hollow_spans(f.region.header), 0);
    cr_assert_eq(shm_alloc_want(&f.region), SHM_WANT_LIMIT);
    fixture_close(&f);
}

static long page_bytes; /* that the code under test is told; 0: the machine's */

long
sysconf(int name)
{
    long (*real)(int);
    *(void **)&real = dlsym(RTLD_NEXT, "sysconf");
    return name == _SC_PAGESIZE && page_bytes ? page_bytes : real(name);
}

/* Each hollow span gets a mark, as if the kernel had kept its page. Only a hole over the whole page removes the first one's. */
Test(hollow, a_large_page_goes_with_its_second_span)
{
    static struct shm_hollow t;
    struct fixture f;
    fixture_open(&f, EXTENTS);
    leave_one_each(&f.region);
    page_bytes = 2 * SHM_SPAN_BYTES;
    while (shm_hollow_begin(&f.region, 2, &t, 1) == 1) {
        cr_assert(shm_hollow_finish(&f.region, 2, &t));
        f.region.base[shm_span_off(&f.region, t.span[0])] = 1;
        cr_assert_neq(f.region.base[shm_span_off(&f.region, t.span[0] ^ 1)], 1);
    }
    cr_assert_eq(shm_hollow_spans(f.region.header), BETWEEN);
    for (unsigned i = 0; i < EXTENTS; i++)
        cr_assert_eq(f.region.base[shm_span_off(&f.region, i * SHM_SPANS_PER_EXTENT + i)], 7, "a span in use stays");
    fixture_close(&f);
}

/* A death between any two steps: what is claimed is swept, and the successor counts what has no memory. */
Test(hollow, outlives_its_housekeeper)
{
    static struct shm_hollow t, next;
    struct fixture f;
    fixture_open(&f, EXTENTS);
    leave_one_each(&f.region);
    cr_assert_eq(shm_hollow_begin(&f.region, 2, &t, 100), 100);
    cr_assert(shm_hollow_finish(&f.region, 2, &t));
    shm_epoch_enter(&f.region, 1);
    cr_assert_eq(shm_hollow_begin(&f.region, 2, &t, 50), 50);
    cr_assert_not(shm_hollow_finish(&f.region, 2, &t), "somebody may still look there");
    cr_assert_eq(shm_span_sweep(&f.region, 2), 50);
    atomic_store(&shm_hollow_of(f.region.header)->spans, 0);
    shm_hollow_count(&f.region);
    cr_assert_eq(shm_hollow_spans(f.region.header), 100);
    cr_assert_eq(shm_span_count_free(&f.region), BETWEEN - 100);
    shm_epoch_leave(&f.region, 1);
    cr_assert_eq(shm_hollow_begin(&f.region, 2, &next, 10), 10);
    shm_hollow_cancel(&f.region, &next);
    cr_assert_eq(shm_span_count_free(&f.region), BETWEEN - 100);
    fixture_close(&f);
}

/* The last extents go back although some of their spans have no memory any more. */
Test(hollow, extents_with_such_spans_go_back)
{
    static struct shm_hollow h;
    struct shm_return t = {0};
    struct fixture f;
    fixture_open(&f, EXTENTS);
    cr_assert_eq(shm_hollow_begin(&f.region, 2, &h, 70), 70); /* the last extent, and six before it */
    cr_assert(shm_hollow_finish(&f.region, 2, &h));
    cr_assert_eq(shm_return_begin(&f.region, 2, &t, 2), 2);
    shm_return_cancel(&f.region, &t);
    cr_assert_eq(shm_hollow_spans(f.region.header), 70);
    cr_assert_eq(shm_span_count_free(&f.region), EXTENTS * SHM_SPANS_PER_EXTENT - 70);
    cr_assert_eq(shm_return_begin(&f.region, 2, &t, 2), 2);
    cr_assert(shm_return_finish(&f.region, 2, &t));
    cr_assert_eq(shm_hollow_spans(f.region.header), 0);
    cr_assert_eq(shm_region_commit(&f.region, 2), 2);
    cr_assert_eq(shm_span_count_free(&f.region), EXTENTS * SHM_SPANS_PER_EXTENT);
    fixture_check(&f);
    fixture_close(&f);
}

/* ---- trimmed spans ---------------------------------------------------------------------------- */

#define TRIM_EXTENTS 16u
#define TRIM_GAIN (8u << 20)
#define SECOND_NS 1000000000LL

/* A key of nearly each size in each shard. Returns the digest. */
static uint64_t
open_sparse(struct fixture *f)
{
    static char value[SHM_BLOCK_MAX];
    char key[16];
    unsigned n = 0;
    memset(value, 'v', sizeof value);
    fixture_open(f, TRIM_EXTENTS);
    cr_assert(shm_tx_begin(&f->tx));
    shm_tx_enter_all(&f->tx);
    for (unsigned i = 0; i < SHM_CLASS_KEEP * f->region.nshards; i++) {
        do
            snprintf(key, sizeof key, "k%05u", n++);
        while (fixture_shard(&f->region, key) != i % f->region.nshards);
        cr_assert(fixture_put(&f->tx, key, value, shm_class_size(i / f->region.nshards) - 20));
    }
    cr_assert(shm_tx_commit(&f->tx));
    shm_span_count_free(&f->region);
    return fixture_digest(&f->region);
}

/* The first round of a new housekeeper, as far as it gets without waiting. */
static void
trim_round(struct shm_tx *tx, struct shm_trim *t)
{
    while (shm_trim_step(t, tx, true, SECOND_NS))
        ;
}

Test(trim, waits_for_readers_and_is_undone_near_the_limit)
{
    struct fixture f;
    struct shm_trim t = {0}, next = {0};
    uint64_t digest = open_sparse(&f), before = file_bytes(&f.region);
    shm_epoch_enter(&f.region, 1);
    trim_round(&f.tx, &t);
    cr_assert_eq(file_bytes(&f.region), before, "somebody may still look there");
    shm_epoch_leave(&f.region, 1);
    trim_round(&f.tx, &t);
    cr_assert_geq(before - file_bytes(&f.region), TRIM_GAIN);
    fixture_check(&f);
    shm_region_limit(&f.region, TRIM_EXTENTS / 2);
    trim_round(&f.tx, &next);
    shm_region_limit(&f.region, TRIM_EXTENTS);
    cr_assert_eq(file_bytes(&f.region), before);
    cr_assert_eq(fixture_digest(&f.region), digest);
    fixture_check(&f);
    fixture_close(&f);
}

Test(trim, no_free_span_lacks_pages)
{
    static struct shm_hollow h;
    struct fixture f;
    struct shm_trim t = {0};
    open_sparse(&f);
    uint64_t cursor = 0;
    trim_round(&f.tx, &t);
    fixture_clear(&f);
    cr_assert(shm_tx_begin(&f.tx));
    shm_tx_enter_all(&f.tx);
    for (unsigned shard = 0; shard < f.region.nshards; shard++)
        cr_assert(shm_alloc_give_spare(&f.tx, shard));
    cr_assert(shm_tx_commit(&f.tx));
    shm_span_audit(&f.region, &cursor, f.region.header->spans, shm_epoch_advance(&f.region));
    cr_assert_gt(shm_hollow_spans(f.region.header), 0);
    while (shm_hollow_fill(&f.region, &h))
        ;
    uint64_t filled = file_bytes(&f.region);
    cr_assert_eq(shm_span_count_free(&f.region), TRIM_EXTENTS * SHM_SPANS_PER_EXTENT);
    cr_assert(shm_back(&f.region, f.region.base + shm_span_off(&f.region, 0), TRIM_EXTENTS * SHM_EXTENT_BYTES));
    cr_assert_eq(file_bytes(&f.region), filled);
    fixture_check(&f);
    fixture_close(&f);
}

#ifdef KVSTASH_CRASH_POINTS
/* Each point of the first spans' transactions, then a sample up to the end of the punch pass. */
Test(trim, outlives_its_housekeeper)
{
    int status = SIGKILL;
    for (uint64_t n = 1; WIFSIGNALED(status); n += n < 60 ? 1 : 331) {
        struct fixture f;
        struct shm_trim t = {0};
        uint64_t digest = open_sparse(&f);
        pid_t pid = fork();
        if (pid == 0) {
            struct shm_tx tx;
            if (!shm_tx_open(&tx, &f.region, 1))
                _exit(1);
            shm_crash_arm(n);
            trim_round(&tx, &t);
            _exit(0);
        }
        cr_assert_eq(waitpid(pid, &status, 0), pid);
        cr_assert(WIFSIGNALED(status) ? WTERMSIG(status) == SIGKILL : WEXITSTATUS(status) == 0);
        cr_assert(shm_tx_begin(&f.tx));
        shm_tx_enter_all(&f.tx); /* repairs the shard whose lock the child held */
        cr_assert(shm_tx_commit(&f.tx));
        cr_assert(shm_recover_slot(&f.region, 1, 0));
        trim_round(&f.tx, &t);
        cr_assert_eq(fixture_digest(&f.region), digest, "death at point %lu", (unsigned long)n);
        fixture_check(&f);
        fixture_close(&f);
    }
}
#endif
