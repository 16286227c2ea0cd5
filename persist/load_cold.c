/* load_cold.c - see load_cold.h. */
#include "persist/load_cold.h"

#include <time.h>

#include "persist/loader.h"
#include "runtime/memory/cold_share.h"
#include "runtime/memory/cold_walk.h"
#include "runtime/value/type_dictionary.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/shm_crash.h"

#define CHECK_EVERY_BYTES (64u << 10) /* stored between two checks of the limits */
#define FIRST_BYTES (2u << 20)        /* stored before the first sample, */
#define FIRST_PART 8u                 /* or this part of the loader's share of a small region */
#define GROWTH_PART 2u                /* of its data, stored between two samples */
#define GROWTH_PART_PRESSED 16u       /* likewise, in a region that is nearly full */
#define WAIT_STEP_NS 1000000

static void
await_trainer(struct loader *l)
{
    const struct cold_sh *sh = cold_shared(l->engine->control);
    while (l->parts > 1 && atomic_load(&sh->loader_trains) && !loader_given_up(l) &&
        !(l->stopped && l->stopped(l->arg))) {
        shm_region_progress(l->engine->region);
        nanosleep(&(struct timespec){.tv_nsec = WAIT_STEP_NS}, NULL);
    }
}

/* Compresses the values that commands such as APPEND have left plain. train: gets a sample, or
 * NULL. It compacts each shard at once, or the region would have to hold the old and the new blocks
 * of all. */
static bool
walk_shards(struct loader *l, struct cold_train *train, bool retries)
{
    struct engine *e = l->engine;
    const uint64_t one_in = l->cold.sample_bytes / COLD_TRAIN_BYTES;
    struct cold_walk w = {.engine = e,
        .takes_all = true,
        .retries = retries,
        .train = train,
        .sample_one_in = one_in > 0 ? (uint32_t)one_in : 1};
    enum cold_step step = COLD_STEP_DONE;
    for (unsigned i = l->room.first; i < e->region->nshards && step == COLD_STEP_DONE;
         i += l->room.step) {
        const uint64_t saved = w.tally.saved_bytes;
        cold_walk_begin(&w, i);
        while ((step = cold_walk_step(&w)) == COLD_STEP_MORE)
            shm_region_progress(e->region);
        if (step == COLD_STEP_DONE && w.tally.saved_bytes > saved &&
            !room_make_tidy(e, (uint16_t)i))
            step = COLD_STEP_LATER;
    }
    cold_walk_release(&w);
    l->cold.sample_bytes = w.tally.sample_bytes;
    if (train) {
        train->flushes = w.flushes;
        train->current = w.dictionary;
        train->total_bytes = w.tally.sample_bytes * l->room.step;
    }
    return step == COLD_STEP_DONE;
}

/* Another loader's training makes this one's needless. */
static bool
sample_and_train(struct loader *l, bool is_tight)
{
    struct engine *e = l->engine;
    _Atomic bool *trains = &cold_shared(e->control)->loader_trains;
    struct cold_train train = {0};
    bool ok = walk_shards(l, &train, false);
    if (ok && (!atomic_exchange(trains, true) || l->parts == 1)) {
        SHM_POINT();
        if (type_dictionary_current(e->region) == train.current)
            cold_train_judge(&train, e, is_tight);
        ok = !train.dictionary || cold_train_store(&train, e, (uint16_t)l->room.first);
        atomic_store(trains, false);
    }
    cold_train_destroy(&train);
    return ok;
}

static bool
is_sample_due(const struct loader *l, unsigned region_fullness)
{
    const struct shm_region *r = l->engine->region;
    const uint64_t share = shm_headroom_region_spans(r) * SHM_SPAN_BYTES / l->room.step;
    const uint64_t first = share / FIRST_PART < FIRST_BYTES ? share / FIRST_PART : FIRST_BYTES;
    const uint64_t grown = l->engine->tx.grown - l->cold.sampled_bytes;
    uint64_t used = 0;
    for (unsigned i = l->room.first; i < r->nshards; i += l->room.step)
        used += r->shards[i].used_bytes;
    return grown >= first &&
        grown >= used / (region_fullness > COLD_PRESSED ? GROWTH_PART_PRESSED : GROWTH_PART);
}

bool
load_cold_tend(struct loader *l)
{
    struct engine *e = l->engine;
    struct load_cold *c = &l->cold;
    if (!cold_is_on(e) || e->tx.grown - c->looked_bytes < CHECK_EVERY_BYTES)
        return true;
    await_trainer(l);
    const unsigned fullness = cold_fullness(e, COLD_LIMIT_REGION, 0);
    const bool is_tight = fullness > COLD_TIGHT ||
        cold_fullness(e, COLD_LIMIT_MAXMEMORY, 0) > COLD_TIGHT;
    const bool has_dictionary = c->is_given &&
        type_dictionary_current(e->region) != COLD_NO_DICTIONARY;
    if (is_sample_due(l, fullness) || (is_tight && !c->was_tight)) {
        c->was_tight |= is_tight;
        if (!(has_dictionary ? walk_shards(l, NULL, false) : sample_and_train(l, is_tight)))
            return false;
        await_trainer(l);
        c->sampled_bytes = e->tx.grown;
    }
    const uint64_t id = type_dictionary_current_id(e->region);
    const uint64_t before = e->tx.grown;
    if (id != c->dictionary_id && !walk_shards(l, NULL, true))
        return false;
    c->sampled_bytes += e->tx.grown - before; /* that is no growth of the data */
    c->dictionary_id = id;
    c->looked_bytes = e->tx.grown;
    return true;
}

bool
load_cold_take(struct loader *l, struct resp_arg dictionary, uint64_t offset, bool alone)
{
    bool mine = l->own == 0;
    if (l->checks)
        return true;
    if (!alone && !loader_meet(l, (uint32_t)((1ull << l->parts) - 1), offset, &mine))
        return false;
    if (mine)
        cold_share_take(l->engine, (uint16_t)l->own, dictionary);
    if (mine && !alone)
        loader_met(l, offset);
    l->cold.is_given = true;
    return true;
}
