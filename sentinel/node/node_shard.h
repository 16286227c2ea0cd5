/* node_shard.h - monitors this node's shard, and fails it over, with the code of sentinel/groups.
 *
 * The shard is a group whose members come from the cluster map. This file also has the rules that a
 * cluster adds: when the primary is down, which replica may replace it, and when the server at a
 * node's address is not that node.
 *
 * Process: sentinel, as a cluster's node.
 */
#ifndef KVSTASH_SENTINEL_NODE_NODE_SHARD_H
#define KVSTASH_SENTINEL_NODE_NODE_SHARD_H

#include "sentinel/node/node.h"

/* Sets the hooks through which sentinel/groups asks about the shard's servers. */
void node_shard_set_hooks(struct node_hooks *hooks);
/* Each turn in NODE_MEMBER: makes the monitored group match the cluster map. */
void node_shard_turn(struct sentinel *s);

#endif
