/* moves_saved.c - see moves_saved.h. */
#include "sentinel/node/slots/moves_saved.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/need.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/map_edit.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/node/slots/stray_keys.h"

#define LOOK_MS 100

struct checked_move {
    struct stored_map_unsaved move;
    bool is_lost;
};

struct moves_saved {
    struct sentinel *sentinel;
    struct checked_move *all; /* of this round */
    unsigned count, checked;
    uint64_t epoch; /* of this node's group when the round began */
    int64_t number; /* of the save that contains them all */
    int64_t asked_ms;
    bool asks, changes; /* an answer of the server is due; one of etcd */
};

struct moves_saved *
moves_saved_open(struct sentinel *s)
{
    struct moves_saved *w = need(sizeof *w);
    w->sentinel = s;
    return w;
}

void
moves_saved_close(struct moves_saved *w)
{
    free(w->all);
    free(w);
}

static bool
is_still_primary(const struct moves_saved *w)
{
    const struct sentinel *s = w->sentinel;
    return node_is_primary(s) && node_epoch_of(s, node_own_group(s)) == w->epoch;
}

static void
begin_round(struct moves_saved *w)
{
    const struct sentinel *s = w->sentinel;
    const struct stored_map *r = &s->node->map;
    w->epoch = node_epoch_of(s, node_own_group(s));
    w->count = w->checked = 0;
    w->number = 0;
    for (unsigned i = 0; i < r->unsaved_count; i++) {
        if (!stored_map_is_owner(r, slot_set_next(&r->unsaved[i].slots, -1), node_own_group(s)))
            continue;
        w->all = need_more(w->all, (w->count + 1) * sizeof *w->all);
        w->all[w->count++] = (struct checked_move){.move = r->unsaved[i]};
    }
}

static const char *
release_sources(struct sentinel *s, struct stored_map *r, void *arg)
{
    const struct moves_saved *w = arg;
    (void)s;
    if (!is_still_primary(w))
        return "ERR this node is no longer the primary";
    for (unsigned i = 0; i < w->count; i++)
        stored_map_end_unsaved(r, w->all[i].move.id, w->all[i].is_lost);
    return NULL;
}

static void
released_sources(struct sentinel *s, void *arg, const char *wrong)
{
    struct moves_saved *w = arg;
    (void)s;
    w->changes = false;
    if (wrong)
        return;
    for (unsigned i = 0; i < w->count; i++)
        if (w->all[i].is_lost)
            log_warning(
                "this shard may have lost keys of %u imported slots before it saved them. "
                "Their former owner keeps its copy: if keys are missing, " STRAY_KEYS_REMEDY,
                slot_set_count(&w->all[i].move.slots));
    w->count = 0;
}

static void moves_saved_ask(struct moves_saved *w);

static void
moves_saved_answered(void *arg, const struct resp_value *v)
{
    struct moves_saved *w = arg;
    w->asks = false;
    if (v->type != RESP_INT) {
        w->count = 0;
    } else if (w->checked < w->count) {
        w->all[w->checked++].is_lost = v->integer < 0;
        w->number = v->integer > w->number ? v->integer : w->number;
        moves_saved_ask(w);
    } else if (v->integer >= w->number) {
        w->changes = true;
        map_edit_guarded(
            w->sentinel, node_own_group(w->sentinel), release_sources, released_sources, w);
    }
}

static void
moves_saved_ask(struct moves_saved *w)
{
    struct peer *own_server = own_server_peer(w->sentinel);
    w->asks = true;
    w->asked_ms = clock_ms();
    if (w->checked < w->count) {
        const struct stored_map_unsaved *move = &w->all[w->checked].move;
        own_server_send_slots(
            w->sentinel, moves_saved_answered, w, "RECEIVED", &move->slots, move->receipt);
    } else if (own_server) {
        peer_ask(own_server, moves_saved_answered, w, "KVSTASH", "RECEIVED", NULL);
    }
}

void
moves_saved_turn(struct moves_saved *w)
{
    const struct sentinel *s = w->sentinel;
    const struct peer *own_server = own_server_peer(s);
    if (s->node->map.unsaved_count == 0 || s->node->state != NODE_MEMBER || !node_is_primary(s))
        return;
    /* After a reconnection no answer is due, whatever `asks` says. */
    if (!own_server || w->changes || (w->asks && peer_pending(own_server) > 0) ||
        clock_ms() - w->asked_ms < LOOK_MS)
        return;
    /* The server asks for its save when it gets the map. */
    if (!own_server_has_map(s, own_server_map_version(s)))
        return;
    if (w->count == 0 || !is_still_primary(w))
        begin_round(w);
    if (w->count > 0)
        moves_saved_ask(w);
}
