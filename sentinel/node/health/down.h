/* down.h - finds out whether the cluster considers a node down.
 *
 * It gathers heartbeats and reports from etcd, and lib/topology/verdict.h decides. Failovers,
 * CLUSTERDOWN and CLUSTER NODES all use the result. While etcd does not answer, no failover is
 * possible, and a node counts as up while its agent replies to this one (peer_links.h).
 *
 * Process: sentinel, as a cluster's node. All nodes passed here are entries of a cluster map.
 */
#ifndef KVSTASH_SENTINEL_DOWN_H
#define KVSTASH_SENTINEL_DOWN_H

#include "lib/topology/verdict.h"
#include "sentinel/node/node.h"

/* n may be this node itself. A replica is only ever up or silent. */
enum verdict down_verdict(const struct sentinel *s, const struct stored_node *n);
/* Is this primary's heartbeat late, or does any node fail to reach its server? */
bool down_is_suspect(const struct sentinel *s, const struct stored_node *primary);
/* Do most nodes fail to reach its server at this moment? */
bool down_is_missed(const struct sentinel *s, const struct stored_node *n);
/* Is it another node, and a primary that has failed, which a replica is about to replace? */
bool down_has_successor(const struct sentinel *s, const struct stored_node *n);

#endif
