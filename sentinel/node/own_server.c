/* home.c - see home.h. */
#include "sentinel/node/own_server.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/groups/groups.h"
#include "sentinel/lines.h"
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
#define LOOK_MS 500 /* who is down changes without a new roster */
#define STATE_MS 1000
#define REFUSED_MS 1000 /* from a map that was refused to the next */
#define DIGITS 24

struct own_server {
    struct peer *peer;
    int64_t tried_ms, looked_ms, refused_ms, stated_ms;
    uint64_t generation;          /* of the next map */
    uint64_t version, acked, sent; /* the newest; the one that the server has; the one under way */
    char group[SENTINEL_ID + 1];  /* the own one, by the newest map */
    struct buf text, next;        /* the map that it has, empty: none; the one under way */
    uint64_t status_digest;               /* node_signs, as the newest map tells them */
    bool busy;                    /* a map is under way */
    bool fenced, is_fencing; /* since this connection began: see awaits_strike; it is under way */
    bool only_reads;     /* instead of a strike: the newest roster is to be read, and that is enough */
    uint64_t as_primary; /* its group, under this token, by what was known then; 0: it does not; */
    bool again;     /* since then another strike is due, behind the one under way */
    bool has_warned; /* the log was told that it refuses maps */
    bool was_replica;  /* until this process gave it free */
    bool must_flush;   /* as soon as it is free */
    bool waits;     /* it is given free only when its lease is over */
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

/* Another node's data. */
static void
flush_replicated_data(struct own_server *h)
{
    log_notice("the local server is no longer a replica: deleting the replicated data");
    peer_ask(h->peer, NULL, NULL, "FLUSHALL", NULL);
    h->was_replica = h->must_flush = false;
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

/* The log has the first refusal. */
static void
log_in_quietly(void *arg, struct peer *p)
{
    log_in(arg, p, NULL);
}

struct peer *
node_connect(
    struct sentinel *s, const struct endpoint *to, bool tls, const struct peer_callbacks *callbacks)
{
    const char *source = s->settings.source ? s->settings.source : "";
    struct peer *p = peer_open(s->loop, to, source, tls ? tls_any(s) : NULL, callbacks);
    log_in(s->node, p, logged_in);
    peer_keep_login(p, log_in_quietly, s->node);
    return p;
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
    buf_clear(&h->text, SIZE_MAX); /* it may have been started anew, without a map */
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
    h->fenced = !wrong && !h->again; /* else again in a later turn */
    h->again = false;
    if (!wrong)
        send_map(s);
}

/* Under which token does this node lead its group? 0: it does not. */
static uint64_t
primary_token(const struct sentinel *s)
{
    return node_is_primary(s) ? 1 + node_epoch_of(s, stored_map_find(&s->node->map, s->id)->group) : 0;
}

/* The server, or the agent before this one, may have let slots go and not know of it any more. Who was
 * to get them must not enter itself once the server has a map again. The same holds for a replica that
 * begins to lead: the last master may have let slots go, or marked them, and this node's roster may be
 * older. The transaction reads the newest one. So does a master with another token: somebody else may have
 * led in between while this process hung. True: that is not sure yet. */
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
        h->generation = newer + 1; /* of an agent before this one */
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
    /* before it has joined it keeps the map that it has: what this node knew may be old */
    if (!h->peer || h->busy || s->node->state == NODE_JOINS ||
        (h->refused_ms && clock_ms() - h->refused_ms < REFUSED_MS) || awaits_fence(s))
        return;
    do { /* a node may count as dead from one moment to the next */
        h->status_digest = node_status_digest(s);
        write_map(s, &h->next);
    } while (h->status_digest != node_status_digest(s));
    h->sent = h->version;
    if (buf_pending(&h->text) && strcmp(h->text.data, h->next.data) == 0) {
        h->acked = h->sent;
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
        h->stated_ms = 0; /* at once: it has come to another group */
    snprintf(h->group, sizeof h->group, "%s", own ? own->group : "");
    send_map(s);
    return version;
}

/* ---- whose it is ----------------------------------------------------------------------------- */

/* Now it takes orders from its new group, which need not wait for its next regular look. A server of an
 * earlier version does not know LEAVE. */
static void
server_released(void *arg, const struct resp_value *v)
{
    const struct sentinel *s = arg;
    s->node->own_server->waits |= v->type == RESP_ERROR && strstr(v->text, "syntax");
    for (struct group *g = s->groups; g; g = g->next)
        for (struct member *m = NULL; (m = member_next(g, m));)
            watch_request_info(m);
}

/* A server that was another group's, or another cluster's, is given free. It need not wait for the end of its
 * lease once it goes by a map in which this node is not in that group. One without a cluster leads. */
static void
take_state(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct own_server *h = s->node->own_server;
    const struct stored_node *own = stored_map_find(&s->node->map, s->id);
    char group[GROUP_NAME_MAX], etcd[IDENTITY_MAX + 1], digits[DIGITS];
    if (v->type != RESP_BULK || s->node->state == NODE_JOINS || !own)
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
    const char *how = alone || h->waits || h->acked < h->version ? "FREE" : "LEAVE";
    peer_ask(h->peer, server_released, s, "KVSTASH", "ROLE", digits, how, NULL);
    h->was_replica |= alone && strstr(v->text, "role:follower");
    if (h->was_replica && h->must_flush)
        flush_replicated_data(h);
}

/* The text of a large map is long, so it is only made when it says something else. */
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
