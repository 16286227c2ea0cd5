/* seats.c - see seats.h. */
#include "sentinel/node/membership/seats.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/engine/engine.h"
#include "sentinel/engine/grow.h"
#include "sentinel/engine/part.h"
#include "sentinel/groups/agree.h"
#include "sentinel/groups/groups.h"
#include "sentinel/node/membership/away.h"
#include "sentinel/node/node_leaders.h"

#define LOOK_MS 500
#define SETTLE_MS 30000 /* a rolling update has taken the next member away by then */
#define FIRST_SETTLE_MS 1000

const char *
seats_domain_of(const struct sentinel *s, const struct roster_node *n)
{
    const struct other *agent = other_find(s, n->id);
    const char *domain = strcmp(n->id, s->id) == 0 ? s->settings.failure_domain
        : agent                                    ? agent->domain
                                                   : NULL;
    return domain && domain[0] ? domain : n->ip;
}

static int
compare_ids(const void *a, const void *b)
{
    const struct roster_node *const *x = a, *const *y = b;
    return strcmp((*x)->id, (*y)->id);
}

static bool
has_earlier_version(const struct sentinel *s)
{
    for (const struct other *o = s->others; o; o = o->next)
        if (!o->moves_member && agree_lives(s, o))
            return true;
    return false;
}

static struct placement_node
look_at(const struct sentinel *s, const struct roster_node *n)
{
    const struct other *agent = other_find(s, n->id);
    bool is_own = strcmp(n->id, s->id) == 0;
    return (struct placement_node){.domain = seats_domain_of(s, n),
        .is_member = grow_is_member(s, n->id),
        .is_master = node_leader(s, n->group) == n &&
            roster_count_slots(&s->node->roster, n->group) > 0,
        .is_up = is_own ? !part_is_unfit(s) : agent && agree_lives(s, agent) && !agent->is_unfit};
}

static bool
may_place(const struct sentinel *s)
{
    return s->node->state == NODE_MEMBER && agree_is_fresh(s) && !has_earlier_version(s);
}

/* Tells the engine which nodes should take its free places first. */
static void
rate_nodes(struct sentinel *s)
{
    const struct roster *r = &s->node->roster;
    struct placement_node nodes[ROSTER_NODES_MAX];
    grow_rate(s, NULL, 0);
    if (!may_place(s) || json_array_size(grow_members(engine_of(s))) >= PLACEMENT_MEMBERS)
        return;
    for (unsigned i = 0; i < r->count; i++)
        nodes[i] = look_at(s, &r->nodes[i]);
    for (unsigned i = 0; i < r->count; i++)
        grow_rate(s, r->nodes[i].id, placement_merit(nodes, r->count, i));
}

static enum placement_action
own_step(const struct sentinel *s)
{
    const struct roster *r = &s->node->roster;
    const struct roster_node *sorted[ROSTER_NODES_MAX];
    struct placement_node nodes[ROSTER_NODES_MAX];
    size_t members = 0;
    if (!may_place(s))
        return PLACEMENT_STAY;
    if (away_is_taken(s))
        return PLACEMENT_STAY; /* members are about to restart, and a fourth raises the majority */
    for (unsigned i = 0; i < r->count; i++)
        sorted[i] = &r->nodes[i];
    qsort(sorted, r->count, sizeof(const struct roster_node *), compare_ids);
    for (unsigned i = 0; i < r->count; i++) {
        nodes[i] = look_at(s, sorted[i]);
        members += nodes[i].is_member;
    }
    if (members != json_array_size(grow_members(engine_of(s))))
        return PLACEMENT_STAY; /* a member's node is about to enter the cluster, or to leave it */
    struct placement_step step = placement_next(nodes, r->count);
    bool is_own = step.action != PLACEMENT_STAY && strcmp(sorted[step.node]->id, s->id) == 0;
    return is_own ? step.action : PLACEMENT_STAY;
}

/* For how long the step must stay the same before this node joins. In a rolling update the masters
 * change all the time, and members that followed each change would only load the engine. A master
 * that has just founded its shard need not wait for that. */
static int64_t
settle_ms(const struct sentinel *s)
{
    bool has_founded = s->node->is_new && strcmp(node_own_group(s), s->id) == 0;
    return has_founded ? FIRST_SETTLE_MS : SETTLE_MS;
}

void
seats_turn(struct sentinel *s)
{
    struct node *n = s->node;
    int64_t now = clock_ms();
    if (now - n->seats_ms < LOOK_MS * (1 + n->roster.count / 50)) /* a look reads all slots */
        return;
    n->seats_ms = now;
    rate_nodes(s);
    enum placement_action step = own_step(s);
    if (step != PLACEMENT_JOIN)
        n->seated_ms = now;
    bool waits = step == PLACEMENT_JOIN && now - n->seated_ms < settle_ms(s);
    grow_move(s, waits ? PLACEMENT_STAY : step);
}
