/* watch_mark.c - see watch_mark.h. */
#include "runtime/exec/watch_mark.h"

#include "runtime/exec/keyspace.h"
#include "runtime/server/part.h"

unsigned
watch_mark_state(struct cmd *c, unsigned shard, unsigned db, uint64_t position)
{
    static const unsigned states[] = {
        [KEYSPACE_ABSENT] = 0, [KEYSPACE_STALE] = WATCH_STALE, [KEYSPACE_THERE] = WATCH_EXISTS};
    unsigned type;
    return states[keyspace_at(c, shard, db, position, &type)];
}

bool
watch_mark(struct shm_tx *tx, struct shm_observer_sh *o, bool expired)
{
    uint32_t state = o->state | WATCH_CHANGED;
    if (o->state & WATCH_CHANGED)
        return true;
    if (expired && (o->state & WATCH_STALE)) /* it was gone before */
        state = 0;
    return shm_tx_set32(tx, &o->state, state);
}

/* The next such behind `o`. */
static struct shm_observer_sh *
next_value(const struct shm_region *r, unsigned shard, unsigned db, uint64_t position,
    const struct shm_observer_sh *o)
{
    struct shm_observer_sh *next = shm_observe_next(r, shard, db, position, o);
    while (next && (next->kind != SHM_OBSERVER_WATCHES || !(next->state & WATCH_VALUE)))
        next = shm_observe_next(r, shard, db, position, next);
    return next;
}

bool
watch_mark_value(struct shm_tx *tx, unsigned shard, unsigned db, uint64_t position)
{
    struct shm_observer_sh *o = NULL;
    while ((o = next_value(tx->region, shard, db, position, o)))
        if (!watch_mark(tx, o, false))
            return false;
    return true;
}

bool
watch_mark_any_value(const struct shm_region *r, unsigned shard, unsigned db, uint64_t position)
{
    return shm_observe_any(r, shard) && next_value(r, shard, db, position, NULL);
}

bool
watch_mark_flushed(struct engine *e, unsigned shard, unsigned db)
{
    struct shm_region *r = e->region;
    if (shard == PART_ALL || !shm_observe_any(r, shard)) /* a wipe leaves no observers */
        return true;
    for (struct shm_observer_sh *o = shm_observe_next_of_all(r, shard, NULL); o;
         o = shm_observe_next_of_all(r, shard, o))
        if (o->kind == SHM_OBSERVER_WATCHES && o->db == db &&
            (o->state & (WATCH_EXISTS | WATCH_STALE)) && !watch_mark(&e->tx, o, true))
            return false;
    return true;
}

bool
watch_mark_swapped(struct cmd *c, unsigned shard, unsigned a, unsigned b)
{
    struct shm_region *r = c->engine->region;
    if (!shm_observe_any(r, shard))
        return true;
    for (struct shm_observer_sh *o = shm_observe_next_of_all(r, shard, NULL); o;
         o = shm_observe_next_of_all(r, shard, o)) {
        if (o->kind != SHM_OBSERVER_WATCHES || (o->db != a && o->db != b))
            continue;
        unsigned comes = watch_mark_state(c, shard, o->db == a ? b : a, o->position);
        bool changes = (o->state & WATCH_EXISTS) || comes == WATCH_EXISTS;
        uint32_t state = changes ? WATCH_CHANGED : comes;
        if (!(o->state & WATCH_CHANGED) && !shm_tx_set32(c->tx, &o->state, state))
            return false;
    }
    return true;
}
