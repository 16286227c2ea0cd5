/* node_group.h - the group to which the node's server belongs, watched as sentinels do it.
 *
 * Its members are those of the roster. Here stands, too, what the cluster adds to the rules of
 * sentinel/groups: when the primary is down, which replica may replace it, and which server is a
 * stranger at a node's address.
 *
 * Process: sentinel, as a cluster's node.
 */
#ifndef KVSTASH_SENTINEL_NODE_NODE_SHARD_H
#define KVSTASH_SENTINEL_NODE_NODE_SHARD_H

#include "sentinel/node/node.h"

/* Sets what sentinel/groups asks of a member. */
void node_shard_set_hooks(struct node_hooks *hooks);
/* Each turn of a member: the group is that of the roster. */
void node_shard_turn(struct sentinel *s);

#endif
