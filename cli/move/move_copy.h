/* move_copy.h - replaces the target's data with snapshots of the source.
 *
 *     1. receive all snapshots (move_snapshots.h), so that the copy outlasts the source
 *     2. check them (move_check.h), and keep the target's former data in a file (restore_keep.h)
 *     3. store the record `copying`
 *     4. delete the former data, and import the snapshots
 *
 * For kv-stash, steps 2 to 4 are a restore (restore.h): its clients get LOADING meanwhile. In the end
 * the records get the positions of the snapshots.
 *
 * Process: kvstash-cli. Crash: before step 3 the target is as it was; after it the next run copies
 * again. Fails: false, with the fault.
 */
#ifndef KVSTASH_CLI_MOVE_COPY_H
#define KVSTASH_CLI_MOVE_COPY_H

#include "cli/move/move_follow.h"

/* The target has been taken, and f->record names the move. *has_changed is set at step 3. */
bool move_copy(struct move_follow *f, const struct move_verdict *v, bool *has_changed);

#endif
