/* moves_saved.c - see moves_saved.h. */
#include "sentinel/node/slots/moves_saved.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/need.h"
#include "sentinel/node/home.h"
#include "sentinel/node/node_change.h"
#include "sentinel/node/node_leaders.h"
#include "sentinel/node/slots/strays.h"

#define LOOK_MS 100

struct checked_move {
    struct roster_unsaved move;
    bool is_lost;
};

struct moves_saved {
    struct sentinel *sentinel;
    struct checked_move *all; /* of this round */
    unsigned count, checked;
    uint64_t epoch; /* of the own group when the round began */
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
still_leads(const struct moves_saved *w)
{
    const struct sentinel *s = w->sentinel;
    return node_leads(s) && node_epoch_of(s, node_own_group(s)) == w->epoch;
}

static void
begin_round(struct moves_saved *w)
{
    const struct sentinel *s = w->sentinel;
    const struct roster *r = &s->node->roster;
    w->epoch = node_epoch_of(s, node_own_group(s));
    w->count = w->checked = 0;
    w->number = 0;
    for (unsigned i = 0; i < r->unsaved_count; i++) {
        if (!roster_is_owner(r, slot_set_next(&r->unsaved[i].slots, -1), node_own_group(s)))
            continue;
        w->all = need_more(w->all, (w->count + 1) * sizeof *w->all);
        w->all[w->count++] = (struct checked_move){.move = r->unsaved[i]};
    }
}

static const char *
release_sources(struct sentinel *s, struct roster *r, void *arg)
{
    const struct moves_saved *w = arg;
    (void)s;
    if (!still_leads(w))
        return "ERR this node is no longer the primary";
    for (unsigned i = 0; i < w->count; i++)
        roster_end_unsaved(r, w->all[i].move.id, w->all[i].is_lost);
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
            log_warning("this shard has lost keys of %u imported slots before it could save them. "
                        "Their former owner keeps its copy: run " STRAYS_REMEDY,
                slot_set_count(&w->all[i].move.slots));
    w->count = 0;
}

static void moves_saved_ask(struct moves_saved *w);

static void
moves_saved_hear(void *arg, const struct resp_value *v)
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
        node_change_led(
            w->sentinel, node_own_group(w->sentinel), release_sources, released_sources, w);
    }
}

static void
moves_saved_ask(struct moves_saved *w)
{
    struct peer *home = home_peer(w->sentinel);
    w->asks = true;
    w->asked_ms = clock_ms();
    if (w->checked < w->count) {
        const struct roster_unsaved *move = &w->all[w->checked].move;
        home_order(w->sentinel, moves_saved_hear, w, "RECEIVED", &move->slots, move->receipt);
    } else if (home) {
        peer_ask(home, moves_saved_hear, w, "KVSTASH", "RECEIVED", NULL);
    }
}

void
moves_saved_turn(struct moves_saved *w)
{
    const struct sentinel *s = w->sentinel;
    const struct peer *home = home_peer(s);
    if (s->node->roster.unsaved_count == 0 || s->node->state != NODE_MEMBER || !node_leads(s))
        return;
    /* After a reconnection no answer is due, whatever `asks` says. */
    if (!home || w->changes || (w->asks && peer_waits(home) > 0) ||
        clock_ms() - w->asked_ms < LOOK_MS)
        return;
    /* The server asks for its save when it gets the map. */
    if (!home_knows(s, home_newest(s)))
        return;
    if (w->count == 0 || !still_leads(w))
        begin_round(w);
    if (w->count > 0)
        moves_saved_ask(w);
}
