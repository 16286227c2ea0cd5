/* pubsub_link.h - the connection over which this node forwards Pub/Sub messages to one other
 * cluster node.
 *
 * The replicator connects when there is a message for the node, and keeps the connection. Host and
 * port come from the cluster map; password and TLS are those of the link to a primary. It first
 * sends KVSTASH NODE, and sends messages after the reply.
 *
 *     the link breaks    messages sent but not yet read are lost; the rest waits for the next link
 *     the node hangs     TCP buffers as many messages as it can; the rest waits
 *
 * Waiting messages lie in pubsub_queue.h, and broadcast.h eventually drops them.
 *
 * Process: replicator. Locks: none. Crash: the next replicator opens a new link, and KVSTASH NODE
 * keeps the messages in order. Fails: logged, and retried after a growing pause, which stays short
 * enough that new messages do not expire during it.
 */
#ifndef KVSTASH_REPLICATOR_PUBSUB_LINK_H
#define KVSTASH_REPLICATOR_PUBSUB_LINK_H

#include "replication/cluster/cluster_map.h"
#include "replication/replicator/pubsub_queue.h"
#include "replication/replicator/replicator.h"

/* The other node, from the cluster map. The strings are padded with zeros. */
struct node_address {
    char id[CLUSTER_ID + 1];
    char own[CLUSTER_ID + 1]; /* this node's id */
    struct replica_role at;
    bool tls;        /* the port is for TLS */
    bool same_group; /* it is in this shard, so it also gets SPUBLISH messages */
};

/* Returns cluster-node-timeout: the longest time that a message waits, or that a link may be
 * unresponsive. */
int64_t pubsub_link_limit_ns(const struct replicator *r);

struct pubsub_link;

/* NULL: no private memory. */
struct pubsub_link *pubsub_link_open(struct replicator *r, const struct node_address *node);
void pubsub_link_close(struct pubsub_link *l);
const struct node_address *pubsub_link_node(const struct pubsub_link *l);
/* Does the node take messages? */
bool pubsub_link_is_up(const struct pubsub_link *l);
/* Has it taken bytes lately, or had no message to take? False if the link has failed since. */
bool pubsub_link_is_reading(const struct pubsub_link *l);
/* Updates the node's address after the cluster map has changed. */
void pubsub_link_move(struct pubsub_link *l, const struct node_address *node);

/* Notes a new message at the end of the queue. The next pubsub_link_serve sends it. */
void pubsub_link_add(struct pubsub_link *l, const struct message *m);
/* Sends what the socket takes, or connects. Call it again ten times a second. */
void pubsub_link_serve(struct pubsub_link *l);
/* The oldest message that it has not sent; NULL: it has sent all. */
const struct message *pubsub_link_first(const struct pubsub_link *l);
/* Skips that oldest message. */
void pubsub_link_skip(struct pubsub_link *l);

#endif
