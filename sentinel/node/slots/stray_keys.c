/* stray_keys.c - see stray_keys.h. */
#include "sentinel/node/slots/stray_keys.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/kept.h"
#include "lib/base/log/log.h"
#include "sentinel/need.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/slots/imports.h"
#include "sentinel/node/node_primaries.h"

#define COUNT_MS 1000

struct stray_keys {
    bool asks;
    bool is_known;                /* the server answered the last count */
    int64_t asked_ms, counted_ms; /* when the last count began, and the last finished one */
    int64_t keys;                 /* -1: not counted yet */
    bool was_restoring;
    struct slot_set slots;
};

static void
end_count(struct sentinel *s, const struct resp_value *answer)
{
    struct stray_keys *x = s->node->strays;
    x->asks = false;
    x->is_known = answer->type == RESP_ARRAY;
    x->counted_ms = x->asked_ms;
}

/* [keys, their slots]. */
static void
take_strays(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct stray_keys *x = s->node->strays;
    bool found = v->type == RESP_ARRAY && v->count == 2 && v->child[0].type == RESP_INT &&
        v->child[1].type == RESP_BULK &&
        slot_set_read(&x->slots, v->child[1].text, v->child[1].len);
    bool is_restoring = access(KEPT_RESTORED_KEYS, F_OK) == 0;
    bool is_news = found && v->child[0].integer > (x->was_restoring && !is_restoring ? 0 : x->keys);
    x->was_restoring = is_restoring;
    if (is_news && is_restoring)
        log_notice("moving %" PRId64 " stray keys to the nodes that now serve their slots",
            v->child[0].integer);
    else if (is_news)
        log_warning("clients cannot reach %" PRId64 " keys on this node, because other nodes serve "
                    "their slots; its data may be older than a migration. If the keys are "
                    "outdated, delete them with KVSTASH CLEAR (docs/cluster.md). If they are the "
                    "only copy, move them to those nodes: " STRAY_KEYS_REMEDY,
            v->child[0].integer);
    x->keys = found ? v->child[0].integer : 0;
    if (!found)
        x->slots = (struct slot_set){{0}};
    end_count(s, v);
}

/* [last client that filled slots, keys in other nodes' slots]. Mostly there are none, and the walk
 * over all slots is saved. */
static void
take_foreign(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    const struct stored_map *r = &s->node->map;
    const char *own = node_own_group(s);
    struct slot_set suspect = {{0}};
    bool any = v->type == RESP_ARRAY && v->count == 2 && v->child[1].integer > 0;
    if (!any && s->node->strays->keys == 0) {
        end_count(s, v);
        return;
    }
    for (int slot = 0; slot < STORED_MAP_SLOTS; slot++)
        if (!stored_map_is_owner(r, slot, own) && !stored_map_has_leftover(r, own, slot) &&
            !imports_from(s, slot))
            slot_set_add(&suspect, (unsigned)slot);
    own_server_send_slots(s, take_strays, s, "STRAYS", &suspect, NULL);
}

bool
stray_keys_are_counted(struct sentinel *s, int64_t since_ms)
{
    struct stray_keys *x = s->node->strays;
    struct peer *own_server = own_server_peer(s);
    if (x->counted_ms >= since_ms)
        return true;
    /* after a reconnection no answer is due, whatever `asks` says */
    if (own_server && own_server_has_map(s, own_server_map_version(s)) &&
        !(x->asks && peer_pending(own_server) > 0)) {
        x->asks = true;
        x->asked_ms = clock_ms();
        peer_ask(own_server, take_foreign, s, "KVSTASH", "CLEAR", NULL);
    }
    return false;
}

const struct slot_set *
stray_keys_slots(const struct sentinel *s)
{
    return s->node->strays->is_known ? &s->node->strays->slots : NULL;
}

bool
stray_keys_are_in(const struct sentinel *s, const struct slot_set *slots)
{
    const struct stray_keys *x = s->node->strays;
    return x->keys > 0 && slot_set_overlaps(&x->slots, slots);
}

void
stray_keys_turn(struct sentinel *s)
{
    if (s->node->state == NODE_MEMBER && node_is_primary(s))
        stray_keys_are_counted(s, clock_ms() - COUNT_MS);
}

void
stray_keys_open(struct sentinel *s)
{
    s->node->strays = need(sizeof *s->node->strays);
    s->node->strays->keys = -1;
}

void
stray_keys_close(struct sentinel *s)
{
    free(s->node->strays);
}
