/* clock_aging.h - ages the keys' access clocks before they wrap.
 *
 * A clock has 16 bits. In seconds it would wrap after some hours, and a key used last week would
 * look new (shm/index/shm_clock.h). So every hour the housekeeper visits all clocks, and converts
 * those that are due to the form for older times. The ticks of allkeys-lrfu may wrap sooner, so
 * they start a pass too.
 *
 * Process: housekeeper. Locks: one shard at a time, for reading, for a few segments. Crash: nothing
 * needs repair; a successor begins again.
 */
#ifndef KVSTASH_HOUSEKEEPER_CLOCK_AGING_H
#define KVSTASH_HOUSEKEEPER_CLOCK_AGING_H

#include "runtime/server/engine.h"

struct clock_aging {
    unsigned tree;    /* of all shards' databases */
    uint64_t cursor;  /* 0: at its beginning */
    int64_t rests_ns; /* no pass is needed until then, */
    uint16_t tick;    /* unless the time of allkeys-lrfu moves far beyond this */
};

/* Takes some steps of the walk. */
void clock_aging_turn(struct clock_aging *a, struct engine *e, int64_t now_ns);

#endif
