/* map_edit.c - see map_edit.h. */
#include "sentinel/node/map_edit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/xassert.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/store.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/slots/empty_primary.h"
#include "sentinel/node/slots/imports.h"
#include "sentinel/node/peer_links.h"
#include "sentinel/node/membership/node_join.h"
#include "sentinel/node/node_primaries.h"

#define TIMEOUT_MS 3000  /* of a transaction */
#define AGAIN_MS 50      /* between two attempts */
#define PATIENCE_MS 5000 /* of an edit; after that it begins no more transactions */

struct pending_edit {
    struct pending_edit *next; /* in the queue */
    struct sentinel *sentinel;
    map_edit_fn *edit;
    map_edit_done *done;
    void *arg;
    struct stored_map base, result;
    int64_t since_ms;
    char guarded[SENTINEL_ID + 1]; /* the shard of map_edit_guarded; "": none */
    bool read;                     /* `base` was read for this edit, not before */
    bool writes;                   /* the current transaction writes the map */
};

/* an edit returns this to write nothing */
static const char was_read[] = "the newest map was read";
static void attempt_edit(struct pending_edit *e);

/* This node has a new map. */
static void
adopted(struct sentinel *s)
{
    imports_prune(s);
    empty_primary_note_map(s);
    own_server_update_map(s);
}

static void
finish_edit(struct pending_edit *e, const char *wrong)
{
    struct sentinel *s = e->sentinel;
    struct node *n = s->node;
    const struct stored_map *newest = wrong ? &e->base : &e->result;
    bool alone = n->state == NODE_ALONE && !wrong;
    bool newer = (n->state == NODE_MEMBER || !wrong) && newest->revision > n->map.revision;
    if ((alone || newer) && !n->leaves_ms) {
        stored_map_copy(&n->map, newest);
        if (stored_map_find(newest, s->id)) /* else this edit has removed it */
            adopted(s);
    }
    e->done(s, e->arg, wrong == was_read ? NULL : wrong);
    stored_map_clear(&e->base);
    stored_map_clear(&e->result);
    free(e);
}

/* Appends the edit to those that wait for the current one, or for etcd. */
static void
enqueue_edit(struct pending_edit *e)
{
    struct pending_edit **end = &e->sentinel->node->waits;
    while (*end)
        end = &(*end)->next;
    e->next = NULL;
    *end = e;
}

/* One of them may write, and the others wait again. */
static void
retry_queued(struct node *n)
{
    struct pending_edit *waits = n->waits;
    n->waits = NULL;
    for (struct pending_edit *next; waits; waits = next) {
        next = waits->next;
        attempt_edit(waits);
    }
}

static void
take_answer(struct pending_edit *e, const struct store_answer *a)
{
    if (a->result == STORE_UNKNOWN) { /* the next attempt finds out whether it succeeded */
        enqueue_edit(e);
        return;
    }
    const json_t *map = NULL;
    stored_map_clear(&e->base);
    for (unsigned i = 0; i < a->count; i++) {
        const char *key = a->items[i].key;
        if (strcmp(key, NODE_MAP_KEY) == 0 &&
            stored_map_parse(&e->base, a->items[i].value, a->items[i].revision))
            map = a->items[i].value;
        else if (e->guarded[0] && strncmp(key, GROUP_KEY, strlen(GROUP_KEY)) == 0)
            node_primaries_take(e->sentinel, key + strlen(GROUP_KEY), &a->items[i]);
    }
    e->read = true;
    if (a->result == STORE_DONE && e->writes) {
        struct sentinel *s = e->sentinel;
        int64_t revision = e->base.revision;
        stored_map_copy(&e->result, &e->base);
        finish_edit(e, NULL);
        if (map) /* it has just been written, and read in the same step */
            peer_links_send_map(s, map, revision);
        return;
    }
    /* A node that others have removed leaves, and does not edit their map. */
    if (map && !stored_map_find(&e->base, e->sentinel->id))
        map_edit_adopt(e->sentinel, map, e->base.revision);
    attempt_edit(e);
}

static void
edit_answered(void *arg, const struct store_answer *a)
{
    struct pending_edit *e = arg;
    struct node *n = e->sentinel->node;
    xassert(!e->writes || n->writes); /* release.c gives no consent while a write is on its way */
    if (e->writes)
        n->writes = false;
    take_answer(e, a);
    if (a->result != STORE_UNKNOWN)
        retry_queued(n);
}

static void
compare_primary(const struct pending_edit *e, struct store_txn *t, const char *group)
{
    char key[sizeof GROUP_KEY + SENTINEL_ID];
    const struct shard_primary *l = node_primary_record(e->sentinel->node, group);
    snprintf(key, sizeof key, GROUP_KEY "%s", group);
    if (e->writes)
        store_if(t, key, l ? l->revision : 0);
    store_read(t, key, 0);
}

static void
send_edit(struct pending_edit *e)
{
    const struct stored_node *own = stored_map_find(&e->sentinel->node->map, e->sentinel->id);
    struct store_txn *t = store_begin(etcd_store(e->sentinel));
    if (e->writes) {
        store_if(t, NODE_MAP_KEY, e->base.revision);
        store_put(t, NODE_MAP_KEY, stored_map_json(&e->result));
    }
    if (e->guarded[0])
        compare_primary(e, t, e->guarded);
    if (e->guarded[0] && own && strcmp(own->group, e->guarded) != 0)
        compare_primary(e, t, own->group);
    store_read(t, NODE_MAP_KEY, 0);
    store_send(t, TIMEOUT_MS, edit_answered, e);
}

static void
attempt_edit(struct pending_edit *e)
{
    struct sentinel *s = e->sentinel;
    struct node *n = s->node;
    bool alone = n->state == NODE_ALONE;
    if (!alone && clock_ms() - e->since_ms > PATIENCE_MS) {
        finish_edit(e,
            "ERR The cluster cannot be changed now because etcd does not answer: see the server's "
            "log");
        return;
    }
    if (!alone && (!etcd_store(s) || (n->state == NODE_JOINS && e->edit != node_enter))) {
        enqueue_edit(e);
        return;
    }
    if (n->state != NODE_JOINS && (alone || !e->read || n->map.revision > e->base.revision))
        stored_map_copy(&e->base, &n->map);
    stored_map_copy(&e->result, &e->base);
    const char *wrong = e->edit(s, &e->result, e->arg);
    if (alone || (e->read && wrong)) {
        finish_edit(e, wrong);
        return;
    }
    if (!wrong && e->base.revision && stored_map_is_same(&e->base, &e->result)) {
        finish_edit(e, NULL); /* the map already has the change */
        return;
    }
    if (!wrong && n->writes) {
        enqueue_edit(e);
        return;
    }
    e->writes = !wrong; /* after an error, read the newest map: it may allow the edit */
    n->writes |= e->writes;
    send_edit(e);
}

void
map_edit_guarded(
    struct sentinel *s, const char *group, map_edit_fn *edit, map_edit_done *done, void *arg)
{
    struct pending_edit *e = need(sizeof *e);
    *e = (struct pending_edit){
        .sentinel = s, .edit = edit, .done = done, .arg = arg, .since_ms = clock_ms()};
    snprintf(e->guarded, sizeof e->guarded, "%s", group);
    attempt_edit(e);
}

void
map_edit(struct sentinel *s, map_edit_fn *edit, map_edit_done *done, void *arg)
{
    map_edit_guarded(s, "", edit, done, arg);
}

static const char *
raise_fence(struct sentinel *s, struct stored_map *r, void *arg)
{
    (void)s;
    (void)arg;
    r->fence++;
    return NULL;
}

void
map_edit_fence(struct sentinel *s, map_edit_done *done, void *arg)
{
    map_edit(s, raise_fence, done, arg);
}

static const char *
read_only(struct sentinel *s, struct stored_map *r, void *arg)
{
    (void)s;
    (void)r;
    (void)arg;
    return was_read;
}

void
map_edit_refresh(struct sentinel *s, map_edit_done *done, void *arg)
{
    map_edit(s, read_only, done, arg);
}

void
map_edit_turn(struct sentinel *s)
{
    struct node *n = s->node;
    if (n->writes || clock_ms() - n->again_ms < AGAIN_MS)
        return; /* each reply causes a turn, so failures would otherwise spin */
    n->again_ms = clock_ms();
    retry_queued(n);
}

/* ---- edits by other nodes -------------------------------------------------------------------- */

/* If the map lacks this node, another node has removed it, or etcd has lost data. */
static void
check_own_entry(struct sentinel *s)
{
    struct node *n = s->node;
    if (stored_map_find(&n->map, s->id))
        return;
    if (names_have(n->map.forgotten, s->id))
        node_begin_leave(s, false);
    else
        n->state = NODE_JOINS;
}

void
map_edit_adopt(struct sentinel *s, const json_t *map, int64_t revision)
{
    struct node *n = s->node;
    if (n->leaves_ms || n->state != NODE_MEMBER || revision <= n->map.revision ||
        !stored_map_parse(&n->map, map, revision))
        return;
    check_own_entry(s);
    adopted(s);
}
