/* quorum.c - see quorum.h. */
#include "replication/replica/quorum.h"

#include "replication/replica/managed.h"
#include "runtime/clients/cmd_self.h"
#include "runtime/server/persist.h"

/* A tool that only reads the stream names no port. */
unsigned
quorum_count_connected(const struct replica_sh *r)
{
    unsigned n = 0;
    for (unsigned i = 0; i < DOWNSTREAM_MAX; i++) {
        uint32_t state = atomic_load(&r->downstream[i].state);
        n += state != DOWNSTREAM_NONE && state != DOWNSTREAM_IMPORTS && r->downstream[i].port != 0;
    }
    return n;
}

/* The stream remembers the offsets of only its last batches. A goal that was looked up again each
 * time would advance with the other clients' writes, and a lagging replica would never reach it. */
static uint64_t
offset_of(const struct engine *e, struct quorum_goal *goal)
{
    uint64_t drawn = atomic_load(&e->region->header->ticket) - 1;
    /* a ticket that has not been issued yet stands for the newest transaction */
    if (goal->offset == UINT64_MAX)
        goal->offset = tickets_offset(
            &replica_shared(e->control)->tickets, goal->ticket < drawn ? goal->ticket : drawn);
    return goal->offset;
}

/* A new primary also waits for the offset at which it was promoted. */
static uint64_t
needed_offset(const struct engine *e, struct quorum_goal *goal)
{
    const uint64_t offset = offset_of(e, goal);
    const uint64_t promoted = atomic_load(&replica_shared(e->control)->upstream.promoted);
    return offset > promoted ? offset : promoted;
}

/* The data get their token just after the first lease (lease_state_own_data). */
static bool
awaited_replicas_have(const struct engine *e, struct quorum_goal *goal)
{
    const struct votes_sh *v = votes_shared(e->control);
    const uint64_t confirmed = awaited_confirmed(e);
    return atomic_load(&v->data) == atomic_load(&v->leads) && confirmed != 0 &&
        confirmed >= needed_offset(e, goal);
}

bool
quorum_needs_replicas(const struct engine *e)
{
    return awaited_quorum(e) > 1 || awaited_count(e) > 1;
}

bool
quorum_has(const struct engine *e, struct quorum_goal *goal, unsigned own)
{
    const struct replica_sh *r = replica_shared(e->control);
    unsigned all = votes_on(e) ? votes_others(e) + 1 : awaited_quorum(e);
    const bool opts_out = own == 1;
    if (own == QUORUM_CONNECTED) {
        unsigned connected = 1 + quorum_count_connected(r);
        own = connected > all ? connected : all;
    }
    unsigned others = (own > all || (own && !votes_on(e)) ? own : all) - 1;
    bool managed = managed_on(e);
    if (others == 0 && !managed)
        return true;
    /* checked after the command, to prove that no other primary could serve while it ran */
    if ((votes_on(e) || managed) && !votes_has_lease(e))
        return false;
    /* checked after the lease, because a primary gets its list before its lease */
    if (!opts_out && awaited_count(e) > 0 && !awaited_replicas_have(e, goal))
        return false;
    if (others == 0)
        return true;
    const uint64_t offset = needed_offset(e, goal);
    if (offset == UINT64_MAX)
        return false;
    return replica_count(r, votes_on(e) ? REPLICA_VOTES_AND_HAS : REPLICA_HAS, offset) >= others;
}

void
quorum_ask(struct engine *e)
{
    if (quorum_needs_replicas(e)) /* persist/feed.c asks after each write */
        return;
    atomic_fetch_add(&replica_shared(e->control)->asks, 1);
    persist_ask(e);
}

void
quorum_await(const struct engine *e, bool waits)
{
    _Atomic uint32_t *awaited = &replica_shared(e->control)->awaited[e->slot];
    bool now = atomic_load_explicit(awaited, memory_order_relaxed) & REPLICA_REPLIES_WAIT;
    if (waits && !now)
        atomic_fetch_or(awaited, REPLICA_REPLIES_WAIT);
    else if (!waits && now)
        atomic_fetch_and(awaited, ~(uint32_t)REPLICA_REPLIES_WAIT);
}
