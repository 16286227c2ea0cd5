/* counter_rows.h - an item's counters in a table with one for it in each row, as count-min
 * sketches and top-k lists have it behind their head.
 *
 *     struct counter_rows rows = {.cells = &cells, .width = w, .depth = d, .size = 4, .item = ...};
 *     for (uint32_t row = 0; row < d; row++)
 *         ... type_flat_cell(&cells, counter_rows_place(&rows, row))
 *
 * The column is MurmurHash2 of the item, with the row as its seed, as in RedisBloom.
 *
 * Process: workers. Locks: the shard's.
 */
#ifndef KVSTASH_TYPES_COUNTER_ROWS_H
#define KVSTASH_TYPES_COUNTER_ROWS_H

#include "lib/base/murmur.h"
#include "runtime/value/type_flat.h"

#define COUNTER_ROWS_AHEAD 8u

struct counter_rows {
    const struct type_flat_cells *cells;
    uint32_t width, depth;
    size_t size; /* bytes of a counter */
    const char *item;
    size_t len;
    size_t ahead[COUNTER_ROWS_AHEAD]; /* places of the next rows */
};

/* Where in the value the item's counter of this row lies. Ask for the rows in their order: it finds
 * several at a time, so that the processor waits for their memory only once. */
static inline size_t
counter_rows_place(struct counter_rows *r, uint32_t row)
{
    if (row % COUNTER_ROWS_AHEAD != 0)
        return r->ahead[row % COUNTER_ROWS_AHEAD];
    for (uint32_t i = 0; i < COUNTER_ROWS_AHEAD && row + i < r->depth; i++) {
        shm_region_progress(r->cells->at->region); /* a long item in many rows takes seconds */
        uint32_t column = murmur_32(r->item, r->len, row + i) % r->width;
        r->ahead[i] = TYPE_FLAT_HEAD + ((size_t)(row + i) * r->width + column) * r->size;
        __builtin_prefetch(type_flat_cell(r->cells, r->ahead[i]));
    }
    return r->ahead[0];
}

#endif
