/* emptied.h - a master whose last slot has moved to another node becomes a replica of that node, and its own
 * replicas go with it.
 *
 * So a node that serves nothing any more keeps a copy of what others serve. With
 * cluster-allow-replica-migration no it stays a master, and so does one whose slots belong to nobody now
 * (CLUSTER DELSLOTS).
 *
 * A replica takes its master's data instead of its own. So the agent first waits until its server has no key,
 * and no slot is on its way there: what moves have left behind is deleted soon (moves_sweep.h). Other keys in
 * slots of other nodes may be the only copy; then the node stays a master until somebody deletes them.
 *
 * Process: sentinel, as a cluster's node. Crash: only this process knows which slot was there last, so if it
 * ends before the change, the node stays a master. Fails: without the engine it tries again.
 */
#ifndef KVSTASH_NODE_SLOTS_EMPTY_PRIMARY_H
#define KVSTASH_NODE_SLOTS_EMPTY_PRIMARY_H

#include "sentinel/node/node.h"

/* With each new roster, because a slot can come and go between two turns. */
void empty_primary_note_map(struct sentinel *s);
/* Each turn. */
void empty_primary_turn(struct sentinel *s);
/* This node was told to give slots up (CLUSTER DELSLOTS), which another one may get later. */
void empty_primary_note_delslots(struct sentinel *s);

#endif
