/* moves_export.c - see moves_export.h. */
#include "sentinel/node/slots/moves_export.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/groups/groups.h"
#include "sentinel/node/peer_links.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/need.h"

#define KEPT 32u       /* moves that have ended */
#define SILENT_MS 8000 /* the target reports several times a second */

struct leaving {
    struct moves_status status; /* must be first: moves_export_next casts it */
    struct leaving *next;       /* an older one */
    int64_t heard_ms;           /* monotonic */
    bool asked;                 /* the current task has requested it */
    bool waits;                 /* the target has not answered yet */
    bool cancels;               /* it is to be cancelled */
};

struct moves_export {
    struct sentinel *sentinel;
    struct leaving *first; /* the newest */
};

struct moves_export *
moves_export_open(struct sentinel *s)
{
    struct moves_export *a = need(sizeof *a);
    a->sentinel = s;
    return a;
}

void
moves_export_close(struct moves_export *a)
{
    for (struct leaving *l = a->first, *next; l; l = next) {
        next = l->next;
        free(l);
    }
    free(a);
}

const struct moves_status *
moves_export_next(const struct moves_export *a, const struct moves_status *f)
{
    const struct leaving *l = f ? ((const struct leaving *)f)->next : a->first;
    return l ? &l->status : NULL;
}

static void
forget_old(struct moves_export *a)
{
    unsigned n = 0;
    for (struct leaving **place = &a->first, *l; (l = *place);) {
        n += moves_is_over(&l->status);
        if (n <= KEPT || !moves_is_over(&l->status) || l->asked) {
            place = &l->next;
            continue;
        }
        *place = l->next;
        free(l);
    }
}

static struct leaving *
add(struct moves_export *a, const struct moves_status *f)
{
    struct leaving *l = need(sizeof *l);
    *l = (struct leaving){.status = *f, .next = a->first, .heard_ms = clock_ms()};
    a->first = l;
    forget_old(a);
    return l;
}

static void
fail(struct leaving *l, const char *why)
{
    moves_set_error(&l->status, "%s", why);
    moves_set_state(&l->status, MOVES_FAILED);
    l->waits = false;
}

/* ---- the target's reports -------------------------------------------------------------------- */

/* NULL: the line is invalid. */
static struct leaving *
take_line(struct moves_export *a, const char *line)
{
    struct moves_status f;
    struct leaving *l = a->first;
    if (!moves_read(&f, line))
        return NULL;
    while (l && strcmp(l->status.id, f.id) != 0)
        l = l->next;
    if (!l)
        l = add(a, &f);
    l->status = f;
    l->status.heard_ms = clock_wall_ms();
    l->heard_ms = clock_ms();
    l->waits = false;
    l->cancels &= f.state < MOVES_COMMITS; /* else it is too late */
    return l;
}

bool
moves_export_take_status(struct moves_export *a, const char *line, char text[MOVES_ANSWER])
{
    const struct leaving *l = take_line(a, line);
    if (l)
        snprintf(text, MOVES_ANSWER, "%s %s", l->status.id,
            l->cancels ? "cancel" : moves_state_name(l->status.state));
    return l != NULL;
}

/* An error does not name its move, so all unanswered moves fail. */
static void
answered(void *arg, const struct resp_value *v)
{
    struct moves_export *a = arg;
    if (v->type == RESP_BULK && take_line(a, v->text))
        return;
    for (struct leaving *l = a->first; l; l = l->next)
        if (l->waits)
            fail(l,
                v->type == RESP_ERROR
                    ? v->text
                    : "the other node does not support this kind of slot migration");
}

/* ---- clients' requests ----------------------------------------------------------------------- */

/* The next node of the task, and the slots that it is to take. */
static char *const *
read_group(char *const *words, struct moves_status *f)
{
    int slot, last;
    snprintf(f->dest, sizeof f->dest, "%s", *words++);
    f->slots = (struct slot_set){{0}};
    for (; *words && stored_map_read_range(*words, &slot, &last); words++)
        for (; slot <= last; slot++)
            slot_set_add(&f->slots, (unsigned)slot);
    return words;
}

static bool
leaves(const struct moves_export *a, unsigned slot)
{
    for (const struct leaving *l = a->first; l; l = l->next)
        if (!moves_is_over(&l->status) && slot_set_has(&l->status.slots, slot))
            return true;
    return false;
}

/* False: `why` is the error reply, in Valkey's words where it has the same case. */
static bool
check_export(const struct moves_export *a, const struct moves_status *f, char *why, size_t size)
{
    const struct sentinel *s = a->sentinel;
    const struct stored_map *r = &s->node->map;
    const struct stored_node *to = stored_map_find(r, f->dest);
    why[0] = '\0';
    if (!node_is_primary(s))
        snprintf(why, size, "ERR Slot migration can only be used on primary nodes.");
    else if (!to || node_primary(s, to->group) != to)
        snprintf(why, size, "ERR Target node is not a master");
    for (int slot = -1; !why[0] && (slot = slot_set_next(&f->slots, slot)) >= 0;) {
        if (!stored_map_is_owner(r, slot, node_own_group(s)))
            snprintf(why, size, "ERR Slots are not served by this node.");
        else if (leaves(a, (unsigned)slot))
            snprintf(why, size, "ERR I am already migrating slot %d.", slot);
    }
    return !why[0];
}

static void
send_take(struct moves_export *a, struct moves_status *f)
{
    struct sentinel *s = a->sentinel;
    struct buf slots;
    sentinel_make_id(f->id);
    memcpy(f->source, s->id, sizeof f->source);
    f->created_ms = clock_wall_ms();
    moves_set_state(f, MOVES_WAITS);
    struct leaving *l = add(a, f);
    l->asked = l->waits = true;
    buf_init(&slots);
    slot_set_write(&f->slots, &slots);
    buf_append(&slots, "", 1);
    peer_ask(peer_links_get(s, stored_map_find(&s->node->map, f->dest)), answered, a, "SENTINEL",
        "NODE", "TAKE", f->id, s->id, buf_head(&slots), NULL);
    buf_destroy(&slots);
}

bool
moves_export_ask(struct moves_export *a, char *const *words, char *why, size_t size)
{
    struct moves_status f = {0};
    for (char *const *at = words; *at;) {
        at = read_group(at, &f);
        if (!check_export(a, &f, why, size))
            return false;
    }
    while (*words) {
        words = read_group(words, &f);
        send_take(a, &f);
    }
    return true;
}

bool
moves_export_answered(struct moves_export *a, char *why, size_t size)
{
    why[0] = '\0';
    for (const struct leaving *l = a->first; l; l = l->next) {
        if (l->waits)
            return false;
        if (l->asked && l->status.state == MOVES_FAILED)
            snprintf(why, size, "ERR Node %s: %s", l->status.dest, l->status.why);
    }
    for (struct leaving *l = a->first; l; l = l->next) {
        l->cancels |= l->asked && why[0]; /* also one that its target may have accepted after all */
        l->asked = false;
    }
    return true;
}

unsigned
moves_export_cancel(struct moves_export *a, const char *id)
{
    unsigned n = 0;
    for (struct leaving *l = a->first; l; l = l->next) {
        if (moves_is_over(&l->status) || (id && strcmp(l->status.id, id) != 0))
            continue;
        l->cancels = true;
        n++;
    }
    return n;
}

bool
moves_export_cancels(const struct moves_export *a)
{
    for (const struct leaving *l = a->first; l; l = l->next)
        if (l->cancels && !moves_is_over(&l->status))
            return true;
    return false;
}

/* ---- turns ----------------------------------------------------------------------------------- */

void
moves_export_turn(struct moves_export *a)
{
    for (struct leaving *l = a->first; l; l = l->next) {
        if (moves_is_over(&l->status) || clock_ms() - l->heard_ms <= SILENT_MS)
            continue;
        fail(l, "the target node stopped reporting progress");
        log_warning("migrating slots to %.8s appears to have failed, so they stay here: %s",
            l->status.dest, l->status.why);
    }
}
