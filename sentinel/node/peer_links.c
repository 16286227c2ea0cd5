/* peer_links.c - see peer_links.h. */
#include "sentinel/node/peer_links.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/map_edit.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/need.h"

#define KEPT_MS 60000        /* then an idle connection is closed */
#define READ_MS 50           /* between two reads of the map, however many notices come */
#define LAG_MS 1000          /* of the wait for a replica that takes no new map */
#define UNREAD_MAX 10000u    /* messages that a node has not answered */
#define MAP_BYTES_MAX 16384u /* the largest map that is sent: about 60 nodes */

struct peer_link {
    struct peer_link *next;
    char id[SENTINEL_ID + 1];
    struct peer *peer; /* NULL: disconnected; answered_ms stays valid */
    int64_t used_ms;
    int64_t answered_ms; /* the last reply to PING; 0: none */
    int64_t knows;       /* the last reply to KNOWS */
    int64_t lags_ms;     /* since when a newer one is due; 0: it is not */
    bool asks;           /* KNOWS is on its way */
};

/* ---- sending --------------------------------------------------------------------------------- */

static void
link_lost(void *arg, const char *why)
{
    struct peer_link *l = arg;
    (void)why;
    peer_close(l->peer);
    l->peer = NULL;
    l->asks = false;
}

static struct peer_link *
link_to(struct sentinel *s, const struct stored_node *to)
{
    struct peer_link *l = s->node->links;
    struct endpoint at;
    while (l && strcmp(l->id, to->id) != 0)
        l = l->next;
    if (!l) {
        l = need(sizeof *l);
        memcpy(l->id, to->id, sizeof l->id);
        l->next = s->node->links;
        s->node->links = l;
    }
    l->used_ms = clock_ms();
    endpoint_set(&at, to->ip, to->bus, false);
    if (!l->peer)
        l->peer = node_connect_agent(s, &at, &(struct peer_callbacks){.lost = link_lost, .arg = l});
    return l;
}

struct peer *
peer_links_get(struct sentinel *s, const struct stored_node *to)
{
    return link_to(s, to)->peer;
}

static bool
is_reachable(const struct sentinel *s, const struct stored_node *to)
{
    return strcmp(to->id, s->id) != 0 && to->ip[0] && !node_is_down(s, to, true);
}

void
peer_links_broadcast(struct sentinel *s, unsigned n, const char *const words[], const size_t len[])
{
    const struct stored_map *r = &s->node->map;
    for (unsigned i = 0; i < r->count; i++) {
        const struct stored_node *to = &r->nodes[i];
        if (!is_reachable(s, to))
            continue;
        struct peer_link *l = link_to(s, to);
        if (peer_pending(l->peer) < UNREAD_MAX)
            peer_ask_words(l->peer, NULL, NULL, n, words, len);
    }
}

void
peer_links_notify(struct sentinel *s, int64_t revision)
{
    char digits[24];
    int n = snprintf(digits, sizeof digits, "%" PRId64, revision);
    peer_links_broadcast(s, 4, (const char *const[]){"SENTINEL", "NODE", "CHANGED", digits},
        (const size_t[]){8, 4, 7, (size_t)n});
}

void
peer_links_send_map(struct sentinel *s, const json_t *map, int64_t revision)
{
    char etcd_id[24], digits[24];
    char *text = needed(json_dumps(map, JSON_COMPACT));
    size_t n = strlen(text);
    int e = snprintf(etcd_id, sizeof etcd_id, "%" PRIu64, consensus_etcd_id(s));
    int r = snprintf(digits, sizeof digits, "%" PRId64, revision);
    if (n <= MAP_BYTES_MAX)
        peer_links_broadcast(s, 6,
            (const char *const[]){"SENTINEL", "NODE", "ROSTER", etcd_id, digits, text},
            (const size_t[]){8, 4, 6, (size_t)e, (size_t)r, n});
    free(text);
    peer_links_notify(s, revision);
}

/* ---- the replicas' maps ---------------------------------------------------------------------- */

static void
knows_answered(void *arg, const struct resp_value *v)
{
    struct peer_link *l = arg;
    l->asks = false;
    if (v->type != RESP_INT || v->integer == l->knows)
        return;
    l->knows = v->integer;
    l->lags_ms = 0;
}

bool
peer_links_await_replicas(struct sentinel *s, int64_t revision)
{
    const struct stored_map *r = &s->node->map;
    bool waits = false;
    for (const struct stored_node *to = r->nodes; to < r->nodes + r->count; to++) {
        if (strcmp(to->group, node_own_group(s)) != 0 || !is_reachable(s, to))
            continue;
        struct peer_link *l = link_to(s, to);
        if (l->knows >= revision)
            continue;
        if (!l->asks)
            peer_ask(l->peer, knows_answered, l, "SENTINEL", "NODE", "KNOWS", NULL);
        l->asks = true;
        l->lags_ms = l->lags_ms ?: clock_ms();
        waits |= clock_ms() - l->lags_ms < LAG_MS;
    }
    return waits;
}

/* ---- pings ----------------------------------------------------------------------------------- */

static void
ping_answered(void *arg, const struct resp_value *v)
{
    struct peer_link *l = arg;
    (void)v;
    l->answered_ms = clock_ms();
}

static void
ping_all(struct sentinel *s)
{
    struct node *n = s->node;
    if (n->state != NODE_MEMBER || consensus_is_fresh(s) ||
        clock_ms() - n->asked_ms < consensus_period_ms(s))
        return;
    n->asked_ms = clock_ms();
    for (unsigned i = 0; i < n->map.count; i++) {
        const struct stored_node *to = &n->map.nodes[i];
        struct peer_link *l = strcmp(to->id, s->id) != 0 && to->ip[0] ? link_to(s, to) : NULL;
        if (l && peer_pending(l->peer) == 0)
            peer_ask(l->peer, ping_answered, l, "PING", NULL);
    }
}

int64_t
peer_links_silent_ms(const struct sentinel *s, const char *id)
{
    for (const struct peer_link *l = s->node->links; l; l = l->next)
        if (strcmp(l->id, id) == 0 && l->answered_ms)
            return clock_ms() - l->answered_ms;
    return INT64_MAX;
}

void
peer_links_turn(struct sentinel *s)
{
    struct node *n = s->node;
    ping_all(s);
    for (struct peer_link **place = &n->links; *place;) {
        struct peer_link *l = *place;
        if (clock_ms() - l->used_ms < KEPT_MS) {
            place = &l->next;
            continue;
        }
        *place = l->next;
        peer_close(l->peer);
        free(l);
    }
    if (n->notified_revision > n->map.revision)
        peer_links_take_notice(s, n->notified_revision);
}

void
peer_links_close(struct sentinel *s)
{
    for (struct peer_link *l = s->node->links, *next; l; l = next) {
        next = l->next;
        peer_close(l->peer);
        free(l);
    }
    s->node->links = NULL;
}

/* ---- receiving ------------------------------------------------------------------------------- */

static void
map_was_read(struct sentinel *s, void *arg, const char *wrong)
{
    (void)arg;
    (void)wrong;
    s->node->reads_map = false;
}

void
peer_links_take_notice(struct sentinel *s, int64_t revision)
{
    struct node *n = s->node;
    if (revision == 0)
        consensus_sync_now(s);
    if (revision > n->notified_revision)
        n->notified_revision = revision;
    if (n->state != NODE_MEMBER || n->notified_revision <= n->map.revision || n->reads_map ||
        clock_ms() - n->heard_ms < READ_MS)
        return; /* again in the next turn */
    n->heard_ms = clock_ms();
    n->reads_map = true;
    map_edit_refresh(s, map_was_read, NULL);
}

bool
peer_links_take_map(struct sentinel *s, uint64_t etcd_id, int64_t revision, const char *text)
{
    json_t *value = json_loads(text, 0, NULL);
    bool good = json_is_object(value);
    if (good && etcd_id == consensus_etcd_id(s))
        map_edit_adopt(s, value, revision);
    json_decref(value);
    return good;
}
