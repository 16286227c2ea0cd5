/* quorum.c - see quorum.h. */
#include "replication/replica/quorum.h"

#include <sys/param.h>

#include "lib/topology/lease_rules.h"
#include "replication/replica/managed.h"
#include "runtime/clients/cmd_client_options.h"
#include "runtime/config/config.h"
#include "runtime/memory/evict_rule.h"
#include "runtime/server/persist.h"

/* ---- the setting ---- */

unsigned
quorum_setting(const struct engine *e)
{
    const int64_t setting = config_number(e, PARAM_WRITE_QUORUM);
    return setting == PARAM_QUORUM_AUTO || (setting == PARAM_QUORUM_IN_SYNC && votes_on(e))
        ? 1
        : (unsigned)setting;
}

bool
quorum_is_auto(const struct engine *e)
{
    return config_number(e, PARAM_WRITE_QUORUM) == PARAM_QUORUM_AUTO;
}

/* database-limit may protect one database from eviction, such as that of a queue. */
static bool
is_cache(const struct engine *e)
{
    return evict_rule_takes_any_key((unsigned)config_number(e, PARAM_MAXMEMORY_POLICY)) &&
        config_number(e, PARAM_DATABASE_LIMIT) == 0;
}

bool
quorum_wants_list(const struct engine *e)
{
    return !votes_on(e) && (quorum_is_auto(e) ? !is_cache(e) : quorum_setting(e) != 1);
}

bool
quorum_leaves_list(const struct engine *e)
{
    return votes_priority(e) == 0 ||
        (e->cluster && quorum_setting(e) != 0 && config_yes(e, PARAM_CLUSTER_REPLICA_NO_FAILOVER));
}

bool
quorum_awaits_sentinel(const struct engine *e)
{
    return quorum_setting(e) == 0 && !e->cluster && !managed_on(e);
}

/* ---- the rule ---- */

struct quorum_rule
quorum_rule(const struct engine *e)
{
    const unsigned servers = persist_quorum(e);
    if (votes_on(e)) {
        const bool is_member = atomic_load(&votes_shared(e->control)->unlisted) == 0;
        const unsigned others = lease_rules_others(servers, is_member);
        return (struct quorum_rule){
            .needs_lease = others > 0, .replicas = others, .counted = REPLICA_VOTES_AND_HAS};
    }
    return (struct quorum_rule){.needs_lease = managed_on(e),
        .listed = awaited_count(e),
        .replicas = servers - 1,
        .counted = REPLICA_HAS};
}

/* The replies of a pipeline leave together, so the strictest choice among them applies. Nobody may
 * ask a voting group for less than its majority. */
static struct quorum_rule
rule_of_session(const struct engine *e, const struct session *s,
    unsigned (*shard_replicas)(const struct engine *e))
{
    struct quorum_rule rule = quorum_rule(e);
    const unsigned choice = MAX(s->quorum, s->quorum_before);
    if (choice == 0 || (choice == QUORUM_SHARD && rule.listed > 1))
        return rule;
    if (choice == QUORUM_SHARD || choice == QUORUM_CONNECTED) {
        const unsigned connected = quorum_count_connected(replica_shared(e->control));
        const unsigned expected = choice == QUORUM_SHARD ? shard_replicas(e) : 0;
        rule.replicas = MAX(rule.replicas, MAX(connected, expected));
    } else if (s->needs_setting || rule.counted == REPLICA_VOTES_AND_HAS) {
        rule.replicas = MAX(rule.replicas, choice - 1);
    } else {
        rule.replicas = choice - 1;
        rule.listed = choice == 1 ? 0 : rule.listed;
    }
    rule.needs_lease |= rule.counted == REPLICA_VOTES_AND_HAS && rule.replicas > 0;
    return rule;
}

bool
quorum_needs_replicas(const struct engine *e)
{
    const struct quorum_rule rule = quorum_rule(e);
    return rule.replicas > 0 || rule.listed > 1;
}

bool
quorum_applies(const struct engine *e, const struct session *s)
{
    return persist_quorum(e) > 1 || s->quorum > 1 || atomic_load(&e->control->managed) != 0;
}

/* ---- acknowledgements ---- */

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
    return atomic_load(&v->data) == atomic_load(&v->primary_token) && confirmed != 0 &&
        confirmed >= needed_offset(e, goal);
}

/* The lease is read after the command, to prove that no other primary could serve while it ran. It
 * is read before the rule, because a primary gets its list before its lease. */
bool
quorum_has(const struct engine *e, const struct session *s, struct quorum_goal *goal,
    unsigned (*shard_replicas)(const struct engine *e))
{
    awaited_note_use(e);
    const bool has_lease = votes_has_lease(e);
    const struct quorum_rule rule = rule_of_session(e, s, shard_replicas);
    if ((rule.needs_lease && !has_lease) || (rule.listed > 0 && !awaited_replicas_have(e, goal)))
        return false;
    if (rule.replicas == 0)
        return true;
    const uint64_t offset = needed_offset(e, goal);
    return offset != UINT64_MAX &&
        replica_count(replica_shared(e->control), rule.counted, offset) >= rule.replicas;
}

bool
quorum_lease_is_enough(const struct engine *e)
{
    if (!managed_on(e) || !votes_has_lease(e)) /* before the rule, as in quorum_has */
        return false;
    const struct quorum_rule rule = quorum_rule(e);
    return rule.replicas == 0 && rule.listed == 0;
}

void
quorum_ask(struct engine *e)
{
    if (quorum_needs_replicas(e)) /* the feed asks after each write */
        return;
    atomic_fetch_add(&replica_shared(e->control)->asks, 1);
    e->has_asked_replicas = true;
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
