/* age.h - keeps access clocks right over time.
 *
 * A clock has 16 bits, in which seconds would come round after some hours, and what was used last
 * week look as new (shm/index/shm_clock.h). So every hour all clocks are looked at, and those that are due
 * get the form for older ones. The ticks of allkeys-lrfu may wrap sooner, so they start a pass too.
 *
 * Process: housekeeper. Locks: one shard at a time, for reading, for a few segments. Crash: nothing
 * is left; a successor begins anew.
 */
#ifndef KVSTASH_HOUSEKEEPER_AGE_H
#define KVSTASH_HOUSEKEEPER_AGE_H

#include "runtime/server/engine.h"

struct age {
    unsigned tree;    /* of all shards' databases */
    uint64_t cursor;  /* 0: at its beginning */
    int64_t rests_ns; /* until then all are right, */
    uint16_t tick;    /* unless the time of allkeys-lrfu moves far beyond this */
};

/* Some steps of the walk. */
void age_turn(struct age *a, struct engine *e, int64_t now_ns);

#endif
