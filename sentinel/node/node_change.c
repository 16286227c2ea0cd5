/* node_change.c - see node_change.h. */
#include "sentinel/node/node_change.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/engine/engine.h"
#include "sentinel/engine/store.h"
#include "sentinel/groups/agree.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/node/home.h"
#include "sentinel/node/slots/emptied.h"
#include "sentinel/node/slots/imports.h"
#include "sentinel/node/mesh.h"
#include "sentinel/node/membership/node_join.h"
#include "sentinel/node/node_leaders.h"

#define TIMEOUT_MS 3000  /* of a transaction */
#define AGAIN_MS 50      /* from one attempt at it to the next */
#define PATIENCE_MS 5000 /* of a change; behind that no transaction begins any more */

struct edit {
    struct edit *next; /* that waits, too */
    struct sentinel *sentinel;
    node_edit *edit;
    node_edited *done;
    void *arg;
    struct roster base, result;
    int64_t since_ms;
    char led[SENTINEL_ID + 1]; /* its record, and the own one's, are to stay; "": none */
    bool read;                 /* base was read for this change, not before */
    bool writes;               /* the transaction under way */
};

static const char was_read[] = "the newest map was read"; /* and nothing is to be written */
static void attempt(struct edit *e);

/* This node has another roster. */
static void
adopted(struct sentinel *s)
{
    imports_look(s);
    emptied_look(s);
    home_touch(s);
}

static void
finish(struct edit *e, const char *wrong)
{
    struct sentinel *s = e->sentinel;
    struct node *n = s->node;
    const struct roster *newest = wrong ? &e->base : &e->result;
    bool alone = n->state == NODE_ALONE && !wrong;
    bool newer = (n->state == NODE_MEMBER || !wrong) && newest->revision > n->roster.revision;
    if ((alone || newer) && !n->leaves_ms) {
        roster_copy(&n->roster, newest);
        if (roster_find(newest, s->id)) /* else it has just left */
            adopted(s);
    }
    e->done(s, e->arg, wrong == was_read ? NULL : wrong);
    roster_clear(&e->base);
    roster_clear(&e->result);
    free(e);
}

/* Behind all others that wait: for the end of the change under way, or for the engine. */
static void
wait(struct edit *e)
{
    struct edit **end = &e->sentinel->node->waits;
    while (*end)
        end = &(*end)->next;
    e->next = NULL;
    *end = e;
}

/* One of them may write, and the others wait again. */
static void
go_on(struct node *n)
{
    struct edit *waits = n->waits;
    n->waits = NULL;
    for (struct edit *next; waits; waits = next) {
        next = waits->next;
        attempt(waits);
    }
}

static void
take_answer(struct edit *e, const struct store_answer *a)
{
    if (a->result == STORE_UNKNOWN) { /* it may have happened: what is done is found then */
        wait(e);
        return;
    }
    const json_t *roster = NULL;
    roster_clear(&e->base);
    for (unsigned i = 0; i < a->count; i++) {
        const char *key = a->items[i].key;
        if (strcmp(key, NODE_MAP_KEY) == 0 &&
            roster_take(&e->base, a->items[i].value, a->items[i].revision))
            roster = a->items[i].value;
        else if (e->led[0] && strncmp(key, GROUP_KEY, strlen(GROUP_KEY)) == 0)
            node_leaders_take(e->sentinel, key + strlen(GROUP_KEY), &a->items[i]);
    }
    e->read = true;
    if (a->result == STORE_DONE && e->writes) {
        struct sentinel *s = e->sentinel;
        int64_t revision = e->base.revision;
        roster_copy(&e->result, &e->base);
        finish(e, NULL);
        if (roster) /* it has just been written, and read in the same step */
            mesh_share(s, roster, revision);
    } else {
        attempt(e);
    }
}

static void
answered(void *arg, const struct store_answer *a)
{
    struct edit *e = arg;
    struct node *n = e->sentinel->node;
    if (e->writes)
        n->writes = false;
    take_answer(e, a);
    if (a->result != STORE_UNKNOWN)
        go_on(n);
}

static void
compare_leader(const struct edit *e, struct store_txn *t, const char *group)
{
    char key[sizeof GROUP_KEY + SENTINEL_ID];
    const struct leading *l = node_leading(e->sentinel->node, group);
    snprintf(key, sizeof key, GROUP_KEY "%s", group);
    if (e->writes)
        store_if(t, key, l ? l->revision : 0);
    store_read(t, key, 0);
}

static void
send_edit(struct edit *e)
{
    const struct roster_node *own = roster_find(&e->sentinel->node->roster, e->sentinel->id);
    struct store_txn *t = store_begin(engine_store(e->sentinel));
    if (e->writes) {
        store_if(t, NODE_MAP_KEY, e->base.revision);
        store_put(t, NODE_MAP_KEY, roster_json(&e->result));
    }
    if (e->led[0])
        compare_leader(e, t, e->led);
    if (e->led[0] && own && strcmp(own->group, e->led) != 0)
        compare_leader(e, t, own->group);
    store_read(t, NODE_MAP_KEY, 0);
    store_send(t, TIMEOUT_MS, answered, e);
}

static void
attempt(struct edit *e)
{
    struct sentinel *s = e->sentinel;
    struct node *n = s->node;
    bool alone = n->state == NODE_ALONE;
    if (!alone && clock_ms() - e->since_ms > PATIENCE_MS) {
        finish(e,
            "ERR The cluster cannot be changed now because etcd does not answer: see the server's "
            "log");
        return;
    }
    if (!alone && (!engine_store(s) || (n->state == NODE_JOINS && e->edit != node_enter))) {
        wait(e);
        return;
    }
    if (n->state != NODE_JOINS && (!e->read || n->roster.revision > e->base.revision))
        roster_copy(&e->base, &n->roster);
    roster_copy(&e->result, &e->base);
    const char *wrong = e->edit(s, &e->result, e->arg);
    if (alone || (e->read && wrong)) {
        finish(e, wrong);
        return;
    }
    if (!wrong && e->base.revision && roster_is_same(&e->base, &e->result)) {
        finish(e, NULL); /* it is so already */
        return;
    }
    if (!wrong && n->writes) {
        wait(e);
        return;
    }
    e->writes = !wrong; /* else the newest roster may allow it */
    n->writes |= e->writes;
    send_edit(e);
}

void
node_change_led(
    struct sentinel *s, const char *group, node_edit *edit, node_edited *done, void *arg)
{
    struct edit *e = need(sizeof *e);
    *e = (struct edit){
        .sentinel = s, .edit = edit, .done = done, .arg = arg, .since_ms = clock_ms()};
    snprintf(e->led, sizeof e->led, "%s", group);
    attempt(e);
}

void
node_change(struct sentinel *s, node_edit *edit, node_edited *done, void *arg)
{
    node_change_led(s, "", edit, done, arg);
}

static const char *
strike(struct sentinel *s, struct roster *r, void *arg)
{
    (void)s;
    (void)arg;
    r->strikes++;
    return NULL;
}

void
node_strike(struct sentinel *s, node_edited *done, void *arg)
{
    node_change(s, strike, done, arg);
}

static const char *
look(struct sentinel *s, struct roster *r, void *arg)
{
    (void)s;
    (void)r;
    (void)arg;
    return was_read;
}

void
node_look(struct sentinel *s, node_edited *done, void *arg)
{
    node_change(s, look, done, arg);
}

void
node_change_turn(struct sentinel *s)
{
    struct node *n = s->node;
    if (n->writes || clock_ms() - n->again_ms < AGAIN_MS)
        return; /* each answer brings a turn, also a refusal */
    n->again_ms = clock_ms();
    go_on(n);
}

/* ---- what others have changed ---------------------------------------------------------------- */

/* This node is not among them: it was told to leave, or the engine has lost it. */
static void
look_for_own(struct sentinel *s)
{
    struct node *n = s->node;
    if (roster_find(&n->roster, s->id))
        return;
    if (names_have(n->roster.forgotten, s->id))
        node_part(s, false);
    else
        n->state = NODE_JOINS;
}

void
node_take_roster(struct sentinel *s, const json_t *roster, int64_t revision)
{
    struct node *n = s->node;
    if (n->leaves_ms || n->state != NODE_MEMBER || revision <= n->roster.revision ||
        !roster_take(&n->roster, roster, revision))
        return;
    look_for_own(s);
    adopted(s);
}
