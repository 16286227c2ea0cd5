/* watch_mark.h - the writer's side of WATCH: a command that changes a key marks all its watchers.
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
    WATCH_CHANGED = 1, /* the other bits describe the key at the time of WATCH */
    WATCH_EXISTS = 2,
    WATCH_STALE = 4, /* it still existed, but had expired */
};

/* Returns the key's present state: WATCH_EXISTS, WATCH_STALE or 0. */
unsigned watch_mark_state(struct cmd *c, unsigned shard, unsigned db, uint64_t position);

/* Marks the observer's key as changed. `expired`: it was deleted because it had expired. */
bool watch_mark(struct shm_tx *tx, struct shm_observer_sh *o, bool expired);
/* A part's db_flushed and dbs_swapped (runtime/server/part.h). */
bool watch_mark_flushed(struct engine *e, unsigned shard, unsigned db);
bool watch_mark_swapped(struct cmd *c, unsigned shard, unsigned a, unsigned b);

#endif
