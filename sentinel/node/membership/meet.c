/* meet.c - see meet.h. It also dispatches SENTINEL NODE, the command that agents send each other.
 */
#include "sentinel/node/membership/meet.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/front/client.h"
#include "sentinel/front/cmd.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_discovery.h"
#include "sentinel/etcd/etcd_transport.h"
#include "sentinel/node/slots/migration_abort.h"
#include "sentinel/node/membership/discovery.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/membership/listed_nodes.h"
#include "sentinel/node/peer_links.h"
#include "sentinel/node/slots/moves.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/node/node_address.h"
#include "sentinel/node/membership/node_join.h"
#include "sentinel/node/nodes_conf.h"
#include "sentinel/node/slots/offers.h"

#define AGAIN_MS 200
#define PATIENCE_MS 6000 /* the client's timeout is a little longer */
#define SLOW_MS 60000    /* the limit for a node that is reachable but too busy to answer */
#define WHY_MAX 800

struct meeting {
    bool is_on;
    struct endpoint at;
    struct peer *peer;
    int64_t since_ms, asked_ms;
    int64_t there_ms; /* when the other node was last reachable, even if busy */
    bool joins;       /* this node knows its etcd, and waits for it to start */
    meet_done *done;
    char why[WHY_MAX];
};

/* Counts the nodes that use this node's etcd, for a MEET with the node `id`. Other nodes that were
 * sent its address count too, because they may have joined. */
static unsigned
count_for(const struct sentinel *s, const char *id)
{
    const struct node *n = s->node;
    unsigned guests = 1, known = n->unread_nodes ? n->unread_nodes + 1 : n->map.count;
    if (n->state == NODE_ALONE)
        return 0;
    for (char **g = n->guests; g && *g; g++)
        guests += strcmp(*g, id) != 0;
    return guests > known ? guests : known;
}

/* ---- sending MEET ---------------------------------------------------------------------------- */

static void
hang_up(struct meeting *m)
{
    peer_close(m->peer);
    m->peer = NULL;
}

/* Records a MEET for which a client got OK, so that a restarted agent continues it. Port 0 clears
 * it. */
static void
save_pending_meet(struct sentinel *s, const struct endpoint *at)
{
    s->node->meets = *at;
    /* Until the map was read from etcd, saving would drop the other nodes from the file. */
    if (s->node->unread_nodes == 0)
        nodes_conf_save(s);
}

static void
meet_finish(struct sentinel *s, const char *wrong)
{
    struct meeting *m = s->node->meeting;
    hang_up(m);
    m->is_on = false;
    if (endpoint_is_same(&m->at, &s->node->meets))
        save_pending_meet(s, &(struct endpoint){0});
    if (m->done)
        m->done(s, wrong);
    else if (wrong)
        log_warning("%s", wrong);
}

static void
meet_fail(struct sentinel *s, const char *why)
{
    struct meeting *m = s->node->meeting;
    snprintf(m->why, sizeof m->why, "ERR Cannot meet the node with cluster port %d at %s: %.200s",
        m->at.port, m->at.host, why);
    meet_finish(s, m->why);
}

static void
meet_lost(void *arg, const char *why)
{
    struct sentinel *s = arg;
    struct meeting *m = s->node->meeting;
    hang_up(m);
    snprintf(m->why, sizeof m->why,
        "ERR Nothing answers at %s on the cluster port %d: %.200s; specify the cluster port if it "
        "is not the server's port plus 10000",
        m->at.host, m->at.port, why);
}

/* Takes the reply to COME: each of the two nodes has its own etcd. */
static void
take_decision(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    if (v->type == RESP_SIMPLE && strcmp(v->text, "GO") == 0)
        node_begin_leave(s, true); /* the restarted agent gets the CLUSTER MEET again */
    else if (v->type == RESP_ERROR)
        meet_fail(s, v->text);
    else
        hang_up(s->node->meeting);
}

static void
send_come(struct sentinel *s)
{
    char count[16];
    snprintf(count, sizeof count, "%u", count_for(s, ""));
    peer_ask(
        s->node->meeting->peer, take_decision, s, "SENTINEL", "NODE", "COME", s->id, count, NULL);
}

static void
take_answer(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    struct node *n = s->node;
    struct meeting *m = n->meeting;
    bool simple = v->type == RESP_SIMPLE;
    if (simple && strcmp(v->text, "OK") != 0) { /* JOINS or WAIT */
        m->there_ms = clock_ms();
        hang_up(m);
    } else if (simple) {
        meet_finish(s, NULL);
    } else if (v->type == RESP_ERROR) {
        meet_fail(s, v->text);
    } else if (n->state == NODE_ALONE) {
        hang_up(m);
        m->joins = etcd_cluster_join(s, v);
        if (m->joins)
            node_join(s);
        else
            meet_fail(s, "it did not report its etcd address");
    } else if (etcd_cluster_is_same(s, v)) {
        transport_decode(s, etcd_discovery_field(v, "ways")); /* the addresses of etcd's members */
        discovery_add(s, m->at.host, m->at.port);
        meet_finish(s, NULL);
    } else {
        send_come(s);
    }
}

static void
send_meet(struct sentinel *s)
{
    struct meeting *m = s->node->meeting;
    char port[16], count[16];
    m->asked_ms = clock_ms();
    node_address_learn(s, m->at.ip);
    m->peer = node_connect_agent(s, &m->at, &(struct peer_callbacks){.lost = meet_lost, .arg = s});
    snprintf(port, sizeof port, "%d", s->node->self.bus);
    snprintf(count, sizeof count, "%u", count_for(s, ""));
    peer_ask(m->peer, take_answer, s, "SENTINEL", "NODE", "MEET", s->id, s->node->self.ip, port,
        count, NULL);
}

bool
meet_begin(struct sentinel *s, const struct endpoint *at, meet_done *done)
{
    struct meeting *m = s->node->meeting;
    if (m->is_on)
        return false;
    *m = (struct meeting){.is_on = true, .at = *at, .done = done};
    m->since_ms = m->there_ms = clock_ms();
    send_meet(s);
    return true;
}

/* As in Redis, the client gets OK and the nodes meet later. */
static void
continue_in_background(struct sentinel *s)
{
    struct meeting *m = s->node->meeting;
    meet_done *done = m->done;
    save_pending_meet(s, &m->at);
    m->done = NULL;
    done(s, NULL);
}

void
meet_turn(struct sentinel *s)
{
    struct meeting *m = s->node->meeting;
    const struct endpoint promised = s->node->meets;
    char ip[INET6_ADDRSTRLEN];
    int64_t now = clock_ms();
    if (!m->is_on && promised.port)
        meet_begin(s, &promised, NULL); /* the previous agent began it */
    if (!m->is_on)
        return;
    if (m->peer && peer_own_address(m->peer, ip))
        m->there_ms = now;
    int64_t took_ms = now - m->since_ms, away_ms = now - m->there_ms;
    if (m->joins && (s->node->state == NODE_MEMBER || took_ms > PATIENCE_MS)) {
        meet_finish(s, NULL); /* if etcd needs longer, the node still keeps waiting for it */
    } else if (!m->joins && (away_ms > PATIENCE_MS || took_ms > SLOW_MS)) {
        meet_finish(s, m->why[0] ? m->why : "ERR The other node did not answer in time");
    } else if (!m->joins) {
        if (m->done && took_ms > PATIENCE_MS && away_ms <= 2 * AGAIN_MS)
            continue_in_background(s);
        if (!m->peer && now - m->asked_ms > AGAIN_MS)
            send_meet(s);
    }
}

void
meet_open(struct sentinel *s)
{
    s->node->meeting = need(sizeof *s->node->meeting);
}

void
meet_close(struct sentinel *s)
{
    hang_up(s->node->meeting);
    free(s->node->meeting);
}

/* ---- SENTINEL NODE --------------------------------------------------------------------------- */

static void
reply_with_etcd(struct client *c, const struct request *q, const char *id)
{
    struct node *n = c->sentinel->node;
    if (!names_have(n->guests, id))
        names_add(&n->guests, id);
    cmd_etcd(c, q);
}

/* The sender has an etcd, and this node has none. */
static void
join_asker(struct client *c, const char *ip, int port)
{
    struct endpoint at;
    endpoint_set(&at, ip, port, false);
    if (meet_begin(c->sentinel, &at, NULL))
        resp_out_simple(&c->out, "JOINS");
    else
        resp_out_simple(&c->out, "WAIT");
}

static void
answer_meet(struct client *c, const struct request *q)
{
    struct sentinel *s = c->sentinel;
    struct node *n = s->node;
    const char *id = q->argv[3];
    char ip[INET6_ADDRSTRLEN];
    const char *asker = q->argv[4][0] ? q->argv[4] : ip;
    endpoint_host_of(c->peer, ip);
    node_address_learn(s, ip);
    if (strcmp(id, s->id) == 0) {
        resp_out_ok(&c->out); /* CLUSTER MEET named this node's own address */
    } else if (n->state != NODE_ALONE) {
        discovery_add(s, asker, atoi(q->argv[5]));
        reply_with_etcd(c, q, id);
    } else if (atoi(q->argv[6]) > 0) {
        join_asker(c, asker, atoi(q->argv[5]));
    } else if (n->meeting->is_on && strcmp(id, s->id) < 0) {
        resp_out_simple(&c->out, "WAIT");
    } else if (etcd_cluster_create(s)) {
        node_join(s);
        reply_with_etcd(c, q, id);
    } else {
        resp_out_error(&c->out, "ERR The node cannot create an etcd cluster: see its log");
    }
}

static void
answer_come(struct client *c, const struct request *q)
{
    struct sentinel *s = c->sentinel;
    const char *id = q->argv[3];
    unsigned own = count_for(s, id), other = (unsigned)atoi(q->argv[4]);
    if (own <= 1 && (other > 1 || strcmp(id, s->id) < 0)) {
        node_begin_leave(s, true);
        resp_out_simple(&c->out, "WAIT");
    } else if (other <= 1) {
        resp_out_simple(&c->out, "GO");
    } else {
        resp_out_error(&c->out,
            "ERR Both nodes are in clusters of several nodes, which cannot be merged: run CLUSTER "
            "RESET on the nodes of one of them");
    }
}

/* Parses the slot in the fourth argument. If it is invalid, replies with an error and returns
 * false. */
static bool
read_slot(struct client *c, const struct request *q, int *slot)
{
    int last;
    bool good = stored_map_read_range(q->argv[3], slot, &last) && *slot == last;
    if (!good)
        resp_out_error(&c->out, "ERR Invalid or out of range slot");
    return good;
}

static void
answer_yield(struct client *c, const struct request *q)
{
    const char *why;
    int slot;
    if (!read_slot(c, q, &slot))
        return;
    enum request_result result = release_slot(c->sentinel, slot, q->argv[4], &why);
    if (result == REQUEST_REFUSED)
        resp_out_errorf(&c->out, "ERR %s", why);
    else
        resp_out_simple(&c->out, result == REQUEST_DONE ? "OK" : "WAIT");
}

static void
answer_offer(struct client *c, const struct request *q)
{
    struct consent offered = {.fence = atoll(q->argv[5]), .record = atoll(q->argv[6])};
    snprintf(offered.from, sizeof offered.from, "%s", q->argv[4]);
    if (!read_slot(c, q, &offered.slot))
        return;
    const char *answer = offers_take(c->sentinel, &offered);
    if (strncmp(answer, "ERR", 3) == 0)
        resp_out_error(&c->out, answer);
    else
        resp_out_simple(&c->out, answer);
}

static void
answer_close(struct client *c, const struct request *q)
{
    int slot;
    char text[40];
    if (!read_slot(c, q, &slot))
        return;
    snprintf(text, sizeof text, "%d %" PRId64, slot, migration_abort_here(c->sentinel, slot));
    resp_out_simple(&c->out, text);
}

/* Replies with the revision of the server's map, or with 0 while the server may lack the newest
 * one. */
static void
answer_knows(struct client *c, const struct request *q)
{
    (void)q;
    resp_out_int(&c->out, own_server_map_revision(c->sentinel));
}

static void
answer_changed(struct client *c, const struct request *q)
{
    peer_links_take_notice(c->sentinel, atoll(q->argv[3]));
    resp_out_ok(&c->out);
}

static void
answer_map(struct client *c, const struct request *q)
{
    if (peer_links_take_map(
            c->sentinel, strtoull(q->argv[3], NULL, 10), atoll(q->argv[4]), q->argv[5]))
        resp_out_ok(&c->out);
    else
        resp_out_error(&c->out, "ERR Invalid cluster map");
}

void
cmd_node(struct client *c, const struct request *q)
{
    static const struct {
        const char *name;
        int words;
        cmd_function *answer;
    } subcommands[] = {{"meet", 7, answer_meet}, {"come", 5, answer_come},
        {"yield", 5, answer_yield}, {"close", 4, answer_close}, {"knows", 3, answer_knows},
        {"offer", 7, answer_offer}, {"changed", 4, answer_changed}, {"roster", 6, answer_map},
        {"take", 6, moves_answer_take}, {"leaves", 4, moves_answer_leaves},
        {"where", 5, discovery_answer}, {"members", 4, discovery_answer_members},
        {"who", 3, listed_nodes_answer_who}};
    if (!c->sentinel->node) {
        resp_out_error(&c->out, "ERR This sentinel is not the agent of a cluster node");
        return;
    }
    for (size_t i = 0; i < sizeof subcommands / sizeof subcommands[0]; i++) {
        if (strcasecmp(q->argv[2], subcommands[i].name) != 0 || q->argc != subcommands[i].words)
            continue;
        subcommands[i].answer(c, q);
        return;
    }
    resp_out_error(&c->out,
        "ERR Usage: SENTINEL NODE MEET id ip port nodes | COME id nodes | YIELD slot group | CLOSE "
        "slot | KNOWS | OFFER slot group strikes record | CHANGED revision | ROSTER etcd-id "
        "revision map | TAKE move source slots | LEAVES line | WHERE ip port | MEMBERS id | WHO");
}
