/* hit_density.h - ranks keys by the hits that they are expected to bring for their memory.
 *
 * The idea is that of LHD (Beckmann, Chen and Cidon, NSDI 2018). Keys are divided into cohorts by
 * uses and age (shm/index/shm_clock.h). Eviction samples keys at random, so a cohort's share of the
 * samples is its share of the cache, and its hits per sample show what its keys bring. Unlike
 * counts of finished lifetimes, this also covers keys that stay, expire or are deleted.
 *
 * An unused key moves on to older cohorts, which may be better, as when clients read in a loop. So
 * its density is the best that it can reach by staying until any later age. Cohorts with few
 * samples lean on an assumption: recent and frequent use predicts more use.
 *
 * A clock counts at most one hit in a tick, so beyond some size no rate of hits would keep a key.
 * Therefore a busy key, which has more uses than idle ticks, is evicted after all others.
 *
 * The module is pure: it has no clock, no random numbers and no shared memory.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_MEMORY_HIT_DENSITY_H
#define KVSTASH_MEMORY_HIT_DENSITY_H

#include "shm/index/shm_clock.h"

#define HIT_DENSITY_PERIOD 8u /* ticks between two calls of hit_density_learn */

/* Events by cohort. */
struct hit_counts {
    uint64_t hits[SHM_CLOCK_COHORTS], samples[SHM_CLOCK_COHORTS];
};

/* All zero at first. */
struct hit_density {
    struct hit_counts seen;                                     /* the last totals */
    double hits[SHM_CLOCK_COHORTS], samples[SHM_CLOCK_COHORTS]; /* older events weigh less */
    double cost[SHM_CLOCK_COHORTS]; /* the cache's mean density over the cohort's */
};

/* Learns from the growth of `totals` in the `ticks` since the last call. Totals never fall. */
void hit_density_learn(struct hit_density *d, const struct hit_counts *totals, uint64_t ticks);
/* The rank of a key that takes `bytes`: larger is evicted sooner. Needs one hit_density_learn
 * before. */
uint64_t hit_density_rank(const struct hit_density *d, unsigned cohort, uint64_t bytes);

#endif
