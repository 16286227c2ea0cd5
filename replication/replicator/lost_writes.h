/* lost_writes.h - saves the writes that the new primary never received, before a full sync replaces
 * this server's data.
 *
 * The new primary continues from an earlier offset, and sends this server a full sync. The server
 * first writes the commands after that offset to lost-TOKEN.aof in the data directory, if the
 * backlog still has them; TOKEN is that of the primary that accepted them. INFO counts them, and an
 * administrator can replay the file with `redis-cli --pipe`. A server that started from files or on
 * a new disk has no backlog, and after two failovers the new primary does not know what it lacks.
 * In these cases the persister saves all data as a snapshot before it loads the full sync
 * (persist/reread.h).
 *
 * Any other replica with save points or an append-only file saves such a snapshot too, unless the
 * primary's history (replica/history.h) shows that the full sync continues its data.
 *
 * Process: replicator. Locks: CONFIG, to read parameters. Crash: the next replicator writes the
 * file again.
 */
#ifndef KVSTASH_REPLICATOR_LOST_WRITES_H
#define KVSTASH_REPLICATOR_LOST_WRITES_H

#include "replication/replicator/replicator.h"

/* Do the data need a snapshot before the full sync replaces them? */
enum lost_writes_snapshot {
    LOST_NO_SNAPSHOT,
    LOST_SNAPSHOT_WANTED,  /* the full sync continues if the snapshot fails */
    LOST_SNAPSHOT_OF_TAIL, /* likewise, and it lacks only what the primary's log lost in a crash */
    /* The full sync continues without the snapshot only if the disk is full: this group member has
     * the only copy. */
    LOST_SNAPSHOT_REQUIRED,
};

/* Saves the lost commands if it can, and returns whether a snapshot is needed. copy: the history of
 * the full sync, with its own stream first. Where primaries have tokens, the new primary has this
 * server's stream up to `from` (UINT64_MAX: not known), where `db` is selected. */
enum lost_writes_snapshot lost_writes_save(
    struct replicator *r, const struct history_list *copy, uint64_t from, uint64_t db);
/* A cluster's replica leaves its shard, whose primary keeps the data. */
void lost_writes_leave_shard(struct replicator *r);

#endif
