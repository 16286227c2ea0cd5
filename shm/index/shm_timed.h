/* shm_timed.h - counts the keys of each database whose members expire, in one shard.
 *
 * INFO reports the sum, the sweep skips databases without any, and a snapshot needs a newer version
 * of its format if there are any. The counts lie in a table of their own, which a shard gets with
 * its first such key and keeps: so most shards have none, and regions of older versions need no
 * room for it.
 *
 * Process: all that change keys. Locks: the shard's for changes; a reader without it gets a count that
 * was right a moment ago. Crash: class T. Fails: false with tx->want.
 */
#ifndef KVSTASH_SHM_SHM_TIMED_H
#define KVSTASH_SHM_SHM_TIMED_H

#include "shm/index/shm_db_words.h"
#include "shm/index/shm_entry.h"

/* A database's word has the number of such keys in its lower half, and in its upper half the
 * number of sets that have room for expiries, because a file with one needs a still newer version. */
#define SHM_TIMED_SETS_SHIFT 32

static inline uint64_t
shm_timed_word(const struct shm_region *r, unsigned shard, unsigned db)
{
    const uint64_t *counts = &r->shards[shard].timed;
    const bool any = __builtin_expect(*(const volatile uint64_t *)counts != 0, 0);
    return any && db < r->databases ? shm_db_words_get(r, counts, db) : 0;
}
static inline uint64_t
shm_timed_count(const struct shm_region *r, unsigned shard, unsigned db)
{
    return (uint32_t)shm_timed_word(r, shard, db);
}
static inline uint64_t
shm_timed_sets(const struct shm_region *r, unsigned shard, unsigned db)
{
    return shm_timed_word(r, shard, db) >> SHM_TIMED_SETS_SHIFT;
}
/* The amount that a key adds to the word if one of its members expires at this time
 * (shm_entry_due). */
static inline uint64_t
shm_timed_share(const struct shm_entry_sh *e, int64_t due_ms)
{
    if (__builtin_expect(!(e->flags & SHM_ENTRY_MEMBER_TTL), 1))
        return 0;
    return (due_ms != SHM_ENTRY_NEVER) +
        ((uint64_t)shm_entry_is(e, SHM_TYPE_SET) << SHM_TIMED_SETS_SHIFT);
}
/* Sets the word of a database. */
bool shm_timed_set(struct shm_tx *tx, unsigned shard, unsigned db, uint64_t word);

#endif
