/* type_scan.h - one step of HSCAN, SSCAN or ZSCAN in the tree of a large value.
 *
 * Process: workers. Locks: the shard's, needed.
 */
#ifndef KVSTASH_TYPE_SCAN_H
#define KVSTASH_TYPE_SCAN_H

#include "shm/index/shm_table.h"

/* Calls fn for the entries from a client's cursor on, until the cursor has moved. Returns the next
 * cursor, or 0 at the end. A cursor is the leading bits of a position, so it stays below 2^53. */
static inline uint64_t
type_scan_step(const struct shm_tree *t, uint64_t cursor, shm_scan_fn *fn, void *arg)
{
    enum { SHIFT = 11 };
    uint64_t position = cursor << SHIFT;
    const uint64_t first = position >> SHIFT; /* a client's cursor may have more bits */
    bool more;
    do
        more = shm_table_scan(t, &position, fn, arg);
    while (more && position >> SHIFT <= first);
    return more ? position >> SHIFT : 0;
}

#endif
