/* refusals.h - counts the commands that were refused for lack of memory or disk, by the limit that
 * they met. INFO, MEMORY DOCTOR, the log and the metrics all read these counts.
 *
 * Code that refuses a command calls refusals_count once for it. Code that reports calls
 * refusals_read; a count that has grown since its last call means that commands are being refused
 * now.
 *
 * The counts lie in the region's header, so they outlive each process, and begin at 0 with the region;
 * CONFIG RESETSTAT leaves them. They only grow.
 *
 * Process: workers count; any process that maps the region reads. Locks: none. Crash: a death
 * between the two stores leaves a time without its count.
 */
#ifndef KVSTASH_SERVER_REFUSALS_H
#define KVSTASH_SERVER_REFUSALS_H

#include <stdint.h>

#include "shm/tx/shm_tx.h"

/* The limit that was met. Add new ones at the end: the numbers are indexes in the region. */
enum refusal_limit {
    REFUSAL_MAXMEMORY, /* maxmemory is reached, and no key can be evicted. -OOM */
    REFUSAL_REGION, /* the region (region-size, or what the machine gave at the start) is full. -OOM */
    REFUSAL_FILE_SYSTEM, /* the region's file system (/dev/shm) or control group has no more. -OOM */
    REFUSAL_PROCESS,     /* a process got no private memory of the system. -OOM */
    REFUSAL_SNAPSHOT,    /* snapshots fail, see stop-writes-on-bgsave-error. -MISCONF */
    REFUSAL_LOG,         /* the append-only file cannot be written. -MISCONF */
    /* a database is above its database-limit, and none of its keys can be evicted. -OOM */
    REFUSAL_DATABASE,
    REFUSAL_LIMITS
};

struct refusals {
    uint64_t count;  /* commands since the region was made */
    int64_t last_ms; /* wall clock of the last one; 0: none */
};

void refusals_count(struct shm_region *r, enum refusal_limit limit);
void refusals_read(const struct shm_region *r, enum refusal_limit limit, struct refusals *to);
/* Returns the limit's name in fields, labels and JSON: "maxmemory", "region", "file_system", ... */
const char *refusals_word(enum refusal_limit limit);
/* The limit that a full region has met: its own size, or that of its file system. */
enum refusal_limit refusals_of_region(const struct shm_region *r);
/* Returns the limit that a transaction has met if tx->want is SHM_WANT_LIMIT or SHM_WANT_HEAP. */
enum refusal_limit refusals_of(const struct shm_tx *tx);

#endif
