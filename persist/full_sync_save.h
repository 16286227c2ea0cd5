/* full_sync_save.h - writes the snapshot for a full sync, and passes it to the replicator.
 *
 * One snapshot serves all replicas that ask before it is complete. Its file has no name when the
 * replicator gets it, so it disappears after the last of these replicas has read it.
 *
 * Process: persister, main thread. Locks: those of snapshot.h. Crash: a successor finds the open
 * request, and starts the snapshot again. Fails: logged, and reported to the replicas, which ask
 * again.
 */
#ifndef KVSTASH_PERSIST_FULL_SYNC_SAVE_H
#define KVSTASH_PERSIST_FULL_SYNC_SAVE_H

#include "persist/persister.h"

/* Removes the file that a dead persister may have left. */
void full_sync_save_open(struct persister *p);
/* Starts the requested snapshot, when no other one runs. */
void full_sync_save_turn(struct persister *p);

#endif
