/* meet.h - CLUSTER MEET: two agents agree which of them joins the other's etcd cluster.
 *
 *     SENTINEL NODE MEET id ip port nodes   sent to the other node's cluster port. nodes: how
 *                                           many use the sender's etcd; 0: it has none
 *         etcd's address                    the sender joins it. If neither had an etcd, the
 *                                           receiver has created one
 *         JOINS                             the receiver has none, and joins the sender's
 *         WAIT                              the sender should ask again soon
 *     SENTINEL NODE COME id nodes           both have one: a node that is alone gives its etcd up
 *         WAIT, GO                          the receiver does so; or the sender must
 *
 * Two nodes that meet each other at the same moment would create two etcd clusters. So a node with
 * a MEET of its own in progress creates one only for a node with a higher ID.
 *
 * A client waits for some seconds, and then gets OK if the other node is reachable but busy.
 * cluster-config-file records the pending MEET, so a restarted agent continues it.
 *
 * Process: sentinel, as a cluster's node. Fails: returned, as an error text for the client.
 */
#ifndef KVSTASH_SENTINEL_MEET_H
#define KVSTASH_SENTINEL_MEET_H

#include "sentinel/node/node.h"

void meet_open(struct sentinel *s);
void meet_close(struct sentinel *s);
/* Each turn. */
void meet_turn(struct sentinel *s);

/* `wrong` is NULL if both nodes are in one cluster now, or will be as soon as etcd has started. */
typedef void meet_done(struct sentinel *s, const char *wrong);
/* at: the other node's cluster port. Returns false if another MEET is in progress. */
bool meet_begin(struct sentinel *s, const struct endpoint *at, meet_done *done);

#endif
