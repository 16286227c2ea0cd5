/* lost.h - what only this server has, because the new leader did not get it in time.
 *
 * The new leader goes on from an older end of the stream, and gives this server a full copy. Before
 * that the commands behind that end go to lost-TOKEN.aof in the data directory, as far as the
 * stream still has them; TOKEN is that of the leader that wrote them. INFO counts them.
 * `redis-cli --pipe` runs the file again, if its administrator wants that. A server that started
 * from files or on a new disk has no stream, and after two changes the new leader does not know what
 * it lacks. Then the persister keeps all data as a snapshot before it loads the copy
 * (persist/reread.h).
 *
 * Any other replica with save points or an append-only file gets such a snapshot too, unless the
 * primary's history (replica/history.h) shows that the copy continues its data.
 *
 * Process: replicator. Locks: none. Crash: the file is written anew.
 */
#ifndef KVSTASH_REPLICATOR_LOST_WRITES_H
#define KVSTASH_REPLICATOR_LOST_WRITES_H

#include "replication/replicator/replicator.h"

/* Do the data need a snapshot before the copy replaces them? */
enum lost_writes_snapshot {
    LOST_NO_SNAPSHOT,
    LOST_SNAPSHOT_WANTED,   /* the full sync goes on if that fails */
    LOST_SNAPSHOT_REQUIRED, /* it goes on only if the disk is full: a group's server has the only copy */
};

/* copy: what the full sync contains, with its own stream first. Where leaders have tokens, the new
 * leader has this server's stream up to `from` (UINT64_MAX: not known), where `db` is selected. */
enum lost_writes_snapshot lost_writes_save(
    struct replicator *r, const struct history_list *copy, uint64_t from, uint64_t db);
/* A cluster's replica leaves its shard, whose primary keeps the data. */
void lost_writes_leave_shard(struct replicator *r);

#endif
