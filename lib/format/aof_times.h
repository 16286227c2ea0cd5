/* aof_times.h - finds the times to which a log can restore the data, and the flushes in it.
 *
 * "The data at second T" are those just before T began. A log reaches T if it shows the place that
 * divides the commands before T from the others:
 *
 *     base of second 10, #TS:10, commands, #TS:14, commands, end
 *                                          ^ 11 to 14        ^ 15
 *
 * Second 10 is not reached, because the base may have writes of that second; the log before it
 * reaches 10. Second 16 is not reached, because nobody knows what came after the log's end.
 * Commands without a time, as older versions wrote them, leave a gap up to the next time. If the
 * clock was set back, a log reaches some seconds twice; the later place counts.
 *
 * Redis writes one #TS line a second, and does not repeat it in the increment that a rewrite
 * begins. So the commands between a base and the first line are before that line's second. The
 * seconds in between are not reached: the log looks the same if times were switched on later.
 *
 * A place is a number of bytes of the log's files, one after the other, and never lies inside a
 * transaction. A scan reads all commands, and of a base only its head.
 *
 * Process: master, kvstash-cli. Locks: none; a server may be appending. Fails: a log counts as far
 * as it can be read, and `damage` says why it ends there.
 */
#ifndef KVSTASH_FORMAT_AOF_TIMES_H
#define KVSTASH_FORMAT_AOF_TIMES_H

#include <limits.h>

#include "lib/format/aof_manifest.h"

struct aof_flush {
    int64_t second; /* 0: the log has no time for it */
    int64_t db;     /* of FLUSHDB; -1: FLUSHALL */
    uint64_t place; /* in front of it, or of its transaction */
};

/* Zero it, and fill in the first part. */
struct aof_times {
    int64_t wanted_s; /* the second whose place is looked for */
    /* called often, with the bytes read so far; may be NULL */
    void (*progress)(void *arg, uint64_t bytes);
    void *arg;
    /* of the last scan */
    unsigned found;               /* how often the log reaches wanted_s */
    uint64_t place;               /* the last of these places */
    char first[AOF_NAME_MAX + 1]; /* the log's first file */
    struct buf flushes;           /* see aof_times_flushes */
    /* of all scans */
    char damage[PATH_MAX + 256]; /* the first file that could not be read to its end; "": none */
    struct buf ranges;
    uint64_t bytes;
};

/* Reads the log of this manifest (aof_logs.h). False: memory is short. */
bool aof_times_scan(struct aof_times *t, const char *manifest);
/* The flushes of the last scan, in the log's order; valid until the next scan. */
const struct aof_flush *aof_times_flushes(const struct aof_times *t, size_t *count);
/* Appends the seconds that all scanned logs reach, as "A to B, and C to D" in UTC, with a NUL.
 * False: they reach none. */
bool aof_times_print(struct aof_times *t, struct buf *text);
void aof_times_destroy(struct aof_times *t);

#endif
