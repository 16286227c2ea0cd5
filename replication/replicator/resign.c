/* resign.c - see resign.h. */
#include "replication/replicator/resign.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/xassert.h"
#include "replication/replica/failover.h"
#include "replication/replicator/follower.h"
#include "replication/replicator/replicator.h"
#include "runtime/server/order.h"
#include "runtime/server/process.h"
#include "shm/shm_proc.h"

/* NULL: the member with this index is not connected. */
static const struct follower_sh *
link_of_member(const struct replicator *r, unsigned index)
{
    for (const struct follower_sh *f = r->sh->follower; f < r->sh->follower + REPLICA_FOLLOWERS;
         f++)
        if (atomic_load(&f->state) == FOLLOWER_ONLINE && atomic_load(&f->member) == index + 1)
            return f;
    return NULL;
}

static bool
try_successor(struct replicator *r, unsigned reporting)
{
    unsigned chosen = r->resign.state.chosen;
    const struct follower_sh *link = link_of_member(r, chosen);
    xassert(link);
    struct replica_role to = {.port = link->port};
    memcpy(to.host, link->ip, sizeof link->ip);
    if (reporting >> chosen & 1)
        atomic_store(&votes_shared(r->engine.control)->successor, chosen + 1);
    log_notice("this primary is shutting down: asking %s:%u to take over", to.host, to.port);
    return failover_begin(&r->engine, &to, RESIGNATION_TRY_MS);
}

/* Is another member still to take over? */
static bool
hands_over(struct replicator *r)
{
    struct votes_sh *v = votes_shared(r->engine.control);
    const struct replica_role role = replica_role(r->sh);
    struct resignation_facts f = {.now_ms = clock_ms(),
        .leads = atomic_load(&v->leads) != 0,
        .paused = failover_state(r->sh) == FAILOVER_WAITS,
        .awaits_primary = failover_state(r->sh) == FAILOVER_FOLLOWS || votes_is_alone(&role),
        .quorum = persist_quorum(&r->engine),
        .staying = follower_staying(r, false),
        .willing = follower_staying(r, true)};
    unsigned reporting = follower_reaches(r, f.reaches);
    for (unsigned i = 0; i < VOTES_MEMBERS; i++) {
        const struct follower_sh *link = link_of_member(r, i);
        f.acked[i] = link ? atomic_load(&link->acked) : 0;
    }
    enum resignation_action action = resignation_step(&r->resign.state, &f);
    if (action == RESIGNATION_GIVE_UP)
        log_warning("no replica can take over, because the replicas do not reach each other at the "
                    "addresses in quorum-members");
    if (action != RESIGNATION_PROBE && action != RESIGNATION_TRY)
        return action == RESIGNATION_WAIT;
    atomic_store(&v->successor, 0);
    atomic_store(&v->handover, MEMBERSHIP_PROBE);
    return action == RESIGNATION_PROBE || try_successor(r, reporting);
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
        r->resign = (struct resign){.order = number};
    if (!hands_over(r))
        order_answer(order, number, 0);
    if (r->resign.told != atomic_load(&v->handover))
        process_want(
            r->heritage, heritage_first(r->heritage, SHM_PROC_PERSISTER), SHM_PROC_WANTED_LOG);
    r->resign.told = atomic_load(&v->handover);
}
