/* evict_database.c - see evict_database.h. */
#include "runtime/memory/evict_database.h"

#include "lib/base/clock.h"
#include "runtime/exec/events.h"
#include "runtime/exec/write_hold.h"
#include "runtime/memory/db_usage.h"
#include "runtime/memory/evict.h"
#include "runtime/memory/evict_keys.h"
#include "runtime/memory/evict_sample.h"
#include "runtime/memory/lrfu.h"
#include "runtime/server/control.h"
#include "shm/alloc/shm_account.h"

/* The group of a database whose limit is in force; else NULL. */
static struct evict_group *
limited_group(struct engine *e, unsigned db)
{
    const struct database_limit *own = evict_state_open(e) ? database_limit_of(&e->exec.limits, db)
                                                           : NULL;
    if (!own || own->bytes == 0 || exec_keeps_all(e))
        return NULL;
    return &e->evict->groups[1 + (own - e->exec.limits.at)];
}

/* Bytes that the database must lose to have `free` bytes left. One look is good for a part of what
 * is left, as in is_sure of evict.c. */
static uint64_t
excess_in(struct engine *e, struct evict_group *g, uint64_t free)
{
    uint64_t used = shm_account_live(e->region, g->of->db) + free, limit = g->of->bytes;
    uint64_t left = used < limit ? limit - used : 0;
    g->sure_until = e->tx.live_grown + left / EVICT_SURE_PART / (e->control->workers + 1u);
    return used > limit ? used - limit : 0;
}

/* Evicts until `free` bytes are left. It goes on behind the time until `own` bytes are freed, if a
 * few steps do that. Freeing what was unlinked does not replace eviction here, because it may be
 * another database's. */
static enum evict_worked
work_in(struct engine *e, struct evict_group *g, uint64_t free, uint64_t own, int64_t until_ns,
    uint64_t *freed)
{
    unsigned misses = 0, late = 0;
    uint64_t excess;
    events_look(e); /* who is to know of the keys that go */
    e->evict->group = g;
    while ((excess = excess_in(e, g, free)) > 0) {
        uint64_t goal = *freed + (excess < EVICT_BETWEEN_LOOKS ? excess : EVICT_BETWEEN_LOOKS);
        bool unlinked = evict_reclaim(e);
        while (*freed < goal) {
            uint64_t before = *freed;
            if (!evict_keys_of_group(e, goal, freed)) {
                if (!unlinked || evict_is_late(e, until_ns))
                    return excess_in(e, g, free) > 0 ? WORKED_OUT : WORKED_ENOUGH;
                break;
            }
            if (g->policy->clock == SHM_CLOCK_BOTH) /* it turns over faster than the server */
                lrfu_advance(e, *freed - before, g->of->bytes);
            misses = *freed > before ? 0 : misses + 1;
            if (misses > EVICT_MISSES_MAX ||
                (evict_is_late(e, until_ns) && (*freed >= own || ++late == EVICT_OWN_STEPS)))
                return WORKED_SOME;
        }
    }
    return WORKED_ENOUGH;
}

/* A limit that was just set applies to all that the database has. So its writers help to count
 * that, within the turn's time, and wait until it is done. */
static bool
is_counted(struct engine *e)
{
    struct evict *v = e->evict;
    if (v->counted || db_usage_uncounted(e) == 0)
        return v->counted = true;
    int64_t begin_ns = clock_ns();
    if (v->spent_ns > evict_turn_ns(e))
        return false;
    v->counted = !db_usage_count(e, begin_ns + evict_turn_ns(e));
    v->spent_ns += clock_ns() - begin_ns;
    return v->counted;
}

enum evict_result
evict_make_room_in(struct engine *e, unsigned db, uint64_t bytes, int64_t *owed)
{
    struct evict_group *g = limited_group(e, db);
    if (!g)
        return EVICT_ENOUGH;
    if (!is_counted(e)) {
        *owed = (int64_t)bytes + 1;
        return EVICT_LATER;
    }
    /* A short request may take much memory, so the next one makes room for that. */
    uint64_t taken = e->tx.live_grown - g->grown_seen, freed = 0;
    g->grown_seen = e->tx.live_grown;
    if (e->tx.live_grown + bytes < g->sure_until || excess_in(e, g, 0) == 0)
        return EVICT_ENOUGH;
    uint64_t owes = *owed > 0 ? (uint64_t)*owed : bytes > taken ? bytes : taken;
    int64_t begin_ns = clock_ns();
    enum evict_worked worked = work_in(
        e, g, 0, owes, begin_ns + evict_turn_ns(e) - e->evict->spent_ns, &freed);
    e->evict->spent_ns += clock_ns() - begin_ns;
    *owed = worked == WORKED_SOME && freed < owes ? (int64_t)(owes - freed) : 0;
    return worked == WORKED_OUT ? EVICT_NOTHING : *owed > 0 ? EVICT_LATER : EVICT_ENOUGH;
}

bool
evict_is_stuck(struct engine *e, unsigned db)
{
    struct evict_group *g = limited_group(e, db);
    return g && e->tx.live_grown >= g->sure_until && excess_in(e, g, 0) > 0 &&
        !evict_sample_any(e, g);
}

bool
evict_database_ahead(struct engine *e)
{
    bool more = false;
    for (unsigned i = 0; i < db_usage_limits(e)->n; i++) {
        struct evict_group *g = limited_group(e, e->exec.limits.at[i].db);
        uint64_t freed = 0;
        if (g && evict_sample_any(e, g))
            more |= work_in(e, g, g->of->bytes / EVICT_LIMIT_PART, 0, clock_ns() + EVICT_AHEAD_NS,
                        &freed) == WORKED_SOME;
    }
    return more;
}
