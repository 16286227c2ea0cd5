/* series_rows.h - the answer to a query: samples, or buckets with a value for each aggregator.
 *
 * Process: workers. Locks: none.
 */
#ifndef KVSTASH_TYPES_SERIES_ROWS_H
#define KVSTASH_TYPES_SERIES_ROWS_H

#include "types/series/series_excerpt.h"

/* With one value it lies as a struct sample does. */
struct series_row {
    int64_t time;
    double values[];
};

/* Rows in the order of their times, also for a reverse query. Zeroed is empty; the owner destroys
 * `data`. */
struct series_rows {
    struct buf data;
    unsigned width;       /* values in a row */
    uint64_t empty_bytes; /* about what EMPTY has added to the reply, in all uses of this struct */
};

static inline size_t
series_rows_bytes(const struct series_rows *rows)
{
    return sizeof(struct series_row) + rows->width * sizeof(double);
}

static inline size_t
series_rows_count(const struct series_rows *rows)
{
    return buf_pending(&rows->data) / series_rows_bytes(rows);
}

/* Row number i in the order of the reply. */
static inline const struct series_row *
series_rows_at(const struct series_rows *rows, size_t i, bool reverse)
{
    size_t bytes = series_rows_bytes(rows);
    return (const void *)(reverse ? rows->data.data + rows->data.len - (i + 1) * bytes
                                  : buf_head(&rows->data) + i * bytes);
}

enum series_rows_result {
    SERIES_ROWS_DONE,
    SERIES_ROWS_FAILED,   /* series_failed */
    SERIES_ROWS_TOO_MANY, /* EMPTY asks for more than REPLY_MAX; nothing was replied */
};

/* Replaces the rows by those that the query makes of an excerpt, at most q->count. */
enum series_rows_result series_rows_compute(struct cmd *c, const struct series_query *q,
    const struct buf *store, const struct series_excerpt *excerpt, struct series_rows *rows);
/* Replaces the rows by one for each time among `samples`, at most q->count, with what q->reducer
 * makes of that time's values. The samples get sorted. False: series_failed. */
bool series_rows_reduce(
    struct cmd *c, const struct series_query *q, struct buf *samples, struct series_rows *rows);

#endif
