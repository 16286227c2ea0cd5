/* lrfu.c - see lrfu.h. */
#include "runtime/memory/lrfu.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/memory/hit_density.h"
#include "runtime/server/control.h"
#include "runtime/server/limit.h"
#include "runtime/server/part.h"

/* Bits 32 to 47 of the shared time line up with an access clock. They did in 0.5.0 too, whose clocks
 * were scores of up to FIRST_TICK ticks beyond that time. So after an upgrade those read as ages, in
 * their old order, except in the shards that tried another rate of decay. */
#define TICK ((uint64_t)SHM_CLOCK_LEVELS << 32)
#define FIRST_TICK 160u
#define STEPS_PER_TURNOVER 4096u /* a process adds to the shared time no more often */

/* C, relaxed: totals of all processes. Stale reads are harmless. */
struct lrfu_sh {
    _Atomic uint64_t sampling_until; /* a time shortly after the last sample */
    _Atomic uint64_t hits[SHM_CLOCK_COHORTS], samples[SHM_CLOCK_COHORTS];
};

struct lrfu {
    uint32_t hits[SHM_CLOCK_COHORTS], samples[SHM_CLOCK_COHORTS]; /* not yet published */
    uint16_t published_tick;
    uint64_t stored_bytes; /* by this process, as far as the time includes them */
    bool has_learned;
    uint64_t learned_time;
    struct hit_density model;
};

static bool
lrfu_open(struct engine *e)
{
    e->exec.lrfu = calloc(1, sizeof *e->exec.lrfu);
    return e->exec.lrfu != NULL;
}

static void
lrfu_close(struct engine *e)
{
    free(e->exec.lrfu);
    e->exec.lrfu = NULL;
}

const struct part part_lrfu = {.name = "lrfu",
    .shared = sizeof(struct lrfu_sh),
    .open = lrfu_open,
    .close = lrfu_close};

static uint64_t
shared_time(const struct engine *e)
{
    return atomic_load_explicit(&e->control->lrfu.time, memory_order_relaxed);
}

uint16_t
lrfu_tick(const struct engine *e)
{
    return (uint16_t)((shared_time(e) / TICK + FIRST_TICK) % SHM_CLOCK_TICKS);
}

void
lrfu_advance(struct engine *e, uint64_t bytes, uint64_t capacity)
{
    xassert(capacity > 0);
    double turnovers = bytes < capacity ? (double)bytes / (double)capacity : 1;
    uint64_t passed = (uint64_t)(turnovers * (double)(SHM_CLOCK_TURNOVER * TICK));
    atomic_fetch_add_explicit(&e->control->lrfu.time, passed, memory_order_relaxed);
}

static void
publish_stored(struct engine *e)
{
    struct lrfu *l = e->exec.lrfu;
    uint64_t bytes = e->tx.grown - l->stored_bytes, capacity = limit_bytes(e);
    if (bytes == 0 || bytes < capacity / STEPS_PER_TURNOVER)
        return;
    if (!e->tx.bare) /* loaded keys are all equally old */
        lrfu_advance(e, bytes, capacity);
    l->stored_bytes = e->tx.grown;
}

static void
publish_counts(_Atomic uint64_t *totals, uint32_t *counts)
{
    for (unsigned i = 0; i < SHM_CLOCK_COHORTS; i++) {
        if (counts[i] == 0)
            continue;
        atomic_fetch_add_explicit(&totals[i], counts[i], memory_order_relaxed);
        counts[i] = 0;
    }
}

void
lrfu_set_clock(struct engine *e, struct shm_clock *c)
{
    struct lrfu *l = e->exec.lrfu;
    struct lrfu_sh *sh = part_shared(e->control, PART_lrfu);
    publish_stored(e);
    c->hits = l->hits;
    c->time = lrfu_tick(e);
    shm_clock_set(c, c->now_s);
    if (c->time == l->published_tick)
        return;
    l->published_tick = c->time;
    /* Without samples, as while the cache fills, nothing shows how many keys the hits came from. */
    if (shared_time(e) < atomic_load_explicit(&sh->sampling_until, memory_order_relaxed))
        publish_counts(sh->hits, l->hits);
    else
        memset(l->hits, 0, sizeof l->hits);
    publish_counts(sh->samples, l->samples);
}

void
lrfu_learn(struct engine *e)
{
    struct lrfu *l = e->exec.lrfu;
    struct lrfu_sh *sh = part_shared(e->control, PART_lrfu);
    const uint64_t now = shared_time(e), ticks = (now - l->learned_time) / TICK;
    struct hit_counts totals;
    if (l->has_learned && ticks < HIT_DENSITY_PERIOD)
        return;
    for (unsigned i = 0; i < SHM_CLOCK_COHORTS; i++) {
        totals.hits[i] = atomic_load_explicit(&sh->hits[i], memory_order_relaxed);
        totals.samples[i] = atomic_load_explicit(&sh->samples[i], memory_order_relaxed);
    }
    if (!l->has_learned) /* the totals may be of any age */
        l->model.seen = totals;
    hit_density_learn(&l->model, &totals, ticks);
    l->has_learned = true;
    l->learned_time = now;
    atomic_store_explicit(
        &sh->sampling_until, now + TICK * 4 * HIT_DENSITY_PERIOD, memory_order_relaxed);
}

uint64_t
lrfu_sample(struct engine *e, unsigned cohort, uint64_t bytes)
{
    struct lrfu *l = e->exec.lrfu;
    l->samples[cohort]++;
    return hit_density_rank(&l->model, cohort, bytes);
}
