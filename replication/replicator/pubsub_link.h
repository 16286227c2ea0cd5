/* node_link.h - the connection on which this node publishes at another node of its cluster.
 *
 * It is made when there is a message for the node, and stays. Host and port are those of the cluster's
 * map, the password and TLS those of the link to a leader. It begins with KVSTASH NODE, and the first
 * message follows when that is answered.
 *
 *     link ends          what was sent and not read there is lost, the rest waits for the next link
 *     node is stopped    TCP holds the messages that it takes; the rest waits
 *     what waits         is broadcast.h's, which drops it in the end
 *
 * Process: replicator. Locks: none. Crash: the successor makes a new link; KVSTASH NODE keeps the
 * messages in order then. Fails: logged, and tried again after a pause that grows, but not so long that what
 * is published meanwhile would be too old.
 */
#ifndef KVSTASH_REPLICATOR_PUBSUB_LINK_H
#define KVSTASH_REPLICATOR_PUBSUB_LINK_H

#include "replication/cluster/cluster_map.h"
#include "replication/replicator/replicator.h"
#include "runtime/pubsub/channels.h"

/* A message, as the request that is sent. */
struct message {
    struct message *next;
    int64_t came_ns;
    enum channels_kind kind;
    size_t len;
    char bytes[];
};

/* The other node, as the map has it; zeros behind the texts. */
struct node_address {
    char id[CLUSTER_ID + 1];
    char own[CLUSTER_ID + 1]; /* this node's id */
    struct replica_role at;
    bool tls;        /* the port is for TLS */
    bool same_group; /* it gets what is published to shard channels, too */
};

/* cluster-node-timeout: so long a message waits, and a link that is silent lasts. */
int64_t pubsub_link_limit_ns(const struct replicator *r);

struct pubsub_link;

/* NULL: no private memory. */
struct pubsub_link *pubsub_link_open(struct replicator *r, const struct node_address *node);
void pubsub_link_close(struct pubsub_link *l);
const struct node_address *pubsub_link_node(const struct pubsub_link *l);
/* Does the node take messages? */
bool pubsub_link_is_up(const struct pubsub_link *l);
/* The map has changed. */
void pubsub_link_move(struct pubsub_link *l, const struct node_address *node);

/* A message was added behind all others: it is to be sent with the next call of node_link_serve. */
void pubsub_link_add(struct pubsub_link *l, const struct message *m);
/* Sends what the socket takes, or connects. Call it again ten times a second. */
void pubsub_link_serve(struct pubsub_link *l);
/* The oldest message that it has not sent; NULL: it has sent all. */
const struct message *pubsub_link_first(const struct pubsub_link *l);
/* Goes on behind that one. */
void pubsub_link_skip(struct pubsub_link *l);

#endif
