/* looks.h - saves and restores the counts of lookups: keyspace_hits, keyspace_misses, and the notes
 * of late.h. No transaction undoes these, so a request that will run again restores them here.
 *
 * Process: workers. Locks: none. Crash: all is private.
 */
#ifndef KVSTASH_EXEC_LOOKS_H
#define KVSTASH_EXEC_LOOKS_H

#include "runtime/server/engine.h"

struct looks {
    uint64_t hits, misses;
    size_t late;
};

static inline struct looks
looks_so_far(const struct engine *e)
{
    return (struct looks){e->exec.hits, e->exec.misses, e->late.len};
}

/* Drops what was counted since `before`. */
static inline void
looks_forget(struct engine *e, const struct looks *before)
{
    if (e->exec.hits > before->hits) /* else they were published meanwhile */
        e->exec.hits = before->hits;
    if (e->exec.misses > before->misses)
        e->exec.misses = before->misses;
    if (e->late.len > before->late)
        buf_truncate(&e->late, before->late);
}

#endif
