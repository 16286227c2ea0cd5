/* down.h - the cluster's verdict on a node: gathers the facts for lib/topology/verdict.h from etcd.
 *
 * Failovers, CLUSTERDOWN and CLUSTER NODES all use it. While etcd does not answer, no failover is
 * possible, and a node counts as up while its agent replies to this one (mesh.h).
 *
 * Process: sentinel, as a cluster's node. All nodes passed here are entries of a roster.
 */
#ifndef KVSTASH_SENTINEL_DOWN_H
#define KVSTASH_SENTINEL_DOWN_H

#include "lib/topology/verdict.h"
#include "sentinel/node/node.h"

/* Also for this node itself. A replica is only ever up or silent. */
enum verdict down_verdict(const struct sentinel *s, const struct stored_node *n);
/* Is this primary's heartbeat late, or does any node miss its server? */
bool down_is_suspect(const struct sentinel *s, const struct stored_node *primary);
/* Do most nodes miss its server at this moment? */
bool down_is_missed(const struct sentinel *s, const struct stored_node *n);
/* Is it another node, and a primary that has failed, which a replica is about to replace? */
bool down_has_successor(const struct sentinel *s, const struct stored_node *n);

#endif
