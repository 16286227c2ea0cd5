/* shm_class.h - block size classes: which sizes exist, and how a size finds its class without a table.
 *
 *   0 .. 12   32, 40 .. 128          steps of 8
 *  13 .. 72   144, 160 .. 1088       steps of 16 (so that a value of 1000 bytes wastes at most 15)
 *  73 .. 98   span / k for k = 29..4 up to 8192, rounded down to 16
 *  99         256, for what a snapshot keeps lists in (shm_keep.h): apart, so that its spans are free again when it ends
 * 100 .. 107  segments of the index (type-stable memory, 64-byte lines): 128, 256 .. 4096
 * 108, 109    16 and 24, for short members of large collections (shm_alloc_member)
 * 110         no size: the class of mixed spans (shm_mixed.h), whose units count as blocks of 32
 */
#ifndef KVSTASH_SHM_CLASS_H
#define KVSTASH_SHM_CLASS_H

#include "lib/base/xassert.h"
#include "shm/shm_layout.h"

#define SHM_CLASS_FINE 13u
#define SHM_CLASS_STEP16 73u
#define SHM_CLASS_KEEP 99u
#define SHM_CLASS_TABLE 100u
#define SHM_CLASS_TINY 108u
#define SHM_CLASSES 110u
#define SHM_CLASS_MIXED SHM_CLASSES
#define SHM_CLASS_K_MAX 29u
#define SHM_KEEP_BYTES 256u
#define SHM_TINY_MIN_BYTES 16u
#define SHM_TINY_BYTES 24u
#define SHM_TINY_TAIL_BYTES 128u /* of such a span hold no blocks (shm_bitmap.h) */

_Static_assert(SHM_CLASS_MIXED < SHM_CLASSES_MAX, "room lists");

static inline unsigned
shm_class_of(uint32_t n)
{
    xassert_debug(n >= 1 && n <= SHM_BLOCK_MAX);
    if (n <= 128)
        return n <= 32 ? 0 : (n + 7) / 8 - 4;
    uint32_t n16 = (n + 15) / 16;
    if (n16 <= 68)
        return SHM_CLASS_FINE + n16 - 9;
    return SHM_CLASS_STEP16 + SHM_CLASS_K_MAX - SHM_SPAN_BYTES / (n16 * 16);
}

static inline unsigned
shm_class_of_table(uint32_t n)
{
    static const uint16_t sizes[] = {128, 256, 512, 1024, 1536, 2048, 3072, 4096};
    for (unsigned i = 0; i < sizeof sizes / sizeof sizes[0]; i++)
        if (n <= sizes[i])
            return SHM_CLASS_TABLE + i;
    never_reached("a segment larger than its largest class");
}

static inline unsigned
shm_class_of_tiny(uint32_t n)
{
    xassert_debug(n >= 1 && n <= SHM_TINY_BYTES);
    return SHM_CLASS_TINY + (n > SHM_TINY_MIN_BYTES);
}

static inline bool
shm_class_is_tiny(unsigned class)
{
    return class >= SHM_CLASS_TINY && class < SHM_CLASSES;
}

static inline uint32_t
shm_class_size(unsigned class)
{
    static const uint16_t table[] = {128, 256, 512, 1024, 1536, 2048, 3072, 4096, SHM_TINY_MIN_BYTES, SHM_TINY_BYTES, SHM_BLOCK_MIN};
    if (class < SHM_CLASS_FINE)
        return (class + 4) * 8;
    if (class < SHM_CLASS_STEP16)
        return (class - SHM_CLASS_FINE + 9) * 16;
    if (class < SHM_CLASS_KEEP)
        return SHM_SPAN_BYTES / (SHM_CLASS_K_MAX - (class - SHM_CLASS_STEP16)) & ~15u;
    if (class == SHM_CLASS_KEEP)
        return SHM_KEEP_BYTES;
    xassert(class <= SHM_CLASS_MIXED);
    return table[class - SHM_CLASS_TABLE];
}

static inline uint32_t
shm_class_blocks(unsigned class)
{
    return (SHM_SPAN_BYTES - (shm_class_is_tiny(class) ? SHM_TINY_TAIL_BYTES : 0)) / shm_class_size(class);
}

/* Do its spans hold keys and values, as opposed to segments, a snapshot's lists or journals? */
static inline bool
shm_class_holds_data(unsigned class)
{
    return class < SHM_CLASS_KEEP || shm_class_is_tiny(class) || class == SHM_CLASS_MIXED;
}

#endif
