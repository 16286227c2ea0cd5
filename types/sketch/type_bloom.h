/* type_bloom.h - Bloom filters that grow, as RedisBloom has them: the same items set the same bits,
 * so its files and pieces of files (BF.SCANDUMP) are read and written.
 *
 * A filter is a flat value (type_flat.h): a section of facts, then a section of bits for each
 * layer. When the last layer holds what it was made for, the next one is `growth` times as large
 * and has half its error.
 *
 *   bits an item   -ln(error) / ln(2)^2        hashes   ceil(ln(2) * bits an item)
 *   bit i          (a + i * b) mod bits        a: MurmurHash64A of the item; b: likewise, seed a
 *
 * Source: RedisBloom's replies and files; libbloom (BSD) for the arithmetic.
 *
 * Locks: the shard's. Changing calls run inside a transaction. Fails: tx->want.
 */
#ifndef KVSTASH_TYPES_TYPE_BLOOM_H
#define KVSTASH_TYPES_TYPE_BLOOM_H

#include "runtime/value/type_row.h"

struct type_bloom_info {
    uint64_t capacity, items, layers, growth;
    uint64_t size; /* bytes that RedisBloom would take */
    bool grows;
};

/* One of its layers, the oldest first. */
struct type_bloom_layer {
    uint64_t bytes, bits, capacity, items;
    uint32_t hashes;
    double error;
};

enum type_bloom_added {
    TYPE_BLOOM_THERE, /* it was there, as far as the filter can tell */
    TYPE_BLOOM_NEW,
    TYPE_BLOOM_FULL,    /* and may not grow */
    TYPE_BLOOM_TOO_BIG, /* the next layer would be larger than any value may be */
    TYPE_BLOOM_FAILED,  /* tx->want */
};

/* Can there be a filter of this size? */
bool type_bloom_fits(uint64_t capacity, double error, bool grows);
/* The key's value, which it does not have yet. 0 < error < 1, capacity > 0; growth > 0
 * if it grows. */
bool type_bloom_make(
    struct type_at *v, uint64_t capacity, double error, uint32_t growth, bool grows);
enum type_bloom_added type_bloom_add(struct type_at *v, const char *item, size_t n);
bool type_bloom_has(const struct type_at *v, const char *item, size_t n);
/* About how many microseconds adding or finding an item of n bytes takes: the steps for cmd_step. */
uint64_t type_bloom_steps(const struct type_at *v, size_t n);
void type_bloom_info(const struct type_at *v, struct type_bloom_info *info);
void type_bloom_layers(const struct type_at *v,
    void (*tell)(void *arg, const struct type_bloom_layer *layer), void *arg);

/* ---- pieces: BF.SCANDUMP, BF.LOADCHUNK ------------------------------------------------------- */

/* Appends RedisBloom's head of a filter: all but the bits. */
void type_bloom_head(const struct type_at *v, struct buf *out);
/* Makes the key's value, which it does not have yet, from such a head; no bit is set. False:
 * tx->want, or if that is nothing, the head is damaged or asks for more than a value may have, and
 * nothing was changed. */
bool type_bloom_make_from(struct type_at *v, const char *head, size_t n);
/* Counted through all layers, where is byte `at` of the bits? *place is in the value, *n the bytes
 * from there to the layer's end. False: there are not so many. */
bool type_bloom_piece(const struct type_at *v, uint64_t at, size_t *place, size_t *n);

#endif
