/* node_join.h - adds this node to a cluster's map, and makes it leave a cluster.
 *
 * The node writes its entry in the cluster map at each start, since its address may have changed.
 * When it leaves, it first removes its etcd member; then the agent restarts without a cluster.
 *
 * Process: sentinel, as a cluster's node.
 */
#ifndef KVSTASH_SENTINEL_NODE_JOIN_H
#define KVSTASH_SENTINEL_NODE_JOIN_H

#include "sentinel/node/node.h"

/* Begins to join the cluster whose etcd the node now uses. */
void node_join(struct sentinel *s);
/* Begins to leave: the agent restarts without etcd as soon as the other nodes' etcd can do without
 * it. The node keeps its slots only if with_slots is set. */
void node_begin_leave(struct sentinel *s, bool with_slots);

/* Each turn: a joining node writes its entry in the cluster map. */
void node_join_turn(struct sentinel *s);
/* Each turn while the node is leaving. */
void node_leave_turn(struct sentinel *s);
/* Notes whether etcd's newest map still has nodes: the others may leave while this one does. */
void node_check_others_remain(struct node *n, const struct store_item *map);
/* The map edit that adds this node. It is the only edit that may run while the node is joining. */
const char *node_enter(struct sentinel *s, struct stored_map *r, void *arg);

#endif
