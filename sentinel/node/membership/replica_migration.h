/* orphans.h - a master whose replicas have all died gets one from a master that has several.
 *
 * So a cluster outlives one machine after the other, as far as there are replicas to spare. A master keeps
 * cluster-migration-barrier of them, and one at least; with cluster-allow-replica-migration no its replicas stay.
 *
 * All nodes know who lives, and reckon alike which replica goes: of the groups with most living ones that with
 * the lowest id. Its own agent enters it into the other group, as with CLUSTER REPLICATE. Where two go at
 * once, because one of them saw something late, there is one more than needed, and no harm.
 *
 * Process: sentinel, as a cluster's node. Fails: without the engine nobody goes.
 */
#ifndef KVSTASH_NODE_MEMBERSHIP_REPLICA_MIGRATION_H
#define KVSTASH_NODE_MEMBERSHIP_REPLICA_MIGRATION_H

#include "sentinel/node/node.h"

/* Each turn. */
void replica_migration_turn(struct sentinel *s);

#endif
