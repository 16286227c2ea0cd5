/* own_server.c - see own_server.h. */
#include "sentinel/node/own_server.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/groups/groups.h"
#include "sentinel/lines.h"
#include "sentinel/login.h"
#include "sentinel/need.h"
#include "sentinel/node/slots/migration_abort.h"
#include "sentinel/node/slots/imports.h"
#include "sentinel/node/map_edit.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/node/nodes_conf.h"
#include "sentinel/node/slots/release.h"
#include "sentinel/node/tasks/tasks.h"
#include "sentinel/tls.h"
#include "sentinel/groups/watch.h"
#include "lib/topology/slot_rules.h"

#define CONNECT_MS 300
#define LOOK_MS 500 /* nodes go down without a change of the stored map */
#define STATE_MS 1000
#define REFUSED_MS 1000 /* the delay after the server has rejected a map */
#define DIGITS 24

struct own_server {
    struct peer *peer;
    int64_t tried_ms, looked_ms, refused_ms, stated_ms;
    uint64_t generation;           /* of the next map */
    uint64_t version, acked, sent; /* the newest; the server's; the one in flight */
    int64_t acked_revision;        /* of the stored map in the server's, */
    int64_t sent_revision;         /* and in the one in flight */
    char group[SENTINEL_ID + 1];   /* this node's shard in the newest map */
    struct buf text, next;         /* the server's map (empty: none); the one in flight */
    uint64_t status_digest;        /* node_status_digest when the newest map was made */
    bool busy;                     /* a map is in flight */
    bool fenced, is_fencing;       /* awaits_fence: done for this connection; in progress */
    bool only_reads;               /* it is enough to read the newest map, without fencing */
    uint64_t as_primary;           /* the last result of primary_token; 0: not the primary */
    bool again;                    /* the agent must fence again after the current attempt */
    bool has_warned;               /* the rejection of a map was logged */
    bool was_replica;              /* see own_server_was_replica */
    bool must_flush;               /* flush its data as soon as it is released */
};

struct peer *
own_server_peer(const struct sentinel *s)
{
    return s->node->own_server->peer;
}

uint64_t
own_server_map_version(const struct sentinel *s)
{
    return s->node->own_server->version;
}

bool
own_server_has_map(const struct sentinel *s, uint64_t version)
{
    return s->node->own_server->acked >= version;
}

int64_t
own_server_map_revision(const struct sentinel *s)
{
    return s->node->own_server->acked_revision;
}

/* A server that has taken no map over this connection yet may refuse this one. */
bool
own_server_map_is_sent(const struct sentinel *s, uint64_t version)
{
    const struct own_server *h = s->node->own_server;
    return own_server_has_map(s, version) ||
        (h->peer && h->busy && h->sent >= version && buf_pending(&h->text) && !h->refused_ms);
}

bool
own_server_send_slots(struct sentinel *s, peer_answer *answer, void *arg, const char *what,
    const struct slot_set *slots, const char *word)
{
    struct peer *own_server = own_server_peer(s);
    struct buf text;
    if (!own_server)
        return false;
    buf_init(&text);
    slot_set_write(slots, &text);
    buf_append(&text, "", 1);
    peer_ask(own_server, answer, arg, "KVSTASH", what, buf_head(&text), word, NULL);
    buf_destroy(&text);
    return true;
}

/* Deletes the data that the server replicated from another node. */
static void
flush_replicated_data(struct own_server *h)
{
    log_notice("the local server is no longer a replica: deleting the replicated data");
    peer_ask(h->peer, NULL, NULL, "FLUSHALL", NULL);
    h->was_replica = h->must_flush = false;
}

/* Without a cluster and without slots, the server takes no writes. */
static bool
is_unused(const struct sentinel *s)
{
    return s->node->state == NODE_ALONE && stored_map_count_slots(&s->node->map, s->id) == 0;
}

bool
own_server_was_replica(const struct sentinel *s)
{
    return s->node->own_server->was_replica;
}

void
own_server_flush(struct sentinel *s)
{
    struct own_server *h = s->node->own_server;
    h->must_flush = true;
    if (h->was_replica && h->peer)
        flush_replicated_data(h);
}

/* ---- the connection -------------------------------------------------------------------------- */

static void
logged_in(void *arg, const struct resp_value *v)
{
    (void)arg;
    if (v->type == RESP_ERROR)
        log_warning("cannot authenticate to another process of the cluster: %s; set masterauth and "
                    "masteruser to credentials that all nodes accept",
            v->text);
}

static void
log_in(const struct node *n, struct peer *p, peer_answer *answer)
{
    if (n->password && n->user)
        peer_ask(p, answer, NULL, "AUTH", n->user, n->password, NULL);
    else if (n->password)
        peer_ask(p, answer, NULL, "AUTH", n->password, NULL);
}

/* Does not log a failure, because the first AUTH has done so. */
static void
log_in_quietly(void *arg, struct peer *p)
{
    log_in(arg, p, NULL);
}

struct peer *
node_connect(
    struct sentinel *s, const struct endpoint *to, bool tls, const struct peer_callbacks *callbacks)
{
    struct peer *p = peer_open(
        s->loop, to, s->settings.source ?: "", tls ? tls_any(s) : NULL, callbacks);
    if (endpoint_is_same(to, &s->node->server) && login_send_private(s, p, logged_in, NULL))
        return p;
    log_in(s->node, p, logged_in);
    peer_keep_login(p, log_in_quietly, s->node);
    return p;
}

struct peer *
node_connect_agent(
    struct sentinel *s, const struct endpoint *to, const struct peer_callbacks *callbacks)
{
    return node_connect(s, to, s->settings.tls_port != 0, callbacks);
}

static void
connection_lost(void *arg, const char *why)
{
    struct sentinel *s = arg;
    struct own_server *h = s->node->own_server;
    log_verbose("the local server has closed the connection: %s", why);
    peer_close(h->peer);
    h->peer = NULL;
    h->busy = h->fenced = h->only_reads = false;
    buf_clear(&h->text, SIZE_MAX); /* the server may have restarted without a map */
    release_lost(s);
    migration_abort_lost(s);
}

static void
reconnect(struct sentinel *s)
{
    struct own_server *h = s->node->own_server;
    int64_t now = clock_ms();
    if (h->peer || (h->tried_ms && now - h->tried_ms < CONNECT_MS))
        return;
    h->tried_ms = now;
    h->peer = node_connect(s, &s->node->server, s->settings.tls_server,
        &(struct peer_callbacks){.lost = connection_lost, .arg = s});
    peer_ask(h->peer, NULL, NULL, "CLIENT", "SETNAME", "cluster-agent", NULL);
}

/* ---- the map --------------------------------------------------------------------------------- */

static void send_map(struct sentinel *s);

static void
fenced(struct sentinel *s, void *arg, const char *wrong)
{
    struct own_server *h = s->node->own_server;
    (void)arg;
    h->is_fencing = false;
    h->fenced = !wrong && !h->again; /* else a later turn tries again */
    h->again = false;
    if (!wrong)
        send_map(s);
}

/* Returns 1 plus the token under which this node is its shard's primary; 0 if it is not the
 * primary. */
static uint64_t
primary_token(const struct sentinel *s)
{
    return node_is_primary(s) ? 1 + node_epoch_of(s, stored_map_find(&s->node->map, s->id)->group)
                              : 0;
}

/* Raises the fencing counter if necessary. Returns true while the server must not get a map yet.
 *
 * The server or the previous agent may have released slots and forgotten that. The node that was to
 * get them must not become their owner once the server has a map again. The same holds for a
 * replica that becomes the primary: the last primary may have released or marked slots, and this
 * node's map may be older. The transaction reads the newest map. A primary whose token has changed
 * reads it too: another node may have been the primary while this process hung.
 */
static bool
awaits_fence(struct sentinel *s)
{
    struct own_server *h = s->node->own_server;
    uint64_t as_primary = primary_token(s);
    bool again = as_primary != 0 && h->as_primary != 0 && as_primary != h->as_primary;
    if (again || slot_must_fence(as_primary != 0, h->as_primary != 0)) {
        h->only_reads = again && (h->fenced || h->only_reads);
        h->fenced = false;
        h->again = h->is_fencing;
    }
    h->as_primary = as_primary;
    if (s->node->state != NODE_MEMBER || h->fenced)
        return false;
    if (!h->is_fencing) {
        h->is_fencing = true;
        (h->only_reads ? map_edit_refresh : map_edit_fence)(s, fenced, NULL);
    }
    return !h->fenced;
}

void
own_server_note_fence(struct sentinel *s)
{
    struct own_server *h = s->node->own_server;
    h->fenced = h->peer != NULL;
    h->as_primary = primary_token(s);
}

static void
map_answered(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct own_server *h = s->node->own_server;
    uint64_t newer;
    h->busy = false;
    if (v->type == RESP_ERROR && sscanf(v->text, "STALE %" SCNu64, &newer) == 1) {
        h->generation = newer + 1; /* a previous agent got that far */
        send_map(s);
        return;
    }
    if (v->type == RESP_ERROR) {
        h->refused_ms = clock_ms();
        if (!h->has_warned && strncmp(v->text, "LOADING", 7) != 0)
            log_warning("the local server rejected the cluster map: %s", v->text);
        h->has_warned = true;
        return;
    }
    h->has_warned = false;
    h->refused_ms = 0;
    struct buf had = h->text;
    h->text = h->next;
    h->next = had;
    h->acked = h->sent;
    h->acked_revision = h->sent_revision;
    nodes_conf_save_soon(s);
    if (h->acked < h->version)
        send_map(s);
    tasks_turn(s);
}

static void
write_map(const struct sentinel *s, struct buf *to)
{
    struct stored_map shown = {0};
    buf_clear(to, SIZE_MAX);
    stored_map_copy(&shown, &s->node->map);
    imports_add_marks(s, &shown);
    migration_abort_apply(s, &shown);
    nodes_conf_write(s, &shown, to);
    stored_map_clear(&shown);
    buf_append(to, "", 1);
}

static void
send_map(struct sentinel *s)
{
    struct own_server *h = s->node->own_server;
    char generation[DIGITS];
    /* Until the node has joined, the server keeps its map: the agent's may be outdated. */
    if (!h->peer || h->busy || s->node->state == NODE_JOINS ||
        (h->refused_ms && clock_ms() - h->refused_ms < REFUSED_MS) || awaits_fence(s))
        return;
    do { /* a node's status may change while the text is written */
        h->status_digest = node_status_digest(s);
        write_map(s, &h->next);
    } while (h->status_digest != node_status_digest(s));
    h->sent = h->version;
    h->sent_revision = s->node->map.revision;
    if (buf_pending(&h->text) && strcmp(h->text.data, h->next.data) == 0) {
        h->acked = h->sent;
        h->acked_revision = h->sent_revision;
        return;
    }
    h->busy = true;
    snprintf(generation, sizeof generation, "%" PRIu64, h->generation++);
    peer_ask(h->peer, map_answered, s, "KVSTASH", "MAP", generation, h->next.data, NULL);
}

uint64_t
own_server_update_map(struct sentinel *s)
{
    struct own_server *h = s->node->own_server;
    const struct stored_node *own = stored_map_find(&s->node->map, s->id);
    uint64_t version = ++h->version;
    release_forget(s);
    if (!own || strcmp(own->group, h->group) != 0)
        h->stated_ms = 0; /* it is in another shard now: check the server at once */
    snprintf(h->group, sizeof h->group, "%s", own ? own->group : "");
    h->was_replica = h->was_replica && is_unused(s);
    send_map(s);
    return version;
}

/* ---- releasing the server from a former shard ------------------------------------------------ */

/* The server now accepts a role in its new shard, so the agent polls that shard's servers at once. */
static void
server_released(void *arg, const struct resp_value *v)
{
    const struct sentinel *s = arg;
    (void)v;
    for (struct group *g = s->groups; g; g = g->next)
        for (struct member *m = NULL; (m = member_next(g, m));)
            watch_request_info(m);
}

/* Releases a server that still belongs to another shard or cluster. It need not wait for the end of
 * its lease once it uses a map in which this node is not in that shard. A server without a cluster
 * becomes a primary. */
static void
take_state(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct own_server *h = s->node->own_server;
    const struct stored_node *own = stored_map_find(&s->node->map, s->id);
    char group[GROUP_NAME_MAX], etcd[IDENTITY_MAX + 1], digits[DIGITS];
    /* The agent of a node that leaves restarts, and would forget that this was a replica. */
    if (v->type != RESP_BULK || s->node->state == NODE_JOINS || s->node->leaves_ms || !own)
        return;
    lines_copy(v->text, "group", group, sizeof group);
    lines_copy(v->text, "engine", etcd, sizeof etcd);
    bool alone = s->node->state == NODE_ALONE, as_primary = strstr(v->text, "role:leader");
    bool managed = lines_number(v->text, "managed") != 0, has_group = managed && group[0];
    uint64_t token = lines_number(v->text, "token");
    if (alone ? as_primary && !managed && !etcd[0] : !has_group || strcmp(group, own->group) == 0) {
        h->must_flush = false;
        return;
    }
    snprintf(digits, sizeof digits, "%" PRIu64, token + (alone && !as_primary) + (token == 0));
    if (alone && !as_primary) {
        peer_ask(h->peer, NULL, NULL, "KVSTASH", "ROLE", digits, "HOLD", NULL);
        peer_ask(h->peer, NULL, NULL, "KVSTASH", "ROLE", digits, "LEAD", NULL);
    }
    const char *how = alone || h->acked < h->version ? "FREE" : "LEAVE";
    peer_ask(h->peer, server_released, s, "KVSTASH", "ROLE", digits, how, NULL);
    h->was_replica |= is_unused(s) && strstr(v->text, "role:follower");
    if (h->was_replica && h->must_flush)
        flush_replicated_data(h);
}

/* The text of a large map is long, so the agent builds it only when the status of a node has
 * changed. */
static void
check_status(struct sentinel *s)
{
    struct own_server *h = s->node->own_server;
    if (clock_ms() - h->looked_ms <= LOOK_MS)
        return;
    h->looked_ms = clock_ms();
    if (node_status_digest(s) != h->status_digest)
        own_server_update_map(s);
}

void
own_server_turn(struct sentinel *s)
{
    struct own_server *h = s->node->own_server;
    int64_t now = clock_ms();
    reconnect(s);
    check_status(s);
    if (h->acked < h->version || !buf_pending(&h->text))
        send_map(s);
    if (h->peer && now - h->stated_ms > STATE_MS) {
        h->stated_ms = now;
        peer_ask(h->peer, take_state, s, "KVSTASH", "STATE", NULL);
    }
}

void
own_server_open(struct sentinel *s)
{
    struct own_server *h = s->node->own_server = need(sizeof *h);
    h->generation = h->version = 1;
    buf_init(&h->text);
    buf_init(&h->next);
}

void
own_server_close(struct sentinel *s)
{
    struct own_server *h = s->node->own_server;
    peer_close(h->peer);
    buf_destroy(&h->text);
    buf_destroy(&h->next);
    free(h);
}
