/* tasks_reset.c - runs CLUSTER RESET, SET-CONFIG-EPOCH, BUMPEPOCH and SAVECONFIG. See tasks_own.h.
 */
#include "sentinel/node/tasks/tasks_own.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/failover.h"
#include "sentinel/groups/groups.h"
#include "sentinel/names.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/peer_links.h"
#include "sentinel/node/membership/node_join.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/node/nodes_conf.h"

#define SILENT_PERIODS 3 /* every running agent writes a heartbeat within so many periods */
/* to retry a failover: usually the shard has just got a new primary or node */
#define HANDOVER_MS 5000

/* While etcd is silent, and for a moment afterwards, no node is known to be down. */
static bool
lives(const struct sentinel *s, const struct stored_node *n)
{
    return !consensus_is_fresh(s) || !node_is_down(s, n, true) ||
        consensus_away_ms(s, n->id) <= SILENT_PERIODS * consensus_period_ms(s);
}

/* Hands this node's etcd member over to the remaining nodes. Returns true if the task has to wait,
 * or has failed. */
static bool
etcd_needs_member(struct sentinel *s)
{
    const struct stored_map *r = &s->node->map;
    bool some = false;
    if (r->count < 2 || etcd_members_leave(s))
        return false;
    s->node->task->step = STEP_POLLS;
    for (unsigned i = 0; i < r->count; i++)
        some |= strcmp(r->nodes[i].id, s->id) != 0 && lives(s, &r->nodes[i]);
    if (!some)
        tasks_fail(s,
            "ERR This node runs the cluster's etcd, and no other node is up to take it over: start "
            "one, or run CLUSTER FORGET for those that are gone");
    return true;
}

/* Has this node's shard a replica that is not known to be down? One whose agent runs may only be
 * out of this node's reach. */
static bool
has_replicas(const struct sentinel *s, const struct stored_map *r)
{
    const struct group *g = s->groups;
    struct endpoint at;
    for (unsigned i = 0; i < r->count; i++) {
        const struct stored_node *n = &r->nodes[i];
        if (strcmp(n->group, node_group_in(s, r)) != 0 || strcmp(n->id, s->id) == 0)
            continue;
        node_endpoint(s, n, &at);
        const struct member *m = g ? member_find(g, &at) : NULL;
        if (!g || (m && !m->down) || lives(s, n))
            return true;
    }
    return false;
}

/* A primary that leaves first fails over to a replica, which keeps the slots and the other
 * replicas. Returns true if the task has to wait, or has failed. */
static bool
hands_over(struct sentinel *s)
{
    struct task *t = s->node->task;
    struct group *g = s->groups;
    bool known = false;
    if (!node_is_primary(s) || stored_map_shard_size(&s->node->map, node_own_group(s)) < 2 ||
        (g && g->failover.state == FAILOVER_IDLE && !has_replicas(s, &s->node->map)))
        return false;
    t->step = STEP_POLLS;
    t->now.handover_ms = t->now.handover_ms ? t->now.handover_ms : clock_ms();
    for (const struct member *m = g ? g->replicas : NULL; m; m = m->next)
        known |= !m->down && tasks_primary_knows(m);
    if (!known || g->failover.state != FAILOVER_IDLE || !consensus_is_fresh(s))
        return true;
    const char *wrong = failover_request(g, NULL, false);
    if (wrong && clock_ms() - t->now.handover_ms > HANDOVER_MS)
        tasks_fail(s,
            "ERR Other nodes replicate this one, and none of them can be promoted now: %s", wrong);
    return true;
}

static void
take_out(struct stored_map *r, const char *id)
{
    stored_map_forget(r, id);
    stored_map_remove(r, id);
}

/* If a primary leaves without a failover, its replicas are down. This edit removes them too,
 * because they would never get a primary. etcd may have been silent since that decision, so the
 * edit checks them again. */
static const char *
leave(struct sentinel *s, struct stored_map *r, void *arg)
{
    char group[SENTINEL_ID + 1], id[SENTINEL_ID + 1];
    (void)arg;
    if (node_is_primary(s) && has_replicas(s, r))
        return "ERR Other nodes replicate this one";
    snprintf(group, sizeof group, "%s", node_group_in(s, r));
    for (unsigned i = r->count; node_is_primary(s) && i-- > 0;) {
        memcpy(id, r->nodes[i].id, sizeof id); /* the removal shifts the entries */
        if (strcmp(r->nodes[i].group, group) == 0)
            take_out(r, id);
    }
    take_out(r, s->id);
    return NULL;
}

/* The restarted agent, which is alone, gets the task once more. Without etcd the other nodes do not
 * learn that this one has left, and see it fail. */
static void
left(struct sentinel *s, void *arg, const char *wrong)
{
    (void)arg;
    if (wrong && node_is_primary(s) && has_replicas(s, &s->node->map)) {
        s->node->task->step = STEP_POLLS;
        return;
    }
    if (wrong)
        log_warning("CLUSTER RESET could not remove this node from the cluster map; run CLUSTER "
                    "FORGET %s on another node: %s",
            s->id, wrong);
    else
        peer_links_notify(s, s->node->map.revision);
    node_begin_leave(s, false);
}

static const char *
reset_map(struct sentinel *s, struct stored_map *r, void *arg)
{
    bool hard = strcmp(((char **)arg)[1] ? ((char **)arg)[1] : "", "HARD") == 0;
    stored_map_clear(r);
    if (hard)
        sentinel_make_id(s->id);
    memcpy(s->node->self.id, s->id, sizeof s->id);
    memcpy(s->node->self.group, s->id, sizeof s->id);
    stored_map_put(r, &s->node->self);
    if (hard)
        s->epoch = s->node->epoch = 0;
    return NULL;
}

void
tasks_reset(struct sentinel *s)
{
    struct task *t = s->node->task;
    if (s->node->state == NODE_ALONE) {
        own_server_flush(s);
        tasks_edit_map(s, reset_map);
        return;
    }
    if (etcd_needs_member(s) || hands_over(s))
        return;
    t->step = STEP_RUNS;
    map_edit_guarded(s, node_own_group(s), leave, left, t->words);
}

/* The RESET of a primary with keys. */
void
tasks_reset_copy(struct sentinel *s)
{
    if (own_server_was_replica(s))
        tasks_reset(s);
    else
        tasks_fail(s, "ERR CLUSTER RESET can't be called with master nodes containing keys");
}

void
tasks_set_epoch(struct sentinel *s)
{
    const char *word = s->node->task->words[1];
    if (s->node->state != NODE_ALONE) {
        tasks_fail(s,
            "ERR The user can assign a config epoch only when the node does not know any other "
            "node.");
        return;
    }
    s->node->epoch = word ? strtoull(word, NULL, 10) : 0;
    tasks_succeed(s);
}

/* Changes nothing: epochs come from etcd, and shards never have a conflict about one. */
void
tasks_bump_epoch(struct sentinel *s)
{
    struct task *t = s->node->task;
    snprintf(t->text, sizeof t->text, "STILL %" PRIu64, node_epoch_of(s, node_own_group(s)));
    tasks_succeed(s);
}

void
tasks_save(struct sentinel *s)
{
    if (nodes_conf_save(s))
        tasks_succeed(s);
    else
        tasks_fail(s, "ERR error saving the cluster node config: see the server's log");
}
