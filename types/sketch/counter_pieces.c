/* counter_pieces.c - see counter_pieces.h. */
#include "types/sketch/counter_pieces.h"

#include "runtime/value/type_flat.h"

/* Replaces a table of one counter with zeros, which take no memory. */
static bool
enlarge_table(struct type_at *v, size_t size, size_t bytes)
{
    struct string_view value;
    struct buf rest = {0};
    type_string_view(&value, v->region, v->entry);
    const size_t n = value.len - TYPE_FLAT_HEAD - size, end = TYPE_FLAT_HEAD + bytes;
    if (end + n > SHM_BLOB_MAX)
        return false;
    if (!buf_reserve(&rest, n + 1)) {
        v->tx->want = SHM_WANT_HEAP;
        return false;
    }
    type_string_copy(&value, TYPE_FLAT_HEAD + size, rest.data, n);
    const bool ok = type_flat_resize(v, TYPE_FLAT_HEAD) && type_flat_resize(v, end + n) &&
        type_flat_write(v, end, rest.data, n);
    buf_destroy(&rest);
    return ok;
}

bool
counter_pieces_append(struct type_at *v, struct type_append *in, size_t size, uint64_t measures[2])
{
    enum { WIDTH, DEPTH, OFFSET, NUMBERS };
    uint64_t n[NUMBERS];
    const struct rdb_string *counters = in->string;
    if (!type_append_numbers(in, n, NUMBERS) || !type_append_string(in, 0) || n[WIDTH] == 0 ||
        n[DEPTH] == 0 || n[WIDTH] > SHM_BLOB_MAX / size / n[DEPTH])
        return false;
    const size_t bytes = n[WIDTH] * n[DEPTH] * size;
    if (n[OFFSET] > bytes || counters->len > bytes - n[OFFSET])
        return false;
    if ((n[WIDTH] != measures[WIDTH] || n[DEPTH] != measures[DEPTH]) &&
        (measures[WIDTH] * measures[DEPTH] != 1 || !enlarge_table(v, size, bytes)))
        return false;
    measures[WIDTH] = n[WIDTH];
    measures[DEPTH] = n[DEPTH];
    return type_flat_write(
        v, TYPE_FLAT_HEAD + n[OFFSET], rdb_string_bytes(counters), counters->len);
}
