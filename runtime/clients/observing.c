/* observing.c - lists of observed keys (see observing.h). */
#include "runtime/clients/observing.h"

#include <stdlib.h>

#include "runtime/exec/exec_keys.h"
#include "runtime/exec/exec_tx.h"
#include "runtime/server/part.h"

const struct part part_observing = {.name = "observing", .regular = observing_cron};

#define FIRST_ROOM 2u
/* Odd: a multiple of it has the bits of both factors in its middle. */
#define SPREAD 0x9e3779b97f4a7c15ull

static unsigned
shard_of(const struct engine *e, const struct observed_key *k)
{
    return shm_region_shard(e->region, k->position);
}

bool
observing_make_room(struct engine *e, struct observing **o, enum shm_observer_kind kind)
{
    struct observing *was = *o;
    if (was && was->count < was->room)
        return true;
    unsigned room = was ? 2 * was->room : FIRST_ROOM;
    struct observing *more = realloc(was, sizeof *more + room * sizeof more->key[0]);
    if (!more)
        return false;
    if (!was)
        *more = (struct observing){.id = ++e->exec.observers,
            .generation = e->tx.generation,
            .slot = (uint16_t)e->slot,
            .kind = kind};
    more->room = room;
    free(more->place); /* it is rebuilt when needed */
    more->place = NULL;
    *o = more;
    return true;
}

void
observing_free(struct observing *o)
{
    if (o)
        free(o->place);
    free(o);
}

/* The hash slot that has the key's number, or will get it. */
static uint32_t *
place_of(const struct observing *o, const struct observed_key *k)
{
    unsigned mask = 2 * o->room - 1;
    for (unsigned i = (unsigned)((k->position ^ k->db) * SPREAD >> 32);; i++) {
        uint32_t *place = &o->place[i & mask];
        const struct observed_key *there = *place ? &o->key[*place - 1] : NULL;
        if (!there || (there->position == k->position && there->db == k->db))
            return place;
    }
}

bool
observing_note(struct observing *o, const struct observed_key *k)
{
    if (!o->place) {
        o->place = calloc(2 * (size_t)o->room, sizeof *o->place);
        for (unsigned i = 0; o->place && i < o->count; i++)
            *place_of(o, &o->key[i]) = i + 1;
    }
    uint32_t *place = o->place ? place_of(o, k) : NULL;
    if (place && *place == 0) {
        o->key[o->count++] = *k;
        *place = o->count;
    }
    return place != NULL;
}

unsigned
observing_index(const struct observing *o, const struct observed_key *k)
{
    return *place_of(o, k) - 1;
}

struct shm_observer_sh *
observing_find(const struct engine *e, const struct observing *o, const struct observed_key *k)
{
    struct shm_observer_sh *it = NULL;
    do
        it = shm_observe_next(e->region, shard_of(e, k), k->db, k->position, it);
    while (it &&
        (it->id != o->id || it->kind != o->kind || it->slot != o->slot ||
            it->generation != o->generation));
    return it;
}

bool
observing_add(struct engine *e, const struct observing *o, const struct observed_key *k,
    uint32_t state, const char *what, size_t len)
{
    const struct shm_observer_sh like = {.position = k->position,
        .id = o->id,
        .slot = o->slot,
        .generation = o->generation,
        .kind = (uint16_t)o->kind,
        .db = k->db,
        .state = state};
    return shm_observe_add(&e->tx, shard_of(e, k), &like, what, len) != NULL;
}

void
observing_add_shards(
    const struct engine *e, const struct observing *o, uint64_t set[EXEC_SHARD_WORDS])
{
    for (unsigned i = 0; i < o->count; i++) {
        unsigned shard = shard_of(e, &o->key[i]);
        set[shard / 64] |= 1ull << (shard % 64);
    }
}

bool
observing_remove(struct engine *e, const struct observing *o)
{
    /* A chain has its watchers newest first, and its waiters oldest first. In the same order each
     * search ends near the chain's head. */
    const bool backwards = o->kind == SHM_OBSERVER_WATCHES;
    for (unsigned n = 0; n < o->count; n++) {
        const unsigned i = backwards ? o->count - 1 - n : n;
        struct shm_observer_sh *it = observing_find(e, o, &o->key[i]);
        if (it && !shm_observe_remove(&e->tx, shard_of(e, &o->key[i]), it))
            return false;
    }
    return true;
}

/* Uses a transaction of its own. False: try again later. */
static bool
remove_now(struct engine *e, const struct observing *o)
{
    static const uint64_t none[EXEC_SHARD_WORDS];
    uint64_t set[EXEC_SHARD_WORDS] = {0};
    uint16_t ids[SHM_SHARDS_MAX];
    observing_add_shards(e, o, set);
    e->tx.urgent = true;
    if (!shm_tx_begin(&e->tx))
        return false;
    exec_tx_enter(e, ids, exec_list_shards(set, none, ids));
    if (e->tx.want == SHM_WANT_NOTHING && observing_remove(e, o))
        return shm_tx_commit(&e->tx);
    shm_tx_abort(&e->tx);
    return false;
}

void
observing_end(struct engine *e, struct observing *o)
{
    if (!o)
        return;
    if (!e->exec.busy && !e->tx.active && remove_now(e, o)) {
        observing_free(o);
        return;
    }
    o->next = e->exec.unobserved;
    e->exec.unobserved = o;
}

void
observing_cron(struct engine *e)
{
    while (e->exec.unobserved && remove_now(e, e->exec.unobserved)) {
        struct observing *o = e->exec.unobserved;
        e->exec.unobserved = o->next;
        observing_free(o);
    }
}
