/* replacement.c - see replacement.h. */
#include "sentinel/node/membership/replacement.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/log/log.h"
#include "lib/base/xassert.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/node/membership/listed_nodes.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/node/membership/etcd_placement.h"

#define SILENT_PERIODS 3 /* a running agent writes one heartbeat to etcd per period */

static bool
is_silent(const struct sentinel *s, const struct stored_node *n)
{
    return consensus_away_ms(s, n->id) > SILENT_PERIODS * consensus_period_ms(s);
}

/* Does another node answer under this one's name? */
static bool
is_replaced(const struct sentinel *s, const struct stored_node *n)
{
    const struct listed_nodes *l = s->node->listed;
    for (unsigned i = 0; i < l->list.count; i++) {
        const char *id = (int)i == l->self ? s->id : l->answers[i].id;
        if (listed_nodes_match(s, i, n))
            return listed_nodes_state(s, i) != LISTED_SILENT && strcmp(id, n->id) != 0;
    }
    return false;
}

/* The node that created a shard is its primary until etcd has a record of the shard. */
static bool
is_primary(const struct sentinel *s, const struct stored_node *n)
{
    const struct shard_primary *record = node_primary_record(s->node, n->group);
    return record ? node_is_at(s, n, &record->at) : strcmp(n->id, n->group) == 0;
}

/* This node may not have seen the lease's last renewal, so the silence must be as long as a lease,
 * too; clocks differ by a fifth at most. */
static struct predecessor_facts
describe_predecessor(
    const struct sentinel *s, const struct stored_map *r, const struct stored_node *old)
{
    struct predecessor_facts sight = {.is_silent = is_silent(s, old),
        .etcd_is_weak = etcd_members_wait_for(s, old->id),
        .all_replaced = true,
        .may_have_lease = node_has_lease(s, old->group)};
    for (const struct stored_node *n = r->nodes; n < r->nodes + r->count; n++) {
        if (strcmp(n->group, old->group) != 0)
            continue;
        sight.has_other_primary |= n != old && is_primary(s, n) && !is_silent(s, n);
        sight.all_replaced &= is_replaced(s, n) || (n->copies && !is_silent(s, n));
        sight.may_have_lease |= consensus_away_ms(s, n->id) < s->node->timeout_ms * 5 / 4;
    }
    return sight;
}

/* The old shard's record of its primary must not apply to a node without data, so the slots go to a
 * new shard. The other old nodes move there too, and their replacements will replicate this
 * node. */
static void
take_slots(const struct sentinel *s, struct stored_map *r, const char *group)
{
    xassert(strcmp(group, s->id) != 0);
    for (int slot = 0; slot < STORED_MAP_SLOTS; slot++) {
        if (!stored_map_is_owner(r, slot, group))
            continue;
        stored_map_assign(r, slot, NULL); /* no keys come along, so a move's source keeps its own */
        stored_map_assign(r, slot, s->id);
    }
    for (unsigned i = r->count; i-- > 0;) { /* a node that moves goes to the end */
        const struct stored_node n = r->nodes[i];
        if (strcmp(n.group, group) == 0)
            stored_map_move(r, n.id, s->id);
    }
}

static const char *
replace_node(
    struct sentinel *s, struct stored_map *r, const struct stored_node *of, struct stored_node *own)
{
    static const char *const delays[] = {
        [SUCCESSION_WAIT_FOR_SILENCE] = "when the old node stops answering",
        [SUCCESSION_WAIT_FOR_ETCD] = "when etcd has all its members again",
        [SUCCESSION_WAIT_FOR_PRIMARY] = "when its shard has a primary. If no replica takes over, "
                                        "start the shard's nodes, or run CLUSTER FAILOVER FORCE",
    };
    const struct stored_node old = *of;
    const struct predecessor_facts sight = describe_predecessor(s, r, of);
    enum succession step = formation_replace(&sight);
    s->node->listed->succeeds = true;
    etcd_members_replace(s, step == SUCCESSION_WAIT_FOR_SILENCE ? "" : old.id);
    snprintf(s->node->replaces, sizeof s->node->replaces, "%s",
        step == SUCCESSION_WAIT_FOR_SILENCE ? "" : old.id);
    if (step == SUCCESSION_REPLICATE) {
        xassert(stored_map_shard_size(r, old.group) > 1);
        memcpy(own->group, old.group, sizeof own->group);
        listed_nodes_log(
            s, "this node replaces the node %s of the same name, as a replica", old.id);
    } else if (step == SUCCESSION_TAKE_SLOTS) {
        if (stored_map_count_slots(r, old.group) > 0)
            log_warning("this node replaces the node %s of the same name. All nodes of that shard "
                        "have lost their data directories, so its %u slots start empty. To load a "
                        "backup into them, run kvstash-cli import --slots",
                old.id, stored_map_count_slots(r, old.group));
        take_slots(s, r, old.group);
        xassert(stored_map_count_slots(r, old.group) == 0);
    } else {
        listed_nodes_log(
            s, "this node will replace the node %s of the same name %s", old.id, delays[step]);
        return "this node is waiting to replace another node";
    }
    stored_map_put(r, own); /* first: a shard without nodes loses its slots */
    stored_map_remove(r, old.id);
    stored_map_forget(r, old.id);
    xassert(stored_map_find(r, own->id) && !stored_map_find(r, old.id));
    return NULL;
}

static void
choose_shard(const struct sentinel *s, const struct stored_map *r, struct stored_node *own)
{
    struct formation_shard shards[STORED_MAP_NODES_MAX];
    const char *groups[STORED_MAP_NODES_MAX], *domain = etcd_placement_domain(s, own);
    unsigned count = 0;
    for (const struct stored_node *n = r->nodes; n < r->nodes + r->count; n++) {
        unsigned i = 0;
        while (i < count && strcmp(groups[i], n->group) != 0)
            i++;
        if (i == count) {
            groups[count] = n->group;
            shards[count++] = (struct formation_shard){0};
        }
        shards[i].nodes++;
        shards[i].shares_domain |= strcmp(etcd_placement_domain(s, n), domain) == 0;
    }
    int shard = formation_shard_for(shards, count, s->node->listed->replicas);
    if (shard >= 0)
        memcpy(own->group, groups[shard], sizeof own->group);
}

const char *
replacement_place(struct sentinel *s, struct stored_map *r, struct stored_node *own)
{
    const struct listed_nodes *l = s->node->listed;
    xassert(!stored_map_find(r, own->id));
    if (l->self < 0 || stored_map_has_slots(&s->node->map))
        return NULL;
    for (const struct stored_node *n = r->nodes; n < r->nodes + r->count; n++)
        if (listed_nodes_match(s, (unsigned)l->self, n))
            return replace_node(s, r, n, own);
    if (stored_map_has_slots(r)) /* else the first listed node assigns all roles soon */
        choose_shard(s, r, own);
    return NULL;
}
