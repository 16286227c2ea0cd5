/* empty_primary.h - makes a primary that has lost its last slot a replica of that slot's new owner,
 * together with its own replicas.
 *
 * So a node that serves nothing keeps a copy of another shard. It stays a primary with
 * cluster-allow-replica-migration no, or if its slots are now unassigned (CLUSTER DELSLOTS).
 *
 * A replica replaces its data with its primary's. So the agent first waits until its server has no
 * key and imports no slot. The leftovers of moves are deleted soon (moves_cleanup.h). Other keys in
 * foreign slots may be the only copy; the node then stays a primary until somebody deletes them.
 *
 * Process: sentinel, as a cluster's node. Crash: only this process knows which slot was the last,
 * so if it exits before it has updated the cluster map, the node stays a primary. Fails: without
 * etcd it tries again.
 */
#ifndef KVSTASH_NODE_SLOTS_EMPTY_PRIMARY_H
#define KVSTASH_NODE_SLOTS_EMPTY_PRIMARY_H

#include "sentinel/node/node.h"

/* Call this for each new cluster map, because a slot can come and go between two turns. */
void empty_primary_note_map(struct sentinel *s);
/* Each turn. */
void empty_primary_turn(struct sentinel *s);
/* CLUSTER DELSLOTS has removed slots here. This node must not replicate the one that gets them
 * later. */
void empty_primary_note_delslots(struct sentinel *s);

#endif
