/* away.c - see away.h. */
#include "sentinel/node/membership/away.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/topology/rule.h"
#include "sentinel/engine/engine.h"
#include "sentinel/engine/grow.h"
#include "sentinel/engine/members.h"
#include "sentinel/engine/way.h"
#include "sentinel/groups/agree.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/change.h"
#include "sentinel/groups/orders.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/node/node_leaders.h"
#include "sentinel/node/tasks/tasks_own.h"

#define AWAY_KEY "away"
#define TIMEOUT_MS 3000L
#define ANSWER_MS 500   /* then the server learns that it is to ask again, */
#define ASKS_MS 2000    /* and within that it does */
#define ORDER_MS 300    /* from one order to a replica to lead to the next */
#define TOGETHER_MS 400 /* a node that has gone so lately ends together with this one, */
#define LOOKS_MS 1000   /* and one that is about to do so has gone by then */
#define READ_MS 300     /* an agent's look at the engine takes less */
#define STATE_MS 50     /* between two questions whether the server is shutting down */
#define UNLIST_MS 3000  /* a working primary has dropped a replica from its list by then */
#define TURN_MS 20000   /* a node that has its turn for so long does not come back */
#define KEPT_MS 60000   /* whose server stayed as it was gives its turn back */
#define BACK_MS 15000   /* a node that is started again is back by then */

struct away {
    char holder[SENTINEL_ID + 1]; /* whose turn it is; "": nobody's */
    int64_t revision, since_ms;   /* of that; when this node read it */
    int64_t taken_ms;             /* when this process took its turn; 0: never */
    int64_t passed_ms;          /* when the own member was last told to lead the engine no more, */
    int64_t ordered_ms;         /* and a replica to lead */
    int64_t led_ms;             /* when it last led during such a change */
    int64_t begun_ms, asked_ms; /* when the server asked first, and last */
    bool served_slots;          /* at begun_ms */
    bool writes, passes;        /* a question about these is under way */
};

/* ---- whose turn it is ------------------------------------------------------------------------ */

void
away_take(struct sentinel *s, const struct store_item *item)
{
    struct away *x = s->node->away;
    const char *by = json_string_value(json_object_get(item->value, "by"));
    if (strcmp(item->key, AWAY_KEY) != 0 || item->revision <= x->revision)
        return;
    x->revision = item->revision;
    x->since_ms = clock_ms();
    snprintf(x->holder, sizeof x->holder, "%s", by ? by : "");
}

static void
written(void *arg, const struct store_answer *a)
{
    struct sentinel *s = arg;
    s->node->away->writes = false;
    for (unsigned i = 0; i < a->count; i++)
        away_take(s, &a->items[i]);
}

static void
write_holder(struct sentinel *s, const char *id)
{
    struct away *x = s->node->away;
    if (x->writes || !agree_is_fresh(s))
        return;
    struct store_txn *t = store_begin(engine_store(s));
    store_if(t, AWAY_KEY, x->revision);
    store_put(t, AWAY_KEY, needed(json_pack("{s:s}", "by", id)));
    store_read(t, AWAY_KEY, 0);
    x->writes = true;
    store_send(t, TIMEOUT_MS, written, s);
}

bool
away_is_taken(const struct sentinel *s)
{
    const struct away *x = s->node->away;
    return x->holder[0] && clock_ms() - x->since_ms <= TURN_MS;
}

static bool
has_turn(struct sentinel *s)
{
    struct away *x = s->node->away;
    bool own = strcmp(x->holder, s->id) == 0;
    if (own && x->taken_ms)
        return true;
    if (own || !away_is_taken(s)) {
        x->taken_ms = clock_ms();
        write_holder(s, s->id);
    }
    return false;
}

void
away_turn(struct sentinel *s)
{
    const struct away *x = s->node->away;
    if (strcmp(x->holder, s->id) == 0 && (!x->taken_ms || clock_ms() - x->taken_ms > KEPT_MS))
        write_holder(s, "");
}

/* ---- the engine ------------------------------------------------------------------------------ */

/* Do the other members run? Nobody waits for one that is away for longer than its turn would last. A node that
 * ends does not wait for those that end together with it, nor if none runs: mostly everything ends then. */
static bool
others_run(const struct sentinel *s, bool ends)
{
    unsigned others;
    int64_t before_ms = ends ? s->node->away->begun_ms - TOGETHER_MS : INT64_MAX;
    unsigned lost = way_lost(s, before_ms, TURN_MS, &others);
    return lost == 0 || (ends && lost == others);
}

static void
passed(void *arg, long status, const json_t *answer, const char *why)
{
    struct sentinel *s = arg;
    (void)status; /* if it failed, the others elect a leader when this one has gone */
    (void)answer;
    (void)why;
    s->node->away->passes = false;
    s->node->away->passed_ms = clock_ms();
}

/* An engine whose leader is killed answers nobody for some seconds. False: not yet. */
static bool
passes_lead(struct sentinel *s)
{
    struct away *x = s->node->away;
    const struct members *all = members_look(s);
    const struct engine_member *own = NULL, *next = NULL;
    char path[MEMBER_URL + 64];
    if (x->passes || x->passed_ms > x->taken_ms)
        return !x->passes;
    for (unsigned i = 0; i < all->n; i++) {
        const struct engine_member *m = &all->member[i];
        if (!m->known)
            return false;
        if (strcmp(m->url, engine_of(s)->etcd.client) == 0)
            own = m;
        else if (m->up)
            next = m;
    }
    if (!own || !own->leads || !next)
        return true;
    snprintf(path, sizeof path, "%s/v3/maintenance/transfer-leadership", own->url);
    http_post(engine_of(s)->http, path, needed(json_pack("{s:s}", "targetID", next->id)),
        &engine_of(s)->keys, TIMEOUT_MS, passed, s);
    x->passes = true;
    return false;
}

static bool
engine_bears_it(struct sentinel *s, bool ends)
{
    const struct engine *e = engine_of(s);
    if (s->node->state == NODE_ALONE || !e->member || e->learner[0])
        return true;
    return (ends || has_turn(s)) && others_run(s, ends) && (ends || passes_lead(s));
}

/* ---- a master ends --------------------------------------------------------------------------- */

/* Does another node of the group live, or did it a moment ago? It may just be starting. */
static bool
has_successor(const struct sentinel *s)
{
    const struct roster *r = &s->node->roster;
    const char *group = node_own_group(s);
    for (unsigned i = 0; i < r->count; i++)
        if (strcmp(r->nodes[i].group, group) == 0 && strcmp(r->nodes[i].id, s->id) != 0 &&
            agree_away_ms(s, r->nodes[i].id) < BACK_MS)
            return true;
    return false;
}

/* By what it has said since it last began. */
static bool
has_copy(const struct member *m)
{
    return !m->down && m->commands && m->info_ms >= m->commands_ms && m->link_up &&
        tasks_leader_knows(m) && !candidates_is_out_of_sync(m);
}

/* The new master serves its slots when its agent has read the change. The engine may be without a
 * leader for some seconds when this node has ended, so all agents get the time for one look. */
static bool
is_change_unread(const struct sentinel *s)
{
    const struct away *x = s->node->away;
    return x->led_ms && clock_ms() - x->led_ms < agree_period_ms(s) + READ_MS && RULE(STAYS);
}

/* True: not yet. If all nodes are told to end, its replicas go first, and the server waits no longer. */
static bool
hands_over(struct sentinel *s)
{
    struct away *x = s->node->away;
    struct group *g = s->groups;
    int64_t now = clock_ms();
    bool ready = false;
    if (!g || !node_leads(s))
        return is_change_unread(s);
    if (g->change.state != CHANGE_NONE) {
        x->led_ms = now;
        return true;
    }
    /* The renewal that names no replica (lease.c) must come first: a failover stops renewals. */
    if (names_count(g->beat.linked) > 0)
        orders_ask(g->leader, STATE_MS);
    for (const struct member *m = g->followers; m; m = m->next)
        ready |= has_copy(m);
    if (ready && agree_is_fresh(s) && now - x->begun_ms > LOOKS_MS &&
        now - x->ordered_ms > ORDER_MS) {
        x->ordered_ms = x->led_ms = now;
        change_order(g, NULL, false); /* if it is refused, again */
    }
    bool names_replicas = names_count(g->beat.linked) > 0 && agree_is_fresh(s); /* lease.c */
    return ready || has_successor(s) || names_replicas;
}

/* ---- the task -------------------------------------------------------------------------------- */

void
tasks_away(struct sentinel *s)
{
    struct away *x = s->node->away;
    struct task *t = s->node->task;
    int64_t now = clock_ms();
    bool ends = t->words[1] != NULL;
    if (now - x->asked_ms > ASKS_MS) {
        x->begun_ms = now;
        x->served_slots = node_leads(s) &&
            roster_count_slots(&s->node->roster, node_own_group(s)) > 0;
    }
    x->asked_ms = now;
    bool gives_member = ends && s->node->state == NODE_MEMBER &&
        !grow_hand_over(s, x->begun_ms, x->served_slots);
    bool is_awaited = ends && s->groups && now - x->begun_ms < UNLIST_MS &&
        in_sync_keeper_is_awaited(s->groups);
    bool may = !(ends && hands_over(s)) && !is_awaited && !gives_member && engine_bears_it(s, ends);
    t->step = may || now - t->since_ms > ANSWER_MS ? STEP_ANSWERS : STEP_ASKS;
    t->how = may ? "done" : "failed";
    snprintf(t->text, sizeof t->text, "%s", may ? "" : "ERR The node is not ready yet: try again");
}

void
away_restart(struct sentinel *s)
{
    struct away *x = s->node->away;
    x->revision = 0;
    x->holder[0] = '\0';
}

void
away_open(struct sentinel *s)
{
    s->node->away = need(sizeof *s->node->away);
}

void
away_close(struct sentinel *s)
{
    free(s->node->away);
}
