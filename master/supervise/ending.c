/* ending.c - the way to the orderly end (see ending.h).
 *
 * One step after the other, each taken up again at every turn of the master's loop; none waits. Until the data are saved everything
 * can still be called off, and then writers go on as if nothing had been asked.
 */
#include "master/supervise/ending.h"

#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/topology/placement.h"
#include "replication/replica/awaited.h"
#include "replication/replica/emptied.h"
#include "replication/replica/replica.h"
#include "runtime/server/bgsave.h"
#include "runtime/server/order.h"
#include "runtime/server/process.h"
#include "shm/alloc/shm_epoch.h"
#include "shm/shm_damage.h"
#include "shm/shm_proc.h"

#define STUCK_NS 60000000000LL    /* a disk may take so long for what it has in its memory */
#define ADMISSION_MS 3000         /* sentinels list a replica within this time after its link is up */
#define UNSERVED_NS 10000000000LL /* without a persister */

/* Nothing came of it: whoever waits is told, and writers go on. */
static bool
refuse(struct ending *e, struct control_sh *c, const char *why)
{
    log_warning("%s: the server keeps running", why);
    atomic_fetch_and(&c->persist.refuse_writes, ~(uint32_t)(PERSIST_REFUSE_ENDING | PERSIST_REFUSE_FINAL));
    atomic_store(&c->followed_until_ms, 0);
    order_answer(order_of(c, ORDER_SHUTDOWN), e->number, 0);
    e->step = ENDING_NOT;
    planned_outage_withdraw(&e->away, c);
    e->moved_ns = 0;
    e->stuck = false;
    return false;
}

static bool
save_is_due(const struct shm_region *region, unsigned flags)
{
    const struct control_sh *c = region->shared;
    bool points = config_value(&c->config.live, PARAM_SAVE) > 0; /* the text is not empty */
    if (loading_is_partial(&c->loading)) /* half of the data must not take the file's place */
        return false;
    if (emptied_awaits_copy(region) && (control_changes(c) == 0 || emptied_by_full_sync(c)))
        return false;
    if (flags & CONTROL_END_SAVE)
        return true;
    if (emptied_by_full_sync(c))
        return false;
    return !(flags & CONTROL_END_NOSAVE) && points && !(atomic_load(&c->persist.save.beside_other) && control_changes(c) == 0);
}

static int64_t
patience_s(const struct control_sh *c, unsigned flags)
{
    return flags & CONTROL_END_NOW ? 0 : config_value(&c->config.live, PARAM_SHUTDOWN_TIMEOUT);
}

static bool
may_leave(struct ending *e, const struct control_sh *c, unsigned flags)
{
    bool followed = replica_count(replica_shared(c), REPLICA_IS_ONLINE, 0) > 0;
    const bool has_asked = e->away.order != 0;
    const int64_t patience_ms = placement_hand_over_ms(patience_s(c, flags));
    if (e->has_successor && awaited_has_one_copy(c) && clock_ns() - e->began_ns < MIN(patience_ms, ADMISSION_MS) * 1000000)
        return false; /* or it could not take over */
    if (loading_is_partial(&c->loading) ||
        planned_outage_may_begin(&e->away, c, followed ? CONTROL_AWAY_FOLLOWED : CONTROL_AWAY_END, patience_ms))
        return true;
    if (followed && !has_asked) /* the first words are Redis's */
        log_notice("Waiting for replicas before shutting down: one may take over within %.1f s", (double)patience_ms / 1000);
    return false;
}

/* True: there is nothing to wait for. */
static bool
begin(struct ending *e, const struct heritage *h, struct control_sh *c, unsigned flags)
{
    int64_t timeout_s = patience_s(c, flags);
    bool followed = timeout_s > 0 && replica_count(replica_shared(c), REPLICA_IS_ONLINE, 0) > 0;
    e->saves = save_is_due(h->region, flags);
    if (!e->saves && !followed)
        return true;
    e->offset = UINT64_MAX;
    e->until_ns = e->began_ns + timeout_s * 1000000000;
    if (followed)
        atomic_store(&c->followed_until_ms, e->until_ns / 1000000);
    log_notice("%s before shutdown; writes are paused", e->saves ? "saving" : "waiting for replicas");
    atomic_fetch_or(&c->persist.refuse_writes, PERSIST_REFUSE_ENDING); /* and then: the raise; pairs with persist_look, which a batch begins with */
    e->epoch = shm_epoch_raise(h->region);
    e->step = ENDING_HOLDS;
    return false;
}

/* Does nothing come of the last save, because nobody makes it, or its disk does not answer? */
static bool
is_stuck(struct ending *e, const struct heritage *h, const struct control_sh *c)
{
    const struct persist_sh *p = &c->persist;
    uint64_t seen = atomic_load(&p->snapshot.bytes) + atomic_load(&p->snapshot.keys) + atomic_load(&p->save.saves) + (uint64_t)e->step;
    int64_t now = clock_ns();
    if (seen != e->moved || e->moved_ns == 0 || e->step == ENDING_FOLLOWED) { /* that one has shutdown-timeout */
        e->moved = seen;
        e->moved_ns = now;
    }
    bool served = atomic_load(&h->region->slots[heritage_first(h, SHM_PROC_PERSISTER)].state) == SHM_PROC_UP;
    e->stuck = now - e->moved_ns > (served ? STUCK_NS : UNSERVED_NS);
    return e->stuck;
}

static void
ask_save(struct ending *e, const struct heritage *h, struct control_sh *c)
{
    e->save = order_give(c, ORDER_SAVE, 0);
    e->step = ENDING_SAVES;
    process_want(h, heritage_first(h, SHM_PROC_PERSISTER), SHM_PROC_WANTED_LOOK);
}

/* Who lacks what stands before this offset, for the log. */
static void
tell_followers(const struct replica_sh *r, uint64_t offset)
{
    unsigned online = 0, lack = 0;
    for (unsigned i = 0; i < DOWNSTREAM_MAX; i++) {
        const struct downstream_sh *f = &r->downstream[i];
        uint64_t acked = atomic_load(&f->acked);
        if (atomic_load(&f->state) != DOWNSTREAM_ONLINE)
            continue;
        online++;
        if (acked >= offset)
            continue;
        lack++;
        log_warning("Lagging replica %.*s:%u: %lu bytes behind, no reply for %ld ms", (int)sizeof f->ip, f->ip, f->port,
            (unsigned long)(offset - acked), (long)(clock_ms() - atomic_load(&f->acked_ms)));
    }
    if (online > 0)
        log_notice("%u of %u replicas are in sync at shutdown", online - lack, online);
}

/* Followers get all that was written. True: they have it, or the time is over. */
static bool
is_followed(struct ending *e, const struct heritage *h, struct control_sh *c)
{
    struct replica_sh *r = replica_shared(c);
    bool late = clock_ns() >= e->until_ns;
    if (e->offset == UINT64_MAX && replica_is_written(r, atomic_load(&h->region->header->ticket))) {
        e->offset = replica_offset(r);
        if (replica_count(r, REPLICA_LACKS, e->offset) > 0 && !late) { /* else they tell once a second what they have */
            atomic_fetch_add(&r->asks, 1);
            process_want(h, heritage_first(h, SHM_PROC_PERSISTER), SHM_PROC_WANTED_LOG);
        }
    }
    if (replica_count(r, REPLICA_LACKS, e->offset) > 0 && !late)
        return false;
    tell_followers(r, e->offset == UINT64_MAX ? replica_offset(r) : e->offset);
    atomic_store(&c->followed_until_ms, 0);
    return true;
}

bool
ending_look(struct ending *e, const struct heritage *h, struct control_sh *c)
{
    const struct order_sh *order = order_of(c, ORDER_SHUTDOWN);
    struct order_last last = order_last(order);
    unsigned flags = last.what, failed;
    if (!order_is_open(order))
        return false;
    e->number = last.number;
    if (flags & CONTROL_END_ABORT)
        return refuse(e, c, "shutdown cancelled on request");
    if (e->step == ENDING_NOT) {
        e->saves = save_is_due(h->region, flags);
        /* Only once, because a replica links again at a sentinel's first order. A cluster's agent waits in planned_outage_may_begin. */
        e->has_successor = !config_value(&c->config.live, PARAM_CLUSTER_ENABLED) && awaited_has_candidate(c);
        e->step = ENDING_LEAVES;
        e->began_ns = clock_ns();
    }
    e->is_nosave = flags & CONTROL_END_NOSAVE;
    e->keeps_data = !e->is_nosave && (e->saves || atomic_load(&c->persist.aof_state) != PERSIST_AOF_OFF);
    if (e->saves && (flags & CONTROL_END_NOSAVE))
        return true; /* a second SHUTDOWN does not want to wait */
    if (e->step == ENDING_LEAVES && !may_leave(e, c, flags))
        return false;
    if (e->step == ENDING_LEAVES && begin(e, h, c, flags))
        return true;
    if (flags & CONTROL_END_NOW)
        e->until_ns = 0;
    if (is_stuck(e, h, c)) {
        if (shm_region_is_unnamed(h->region))
            return refuse(e, c, "the final save makes no progress, and shutting down would lose data");
        log_warning("the final save makes no progress: shutting down without it");
        return true;
    }
    if (e->step == ENDING_HOLDS && shm_epoch_passed(h->region, e->epoch, h->region->nslots)) {
        atomic_fetch_or(&c->persist.refuse_writes, PERSIST_REFUSE_FINAL);
        e->step = ENDING_FOLLOWED;
    }
    if (e->step == ENDING_FOLLOWED && is_followed(e, h, c)) {
        if (!e->saves)
            return true;
        ask_save(e, h, c);
    }
    if (e->step != ENDING_SAVES || !order_is_done(order_of(c, ORDER_SAVE), e->save, &failed))
        return false;
    if (failed >= SAVE_FAULT_IN_SHARD) /* another try would fail too, and a service manager would kill the server */
        shm_damage_declare(h->region, failed - SAVE_FAULT_IN_SHARD, SHM_DAMAGE_SNAPSHOTS);
    const bool awaits_verdict = shm_damage_awaits_check(h->region); /* before the look at the verdict */
    if (!failed || (flags & CONTROL_END_FORCE) || shm_damage_is_known(h->region))
        return true; /* no save of a damaged region will ever succeed: the master salvages its keys */
    if (awaits_verdict)
        return false;
    return refuse(e, c, "the data could not be saved before shutdown");
}

bool
ending_is_saved(const struct ending *e, const struct control_sh *c)
{
    unsigned failed;
    return e->step == ENDING_SAVES && order_is_done(order_of(c, ORDER_SAVE), e->save, &failed) && !failed;
}

bool
ending_gives_changes_up(const struct ending *e, const struct control_sh *c)
{
    return e->step != ENDING_NOT && (e->is_nosave || (!e->saves && config_value(&c->config.live, PARAM_SAVE) == 0));
}

bool
ending_is_held_up(const struct ending *e, int64_t timeout_ms)
{
    return e->step == ENDING_HOLDS && e->moved_ns != 0 && clock_ns() - e->moved_ns > timeout_ms * 1000000;
}
