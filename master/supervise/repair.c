/* repair.c - see repair.h. */
#include "master/supervise/repair.h"

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "master/start/loss_note.h"
#include "replication/replica/remedy.h"
#include "replication/replica/replica.h"
#include "runtime/server/order.h"
#include "runtime/server/process.h"
#include "shm/shm_damage.h"
#include "shm/shm_proc.h"

#define SECOND_NS 1000000000LL
#define HAND_OVER_MS 10000
#define UNLINKED_NS (5 * SECOND_NS) /* then a replica stops waiting for its primary */
#define REST_FACTOR 4               /* the pause after a load, in multiples of its duration */
#define PAUSE_MIN_NS (5 * SECOND_NS)
#define PAUSE_MAX_NS (3600 * SECOND_NS)

static void
pause_tries(struct repair *r)
{
    r->pause_ns = r->pause_ns == 0 ? PAUSE_MIN_NS : 2 * r->pause_ns;
    r->pause_ns = r->pause_ns < PAUSE_MAX_NS ? r->pause_ns : PAUSE_MAX_NS;
    r->next_ns = clock_ns() + r->pause_ns;
}

/* False: there is no log, or another load is in progress. */
static bool
reload_log(const struct heritage *h, const struct control_sh *c)
{
    if (!remedy_has_log(c) || order_give(c, ORDER_RELOAD, LOADING_RELOAD_LOG) == 0)
        return false;
    process_want(h, heritage_first(h, SHM_PROC_PERSISTER), SHM_PROC_WANTED_LOOK);
    return true;
}

static bool
awaits_full_sync(struct repair *r, const struct control_sh *c)
{
    const uint32_t state = atomic_load(&replica_shared(c)->upstream.state);
    if (r->linked_ns == 0 || state == UPSTREAM_CONNECTED || state == UPSTREAM_SYNC)
        r->linked_ns = clock_ns();
    return clock_ns() - r->linked_ns < UNLINKED_NS;
}

/* If no other server can help, the server loads its append-only file. */
static void
try_remedy(struct repair *r, const struct heritage *h, const struct control_sh *c)
{
    const bool hands_over = r->away.order != 0 || remedy_choose(c) == REMEDY_HAND_OVER;
    if (hands_over && !planned_outage_may_begin(&r->away, c, CONTROL_AWAY_FOLLOWED, HAND_OVER_MS))
        return;
    if (remedy_choose(c) == REMEDY_FULL_SYNC && awaits_full_sync(r, c))
        return;
    r->loading_ns = reload_log(h, c) ? clock_ns() : 0;
    if (hands_over || remedy_has_log(c))
        pause_tries(r);
}

/* A save that has failed because of the damage must not keep writes refused. If the new data are
 * damaged again at once, clients are better off with a shard that is off than with one load after
 * another. */
static void
end_repair(struct repair *r, struct control_sh *c)
{
    log_notice("the damaged data in memory were replaced");
    atomic_fetch_and(&c->persist.refuse_writes, ~(uint32_t)PERSIST_REFUSE_RDB);
    if (atomic_load(&c->persist.save.last_failed))
        atomic_store(&c->persist.save.scheduled, 1);
    planned_outage_withdraw(&r->away, c);
    const int64_t now = clock_ns(), took_ns = now - r->loading_ns;
    const bool was_slow = r->loading_ns != 0 && took_ns > SECOND_NS;
    *r = (struct repair){.next_ns = was_slow ? now + REST_FACTOR * took_ns : 0};
}

void
repair_turn(struct repair *r, const struct heritage *h, bool ends)
{
    struct control_sh *c = h->region->shared;
    char text[REMEDY_TEXT];
    const bool loads = loading_is_partial(&c->loading) || order_is_open(order_of(c, ORDER_RELOAD));
    loss_note_turn(c);
    if (r->is_logged && !loads && shm_damage_repairs(h->region) != r->repairs)
        end_repair(r, c);
    const uint64_t repairs = shm_damage_repairs(h->region);
    if (!remedy_describe(h->region, text))
        return;
    if (!r->is_logged) {
        log_warning("%s", text);
        r->is_logged = true;
        r->repairs = repairs;
    }
    if (ends)
        planned_outage_withdraw(&r->away, c);
    else if (!loads && clock_ns() >= r->next_ns)
        try_remedy(r, h, c);
}
