/* bootstrap.c - see bootstrap.h. */
#include "sentinel/node/membership/bootstrap.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/xassert.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"
#include "sentinel/node/membership/listed_nodes.h"
#include "sentinel/node/membership/meet.h"
#include "sentinel/node/node_address.h"
#include "sentinel/node/map_edit.h"
#include "sentinel/node/membership/node_join.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/node/membership/etcd_placement.h"

#define STEP_MS 250
#define QUIET_MS 3000 /* for so long after a start, missing nodes are not logged */

static bool
must_assign_slots(const struct sentinel *s, const struct stored_map *r)
{
    return s->node->listed->self == 0 && s->node->state == NODE_MEMBER && !stored_map_has_slots(r);
}

bool
bootstrap_needs_answers(const struct sentinel *s)
{
    const struct listed_nodes *l = s->node->listed;
    if (l->self < 0)
        return false;
    if (s->node->state == NODE_JOINS)
        return l->succeeds || s->node->invited;
    return listed_nodes_state(s, (unsigned)l->self) != LISTED_IN_CLUSTER ||
        must_assign_slots(s, &s->node->map);
}

/* ---- without a cluster ----------------------------------------------------------------------- */

static void
log_delay(struct sentinel *s, unsigned place, enum listed_state state)
{
    static const char *const reasons[] = {
        [LISTED_SILENT] = "does not answer yet, or is loading its data",
        [LISTED_EMPTY] =
            "is listed first, and will create the cluster when it reaches all other nodes",
        [LISTED_HAS_KEYS] = "has keys but no cluster: empty it with FLUSHALL, or give it slots",
    };
    xassert(state != LISTED_IN_CLUSTER);
    if (clock_ms() - s->started_ms > QUIET_MS)
        listed_nodes_log(s,
            "waiting for cluster-members to form a cluster: %s (cluster port %d) %s",
            s->node->listed->list.nodes[place].host, listed_nodes_bus(s, place), reasons[state]);
}

/* This node learns its own address from the route to the last listed node. */
static void
create_cluster(struct sentinel *s)
{
    const struct listed_nodes *l = s->node->listed;
    const struct listed_answer *last = &l->answers[l->list.count - 1];
    if (!last->id[0])
        return; /* this node is the only one, and has not reached itself yet */
    node_address_learn(s, last->at.ip);
    if (etcd_cluster_create(s))
        node_join(s);
}

static void
seek_cluster(struct sentinel *s)
{
    const struct listed_nodes *l = s->node->listed;
    enum listed_state states[NODE_LIST_MAX] = {0};
    bool cluster_exists = false;
    for (unsigned i = 0; i < l->list.count; i++) {
        states[i] = listed_nodes_state(s, i);
        cluster_exists |= states[i] == LISTED_IN_CLUSTER;
    }
    struct formation_step step = formation_next(states, l->list.count, (unsigned)l->self);
    if (step.action == FORMATION_WAIT && cluster_exists && states[l->self] == LISTED_HAS_KEYS) {
        listed_nodes_log(s,
            "this node has keys, so it does not join the cluster of cluster-members: save them "
            "with kvstash-cli snapshot, then run FLUSHALL. If its shard has lost all other copies, "
            "load them afterwards with kvstash-cli import --slots");
    } else if (step.action == FORMATION_WAIT) {
        log_delay(s, step.node, states[step.node]);
    } else if (step.action == FORMATION_FOUND) {
        create_cluster(s);
    } else {
        const struct endpoint *at = &l->answers[step.node].at;
        struct endpoint agent;
        endpoint_set(&agent, at->ip, at->port, false);
        meet_begin(s, &agent, NULL); /* does nothing while the last attempt goes on */
    }
}

/* ---- assigning slots and roles --------------------------------------------------------------- */

/* The node at this index of cluster-members. NULL: it has not joined yet. */
static const struct stored_node *
find_joined(const struct sentinel *s, const struct stored_map *r, unsigned place)
{
    const struct stored_node *n = stored_map_find(
        r, place ? s->node->listed->answers[place].id : s->id);
    if (!n)
        return NULL;
    const struct other_sentinel *agent = other_find(s, n->id);
    const struct joiner_facts sight = {
        .lives = place == 0 || (agent && consensus_is_alive(s, agent)),
        .is_alone = strcmp(n->group, n->id) == 0 && stored_map_shard_size(r, n->id) == 1,
        .has_lease = node_has_lease(s, n->id)};
    return formation_has_joined(&sight) ? n : NULL;
}

static const char *
assign_slots(struct sentinel *s, struct stored_map *r, void *arg)
{
    const struct listed_nodes *l = s->node->listed;
    const char *domains[NODE_LIST_MAX], *ids[NODE_LIST_MAX];
    unsigned primary_of[NODE_LIST_MAX], count = l->list.count;
    (void)arg;
    if (!must_assign_slots(s, r))
        return "the cluster already has slots assigned";
    for (unsigned i = 0; i < count; i++) {
        const struct stored_node *n = find_joined(s, r, i);
        if (!n)
            return "a listed node is missing";
        ids[i] = i ? l->answers[i].id : s->id; /* not n->id: stored_map_move shifts entries */
        domains[i] = etcd_placement_domain(s, n);
    }
    unsigned shards = formation_assign(domains, count, l->replicas, primary_of), slot = 0,
             assigned = 0;
    for (unsigned i = 0; i < count; i++) {
        if (primary_of[i] != i) {
            stored_map_move(r, ids[i], ids[primary_of[i]]);
            continue;
        }
        for (assigned++; slot < STORED_MAP_SLOTS * assigned / shards; slot++)
            stored_map_assign(r, (int)slot, ids[i]);
    }
    xassert(assigned == shards && slot == STORED_MAP_SLOTS);
    return NULL;
}

static void
slots_assigned(struct sentinel *s, void *arg, const char *wrong)
{
    (void)arg;
    s->node->listed->assigns_slots = false;
    if (!wrong)
        log_notice("the cluster is formed: its %u nodes have their slots and roles",
            s->node->listed->list.count);
}

static void
assign_when_all_have_joined(struct sentinel *s)
{
    struct listed_nodes *l = s->node->listed;
    for (unsigned i = 0; i < l->list.count; i++) {
        if (find_joined(s, &s->node->map, i))
            continue;
        if (clock_ms() - s->node->member_ms > QUIET_MS)
            listed_nodes_log(s,
                "slots will be assigned when %s (cluster port %d) has joined as a primary",
                l->list.nodes[i].host, listed_nodes_bus(s, i));
        return;
    }
    l->assigns_slots = true;
    map_edit(s, assign_slots, slots_assigned, NULL);
}

void
bootstrap_turn(struct sentinel *s)
{
    struct listed_nodes *l = s->node->listed;
    if (l->assigns_slots || clock_ms() - l->acted_ms < STEP_MS || !bootstrap_needs_answers(s))
        return;
    l->acted_ms = clock_ms();
    if (s->node->state == NODE_ALONE)
        seek_cluster(s);
    else if (s->node->state == NODE_MEMBER)
        assign_when_all_have_joined(s);
}
