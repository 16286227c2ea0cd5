/* founding.c - see founding.h. */
#include "sentinel/node/membership/founding.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/xassert.h"
#include "sentinel/engine/engine.h"
#include "sentinel/groups/agree.h"
#include "sentinel/groups/groups.h"
#include "sentinel/node/membership/listed.h"
#include "sentinel/node/membership/meet.h"
#include "sentinel/node/node_address.h"
#include "sentinel/node/node_change.h"
#include "sentinel/node/membership/node_join.h"
#include "sentinel/node/node_leaders.h"
#include "sentinel/node/membership/seats.h"

#define STEP_MS 250
#define QUIET_MS 3000 /* after a start the log is not told of nodes that have not answered yet */

static bool
is_to_deal(const struct sentinel *s, const struct roster *r)
{
    return s->node->listed->self == 0 && s->node->state == NODE_MEMBER && !roster_has_slots(r);
}

bool
founding_needs_answers(const struct sentinel *s)
{
    const struct listed *l = s->node->listed;
    if (l->self < 0)
        return false;
    if (s->node->state == NODE_JOINS)
        return l->succeeds || s->node->invited;
    return listed_state_of(s, (unsigned)l->self) != LISTED_IN_CLUSTER ||
        is_to_deal(s, &s->node->roster);
}

/* ---- without a cluster ----------------------------------------------------------------------- */

static void
tell_delay(struct sentinel *s, unsigned place, enum listed_state state)
{
    static const char *const reasons[] = {
        [LISTED_SILENT] = "does not answer yet, or is loading its data",
        [LISTED_EMPTY] =
            "is listed first, and will create the cluster when it reaches all other nodes",
        [LISTED_HAS_KEYS] = "has keys but no cluster: empty it with FLUSHALL, or give it slots",
    };
    xassert(state != LISTED_IN_CLUSTER);
    if (clock_ms() - s->started_ms > QUIET_MS)
        listed_tell(s, "waiting for cluster-members to form a cluster: %s (cluster port %d) %s",
            s->node->listed->list.nodes[place].host, listed_bus(s, place), reasons[state]);
}

/* The way to the last listed node tells this one its own address. */
static void
found_cluster(struct sentinel *s)
{
    const struct listed *l = s->node->listed;
    const struct listed_answer *last = &l->answers[l->list.count - 1];
    if (!last->id[0])
        return; /* this node is the only one, and has not reached itself yet */
    node_learn(s, last->at.ip);
    if (engine_begin(s))
        node_join(s);
}

static void
seek_cluster(struct sentinel *s)
{
    const struct listed *l = s->node->listed;
    enum listed_state states[NODE_LIST_MAX] = {0};
    bool cluster_exists = false;
    for (unsigned i = 0; i < l->list.count; i++) {
        states[i] = listed_state_of(s, i);
        cluster_exists |= states[i] == LISTED_IN_CLUSTER;
    }
    struct formation_step step = formation_next(states, l->list.count, (unsigned)l->self);
    if (step.action == FORMATION_WAIT && cluster_exists && states[l->self] == LISTED_HAS_KEYS) {
        listed_tell(s,
            "this node has keys, so it does not join the cluster of cluster-members: save them "
            "with kvstash-cli snapshot, then run FLUSHALL. If its shard has lost all other copies, "
            "load them afterwards with kvstash-cli import --slots");
    } else if (step.action == FORMATION_WAIT) {
        tell_delay(s, step.node, states[step.node]);
    } else if (step.action == FORMATION_FOUND) {
        found_cluster(s);
    } else {
        const struct endpoint *at = &l->answers[step.node].at;
        struct endpoint agent;
        endpoint_set(&agent, at->ip, at->port, false);
        meet_begin(s, &agent, NULL); /* does nothing while the last attempt goes on */
    }
}

/* ---- the deal -------------------------------------------------------------------------------- */

/* The listed node at this place. NULL: it has not joined yet. */
static const struct roster_node *
find_joined(const struct sentinel *s, const struct roster *r, unsigned place)
{
    const struct roster_node *n = roster_find(
        r, place ? s->node->listed->answers[place].id : s->id);
    if (!n)
        return NULL;
    const struct other *agent = other_find(s, n->id);
    const struct joiner_sight sight = {.lives = place == 0 || (agent && agree_lives(s, agent)),
        .is_alone = strcmp(n->group, n->id) == 0 && roster_members(r, n->id) == 1,
        .has_lease = node_has_lease(s, n->id)};
    return formation_has_joined(&sight) ? n : NULL;
}

static const char *
deal(struct sentinel *s, struct roster *r, void *arg)
{
    const struct listed *l = s->node->listed;
    const char *domains[NODE_LIST_MAX], *ids[NODE_LIST_MAX];
    unsigned master_of[NODE_LIST_MAX], count = l->list.count;
    (void)arg;
    if (!is_to_deal(s, r))
        return "the cluster already has slots assigned";
    for (unsigned i = 0; i < count; i++) {
        const struct roster_node *n = find_joined(s, r, i);
        if (!n)
            return "a listed node is missing";
        ids[i] = i ? l->answers[i].id : s->id; /* the roster's own copies move with their nodes */
        domains[i] = seats_domain_of(s, n);
    }
    unsigned shards = formation_deal(domains, count, l->replicas, master_of), slot = 0, dealt = 0;
    for (unsigned i = 0; i < count; i++) {
        if (master_of[i] != i) {
            roster_move(r, ids[i], ids[master_of[i]]);
            continue;
        }
        for (dealt++; slot < ROSTER_SLOTS * dealt / shards; slot++)
            roster_give(r, (int)slot, ids[i]);
    }
    xassert(dealt == shards && slot == ROSTER_SLOTS);
    return NULL;
}

static void
end_deal(struct sentinel *s, void *arg, const char *wrong)
{
    (void)arg;
    s->node->listed->deals = false;
    if (!wrong)
        log_notice("the cluster is formed: its %u nodes have their slots and roles",
            s->node->listed->list.count);
}

static void
deal_when_all_have_joined(struct sentinel *s)
{
    struct listed *l = s->node->listed;
    for (unsigned i = 0; i < l->list.count; i++) {
        if (find_joined(s, &s->node->roster, i))
            continue;
        if (clock_ms() - s->node->member_ms > QUIET_MS)
            listed_tell(s,
                "slots will be assigned when %s (cluster port %d) has joined as a primary",
                l->list.nodes[i].host, listed_bus(s, i));
        return;
    }
    l->deals = true;
    node_change(s, deal, end_deal, NULL);
}

void
founding_turn(struct sentinel *s)
{
    struct listed *l = s->node->listed;
    if (l->deals || clock_ms() - l->acted_ms < STEP_MS || !founding_needs_answers(s))
        return;
    l->acted_ms = clock_ms();
    if (s->node->state == NODE_ALONE)
        seek_cluster(s);
    else if (s->node->state == NODE_MEMBER)
        deal_when_all_have_joined(s);
}
