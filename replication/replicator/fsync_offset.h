/* synced.h - how much of the leader's stream is on this server's disk: FACK, for WAITAOF there.
 *
 * The append-only file tells which ticket it has on the disk (persist_sh.synced), the leader wants
 * an offset. So the applier's place is noted now and then with the newest ticket.
 *
 * Process: replicator. Locks: none. Crash: the successor notes anew; until the next sync it tells
 * nothing.
 */
#ifndef KVSTASH_REPLICATOR_FSYNC_OFFSET_H
#define KVSTASH_REPLICATOR_FSYNC_OFFSET_H

#include <stdbool.h>
#include <stdint.h>

#define FSYNC_OFFSET_MARKS 32u

struct fsync_offset {
    struct fsync_offset_mark {
        uint64_t ticket, offset;
    } mark[FSYNC_OFFSET_MARKS]; /* both grow; those that are not on the disk yet */
    unsigned marks;
    uint64_t offset; /* up to here everything is on the disk; 0: not known */
    uint64_t next;   /* the records before this ticket have exactly that much of the stream */
};

/* Another stream, or another place in it. */
void fsync_offset_begin(struct fsync_offset *s);
/* What all tickets up to this one have changed has the stream up to the offset. */
void fsync_offset_note(struct fsync_offset *s, uint64_t ticket, uint64_t offset);
/* Everything before this ticket is on the disk. True: `offset` has grown. */
bool fsync_offset_advance(struct fsync_offset *s, uint64_t ticket);

#endif
