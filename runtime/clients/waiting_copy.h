/* waiting_copy.h - preserves blocked clients while the whole keyspace is replaced.
 *
 * Their observers lie in the shards (waiting.h), which a load empties. So the observers are copied
 * out before, and put back after the load in the same order. Clients whose keys exist by then are
 * served. Their timeouts keep running, because their workers count them.
 *
 * Process: the one that replaces the data, while the gate is closed to others. Locks: takes all
 * shards, some milliseconds at a time.
 * Crash: the copy is private; a successor unblocks the clients, so that none waits without an
 * observer.
 */
#ifndef KVSTASH_CLIENTS_WAITING_COPY_H
#define KVSTASH_CLIENTS_WAITING_COPY_H

#include "lib/base/buf.h"
#include "runtime/server/engine.h"

/* Appends copies of the observers to `kept`. */
void waiting_copy_save(const struct engine *e, struct buf *kept);
/* Serves the clients whose keys have data. wiped: the shards were emptied, so it puts the observers
 * back first. False: there was no memory for all. */
bool waiting_copy_restore(struct engine *e, const struct buf *kept, bool wiped);
/* Answers all blocked clients with the error of CLIENT UNBLOCK. */
void waiting_copy_unblock_all(struct engine *e);

#endif
