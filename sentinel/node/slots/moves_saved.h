/* moves_saved.h - the target of a move tells the source when the keys are on its disk.
 *
 * The change that gives the slots to the target also lists them as unsaved (stored_map_unsaved),
 * and no node deletes copies of such slots (moves_cleanup.h). The agent of the target's primary
 * then
 *
 *     1. shows its server the receipt of each such move (replication/cluster/slot_saves.h)
 *     2. waits until the server has saved
 *     3. takes these moves off the list, all in one change
 *
 * If the shard has lost the keys meanwhile, only former owners have them. Step 3 then also ends
 * their leftovers, so that they keep the keys and report them as strays (stray_keys.h).
 *
 * Process: sentinel, as a cluster's node. Crash: the next agent or primary begins at step 1.
 */
#ifndef KVSTASH_SENTINEL_MOVES_SAVED_H
#define KVSTASH_SENTINEL_MOVES_SAVED_H

#include "sentinel/node/node.h"

/* Why a slot cannot move back yet, or on key by key: that would delete the only saved copy. */
#define MOVES_SAVED_AWAITED                                                                        \
    "the slot's owner has not saved it since its last move: check its disk, and without "          \
    "appendonly send BGSAVE there. CONFIG SET save \"\" appendonly no also ends the wait, but a "  \
    "restart can then lose its keys"

struct moves_saved;

struct moves_saved *moves_saved_open(struct sentinel *s);
void moves_saved_close(struct moves_saved *w);
/* Each turn. */
void moves_saved_turn(struct moves_saved *w);

#endif
