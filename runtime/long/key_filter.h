/* key_filter.h - a Bloom filter of keys, with a fixed size for any number of them (long_queue.h).
 *
 * Two sets that have a key in common always overlap; two others seldom do. It identifies a key by
 * its position.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_LONG_KEY_FILTER_H
#define KVSTASH_LONG_KEY_FILTER_H

#include <stdbool.h>
#include <stdint.h>

#define KEY_FILTER_ROWS 2u
#define KEY_FILTER_LOG2_BITS 10u /* of a row */
#define KEY_FILTER_WORDS ((1u << KEY_FILTER_LOG2_BITS) / 64)

/* A partitioned Bloom filter: a key sets one bit in each row. So two filters that have a key in
 * common have a common bit in each row. */
struct key_filter {
    uint64_t row[KEY_FILTER_ROWS][KEY_FILTER_WORDS];
};

static inline void
key_filter_add(struct key_filter *f, uint64_t position)
{
    /* In a cluster the first bits of a position are its key slot: Fibonacci hashing mixes them. */
    uint64_t hash = position * 0x9E3779B97F4A7C15ull;
    for (unsigned r = 0; r < KEY_FILTER_ROWS; r++, hash <<= KEY_FILTER_LOG2_BITS) {
        uint64_t bit = hash >> (64 - KEY_FILTER_LOG2_BITS);
        f->row[r][bit / 64] |= 1ull << (bit % 64);
    }
}

static inline void
key_filter_merge(struct key_filter *to, const struct key_filter *from)
{
    for (unsigned r = 0; r < KEY_FILTER_ROWS; r++)
        for (unsigned w = 0; w < KEY_FILTER_WORDS; w++)
            to->row[r][w] |= from->row[r][w];
}

static inline bool
key_filter_overlaps(const struct key_filter *a, const struct key_filter *b)
{
    for (unsigned r = 0; r < KEY_FILTER_ROWS; r++) {
        uint64_t common = 0;
        for (unsigned w = 0; w < KEY_FILTER_WORDS; w++)
            common |= a->row[r][w] & b->row[r][w];
        if (common == 0)
            return false;
    }
    return true;
}

#endif
