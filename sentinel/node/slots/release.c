/* release.c - see release.h. */
#include "sentinel/node/slots/release.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/need.h"
#include "sentinel/node/slots/drain.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/map_edit.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/node/tasks/tasks.h"
#include "lib/topology/slot_rules.h"

#define LEFT_MS 1000   /* a release that nobody polls for so long is abandoned */
#define WATCH_MS 300   /* between two checks for stuck handovers */
#define UNREAD_MAX 16u /* requests that this node's server has not answered */

struct release {
    struct release *next;
    struct sentinel *sentinel;
    struct slot_set slots;    /* one slot, or all that become unassigned */
    char to[SENTINEL_ID + 1]; /* the target group; this node's group: unassigned */
    enum {
        SERVED, /* the server has yet to pause the slots and count their keys */
        PAUSES, /* KVSTASH RELEASE was sent */
        DRAINS, /* the server has keys, and serves them while they migrate (drain.h) */
        READY,
    } step;
    unsigned unread;  /* answers of the server that are still to come */
    uint64_t epoch;   /* of this primary; a failover ends the pause */
    int64_t asked_ms; /* when a caller last polled */
};

/* ---- the list -------------------------------------------------------------------------------- */

void
release_forget(struct sentinel *s)
{
    const char *own = node_own_group(s);
    for (struct release **place = &s->node->releases, *r; (r = *place);) {
        bool left = r->step != READY && clock_ms() - r->asked_ms > LEFT_MS;
        bool owned = r->epoch == node_epoch_of(s, own) &&
            stored_map_is_owner(&s->node->map, slot_set_next(&r->slots, -1), own);
        if (r->unread > 0 || (!left && owned)) {
            place = &r->next;
            continue;
        }
        *place = r->next;
        free(r);
    }
}

/* The server may have restarted without a map, or may be about to resume the slots. */
void
release_lost(struct sentinel *s)
{
    for (struct release *r = s->node->releases; r; r = r->next) {
        r->unread = 0;
        r->step = r->step == DRAINS ? DRAINS : SERVED;
    }
}

static void
send_keep(struct sentinel *s, const struct slot_set *slots)
{
    for (int slot = -1; (slot = slot_set_next(slots, slot)) >= 0;)
        slot_set_add(&s->node->resumed, (unsigned)slot);
    own_server_send_slots(s, NULL, NULL, "KEEP", slots, NULL);
}

void
release_keep(struct sentinel *s, const struct slot_set *slots)
{
    for (struct release *r = s->node->releases; r; r = r->next)
        if (slot_set_overlaps(&r->slots, slots))
            r->step = SERVED;
    send_keep(s, slots);
}

/* ---- pausing slots --------------------------------------------------------------------------- */

/* The reply is the number of keys in the slots. */
static void
release_answered(void *arg, const struct resp_value *v)
{
    struct release *r = arg;
    struct sentinel *s = r->sentinel;
    bool drops = strcmp(r->to, node_own_group(s)) == 0;
    if (--r->unread > 0 || r->step != PAUSES)
        return;
    if (v->type != RESP_INT) {
        r->step = SERVED; /* ask again: the slots may be in another handover */
    } else if (drops || !slot_must_drain(v->integer)) {
        r->step = READY;
    } else {
        r->step = DRAINS;
        send_keep(s, &r->slots);
    }
    tasks_turn(s); /* a task may be waiting for this */
}

/* NULL: the slots are being released to another group. */
static struct release *
release(struct sentinel *s, const struct slot_set *slots, const char *to)
{
    const struct stored_node *primary = node_primary(s, to);
    struct release *r;
    release_forget(s);
    for (r = s->node->releases; r && memcmp(&r->slots, slots, sizeof *slots) != 0;)
        r = r->next;
    if (!r) {
        r = need(sizeof *r);
        *r = (struct release){.next = s->node->releases, .sentinel = s, .slots = *slots};
        r->epoch = node_epoch_of(s, node_own_group(s));
        snprintf(r->to, sizeof r->to, "%s", to);
        s->node->releases = r;
    }
    if (strcmp(r->to, to) != 0)
        return NULL;
    r->asked_ms = clock_ms();
    if (r->step == SERVED && primary &&
        own_server_send_slots(s, release_answered, r, "RELEASE", slots, primary->id)) {
        r->step = PAUSES;
        r->unread++;
    }
    return r;
}

static struct release *
release_one(struct sentinel *s, int slot, const char *to)
{
    const struct stored_map *r = &s->node->map;
    const char *goes = stored_map_migrates_to(r, slot); /* that node may have keys */
    struct slot_set slots = {{0}};
    slot_set_add(&slots, (unsigned)slot);
    if (!stored_map_is_owner(r, slot, node_own_group(s)) || !node_is_primary(s) ||
        (goes && strcmp(goes, to) != 0))
        return NULL;
    return release(s, &slots, to);
}

/* A pending transaction may raise the fencing counter, after which the server serves the slots
 * again. Other nodes can read the new counter before this one has etcd's answer, and would take a
 * consent for newer than the fencing. */
static bool
is_ready(const struct release *r)
{
    return r->step == READY && !r->sentinel->node->writes;
}

enum request_result
release_slot(struct sentinel *s, int slot, const char *to, const char **why)
{
    struct release *r = release_one(s, slot, to);
    *why = "the node does not own the slot, or is migrating it to another node";
    if (r && r->step == DRAINS) {
        enum request_result result = drain_slot(s, slot, to, why);
        if (result != REQUEST_DONE)
            return result;
        r->step = SERVED; /* pause again, now without keys */
    }
    return !r ? REQUEST_REFUSED : is_ready(r) ? REQUEST_DONE : REQUEST_WAITS;
}

enum request_result
release_empty(struct sentinel *s, int slot, const char *to)
{
    struct release *r = release_one(s, slot, to);
    bool has_keys = r && r->step == DRAINS;
    if (has_keys)
        r->step = SERVED;
    return !r || has_keys ? REQUEST_REFUSED : is_ready(r) ? REQUEST_DONE : REQUEST_WAITS;
}

bool
release_dropped(struct sentinel *s, const struct stored_map *next)
{
    struct slot_set slots;
    stored_map_slots(&s->node->map, node_own_group(s), &slots);
    for (int slot = -1; (slot = slot_set_next(&slots, slot)) >= 0;)
        if (stored_map_owner(next, slot))
            slot_set_remove(&slots, (unsigned)slot);
    if (slot_set_count(&slots) == 0)
        return false;
    const struct release *r = release(s, &slots, node_own_group(s));
    return !r || r->step != READY;
}

/* ---- stuck handovers ------------------------------------------------------------------------- */

/* After the fencing no node can take the slots on the strength of the earlier release. */
static void
fenced(struct sentinel *s, void *arg, const char *wrong)
{
    struct node *n = s->node;
    struct slot_set own;
    (void)arg;
    n->keeps = false;
    stored_map_slots(&n->map, node_own_group(s), &own);
    slot_set_intersect(&n->stuck, &own);
    /* These may be in a newer handover by now, which this fencing does not void. */
    for (int slot = -1; (slot = slot_set_next(&n->resumed, slot)) >= 0;)
        slot_set_remove(&n->stuck, (unsigned)slot);
    if (wrong || slot_set_count(&n->stuck) == 0)
        return; /* a later turn tries again */
    log_notice("%u slots that were being handed over stay on this node: no other node took them",
        slot_set_count(&n->stuck));
    release_keep(s, &n->stuck);
}

/* The reply lists the slots whose handover is stuck, or is empty. */
static void
take_stuck(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct node *n = s->node;
    n->asks_stuck = false;
    if (v->type != RESP_BULK || n->keeps || !slot_set_read(&n->stuck, v->text, v->len))
        return;
    n->keeps = true;
    map_edit_fence(s, fenced, NULL);
}

void
release_turn(struct sentinel *s)
{
    struct node *n = s->node;
    if (!own_server_peer(s) || peer_pending(own_server_peer(s)) > UNREAD_MAX ||
        clock_ms() - n->watched_ms < WATCH_MS)
        return;
    /* One question at a time, unless a reconnection has lost the answer. */
    if (n->keeps || (n->asks_stuck && peer_pending(own_server_peer(s)) > 0))
        return;
    n->asks_stuck = true;
    n->resumed = (struct slot_set){{0}};
    n->watched_ms = clock_ms();
    peer_ask(own_server_peer(s), take_stuck, s, "KVSTASH", "HAND", NULL);
}

/* ---- consent --------------------------------------------------------------------------------- */

/* A consent is valid only if the fencing counter is the same as before the request: the owner's
 * agent may have restarted and resumed the slot. A new primary of that group may serve it too. */
void
consent_begin(const struct sentinel *s, int slot, struct consent *c)
{
    const char *owner = stored_map_owner(&s->node->map, slot);
    *c = (struct consent){.slot = slot,
        .fence = s->node->map.fence,
        .record = owner ? node_record_revision(s, owner) : 0};
    snprintf(c->from, sizeof c->from, "%s", owner ? owner : "");
}

bool
consent_is_valid(const struct sentinel *s, const struct stored_map *r, const struct consent *c)
{
    return !stored_map_owner(r, c->slot) ||
        slot_consent_counts(
            &(struct slot_consent){.same_owner = stored_map_is_owner(r, c->slot, c->from),
                .same_primary = node_record_revision(s, c->from) == c->record,
                .struck = r->fence != c->fence,
                .age_ms = clock_ms() - c->at_ms});
}
