/* footprint.c - see footprint.h. The sizes are those of shm_class.h, shm_entry.h, shm_blob.h,
 * shm_table.c and type_hash.h. */
#include "cli/estimate/footprint.h"

#define SPAN_BYTES 32768u
#define BLOCK_MIN_BYTES 32u
#define BLOCK_MAX_BYTES 8192u
#define WORD_BYTES 8u /* an entry's head, an expiry or an offset */
#define BLOB_BYTES 16u
#define BLOB_INDEX_HEAD_BYTES 24u
#define TREE_ROOT_BYTES 32u
#define PACK_HEAD_BYTES 4u
#define PACK_INLINE_MAX_BYTES 1024u
#define CHAIN_FACTOR 1.1 /* the heads and the slack of a longer pack's blocks */

static size_t
round_up(size_t n, size_t step)
{
    return (n + step - 1) / step * step;
}

static size_t
block_for(size_t n)
{
    if (n <= BLOCK_MIN_BYTES)
        return BLOCK_MIN_BYTES;
    if (n <= 1088)
        return round_up(n, n <= 128 ? 8 : 16);
    return SPAN_BYTES / (SPAN_BYTES / round_up(n, 16)) & ~15u;
}

static size_t
blob_for(size_t n)
{
    if (n <= BLOCK_MAX_BYTES)
        return block_for(n);
    const size_t leaves = n / BLOCK_MAX_BYTES, rest = n % BLOCK_MAX_BYTES;
    return leaves * (BLOCK_MAX_BYTES + WORD_BYTES) + BLOB_INDEX_HEAD_BYTES +
        (rest > 0 ? block_for(rest) : 0);
}

size_t
footprint_entry(struct footprint_name name, size_t n)
{
    const bool is_long = name.bytes > FOOTPRINT_NAME_MAX_BYTES;
    const size_t outside = is_long ? blob_for(name.bytes) : 0;
    const size_t head = WORD_BYTES + (is_long ? BLOB_BYTES : name.bytes);
    const size_t expiry = name.expires ? WORD_BYTES : 0;
    if (head + WORD_BYTES + n <= BLOCK_MAX_BYTES)
        return outside + block_for(head + expiry + n);
    return outside + block_for(head + expiry + BLOB_BYTES) + blob_for(n);
}

static double
index_for(double fields)
{
    static const struct {
        unsigned fields, bytes;
    } segments[] = {{5, 128}, {15, 256}, {36, 512}, {79, 1024}};
    for (size_t i = 0; i < sizeof segments / sizeof segments[0]; i++)
        if (fields <= segments[i].fields)
            return segments[i].bytes;
    return fields * FOOTPRINT_INDEX_BYTES;
}

double
footprint_tree(struct footprint_name key, double fields)
{
    return (double)footprint_entry(key, WORD_BYTES) + TREE_ROOT_BYTES + index_for(fields);
}

double
footprint_pack(struct footprint_name key, double fields, double bytes)
{
    const double pairs = bytes + 2 * fields; /* a byte for each length */
    if (pairs <= PACK_INLINE_MAX_BYTES)
        return (double)footprint_entry(key, PACK_HEAD_BYTES + (size_t)pairs);
    return (double)footprint_entry(key, 3 * WORD_BYTES) + pairs * CHAIN_FACTOR;
}
