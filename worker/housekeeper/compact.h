/* compact.h - when entries are moved together (gather.h), and how much of a core that may take.
 *
 * A full region is compacted by runtime/memory/room_make.h. Two other things begin a walk:
 *
 * - activedefrag, when more lies idle than its thresholds say: in lent spans, or in free extents that
 *   cannot go back to the system because one behind them is in use. Then the last ones are vacated.
 *   The less a walk was of use, the longer it is until the next one.
 * - The region has more than region-size says (region_size.h). Then the last extents are vacated.
 *
 * Process: housekeeper. Locks: gather.h's. Crash: a successor begins a walk anew.
 */
#ifndef KVSTASH_HOUSEKEEPER_COMPACT_H
#define KVSTASH_HOUSEKEEPER_COMPACT_H

#include "runtime/memory/gather.h"
#include "runtime/server/engine.h"

struct compact {
    struct gather walk;
    bool walks;
    bool incomplete;       /* as in struct gather, for the shards so far; */
    uint64_t moved, bytes; /* likewise */
    uint64_t idle;         /* bytes that lay idle when the last one ended, */
    int64_t ended_ns;      /* and when that was */
    int64_t pause_ns;      /* after a walk */
    int64_t rests_ns;      /* until then */
};

/* Some steps. stuck: extents that could be given back, were the last ones not in use (pool.h); beyond: so
 * many must be. True: go on soon. */
bool compact_turn(
    struct compact *c, struct engine *e, uint64_t stuck, uint64_t beyond, int64_t now_ns);

#endif
