/* oom_resync.h - decides whether a replica that keeps running out of memory at one stream offset
 * should request a full sync.
 *
 * A transaction may need more memory while it runs than its result does, and the primary may have
 * deleted much since. A full sync skips that part of the stream. But it gives up the replica's
 * data, so the replica first asks the primary for INFO memory, and takes a full sync only if those
 * data fit here by a wide margin: old data are better than none.
 *
 * Process: replicator. Locks: none. Crash: the next replicator counts the failures from 0.
 */
#ifndef KVSTASH_REPLICATOR_OOM_RESYNC_H
#define KVSTASH_REPLICATOR_OOM_RESYNC_H

#include <stdbool.h>
#include <stdint.h>

struct oom_resync {    /* all zero: no failure so far */
    uint64_t offset;   /* at which the stream has failed last */
    unsigned failures; /* there, in a row */
    /* From the primary's INFO, in bytes; `used` 0: not reported. */
    uint64_t used, buffers, cold_plain, cold_stored;
};

/* This server's room for data. */
struct oom_resync_room {
    uint64_t capacity;     /* in bytes */
    bool compresses;       /* cold-compression */
    bool primary_is_redis; /* the primary's figures may be those of Redis */
};

/* Records that the command or transaction at this offset ran out of memory. */
void oom_resync_note(struct oom_resync *s, uint64_t offset);
/* Has that happened twice at this offset? Then the caller asks for INFO memory. */
bool oom_resync_is_stuck(const struct oom_resync *s, uint64_t offset);
/* Was it the latest failure that made the replica stuck? */
bool oom_resync_is_newly_stuck(const struct oom_resync *s);
/* Takes a line of the reply. Unknown lines do no harm. */
void oom_resync_take_info(struct oom_resync *s, const char *line);
/* Do the primary's data fit? Also false if it has not reported their size. */
bool oom_resync_data_fit(const struct oom_resync *s, const struct oom_resync_room *room);

#endif
