/* shm_bitmap.h - locates the words of a span's bitmap, which marks the blocks in use.
 *
 * A span's metadata (struct shm_span_meta_sh) have bits for 1024 blocks. A span of a tiny class has
 * more blocks, and keeps the other words in its own last bytes, so it is never trimmed
 * (shm_trim.h).
 *
 * Locks: the shard's. Crash: class T.
 */
#ifndef KVSTASH_SHM_BITMAP_H
#define KVSTASH_SHM_BITMAP_H

#include "shm/alloc/shm_class.h"
#include "shm/shm_region.h"

#define SHM_BITMAP_META_WORDS 16u
#define SHM_BITMAP_WORDS_MAX (SHM_BITMAP_META_WORDS + SHM_TINY_TAIL_BYTES / 8)
_Static_assert(
    SHM_SPAN_BYTES / SHM_TINY_MIN_BYTES <= SHM_BITMAP_WORDS_MAX * 64, "a bit for each block");

/* The number of 64-bit words in the span's bitmap. */
static inline uint32_t
shm_bitmap_words(const struct shm_span_meta_sh *m)
{
    return shm_class_is_tiny(m->class) ? SHM_BITMAP_WORDS_MAX : SHM_BITMAP_META_WORDS;
}

/* Word `i` of the bitmap of a span that is claimed or in use. */
static inline uint64_t *
shm_bitmap_word(const struct shm_region *r, uint64_t span, uint32_t i)
{
    xassert_debug(i < shm_bitmap_words(&r->span_metas[span]));
    if (__builtin_expect(i < SHM_BITMAP_META_WORDS, 1))
        return &r->span_metas[span].bitmap[i];
    uint64_t *tail = shm_at(r, shm_span_off(r, span) + SHM_SPAN_BYTES - SHM_TINY_TAIL_BYTES);
    return &tail[i - SHM_BITMAP_META_WORDS];
}

#endif
