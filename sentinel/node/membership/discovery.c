/* discovery.c - see discovery.h. */
#include "sentinel/node/membership/discovery.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/etcd/etcd_transport.h"
#include "sentinel/front/client.h"
#include "sentinel/front/cmd.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/node/membership/bootstrap.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/membership/listed_nodes.h"
#include "sentinel/node/node_address.h"
#include "sentinel/node/nodes_conf.h"

#define BEGIN_MS 2000     /* etcd has elected a new leader by then */
#define WARN_MS 10000     /* most outages are over by then */
#define ASK_MS 1000       /* between two requests to one address */
#define PATIENCE_MS 5000  /* for an answer, the connection included */
#define LOOKUP_MS 2000    /* from one lookup of a name to the next */
#define ADDRESSES_MAX 16u /* addresses of members in one answer */
/* The old address, the name and the new address of each node. */
#define CANDIDATES_MAX (3 * STORED_MAP_NODES_MAX)

/* An address at which another node may be. */
struct candidate {
    struct candidate *next;
    struct sentinel *sentinel;
    struct endpoint at;
    bool is_name;
    struct peer *peer; /* NULL: not connected */
    int64_t asked_ms, looked_up_ms;
};

struct discovery {
    struct candidate *first;
    unsigned count;
    struct candidate *looks_up; /* its DNS lookup is in progress; NULL: none */
    int64_t added_ms;           /* the last call of discovery_add */
    int64_t listed_ms;          /* when the nodes of cluster-members were last added */
    bool is_on;                 /* the node is searching for etcd's members */
    bool has_warned;
};

void
discovery_add(struct sentinel *s, const char *host, int port)
{
    struct discovery *d = s->node->discovery;
    struct endpoint at;
    bool is_name = endpoint_set(&at, host, port, false) != ENDPOINT_OK;
    d->added_ms = clock_ms();
    if (!at.host[0] || port == 0 || d->count == CANDIDATES_MAX)
        return;
    for (const struct candidate *c = d->first; c; c = c->next)
        if (c->at.port == port && strcmp(c->at.host, at.host) == 0)
            return;
    struct candidate *c = need(sizeof *c);
    *c = (struct candidate){.next = d->first, .sentinel = s, .at = at, .is_name = is_name};
    d->first = c;
    d->count++;
}

static void
forget_all(struct discovery *d)
{
    for (struct candidate *c = d->first, *next; c; c = next) {
        next = c->next;
        peer_close(c->peer);
        free(c);
    }
    *d = (struct discovery){0};
}

/* ---- requests to other nodes ----------------------------------------------------------------- */

static void
hang_up(struct candidate *c)
{
    peer_close(c->peer);
    c->peer = NULL;
}

static void
lose_candidate(void *arg, const char *why)
{
    (void)why;
    hang_up(arg);
}

/* Reads "ip port" and advances *text past it. */
static bool
read_address(const char **text, struct endpoint *at)
{
    char ip[INET6_ADDRSTRLEN];
    int port, n;
    if (sscanf(*text, "%45s %5d%n", ip, &port, &n) != 2)
        return false;
    *text += n;
    return endpoint_set(at, ip, port, false) == ENDPOINT_OK;
}

static void
take_addresses(void *arg, const struct resp_value *v)
{
    const struct candidate *c = arg;
    struct sentinel *s = c->sentinel;
    char id[SENTINEL_ID + 1];
    struct endpoint at;
    int n;
    if (v->type != RESP_BULK || sscanf(v->text, "%40s%n", id, &n) != 1 || strcmp(id, s->id) == 0)
        return;
    const char *rest = v->text + n;
    node_address_relearn(s, c->at.ip);
    if (!read_address(&rest, &at))
        return;
    transport_set_address(s, id, at.host, at.port);
    for (unsigned i = 0; i < ADDRESSES_MAX && read_address(&rest, &at); i++)
        discovery_add(s, at.host, at.port);
}

static void
take_members(void *arg, const struct resp_value *v)
{
    struct sentinel *s = ((struct candidate *)arg)->sentinel;
    json_t *reply = v->type == RESP_BULK ? json_loads(v->text, 0, NULL) : NULL, *record;
    json_int_t revision;
    const char *ways;
    if (json_unpack(reply, "{s:I, s:o, s:s}", "revision", &revision, "record", &record, "ways",
            &ways) == 0 &&
        s->node->state != NODE_ALONE && !consensus_is_fresh(s) && revision > etcd_of(s)->revision) {
        etcd_members_set_record(s, record, revision);
        transport_decode(s, ways);
    }
    json_decref(reply);
}

static void
take_who(void *arg, const struct resp_value *v)
{
    const struct candidate *c = arg;
    listed_nodes_take_answer(c->sentinel, &c->at, v);
}

static void
ask_candidate(struct candidate *c)
{
    struct sentinel *s = c->sentinel;
    int64_t since_ms = clock_ms() - c->asked_ms;
    bool waits = c->peer && peer_pending(c->peer) > 0;
    char port[16];
    if (!c->at.ip[0] || since_ms < (waits ? PATIENCE_MS : ASK_MS))
        return;
    if (waits)
        hang_up(c);
    if (!c->peer)
        c->peer = node_connect_agent(
            s, &c->at, &(struct peer_callbacks){.lost = lose_candidate, .arg = c});
    c->asked_ms = clock_ms();
    if (bootstrap_needs_answers(s))
        peer_ask(c->peer, take_who, c, "SENTINEL", "NODE", "WHO", NULL);
    if (!s->node->discovery->is_on)
        return;
    snprintf(port, sizeof port, "%d", s->node->self.bus);
    peer_ask(c->peer, take_addresses, c, "SENTINEL", "NODE", "WHERE", s->node->self.ip, port, NULL);
    peer_ask(c->peer, take_members, c, "SENTINEL", "NODE", "MEMBERS", s->id, NULL);
}

/* The name whose last lookup is the oldest. NULL: none is due. */
static struct candidate *
next_name(const struct discovery *d)
{
    struct candidate *oldest = NULL;
    for (struct candidate *c = d->first; c; c = c->next)
        if (c->is_name && (!oldest || c->looked_up_ms < oldest->looked_up_ms))
            oldest = c;
    return oldest && clock_ms() - oldest->looked_up_ms >= LOOKUP_MS ? oldest : NULL;
}

/* A node that is cut off reaches no name server either, and must not wait for one. */
static void
look_up_names(struct discovery *d)
{
    struct candidate *c = d->looks_up = d->looks_up ?: next_name(d);
    if (!c)
        return;
    struct endpoint before = c->at;
    if (!endpoint_renew_async(&c->at))
        return;
    c->looked_up_ms = clock_ms();
    d->looks_up = NULL;
    if (strcmp(before.ip, c->at.ip) != 0)
        hang_up(c);
}

/* Is etcd silent, and the address of one of its members perhaps wrong? */
static bool
misses_members(const struct sentinel *s)
{
    unsigned others;
    return consensus_silent_ms(s) > BEGIN_MS &&
        transport_count_unreachable(s, INT64_MAX, INT64_MAX, &others) > 0;
}

/* Begins to search for the members when etcd has been silent for a while. */
static void
note_silence(struct sentinel *s)
{
    struct discovery *d = s->node->discovery;
    if (!d->has_warned && consensus_silent_ms(s) >= WARN_MS) {
        log_warning(
            "this node cannot reach enough nodes of its cluster: start them. If all addresses have "
            "changed, run CLUSTER MEET on one node with the address of each other node. If most "
            "etcd members have lost their disks, rebuild the cluster (docs/cluster.md)");
        d->has_warned = true;
    }
    if (d->is_on || !(d->has_warned || misses_members(s)))
        return;
    nodes_conf_each_other(s, discovery_add);
    d->is_on = true;
}

/* Adds the nodes of cluster-members periodically, because CONFIG SET may change the list. */
static void
add_listed(struct sentinel *s)
{
    struct discovery *d = s->node->discovery;
    const struct node_list *list = &s->node->listed->list;
    if (d->listed_ms && clock_ms() - d->listed_ms < LOOKUP_MS)
        return;
    d->listed_ms = clock_ms();
    for (unsigned i = 0; i < list->count; i++)
        discovery_add(s, list->nodes[i].host, listed_nodes_bus(s, i));
}

void
discovery_turn(struct sentinel *s)
{
    struct discovery *d = s->node->discovery;
    bool is_cut_off = s->node->state != NODE_ALONE && !consensus_is_fresh(s);
    if (is_cut_off)
        note_silence(s);
    else
        d->is_on = d->has_warned = false;
    if (d->is_on || bootstrap_needs_answers(s)) {
        add_listed(s);
        look_up_names(d);
        for (struct candidate *c = d->first; c; c = c->next)
            ask_candidate(c);
    } else if (!is_cut_off && consensus_silent_ms(s) < clock_ms() - d->added_ms) {
        forget_all(d); /* not at once: etcd seems reachable for seconds after a move */
    }
}

void
discovery_open(struct sentinel *s)
{
    s->node->discovery = need(sizeof *s->node->discovery);
}

void
discovery_close(struct sentinel *s)
{
    forget_all(s->node->discovery);
    free(s->node->discovery);
}

/* ---- SENTINEL NODE WHERE and MEMBERS --------------------------------------------------------- */

void
discovery_answer(struct client *c, const struct request *q)
{
    struct sentinel *s = c->sentinel;
    const struct stored_node *self = &s->node->self;
    struct endpoint addresses[ADDRESSES_MAX];
    char ip[INET6_ADDRSTRLEN];
    struct buf text;
    endpoint_host_of(c->peer, ip);
    node_address_relearn(s, ip);
    discovery_add(s, q->argv[3], atoi(q->argv[4]));
    buf_init(&text);
    buf_printf(&text, "%s %s %d", s->id, self->ip, self->bus);
    for (unsigned i = 0, n = transport_addresses(s, addresses, ADDRESSES_MAX); i < n; i++)
        buf_printf(&text, " %s %d", addresses[i].ip, addresses[i].port);
    buf_append(&text, "", 1);
    resp_out_bulk_str(&c->out, text.data);
    buf_destroy(&text);
}

void
discovery_answer_members(struct client *c, const struct request *q)
{
    struct sentinel *s = c->sentinel;
    const struct stored_map *r = &s->node->map;
    const struct etcd_cluster *e = etcd_of(s);
    struct buf ways;
    bool is_known = stored_map_find(r, q->argv[3]) || names_have(r->forgotten, q->argv[3]);
    if (!is_known || !e->record || !consensus_is_fresh(s)) {
        resp_out_null(&c->out);
        return;
    }
    buf_init(&ways);
    transport_encode(s, &ways);
    json_t *reply = needed(json_pack("{s:I, s:O, s:s}", "revision", (json_int_t)e->revision,
        "record", e->record, "ways", ways.data));
    char *text = needed(json_dumps(reply, JSON_COMPACT));
    resp_out_bulk_str(&c->out, text);
    free(text);
    json_decref(reply);
    buf_destroy(&ways);
}
