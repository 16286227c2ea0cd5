/* type_array_writer.c - encodes strings as items, and stores them in batches (see type_array.h). */
#include "types/array/type_array_parts.h"

void
type_array_writer_begin(struct type_array_writer *w, struct type_at *v, bool appends)
{
    w->array = v;
    w->appends = appends;
    w->n = 0;
    w->used = 0;
}

bool
type_array_writer_flush(struct type_array_writer *w)
{
    const unsigned n = w->n;
    w->n = 0;
    w->used = 0;
    return type_array_put(w->array, w->items, n);
}

static bool
add_item(struct type_array_writer *w, uint64_t index, unsigned kind, const void *bytes, size_t size)
{
    /* type_array_put would delete the elements in a gap between two items. */
    const bool follows = w->n == 0 || w->appends || index == w->items[w->n - 1].index + 1;
    const bool fits = w->n < ARRAY_PACK_COUNT_MAX && size <= sizeof w->bytes - w->used;
    if (!(follows && fits) && !type_array_writer_flush(w))
        return false;
    memcpy(w->bytes + w->used, bytes, size);
    w->items[w->n++] = (struct array_item){
        .index = index, .bytes = w->bytes + w->used, .size = (uint16_t)size, .kind = (uint8_t)kind};
    w->used += size;
    return true;
}

/* Never 7, so that packs of large ids and hashes are uniform. */
static size_t
integer_size(int64_t number)
{
    const size_t size = sizeof number - (size_t)__builtin_clrsbll(number) / 8;
    return size == 7 ? 8 : size;
}

bool
type_array_write(struct type_array_writer *w, uint64_t index, const char *bytes, size_t n)
{
    struct type_element long_string;
    int64_t number;
    if (decimal_read(bytes, n, &number))
        return add_item(w, index, ARRAY_INTEGER, &number, integer_size(number));
    if (n <= TYPE_ELEMENT_MAX)
        return add_item(w, index, ARRAY_STRING, bytes, n);
    type_element_of(&long_string, bytes, n);
    return type_element_store(w->array->tx, w->array->shard, &long_string) &&
        add_item(w, index, ARRAY_BLOB, long_string.head + 1, sizeof(struct type_element_blob_sh));
}

static bool
copy_blob(struct type_array_writer *w, uint64_t index, const struct shm_region *r,
    const struct array_item *item)
{
    struct string_view view;
    struct buf whole = {0};
    type_array_view(&view, r, item);
    const char *bytes = type_string_whole(&view, &whole);
    if (!bytes)
        w->array->tx->want = SHM_WANT_HEAP;
    const bool ok = bytes && type_array_write(w, index, bytes, view.len);
    buf_destroy(&whole);
    return ok;
}

bool
type_array_write_range(struct type_array_writer *w, uint64_t index, const struct type_at *from,
    uint64_t low, uint64_t high)
{
    struct type_array_walk walk;
    struct array_item item;
    bool ok = true;
    xassert(low <= high);
    type_array_walk_begin(&walk, from, low, high);
    while (ok && type_array_walk_next(&walk, &item)) {
        const uint64_t to = index + (item.index - low);
        ok = item.kind == ARRAY_BLOB ? copy_blob(w, to, from->region, &item)
                                     : add_item(w, to, item.kind, item.bytes, item.size);
    }
    return ok;
}
