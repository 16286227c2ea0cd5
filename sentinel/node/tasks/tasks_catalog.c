/* tasks_catalog.c - applies a client's change of a search index, or a flush, to the cluster's
 * catalog.
 *
 *     CATALOG digest command    applies the command, in base64, if the catalog has this digest.
 *                               If not, answers OUTDATED once this node's server has caught up
 *     CATALOG 0                 drops all indexes if all shards were flushed no longer than
 *                               cluster-node-timeout ago
 *
 * The agent asks all live servers for their catalog's digest before the change, because an older
 * version must not get an index, and after it, so that the client finds the change on any node.
 *
 * Process: sentinel, as a cluster's node. Crash: the catalog names the task that wrote it last.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/base64.h"
#include "lib/base/clock.h"
#include "lib/resp/definitions.h"
#include "sentinel/need.h"
#include "sentinel/node/catalog.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/node/tasks/tasks_own.h"

/* Both count from the task's start. A silent server delays the task no longer. */
#define CHECK_MS 3000
#define SPREAD_MS 7000

/* One server's reply to KVSTASH CATALOG. */
struct probe {
    struct peer *peer; /* NULL: it is down, or has replied with an error */
    struct endpoint at;
    bool is_own, has_slots;
    bool has_answered;
    uint64_t digest;
    int64_t flushed_ms; /* the time since its last flush; -1: never */
};

struct catalog_change {
    enum { CHANGE_CHECKS, CHANGE_WRITES, CHANGE_SPREADS, CHANGE_ALONE } step;
    uint64_t base;      /* the digest that the server has checked the command against */
    struct buf command; /* empty for a flush */
    char name[CATALOG_TASK_BYTES];
    uint64_t awaited; /* the number of the transaction that it waits for */
    bool has_sent, is_outdated;
    unsigned count;
    struct probe probes[];
};

/* ---- the servers ---- */

static void
lose_probe(void *probe, const char *why)
{
    struct probe *p = probe;
    (void)why;
    peer_close(p->peer);
    p->peer = NULL;
}

static void
take_probe(void *probe, const struct resp_value *v)
{
    struct probe *p = probe;
    p->has_answered = v->type == RESP_ARRAY && v->count >= 2;
    if (p->has_answered) {
        p->digest = (uint64_t)v->child[0].integer;
        p->flushed_ms = v->child[1].integer;
    } else {
        lose_probe(p, NULL);
    }
}

static void
open_probe(struct sentinel *s, const struct stored_node *node, struct probe *p)
{
    const struct stored_node *primary = node_primary(s, node->group);
    p->is_own = strcmp(node->id, s->id) == 0;
    p->has_slots = (!primary || primary == node) &&
        stored_map_count_slots(&s->node->map, node->group) > 0;
    p->flushed_ms = -1;
    p->at = s->node->server;
    if (!p->is_own && (!node->ip[0] || node_is_down(s, node, false)))
        return;
    if (!p->is_own)
        node_endpoint(s, node, &p->at);
    p->peer = node_connect(s, &p->at, p->is_own ? s->settings.tls_server : s->settings.tls_links,
        &(struct peer_callbacks){.lost = lose_probe, .arg = p});
}

static void
ask_probe(struct probe *p)
{
    peer_ask(p->peer, take_probe, p, "KVSTASH", "CATALOG", NULL);
}

/* ---- a node that knows no other ---- */

static void
succeed_change(struct sentinel *s)
{
    if (s->node->catalog->change->is_outdated)
        snprintf(s->node->task->text, TEXT_MAX, "OUTDATED");
    tasks_succeed_now(s);
}

static void
take_lone_reply(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    if (v->type == RESP_ERROR)
        tasks_fail(s, "%s", v->text);
    else if (peer_pending(s->node->catalog->change->probes[0].peer) == 0)
        succeed_change(s);
}

static void
take_lone_definitions(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct catalog_change *change = s->node->catalog->change;
    const struct buf own = {.data = v->text, .len = v->len};
    struct buf next = {0};
    if (change->command.len > 0) {
        change->is_outdated = definitions_digest(own.data, own.len) != change->base;
        definitions_apply(&own, &change->command, &next);
    }
    if (v->type != RESP_BULK || change->is_outdated ||
        catalog_send_changes(s, change->probes[0].peer, &own, &next, take_lone_reply) == 0)
        take_lone_reply(s, v);
    buf_destroy(&next);
}

/* ---- the steps ---- */

static void
begin_change(struct sentinel *s)
{
    const struct task *t = s->node->task;
    const struct stored_map *r = &s->node->map;
    const bool is_alone = s->node->state == NODE_ALONE;
    struct catalog_change *change = need(sizeof *change + (r->count + 1) * sizeof *change->probes);
    s->node->catalog->change = change;
    if (!t->words[1] ||
        (t->words[2] && !base64_decode(t->words[2], strlen(t->words[2]), &change->command))) {
        tasks_fail(s, "ERR The cluster's agent cannot read the change of the search index");
        return;
    }
    change->base = strtoull(t->words[1], NULL, 10);
    /* Ids of tasks repeat after a restart of the server, so the name has the change too. */
    snprintf(change->name, sizeof change->name, "%s %s %jx %jx", s->id, t->id,
        (uintmax_t)change->base,
        (uintmax_t)definitions_digest(change->command.data, change->command.len));
    change->step = is_alone ? CHANGE_ALONE : CHANGE_CHECKS;
    change->awaited = s->node->catalog->sent + 1;
    change->count = is_alone ? 1 : r->count;
    for (unsigned i = 0; i < change->count; i++) {
        struct probe *p = &change->probes[i];
        open_probe(s, is_alone ? &s->node->self : &r->nodes[i], p);
        if (is_alone)
            peer_ask(p->peer, take_lone_definitions, s, "KVSTASH", "CATALOG", "TEXT", NULL);
        else if (p->peer)
            ask_probe(p);
    }
}

static void
check_servers(struct sentinel *s, struct catalog_change *change)
{
    const bool waits = clock_ms() - s->node->task->since_ms < CHECK_MS;
    for (const struct probe *p = change->probes; p < change->probes + change->count; p++) {
        if (p->peer && !p->has_answered && waits)
            return;
        if (change->command.len == 0 && p->has_slots &&
            (p->flushed_ms < 0 || p->flushed_ms > s->node->timeout_ms)) {
            succeed_change(s);
            return;
        }
    }
    change->step = CHANGE_WRITES;
}

/* False: the task has failed. */
static bool
may_grow(struct sentinel *s, size_t bytes)
{
    if (bytes > CATALOG_BYTES_MAX)
        tasks_fail(s, "ERR The definitions of a cluster's indexes are limited to 1 MiB: drop some");
    return bytes <= CATALOG_BYTES_MAX;
}

static void
write_change(struct sentinel *s, struct catalog_change *change)
{
    struct catalog *c = s->node->catalog;
    struct buf next = {0};
    if (!catalog_is_read(s, change->awaited))
        return;
    const bool is_done = strcmp(c->log.task, change->name) == 0 ||
        (change->has_sent && c->written == change->awaited);
    change->is_outdated = !is_done && change->command.len > 0 && c->log.digest != change->base;
    if (is_done || change->is_outdated) {
        change->step = CHANGE_SPREADS;
        c->due_ms = 0;
        return;
    }
    if (change->command.len > 0)
        definitions_apply(&c->log.text, &change->command, &next);
    const struct catalog_edit edit = {.text = &next,
        .change = change->command.len > 0 ? &change->command : NULL,
        .task = change->name};
    if ((next.len <= c->log.text.len || may_grow(s, next.len)) && catalog_write(s, &edit)) {
        change->has_sent = true;
        change->awaited = c->sent;
    }
    buf_destroy(&next);
}

static void
await_servers(struct sentinel *s, struct catalog_change *change)
{
    const struct catalog *c = s->node->catalog;
    bool own_lags = false, others_lag = false;
    catalog_turn(s);
    for (struct probe *p = change->probes; p < change->probes + change->count; p++) {
        if (p->has_answered && p->digest == c->log.digest)
            continue;
        own_lags |= p->is_own;
        others_lag |= p->peer && !change->is_outdated;
        if (p->peer && peer_pending(p->peer) == 0)
            ask_probe(p);
    }
    if ((own_lags || others_lag) && clock_ms() - s->node->task->since_ms < SPREAD_MS)
        return;
    if (own_lags)
        tasks_fail(s,
            "ERR The command has not completed yet: this node lacks a change of the "
            "cluster's search indexes: %s",
            c->refusal[0] ? c->refusal : "see the server's log");
    else
        succeed_change(s);
}

void
tasks_catalog(struct sentinel *s)
{
    struct catalog_change *change = s->node->catalog->change;
    s->node->task->step = STEP_POLLS;
    if (s->node->state == NODE_JOINS)
        return;
    if (!change)
        begin_change(s);
    else if (change->step == CHANGE_CHECKS)
        check_servers(s, change);
    else if (change->step == CHANGE_WRITES)
        write_change(s, change);
    else if (change->step == CHANGE_SPREADS)
        await_servers(s, change);
}

void
tasks_catalog_end(struct sentinel *s)
{
    struct catalog_change *change = s->node->catalog->change;
    if (!change)
        return;
    for (unsigned i = 0; i < change->count; i++)
        peer_close(change->probes[i].peer);
    buf_destroy(&change->command);
    free(change);
    s->node->catalog->change = NULL;
}
