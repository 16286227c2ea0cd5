/* resign.c - see resign.h. */
#include "replication/replicator/resign.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "replication/replica/failover.h"
#include "replication/replicator/follower.h"
#include "replication/replicator/replicator.h"
#include "runtime/server/order.h"
#include "runtime/server/process.h"
#include "shm/shm_proc.h"

#define CATCH_UP_MS 3000 /* writers wait so long for one member; then the next one is tried */
#define ELECTION_MS 3000 /* for the chosen member's answer; the others elect it without this vote */
#define REACH_MS 20000   /* for name servers to give the replicas' present addresses */

/* Has the best member that was not tried yet take over, once one can. False: none will. */
static bool
try_next(struct replicator *r)
{
    const struct follower_sh *best = NULL;
    unsigned staying = follower_staying(r, false), willing = follower_staying(r, true);
    if ((unsigned)__builtin_popcount(staying) < persist_quorum(&r->engine))
        return false;
    willing &= ~r->resign.tried;
    if (willing == 0)
        return false;
    struct votes_sh *v = votes_shared(r->engine.control);
    unsigned reaches[VOTES_MEMBERS] = {0}, reporting = follower_reaches(r, reaches);
    atomic_store(&v->successor, 0);
    atomic_store(&v->handover, MEMBERSHIP_PROBE);
    willing &= membership_successors(staying, reaches, persist_quorum(&r->engine));
    for (unsigned i = 0; i < REPLICA_FOLLOWERS; i++) {
        const struct follower_sh *f = &r->sh->follower[i];
        uint32_t member = atomic_load(&f->member);
        if (atomic_load(&f->state) == FOLLOWER_ONLINE && member && (willing >> (member - 1) & 1) &&
            (!best || atomic_load(&f->acked) > atomic_load(&best->acked)))
            best = f;
    }
    if (!best && clock_ms() - r->resign.began_ms < REACH_MS)
        return true;
    if (!best) {
        log_warning("no replica can take over, because the replicas do not reach each other at the "
                    "addresses in quorum-members");
        return false;
    }
    uint32_t chosen = atomic_load(&best->member);
    atomic_store(&v->successor, reporting >> (chosen - 1) & 1 ? chosen : 0);
    struct replica_role to = {.port = best->port};
    memcpy(to.host, best->ip, sizeof best->ip);
    r->resign.tried |= 1u << (chosen - 1);
    log_notice("this primary is shutting down: asking %s:%u to take over", to.host, to.port);
    return failover_begin(&r->engine, &to, CATCH_UP_MS);
}

/* Is another member still to take over? */
static bool
hands_over(struct replicator *r)
{
    enum failover_state state = failover_state(r->sh);
    const struct replica_role role = replica_role(r->sh);
    if (state == FAILOVER_FOLLOWS || (r->resign.tried != 0 && votes_is_alone(&role)))
        return clock_ms() - r->resign.waits_ms < ELECTION_MS;
    r->resign.waits_ms = clock_ms();
    if (atomic_load(&votes_shared(r->engine.control)->leads) == 0)
        return false;
    return state == FAILOVER_WAITS ? r->resign.tried != 0 : try_next(r);
}

void
resign_watch(struct replicator *r)
{
    struct order_sh *order = order_of(r->engine.control, ORDER_AWAY);
    struct votes_sh *v = votes_shared(r->engine.control);
    if (r->engine.cluster || !order_is_open(order)) { /* a node's agent answers */
        r->resign.order = 0;
        if (atomic_load(&v->handover) != 0) {
            atomic_store(&v->successor, 0);
            atomic_store(&v->handover, 0);
        }
        return;
    }
    uint64_t number = order_last(order).number;
    if (r->resign.order != number)
        r->resign = (struct resign){
            .order = number, .waits_ms = clock_ms(), .began_ms = clock_ms()};
    if (!hands_over(r))
        order_answer(order, number, 0);
    if (r->resign.told != atomic_load(&v->handover))
        process_want(
            r->heritage, heritage_first(r->heritage, SHM_PROC_PERSISTER), SHM_PROC_WANTED_LOG);
    r->resign.told = atomic_load(&v->handover);
}
