/* replica_migration.h - moves a spare replica to a primary whose replicas are all down (an orphan).
 *
 * So a cluster survives the loss of one machine after another, as long as it has spare replicas. A
 * primary keeps cluster-migration-barrier replicas, and at least one. With
 * cluster-allow-replica-migration no, a replica never moves.
 *
 * All nodes know which nodes are up, and choose the same replica: the one with the lowest ID in the
 * shards with the most live replicas. Its own agent moves it to the other shard, as for CLUSTER
 * REPLICATE. If two move at once because one had outdated information, the orphan gets one more
 * than it needs, which is harmless.
 *
 * Process: sentinel, as a cluster's node. Fails: without etcd no replica moves.
 */
#ifndef KVSTASH_NODE_MEMBERSHIP_REPLICA_MIGRATION_H
#define KVSTASH_NODE_MEMBERSHIP_REPLICA_MIGRATION_H

#include "sentinel/node/node.h"

/* Each turn. */
void replica_migration_turn(struct sentinel *s);

#endif
