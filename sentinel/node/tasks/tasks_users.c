/* tasks_users.c - applies a client's ACL change to the whole cluster (acl-replicate, acl_sync.h).
 *
 *     USERS version [change]    applies the change, in base64, if the list has this version.
 *                               If not, answers OUTDATED once this node's server has caught up
 *
 * The answer waits until all live servers with the setting have the list in force and in their
 * files, so that the client finds the change on any node. A node that knows no other has no etcd,
 * and changes its server's list.
 *
 * Process: sentinel, as a cluster's node. Crash: the next agent finds another version, so the
 * server runs the command again.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/base64.h"
#include "lib/base/clock.h"
#include "lib/resp/user_list.h"
#include "sentinel/need.h"
#include "sentinel/node/acl_sync.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/node/tasks/tasks_own.h"

#define SPREAD_MS 7000 /* from the task's beginning; a silent server delays it for no longer */

/* One server that is to get the list. */
struct users_probe {
    struct peer *peer; /* NULL: it is down, or lacks the setting */
    uint64_t filed;    /* the version that it has saved in its file */
};

struct users_change {
    uint64_t base; /* the version that the server has run the command on */
    struct buf change;
    uint64_t version; /* of the result */
    uint64_t sent;    /* the transaction that writes it; 0: none */
    bool is_written;
    unsigned count;
    struct users_probe probes[]; /* this node's server first */
};

/* ---- the servers ---- */

static void
users_lose_probe(void *probe, const char *why)
{
    struct users_probe *p = probe;
    (void)why;
    peer_close(p->peer);
    p->peer = NULL;
}

static void
users_take_probe(void *probe, const struct resp_value *v)
{
    struct users_probe *p = probe;
    if (v->type != RESP_ARRAY || v->count < 2)
        users_lose_probe(p, NULL);
    else if (v->child[1].integer != 0)
        p->filed = (uint64_t)v->child[0].integer;
}

static void
users_open_probe(struct sentinel *s, struct users_probe *p, const struct endpoint *at, bool tls)
{
    const struct peer_callbacks callbacks = {.lost = users_lose_probe, .arg = p};
    p->peer = node_connect(s, at, tls, &callbacks);
}

static void
users_open_probes(struct sentinel *s, struct users_change *change)
{
    const struct stored_map *r = &s->node->map;
    users_open_probe(s, &change->probes[change->count++], &s->node->server, s->settings.tls_server);
    for (const struct stored_node *n = r->nodes; n < r->nodes + r->count; n++) {
        struct endpoint at;
        if (strcmp(n->id, s->id) == 0 || !n->ip[0] || node_is_down(s, n, false))
            continue;
        node_endpoint(s, n, &at);
        users_open_probe(s, &change->probes[change->count++], &at, s->settings.tls_links);
    }
}

static void
users_await_servers(struct sentinel *s, struct users_change *change)
{
    bool some_lag = false;
    for (struct users_probe *p = change->probes; p < change->probes + change->count; p++) {
        if (!p->peer || p->filed >= change->version)
            continue;
        some_lag = true;
        if (peer_pending(p->peer) == 0)
            peer_ask(p->peer, users_take_probe, p, "KVSTASH", "USERS", NULL);
    }
    if (some_lag && clock_ms() - s->node->task->since_ms < SPREAD_MS)
        return;
    if (change->probes[0].filed >= change->version)
        tasks_succeed_now(s);
    else
        tasks_fail(s, "ERR The command has not completed yet: this node lacks the changed users");
}

/* ---- the list ---- */

static void
users_answer_outdated(struct sentinel *s)
{
    snprintf(s->node->task->text, TEXT_MAX, "OUTDATED");
    tasks_succeed_now(s);
}

/* False: the task has failed. */
static bool
users_make_next(struct sentinel *s, struct user_text list, struct buf *next)
{
    struct users_change *change = s->node->acl_sync->change;
    user_list_apply(
        list, user_text_of(&change->change), user_list_next_version(change->base), next);
    if (!buf_failed(next) && user_list_check(user_text_of(next), &change->version))
        return true;
    tasks_fail(s, "ERR The cluster's agent cannot apply the change of the users");
    return false;
}

static void
users_change_alone(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct users_change *change = s->node->acl_sync->change;
    const struct user_text list = {v->text, v->len};
    struct buf next = {0};
    uint64_t version;
    if (v->type != RESP_BULK || !user_list_check(list, &version)) {
        tasks_fail(s, "%s", v->type == RESP_ERROR ? v->text : "ERR The server has sent no users");
    } else if (version != change->base) {
        users_answer_outdated(s);
    } else if (users_make_next(s, list, &next)) {
        const char *const words[] = {"KVSTASH", "USERS", "TAKE", next.data};
        peer_ask_words(change->probes[0].peer, users_take_probe, &change->probes[0], 4, words,
            (size_t[]){7, 5, 4, next.len});
        change->is_written = true;
    }
    buf_destroy(&next);
}

static void
users_write_change(struct sentinel *s, struct users_change *change)
{
    struct acl_sync *a = s->node->acl_sync;
    struct buf next = {0};
    change->is_written = change->sent != 0 && a->done == change->sent;
    if (change->is_written || a->is_busy || a->version == 0)
        return;
    if (a->version != change->base) {
        if (a->server_version == a->version)
            users_answer_outdated(s);
    } else if (change->change.len == 0) { /* etcd still has to confirm that the list is current */
        change->version = a->version;
        change->sent = acl_sync_write(s, NULL) ? a->sent : 0;
    } else if (users_make_next(s, user_text_of(&a->list), &next)) {
        change->sent = acl_sync_write(s, &next) ? a->sent : 0;
    }
    buf_destroy(&next);
}

static void
users_begin_change(struct sentinel *s)
{
    char *const *words = s->node->task->words;
    struct users_change *change = need(
        sizeof *change + (s->node->map.count + 1) * sizeof *change->probes);
    s->node->acl_sync->change = change;
    if (!words[1] || (words[2] && !base64_decode(words[2], strlen(words[2]), &change->change))) {
        tasks_fail(s, "ERR The cluster's agent cannot read the change of the users");
        return;
    }
    change->base = strtoull(words[1], NULL, 10);
    users_open_probes(s, change);
    if (s->node->state == NODE_ALONE)
        peer_ask(change->probes[0].peer, users_change_alone, s, "KVSTASH", "USERS", "LIST", NULL);
}

void
tasks_users(struct sentinel *s)
{
    struct users_change *change = s->node->acl_sync->change;
    s->node->task->step = STEP_POLLS;
    if (s->node->state == NODE_JOINS)
        return;
    acl_sync_turn(s);
    if (!change)
        users_begin_change(s);
    else if (change->is_written)
        users_await_servers(s, change);
    else if (s->node->state == NODE_MEMBER)
        users_write_change(s, change);
}

void
tasks_users_end(struct sentinel *s)
{
    struct users_change *change = s->node->acl_sync->change;
    if (!change)
        return;
    for (unsigned i = 0; i < change->count; i++)
        peer_close(change->probes[i].peer);
    buf_destroy(&change->change);
    free(change);
    s->node->acl_sync->change = NULL;
}
