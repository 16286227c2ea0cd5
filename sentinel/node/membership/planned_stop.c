/* planned_stop.c - see planned_stop.h. */
#include "sentinel/node/membership/planned_stop.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/topology/placement.h"
#include "lib/topology/rule.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/etcd/etcd_health.h"
#include "sentinel/etcd/etcd_transport.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/failover.h"
#include "sentinel/groups/in_sync_keeper.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/server_state.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/node/tasks/tasks_own.h"

#define AWAY_KEY "away"
#define TIMEOUT_MS 3000L
#define ANSWER_MS 500   /* then the agent answers "try again" */
#define ASKS_MS 2000    /* the server asks again within this time */
#define ORDER_MS 300    /* between two attempts to start a failover */
#define TOGETHER_MS 400 /* a node that stopped so recently shuts down with this one */
#define GRACE_MS 1000   /* replicas that are shutting down too have stopped by then */
#define READ_MS 300     /* an agent reads etcd in less time */
#define STATE_MS 50     /* between two checks whether the server is shutting down */
#define UNLIST_MS 3000  /* a working primary has dropped a replica from its list by then */
#define LOCK_MS 20000   /* the lock expires: its holder will not come back */
#define KEPT_MS 60000   /* a node that was not upgraded after all releases the lock */
#define REMOVAL_MS 6000 /* etcd refuses to remove a member for 5 s after another has joined */
#define BACK_MS 15000   /* a node that restarts is back by then */

struct planned_stop {
    char holder[SENTINEL_ID + 1]; /* of the upgrade lock; "": nobody */
    int64_t revision, since_ms;   /* of its key; when this node read it */
    int64_t taken_ms;             /* when this process took the lock; 0: never */
    int64_t transferred_ms;       /* when the last transfer of Raft leadership ended */
    int64_t role_sent_ms;         /* when this node last requested a failover */
    int64_t was_primary_ms;       /* when it last was the primary during a failover */
    int64_t begun_ms, asked_ms;   /* when the server asked first, and last */
    bool served_slots;            /* at begun_ms */
    bool writes, transfers;       /* in flight: a write of the lock; a Raft transfer */
};

/* ---- the upgrade lock ------------------------------------------------------------------------ */

void
planned_stop_take(struct sentinel *s, const struct store_item *item)
{
    struct planned_stop *x = s->node->planned_stop;
    const char *by = json_string_value(json_object_get(item->value, "by"));
    if (strcmp(item->key, AWAY_KEY) != 0 || item->revision <= x->revision)
        return;
    x->revision = item->revision;
    x->since_ms = clock_ms();
    snprintf(x->holder, sizeof x->holder, "%s", by ? by : "");
}

static void
holder_written(void *arg, const struct store_answer *a)
{
    struct sentinel *s = arg;
    s->node->planned_stop->writes = false;
    for (unsigned i = 0; i < a->count; i++)
        planned_stop_take(s, &a->items[i]);
}

static void
write_holder(struct sentinel *s, const char *id)
{
    struct planned_stop *x = s->node->planned_stop;
    if (x->writes || !consensus_is_fresh(s))
        return;
    struct store_txn *t = store_begin(etcd_store(s));
    store_if(t, AWAY_KEY, x->revision);
    store_put(t, AWAY_KEY, needed(json_pack("{s:s}", "by", id)));
    store_read(t, AWAY_KEY, 0);
    x->writes = true;
    store_send(t, TIMEOUT_MS, holder_written, s);
}

bool
planned_stop_is_locked(const struct sentinel *s)
{
    const struct planned_stop *x = s->node->planned_stop;
    return x->holder[0] && clock_ms() - x->since_ms <= LOCK_MS;
}

static bool
take_lock(struct sentinel *s)
{
    struct planned_stop *x = s->node->planned_stop;
    bool own = strcmp(x->holder, s->id) == 0;
    if (own && x->taken_ms)
        return true;
    if (own || !planned_stop_is_locked(s)) {
        x->taken_ms = clock_ms();
        write_holder(s, s->id);
    }
    return false;
}

void
planned_stop_turn(struct sentinel *s)
{
    const struct planned_stop *x = s->node->planned_stop;
    if (strcmp(x->holder, s->id) == 0 && (!x->taken_ms || clock_ms() - x->taken_ms > KEPT_MS))
        write_holder(s, "");
}

/* ---- etcd ------------------------------------------------------------------------------------ */

/* Do the other etcd members run? No node waits for a member that has been down for longer than the
 * lock lasts. A node that shuts down does not wait for those that shut down with it, nor if none
 * runs: usually the whole cluster is shutting down then. */
static bool
others_run(const struct sentinel *s, bool shuts_down)
{
    unsigned others;
    int64_t before_ms = shuts_down ? s->node->planned_stop->begun_ms - TOGETHER_MS : INT64_MAX;
    unsigned lost = transport_count_unreachable(s, before_ms, LOCK_MS, &others);
    return lost == 0 || (shuts_down && lost == others);
}

static void
transfer_answered(void *arg, long status, const json_t *answer, const char *why)
{
    struct sentinel *s = arg;
    (void)status; /* after a failure, etcd elects a leader when this member has stopped */
    (void)answer;
    (void)why;
    s->node->planned_stop->transfers = false;
    s->node->planned_stop->transferred_ms = clock_ms();
}

/* Transfers the Raft leadership to another member, because etcd does not answer for some seconds if
 * its leader is killed. Returns false while the caller has to wait. */
static bool
transfer_raft_leadership(struct sentinel *s)
{
    struct planned_stop *x = s->node->planned_stop;
    const struct etcd_health *all = etcd_health_get(s);
    const struct etcd_member_health *own = NULL, *next = NULL;
    char path[MEMBER_URL + 64];
    if (x->transfers || x->transferred_ms > x->taken_ms)
        return !x->transfers;
    for (unsigned i = 0; i < all->n; i++) {
        const struct etcd_member_health *m = &all->member[i];
        if (!m->known)
            return false;
        if (strcmp(m->url, etcd_of(s)->process.client) == 0)
            own = m;
        else if (m->up)
            next = m;
    }
    if (!own || !own->is_raft_leader || !next)
        return true;
    snprintf(path, sizeof path, "%s/v3/maintenance/transfer-leadership", own->url);
    http_post(etcd_of(s)->http, path, needed(json_pack("{s:s}", "targetID", next->id)),
        &etcd_of(s)->keys, TIMEOUT_MS, transfer_answered, s);
    x->transfers = true;
    return false;
}

static bool
etcd_tolerates_stop(struct sentinel *s, bool shuts_down)
{
    const struct etcd_cluster *e = etcd_of(s);
    if (s->node->state == NODE_ALONE || !e->member || e->learner[0])
        return true;
    return (shuts_down || take_lock(s)) && others_run(s, shuts_down) &&
        (shuts_down || transfer_raft_leadership(s));
}

static bool
keeps_running_node(const struct sentinel *s, const char *group)
{
    const struct stored_map *r = &s->node->map;
    for (unsigned i = 0; i < r->count; i++) {
        const struct other_sentinel *agent = other_find(s, r->nodes[i].id);
        if (agent && strcmp(r->nodes[i].group, group) == 0 && consensus_is_alive(s, agent) &&
            !agent->is_unfit)
            return true;
    }
    return false;
}

/* Redis Cluster too needs a majority of the shards that have slots. */
static bool
cluster_goes_on(const struct sentinel *s)
{
    const struct stored_map *r = &s->node->map;
    unsigned shards = 0, running = 0;
    for (const struct stored_node *n = r->nodes; n < r->nodes + r->count; n++) {
        if (node_primary(s, n->group) != n || stored_map_count_slots(r, n->group) == 0)
            continue;
        shards++;
        running += keeps_running_node(s, n->group);
    }
    return shards == 0 || 2 * running > shards;
}

/* Returns true while the server has to wait. timeout_s: its shutdown-timeout. */
static bool
hands_member_over(struct sentinel *s, int64_t timeout_s)
{
    const struct planned_stop *x = s->node->planned_stop;
    const struct etcd_shutdown stop = {.since_ms = x->begun_ms,
        .wait_ms = placement_hand_over_ms(timeout_s) - REMOVAL_MS,
        .served_slots = x->served_slots,
        .cluster_goes_on = cluster_goes_on(s)};
    return !etcd_members_hand_over(s, &stop);
}

/* ---- a primary shuts down -------------------------------------------------------------------- */

/* Is another node of the shard up, or was it a moment ago? It may just be starting. */
static bool
has_successor(const struct sentinel *s)
{
    const struct stored_map *r = &s->node->map;
    const char *group = node_own_group(s);
    for (unsigned i = 0; i < r->count; i++)
        if (strcmp(r->nodes[i].group, group) == 0 && strcmp(r->nodes[i].id, s->id) != 0 &&
            consensus_away_ms(s, r->nodes[i].id) < BACK_MS)
            return true;
    return false;
}

/* Uses only the INFO that the replica has sent over the current connection. A replica that is
 * shutting down too would refuse its promotion when the primary has already stopped serving. */
static bool
is_promotable(const struct member *m, int64_t since_ms)
{
    bool stays = !m->is_kvstash || (m->state.at_ms >= since_ms && !m->state.ends);
    return stays && !m->down && m->commands && m->info_ms >= m->commands_ms && m->link_up &&
        tasks_primary_knows(m) && !candidates_is_out_of_sync(m);
}

/* The new primary serves its slots once its agent has read of the failover. etcd may have no leader
 * for some seconds after this node has stopped, so all agents get the time for one read. */
static bool
is_failover_unread(const struct sentinel *s)
{
    const struct planned_stop *x = s->node->planned_stop;
    return x->was_primary_ms && clock_ms() - x->was_primary_ms < consensus_period_ms(s) + READ_MS &&
        RULE(STAYS);
}

/* Fails over to a replica. Returns true while the server has to wait. If all nodes are shut down at
 * once, the replicas stop first, and the server waits no longer. */
static bool
hands_over(struct sentinel *s)
{
    struct planned_stop *x = s->node->planned_stop;
    struct group *g = s->groups;
    int64_t now = clock_ms();
    bool ready = false;
    if (!g || !node_is_primary(s))
        return is_failover_unread(s);
    if (g->failover.state != FAILOVER_IDLE) {
        x->was_primary_ms = now;
        return true;
    }
    /* The renewal that names no replica (lease.c) must come first: a failover stops renewals. */
    if (names_count(g->renewal.linked) > 0)
        server_state_poll(g->primary, STATE_MS);
    for (struct member *m = g->replicas; m; m = m->next) {
        server_state_poll(m, STATE_MS);
        ready |= is_promotable(m, x->begun_ms + GRACE_MS);
    }
    if (ready && consensus_is_fresh(s) && now - x->role_sent_ms > ORDER_MS) {
        x->role_sent_ms = x->was_primary_ms = now;
        failover_request(g, NULL, false); /* a later call repeats it if it is refused */
    }
    bool names_replicas = names_count(g->renewal.linked) > 0 && consensus_is_fresh(s); /* lease.c */
    return ready || has_successor(s) || names_replicas;
}

/* ---- the task -------------------------------------------------------------------------------- */

void
tasks_planned_stop(struct sentinel *s)
{
    struct planned_stop *x = s->node->planned_stop;
    struct task *t = s->node->task;
    int64_t now = clock_ms();
    bool shuts_down = t->words[1] != NULL;
    if (now - x->asked_ms > ASKS_MS) {
        x->begun_ms = now;
        x->served_slots = node_is_primary(s) &&
            stored_map_count_slots(&s->node->map, node_own_group(s)) > 0;
    }
    x->asked_ms = now;
    bool is_deserted = shuts_down && strcmp(t->words[1], "DESERTED") == 0;
    bool gives_member = shuts_down && s->node->state == NODE_MEMBER &&
        hands_member_over(s, t->words[2] ? strtol(t->words[2], NULL, 10) : 0);
    bool is_awaited = shuts_down && s->groups && now - x->begun_ms < UNLIST_MS &&
        in_sync_keeper_is_awaited(s->groups);
    bool may;
    if (is_deserted) /* with slots it keeps its member: usually the whole cluster shuts down */
        may = x->served_slots || !gives_member;
    else
        may = !(shuts_down && hands_over(s)) && !is_awaited && !gives_member &&
            etcd_tolerates_stop(s, shuts_down);
    t->step = may || now - t->since_ms > ANSWER_MS ? STEP_ANSWERS : STEP_POLLS;
    t->how = may ? "done" : "failed";
    snprintf(t->text, sizeof t->text, "%s", may ? "" : "ERR The node is not ready yet: try again");
}

void
planned_stop_restart(struct sentinel *s)
{
    struct planned_stop *x = s->node->planned_stop;
    x->revision = 0;
    x->holder[0] = '\0';
}

void
planned_stop_open(struct sentinel *s)
{
    s->node->planned_stop = need(sizeof *s->node->planned_stop);
}

void
planned_stop_close(struct sentinel *s)
{
    free(s->node->planned_stop);
}
