/* elect.c - see elect.h. */
#include "sentinel/groups/elect.h"

#include <inttypes.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/xassert.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/failover.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/lease.h"
#include "sentinel/groups/lease_time.h"
#include "sentinel/groups/stored_group.h"
#include "sentinel/groups/server_state.h"
#include "sentinel/groups/owner.h"
#include "sentinel/peer.h"
#include "lib/topology/election.h"
#include "lib/topology/rule.h"

#define REPEAT_MS 300 /* an order without an answer */
#define PROMISE_WAIT_MS 1000  /* for servers that may be dead */
#define EXPLAIN_MS 3000
#define COMING_MS 10000   /* a server that is silent for so long is not waited for */
#define PATIENCE_MS 10000 /* servers that may lack writes wait so long for the others */

static void
held(void *arg, const struct resp_value *v)
{
    struct member *m = arg;
    if (server_state_parse(m, v))
        m->state.held = m->state.token;
    else if (v->type == RESP_ERROR)
        log_warning("%s refused to prepare for the failover: %s", m->name, v->text);
}

/* Has the last leader promised to follow the next one? An engine that never gave the group a lease does not know
 * who led last, perhaps one that it does not reach: then all servers that any of them names are to promise it. */
static bool
has_stopped(const struct group *g)
{
    unsigned holds = 0, all = 0, named = stored_group_count(g);
    if (g->renewal.revision || !RULE(LAST_LEADER))
        return g->primary->state.held == g->failover.epoch;
    for (const struct member *m = NULL; (m = member_next(g, m)); all++)
        holds += m->state.held == g->failover.epoch;
    return holds >= all && holds >= named;
}

/* first: see had_no_lease(). */
static struct election_answer
answer_of(const struct member *m, const struct eligibility *judged, bool first)
{
    const struct group *g = m->group;
    const struct server_state *o = &m->state;
    int64_t now = clock_ms(), lasts = o->at_ms + o->lasts_ms - now;
    int64_t left = RULE(LAST_LEASE) && !first ? lease_time_left_elsewhere(g) : 0;
    bool stopped = has_stopped(g);
    bool holds = m->commands && o->held == g->failover.epoch;
    return (struct election_answer){.holds = holds && !server_state_is_loading(o),
        .memory = judged->memory,
        .data = o->data,
        .offset = o->offset,
        .led = o->led,
        .rank = judged->rank,
        .bound_to = UINT64_MAX,
        .bound_until_ms = stopped ? 0 : now + (lasts > left ? lasts : left)};
}

static bool
is_primary_without_files(const struct member *m)
{
    return m == m->group->primary && !m->group->sentinel->node && !m->state.from_files;
}

/* Has any sentinel stopped it on its new disk? On its own disk it has the token that it led with,
 * or the one for which this sentinel has asked it to hold. */
static bool
is_fenced(const struct member *m)
{
    const struct server_state *o = &m->state;
    return is_primary_without_files(m) && o->token > m->group->epoch && o->token != o->held;
}

/* Has it said that it has none of the group's data, and has never heard of a leader? One that came
 * back from its files may not know either whose data they are, but it still has the last token that
 * it was told. */
static bool
is_emptied(const struct member *m)
{
    const struct server_state *o = &m->state;
    return o->at_ms && (!o->token || is_fenced(m)) && server_state_is_blank(o);
}

/* May another one have them? Of one that has not answered this sentinel the engine's record tells. */
static bool
has_rival_with_data(const struct group *g, const struct member *than)
{
    for (const struct member *m = NULL; (m = member_next(g, m));)
        if (m != than && !is_emptied(m) && (m->state.at_ms || member_is_in(g->record.members, m)))
            return true;
    return false;
}

static bool
has_loading(const struct group *g)
{
    for (const struct member *m = NULL; (m = member_next(g, m));)
        if (server_state_is_loading(&m->state))
            return true;
    return false;
}

/* Has an operator chosen this server, and given up the writes of those that are silent? */
static bool
is_forced(const struct member *m)
{
    const struct group *g = m->group;
    return m == g->failover.wanted && g->failover.may_lose && g->primary->down;
}

/* A server that has lost the data of a group is not asked while another one may have them. It could not win by
 * what it has. But once it is told to hold it counts as managed, and if it is a new node of a cluster its own
 * agent then has it lead, with a token of its own: that would pass for the newest one.
 * Outside a cluster it takes writes until it holds, so it is asked if the failover waits for a load,
 * or for the server whose data its forgotten backup must not replace. */
static bool
is_left_out(const struct member *m)
{
    const struct group *g = m->group;
    return lease_has_begun(g) && is_emptied(m) && RULE(LEFT_OUT) && !is_forced(m) &&
        has_rival_with_data(g, m) &&
        (g->sentinel->node || !(has_loading(g) || m->state.is_forgotten));
}

/* Who is asked to hold: the group's servers that obey this engine, or may. Returns how many. */
static unsigned
electors(const struct group *g, struct member *all[ELECTION_MEMBERS])
{
    unsigned n = 0;
    for (struct member *m = NULL; (m = member_next(g, m)) && n < ELECTION_MEMBERS;)
        if (m->is_kvstash && (!m->state.etcd[0] || owner_has(m)) && !is_left_out(m))
            all[n++] = m;
    return n;
}

/* ---- the decision ----------------------------------------------------------------------------------- */

/* Has no server that answers ever had data of a leader with a token, or heard who else is in the group? Then no
 * engine has given the group a lease. */
static bool
had_no_lease(const struct group *g, struct member *const all[ELECTION_MEMBERS], unsigned n)
{
    bool replicated = false;
    for (unsigned i = 0; i < n; i++) {
        if (!server_state_is_blank(&all[i]->state))
            return false;
        replicated = replicated || (all[i] != g->primary && candidates_is_first_replica(all[i]));
    }
    return replicated && stored_group_count(g) == 0;
}

/* An engine that never gave the group a lease may not be the only one, and does not know which servers had
 * the last writes: it needs a majority of those that any of them names. Only a new group's leader is replaced
 * as redis-sentinel does it. */
static enum election_result
elect(const struct group *g, struct member *const all[ELECTION_MEMBERS], unsigned n,
    struct elected *r)
{
    struct election e;
    election_by_order(&e, (1u << n) - 1, 0);
    e.now_ms = clock_ms();
    bool first = !g->renewal.revision && had_no_lease(g, all, n) && RULE(NEW_GROUP);
    if (!g->renewal.revision && !first) {
        unsigned named = stored_group_count(g);
        e.votes_needed = (named > n ? named : n) / 2 + 1;
    }
    bool overdue = g->primary->down && e.now_ms - g->primary->down_ms >= PATIENCE_MS;
    for (unsigned i = 0; i < n; i++) {
        const struct eligibility judged = candidates_judge(all[i]);
        e.answer[i] = answer_of(all[i], &judged, first);
        e.forced |= overdue && e.answer[i].holds && e.answer[i].memory != ELECTION_EMPTY;
        e.forced |= e.answer[i].holds && is_forced(all[i]);
        if (judged.obstacles)
            e.candidates &= ~(1u << i);
    }
    return election_decide(&e, r);
}

/* Once for each attempt, if time alone does not help. */
static void
explain(struct group *g, unsigned n)
{
    struct failover *c = &g->failover;
    if (g->renewal.revision || c->explained == c->epoch || clock_ms() - c->since_ms < EXPLAIN_MS)
        return;
    c->explained = c->epoch;
    log_warning("%s: only %u of %u servers answer, and the sentinels have lost their state: "
                "without a majority a failover may lose the last writes. Start the others, or run "
                "on each server: KVSTASH ROLE %" PRIu64 " free",
        g->name, n, stored_group_count(g), c->epoch);
}

/* Could it lead if no other server had newer data? */
static bool
is_candidate(const struct member *m)
{
    return (candidates_judge(m).obstacles & ~(unsigned)OBSTACLE_OLDER) == 0;
}

/* Will it soon hold, and tell what it has? It still loads its files, or its answer is on the way, as
 * after such a load or on a new connection. */
static bool
will_answer_soon(const struct member *m)
{
    const struct server_state *o = &m->state;
    int64_t heard_ms = o->at_ms > m->info_ms ? o->at_ms : m->info_ms;
    bool is_asked = m->commands && o->held != m->group->failover.epoch && peer_pending(m->commands) > 0;
    return (server_state_is_loading(o) || is_asked) && clock_ms() - heard_ms < COMING_MS;
}

/* Is one of them coming? The log names one that loads, once for each attempt. */
static bool
awaits_others(struct group *g, struct member *const all[ELECTION_MEMBERS], unsigned n)
{
    struct failover *c = &g->failover;
    bool awaits = false;
    for (unsigned i = 0; i < n; i++) {
        if (!will_answer_soon(all[i]))
            continue;
        awaits = true;
        if (server_state_is_loading(&all[i]->state) && c->explained != c->epoch) {
            c->explained = c->epoch;
            log_warning("the failover is waiting for %s to load its files, which may have the last "
                        "writes of %s",
                all[i]->name, g->name);
        }
    }
    return awaits;
}

/* A sentinel that has just started, as that of a restarted node, does not know its servers yet. One
 * that may lead, and has not been silent for long, may have all data. */
static bool
has_unheard_successor(const struct group *g)
{
    for (const struct member *m = NULL; (m = member_next(g, m));)
        if (member_is_unheard(m) && !m->down && candidates_is_listed(m))
            return true;
    return false;
}

/* A primary on a new disk knows of no lease, and serves until it is told to hold. It stays out of
 * the election, because the former process may still serve at another address. If no successor
 * answers, the group may have lost all data, and must then go on with this server. */
static void
fence_emptied_primary(struct group *g, struct member *const all[ELECTION_MEMBERS], unsigned n)
{
    struct member *m = g->primary;
    bool has_successor = false;
    if (!is_primary_without_files(m) || !m->commands || !m->state.is_primary || !is_left_out(m) ||
        clock_ms() - m->state.role_sent_ms <= REPEAT_MS)
        return;
    for (unsigned i = 0; i < n; i++)
        has_successor |= all[i]->commands && all[i]->state.held == g->failover.epoch &&
            all[i]->state.data != 0 && is_candidate(all[i]);
    if (!has_successor)
        return;
    log_warning("the primary of %s has lost its data: it stops serving, and a replica takes over "
                "when its last lease has expired. If all replicas are lost for good, run on it: "
                "KVSTASH ROLE %" PRIu64 " free, then REPLICAOF NO ONE",
        g->name, g->failover.epoch);
    server_state_set_role(m, "HOLD", NULL, server_state_on_reply_logged);
}

/* A restarted primary counts as down, but it answers, and may have the newest data. */
static bool
is_silent(const struct member *m)
{
    return m->down &&
        (!candidates_answers(m) || clock_ms() - m->state.at_ms > m->group->down_after_ms);
}

/* Its list would be empty, which ends write-quorum in-sync. Only a server of 0.9.0 never has an ID. */
static bool
awaits_node_id(const struct member *m)
{
    return m->group->record.in_sync.count > 0 && !m->state.node[0] &&
        m->state.durability.persistence != PERSISTENCE_UNKNOWN;
}

struct member *
elect_choose(struct group *g)
{
    const struct failover *c = &g->failover;
    struct member *all[ELECTION_MEMBERS], *m = c->chosen;
    unsigned n = electors(g, all);
    bool living = true;
    int64_t now = clock_ms();
    struct elected r;
    for (unsigned i = 0; i < n; i++) {
        bool holds = all[i]->commands && all[i]->state.held == c->epoch;
        bool known = all[i]->state.at_ms || !RULE(LEFT_OUT); /* it may be another process now */
        if (!holds && known && all[i]->commands && now - all[i]->state.role_sent_ms > REPEAT_MS)
            server_state_set_role(all[i], "HOLD", NULL, held);
        living = living && (holds || is_silent(all[i]));
    }
    fence_emptied_primary(g, all, n);
    if (n == 0 || (!living && now - c->since_ms < PROMISE_WAIT_MS))
        return NULL;
    enum election_result result = elect(g, all, n, &r);
    if (!(r.winner >= 0 && candidates_judge(all[r.winner]).is_current) && awaits_others(g, all, n))
        return NULL;
    if (result == ELECTION_NEEDS_MEMBERS)
        explain(g, n);
    if (result != ELECTION_WON)
        return NULL;
    if (lease_has_begun(g) && !all[r.winner]->state.data && has_unheard_successor(g))
        return NULL;
    if (awaits_node_id(all[r.winner]) || (m && c->target_offset && awaits_node_id(m)))
        return NULL;
    xassert(!server_state_is_loading(&all[r.winner]->state));
    if (r.may_lack || candidates_is_out_of_sync(all[r.winner]))
        log_warning("promoting %s to primary of %s, although it may lack the last writes",
            all[r.winner]->name, g->name);
    /* by order: the leader's writers were stopped for this one */
    if (c->target_offset && m && m->commands && m->state.held == c->epoch && is_candidate(m) &&
        m->state.offset >= c->target_offset)
        return m;
    return all[r.winner];
}
