/* shm_timed.h - how many keys of each database have members that expire, in one shard.
 *
 * INFO tells the sum, the sweep passes over databases without any, and a snapshot needs a newer
 * version of its format if there are any. The counts stand in a block of their own, which a shard gets
 * with its first such key and keeps: so most shards have none, and regions of older versions need no
 * room for it.
 *
 * Process: all that change keys. Locks: the shard's for changes; a reader without it gets a count that
 * was right a moment ago. Crash: class T. Fails: false with tx->want.
 */
#ifndef KVSTASH_SHM_SHM_TIMED_H
#define KVSTASH_SHM_SHM_TIMED_H

#include "shm/tx/shm_tx.h"

/* The shard's counts by database; NULL: they are all 0. */
static inline const volatile uint64_t *
shm_timed_counts(const struct shm_region *r, unsigned shard)
{
    uint64_t off = *(const volatile uint64_t *)&r->shards[shard].timed;
    return __builtin_expect(off != 0, 0) ? shm_at(r, off) : NULL;
}
static inline uint64_t
shm_timed_count(const struct shm_region *r, unsigned shard, unsigned db)
{
    const volatile uint64_t *counts = shm_timed_counts(r, shard);
    return counts && db < r->databases ? counts[db] : 0;
}
/* Sets the count of a database. */
bool shm_timed_set(struct shm_tx *tx, unsigned shard, unsigned db, uint64_t count);

#endif
