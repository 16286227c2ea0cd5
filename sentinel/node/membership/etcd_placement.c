/* etcd_placement.c - see etcd_placement.h. */
#include "sentinel/node/membership/etcd_placement.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/etcd/etcd_advert.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"
#include "sentinel/node/membership/planned_stop.h"
#include "sentinel/node/node_primaries.h"

#define LOOK_MS 500
#define SETTLE_MS 30000 /* a rolling update has stopped the next member by then */
#define FIRST_SETTLE_MS 1000

const char *
etcd_placement_domain(const struct sentinel *s, const struct stored_node *n)
{
    const struct other_sentinel *agent = other_find(s, n->id);
    const char *domain = strcmp(n->id, s->id) == 0 ? s->settings.failure_domain
        : agent                                    ? agent->domain
                                                   : NULL;
    return domain && domain[0] ? domain : n->ip;
}

static int
compare_ids(const void *a, const void *b)
{
    const struct stored_node *const *x = a, *const *y = b;
    return strcmp((*x)->id, (*y)->id);
}

static struct placement_node
describe_node(const struct sentinel *s, const struct stored_node *n)
{
    const struct other_sentinel *agent = other_find(s, n->id);
    bool is_own = strcmp(n->id, s->id) == 0;
    return (struct placement_node){.domain = etcd_placement_domain(s, n),
        .is_member = etcd_members_include(s, n->id),
        .is_master = node_primary(s, n->group) == n &&
            stored_map_count_slots(&s->node->map, n->group) > 0,
        .is_up = is_own ? !advert_is_unfit(s)
                        : agent && consensus_is_alive(s, agent) && !agent->is_unfit};
}

static bool
may_place(const struct sentinel *s)
{
    return s->node->state == NODE_MEMBER && consensus_is_fresh(s);
}

/* Rates the nodes for etcd_members.h, so that the best ones join first while etcd lacks members, or
 * is about to lose one. */
static void
rate_nodes(struct sentinel *s)
{
    const struct stored_map *r = &s->node->map;
    struct placement_node nodes[STORED_MAP_NODES_MAX];
    const char *outgoing = etcd_members_outgoing(s);
    bool is_full = json_array_size(etcd_members_recorded(etcd_of(s))) >= PLACEMENT_MEMBERS;
    etcd_members_rate(s, NULL, 0);
    if (!may_place(s) || (is_full && !outgoing[0]))
        return;
    for (unsigned i = 0; i < r->count; i++) {
        nodes[i] = describe_node(s, &r->nodes[i]);
        nodes[i].is_member &= strcmp(r->nodes[i].id, outgoing) != 0;
    }
    for (unsigned i = 0; i < r->count; i++)
        etcd_members_rate(s, r->nodes[i].id, placement_merit(nodes, r->count, i));
}

static enum placement_action
own_step(const struct sentinel *s)
{
    const struct stored_map *r = &s->node->map;
    const struct stored_node *sorted[STORED_MAP_NODES_MAX];
    struct placement_node nodes[STORED_MAP_NODES_MAX];
    size_t members = 0;
    if (!may_place(s))
        return PLACEMENT_STAY;
    if (planned_stop_is_locked(s))
        return PLACEMENT_STAY; /* members are about to restart, and a fourth raises the majority */
    for (unsigned i = 0; i < r->count; i++)
        sorted[i] = &r->nodes[i];
    qsort(sorted, r->count, sizeof(const struct stored_node *), compare_ids);
    for (unsigned i = 0; i < r->count; i++) {
        nodes[i] = describe_node(s, sorted[i]);
        members += nodes[i].is_member;
    }
    if (members != json_array_size(etcd_members_recorded(etcd_of(s))))
        return PLACEMENT_STAY; /* a member's node is about to enter the cluster, or to leave it */
    struct placement_step step = placement_next(nodes, r->count);
    bool is_own = step.action != PLACEMENT_STAY && strcmp(sorted[step.node]->id, s->id) == 0;
    return is_own ? step.action : PLACEMENT_STAY;
}

/* For how long the step must stay the same before this node joins etcd. In a rolling update the
 * primaries change all the time, and moving a member after each failover would only load etcd. A
 * primary that has just created its shard need not wait that long. */
static int64_t
settle_ms(const struct sentinel *s)
{
    bool has_founded = s->node->is_new && strcmp(node_own_group(s), s->id) == 0;
    return has_founded ? FIRST_SETTLE_MS : SETTLE_MS;
}

void
etcd_placement_turn(struct sentinel *s)
{
    struct node *n = s->node;
    int64_t now = clock_ms();
    if (now - n->placement_ms < LOOK_MS * (1 + n->map.count / 50)) /* each check reads all slots */
        return;
    n->placement_ms = now;
    rate_nodes(s);
    enum placement_action step = own_step(s);
    if (step != PLACEMENT_JOIN)
        n->no_join_ms = now;
    bool waits = step == PLACEMENT_JOIN && now - n->no_join_ms < settle_ms(s);
    etcd_members_move(s, waits ? PLACEMENT_STAY : step);
}
