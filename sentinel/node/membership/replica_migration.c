/* replica_migration.c - see replica_migration.h. */
#include "sentinel/node/membership/replica_migration.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/need.h"
#include "sentinel/node/health/down.h"
#include "sentinel/node/map_edit.h"
#include "sentinel/node/node_primaries.h"

#define LOOK_MS 1000
#define DELAY_MS 5000 /* a restarted replica is back by then */

/* A shard and its live replicas. */
struct shard {
    const char *group;
    const struct stored_node *primary;
    unsigned members, living; /* all nodes; live replicas */
    const char *spare;        /* the live replica with the lowest ID; NULL: none */
};

/* Returns the number of shards. `all` must have room for one per node. */
static unsigned
collect_shards(const struct sentinel *s, struct shard *all)
{
    const struct stored_map *r = &s->node->map;
    unsigned shards = 0;
    for (unsigned i = 0; i < r->count; i++) {
        const struct stored_node *n = &r->nodes[i];
        struct shard *x = all;
        while (x < all + shards && strcmp(x->group, n->group) != 0)
            x++;
        if (x == all + shards) {
            *x = (struct shard){.group = n->group, .primary = node_primary(s, n->group)};
            shards++;
        }
        x->members++;
        if (n == x->primary || node_is_down(s, n, true))
            continue;
        x->living++;
        x->spare = x->spare && strcmp(x->spare, n->id) < 0 ? x->spare : n->id;
    }
    return shards;
}

static bool
is_orphan(const struct sentinel *s, const struct shard *x)
{
    return x->members > 1 && x->living == 0 && !node_is_down(s, x->primary, false) &&
        stored_map_count_slots(&s->node->map, x->group) > 0;
}

/* With write-quorum in-sync, the replica may have the only copy of acknowledged writes. */
static bool
needs_all_replicas(const struct sentinel *s, const struct shard *x)
{
    const struct shard_primary *l = node_primary_record(s->node, x->group);
    return l && l->id[0] && down_verdict(s, x->primary) != VERDICT_UP;
}

/* The replica that can be spared best. NULL: none can. */
static const char *
find_spare(const struct sentinel *s, const struct shard *all, unsigned shards)
{
    unsigned most = s->node->barrier > 1 ? s->node->barrier
                                         : 1; /* a shard keeps its only replica */
    const char *spare = NULL;
    for (const struct shard *x = all; x < all + shards; x++) {
        if (needs_all_replicas(s, x))
            continue;
        if (x->living > most || (x->living == most && spare && strcmp(x->spare, spare) < 0))
            spare = x->spare;
        most = x->living > most ? x->living : most;
    }
    return spare;
}

static const char *
move_to_orphan(struct sentinel *s, struct stored_map *r, void *arg)
{
    (void)arg;
    if (!stored_map_find(r, s->id) || node_is_primary(s) ||
        stored_map_shard_size(r, s->node->orphan) == 0)
        return "the cluster has changed meanwhile";
    stored_map_move(r, s->id, s->node->orphan);
    return NULL;
}

static void
moved_to_orphan(struct sentinel *s, void *arg, const char *wrong)
{
    const struct stored_node *master = node_primary(s, s->node->orphan);
    (void)arg;
    if (!wrong && master)
        log_notice(
            "this replica is moving to the primary %s, whose own replicas are down", master->id);
}

/* Moves this node to a primary that has been an orphan for DELAY_MS, if this node is the chosen
 * replica. */
static void
migrate_if_chosen(struct sentinel *s, const struct shard *all, unsigned shards)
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
    n->orphan_ms = clock_ms(); /* delays the next attempt */
    map_edit(s, move_to_orphan, moved_to_orphan, NULL);
}

void
replica_migration_turn(struct sentinel *s)
{
    struct node *n = s->node;
    if (!n->migrates || n->state != NODE_MEMBER || !consensus_is_fresh(s)) {
        n->orphan[0] = '\0'; /* the nodes' status is unknown: the delay starts again */
        return;
    }
    if (clock_ms() - n->orphan_check_ms < LOOK_MS)
        return;
    n->orphan_check_ms = clock_ms();
    struct shard *all = need((n->map.count + 1) * sizeof *all);
    migrate_if_chosen(s, all, collect_shards(s, all));
    free(all);
}
