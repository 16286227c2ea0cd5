/* footprint.h - limits fragmentation, so that the memory that the data really take stays close to
 * maxmemory.
 *
 * maxmemory counts blocks in use, but the machine gives whole spans. The footprint is what maxmemory
 * counts plus the idle bytes in those spans. Three measures limit it, each at 2 MB above:
 *
 *     1.02 times maxmemory   The housekeeper compacts one shard after the other (compact_walk.h).
 *     1.01 times             Idle bytes beyond this that compaction leaves are charged to
 *                            maxmemory, so a cache evicts earlier. No write is refused for that.
 *     1.03 times             Writes are slowed down, but only while compaction frees spans.
 *
 * Writes are also slowed down while a snapshot is behind (room.h, throttle.h).
 *
 * Process: housekeeper; room.h has its results. Locks: compact_walk.h's. Crash: a successor
 * measures again, and the order to slow down expires.
 */
#ifndef KVSTASH_MEMORY_FOOTPRINT_H
#define KVSTASH_MEMORY_FOOTPRINT_H

#include "runtime/memory/room_make.h"
#include "runtime/memory/throttle.h"

/* Private; starts as zeros. */
struct footprint {
    struct compact_walk walk;
    bool walks;
    unsigned shard;
    unsigned failures;     /* of the walk's last steps */
    unsigned fruitless;    /* shards in a row that gained nothing */
    unsigned hope;         /* turns for which writes may be slowed down without a further gain */
    int64_t rested_ns;     /* when a fruitless round ended, or 0 */
    uint64_t rested_above; /* the footprint's bytes above maxmemory then */
    struct throttle throttle;
    uint64_t residue[SHM_SHARDS_MAX]; /* idle bytes after the last visit */
};

/* Does about a millisecond of the housekeeper's work. */
enum room_work footprint_turn(struct footprint *f, struct engine *e);

#endif
