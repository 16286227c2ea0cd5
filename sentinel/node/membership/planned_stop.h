/* planned_stop.h - prepares the cluster for a shutdown or an upgrade of this node's server.
 *
 *     AWAY             a new binary takes over: clients wait for a moment
 *     AWAY END s       the server shuts down: a primary first fails over to one of its replicas
 *     AWAY DESERTED s  the same for a primary whose replicas have all gone: it does not fail over
 *
 * s is the server's shutdown-timeout.
 * The server sends these as tasks (tasks.h). While the answer is "failed" it asks again, for a
 * limited time. If it keeps running after all, it stops asking, and the agent promotes no replica.
 *
 * The node's etcd member stops with the server for some seconds, and etcd tolerates one missing
 * member. So the node waits until the other members run. Nodes that are upgraded at once go one
 * after the other: the etcd key `away` is a lock, and names its holder. A node that shuts down does
 * not wait for the lock, since all may be shutting down. It may never return, so it gives its
 * member up if etcd needs that (etcd_members_hand_over).
 *
 * Process: sentinel, as a cluster's node. Crash: a lock that nobody releases expires after some
 * seconds.
 */
#ifndef KVSTASH_NODE_MEMBERSHIP_PLANNED_STOP_H
#define KVSTASH_NODE_MEMBERSHIP_PLANNED_STOP_H

#include "sentinel/etcd/store.h"
#include "sentinel/node/node.h"

void planned_stop_open(struct sentinel *s);
void planned_stop_close(struct sentinel *s);
/* Takes an item that was read from etcd. Ignores all keys but the lock. */
void planned_stop_take(struct sentinel *s, const struct store_item *item);
/* Forgets the lock, because etcd was replaced or has lost its data. */
void planned_stop_restart(struct sentinel *s);
/* Does any node hold the upgrade lock? */
bool planned_stop_is_locked(const struct sentinel *s);
/* Each turn: releases the lock after this node's upgrade, or if none took place. */
void planned_stop_turn(struct sentinel *s);

#endif
