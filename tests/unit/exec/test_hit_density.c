/* test_hit_density.c - allkeys-lrfu misses less than LRU, and follows a change as fast.
 *
 * A simulated cache uses the server's clocks, model and pool. Its seeds are fixed, so each run makes
 * the same decisions. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "runtime/memory/evict_pool.h"
#include "runtime/memory/hit_density.h"

#define REQUESTS 60000u
#define KEYS (2 * REQUESTS)
#define HELD 1000u /* keys of the usual size */
#define USUAL_BYTES 1000u
#define CAPACITY ((uint64_t)HELD * USUAL_BYTES)
#define SAMPLES 15u

struct request {
    unsigned key, bytes;
};
typedef struct request load_fn(struct rand *random, unsigned number);

struct cache {
    struct {
        _Atomic uint16_t clock;
        unsigned bytes, last_request, place; /* bytes 0: absent; place: in `held` */
    } key[KEYS];
    unsigned held[KEYS], n;
    uint64_t used, stored, learned_tick;
    uint32_t hits[SHM_CLOCK_COHORTS];
    struct shm_clock clock;
    struct hit_counts totals;
    struct hit_density model;
    struct evict_pool pool;
};

static void
set_time(struct cache *c)
{
    uint64_t tick = c->stored * SHM_CLOCK_TURNOVER / CAPACITY;
    c->clock.time = (uint16_t)(tick % SHM_CLOCK_TICKS);
    shm_clock_set(&c->clock, 0);
    if (c->stored <= CAPACITY) /* hits count only beside samples, as in lrfu.c */
        memset(c->hits, 0, sizeof c->hits);
    if (tick - c->learned_tick < HIT_DENSITY_PERIOD)
        return;
    for (unsigned i = 0; i < SHM_CLOCK_COHORTS; i++)
        c->totals.hits[i] = c->hits[i];
    hit_density_learn(&c->model, &c->totals, tick - c->learned_tick);
    c->learned_tick = tick;
}

static void
evict(struct cache *c, bool by_lru)
{
    struct evict_candidate k = {0};
    for (unsigned i = 0; i < SAMPLES; i++) {
        k.word = c->held[rand_below(&c->clock.random, c->n)];
        k.clock = c->key[k.word].clock;
        unsigned cohort = shm_clock_cohort(&c->clock, k.clock);
        c->totals.samples[cohort]++;
        k.rank = by_lru ? REQUESTS - c->key[k.word].last_request
                        : hit_density_rank(&c->model, cohort, c->key[k.word].bytes);
        if (evict_pool_wants(&c->pool, k.rank))
            evict_pool_add(&c->pool, &k);
    }
    if (!evict_pool_take(&c->pool, 0, 1, &k) || c->key[k.word].bytes == 0 ||
        c->key[k.word].clock != k.clock)
        return;
    unsigned place = c->key[k.word].place;
    c->held[place] = c->held[--c->n];
    c->key[c->held[place]].place = place;
    c->used -= c->key[k.word].bytes;
    c->key[k.word].bytes = 0;
}

static double
misses_of(load_fn *load, bool by_lru)
{
    struct cache *c = calloc(1, sizeof *c);
    struct rand random = {{1, 2}};
    unsigned misses = 0;
    if (!c)
        abort();
    c->clock = (struct shm_clock){.kind = SHM_CLOCK_BOTH, .hits = c->hits, .random = {{3, 4}}};
    for (unsigned i = 0; i < REQUESTS; i++) {
        struct request r = load(&random, i);
        set_time(c);
        c->key[r.key].last_request = i;
        if (c->key[r.key].bytes > 0) {
            shm_clock_touch(&c->clock, &c->key[r.key].clock);
            continue;
        }
        misses++;
        c->key[r.key].clock = shm_clock_first(&c->clock);
        c->key[r.key].bytes = r.bytes;
        c->key[r.key].place = c->n;
        c->held[c->n++] = r.key;
        c->stored += r.bytes;
        c->used += r.bytes;
        while (c->used > CAPACITY)
            evict(c, by_lru);
    }
    free(c);
    return misses;
}

static void
expect_of_lru(load_fn *load, double most)
{
    double ratio = misses_of(load, false) / misses_of(load, true);
    cr_log_info("%.3f of LRU's misses", ratio);
    cr_expect_leq(ratio, most, "%.3f of LRU's misses, more than %.2f", ratio, most);
}

static struct request
short_phases(struct rand *random, unsigned number)
{
    return (struct request){number / 5000 * HELD + (unsigned)rand_below(random, 750), USUAL_BYTES};
}

static struct request
long_phases(struct rand *random, unsigned number)
{
    return (struct request){number / 20000 * HELD + (unsigned)rand_below(random, 700), USUAL_BYTES};
}

Test(hit_density, follows_a_change_of_the_popular_keys)
{
    expect_of_lru(short_phases, 1.15);
    expect_of_lru(long_phases, 1.15);
}

static struct request
with_scan(struct rand *random, unsigned number)
{
    unsigned key = number % 3 == 0 ? REQUESTS + number : (unsigned)rand_below(random, 800);
    return (struct request){key, USUAL_BYTES};
}

Test(hit_density, keeps_popular_keys_through_a_scan)
{
    expect_of_lru(with_scan, 0.75);
}

static struct request
in_a_loop(struct rand *random, unsigned number)
{
    (void)random;
    return (struct request){number % (HELD * 3 / 2), USUAL_BYTES};
}

Test(hit_density, keeps_a_part_of_a_loop_that_does_not_fit)
{
    expect_of_lru(in_a_loop, 0.7);
}

static struct request
two_sizes(struct rand *random, unsigned number)
{
    (void)number;
    unsigned key = (unsigned)rand_below(random, 2000);
    return (struct request){key, key % 10 == 0 ? 10 * USUAL_BYTES : USUAL_BYTES / 4};
}

Test(hit_density, prefers_small_values)
{
    expect_of_lru(two_sizes, 0.4);
}

Test(hit_density, without_hits_old_and_rarely_used_keys_go_first)
{
    static struct hit_density d;
    static const struct hit_counts none;
    hit_density_learn(&d, &none, 0);
    for (unsigned i = SHM_CLOCK_AGES; i < SHM_CLOCK_COHORTS; i++) {
        uint64_t rank = hit_density_rank(&d, i, USUAL_BYTES);
        cr_assert_lt(rank, hit_density_rank(&d, i - SHM_CLOCK_AGES, USUAL_BYTES));
        cr_assert(i % SHM_CLOCK_AGES == 0 || rank > hit_density_rank(&d, i - 1, USUAL_BYTES));
        cr_assert_lt(rank, hit_density_rank(&d, i, UINT64_MAX));
    }
}

Test(evict_pool, keeps_the_best_once_each_and_gives_them_by_shard)
{
    struct evict_pool pool = {0};
    struct evict_candidate k;
    for (unsigned i = 0; i < 200; i++) {
        unsigned rank = i * 37 % 100;
        k = (struct evict_candidate){.rank = rank, .word = rank, .shard = rank % 2};
        if (evict_pool_wants(&pool, rank))
            evict_pool_add(&pool, &k);
    }
    cr_assert(!evict_pool_take(&pool, 0, 1, &k), "the best one is in the other shard");
    for (unsigned rank = 98; rank >= 100 - EVICT_POOL_SIZE; rank -= 2)
        cr_assert(evict_pool_take(&pool, 0, EVICT_POOL_SIZE, &k) && k.rank == rank);
    cr_assert_eq(pool.n, EVICT_POOL_SIZE / 2);
}
