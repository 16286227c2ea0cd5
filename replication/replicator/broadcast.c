/* broadcast.c - see broadcast.h. */
#include "replication/replicator/broadcast.h"

#include <inttypes.h>
#include <sys/param.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "replication/cluster/cluster.h"
#include "replication/replicator/pubsub_link.h"
#include "runtime/call/publish_share.h"
#include "runtime/config/config.h"
#include "runtime/pubsub/publish.h"
#include "runtime/server/mail.h"
#include "shm/shm_mail.h"

#define LETTER_KEPT 65536u

/* Another node. */
struct node {
    struct node *next;
    struct pubsub_link *link;
    uint64_t missed; /* messages dropped since it last caught up */
    bool stays;      /* it is in the cluster map that is being read */
};

struct broadcast {
    struct replicator *r;
    struct publish_sh *sh;
    struct pubsub_queue queue; /* some node lacks its first message */
    bool open;                 /* the mailbox is open */
    struct node *nodes;
    uint64_t map; /* number of the cluster map that `nodes` comes from */
    bool tls;     /* the links use TLS */
    struct buf letter;
};

/* ---- the nodes ------------------------------------------------------------------------------- */

static unsigned
shard_of(const struct cluster_map_sh *m, unsigned node)
{
    return m->node[node].master == CLUSTER_NOBODY ? node : m->node[node].master;
}

/* False: this node publishes nothing there. */
static bool
read_node(const struct broadcast *b, const struct cluster_map_sh *m, unsigned i,
    struct node_address *node)
{
    const struct cluster_node_sh *n = &m->node[i];
    *node = (struct node_address){.at.port = b->tls ? n->tls_port : n->port, .tls = b->tls};
    snprintf(node->id, sizeof node->id, "%.*s", (int)CLUSTER_ID, n->id);
    snprintf(node->own, sizeof node->own, "%.*s", (int)CLUSTER_ID, cluster_map_myself(m)->id);
    snprintf(node->at.host, sizeof node->at.host, "%.*s", (int)CLUSTER_IP_MAX - 1, n->ip);
    node->same_group = shard_of(m, i) == shard_of(m, m->myself);
    return i != m->myself && node->at.host[0];
}

static void
put_node(struct broadcast *b, const struct node_address *address)
{
    struct node *n = b->nodes;
    while (n && strcmp(pubsub_link_node(n->link)->id, address->id) != 0)
        n = n->next;
    if (n) {
        pubsub_link_move(n->link, address);
    } else {
        n = calloc(1, sizeof *n);
        struct pubsub_link *link = n ? pubsub_link_open(b->r, address) : NULL;
        if (!link) {
            log_warning(
                "cannot forward Pub/Sub messages to node %s: out of process memory", address->id);
            free(n);
            return;
        }
        *n = (struct node){.next = b->nodes, .link = link};
        b->nodes = n;
    }
    n->stays = true;
}

static void
release_nodes(struct broadcast *b)
{
    for (struct node *n = b->nodes; n; n = n->next)
        n->stays = false;
}

static void
sweep_nodes(struct broadcast *b)
{
    for (struct node **at = &b->nodes, *n; (n = *at) != NULL;) {
        if (n->stays) {
            at = &n->next;
            continue;
        }
        *at = n->next;
        pubsub_link_close(n->link);
        free(n);
    }
}

/* Updates the nodes from the cluster map. Nobody writes to the current map, so a read was
 * consistent if the map is still current afterwards. */
static void
update_nodes(struct broadcast *b)
{
    const struct cluster_sh *s = cluster_shared(b->r->engine.control);
    struct node_address node;
    uint64_t now = atomic_load(&s->now);
    const struct cluster_map_sh *m = &s->map[now % 2];
    bool tls = config_yes(&b->r->engine, PARAM_TLS_REPLICATION);
    if (now == 0 || (now == b->map && tls == b->tls))
        return;
    b->tls = tls;
    release_nodes(b);
    for (unsigned i = 0; i < m->nodes && i < CLUSTER_NODES_MAX; i++)
        if (read_node(b, m, i, &node) && atomic_load(&s->now) == now)
            put_node(b, &node);
    if (atomic_load(&s->now) != now)
        return; /* the next call reads the newer map */
    sweep_nodes(b);
    b->map = now;
}

/* ---- messages -------------------------------------------------------------------------------- */

static void
add(struct broadcast *b, const char *bytes, size_t len)
{
    struct mail_published head;
    memcpy(&head, bytes, sizeof head);
    const char *channel = bytes + sizeof head;
    const struct message *m = pubsub_queue_add(&b->queue, head.kind, channel, head.channel_len,
        channel + head.channel_len, len - sizeof head - head.channel_len);
    if (!m) {
        atomic_fetch_add(&b->sh->dropped, 1);
        return;
    }
    for (struct node *n = b->nodes; n; n = n->next)
        pubsub_link_add(n->link, m);
}

static bool
is_lacking(const struct node *n, const struct message *m)
{
    return pubsub_link_first(n->link) == m;
}

/* Does the node still need messages of SPUBLISH? One that has just left the shard may be in the
 * middle of one. */
static bool
needs_sharded(const struct node *n)
{
    const struct message *m = pubsub_link_first(n->link);
    return m && (pubsub_link_node(n->link)->same_group || m->kind == CHANNELS_SHARD);
}

/* Frees the messages of SPUBLISH that this shard's nodes have got, so that a slow node of another
 * shard does not keep them in the queue. */
static void
free_sent_sharded(struct broadcast *b)
{
    uint64_t end = b->queue.added_bytes;
    for (const struct node *n = b->nodes; n; n = n->next)
        if (needs_sharded(n))
            end = MIN(end, pubsub_link_first(n->link)->offset);
    pubsub_queue_free_sharded(&b->queue, end);
}

/* Frees the messages that have been sent to all nodes. */
static void
free_sent(struct broadcast *b)
{
    while (b->queue.first) {
        const struct node *n = b->nodes;
        while (n && !is_lacking(n, b->queue.first))
            n = n->next;
        if (n)
            break;
        pubsub_queue_free_first(&b->queue);
    }
    free_sent_sharded(b);
    atomic_store_explicit(&b->sh->waits, b->queue.bytes, memory_order_relaxed);
    atomic_store_explicit(&b->sh->queued, b->queue.count, memory_order_relaxed);
}

static void
miss(struct broadcast *b, struct node *n)
{
    const struct node_address *a = pubsub_link_node(n->link);
    if (n->missed++ == 0) {
        atomic_fetch_add(&b->sh->behind, 1);
        log_warning("dropping Pub/Sub messages for node %s:%u: it is unreachable or too slow",
            a->at.host, a->at.port);
    }
    atomic_fetch_add(&b->sh->dropped, 1);
    pubsub_link_skip(n->link);
}

/* Publishers do not wait for a node that has stopped reading, or misses messages anyway. */
static bool
is_awaited(const struct node *n)
{
    return n->missed == 0 && pubsub_link_is_reading(n->link);
}

/* Publishers keep to the limit only between their requests, and one request may be a transaction
 * or a script with many messages. So the queue may grow further for a node that they wait for. */
static uint64_t
bytes_allowed(const struct broadcast *b)
{
    const uint64_t limit = publish_queue_limit(&b->r->engine);
    for (const struct node *n = b->nodes; n; n = n->next)
        if (is_lacking(n, b->queue.first) && is_awaited(n))
            return MIN(limit, UINT64_MAX / PUBLISH_SHARE_OVERSHOOT) * PUBLISH_SHARE_OVERSHOOT;
    return limit;
}

/* The first and the last message do not count, so a message of any size can pass. */
static bool
is_too_much(const struct broadcast *b)
{
    return b->queue.first &&
        (pubsub_queue_inner_bytes(&b->queue) > bytes_allowed(b) ||
            clock_ns() - b->queue.first->came_ns > pubsub_link_limit_ns(b->r));
}

static void
drop_old(struct broadcast *b)
{
    free_sent(b);
    while (is_too_much(b)) {
        for (struct node *n = b->nodes; n; n = n->next)
            if (is_lacking(n, b->queue.first))
                miss(b, n);
        free_sent(b);
    }
}

static void
serve_all(struct broadcast *b)
{
    for (struct node *n = b->nodes; n; n = n->next) {
        pubsub_link_serve(n->link);
        if (n->missed == 0 || !pubsub_link_is_up(n->link) || pubsub_link_first(n->link))
            continue;
        log_notice("node %s:%u missed %" PRIu64 " Pub/Sub messages and is receiving them again",
            pubsub_link_node(n->link)->at.host, pubsub_link_node(n->link)->at.port, n->missed);
        n->missed = 0;
    }
}

/* Publishers do not wait for the message that a node is reading now. */
static uint64_t
backlog_of(const struct broadcast *b, const struct node *n)
{
    const struct message *m = pubsub_link_first(n->link);
    return m && is_awaited(n) ? pubsub_queue_bytes_after(&b->queue, m, needs_sharded(n)) : 0;
}

/* `posted` is the workers' sum from before this process last took its mail. */
static void
settle(struct broadcast *b, uint64_t posted)
{
    uint64_t all = 0, own_shard = 0;
    for (const struct node *n = b->nodes; n; n = n->next) {
        const uint64_t bytes = backlog_of(b, n);
        all = MAX(all, bytes);
        own_shard = MAX(own_shard, pubsub_link_node(n->link)->same_group ? bytes : 0);
    }
    atomic_store(&b->sh->settled[CHANNELS_SHARD], posted - own_shard);
    atomic_store(&b->sh->settled[CHANNELS_PLAIN], posted - all);
}

/* ---- the mailbox ----------------------------------------------------------------------------- */

static void
handle(struct broadcast *b, const struct shm_letter *letter, const char *bytes)
{
    struct shm_letter one;
    const char *inner;
    if (letter->kind == MAIL_BROADCAST)
        add(b, bytes, letter->length);
    for (size_t at = 0; letter->kind == SHM_MAIL_BUNDLE &&
         (inner = shm_mail_unbundle(bytes, letter->length, &at, &one));)
        if (one.kind == MAIL_BROADCAST)
            add(b, inner, one.length);
}

/* This process slot may have been a worker's before all processes died. The workers must then
 * handle the mail that is left in it first. */
static void
open_box(struct broadcast *b)
{
    struct shm_region *r = b->r->engine.region;
    unsigned slot = b->r->engine.slot;
    if (b->open || shm_mail_is_left(r, slot))
        return;
    if (!shm_mail_inherit(r, slot))
        shm_mail_open(r, slot);
    b->open = true;
}

/* Moves messages from the mailbox to the queue. True: there was mail. */
static bool
take_mail(struct broadcast *b)
{
    struct shm_region *r = b->r->engine.region;
    unsigned slot = b->r->engine.slot;
    struct shm_letter letter;
    uint64_t end = shm_mail_end(r, slot);
    bool some = false;
    for (; shm_mail_front(r, slot) < end && shm_mail_next(r, slot, &letter); some = true) {
        buf_clear(&b->letter, LETTER_KEPT);
        bool whole = buf_reserve(&b->letter, letter.length);
        if (whole)
            shm_mail_read(r, slot, &letter, b->letter.data);
        shm_mail_take(r, slot, &letter);
        if (whole)
            handle(b, &letter, b->letter.data);
        else
            atomic_fetch_add(&b->sh->dropped, 1);
    }
    return some;
}

/* An upgrade in place kills the replicator too. */
static void
count_lost_queue(struct broadcast *b)
{
    const uint64_t lost = atomic_exchange(&b->sh->queued, 0);
    atomic_fetch_add(&b->sh->dropped, lost);
    if (lost > 0)
        log_warning("dropped %" PRIu64 " Pub/Sub messages for other nodes: they were still queued "
                    "when the last replicator ended",
            lost);
}

/* ---- public functions ------------------------------------------------------------------------ */

struct broadcast *
broadcast_open(struct replicator *r)
{
    struct broadcast *b = r->engine.cluster ? calloc(1, sizeof *b) : NULL;
    if (!b)
        return NULL;
    *b = (struct broadcast){.r = r, .sh = publish_shared(r->engine.control)};
    buf_init(&b->letter);
    atomic_store(&b->sh->links, 0);
    atomic_store(&b->sh->waits, 0);
    count_lost_queue(b);
    open_box(b);
    return b;
}

void
broadcast_close(struct broadcast *b)
{
    if (!b)
        return;
    broadcast_turn(b);
    release_nodes(b);
    sweep_nodes(b);
    while (b->queue.first)
        pubsub_queue_free_first(&b->queue);
    buf_destroy(&b->letter);
    free(b);
}

void
broadcast_turn(struct broadcast *b)
{
    if (!b || !b->open)
        return;
    const uint64_t posted = atomic_load(&b->sh->posted);
    if (posted == atomic_load(&b->sh->settled[CHANNELS_PLAIN]) &&
        shm_mail_front(b->r->engine.region, b->r->engine.slot) ==
            shm_mail_end(b->r->engine.region, b->r->engine.slot))
        return;
    update_nodes(b);
    if (take_mail(b))
        serve_all(b);
    drop_old(b);
    settle(b, posted);
}

bool
broadcast_sleeps(const struct broadcast *b)
{
    return !b || !b->open || shm_mail_sleep(b->r->engine.region, b->r->engine.slot);
}

void
broadcast_watch(struct broadcast *b)
{
    if (!b)
        return;
    open_box(b);
    update_nodes(b);
    serve_all(b);
    drop_old(b);
}
