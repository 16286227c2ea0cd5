/* waiting_kept.h - clients that wait for data, while the whole keyspace is replaced.
 *
 * What they wait with lies in the shards (waiting.h), which are emptied then. So it is copied out before, and put back behind the
 * load in the same order; those whose keys are there by then are served. Their times go on, because their workers count them.
 *
 * Process: who replaces the data, while the gate is closed to others. Locks: takes all shards, some milliseconds at a time.
 * Crash: the copy is private; a successor ends the waits, so that nobody waits for what no longer stands anywhere.
 */
#ifndef KVSTASH_CLIENTS_WAITING_KEPT_H
#define KVSTASH_CLIENTS_WAITING_KEPT_H

#include "lib/base/buf.h"
#include "runtime/server/engine.h"

/* Copies the records out, behind what `kept` has. */
void waiting_keep(const struct engine *e, struct buf *kept);
/* Serves who can be served. wiped: the shards were emptied, so the records are put back first. False: there was no memory for all. */
bool waiting_restore(struct engine *e, const struct buf *kept, bool wiped);
/* All clients that wait are answered with the error of CLIENT UNBLOCK. */
void waiting_end_all(struct engine *e);

#endif
