/* migration_abort.c - see migration_abort.h. */
#include "sentinel/node/slots/migration_abort.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/need.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/slots/imports.h"
#include "sentinel/node/peer_links.h"
#include "sentinel/node/map_edit.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/node/tasks/tasks.h"
#include "lib/topology/key_rules.h"

#define ANSWER_MS 1000 /* time-out for a caller's next poll, and for the owner's answer */
#define DIGITS 24

struct migration_abort {
    struct sentinel *sentinel;

    enum { IDLE, REFUSES, COUNTS, WRITES, AWAITS_OWNER, ENDED } step;
    int slot;
    int64_t wanted_ms; /* when a caller last polled */
    bool unsure;       /* a transaction that removes the marks may still commit */
    uint64_t version;  /* of the first map with which the server refuses keys */
    int64_t revision;  /* of the first cluster map without the marks */
    int64_t asked_ms;  /* when KNOWS was sent to the owner; 0: it is due */
    int64_t keys, ended_ms;
};

void
migration_abort_open(struct sentinel *s)
{
    s->node->migration_abort = need(sizeof *s->node->migration_abort);
    s->node->migration_abort->sentinel = s;
}

void
migration_abort_close(struct sentinel *s)
{
    free(s->node->migration_abort);
    s->node->migration_abort = NULL;
}

/* ---- at the target --------------------------------------------------------------------------- */

static void
end_abort(struct migration_abort *c, int64_t keys)
{
    c->step = ENDED;
    c->keys = keys;
    c->ended_ms = clock_ms();
    own_server_update_map(c->sentinel);
    tasks_turn(c->sentinel);
}

/* An owner that refuses KNOWS does not delay the end. */
static void
owner_answered(void *arg, const struct resp_value *v)
{
    struct migration_abort *c = arg;
    if (c->step != AWAITS_OWNER)
        return;
    c->asked_ms = 0;
    if (v->type == RESP_ERROR || v->integer >= c->revision)
        end_abort(c, 0);
}

static void
ask_owner(struct migration_abort *c)
{
    struct sentinel *s = c->sentinel;
    const char *owner = stored_map_owner(&s->node->map, c->slot);
    const struct stored_node *primary = owner ? node_primary(s, owner) : NULL;
    if (!primary || strcmp(primary->id, s->id) == 0) {
        end_abort(c, 0); /* the slot's owner has changed */
        return;
    }
    c->asked_ms = clock_ms();
    peer_ask(peer_links_get(s, primary), owner_answered, c, "SENTINEL", "NODE", "KNOWS", NULL);
}

static const char *
unmark(struct sentinel *s, struct stored_map *r, void *arg)
{
    const struct migration_abort *c = arg;
    const struct stored_node *own = stored_map_find(r, s->id);
    if (!own || !node_is_primary(s)) /* the new primary may accept keys again */
        return "this node is no longer a primary";
    if (stored_map_is_owner(r, c->slot, own->group))
        return NULL; /* this shard now owns the slot, and may be migrating it elsewhere */
    stored_map_unmark(r, c->slot, own->group);
    r->fence++; /* a pending transaction may be about to mark the slot for this node */
    return NULL;
}

static void
unmarked(struct sentinel *s, void *arg, const char *wrong)
{
    struct migration_abort *c = arg;
    if (!wrong)
        imports_drop(s, c->slot);
    c->unsure = wrong != NULL;
    c->step = wrong ? REFUSES : AWAITS_OWNER;
    c->revision = s->node->map.revision;
    c->asked_ms = 0;
    migration_abort_turn(s);
}

/* An unresponsive etcd may commit a transaction much later, and until then the server could accept
 * no keys. So the agent sends it only when etcd has just answered. */
static void
map_was_read(struct sentinel *s, void *arg, const char *wrong)
{
    struct migration_abort *c = arg;
    if (wrong)
        c->step = REFUSES;
    else
        map_edit_guarded(s, node_own_group(s), unmark, unmarked, c);
}

static void
counted(void *arg, const struct resp_value *v)
{
    struct migration_abort *c = arg;
    if (c->step != COUNTS)
        return;
    if (v->type != RESP_INT) {
        c->step = REFUSES;
    } else if (!key_marks_may_end(v->integer)) {
        end_abort(c, v->integer);
    } else {
        c->step = WRITES;
        map_edit_refresh(c->sentinel, map_was_read, c);
    }
}

void
migration_abort_lost(struct sentinel *s)
{
    if (s->node->migration_abort->step == COUNTS)
        s->node->migration_abort->step = REFUSES;
}

static void
fenced(struct sentinel *s, void *arg, const char *wrong)
{
    struct migration_abort *c = arg;
    (void)s;
    c->unsure = wrong != NULL;
    c->step = REFUSES;
}

/* Lets the server accept keys again. If a late transaction may still remove the marks, it fences
 * that first, or no client would find those keys. */
static void
give_up(struct migration_abort *c)
{
    c->step = c->unsure ? WRITES : IDLE;
    if (c->unsure)
        map_edit_fence(c->sentinel, fenced, c);
    else
        own_server_update_map(c->sentinel);
}

void
migration_abort_turn(struct sentinel *s)
{
    struct migration_abort *c = s->node->migration_abort;
    char slot[DIGITS];
    if (c->step == REFUSES && clock_ms() - c->wanted_ms > ANSWER_MS)
        give_up(c);
    if ((c->step == REFUSES || c->step == AWAITS_OWNER) && !node_is_primary(s))
        c->step = IDLE;
    if (c->step == AWAITS_OWNER && clock_ms() - c->asked_ms > ANSWER_MS)
        ask_owner(c);
    if (c->step != REFUSES || !own_server_peer(s) || !own_server_has_map(s, c->version))
        return;
    c->step = COUNTS;
    snprintf(slot, sizeof slot, "%d", c->slot);
    peer_ask(own_server_peer(s), counted, c, "CLUSTER", "COUNTKEYSINSLOT", slot, NULL);
}

void
migration_abort_apply(const struct sentinel *s, struct stored_map *shown)
{
    const struct migration_abort *c = s->node->migration_abort;
    const char *own = node_own_group(s);
    const struct stored_map_mark *m = stored_map_find_mark(shown, c->slot, own);
    if (m && m->imports && c->step != IDLE && c->step != ENDED)
        stored_map_unmark(shown, c->slot, own);
}

int64_t
migration_abort_here(struct sentinel *s, int slot)
{
    struct migration_abort *c = s->node->migration_abort;
    bool fresh = c->slot == slot && clock_ms() - c->ended_ms <= ANSWER_MS;
    if (!node_is_primary(s))
        return MIGRATION_ABORT_WAITS;
    if (stored_map_is_owner(&s->node->map, slot, node_own_group(s)))
        return 0; /* the request is outdated */
    if (c->step == ENDED && fresh) {
        c->step = IDLE;
        return c->keys;
    }
    if (c->step == IDLE || c->step == ENDED) {
        c->slot = slot;
        c->step = REFUSES;
        c->unsure = false;
        c->version = own_server_update_map(s);
    }
    if (c->slot == slot)
        c->wanted_ms = clock_ms();
    migration_abort_turn(s);
    return MIGRATION_ABORT_WAITS;
}

/* ---- asking the target ----------------------------------------------------------------------- */

int64_t
migration_abort_at(struct sentinel *s, int slot, const char *group)
{
    const struct stored_node *primary = node_primary(s, group);
    const char *answer;
    int64_t keys = MIGRATION_ABORT_SILENT;
    if (strcmp(node_own_group(s), group) == 0)
        return migration_abort_here(s, slot);
    if (!primary || node_is_down(s, primary, false))
        return MIGRATION_ABORT_SILENT;
    enum request_result result = agent_request_send(
        s, primary, "CLOSE", slot, (const char *const[3]){NULL}, &answer);
    if (result == REQUEST_DONE)
        sscanf(answer, "%*d %" SCNd64, &keys);
    return result == REQUEST_DONE || result == REQUEST_REFUSED ? keys : MIGRATION_ABORT_WAITS;
}
