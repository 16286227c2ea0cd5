/* node_address.h - detects the IP address at which other nodes reach this one.
 *
 * Unless cluster-announce-ip is set, the agent asks the kernel for the source address of the route
 * to another node. That address may change while the node runs.
 *
 * Process: sentinel, as a cluster's node.
 */
#ifndef KVSTASH_SENTINEL_NODE_ADDRESS_H
#define KVSTASH_SENTINEL_NODE_ADDRESS_H

#include "sentinel/node/node.h"

/* Learns this node's address from the route to another node, unless one is announced. */
void node_address_learn(struct sentinel *s, const char *other_ip);
/* The same, but only if this machine has lost the node's address. A node that was reached by name
 * may be in another network of this machine, and the cluster must not move into that network. */
void node_address_relearn(struct sentinel *s, const char *other_ip);
/* Learns it from the route to the first other node of this map. The only node of a cluster uses the
 * route to its former address. */
void node_address_check(struct sentinel *s, const struct stored_map *r);
/* Each turn. */
void node_address_turn(struct sentinel *s);

#endif
