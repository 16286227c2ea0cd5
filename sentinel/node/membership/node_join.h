/* node_join.h - how a node enters a cluster, and leaves it.
 *
 * It enters itself in the roster at each start, since its address may be another one. When it
 * leaves, its member of the engine goes first; then the program begins anew, alone.
 *
 * Process: sentinel, as a cluster's node.
 */
#ifndef KVSTASH_SENTINEL_NODE_JOIN_H
#define KVSTASH_SENTINEL_NODE_JOIN_H

#include "sentinel/node/node.h"

/* Joins the engine that it has now. */
void node_join(struct sentinel *s);
/* The program begins anew, without engine, as soon as the other nodes' engine can do without it;
 * the roster keeps the own slots or none. */
void node_begin_leave(struct sentinel *s, bool with_slots);

/* Each turn: enters the roster, if it is about to join. */
void node_join_turn(struct sentinel *s);
/* Each turn of one that leaves. */
void node_leave_turn(struct sentinel *s);
/* While this node leaves, the others may do so, too: the engine's newest roster tells. */
void node_check_others_remain(struct node *n, const struct store_item *map);
/* The change by which it enters: it alone may run before the node is a member. */
const char *node_enter(struct sentinel *s, struct stored_map *r, void *arg);

#endif
