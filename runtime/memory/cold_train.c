/* cold_train.c - see cold_train.h. */
#include "runtime/memory/cold_train.h"

#include <malloc.h>
#include <stdlib.h>

#include "runtime/memory/reserve.h"
#include "runtime/value/type_cold.h"
#include "runtime/value/type_dictionary.h"
#include "shm/shm_crash.h"

#define HELD_OUT_ONE_IN 4u
#define DRIFT_PART 10u      /* a figure that changes by 1/10 means that the values have changed */
#define GAIN_PART 16u       /* of the memory, which a new dictionary has to save */
#define GAIN_PART_TIGHT 64u /* likewise */
#define PROFILE_BYTES (64u << 10)
#define PATIENCE_US 1000u
#define TRAINING_BYTES (12 << 20) /* of libzstd's tables; without them a later sample has to do */

void
cold_train_destroy(struct cold_train *t)
{
    cold_sample_destroy(&t->learned);
    cold_sample_destroy(&t->held_out);
    free(t->dictionary);
    *t = (struct cold_train){0};
}

bool
cold_train_is_full(const struct cold_train *t)
{
    return cold_sample_is_full(&t->learned);
}

void
cold_train_add(struct cold_train *t, const char *bytes, size_t n)
{
    if (!cold_train_is_full(t) && cold_codec_takes(n))
        cold_sample_add(++t->values % HELD_OUT_ONE_IN ? &t->learned : &t->held_out, bytes, n);
}

/* Returns what PROFILE_BYTES of such values take when compressed. */
static uint64_t
cost_with(const struct cold_train *t, struct cold_dictionary *d)
{
    return cold_sample_cost(&t->held_out, type_cold_codec(), d) * PROFILE_BYTES /
        t->held_out.bytes.len;
}

static bool
has_drifted(uint64_t then, uint64_t now)
{
    return now > then + then / DRIFT_PART || then > now + now / DRIFT_PART;
}

static bool
is_training_due(const struct cold_profile *then, const struct cold_profile *now)
{
    return then->flushes != now->flushes || now->sample_bytes > 2 * then->sample_bytes ||
        (now->was_tight && !then->was_tight) || has_drifted(then->mean_bytes, now->mean_bytes) ||
        has_drifted(then->with_dictionary, now->with_dictionary) ||
        has_drifted(then->without_dictionary, now->without_dictionary);
}

/* Over all values it also has to save more than it takes itself. */
static bool
is_worth_storing(const struct cold_train *t, uint64_t cost, size_t dictionary_bytes)
{
    const uint64_t before = t->profile.with_dictionary;
    return cost + before / (t->profile.was_tight ? GAIN_PART_TIGHT : GAIN_PART) < before &&
        t->total_bytes / PROFILE_BYTES * (before - cost) > dictionary_bytes;
}

static void
train_dictionary(struct cold_train *t)
{
    char *bytes = malloc(COLD_DICTIONARY_MAX_BYTES);
    const size_t n = bytes ? cold_sample_train(&t->learned, bytes) : 0;
    struct cold_dictionary *d = n > 0 ? cold_dictionary_create(bytes, n, 1) : NULL;
    const uint64_t cost = d ? cost_with(t, d) : 0;
    if (d && is_worth_storing(t, cost, n)) {
        t->dictionary = bytes;
        t->dictionary_bytes = n;
        t->profile.with_dictionary = cost;
    } else {
        free(bytes);
    }
    cold_dictionary_destroy(d);
}

void
cold_train_judge(struct cold_train *t, struct engine *e, bool is_tight)
{
    struct cold_profile *last = &cold_shared(e->control)->profile;
    const size_t bytes = t->learned.bytes.len, held_out = t->held_out.bytes.len;
    xassert(!t->dictionary);
    if (bytes < COLD_SAMPLE_MIN_BYTES || held_out == 0)
        return;
    t->profile = (struct cold_profile){.flushes = t->flushes,
        .sample_bytes = bytes,
        .mean_bytes = (bytes + held_out) / t->values,
        .with_dictionary = cost_with(t, type_dictionary_private(t->current)),
        .without_dictionary = cost_with(t, NULL),
        .was_tight = is_tight};
    if (!is_training_due(last, &t->profile) ||
        !reserve_claim(e, TRAINING_BYTES, reserve_cushion(e->control)))
        return;
    shm_region_progress(e->region);
    train_dictionary(t);
    malloc_trim(0);
    usage_publish_memory(e); /* ends the claim */
    shm_region_progress(e->region);
    if (!t->dictionary)
        *last = t->profile;
}

bool
cold_train_store(struct cold_train *t, struct engine *e, uint16_t shard)
{
    struct shm_tx *tx = &e->tx;
    if (!type_dictionary_begin(tx, shard, PATIENCE_US))
        return false;
    const bool added = e->region->header->cold.flushes == t->flushes &&
        type_dictionary_current(e->region) == t->current &&
        type_dictionary_add(tx, shard, t->dictionary, t->dictionary_bytes);
    if (tx->want != SHM_WANT_NOTHING) {
        shm_tx_abort(tx);
        return false;
    }
    if (!shm_tx_commit(tx))
        return false;
    SHM_POINT();
    if (added)
        cold_shared(e->control)->profile = t->profile;
    return true;
}
