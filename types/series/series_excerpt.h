/* series_excerpt.h - a private copy of the frames that a query needs of a series.
 *
 * A query copies under the locks, and decodes without them. So writers wait only for a copy of one
 * to three bytes a sample.
 *
 * Process: workers. Locks: the series' shard, for series_excerpt_take alone.
 */
#ifndef KVSTASH_TYPES_SERIES_EXCERPT_H
#define KVSTASH_TYPES_SERIES_EXCERPT_H

#include "types/series/series_query.h"

/* Places in a buffer that may hold many excerpts: leaves, and then plain samples. */
struct series_excerpt {
    size_t leaves_at, tail_at, end;
    int64_t horizon; /* older samples are not to be shown */
    uint64_t samples;
};

/* Appends to `store` what the query may look at, and a little more. False: series_failed. */
bool series_excerpt_take(struct cmd *c, struct series_key *key, const struct series_query *q,
    struct buf *store, struct series_excerpt *excerpt);

/* Goes through the samples of an excerpt that pass the query's filters, from the oldest on. */
struct series_cursor {
    struct cmd *c;
    const struct series_query *q;
    const char *next, *tail, *end; /* what is not decoded yet */
    int64_t horizon;
    unsigned at, n; /* samples[at] to samples[n - 1] are decoded, and not used yet */
    struct sample samples[FRAME_SAMPLES];
};

/* The store must not grow while the cursor is in use. */
void series_cursor_open(struct series_cursor *cursor, struct cmd *c, const struct series_query *q,
    const struct buf *store, const struct series_excerpt *excerpt);
/* series_cursor_peek's own. */
bool series_cursor_fill(struct series_cursor *cursor);

/* The next sample, without moving on. NULL: there is none, or series_failed. */
static inline const struct sample *
series_cursor_peek(struct series_cursor *cursor)
{
    return cursor->at < cursor->n || series_cursor_fill(cursor) ? &cursor->samples[cursor->at]
                                                                : NULL;
}

/* Moves over some of the next samples that are not newer than `last`, and points to them. Returns
 * how many; 0: there are no more such. */
unsigned series_cursor_take(struct series_cursor *cursor, int64_t last, const struct sample **run);
/* Moves over the next leaf without decoding it, if all its samples pass and are not newer than
 * `last`, and its summary is finite. Else NULL. */
const struct series_leaf_sh *series_cursor_take_leaf(struct series_cursor *cursor, int64_t last);

#endif
