/* watch_mark.h - marks of watched keys: a command that changes a key marks all its watchers.
 *
 * A watcher is an observer (shm_observe.h). Its state says what the key was like when the watching
 * began, and whether it has changed since (clients/watch.h).
 *
 * Process: workers, housekeeper. Locks: the key's shard, in a transaction. Crash: class T. Fails:
 * tx->want.
 */
#ifndef KVSTASH_EXEC_WATCH_MARK_H
#define KVSTASH_EXEC_WATCH_MARK_H

#include "runtime/call/cmd.h"
#include "shm/index/shm_observe.h"

/* An observer's state. */
enum watch_state {
    WATCH_CHANGED = 1, /* since; the rest is of the time when the watching began */
    WATCH_EXISTS = 2,
    WATCH_STALE = 4, /* it is there still, but its time was over */
};

/* What a key is like now: EXISTS, STALE or 0. */
unsigned watch_mark_state(struct cmd *c, unsigned shard, unsigned db, uint64_t position);

/* The observer's key was changed; `expired`: it was deleted because its time was over. */
bool watch_mark(struct shm_tx *tx, struct shm_observer_sh *o, bool expired);
/* A part's db_flushed and dbs_swapped (runtime/server/part.h). */
bool watch_mark_flushed(struct engine *e, unsigned shard, unsigned db);
bool watch_mark_swapped(struct cmd *c, unsigned shard, unsigned a, unsigned b);

#endif
