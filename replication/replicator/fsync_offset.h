/* fsync_offset.h - tracks up to which replication offset a replica has fsynced its data. The
 * replica reports that as FACK, for WAITAOF at the primary.
 *
 * The persister reports which ticket of the append-only file is on the disk (persist_sh.synced),
 * but the primary needs an offset. So the replicator regularly records the applied offset together
 * with the newest ticket.
 *
 * Process: replicator. Locks: none. Crash: the next replicator starts without marks, and reports no
 * offset until the next fsync.
 */
#ifndef KVSTASH_REPLICATOR_FSYNC_OFFSET_H
#define KVSTASH_REPLICATOR_FSYNC_OFFSET_H

#include <stdbool.h>
#include <stdint.h>

#define FSYNC_OFFSET_MARKS 32u

struct fsync_offset {
    struct fsync_offset_mark {
        uint64_t ticket, offset, db;
    } mark[FSYNC_OFFSET_MARKS]; /* ascending; only those that are not on the disk yet */
    unsigned marks;
    uint64_t offset; /* up to here everything is on the disk; 0: not known */
    uint64_t db;     /* the database that the stream has selected there */
    uint64_t next;   /* the records before this ticket have exactly that much of the stream */
};

/* Resets the state for another stream, or for another position in it. */
void fsync_offset_begin(struct fsync_offset *s);
/* Records that the commits up to this ticket contain the stream up to this offset, at which it
 * has selected this database. */
void fsync_offset_note(struct fsync_offset *s, uint64_t ticket, uint64_t offset, uint64_t db);
/* Everything before this ticket is on the disk. True: `offset` has grown. */
bool fsync_offset_advance(struct fsync_offset *s, uint64_t ticket);

#endif
