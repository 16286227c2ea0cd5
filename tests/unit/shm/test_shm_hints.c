/* test_shm_hints.c - the sweep learns from few buckets what it would learn from all. */
#include <criterion/criterion.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/rand.h"
#include "shm/index/shm_hints.h"
#include "shm/shm_crash.h"

#define BUCKETS SHM_SEGMENT_BUCKETS_MAX
#define START_MS 1800000000000LL
#define HOUR_MS 3600000LL

/* A segment without entries; the model has the expiry of each slot. */
struct model {
    struct shm_region region;
    struct shm_segment_sh *segment;
    int64_t now_ms, expiry_ms[BUCKETS][SHM_BUCKET_SLOTS];
    unsigned reads; /* of buckets */
};

static void
open_model(struct model *m)
{
    *m = (struct model){.region.run = 1, .now_ms = START_MS};
    m->segment = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    cr_assert_neq(m->segment, MAP_FAILED);
    m->segment->buckets = BUCKETS; /* min_expiry stays 0, so a writer needs no transaction */
    for (unsigned i = 0; i < BUCKETS * SHM_BUCKET_SLOTS; i++)
        m->expiry_ms[i % BUCKETS][i / BUCKETS] = SHM_NEVER;
}

static void
set_expiry(struct model *m, unsigned number, int64_t when_ms)
{
    const unsigned b = number % BUCKETS, i = number / BUCKETS % SHM_BUCKET_SLOTS;
    struct shm_place place = {.segment = m->segment, .slot = &m->segment->bucket[b].slot[i]};
    m->expiry_ms[b][i] = when_ms;
    cr_assert(shm_table_note_expiry(NULL, &place, when_ms));
}

/* Deletes what has expired, and returns the bucket's next expiry. */
static int64_t
read_bucket(struct model *m, unsigned b)
{
    int64_t first_ms = SHM_NEVER;
    m->reads++;
    for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
        if (m->expiry_ms[b][i] < m->now_ms)
            m->expiry_ms[b][i] = SHM_NEVER;
        first_ms = MIN(first_ms, m->expiry_ms[b][i]);
    }
    return first_ms;
}

static int64_t
sweep(struct model *m)
{
    int64_t first_ms = SHM_NEVER, earliest_ms[BUCKETS];
    uint64_t read = 0, next = shm_hints_before(&m->region, m->segment, m->now_ms);
    do {
        for (unsigned b = 0; b < BUCKETS; b++) {
            if (!(next >> b & 1))
                continue;
            earliest_ms[b] = read_bucket(m, b);
            first_ms = MIN(first_ms, earliest_ms[b]);
        }
        read |= next;
    } while ((next = shm_hints_next(&m->region, m->segment, read, first_ms)) != 0);
    shm_hints_raise(&m->region, m->segment, read, earliest_ms, m->now_ms);
    return first_ms;
}

static void
expect_exact_sweep(struct model *m)
{
    int64_t first_ms = SHM_NEVER;
    const int64_t found_ms = sweep(m);
    bool is_allowed = true;
    for (unsigned i = 0; i < BUCKETS * SHM_BUCKET_SLOTS; i++) {
        const int64_t when_ms = m->expiry_ms[i % BUCKETS][i / BUCKETS];
        is_allowed &= shm_hints_allow(&m->region, m->segment, i % BUCKETS, when_ms);
        first_ms = MIN(first_ms, when_ms);
    }
    cr_assert(is_allowed && first_ms >= m->now_ms && found_ms == first_ms);
}

/* From a millisecond to beyond the range of a hint, each length as often as its double. */
static int64_t
draw_distance(struct rand *r, unsigned bits)
{
    return (int64_t)rand_below(r, 1ull << rand_below(r, bits));
}

Test(hints, later_times_have_no_lower_hints)
{
    struct shm_segment_sh s = {.hint_base_ms = START_MS};
    for (unsigned bit = 0; bit < 63; bit++)
        for (int64_t ms = START_MS + (1LL << bit) - 3; ms < START_MS + (1LL << bit) + 3; ms++)
            cr_assert_leq(shm_table_hint(&s, ms), shm_table_hint(&s, ms + 1));
    cr_assert_eq(shm_table_hint(&s, 0), 0);
    cr_assert_lt(shm_table_hint(&s, SHM_NEVER - 1), shm_table_hint(&s, SHM_NEVER));
}

/* The clock also goes back, and a program that knows no hints runs now and then. */
Test(hints, no_expiry_is_missed)
{
    for (uint64_t seed = 1; seed <= 100; seed++) {
        struct rand r = {{seed * 0x9E3779B97F4A7C15ull, seed}};
        const unsigned bits = 8 + (unsigned)rand_below(&r, 50);
        struct model m;
        open_model(&m);
        for (unsigned step = 0; step < 500; step++) {
            for (int64_t n = draw_distance(&r, 9); n > 0; n--)
                set_expiry(&m, (unsigned)rand_next(&r), m.now_ms + draw_distance(&r, bits));
            m.now_ms += draw_distance(&r, MIN(bits, 30)) * (rand_below(&r, 20) == 0 ? -1 : 1);
            if (rand_below(&r, 50) == 0) {
                m.expiry_ms[rand_below(&r, BUCKETS)][0] = m.now_ms - 1;
                m.region.run++;
            }
            expect_exact_sweep(&m);
        }
        munmap(m.segment, 4096);
    }
}

static void
fill(struct model *m, int64_t first_ms, int64_t step_ms)
{
    for (unsigned i = 0; i < 5 * BUCKETS; i++)
        set_expiry(m, i * 97 % (5 * BUCKETS), first_ms + i * step_ms);
}

Test(hints, a_short_expiry_among_long_ones_costs_few_reads)
{
    for (int64_t step_ms = 0; step_ms < HOUR_MS; step_ms = 10 * step_ms + 1) {
        struct model m;
        open_model(&m);
        fill(&m, START_MS + HOUR_MS, step_ms);
        for (unsigned i = 0; i < 100; i++) {
            set_expiry(&m, 5 * BUCKETS + i % BUCKETS, m.now_ms + 50);
            m.now_ms += 100;
            expect_exact_sweep(&m);
        }
        cr_assert_leq(m.reads, BUCKETS + 100 * 3, "%u reads", m.reads);
        munmap(m.segment, 4096);
    }
}

/* Each key is written again when it has expired, for ten times its life. */
Test(hints, a_steady_flow_costs_few_reads)
{
    for (int64_t step_ms = 1; step_ms <= 100 * HOUR_MS; step_ms *= 10) {
        const unsigned keys = 5 * BUCKETS, expiries = 10 * keys;
        struct model m;
        open_model(&m);
        fill(&m, START_MS, step_ms);
        for (unsigned i = 0; i < expiries; i++) {
            m.now_ms = START_MS + i * step_ms + 1;
            expect_exact_sweep(&m);
            set_expiry(&m, i * 97 % keys, m.now_ms - 1 + keys * step_ms);
        }
        cr_assert_leq(m.reads, expiries * 4, "%u reads", m.reads);
        munmap(m.segment, 4096);
    }
}

#ifdef KVSTASH_CRASH_POINTS
/* The new base lies far behind the old one, so each old hint would be too high with it. */
Test(hints, death_at_every_store_of_new_hints)
{
    unsigned deaths = 0;
    for (bool has_died = true; has_died; deaths += has_died) {
        struct model m;
        int status;
        open_model(&m);
        fill(&m, START_MS, 1000);
        expect_exact_sweep(&m);
        m.now_ms += 100000;
        const pid_t pid = fork();
        if (pid == 0) {
            shm_crash_arm(deaths + 1);
            sweep(&m);
            _exit(0);
        }
        cr_assert_eq(waitpid(pid, &status, 0), pid);
        has_died = WIFSIGNALED(status);
        for (unsigned b = 0; b < BUCKETS; b++) /* the sweep deletes before it raises hints */
            read_bucket(&m, b);
        m.now_ms += 3000;
        expect_exact_sweep(&m);
        munmap(m.segment, 4096);
    }
    cr_assert_gt(deaths, BUCKETS);
}
#endif
