/* moves_cleanup.h - deletes the keys that a slot move leaves at its source, or at its target if it
 * was interrupted.
 *
 * The cluster map lists these slots (stored_map_leftovers): for the target before the first key is
 * copied, and for the source in the transaction that reassigns them. No other keys in foreign slots
 * are deleted: those that were migrated one by one, for instance, may be the only copy.
 *
 * The agent clears a slot only if no pending transaction can still assign it to this node:
 *
 *     1. it asks its server which client was the last to copy slots to it
 *     2. it reads the newest cluster map. Transactions of an earlier agent fail, because this one
 *        has changed the map to register itself. So do those of another primary of the group,
 *        which compare the group's record. A move of this agent does not end while its transaction
 *        may still commit
 *     3. once the server has that map, it clears the slots whose owner is up and has saved them
 *        (moves_saved.h, KVSTASH CLEAR); then it saves too
 *     4. the agent takes the slots off the list
 *
 * If a new move begins meanwhile, its program first sends KVSTASH FILL. The server then refuses a
 * CLEAR with the client id of step 1 (cluster/handover.h). If the agent dies, the next one
 * continues.
 *
 * Process: sentinel, as a cluster's node. Fails: it tries again.
 */
#ifndef KVSTASH_NODE_SLOTS_MOVES_CLEANUP_H
#define KVSTASH_NODE_SLOTS_MOVES_CLEANUP_H

#include "sentinel/node/node.h"

struct moves_cleanup;

struct moves_cleanup *moves_cleanup_open(struct sentinel *s);
void moves_cleanup_close(struct moves_cleanup *w);
/* Each turn. */
void moves_cleanup_turn(struct moves_cleanup *w);

#endif
