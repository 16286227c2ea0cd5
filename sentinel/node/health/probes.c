/* probes.c - see probes.h. */
#include "sentinel/node/health/probes.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/login.h"
#include "sentinel/need.h"
#include "sentinel/node/health/down.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/node_primaries.h"

#define CHOICES_A_PERIOD 4
#define PING_MS 1000
#define MISSED_MS 500
#define RECONNECT_MS 3000 /* after a long break, TCP would notice late that the link is back */

enum probe_result { PROBE_REPLIES, PROBE_MISSED, PROBE_TIMED_OUT };

struct server_probe {
    struct server_probe *next;
    char id[SENTINEL_ID + 1];
    struct endpoint at;
    struct peer *peer;  /* NULL: not connected */
    int64_t chosen_ms;  /* when choose_servers last selected it */
    int64_t pinged_ms;  /* the last PING */
    int64_t waiting_ms; /* the first PING without a reply; 0: none */
    enum probe_result result;
};

/* ---- one server ---- */

static void
probe_disconnect(struct server_probe *p)
{
    peer_close(p->peer);
    p->peer = NULL;
}

/* A server at maxclients accepts a connection and closes it, with TLS without a reply. It is
 * reachable, and serves the clients that it has. */
static void
probe_lost(void *probe, const char *why)
{
    struct server_probe *p = probe;
    (void)why;
    if (peer_was_accepted(p->peer))
        p->waiting_ms = 0;
    probe_disconnect(p);
}

/* An error counts too: the server's own agent reports whether it serves. */
static void
probe_replied(void *probe, const struct resp_value *reply)
{
    struct server_probe *p = probe;
    (void)reply;
    p->waiting_ms = 0;
}

static void
probe_ping(struct sentinel *s, struct server_probe *p)
{
    const int64_t now = clock_ms();
    if (now - p->pinged_ms < (p->peer && p->waiting_ms ? RECONNECT_MS : PING_MS))
        return;
    if (p->waiting_ms)
        probe_disconnect(p);
    if (!p->peer) {
        p->peer = node_connect(s, &p->at, s->settings.tls_links,
            &(struct peer_callbacks){.lost = probe_lost, .arg = p});
        login_send_shared(s, p->peer, NULL, NULL);
        peer_ask(p->peer, NULL, NULL, "CLIENT", "SETNAME", "sentinel-probe", NULL);
    }
    p->pinged_ms = now;
    p->waiting_ms = p->waiting_ms ?: now;
    peer_ask(p->peer, probe_replied, p, "PING", NULL);
}

static void
probe_judge(struct sentinel *s, struct server_probe *p)
{
    const int64_t silent_ms = p->waiting_ms ? clock_ms() - p->waiting_ms : 0;
    enum probe_result result = PROBE_REPLIES;
    if (silent_ms > MISSED_MS)
        result = silent_ms > s->node->timeout_ms ? PROBE_TIMED_OUT : PROBE_MISSED;
    if (result != p->result)
        consensus_sync_now(s);
    p->result = result;
}

/* ---- choosing the servers ---- */

static void
choose_server(struct sentinel *s, const struct stored_node *n)
{
    struct server_probe *p = s->node->probes;
    struct endpoint at;
    node_endpoint(s, n, &at);
    if (strcmp(n->id, s->id) == 0 || !at.ip[0] || !at.port)
        return;
    while (p && (strcmp(p->id, n->id) != 0 || !endpoint_is_same(&p->at, &at)))
        p = p->next;
    if (!p) {
        p = need(sizeof *p);
        *p = (struct server_probe){.next = s->node->probes, .at = at};
        memcpy(p->id, n->id, sizeof p->id);
        s->node->probes = p;
    }
    p->chosen_ms = s->node->probed_ms;
}

/* Shards form a ring in the order of their names. Does a come sooner after `own` than b? */
static bool
comes_sooner(const char *own, const char *a, const char *b)
{
    const bool a_wraps = strcmp(a, own) < 0, b_wraps = strcmp(b, own) < 0;
    return a_wraps != b_wraps ? b_wraps : strcmp(a, b) < 0;
}

static void
choose_servers(struct sentinel *s)
{
    const struct stored_map *r = &s->node->map;
    const struct stored_node *next = NULL;
    const char *own = node_own_group(s);
    s->node->probed_ms = clock_ms();
    for (const struct stored_node *n = r->nodes; n < r->nodes + r->count; n++) {
        const struct stored_node *primary = node_primary(s, n->group);
        if (n == primary)
            continue;
        const bool is_own = strcmp(n->group, own) == 0, is_suspect = down_is_suspect(s, primary);
        if (is_suspect)
            choose_server(s, n);
        if (is_suspect || is_own)
            choose_server(s, primary);
        if (!is_own && (!next || comes_sooner(own, n->group, next->group)))
            next = primary;
    }
    if (next)
        choose_server(s, next);
}

static void
drop_probe(struct server_probe **place)
{
    struct server_probe *p = *place;
    *place = p->next;
    peer_close(p->peer);
    free(p);
}

void
probes_turn(struct sentinel *s)
{
    struct node *n = s->node;
    if (n->state != NODE_MEMBER || !consensus_is_fresh(s)) {
        probes_close(s);
        return;
    }
    if (clock_ms() - n->probed_ms >= consensus_period_ms(s) / CHOICES_A_PERIOD)
        choose_servers(s);
    for (struct server_probe **place = &n->probes; *place;) {
        if ((*place)->chosen_ms != n->probed_ms) {
            drop_probe(place);
            continue;
        }
        probe_ping(s, *place);
        probe_judge(s, *place);
        place = &(*place)->next;
    }
}

void
probes_close(struct sentinel *s)
{
    while (s->node->probes)
        drop_probe(&s->node->probes);
}

json_t *
probes_missed(const struct sentinel *s)
{
    json_t *missed = needed(json_object());
    for (const struct server_probe *p = s->node->probes; p; p = p->next)
        if (p->result != PROBE_REPLIES)
            json_object_set_new(missed, p->id, json_boolean(p->result == PROBE_TIMED_OUT));
    return missed;
}
