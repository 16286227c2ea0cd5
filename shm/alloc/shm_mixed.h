/* shm_mixed.h - spans that hold blocks of different size classes.
 *
 * A partly filled span for each of 99 classes in each of 64 shards would be 198 MB. So a shard may
 * keep such a span (keep the class open) only for as many classes as the server's memory can
 * afford, and the other classes share mixed spans. A class that fills much of a mixed span gets its
 * own spans, which are faster.
 *
 * A mixed span has 1024 units of 32 bytes. A block takes at least two, and the bitmap in the span's
 * metadata (struct shm_span_meta_sh) marks its first and its last one. So the marks come in pairs,
 * and adjacent gaps join by themselves. A block ends with its last unit, so its offset and the next
 * mark give exactly its class's size:
 *
 *     marks   1    0    1    0    0    1    1
 *     units |..##|####|####|    |    |####|####|      80 bytes, a gap, 64 bytes
 *
 * In the metadata, `blocks` and `used` count units, and `hint` is the longest gap, of class T. A
 * shard lists its mixed spans by that gap, and a block goes into the smallest gap that is found.
 *
 * Process: all that change the region. Locks: the shard's, unless noted. Crash: class T.
 * Fails: tx->want.
 */
#ifndef KVSTASH_SHM_MIXED_H
#define KVSTASH_SHM_MIXED_H

#include "shm/alloc/shm_class.h"
#include "shm/tx/shm_tx.h"

#define SHM_MIXED_UNIT SHM_BLOCK_MIN
#define SHM_MIXED_UNITS (SHM_SPAN_BYTES / SHM_MIXED_UNIT)
#define SHM_MIXED_LISTS 10u

/* The units that a block of `size` bytes takes. */
static inline uint32_t
shm_mixed_units(size_t size)
{
    return (uint32_t)((size + SHM_MIXED_UNIT - 1) / SHM_MIXED_UNIT);
}

/* May blocks of this class lie in mixed spans? */
static inline bool
shm_mixed_takes(unsigned class)
{
    return class > 0 && class < SHM_CLASS_KEEP;
}

/* ---- which classes are mixed ---- */

/* Master and housekeeper, without a lock: sets how many classes a shard may keep open, from the
 * region's limit and the server's, in `bytes`. Nothing is mixed before the first call. */
void shm_mixed_set_limit(struct shm_region *r, uint64_t bytes);
/* Has the shard opened all the classes that it may, and `more`? Only a hint without the lock. */
bool shm_mixed_is_due(const struct shm_region *r, unsigned shard, uint64_t more);
/* Are blocks of `size` bytes so common in this mixed span that they should get their own? */
bool shm_mixed_is_common(const struct shm_region *r, uint64_t span, uint32_t size);

/* ---- blocks; the caller counts their bytes ---- */

/* The index + 1 of a span of the shard with a gap for `size` bytes; 0: none was found. */
uint32_t shm_mixed_find(const struct shm_region *r, unsigned shard, uint32_t size);
/* Takes a block of a class's `size` from a span that has such a gap. 0: tx->want. */
shm_off shm_mixed_take(struct shm_tx *tx, uint64_t span, uint32_t size);
/* Frees a block at once, and returns its size. 0: tx->want. */
uint32_t shm_mixed_free(struct shm_tx *tx, shm_off block);
/* The size of a block in use. Needs no lock, because its marks stay while it lives. */
uint32_t shm_mixed_size(const struct shm_region *r, shm_off block);

/* ---- for checks; these accept damaged marks ---- */

/* The list for a span whose longest gap has so many units; SHM_MIXED_LISTS: none. */
unsigned shm_mixed_list_of(uint32_t gap);
/* The head of a list. List 0 has the longest gaps, and its head is room[SHM_CLASS_MIXED]. */
uint32_t *shm_mixed_head(struct shm_shard_sh *s, unsigned list);
/* Does a block begin at this offset of a mixed span? */
bool shm_mixed_is_block(const struct shm_region *r, shm_off off);
/* Do `used` and `hint` agree with the marks? */
bool shm_mixed_is_sound(const struct shm_span_meta_sh *m);

#endif
