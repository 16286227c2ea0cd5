/* moves_sweep.c - see moves_sweep.h. */
#include "sentinel/node/slots/moves_sweep.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/slot_set.h"
#include "sentinel/node/home.h"
#include "sentinel/node/slots/imports.h"
#include "sentinel/node/slots/moves.h"
#include "sentinel/node/node_change.h"
#include "sentinel/node/node_leaders.h"
#include "sentinel/need.h"

#define LOOK_MS 500
#define UNREAD_MAX 16u /* questions that the own server has not answered */

struct moves_sweep {
    struct sentinel *sentinel;
    int64_t looked_ms; /* or when it last deleted */
    bool asks;         /* the engine is asked; */
    bool doubts;       /* next time the roster must be changed, not only read */
    int64_t fills;     /* the last client that copied slots, when the server was asked */
    /* what may be cleared, unless another client than this one copies slots */
    struct slot_set slots;
    int64_t since;
    int64_t left; /* keys there, as answered last */
    uint64_t
        version; /* of the map that the server must know before; 0: it clears, or nothing is due */
};

struct moves_sweep *
moves_sweep_open(struct sentinel *s)
{
    struct moves_sweep *w = need(sizeof *w);
    w->sentinel = s;
    return w;
}

void
moves_sweep_close(struct moves_sweep *w)
{
    free(w);
}

void
moves_sweep_doubt(struct moves_sweep *w)
{
    w->doubts = true;
}

/* ---- what is due ----------------------------------------------------------------------------- */

/* As long as the new master is down, the old copy may be the only one. */
static bool
is_due(const struct sentinel *s, const char *group, unsigned slot)
{
    const struct roster *r = &s->node->roster;
    const char *owner = roster_owner(r, (int)slot);
    const struct roster_node *leader = owner ? node_leader(s, owner) : NULL;
    return leader && strcmp(owner, group) != 0 && !imports_from(s, (int)slot) &&
        !moves_may_write(s, slot) && !node_is_down(s, leader, false);
}

/* False: nothing is. */
static bool
find_due(const struct moves_sweep *w, struct slot_set *due)
{
    const struct sentinel *s = w->sentinel;
    const char *own = node_own_group(s);
    const struct slot_set *all = roster_leftovers(&s->node->roster, own);
    *due = (struct slot_set){{0}};
    for (int slot = -1; all && node_leads(s) && (slot = slot_set_next(all, slot)) >= 0;)
        if (is_due(s, own, (unsigned)slot) && !roster_is_unsaved(&s->node->roster, (unsigned)slot))
            slot_set_add(due, (unsigned)slot);
    return slot_set_count(due) > 0;
}

/* ---- 4. off the list ------------------------------------------------------------------------- */

static const char *
strike_off(struct sentinel *s, struct roster *r, void *arg)
{
    const struct moves_sweep *w = arg;
    for (int slot = -1; (slot = slot_set_next(&w->slots, slot)) >= 0;)
        if (!moves_may_write(s, (unsigned)slot)) /* else a new copy comes */
            roster_drop_leftover(r, node_group_in(s, r), (unsigned)slot);
    return NULL;
}

static void
struck_off(struct sentinel *s, void *arg, const char *wrong)
{
    struct moves_sweep *w = arg;
    (void)s;
    w->asks = false;
    if (!wrong)
        log_notice("deleted the keys that migrations left in %u slots, which other nodes serve",
            slot_set_count(&w->slots));
}

/* ---- 3. delete ------------------------------------------------------------------------------- */

static void clear(struct moves_sweep *w);

/* How many are left. An error: another client copies slots now. */
static void
cleared(void *arg, const struct resp_value *v)
{
    struct moves_sweep *w = arg;
    if (v->type != RESP_INT || w->asks)
        return;
    if (v->integer == 0) {
        w->asks = true;
        node_change(w->sentinel, strike_off, struck_off, w);
    } else if (v->integer < w->left) {
        w->left = v->integer;
        clear(w);
    } /* else others hold the keys, and a later turn tries again */
}

static void
clear(struct moves_sweep *w)
{
    char since[24];
    w->looked_ms = clock_ms();
    snprintf(since, sizeof since, "%" PRId64, w->since);
    home_order(w->sentinel, cleared, w, "CLEAR", &w->slots, since);
}

/* ---- 2. what is certain ---------------------------------------------------------------------- */

static void
looked(struct sentinel *s, void *arg, const char *wrong)
{
    struct moves_sweep *w = arg;
    w->asks = false;
    if (wrong)
        return;
    w->since = w->fills;
    w->left = INT64_MAX;
    if (find_due(w, &w->slots))
        w->version = home_touch(s);
}

static void
struck(struct sentinel *s, void *arg, const char *wrong)
{
    struct moves_sweep *w = arg;
    w->doubts |= wrong != NULL;
    looked(s, arg, wrong);
}

/* ---- 1. look --------------------------------------------------------------------------------- */

/* Who was the last to copy slots, and how many keys there are. */
static void
take_last(void *arg, const struct resp_value *v)
{
    struct moves_sweep *w = arg;
    if (v->type != RESP_ARRAY || v->count != 2 || v->child[0].type != RESP_INT || w->asks)
        return;
    w->fills = v->child[0].integer;
    w->asks = true;
    if (w->doubts) {
        w->doubts = false; /* unless there is a new reason meanwhile */
        node_strike(w->sentinel, struck, w);
    } else {
        node_look(w->sentinel, looked, w);
    }
}

void
moves_sweep_turn(struct moves_sweep *w)
{
    const struct sentinel *s = w->sentinel;
    struct peer *home = home_peer(s);
    struct slot_set due;
    if (w->version && home_knows(s, w->version)) {
        w->version = 0;
        clear(w);
        return;
    }
    if (s->node->state != NODE_MEMBER || !home || w->asks || w->version ||
        peer_waits(home) > UNREAD_MAX || clock_ms() - w->looked_ms < LOOK_MS)
        return;
    w->looked_ms = clock_ms();
    if (find_due(w, &due))
        peer_ask(home, take_last, w, "KVSTASH", "CLEAR", NULL);
}
