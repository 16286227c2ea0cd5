/* succession.c - see succession.h. */
#include "sentinel/node/membership/succession.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/log/log.h"
#include "lib/base/xassert.h"
#include "sentinel/engine/grow.h"
#include "sentinel/groups/agree.h"
#include "sentinel/node/membership/listed.h"
#include "sentinel/node/node_leaders.h"
#include "sentinel/node/membership/seats.h"

#define SILENT_PERIODS 3 /* a living agent writes into the engine once in each */

static bool
is_silent(const struct sentinel *s, const struct roster_node *n)
{
    return agree_away_ms(s, n->id) > SILENT_PERIODS * agree_period_ms(s);
}

/* Does another node answer under this one's name? */
static bool
is_replaced(const struct sentinel *s, const struct roster_node *n)
{
    const struct listed *l = s->node->listed;
    for (unsigned i = 0; i < l->list.count; i++) {
        const char *id = (int)i == l->self ? s->id : l->answers[i].id;
        if (listed_names(s, i, n))
            return listed_state_of(s, i) != LISTED_SILENT && strcmp(id, n->id) != 0;
    }
    return false;
}

/* A shard's founder leads it until the engine has a record. */
static bool
is_master(const struct sentinel *s, const struct roster_node *n)
{
    const struct leading *record = node_leading(s->node, n->group);
    return record ? node_is_at(s, n, &record->at) : strcmp(n->id, n->group) == 0;
}

/* This node may not have seen the lease's last renewal, so the silence must be as long as a lease,
 * too; clocks differ by a fifth at most. */
static struct predecessor_sight
look_at(const struct sentinel *s, const struct roster *r, const struct roster_node *old)
{
    struct predecessor_sight sight = {.is_silent = is_silent(s, old),
        .engine_is_weak = grow_misses(s, old->id),
        .all_replaced = true,
        .may_have_lease = node_has_lease(s, old->group)};
    for (const struct roster_node *n = r->nodes; n < r->nodes + r->count; n++) {
        if (strcmp(n->group, old->group) != 0)
            continue;
        sight.other_leads |= n != old && is_master(s, n) && !is_silent(s, n);
        sight.all_replaced &= is_replaced(s, n) || (n->copies && !is_silent(s, n));
        sight.may_have_lease |= agree_away_ms(s, n->id) < s->node->timeout_ms * 5 / 4;
    }
    return sight;
}

/* The old shard's record of its master must not count for a node without data, so the slots go to
 * a new shard. The other old nodes come along, and their successors follow this node. */
static void
take_slots(const struct sentinel *s, struct roster *r, const char *group)
{
    xassert(strcmp(group, s->id) != 0);
    for (int slot = 0; slot < ROSTER_SLOTS; slot++)
        if (roster_is_owner(r, slot, group))
            roster_give(r, slot, s->id);
    for (unsigned i = r->count; i-- > 0;) { /* a node that moves goes to the end */
        const struct roster_node n = r->nodes[i];
        if (strcmp(n.group, group) == 0)
            roster_move(r, n.id, s->id);
    }
}

static const char *
succeed(struct sentinel *s, struct roster *r, const struct roster_node *of, struct roster_node *own)
{
    static const char *const delays[] = {
        [SUCCESSION_WAIT_FOR_SILENCE] = "when the old node stops answering",
        [SUCCESSION_WAIT_FOR_ENGINE] = "when etcd has all its members again",
        [SUCCESSION_WAIT_FOR_MASTER] = "when its shard has a primary. If no replica takes over, "
                                       "start the shard's nodes, or run CLUSTER FAILOVER FORCE",
    };
    const struct roster_node old = *of;
    const struct predecessor_sight sight = look_at(s, r, of);
    enum succession step = formation_succeed(&sight);
    s->node->listed->succeeds = true;
    grow_succeed(s, step == SUCCESSION_WAIT_FOR_SILENCE ? "" : old.id);
    snprintf(s->node->replaces, sizeof s->node->replaces, "%s",
        step == SUCCESSION_WAIT_FOR_SILENCE ? "" : old.id);
    if (step == SUCCESSION_FOLLOW) {
        xassert(roster_members(r, old.group) > 1);
        memcpy(own->group, old.group, sizeof own->group);
        listed_tell(s, "this node replaces the node %s of the same name, as a replica", old.id);
    } else if (step == SUCCESSION_TAKE_SLOTS) {
        if (roster_count_slots(r, old.group) > 0)
            log_warning("this node replaces the node %s of the same name. All nodes of that shard "
                        "have lost their data directories, so its %u slots start empty. To load a "
                        "backup into them, run kvstash-cli import --slots",
                old.id, roster_count_slots(r, old.group));
        take_slots(s, r, old.group);
        xassert(roster_count_slots(r, old.group) == 0);
    } else {
        listed_tell(
            s, "this node will replace the node %s of the same name %s", old.id, delays[step]);
        return "this node is waiting to replace another node";
    }
    roster_put(r, own); /* first: a shard without nodes loses its slots */
    roster_remove(r, old.id);
    roster_forget(r, old.id);
    xassert(roster_find(r, own->id) && !roster_find(r, old.id));
    return NULL;
}

static void
choose_shard(const struct sentinel *s, const struct roster *r, struct roster_node *own)
{
    struct shard_sight shards[ROSTER_NODES_MAX];
    const char *groups[ROSTER_NODES_MAX], *domain = seats_domain_of(s, own);
    unsigned count = 0;
    for (const struct roster_node *n = r->nodes; n < r->nodes + r->count; n++) {
        unsigned i = 0;
        while (i < count && strcmp(groups[i], n->group) != 0)
            i++;
        if (i == count) {
            groups[count] = n->group;
            shards[count++] = (struct shard_sight){0};
        }
        shards[i].nodes++;
        shards[i].shares_domain |= strcmp(seats_domain_of(s, n), domain) == 0;
    }
    int shard = formation_shard_for(shards, count, s->node->listed->replicas);
    if (shard >= 0)
        memcpy(own->group, groups[shard], sizeof own->group);
}

const char *
succession_place(struct sentinel *s, struct roster *r, struct roster_node *own)
{
    const struct listed *l = s->node->listed;
    xassert(!roster_find(r, own->id));
    if (l->self < 0 || roster_has_slots(&s->node->roster))
        return NULL;
    for (const struct roster_node *n = r->nodes; n < r->nodes + r->count; n++)
        if (listed_names(s, (unsigned)l->self, n))
            return succeed(s, r, n, own);
    if (roster_has_slots(r)) /* else the first node deals soon */
        choose_shard(s, r, own);
    return NULL;
}
