/* move_switch.h - hands the writes over from the source to the target.
 *
 *     1. compare both sides, until few keys are left to compare (move_compare.h)
 *     2. CLIENT PAUSE WRITE at the source; apply and compare the rest
 *     3. fence the source (move_fence.h); apply and compare what has come before the fence
 *     4. store `switching` on each shard of the target
 *     5. release the target, so that it accepts writes; end the pause
 *
 * Only the fence decides which writes the target must have. The pause may run out or be lost in a
 * failover: it serves to hide a failed attempt from the clients.
 *
 * Process: kvstash-cli. Crash: in step 2 the pause runs out. In steps 3 to 5 both sides may refuse
 * writes, until the same command runs again. Fails: false, with the fault; before step 4 the source
 * goes on, if it can be reached.
 */
#ifndef KVSTASH_CLI_MOVE_SWITCH_H
#define KVSTASH_CLI_MOVE_SWITCH_H

#include "cli/move/move_follow.h"

#define MOVE_STILL_FENCED                                                                          \
    "The source may refuse writes until a switch succeeds, or --to SOURCE --switch --force"

/* The follower has caught up, and no slot moves. The move gets this number, unless the source has its
 * fence already. *is_decided is set at step 4. */
bool move_switch(struct move_follow *f, uint64_t number, bool *is_decided);
/* Two ends for an interrupted switch, on a target that has been taken: step 5, or back before step 4. */
bool move_switch_finish(struct move_side *from, struct move_side *to);
bool move_switch_take_back(struct move_side *to);
/* Lets clients write to this side without its source, and says how far its data reach. It also
 * lifts a fence. It refuses an incomplete copy. */
bool move_switch_force(struct move_side *to);

#endif
