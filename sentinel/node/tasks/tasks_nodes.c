/* tasks_nodes.c - runs CLUSTER MEET, FORGET, REPLICATE and FAILOVER. See tasks_own.h. */
#include "sentinel/node/tasks/tasks_own.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/failover.h"
#include "sentinel/groups/groups.h"
#include "sentinel/names.h"
#include "sentinel/node/membership/meet.h"
#include "sentinel/node/node_primaries.h"

#define FORCE_MS 8000 /* a primary that has just died is not known to be down yet */
#define LINK_MS 7000  /* a replica that has just started learns its primary and syncs by then */

/* A node that is searching for its cluster gets a map only when it has met enough others, so its
 * answer does not wait for one. */
static void
met(struct sentinel *s, const char *wrong)
{
    const struct node *n = s->node;
    if (!wrong && n->state != NODE_ALONE && !n->invited && !consensus_is_fresh(s))
        tasks_succeed_now(s);
    else
        tasks_edited(s, NULL, wrong);
}

void
tasks_meet(struct sentinel *s)
{
    struct task *t = s->node->task;
    struct endpoint at;
    t->step = STEP_RUNS;
    if (names_count(t->words) < 4 ||
        endpoint_set(&at, t->words[1], atoi(t->words[3]), false) != ENDPOINT_OK)
        tasks_fail(s, "ERR Invalid node address specified: %s:%s", t->words[1] ? t->words[1] : "",
            t->words[1] && t->words[2] ? t->words[2] : "");
    else if (!meet_begin(s, &at, met))
        t->step = STEP_POLLS; /* another MEET is in progress */
}

/* Clients send FORGET to all nodes in turn, but the first node has already done it for all. */
static const char *
forget(struct sentinel *s, struct stored_map *r, void *arg)
{
    const char *id = ((char **)arg)[1];
    const struct stored_node *n = id ? stored_map_find(r, id) : NULL;
    if (!n && id && names_have(r->forgotten, id))
        return NULL;
    if (!n)
        return tasks_refuse(s, "ERR Unknown node %.64s", id ? id : "");
    if (strcmp(id, s->id) == 0)
        return "ERR I tried hard but I can't forget myself...";
    const struct stored_node *primary = node_primary(s, n->group);
    if (primary == NULL || strcmp(primary->id, id) == 0) {
        if (stored_map_shard_size(r, n->group) > 1)
            return "ERR Other nodes replicate this one: promote one of them first (CLUSTER "
                   "FAILOVER)";
        if (stored_map_count_slots(r, n->group) > 0 && !tasks_is_gone(s, n))
            return "ERR The node is up and owns slots: move them first, or run CLUSTER RESET on it";
    }
    stored_map_remove(r, id);
    stored_map_forget(r, id);
    return NULL;
}

static void
forgot(struct sentinel *s, void *arg, const char *wrong)
{
    struct task *t = s->node->task;
    if (wrong) {
        tasks_edited(s, arg, wrong);
        return;
    }
    t->text[0] = '\0';
    t->now.looked = true;
    t->step = STEP_POLLS;
}

/* Returns why the shard still has a copy of former slots; NULL: it has none to delete. Nobody
 * deletes the copy of a slot whose owner is gone, so FORGET would wait in vain. */
static const char *
why_copy_stays(const struct sentinel *s, const char *group)
{
    const char *why = NULL;
    const struct stored_map *r = &s->node->map;
    const struct slot_set *left = stored_map_leftovers(r, group);
    for (int slot = -1; left && (slot = slot_set_next(left, slot)) >= 0;) {
        const char *owner = stored_map_owner(r, slot);
        const struct stored_node *primary = owner ? node_primary(s, owner) : NULL;
        if (stored_map_is_unsaved(r, (unsigned)slot))
            return "the node keeps its former slots' keys until their owners have saved them: "
                   "repeat this command later, and keep the node, which may have the only saved "
                   "copy";
        if (primary && !node_is_down(s, primary, false))
            why = "the owners of the node's former slots have saved their keys, but the node has "
                  "not deleted its copy yet: repeat this command later, or stop the node first if "
                  "its disk is full";
    }
    return why;
}

/* A primary that has given all its slots away keeps their keys until the new owners have saved
 * them. Once forgotten it would never delete them, and would refuse CLUSTER RESET. */
static bool
awaits_deletion(struct sentinel *s, const char *id)
{
    const struct stored_map *r = &s->node->map;
    const struct stored_node *n = id ? stored_map_find(r, id) : NULL;
    if (!n || strcmp(id, s->id) == 0 || !tasks_named_group(s, r, id) ||
        stored_map_count_slots(r, n->group) > 0 || node_is_down(s, n, true))
        return false;
    struct progress *now = &s->node->task->now;
    /* After the deletion it joins another shard, and takes its replicas along
     * (slots/empty_primary.h). */
    const bool joins = now->why_kept && s->node->migrates && stored_map_shard_size(r, n->group) > 1;
    now->why_kept = why_copy_stays(s, n->group);
    if (!now->why_kept && joins)
        now->why_kept = "the node is joining another shard: repeat this command";
    return now->why_kept != NULL;
}

/* The answer waits until etcd can do without the node, because it is usually switched off next. */
void
tasks_forget(struct sentinel *s)
{
    struct task *t = s->node->task;
    if (!t->now.looked) {
        t->step = STEP_POLLS;
        if (awaits_deletion(s, t->words[1]))
            return;
        t->step = STEP_RUNS;
        map_edit(s, forget, forgot, t->words);
    } else if (s->node->state == NODE_ALONE || etcd_members_expel(s, t->words[1])) {
        tasks_succeed(s);
    }
}

static const char *
replicate(struct sentinel *s, struct stored_map *r, void *arg)
{
    const char *id = ((char **)arg)[1];
    const struct stored_node *primary = id ? stored_map_find(r, id) : NULL;
    const struct stored_node *own = stored_map_find(r, s->id);
    if (!primary || !own)
        return tasks_refuse(s, "ERR Unknown node %.64s", id ? id : "");
    if (strcmp(id, s->id) == 0)
        return "ERR Can't replicate myself";
    if (!tasks_named_group(s, r, id))
        return "ERR I can only replicate a master, not a replica.";
    if (strcmp(own->group, primary->group) == 0)
        return NULL;
    if (node_is_primary(s) && stored_map_count_slots(r, own->group) > 0)
        return "ERR To set a master the node must be empty and without assigned slots.";
    if (node_is_primary(s) && stored_map_shard_size(r, own->group) > 1)
        return "ERR Other nodes replicate this one: have them replicate another one first";
    char group[SENTINEL_ID + 1];
    memcpy(group, primary->group, sizeof group); /* stored_map_move shifts the entries */
    stored_map_move(r, s->id, group);
    return NULL;
}

void
tasks_replicate(struct sentinel *s)
{
    if (s->node->state == NODE_ALONE)
        tasks_fail(
            s, "ERR Unknown node %s", s->node->task->words[1] ? s->node->task->words[1] : "");
    else
        tasks_edit_map(s, replicate);
}

bool
tasks_primary_knows(const struct member *m)
{
    return member_is_in(m->group->record.members, m);
}

/* etcd refuses a failover's claim if the shard's record has just been rewritten, as when another
 * replica has come or gone. Returns true if it has refused, and no other agent runs a failover. */
static bool
was_refused(const struct group *g)
{
    return g->failover.state == FAILOVER_IDLE && !g->record.changing;
}

/* FORCE and TAKEOVER also need etcd to accept the claim, because that keeps an old primary from
 * serving. The answer waits for it. */
void
tasks_failover(struct sentinel *s)
{
    struct task *t = s->node->task;
    t->step = STEP_POLLS;
    if (s->node->state == NODE_JOINS)
        return; /* a newly started agent knows only itself, and would seem to be a primary */
    struct group *g = s->groups;
    struct endpoint at;
    const struct stored_node *own = stored_map_find(&s->node->map, s->id);
    struct member *m = NULL;
    if (!g && own && own->ip[0])
        return; /* the next turn creates the group */
    if (own)
        node_endpoint(s, own, &at);
    if (g && own)
        m = endpoint_is_same(&g->primary->at, &at) ? g->primary : member_find(g, &at);
    if (m && t->now.claims && !was_refused(g)) {
        if (g->failover.state != FAILOVER_CLAIMING)
            tasks_succeed(s);
        return;
    }
    bool force = t->words[1] != NULL; /* FORCE or TAKEOVER */
    if (m && m != g->primary && !tasks_primary_knows(m) &&
        !(force && in_sync_state_of(&g->record.in_sync, s->id) == IN_SYNC_SYNCED))
        return;
    /* The replica cannot catch up without a link, and no agent points it to its primary during a
     * failover. */
    if (m && m != g->primary && !m->link_up && !force) {
        if (clock_ms() - t->since_ms > LINK_MS)
            tasks_fail(s,
                "NOGOODSLAVE This replica is not in sync with its master: try again when INFO "
                "shows master_link_status:up. If the master is lost, use CLUSTER FAILOVER FORCE");
        return;
    }
    const struct member *newer = m && m == g->primary && m->down ? candidates_newer_replica(m)
                                                                 : NULL;
    if (newer) {
        tasks_fail(s,
            "ERR The replica %s has newer data, which this would replace: run CLUSTER FAILOVER "
            "FORCE there, or stop it first",
            newer->name);
        return;
    }
    const char *wrong = m ? failover_request(g, m, force)
                          : "ERR You should send CLUSTER FAILOVER to a replica";
    if (node_is_primary(s) && !(m && m->down))
        tasks_succeed(s); /* it was promoted meanwhile: a primary that serves refuses the command */
    else if (wrong && force && m && clock_ms() - t->since_ms < FORCE_MS)
        return;
    else if (wrong)
        tasks_fail(s, "%s", wrong);
    else
        t->now.claims = true;
}
