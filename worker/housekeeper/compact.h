/* compact.h - decides when to defragment (compact_walk.h), and how much of a core that may take.
 *
 * runtime/memory/room_make.h compacts a full region. Two other conditions start a walk here:
 *
 * - With activedefrag, more memory is unused than the thresholds allow. It lies in lent spans, or
 *   in free extents that cannot go back to the system because a later one is in use; in that case
 *   the walk vacates the last extents. The less a walk gains, the longer is the pause until the
 *   next.
 * - The region is larger than region-size (region_size.h). Then the walk vacates the last extents.
 *
 * Process: housekeeper. Locks: compact_walk.h's. Crash: a successor begins a new walk.
 */
#ifndef KVSTASH_HOUSEKEEPER_COMPACT_H
#define KVSTASH_HOUSEKEEPER_COMPACT_H

#include "runtime/memory/compact_walk.h"
#include "runtime/server/engine.h"

struct compact {
    struct compact_walk walk;
    bool walks;
    bool incomplete;       /* as in struct compact_walk, for the shards so far; */
    uint64_t moved, bytes; /* likewise */
    uint64_t idle;         /* unused bytes when the last walk ended, */
    int64_t ended_ns;      /* and when that was */
    int64_t pause_ns;      /* after a walk */
    int64_t rests_ns;      /* the next step is due then */
};

/* Takes some steps. stuck: extents that could be returned if the last ones were free (pool.h).
 * beyond: extents that must be returned. True: call it again soon. */
bool compact_turn(
    struct compact *c, struct engine *e, uint64_t stuck, uint64_t beyond, int64_t now_ns);

#endif
