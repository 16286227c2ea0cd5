/* lookup_counts.h - saves and restores the counts of lookups: keyspace_hits, keyspace_misses, and
 * the notes of after_read.h. No transaction undoes these, so a request that will run again restores
 * them here.
 *
 * Process: workers. Locks: none. Crash: all is private.
 */
#ifndef KVSTASH_EXEC_LOOKUP_COUNTS_H
#define KVSTASH_EXEC_LOOKUP_COUNTS_H

#include "runtime/server/engine.h"

struct lookup_counts {
    uint64_t hits, misses;
    size_t after_read;
};

static inline struct lookup_counts
lookup_counts_save(const struct engine *e)
{
    return (struct lookup_counts){e->exec.hits, e->exec.misses, e->after_read.len};
}

/* Drops what was counted since `before`. */
static inline void
lookup_counts_restore(struct engine *e, const struct lookup_counts *before)
{
    if (e->exec.hits > before->hits) /* else they were published meanwhile */
        e->exec.hits = before->hits;
    if (e->exec.misses > before->misses)
        e->exec.misses = before->misses;
    if (e->after_read.len > before->after_read)
        buf_truncate(&e->after_read, before->after_read);
}

#endif
