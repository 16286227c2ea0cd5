/* lost.h - what only this server has, because it led and another one did not get it in time.
 *
 * The new leader goes on from an older end of the stream, and gives this server a full copy. Before
 * that the commands behind that end go to lost-TOKEN.aof in the data directory, as far as the
 * stream still has them; TOKEN is that under which this server led. INFO counts them.
 * `redis-cli --pipe` runs the file again, if its administrator wants that. If leaders have changed
 * twice meanwhile, the new one does not know what it lacks: then there is only a warning.
 *
 * Process: replicator. Locks: none. Crash: the file is written anew.
 */
#ifndef KVSTASH_REPLICATOR_LOST_H
#define KVSTASH_REPLICATOR_LOST_H

#include "replication/replicator/replicator.h"

/* from: what the new leader has of this server's stream ends there; db: selected there. */
void lost_keep(struct replicator *r, uint64_t from, uint64_t db);

#endif
