/* shm_hints.h - expiry hints, which show the sweep which buckets of a segment it has to read.
 *
 * A segment's min_expiry says that one of up to 378 entries is due. Each bucket also has a hint: no
 * entry in it expires before that time, nor a member of one. So the sweep reads the buckets that
 * are due, and then those that may have the next expiry. It learns the same min_expiry as from all
 * entries, so hints change the cost of a pass, and never its time.
 *
 * A hint has 16 bits: the distance from the segment's hint_base_ms as a floating-point number,
 * rounded down. It is exact for four seconds, and at most 1/2048 too short after them. Where that
 * leaves too many buckets to read, the sweep reads all, and takes the next expiry as the new base.
 *
 * Programs up to 0.10.0 change entries and ignore these fields. So hints count only in the run of
 * the server that has made them (shm_region.run). After a start or an upgrade, and in a new segment,
 * the sweep reads all buckets once. The region's format is the same with hints and without.
 *
 * Process: writers lower hints; only the sweep raises them. Locks: the shard's. Crash: class C. A
 * hint that is too low only costs time, so nothing is undone.
 */
#ifndef KVSTASH_SHM_HINTS_H
#define KVSTASH_SHM_HINTS_H

#include "shm/index/shm_table.h"

/* A set of a segment's buckets is a word with bit i for bucket i. All times are wall clock. */

/* The buckets in which something may expire before this time; without valid hints, all. */
uint64_t shm_hints_before(const struct shm_region *r, const struct shm_segment_sh *s, int64_t ms);
/* Does the bucket's hint allow for an entry that expires at this time? For the region check. */
bool shm_hints_allow(
    const struct shm_region *r, const struct shm_segment_sh *s, unsigned bucket, int64_t ms);
/* The sweep has read these buckets, and found first_ms as their earliest expiry (or SHM_NEVER).
 * Returns those that it must read next; 0: that is the segment's earliest expiry. */
uint64_t shm_hints_next(
    const struct shm_region *r, const struct shm_segment_sh *s, uint64_t read, int64_t first_ms);
/* Stores what the sweep has learned when shm_hints_next returned 0: earliest_ms[i] for each bucket
 * i that it has read. No transaction may have uncommitted changes in the shard. */
void shm_hints_raise(const struct shm_region *r, struct shm_segment_sh *s, uint64_t read,
    const int64_t earliest_ms[SHM_SEGMENT_BUCKETS_MAX], int64_t now_ms);

#endif
