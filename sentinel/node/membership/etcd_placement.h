/* seats.h - moves the engine's members to masters, and into different failure domains.
 *
 * Each node asks lib/topology/placement.h for the next step, and takes it if it is its own. The
 * engine's record lets one node join or leave at a time (sentinel/engine/grow.h). Nothing moves
 * while a node of an earlier version lives: its member would not leave.
 *
 * Process: sentinel, as a cluster's node. Fails: never; the engine logs its own trouble.
 */
#ifndef KVSTASH_NODE_MEMBERSHIP_ETCD_PLACEMENT_H
#define KVSTASH_NODE_MEMBERSHIP_ETCD_PLACEMENT_H

#include "sentinel/node/node.h"

/* Each turn. */
void etcd_placement_turn(struct sentinel *s);
/* The node's failure-domain, or else its address. Valid until the turn ends or n changes. */
const char *etcd_placement_domain(const struct sentinel *s, const struct stored_node *n);

#endif
