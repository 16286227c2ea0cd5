/* heir.c - see heir.h. */
#include "sentinel/node/membership/heir.h"

#include <string.h>

#include "sentinel/groups/agree.h"
#include "sentinel/groups/groups.h"
#include "sentinel/node/node_leaders.h"

#define LATE_MS 15000 /* and twice cluster-node-timeout: then no replica comes without an order */

/* Does a living sentinel, this one too, hold the group's leader for down? That is over as soon as the engine
 * names the next one. */
static bool
is_held_down(const struct sentinel *s, const char *group)
{
    const struct group *own = s->groups;
    if (own && strcmp(own->name, group) == 0 && own->leader->down &&
        own->change.state < CHANGE_FOLLOWS)
        return true;
    for (const struct other *o = s->others; o; o = o->next)
        if (other_holds(o, group) && agree_lives(s, o))
            return true;
    return false;
}

static bool
has_successor(const struct sentinel *s, const struct roster_node *n)
{
    const struct roster *r = &s->node->roster;
    for (unsigned i = 0; i < r->count; i++)
        if (strcmp(r->nodes[i].group, n->group) == 0 && strcmp(r->nodes[i].id, n->id) != 0 &&
            !r->nodes[i].no_failover && !r->nodes[i].copies && !node_is_down(s, &r->nodes[i], true))
            return true;
    return false;
}

enum heir
heir_of(const struct sentinel *s, const struct roster_node *n)
{
    const struct roster_node *leader = node_leader(s, n->group);
    if (s->node->state != NODE_MEMBER || strcmp(n->id, s->id) == 0 || !leader ||
        strcmp(leader->id, n->id) != 0 || !is_held_down(s, n->group))
        return HEIR_NEEDLESS;
    bool late = agree_away_ms(s, n->id) > LATE_MS + 2 * s->node->timeout_ms;
    return has_successor(s, n) && !late ? HEIR_COMES : HEIR_LACKS;
}
