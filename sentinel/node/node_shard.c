/* node_shard.c - see node_shard.h. */
#include "sentinel/node/node_shard.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/failover_start.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/failover.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/server_state.h"
#include "sentinel/lines.h"
#include "sentinel/need.h"
#include "sentinel/node/health/down.h"
#include "sentinel/node/health/report.h"
#include "sentinel/node/node_primaries.h"
#include "lib/topology/address_reuse.h"
#include "lib/topology/rule.h"

#define IDLE_MS 1500     /* by then this agent would know of a failover by another one */
#define TAKEOVER_MS 3000 /* after a fault has ended, its verdict clears within this time */

/* ---- hooks for sentinel/groups --------------------------------------------------------------- */

static bool
admits(const struct group *g, const char *host, int port)
{
    const struct sentinel *s = g->sentinel;
    struct endpoint at = {.port = port};
    snprintf(at.ip, sizeof at.ip, "%s", host);
    for (unsigned i = 0; i < s->node->map.count; i++) {
        const struct stored_node *n = &s->node->map.nodes[i];
        if (strcmp(n->group, g->name) == 0 && node_is_at(s, n, &at))
            return true;
    }
    return false;
}

/* NULL: the map has no node at this address. */
static const struct stored_node *
node_at(const struct sentinel *s, const struct endpoint *at)
{
    const struct stored_map *r = &s->node->map;
    for (unsigned i = 0; i < r->count; i++)
        if (node_is_at(s, &r->nodes[i], at))
            return &r->nodes[i];
    return NULL;
}

/* NULL: no other node of this shard is there, or its agent is not known. A node of another shard
 * may have got the address, and its report says nothing about this shard's data. */
static const struct other_sentinel *
agent_of(const struct member *m)
{
    const struct group *g = m->group;
    const struct stored_node *n = node_at(g->sentinel, &m->at);
    return n && strcmp(n->group, g->name) == 0 ? other_find(g->sentinel, n->id) : NULL;
}

/* Is the primary unreachable from this node, while an eligible replica reaches it? That one can
 * take over without a loss. */
static bool
leaves_failover_to_other(const struct group *g, const struct stored_node *primary)
{
    if (!json_object_get(g->sentinel->node->missed, primary->id))
        return false;
    for (const struct member *m = g->replicas; m; m = m->next) {
        const struct other_sentinel *agent = agent_of(m);
        if (agent && consensus_is_alive(g->sentinel, agent) && agent->report.data &&
            !json_object_get(agent->report.missed, primary->id))
            return true;
    }
    return false;
}

/* A primary whose node has left its address or its shard is down. Without etcd an agent knows only
 * about its own server. */
static bool
is_primary_down(const struct group *g)
{
    const struct sentinel *s = g->sentinel;
    const struct stored_node *n = node_at(s, &g->primary->at);
    if (!n || strcmp(n->group, g->name) != 0)
        return true;
    return (consensus_is_fresh(s) || strcmp(n->id, s->id) == 0) &&
        down_verdict(s, n) != VERDICT_UP && !leaves_failover_to_other(g, n);
}

/* The primary may have served for long after this agent lost it. */
static int64_t
primary_absent_ms(const struct member *primary)
{
    const struct other_sentinel *agent = agent_of(primary);
    int64_t since_ms = primary->down_ms;
    if (agent && agent->report.served_ms > since_ms && RULE(VERDICT))
        since_ms = agent->report.served_ms;
    return primary->down ? clock_ms() - since_ms + 1 : 0;
}

static bool
all_nodes_answer(const struct group *g)
{
    const struct stored_map *r = &g->sentinel->node->map;
    for (const struct stored_node *n = r->nodes; n < r->nodes + r->count; n++) {
        if (strcmp(n->group, g->name) != 0)
            continue;
        const struct member *m = g->primary;
        while (m && !node_is_at(g->sentinel, n, &m->at))
            m = member_next(g, m);
        /* until a moved node has entered its new address, another one may have its old one */
        if (!m || !candidates_answers(m) || node_at(g->sentinel, &m->at) != n)
            return false;
    }
    return true;
}

/* Does a node with a new data directory have its name? An address would prove nothing. */
static bool
is_replaced(const struct group *g, const struct stored_node *n)
{
    const struct sentinel *s = g->sentinel;
    for (const struct other_sentinel *o = s->others; o; o = o->next)
        if (consensus_is_alive(s, o) && strcmp(o->report.replaces, n->id) == 0)
            return true;
    return false;
}

static struct member *
find_member(const struct group *g, const char *id)
{
    const struct stored_node *n = stored_map_find(&g->sentinel->node->map, id);
    struct member *m = n && strcmp(n->group, g->name) == 0 ? g->primary : NULL;
    while (m && !node_is_at(g->sentinel, n, &m->at))
        m = member_next(g, m);
    return m;
}

/* Only in-sync waits for a replica that is no successor, as after a long absence (successors.h). */
static bool
is_given_up(const struct group *g, const struct stored_node *n)
{
    const struct member *m = find_member(g, n->id);
    return g->renewal.durability.write_quorum != 0 && m && !candidates_is_listed(m) &&
        in_sync_state_of(&g->record.in_sync, n->id) == IN_SYNC_UNLISTED;
}

static bool
all_nodes_are_compared(const struct group *g)
{
    const struct stored_map *r = &g->sentinel->node->map;
    for (const struct stored_node *n = r->nodes; n < r->nodes + r->count; n++) {
        if (strcmp(n->group, g->name) != 0)
            continue;
        const struct member *m = g->primary;
        while (m && !(strcmp(m->state.node, n->id) == 0 && candidates_has_reported_position(m)))
            m = member_next(g, m);
        if (!m && !is_replaced(g, n) && !is_given_up(g, n))
            return false;
    }
    return true;
}

static void
describe_shard(const struct group *g, struct eligibility_group *facts)
{
    facts->is_cluster = true;
    facts->all_answer = all_nodes_answer(g);
    facts->all_compared = facts->in_sync && all_nodes_are_compared(g);
    facts->validity = g->sentinel->node->validity;
    facts->primary_down_ms = primary_absent_ms(g->primary);
}

static bool
is_manual(const struct member *m)
{
    const struct sentinel *s = m->group->sentinel;
    const struct stored_node *n = node_at(s, &m->at);
    return n && (n->no_failover || down_is_missed(s, n));
}

/* An election compares only the servers that this agent reaches. Does etcd know another one with
 * newer data? Then the agent of that one has to run the failover. */
static bool
has_newer_rival(const struct member *m)
{
    const struct group *g = m->group;
    const struct sentinel *s = g->sentinel;
    for (const struct member *x = NULL; (x = member_next(g, x));) {
        const struct other_sentinel *agent = x == m ? NULL : agent_of(x);
        bool is_compared = g->failover.state == FAILOVER_PROMISING
            ? x->state.held == g->failover.epoch
            : candidates_answers(x);
        if (!agent || is_compared || !consensus_is_alive(s, agent) ||
            down_is_missed(s, node_at(s, &x->at)))
            continue;
        const struct report *r = &agent->report;
        if (r->data != m->state.data ? r->data > m->state.data : r->offset > m->state.offset)
            return true;
    }
    return false;
}

static void
describe_replica(const struct member *m, struct eligibility_server *facts)
{
    const struct stored_node *n = node_at(m->group->sentinel, &m->at);
    facts->missed = n && down_is_missed(m->group->sentinel, n);
    facts->manual = is_manual(m);
    facts->has_unreached_rival = has_newer_rival(m);
}

/* This node's server, if it could be the primary without a manual failover; else NULL. */
static struct member *
own_candidate(const struct sentinel *s)
{
    const struct group *g = s->groups;
    struct member *m = g ? g->primary : NULL;
    while (m && !node_is_at(s, &s->node->self, &m->at))
        m = member_next(g, m);
    if (!m || !candidates_answers(m) || !m->state.complete || server_state_is_loading(&m->state) ||
        m->state.priority == 0)
        return NULL;
    if (m == g->primary)
        return m;
    const bool is_listed = member_is_in(g->record.members, m);
    return is_listed && !is_manual(m) && candidates_judge(m).is_recent ? m : NULL;
}

static json_t *
write_report(struct sentinel *s)
{
    return report_write(s, own_candidate(s));
}

static bool
is_strange(const struct member *m)
{
    const struct sentinel *s = m->group->sentinel;
    const struct server_state *o = &m->state;
    const struct stored_node *n = node_at(s, &m->at);
    const struct other_sentinel *agent = n ? other_find(s, n->id) : NULL;
    int64_t up_ms = m->info ? (int64_t)lines_number(m->info, "uptime_in_seconds") * 1000 : 0;
    return n && strcmp(n->id, s->id) != 0 &&
        address_reuse_detected(&(struct address_reuse_facts){
            .knows_primary = o->managed && (o->primary_token || o->last_primary_token || o->data),
            .is_known = m->info_ms != 0,
            .began_ms = m->info_ms - up_ms,
            .agent_seen_ms = agent ? agent->seen_ms : 0,
            .late_ms = 2 * consensus_period_ms(s)});
}

/* Does the recorded primary wait for its role, according to its last report? The agent must know
 * the state of all other servers of the shard, because one may have newer data. A failover stays
 * open in etcd if its agent has stopped, and only an election can end it then. */
static bool
awaits_promotion(const struct group *g)
{
    const struct member *m = g->primary;
    if (!m->is_kvstash || m->state.at_ms <= g->record.seen_ms || !m->state.managed ||
        m->state.is_primary || failover_start_is_claimed(g) || !g->record.revision)
        return false;
    for (const struct member *f = g->replicas; f; f = f->next)
        if (!f->down && (!f->is_kvstash || !f->state.at_ms))
            return false;
    return true;
}

static bool
is_idle(const struct member *m)
{
    struct group *g = m->group;
    if (m != g->primary)
        return false;
    if (g->failover.state != FAILOVER_IDLE) /* a failover runs, perhaps for this reason */
        return m->down && g->failover.state < FAILOVER_RECONFIGURING;
    if (!awaits_promotion(g))
        g->idle_ms = 0;
    else if (!g->idle_ms)
        g->idle_ms = clock_ms();
    return g->idle_ms && clock_ms() - g->idle_ms > IDLE_MS;
}

static bool
find_agent(const struct sentinel *s, const char *id, struct endpoint *at)
{
    const struct stored_node *n = stored_map_find(&s->node->map, id);
    return n && n->ip[0] && endpoint_set(at, n->ip, n->bus, false) == ENDPOINT_OK;
}

void
node_shard_set_hooks(struct node_hooks *hooks)
{
    hooks->write_report = write_report;
    hooks->read_report = report_read;
    hooks->is_down = is_primary_down;
    hooks->admits = admits;
    hooks->is_idle = is_idle;
    hooks->describe_shard = describe_shard;
    hooks->describe_replica = describe_replica;
    hooks->is_strange = is_strange;
    hooks->find_member = find_member;
    hooks->find = find_agent;
}

/* ---- the monitored group --------------------------------------------------------------------- */

static struct group *
begin_group(struct sentinel *s, const struct stored_node *own)
{
    struct node *n = s->node;
    const struct shard_primary *l = node_primary_record(n, own->group);
    const struct stored_node *primary = node_primary(s, own->group);
    struct endpoint at;
    const char *wrong;
    /* A primary with a new address updates the record itself if the shard has no other node.
     * Otherwise the others consider it down at the old address, and elect a primary. */
    bool lost = l && !node_is_at(s, primary, &l->at);
    bool moved = lost && stored_map_shard_size(&n->map, own->group) == 1;
    node_endpoint(s, primary, &at);
    if (lost && !moved)
        at = l->at;
    struct group *g = group_add(s, own->group, at.host, at.port, 1, &wrong);
    if (!g) {
        log_warning("cannot monitor this node's shard at %s:%d: %s", at.host, at.port, wrong);
        return NULL;
    }
    g->epoch = l ? 0 : n->epoch > 0 ? n->epoch : 1;
    g->overrides = moved ? OVERRIDE_COMMAND : OVERRIDE_NONE;
    consensus_sync_now(s);
    return g;
}

/* The shard's record lists the promotable replicas by their addresses, and only a primary renews
 * it. So a replica that has moved still counts under its old address, unless another node of the
 * shard has that now: then the primary could still get that node's acknowledgements. */
static void
note_former(const struct stored_node *n, struct member *m)
{
    struct endpoint at;
    m->former[0] = '\0';
    if (endpoint_set(&at, n->former_ip, m->at.port, false) == ENDPOINT_OK &&
        !admits(m->group, at.ip, at.port))
        endpoint_text(&at, false, m->former);
}

/* Adds and removes members so that the group matches the cluster map. */
static void
keep_members(struct sentinel *s, struct group *g)
{
    const struct stored_map *r = &s->node->map;
    struct endpoint at;
    const char *wrong;
    for (unsigned i = 0; i < r->count; i++) {
        if (strcmp(r->nodes[i].group, g->name) != 0)
            continue;
        node_endpoint(s, &r->nodes[i], &at);
        if (!at.ip[0] || endpoint_is_same(&g->primary->at, &at))
            continue;
        struct member *m = member_find(g, &at) ?: member_add(g, at.host, at.port, &wrong);
        if (m)
            note_former(&r->nodes[i], m);
    }
    for (struct member *m = g->replicas, *next; m && g->failover.state == FAILOVER_IDLE; m = next) {
        next = m->next;
        if (!admits(g, m->at.ip, m->at.port))
            member_remove(m);
    }
}

/* The cluster cannot reach the primary, but this replica still replicates it. So it takes over as
 * for CLUSTER FAILOVER, which loses no write. */
static void
take_over(struct sentinel *s, struct group *g)
{
    struct node *n = s->node;
    struct member *own = is_primary_down(g) ? own_candidate(s) : NULL;
    if (!own || own == g->primary || !own->link_up || g->primary->down ||
        !candidates_answers(g->primary) || g->failover.state != FAILOVER_IDLE ||
        g->record.changing) {
        n->takeover_ms = 0;
    } else if (!n->takeover_ms) {
        n->takeover_ms = clock_ms();
    } else if (clock_ms() - n->takeover_ms > TAKEOVER_MS && RULE(VERDICT)) {
        n->takeover_ms = 0;
        log_warning("the primary %s is cut off from the rest of the cluster: this replica requests "
                    "a failover",
            g->primary->name);
        const char *refusal = failover_request(g, own, false);
        if (refusal)
            log_warning("cannot fail over yet: %s", refusal);
    }
}

static void
log_wait(struct group *g)
{
    char text[FAILOVER_RESULT_TEXT];
    const bool waits = g->odown && candidates_explain_wait(g, text, sizeof text);
    if (waits && !g->wait_logged)
        log_warning("this shard has no primary. %s", text);
    g->wait_logged = waits;
}

void
node_shard_turn(struct sentinel *s)
{
    const struct stored_node *own = stored_map_find(&s->node->map, s->id);
    struct group *g = s->groups;
    if (g && (!own || strcmp(g->name, own->group) != 0)) {
        group_remove(g);
        g = NULL;
    }
    if (!g && own && own->ip[0])
        g = begin_group(s, own);
    if (!g)
        return;
    g->down_after_ms = s->node->timeout_ms; /* CONFIG SET may have changed this */
    need_replace(&g->auth_user, s->node->user);
    need_replace(&g->auth_pass, s->node->password);
    keep_members(s, g);
    take_over(s, g);
    log_wait(g);
}
