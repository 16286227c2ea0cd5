/* etcd_placement.h - moves etcd's members onto primaries, and into different failure domains.
 *
 * Each node asks lib/topology/placement.h for the next step, and takes it if the step is its own.
 * The record of members in etcd lets one node join or leave at a time
 * (sentinel/etcd/etcd_members.h).
 *
 * Process: sentinel, as a cluster's node. Fails: never; sentinel/etcd logs its own errors.
 */
#ifndef KVSTASH_NODE_MEMBERSHIP_ETCD_PLACEMENT_H
#define KVSTASH_NODE_MEMBERSHIP_ETCD_PLACEMENT_H

#include "sentinel/node/node.h"

/* Each turn. */
void etcd_placement_turn(struct sentinel *s);
/* The node's failure-domain, or else its address. Valid until the turn ends or n changes. */
const char *etcd_placement_domain(const struct sentinel *s, const struct stored_node *n);

#endif
