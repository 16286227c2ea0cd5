/* drain.c - see drain.h. */
#include "sentinel/node/slots/drain.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/need.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/map_edit.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/node/peer_links.h"

#define KEYS 100          /* in one MIGRATE */
#define MIGRATE_MS "2000" /* MIGRATE's time-out */
#define LEFT_MS 1000      /* a drain that nobody polls for so long is abandoned */
#define DIGITS 16

enum step { IDLE, MARKS, AWAITS_MAP, MOVES, DONE, FAILED };

struct drain {
    struct sentinel *sentinel;
    struct peer *peer; /* to this node's server; NULL: none */
    enum step step;
    int slot;
    char to[SENTINEL_ID + 1];
    uint64_t version; /* of the map that has the mark */
    int64_t revision; /* the same in etcd */
    int64_t asked_ms; /* when a caller last polled */
    unsigned moved;   /* keys that were migrated */
    unsigned going;   /* keys in the pending MIGRATE */
    char why[160];
};

void
drain_open(struct sentinel *s)
{
    s->node->drain = need(sizeof *s->node->drain);
    s->node->drain->sentinel = s;
}

void
drain_close(struct sentinel *s)
{
    peer_close(s->node->drain->peer);
    free(s->node->drain);
}

static void
drain_end(struct drain *d, enum step step, const char *why)
{
    snprintf(d->why, sizeof d->why, "cannot migrate the slot's keys: %s",
        why); /* first, because `why` may point into the peer */
    peer_close(d->peer);
    d->peer = NULL;
    d->step = step;
    if (step == DONE && d->moved > 0)
        log_notice("handing over slot %d: its remaining %u keys were migrated to the new owner",
            d->slot, d->moved);
}

/* ---- 2. the keys ----------------------------------------------------------------------------- */

static void ask_keys(struct drain *d);

static void
drain_lost(void *arg, const char *why)
{
    drain_end(arg, FAILED, why);
}

static void
moved(void *arg, const struct resp_value *v)
{
    struct drain *d = arg;
    if (v->type != RESP_ERROR) {
        d->moved += d->going;
        ask_keys(d);
    } else {
        /* The target's agent may not know the mark yet; then the next turn tries again. */
        drain_end(d, strstr(v->text, "MOVED ") ? AWAITS_MAP : FAILED, v->text);
    }
}

void
drain_send_migrate(const struct sentinel *s, struct peer *own, peer_answer *answer, void *arg,
    const struct drain_migrate *m)
{
    const struct node *n = s->node;
    const struct stored_node *to = m->to;
    const bool tls = to->tls_port && (s->settings.tls_links || !to->port);
    char port[DIGITS];
    snprintf(port, sizeof port, "%d", tls ? to->tls_port : to->port);
    const char *const options[] = {"MIGRATE", to->ip, port, "", "0", m->timeout_ms, "REPLACE",
        !n->password  ? NULL
            : n->user ? "AUTH2"
                      : "AUTH",
        n->password ? n->user : NULL, n->password, "KEYS"};
    const size_t option_count = sizeof options / sizeof *options;
    const char **words = need((option_count + m->keys->count) * sizeof *words);
    size_t *len = need((option_count + m->keys->count) * sizeof *len), count = 0;
    for (size_t i = 0; i < option_count; i++) {
        if (!options[i])
            continue;
        words[count] = options[i];
        len[count++] = strlen(options[i]);
    }
    for (size_t i = 0; i < m->keys->count; i++) {
        words[count] = m->keys->child[i].text;
        len[count++] = m->keys->child[i].len;
    }
    peer_ask_words(own, answer, arg, (unsigned)count, words, len);
    free(len);
    free(words);
}

static void
migrate(struct drain *d, const struct stored_node *to, const struct resp_value *keys)
{
    d->going = (unsigned)keys->count;
    drain_send_migrate(d->sentinel, d->peer, moved, d,
        &(struct drain_migrate){.to = to, .keys = keys, .timeout_ms = MIGRATE_MS});
}

static void
listed(void *arg, const struct resp_value *v)
{
    struct drain *d = arg;
    const struct stored_node *to = node_primary(d->sentinel, d->to);
    if (v->type != RESP_ARRAY || !to)
        drain_end(d, FAILED, v->type == RESP_ERROR ? v->text : "the target primary is gone");
    else if (v->count == 0)
        drain_end(d, DONE, "");
    else
        migrate(d, to, v);
}

static void
ask_keys(struct drain *d)
{
    char slot[DIGITS], most[DIGITS];
    snprintf(slot, sizeof slot, "%d", d->slot);
    /* One key goes first, so that a refusal leaves all keys here. */
    snprintf(most, sizeof most, "%d", d->moved > 0 ? KEYS : 1);
    peer_ask(d->peer, listed, d, "CLUSTER", "GETKEYSINSLOT", slot, most, NULL);
}

/* ---- 1. the mark ----------------------------------------------------------------------------- */

static const char *
mark(struct sentinel *s, struct stored_map *r, void *arg)
{
    struct drain *d = arg;
    const char *to = stored_map_migrates_to(r, d->slot);
    if (!stored_map_is_owner(r, d->slot, node_group_in(s, r)) || !node_is_primary(s))
        return "the slot has another owner now";
    if (to && strcmp(to, d->to) != 0) /* that node may have keys */
        return "the slot is migrating to another node: run CLUSTER SETSLOT STABLE first";
    if (!to)
        stored_map_open_slot(r, d->slot, d->to);
    return NULL;
}

static void
marked(struct sentinel *s, void *arg, const char *wrong)
{
    struct drain *d = arg;
    d->step = AWAITS_MAP;
    d->version = own_server_map_version(s);
    d->revision = s->node->map.revision;
    if (wrong)
        drain_end(d, FAILED, wrong);
}

static void
drain_begin(struct sentinel *s, struct drain *d, int slot, const char *to)
{
    d->slot = slot;
    snprintf(d->to, sizeof d->to, "%s", to);
    d->moved = 0;
    d->step = MARKS;
    map_edit_guarded(s, node_own_group(s), mark, marked, d);
}

/* ---- the entry point ------------------------------------------------------------------------- */

enum request_result
drain_slot(struct sentinel *s, int slot, const char *to, const char **why)
{
    struct drain *d = s->node->drain;
    bool other = d->step != IDLE && (d->slot != slot || strcmp(d->to, to) != 0);
    if (other && (d->step == MARKS || clock_ms() - d->asked_ms <= LEFT_MS))
        return REQUEST_WAITS;
    if (other)
        drain_end(d, IDLE, "");
    d->asked_ms = clock_ms();
    /* SETSLOT STABLE may have removed the mark, and the target accepts no key without it. */
    if (d->step == IDLE || (d->step == AWAITS_MAP && !stored_map_migrates_to(&s->node->map, slot)))
        drain_begin(s, d, slot, to);
    if (d->step == AWAITS_MAP && own_server_has_map(s, d->version) &&
        !peer_links_await_replicas(s, d->revision)) {
        d->step = MOVES;
        d->peer = node_connect(s, &s->node->server, s->settings.tls_server,
            &(struct peer_callbacks){.lost = drain_lost, .arg = d});
        ask_keys(d);
    }
    if (d->step != DONE && d->step != FAILED)
        return REQUEST_WAITS;
    enum request_result result = d->step == DONE ? REQUEST_DONE : REQUEST_REFUSED;
    *why = d->why;
    d->step = IDLE;
    return result;
}
