/* test_pool.c - the reserve of committed memory: kept ahead, given back when writers rest, and still once it fits. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <unistd.h>

#include "worker/housekeeper/pool.h"
#include "shm/alloc/shm_span.h"

#define MIB (1u << 20)
#define RESERVE (32u * MIB) /* while the data grow, */
#define REST (MIB / 2)       /* and when they rest */
#define SLACK (2u * MIB) /* what is given back goes by extents of so much */
#define SLOT 1
#define TURN_NS 50000000 /* of an idle housekeeper */
#define MANY 1000

struct here {
    struct shm_region region;
    struct pool pool;
    int64_t now_ns;
};

static void
open_here(struct here *h)
{
    struct shm_error e;
    struct shm_region_options o = {.path = SHM_UNNAMED, .bytes = 512u * MIB, .shards = 4, .databases = 2, .slots = 5, .shared_bytes = 4096,
        .hugepages = SHM_HUGEPAGES_NEVER};
    cr_assert(shm_region_create(&h->region, &o, &e), "%s", e.text);
    h->now_ns = 3600000000000; /* a clock that has run for an hour */
    pool_init(&h->pool, &h->region, SLOT);
}

static uint64_t
free_bytes(struct here *h)
{
    return shm_span_count_free(&h->region) * SHM_SPAN_BYTES;
}

static void
turns(struct here *h, unsigned n)
{
    for (unsigned i = 0; i < n; i++, h->now_ns += TURN_NS)
        for (unsigned step = 0; step < MANY && pool_step(&h->pool, h->now_ns, false); step++)
            ;
}

Test(pool, keeps_its_reserve_ahead)
{
    struct here h;
    uint64_t rover = 0, word;
    open_here(&h);
    turns(&h, 1);
    cr_assert_geq(free_bytes(&h), REST);
    for (unsigned i = 0; i < 3 * REST / (2 * SHM_SPAN_BYTES); i++)
        cr_assert_neq(shm_span_claim(&h.region, 0, 0, &rover, &word), UINT64_MAX);
    turns(&h, 1);
    cr_assert_geq(free_bytes(&h), RESERVE);
    for (unsigned i = 0; i < 16 * MIB / SHM_SPAN_BYTES; i++)
        cr_assert_neq(shm_span_claim(&h.region, 0, 0, &rover, &word), UINT64_MAX);
    turns(&h, 1);
    cr_assert_geq(free_bytes(&h), RESERVE);
    shm_region_close(&h.region, false);
}

Test(pool, gives_back_what_is_left_when_writers_rest)
{
    struct here h;
    open_here(&h);
    cr_assert_eq(shm_region_commit(&h.region, 100), 100);
    turns(&h, 200);
    cr_assert_geq(free_bytes(&h), REST);
    cr_assert_lt(free_bytes(&h), REST + SLACK);
    shm_region_close(&h.region, false);
}

Test(pool, a_load_commits_little_that_it_gives_back)
{
    struct here h;
    uint64_t rover = 0, word;
    open_here(&h);
    atomic_store(&h.region.header->state, SHM_REGION_LOADING);
    for (unsigned i = 0; i < 100 * MIB / SHM_SPAN_BYTES; i++) {
        if (i % 512 == 0) /* the loader is faster than the housekeeper */
            turns(&h, 5);
        while (shm_span_claim(&h.region, 0, 0, &rover, &word) == UINT64_MAX)
            turns(&h, 1);
    }
    atomic_store(&h.region.header->state, SHM_REGION_READY); /* before the housekeeper has seen the last keys */
    turns(&h, 1);
    cr_assert_geq(free_bytes(&h), RESERVE / 4);
    cr_assert_lt(free_bytes(&h), RESERVE / 4 + SLACK);
    for (unsigned i = 0; i < MIB / SHM_SPAN_BYTES; i++) /* the first writes get the usual reserve */
        cr_assert_neq(shm_span_claim(&h.region, 0, 0, &rover, &word), UINT64_MAX);
    turns(&h, 1);
    cr_assert_geq(free_bytes(&h), RESERVE);
    shm_region_close(&h.region, false);
}

Test(pool, stands_still_once_it_fits)
{
    struct here h;
    open_here(&h);
    turns(&h, 100);
    uint64_t committed = atomic_load(&h.region.header->committed_extents);
    for (unsigned i = 0; i < 200; i++) {
        turns(&h, 1);
        cr_assert_eq(atomic_load(&h.region.header->committed_extents), committed);
    }
    shm_region_close(&h.region, false);
}

/* Takes 8 MB of spans for a quarter of a second. */
static void
burst(struct here *h)
{
    enum { SPANS = 8 * MIB / SHM_SPAN_BYTES };
    uint64_t rover = 0, span[SPANS], word[SPANS];
    for (unsigned i = 0; i < SPANS; i++)
        while ((span[i] = shm_span_claim(&h->region, 0, 0, &rover, &word[i])) == UINT64_MAX)
            turns(h, 1);
    turns(h, 5);
    for (unsigned i = 0; i < SPANS; i++)
        shm_span_unclaim(&h->region, span[i], word[i]);
}

Test(pool, keeps_what_comes_and_goes_until_that_ends)
{
    struct here h;
    open_here(&h);
    for (unsigned i = 0; i < 6; i++) {
        burst(&h);
        turns(&h, 140);
        cr_assert(i < 2 ? free_bytes(&h) < REST + SLACK : free_bytes(&h) >= RESERVE, "burst %u", i);
    }
    turns(&h, 140);
    cr_assert_lt(free_bytes(&h), REST + SLACK);
    shm_region_close(&h.region, false);
}

Test(pool, keeps_nothing_after_bursts_that_add_data)
{
    struct here h;
    open_here(&h);
    for (unsigned i = 0; i < 6; i++) {
        h.region.shards[0].used_bytes += 2 * MIB;
        burst(&h);
        turns(&h, 140);
        cr_assert_lt(free_bytes(&h), REST + SLACK, "burst %u", i);
    }
    shm_region_close(&h.region, false);
}

/* The system refuses memory: the limit is what there is, for a while. Whoever comes after a housekeeper that died meanwhile tries again. */
Test(pool, a_successor_lifts_the_limit)
{
    struct here h;
    uint64_t rover = 0, word;
    open_here(&h);
    shm_region_limit(&h.region, 200);
    turns(&h, 1);
    atomic_store(&h.region.header->committed_limit, atomic_load(&h.region.header->committed_extents));
    pool_init(&h.pool, &h.region, SLOT);
    while (shm_span_claim(&h.region, 0, 0, &rover, &word) != UINT64_MAX)
        ;
    turns(&h, 1);
    cr_assert_eq(atomic_load(&h.region.header->committed_limit), 200);
    shm_region_close(&h.region, false);
}

/* Frees and the audit race: a hint may be off by one for a while, which must not hide an empty extent, nor make a full one look endless. */
Test(pool, hints_may_be_off_by_one)
{
    struct here h;
    open_here(&h);
    cr_assert_eq(shm_region_commit(&h.region, 2), 2);
    atomic_store(&h.region.extent_hints[0], SHM_SPANS_PER_EXTENT + 1);
    atomic_store(&h.region.extent_hints[1], UINT32_MAX);
    shm_span_recount(&h.region);
    cr_assert_eq(shm_span_count_free(&h.region), SHM_SPANS_PER_EXTENT);
    shm_region_close(&h.region, false);
}
