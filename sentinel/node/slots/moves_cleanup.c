/* moves_cleanup.c - see moves_cleanup.h. */
#include "sentinel/node/slots/moves_cleanup.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/slot_set.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/slots/imports.h"
#include "sentinel/node/slots/moves.h"
#include "sentinel/node/map_edit.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/need.h"

#define LOOK_MS 500
#define UNREAD_MAX 16u /* requests that this node's server has not answered */

struct moves_cleanup {
    struct sentinel *sentinel;
    int64_t looked_ms; /* time of the last check or deletion */
    bool asks;         /* a request to etcd is pending */
    int64_t fills;     /* the last client that copied slots, when the server was asked */
    /* These slots may be cleared while the client `since` is the last that sent FILL. */
    struct slot_set slots;
    int64_t since;
    int64_t left;     /* keys in them, by the last reply */
    uint64_t version; /* of the map that the server needs first; 0: none is awaited */
};

struct moves_cleanup *
moves_cleanup_open(struct sentinel *s)
{
    struct moves_cleanup *w = need(sizeof *w);
    w->sentinel = s;
    return w;
}

void
moves_cleanup_close(struct moves_cleanup *w)
{
    free(w);
}

/* ---- finding the slots to clear -------------------------------------------------------------- */

/* While the slot's owner is down, the old copy may be the only one. */
static bool
is_due(const struct sentinel *s, const char *group, unsigned slot)
{
    const struct stored_map *r = &s->node->map;
    const char *owner = stored_map_owner(r, (int)slot);
    const struct stored_node *primary = owner ? node_primary(s, owner) : NULL;
    return primary && strcmp(owner, group) != 0 && !imports_from(s, (int)slot) &&
        !moves_may_write(s, slot) && !node_is_down(s, primary, false);
}

/* False: no slot is due. */
static bool
find_due(const struct moves_cleanup *w, struct slot_set *due)
{
    const struct sentinel *s = w->sentinel;
    const char *own = node_own_group(s);
    const struct slot_set *all = stored_map_leftovers(&s->node->map, own);
    *due = (struct slot_set){{0}};
    for (int slot = -1; all && node_is_primary(s) && (slot = slot_set_next(all, slot)) >= 0;)
        if (is_due(s, own, (unsigned)slot) && !stored_map_is_unsaved(&s->node->map, (unsigned)slot))
            slot_set_add(due, (unsigned)slot);
    return slot_set_count(due) > 0;
}

/* ---- 4. take the slots off the list ---------------------------------------------------------- */

static const char *
drop_leftovers(struct sentinel *s, struct stored_map *r, void *arg)
{
    const struct moves_cleanup *w = arg;
    for (int slot = -1; (slot = slot_set_next(&w->slots, slot)) >= 0;)
        if (!moves_may_write(s, (unsigned)slot)) /* else a new move is copying it */
            stored_map_drop_leftover(r, node_group_in(s, r), (unsigned)slot);
    return NULL;
}

static void
leftovers_dropped(struct sentinel *s, void *arg, const char *wrong)
{
    struct moves_cleanup *w = arg;
    (void)s;
    w->asks = false;
    if (!wrong)
        log_notice("deleted the keys that migrations left in %u slots, which other nodes serve",
            slot_set_count(&w->slots));
}

/* ---- 3. delete ------------------------------------------------------------------------------- */

static void clear(struct moves_cleanup *w);

/* The reply is the number of keys that are left, or an error if another client now copies slots. */
static void
cleared(void *arg, const struct resp_value *v)
{
    struct moves_cleanup *w = arg;
    if (v->type != RESP_INT || w->asks)
        return;
    if (v->integer == 0) {
        w->asks = true;
        map_edit(w->sentinel, drop_leftovers, leftovers_dropped, w);
    } else if (v->integer < w->left) {
        w->left = v->integer;
        clear(w);
    } /* else the keys are locked, and a later turn tries again */
}

static void
clear(struct moves_cleanup *w)
{
    char since[24];
    w->looked_ms = clock_ms();
    snprintf(since, sizeof since, "%" PRId64, w->since);
    own_server_send_slots(w->sentinel, cleared, w, "CLEAR", &w->slots, since);
}

/* ---- 2. read the newest map ------------------------------------------------------------------ */

static void
map_was_read(struct sentinel *s, void *arg, const char *wrong)
{
    struct moves_cleanup *w = arg;
    w->asks = false;
    if (wrong)
        return;
    w->since = w->fills;
    w->left = INT64_MAX;
    if (find_due(w, &w->slots))
        w->version = own_server_update_map(s);
}

/* ---- 1. ask the server ----------------------------------------------------------------------- */

/* The reply has the last client that copied slots, and the number of keys in foreign slots. */
static void
take_last(void *arg, const struct resp_value *v)
{
    struct moves_cleanup *w = arg;
    if (v->type != RESP_ARRAY || v->count != 2 || v->child[0].type != RESP_INT || w->asks)
        return;
    w->fills = v->child[0].integer;
    w->asks = true;
    map_edit_refresh(w->sentinel, map_was_read, w);
}

void
moves_cleanup_turn(struct moves_cleanup *w)
{
    const struct sentinel *s = w->sentinel;
    struct peer *own_server = own_server_peer(s);
    struct slot_set due;
    if (w->version && own_server_has_map(s, w->version)) {
        w->version = 0;
        clear(w);
        return;
    }
    if (s->node->state != NODE_MEMBER || !own_server || w->asks || w->version ||
        peer_pending(own_server) > UNREAD_MAX || clock_ms() - w->looked_ms < LOOK_MS)
        return;
    w->looked_ms = clock_ms();
    if (find_due(w, &due))
        peer_ask(own_server, take_last, w, "KVSTASH", "CLEAR", NULL);
}
