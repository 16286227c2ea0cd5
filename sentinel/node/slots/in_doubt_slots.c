/* in_doubt_slots.c - see in_doubt_slots.h. */
#include "sentinel/node/slots/in_doubt_slots.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/topology/slot_rules.h"
#include "sentinel/need.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/slots/drain.h"

#define ASK_MS 200
#define SCAN_MS 3000       /* for each answer of the target */
#define MIGRATE_MS "60000" /* as with redis-cli: a large value takes long */
#define WARN_MS 30000      /* between two warnings */
#define DIGITS 24

struct in_doubt_slots {
    struct sentinel *sentinel;
    bool asks; /* the server's list is due */
    int64_t asked_ms;
    int64_t warn_ms; /* when a warning is due; 0: no slot is in doubt */
    char why[160];   /* the reason for the last failure */

    /* ---- the current attempt, or the last one ---- */
    int slot;
    char number[DIGITS], stamp[DIGITS], cursor[DIGITS];
    struct peer *own, *target; /* NULL: it has ended */
    int64_t scanned_ms;        /* since when the target's answer is due; 0: it is not */
};

/* NULL: this node does not migrate the slot. */
static const struct stored_node *
target_of(const struct sentinel *s, int slot)
{
    const struct stored_map *r = &s->node->map;
    const char *to = stored_map_migrates_to(r, slot);
    return to && stored_map_is_owner(r, slot, node_own_group(s)) ? node_primary(s, to) : NULL;
}

/* ---- one attempt ----------------------------------------------------------------------------- */

static void
in_doubt_slots_stop(void *arg, const char *why)
{
    struct in_doubt_slots *w = arg;
    snprintf(w->why, sizeof w->why, "%s", why); /* first, because it may point into a peer */
    peer_close(w->own);
    peer_close(w->target);
    w->own = w->target = NULL;
    w->scanned_ms = 0;
}

static void
in_doubt_slots_ended(void *arg, const struct resp_value *v)
{
    struct in_doubt_slots *w = arg;
    const bool has_ended = v->type == RESP_INT && v->integer == 1;
    in_doubt_slots_stop(w, v->type == RESP_ERROR ? v->text : "");
    if (!has_ended)
        return;
    w->asked_ms = 0; /* the next slot need not wait */
    in_doubt_slots_turn(w->sentinel);
}

static void
in_doubt_slots_end(struct in_doubt_slots *w)
{
    peer_ask(w->own, in_doubt_slots_ended, w, "KVSTASH", "IN-DOUBT", w->number, w->stamp, NULL);
}

static void in_doubt_slots_scan(struct in_doubt_slots *w);

static void
in_doubt_slots_go_on(struct in_doubt_slots *w)
{
    if (strcmp(w->cursor, "0") != 0)
        in_doubt_slots_scan(w);
    else
        in_doubt_slots_end(w);
}

static void
in_doubt_slots_migrated(void *arg, const struct resp_value *v)
{
    if (v->type == RESP_ERROR)
        in_doubt_slots_stop(arg, v->text);
    else
        in_doubt_slots_go_on(arg);
}

static void
in_doubt_slots_scanned(void *arg, const struct resp_value *v)
{
    struct in_doubt_slots *w = arg;
    const struct stored_node *to = target_of(w->sentinel, w->slot);
    const bool is_scan = v->type == RESP_ARRAY && v->count == 2 && v->child[0].type == RESP_BULK &&
        v->child[1].type == RESP_ARRAY;
    w->scanned_ms = 0;
    if (!is_scan || !to) {
        in_doubt_slots_stop(w, v->type == RESP_ERROR ? v->text : "the target has changed");
    } else {
        snprintf(w->cursor, sizeof w->cursor, "%s", v->child[0].text);
        if (v->child[1].count == 0)
            in_doubt_slots_go_on(w);
        else
            drain_send_migrate(w->sentinel, w->own, in_doubt_slots_migrated, w,
                &(struct drain_migrate){.to = to, .keys = &v->child[1], .timeout_ms = MIGRATE_MS});
    }
}

static void
in_doubt_slots_scan(struct in_doubt_slots *w)
{
    w->scanned_ms = clock_ms();
    peer_ask(
        w->target, in_doubt_slots_scanned, w, "KVSTASH", "IMPORTED", w->number, w->cursor, NULL);
}

/* MIGRATE gets a connection of its own, so that it holds up no map. */
static void
in_doubt_slots_begin(struct in_doubt_slots *w, int64_t slot, int64_t stamp)
{
    struct sentinel *s = w->sentinel;
    const struct peer_callbacks callbacks = {.lost = in_doubt_slots_stop, .arg = w};
    w->slot = slot >= 0 && slot < STORED_MAP_SLOTS ? (int)slot : 0;
    const struct stored_node *to = target_of(s, w->slot);
    struct endpoint at;
    if (!to)
        return;
    snprintf(w->number, sizeof w->number, "%d", w->slot);
    snprintf(w->stamp, sizeof w->stamp, "%" PRId64, stamp);
    snprintf(w->cursor, sizeof w->cursor, "0");
    node_endpoint(s, to, &at);
    w->own = node_connect(s, &s->node->server, s->settings.tls_server, &callbacks);
    w->target = node_connect(s, &at, s->settings.tls_links, &callbacks);
    in_doubt_slots_scan(w);
}

/* ---- turns ----------------------------------------------------------------------------------- */

/* The slots take turns, so that one whose target refuses keys holds up no other. */
static void
in_doubt_slots_listed(void *arg, const struct resp_value *v)
{
    struct in_doubt_slots *w = arg;
    w->asks = false;
    if (v->type != RESP_ARRAY || v->count < 2 || v->count % 2 != 0) {
        w->warn_ms = 0;
        return;
    }
    w->warn_ms = w->warn_ms ?: clock_ms() + SLOT_HANDOVER_MS;
    size_t next = 0;
    while (next < v->count && v->child[next].integer <= w->slot)
        next += 2;
    next %= v->count;
    if (!w->own)
        in_doubt_slots_begin(w, v->child[next].integer, v->child[next + 1].integer);
}

static bool
may_have_doubts(const struct sentinel *s)
{
    const struct stored_map *r = &s->node->map;
    if (s->node->state != NODE_MEMBER || !s->groups || s->groups->record.in_sync.count == 0)
        return false;
    for (unsigned i = 0; i < r->marked; i++)
        if (target_of(s, r->marks[i].slot))
            return node_is_primary(s);
    return false;
}

static void
in_doubt_slots_warn(struct in_doubt_slots *w)
{
    if (!w->warn_ms || clock_ms() < w->warn_ms)
        return;
    w->warn_ms = clock_ms() + WARN_MS;
    log_warning("the move of slot %d was interrupted, so writes to its keys fail until the target "
                "has taken those that were in transit (%s). If the target is lost, run CLUSTER "
                "SETSLOT %d STABLE",
        w->slot, w->why[0] ? w->why : "it is still busy", w->slot);
}

void
in_doubt_slots_turn(struct sentinel *s)
{
    struct in_doubt_slots *w = s->node->in_doubt;
    struct peer *own_server = own_server_peer(s);
    if (!own_server || !may_have_doubts(s)) {
        in_doubt_slots_stop(w, "");
        w->warn_ms = 0;
        return;
    }
    if (w->scanned_ms && clock_ms() - w->scanned_ms > SCAN_MS)
        in_doubt_slots_stop(w, "it does not answer");
    in_doubt_slots_warn(w);
    /* After a reconnection no answer is due, whatever `asks` says. */
    if (w->own || clock_ms() - w->asked_ms < ASK_MS || (w->asks && peer_pending(own_server) > 0))
        return;
    w->asks = true;
    w->asked_ms = clock_ms();
    peer_ask(own_server, in_doubt_slots_listed, w, "KVSTASH", "IN-DOUBT", NULL);
}

void
in_doubt_slots_open(struct sentinel *s)
{
    s->node->in_doubt = need(sizeof *s->node->in_doubt);
    s->node->in_doubt->sentinel = s;
}

void
in_doubt_slots_close(struct sentinel *s)
{
    in_doubt_slots_stop(s->node->in_doubt, "");
    free(s->node->in_doubt);
}
