/* node_address.h - the address by which other nodes reach this one, unless one is announced.
 *
 * The system is asked from which address it would speak to another node. That may change while the
 * node runs.
 *
 * Process: sentinel, as a cluster's node.
 */
#ifndef KVSTASH_SENTINEL_NODE_ADDRESS_H
#define KVSTASH_SENTINEL_NODE_ADDRESS_H

#include "sentinel/node/node.h"

/* Learns the own address from the way to another node, unless one is announced. */
void node_address_learn(struct sentinel *s, const char *other_ip);
/* The same only if this machine has lost the address that the node had. A node that was reached
 * by a name may lie in another network of this machine, and must not draw the cluster there. */
void node_address_relearn(struct sentinel *s, const char *other_ip);
/* Learns it from the way to the first other node of this map. The only node of a cluster uses the
 * way to its former address. */
void node_address_check(struct sentinel *s, const struct stored_map *r);
/* Each turn. */
void node_address_turn(struct sentinel *s);

#endif
