/* in_doubt_slots.c - see in_doubt_slots.h. */
#include "sentinel/node/slots/in_doubt_slots.h"

#include <stdlib.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/need.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/slots/drain.h"

#define ASK_MS 200
#define TIMEOUT_MOST_MS 60000
#define WARN_MS 10000 /* between two warnings */

struct in_doubt_slots {
    int slot;    /* the current or the last one */
    bool drains; /* it is the current one */
    bool asks;   /* an answer of the server is due */
    int64_t asked_ms, warned_ms;
    int64_t began_ms; /* since when slots have been in doubt; 0: none is */
};

void
in_doubt_slots_open(struct sentinel *s)
{
    s->node->in_doubt = need(sizeof *s->node->in_doubt);
}

void
in_doubt_slots_close(struct sentinel *s)
{
    free(s->node->in_doubt);
}

/* NULL: this node does not migrate the slot. */
static const char *
target_of(const struct sentinel *s, int slot)
{
    const struct stored_map *r = &s->node->map;
    return stored_map_is_owner(r, slot, node_own_group(s)) ? stored_map_migrates_to(r, slot) : NULL;
}

static bool
migrates_any(const struct sentinel *s)
{
    const struct stored_map *r = &s->node->map;
    for (unsigned i = 0; i < r->marked; i++)
        if (target_of(s, r->marks[i].slot))
            return true;
    return false;
}

/* The first attempts soon give up on a dead target. Later ones leave time for a large value. */
static int
migrate_timeout_ms(const struct in_doubt_slots *w)
{
    const int64_t ms = DRAIN_TIMEOUT_MS + clock_ms() - w->began_ms;
    return ms < TIMEOUT_MOST_MS ? (int)ms : TIMEOUT_MOST_MS;
}

static void
in_doubt_slots_drain(struct sentinel *s)
{
    struct in_doubt_slots *w = s->node->in_doubt;
    const char *to = target_of(s, w->slot), *why = NULL;
    const enum request_result result = to
        ? drain_marked_slot(s, w->slot, to, migrate_timeout_ms(w), &why)
        : REQUEST_DONE;
    w->drains = result == REQUEST_WAITS;
    if (result != REQUEST_REFUSED || (w->warned_ms && clock_ms() - w->warned_ms < WARN_MS))
        return;
    w->warned_ms = clock_ms();
    log_warning("the move of slot %d was interrupted, so writes to its keys fail until they have "
                "reached the target; %s. Repair that, or run CLUSTER SETSLOT %d STABLE if the "
                "target is lost",
        w->slot, why, w->slot);
}

/* The slots take turns, so that one whose target refuses keys holds up no other. */
static void
in_doubt_slots_answered(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct in_doubt_slots *w = s->node->in_doubt;
    w->asks = false;
    if (v->type != RESP_ARRAY || v->count == 0) {
        w->began_ms = w->warned_ms = 0;
        return;
    }
    w->began_ms = w->began_ms ?: clock_ms();
    size_t next = 0;
    while (next < v->count && v->child[next].integer <= w->slot)
        next++;
    const int64_t slot = v->child[next % v->count].integer;
    w->drains = slot >= 0 && slot < STORED_MAP_SLOTS;
    w->slot = w->drains ? (int)slot : 0;
    if (w->drains)
        in_doubt_slots_drain(s);
}

void
in_doubt_slots_turn(struct sentinel *s)
{
    struct in_doubt_slots *w = s->node->in_doubt;
    struct peer *own_server = own_server_peer(s);
    if (s->node->state != NODE_MEMBER || !s->groups || s->groups->record.in_sync.count == 0 ||
        !node_is_primary(s) || !own_server || !migrates_any(s)) {
        w->drains = false;
        w->began_ms = w->warned_ms = 0;
    } else if (w->drains) {
        in_doubt_slots_drain(s);
    } else if (clock_ms() - w->asked_ms >= ASK_MS &&
        !(w->asks && peer_pending(own_server) > 0)) { /* after a reconnection no answer is due */
        w->asks = true;
        w->asked_ms = clock_ms();
        peer_ask(own_server, in_doubt_slots_answered, s, "KVSTASH", "IN-DOUBT", NULL);
    }
}
