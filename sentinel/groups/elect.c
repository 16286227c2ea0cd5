/* elect.c - see elect.h. */
#include "sentinel/groups/elect.h"

#include <inttypes.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/xassert.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/failover.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/lease.h"
#include "sentinel/groups/lease_time.h"
#include "sentinel/groups/stored_group.h"
#include "sentinel/groups/successors.h"
#include "sentinel/groups/server_state.h"
#include "sentinel/groups/owner.h"
#include "sentinel/lines.h"
#include "sentinel/peer.h"
#include "lib/topology/election.h"
#include "lib/topology/rule.h"

#define REPEAT_MS 300        /* before repeating an unanswered command */
#define PROMISE_WAIT_MS 1000 /* the wait for promises of servers that may be dead */
#define EXPLAIN_MS 3000
#define COMING_MS 10000   /* stop waiting for a server after this much silence */
#define PATIENCE_MS 10000 /* servers that may lack writes wait this long for the others */
#define CANNOT_SAVE "ERR Cannot save"

static void
held(void *arg, const struct resp_value *v)
{
    struct member *m = arg;
    const bool fails = v->type == RESP_ERROR && !strncmp(v->text, CANNOT_SAVE, strlen(CANNOT_SAVE));
    m->state.refused = fails ? m->group->failover.epoch : 0;
    if (server_state_parse(m, v))
        m->state.held = m->state.token;
    else if (v->type == RESP_ERROR)
        log_warning("%s refused to prepare for the failover: %s", m->name, v->text);
}

/* Has the last primary promised the new token? If this etcd never gave the group a lease, the last
 * primary is unknown, and may be unreachable. Then all servers that any of them lists must
 * promise. */
static bool
has_stopped(const struct group *g)
{
    unsigned holds = 0, all = 0, named = stored_group_count(g);
    if (g->renewal.revision || !RULE(LAST_PRIMARY))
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
        .last_primary_token = o->last_primary_token,
        .rank = judged->rank,
        .bound_to = UINT64_MAX,
        .bound_until_ms = stopped ? 0 : now + (lasts > left ? lasts : left)};
}

/* It may have promised a token since it lost its disk. That does not make it a copy. */
static bool
has_nothing(const struct member *m)
{
    return !m->group->sentinel->node && server_state_is_blank(&m->state) && m->state.offset == 0;
}

/* Could another server have the group's data? For a server that has not answered this sentinel, the
 * record in etcd decides. */
static bool
has_rival_with_data(const struct group *g, const struct member *than)
{
    for (const struct member *m = NULL; (m = member_next(g, m));)
        if (m != than && !candidates_is_emptied(m) &&
            (m->state.at_ms ? !has_nothing(m) : member_is_in(g->record.members, m)))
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

/* The election excludes a server that has lost the group's data while another one may have them. It
 * could not win with its data. But after a promise it counts as managed, and if it is a new cluster
 * node, its agent then promotes it with a token of its own, which would pass for the newest one.
 *
 * Outside a cluster it accepts writes until it promises. So it does take part if the failover waits
 * for a server that loads, or for the server whose data its forgotten backup must not replace.
 */
static bool
is_left_out(const struct member *m)
{
    const struct group *g = m->group;
    return lease_has_begun(g) && candidates_is_emptied(m) && RULE(LEFT_OUT) && !is_forced(m) &&
        has_rival_with_data(g, m) &&
        (g->sentinel->node || !(has_loading(g) || m->state.is_forgotten));
}

/* Collects the servers to ask for a promise: those that belong to this etcd, or to none. Returns
 * their number. */
static unsigned
electors(const struct group *g, struct member *all[ELECTION_MEMBERS])
{
    unsigned n = 0;
    for (struct member *m = NULL; (m = member_next(g, m)) && n < ELECTION_MEMBERS;)
        if (m->is_kvstash && (!m->state.etcd[0] || owner_has(m)) && !is_left_out(m))
            all[n++] = m;
    return n;
}

/* ---- the decision ---------------------------------------------------------------------------- */

/* No etcd has given the group a lease if no server that answers has data from a primary with a
 * token, or a list of the group's members. */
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

/* An etcd that never gave the group a lease may not be the only one, and does not know which
 * servers had the last writes. So the election needs a majority of the servers that any of them
 * lists. Only a new group fails over as with redis-sentinel. */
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

/* Logs once per attempt if waiting alone does not help. */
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

/* Would it be eligible if no other server had newer data? */
static bool
is_candidate(const struct member *m)
{
    return (candidates_judge(m).obstacles & ~(unsigned)OBSTACLE_OLDER) == 0;
}

/* Will it soon promise, and report its data? It still loads its files, or its reply is on the way,
 * as after such a load or on a new connection. */
static bool
will_answer_soon(const struct member *m)
{
    const struct server_state *o = &m->state;
    int64_t heard_ms = o->at_ms > m->info_ms ? o->at_ms : m->info_ms;
    bool is_asked = m->commands && o->held != m->group->failover.epoch &&
        peer_pending(m->commands) > 0;
    return (server_state_is_loading(o) || is_asked) && clock_ms() - heard_ms < COMING_MS;
}

/* Will any of them answer soon? Logs a server that loads, once per attempt. */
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

/* A sentinel that has just started, as that of a restarted node, does not know its servers yet. A
 * listed successor that is not yet considered down may have all data. */
static bool
has_unheard_successor(const struct group *g)
{
    for (const struct member *m = NULL; (m = member_next(g, m));)
        if (member_is_unheard(m) && !m->down && candidates_is_listed(m))
            return true;
    return false;
}

/* A primary on a new disk knows of no lease, and serves until it receives HOLD. It stays out of the
 * election, because the former process may still serve at another address. If no successor answers,
 * the group may have lost all data, and must then continue with this server. */
static void
fence_emptied_primary(struct group *g, struct member *const all[ELECTION_MEMBERS], unsigned n)
{
    struct member *m = g->primary;
    bool has_successor = false;
    if (!candidates_is_primary_without_files(m) || !m->commands || !m->state.is_primary ||
        !is_left_out(m) || clock_ms() - m->state.role_sent_ms <= REPEAT_MS)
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

/* A token above that of its term keeps it out of the election (candidates_is_emptied). */
static void
fence_primary_on_new_disk(struct member *m)
{
    const struct group *g = m->group;
    if (g->failover.state > FAILOVER_PROMISING || !successors_primary_is_blank(m) ||
        !is_left_out(m) || !candidates_prefers_data(g) || !RULE(FENCE_FIRST))
        return;
    if (!m->state.complained_ms)
        log_warning("the primary of %s has lost its data: it must stop serving until a server that "
                    "is in sync has taken over",
            g->name);
    server_state_fence(m, g->record.epoch + !g->record.changing);
}

/* Its keys come from a snapshot that an operator has put there, to restore it. */
static bool
has_loaded_keys(const struct member *m)
{
    return lines_number(m->info, "rdb_last_load_keys_loaded") != 0;
}

/* The new sentinel on a former primary's machine sends clients there until it has read etcd. A
 * correction (reconf.h) needs etcd and a live primary, so it may come much later. A server that an
 * operator has freed keeps its token, and is left alone. */
static void
fence_replica_on_new_disk(struct member *m)
{
    const struct group *g = m->group;
    if (!lease_has_begun(g) || m->state.token != 0 || !candidates_is_emptied(m) ||
        m->info_ms < m->commands_ms || has_loaded_keys(m) || member_is_same(m, g->primary) ||
        g->contest_ms || !RULE(FENCE_FORMER))
        return;
    if (!m->state.complained_ms)
        log_warning("%s has none of the data of %s, but acts as a primary: it must stop serving "
                    "until it can replicate the real one. To use it by itself, run on it: KVSTASH "
                    "ROLE %u free, then REPLICAOF NO ONE",
            m->name, g->name, CANDIDATES_FENCE_TOKEN);
    server_state_fence(m, CANDIDATES_FENCE_TOKEN);
}

/* Does the group of this sentinel's record still exist? An operator may have built a new one at its
 * addresses, and forgotten a sentinel whose etcd is gone. */
static bool
group_still_exists(const struct group *g)
{
    for (const struct member *m = NULL; (m = member_next(g, m));)
        if (candidates_answers(m) && m->state.is_owned && m->state.data != 0)
            return true;
    return consensus_is_fresh(g->sentinel);
}

/* A fence takes nothing from a server that an election has chosen, so an old record is enough,
 * but only while its group still exists. */
void
elect_fence_at_once(struct group *g)
{
    for (struct member *m = NULL; !g->sentinel->node && (m = member_next(g, m));) {
        if (!m->commands || !m->state.is_primary || m->state.from_files ||
            clock_ms() - m->state.role_sent_ms <= REPEAT_MS || !group_still_exists(g))
            continue;
        if (m == g->primary)
            fence_primary_on_new_disk(m);
        else
            fence_replica_on_new_disk(m);
    }
}

/* A restarted primary counts as down, but it answers, and may have the newest data. */
static bool
is_silent(const struct member *m)
{
    return m->down &&
        (!candidates_answers(m) || clock_ms() - m->state.at_ms > m->group->down_after_ms);
}

/* Its list would be empty. A cluster's node gets its ID with its first map; under sentinels only a
 * server of 0.10.0 has none. */
static bool
awaits_node_id(const struct member *m)
{
    return m->group->record.in_sync.count > 0 && !m->state.node[0] && m->group->sentinel->node;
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
    if (group_older_peer(g))
        return NULL;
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
    /* a manual failover has paused the primary's writes for this replica */
    if (c->target_offset && m && m->commands && m->state.held == c->epoch && is_candidate(m) &&
        m->state.offset >= c->target_offset)
        return m;
    return all[r.winner];
}

bool
elect_is_refused(const struct group *g)
{
    struct member *all[ELECTION_MEMBERS];
    const uint64_t epoch = g->failover.epoch;
    for (unsigned i = 0, n = electors(g, all); i < n; i++)
        if (all[i]->state.held == epoch ||
            ((all[i]->commands || all[i] == g->failover.chosen) && all[i]->state.refused != epoch))
            return false;
    return g->primary->state.refused == epoch;
}
