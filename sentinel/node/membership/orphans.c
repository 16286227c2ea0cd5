/* orphans.c - see orphans.h. */
#include "sentinel/node/membership/orphans.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/groups/agree.h"
#include "sentinel/need.h"
#include "sentinel/node/node_change.h"
#include "sentinel/node/node_leaders.h"

#define LOOK_MS 1000
#define DELAY_MS 5000 /* a replica that was started anew is back by then */

/* A group, and what lives of it. */
struct shard {
    const char *group;
    const struct roster_node *leader;
    unsigned members, living; /* replicas that live */
    const char *spare;        /* the one with the lowest id; NULL: there is none */
};

/* Returns how many there are; `all` has room for one a node. */
static unsigned
reckon(const struct sentinel *s, struct shard *all)
{
    const struct roster *r = &s->node->roster;
    unsigned shards = 0;
    for (unsigned i = 0; i < r->count; i++) {
        const struct roster_node *n = &r->nodes[i];
        struct shard *x = all;
        while (x < all + shards && strcmp(x->group, n->group) != 0)
            x++;
        if (x == all + shards) {
            *x = (struct shard){.group = n->group, .leader = node_leader(s, n->group)};
            shards++;
        }
        x->members++;
        if (n == x->leader || node_is_down(s, n, true))
            continue;
        x->living++;
        x->spare = x->spare && strcmp(x->spare, n->id) < 0 ? x->spare : n->id;
    }
    return shards;
}

static bool
is_orphan(const struct sentinel *s, const struct shard *x)
{
    return x->members > 1 && x->living == 0 && !node_is_down(s, x->leader, false) &&
        roster_count_slots(&s->node->roster, x->group) > 0;
}

/* The replica that can be spared best. NULL: none can. */
static const char *
find_spare(const struct sentinel *s, const struct shard *all, unsigned shards)
{
    unsigned most = s->node->barrier > 1 ? s->node->barrier
                                         : 1; /* nobody gives its only one away */
    const char *spare = NULL;
    for (const struct shard *x = all; x < all + shards; x++) {
        if (x->living > most || (x->living == most && spare && strcmp(x->spare, spare) < 0))
            spare = x->spare;
        most = x->living > most ? x->living : most;
    }
    return spare;
}

static const char *
join(struct sentinel *s, struct roster *r, void *arg)
{
    (void)arg;
    if (!roster_find(r, s->id) || node_leads(s) || roster_members(r, s->node->orphan) == 0)
        return "the cluster has changed meanwhile";
    roster_move(r, s->id, s->node->orphan);
    return NULL;
}

static void
joined(struct sentinel *s, void *arg, const char *wrong)
{
    const struct roster_node *master = node_leader(s, s->node->orphan);
    (void)arg;
    if (!wrong && master)
        log_notice(
            "this replica is moving to the primary %s, whose own replicas are down", master->id);
}

/* An orphan that is there for long gets this node, if that is the one to go. */
static void
look(struct sentinel *s, const struct shard *all, unsigned shards)
{
    struct node *n = s->node;
    const struct shard *x = all;
    while (x < all + shards && !is_orphan(s, x))
        x++;
    const char *group = x < all + shards ? x->group : "";
    if (strcmp(group, n->orphan) != 0) {
        snprintf(n->orphan, sizeof n->orphan, "%s", group);
        n->orphan_ms = clock_ms();
    }
    const char *spare = group[0] ? find_spare(s, all, shards) : NULL;
    if (!spare || strcmp(spare, s->id) != 0 || clock_ms() - n->orphan_ms < DELAY_MS)
        return;
    n->orphan_ms = clock_ms(); /* if it is still one, later again */
    node_change(s, join, joined, NULL);
}

void
orphans_turn(struct sentinel *s)
{
    struct node *n = s->node;
    if (!n->migrates || n->state != NODE_MEMBER || !agree_is_fresh(s)) {
        n->orphan[0] = '\0'; /* who lives is not known: the delay begins anew */
        return;
    }
    if (clock_ms() - n->orphans_ms < LOOK_MS)
        return;
    n->orphans_ms = clock_ms();
    struct shard *all = need((n->roster.count + 1) * sizeof *all);
    look(s, all, reckon(s, all));
    free(all);
}
