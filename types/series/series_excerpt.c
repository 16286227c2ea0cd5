/* series_excerpt.c - see series_excerpt.h. */
#include "types/series/series_excerpt.h"

#include <math.h>

#include "types/series/series_links.h"

#define ALIGNMENT _Alignof(struct series_leaf_sh)

static size_t
aligned(size_t n)
{
    return (n + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
}

/* ---- copying --------------------------------------------------------------------------------- */

/* The times whose leaves are copied. */
struct span {
    int64_t from, to;
    bool neighbours; /* so is, on each side, a leaf with a sample that is not NaN */
};

/* Counts the rows that a leaf surely adds. *bucket: the last one that was counted. */
static uint64_t
rows_at_least(const struct series_query *q, const struct series_leaf_sh *leaf, int64_t *bucket)
{
    if (q->naggregators == 0)
        return leaf->head.count;
    if (series_leaf_has_nan(leaf))
        return 0;
    int64_t near = bucket_start(q->buckets, q->reverse ? leaf->last : leaf->first);
    int64_t far = bucket_start(q->buckets, q->reverse ? leaf->first : leaf->last);
    uint64_t rows = (uint64_t)(near != *bucket) + (far != near);
    *bucket = far;
    return rows;
}

/* Ends the span where it has more than COUNT rows. So the last of them is whole. */
static void
narrow_to_count(const struct series *s, const struct series_query *q, struct span *span)
{
    struct shm_path p;
    uint64_t rows = 0;
    int64_t bucket = SERIES_NO_BUCKET;
    for (bool more = series_leaf_find(s, q->reverse ? span->to : span->from, &p); more;
         more = q->reverse ? shm_seq_prev(&s->frames, &p) : shm_seq_next(&s->frames, &p)) {
        const struct series_leaf_sh *leaf = series_leaf_at(&p);
        if (q->reverse ? leaf->first < span->from : leaf->last > span->to)
            return;
        if (leaf->first >= span->from && leaf->last <= span->to)
            rows += rows_at_least(q, leaf, &bucket);
        if (rows > q->count) {
            *(q->reverse ? &span->from : &span->to) = q->reverse ? leaf->first : leaf->last;
            return;
        }
    }
}

/* In a list, `last` may have to fill a bucket in which only another aggregator has found
 * samples. */
static bool
looks_at_neighbours(const struct series_query *q)
{
    return q->empty || series_query_has(q, AGGREGATOR_TWA) ||
        (q->naggregators > 1 && series_query_has(q, AGGREGATOR_LAST));
}

static struct span
span_of(const struct series *s, const struct series_query *q, int64_t horizon)
{
    struct span span = {q->from, q->to, looks_at_neighbours(q)};
    bool filters = series_query_filters_samples(q);
    if (filters && span.neighbours) /* a neighbour that passes may be anywhere */
        span = (struct span){0, SAMPLE_TIME_MAX, false};
    if (q->ntimes > 0 && span.from < q->times[0])
        span.from = q->times[0];
    if (q->ntimes > 0 && span.to > q->times[q->ntimes - 1])
        span.to = q->times[q->ntimes - 1];
    if (span.from < horizon)
        span.from = horizon;
    if (q->count < series_stored(s) && !filters && !series_query_has(q, AGGREGATOR_COUNT_NAN))
        narrow_to_count(s, q, &span);
    return span;
}

static bool
find_first_leaf(const struct series *s, const struct span *span, struct shm_path *p)
{
    if (!series_leaf_find(s, span->from, p))
        return false;
    if (!span->neighbours)
        return series_leaf_at(p)->last >= span->from || shm_seq_next(&s->frames, p);
    while ((series_leaf_at(p)->first >= span->from || series_leaf_has_nan(series_leaf_at(p))) &&
        shm_seq_prev(&s->frames, p))
        continue;
    return true;
}

/* Returns whether the span goes on behind the last leaf. */
static bool
copy_leaves(struct cmd *c, const struct series *s, const struct span *span, struct buf *store,
    uint64_t *samples)
{
    struct shm_path p;
    for (bool more = find_first_leaf(s, span, &p); more; more = shm_seq_next(&s->frames, &p)) {
        const struct series_leaf_sh *leaf = series_leaf_at(&p);
        if ((!span->neighbours && leaf->first > span->to) || !cmd_step(c, 1))
            return false;
        buf_append(store, leaf, aligned(series_leaf_bytes(leaf))); /* blocks are aligned, too */
        *samples += leaf->head.count;
        if (leaf->last > span->to && !series_leaf_has_nan(leaf))
            return false;
    }
    return true;
}

bool
series_excerpt_take(struct cmd *c, struct series_key *key, const struct series_query *q,
    struct buf *store, struct series_excerpt *excerpt)
{
    static const char padding[ALIGNMENT];
    const struct series *s = &key->series;
    struct sample tail[SERIES_TAIL_MAX + 1], latest;
    unsigned n = series_tail(s, tail);
    if (q->latest && series_links_latest(c, key, &latest) &&
        (n == 0 || latest.time > tail[n - 1].time))
        tail[n++] = latest;
    buf_append(store, padding, aligned(store->len) - store->len);
    *excerpt = (struct series_excerpt){.leaves_at = store->len, .horizon = series_horizon(s)};
    struct span span = span_of(s, q, excerpt->horizon);
    if (!copy_leaves(c, s, &span, store, &excerpt->samples))
        n = 0;
    excerpt->tail_at = store->len;
    buf_append(store, tail, n * sizeof *tail);
    excerpt->end = store->len;
    excerpt->samples += n;
    return series_has_memory(c, store) && !series_failed(c);
}

/* ---- reading --------------------------------------------------------------------------------- */

void
series_cursor_open(struct series_cursor *cursor, struct cmd *c, const struct series_query *q,
    const struct buf *store, const struct series_excerpt *excerpt)
{
    const char *bytes = store->data ? store->data : "";
    cursor->c = c;
    cursor->q = q;
    cursor->next = bytes + excerpt->leaves_at;
    cursor->tail = bytes + excerpt->tail_at;
    cursor->end = bytes + excerpt->end;
    cursor->horizon = excerpt->horizon;
    cursor->at = cursor->n = 0;
}

static void
apply_filters(struct series_cursor *cursor)
{
    const struct series_query *q = cursor->q;
    unsigned kept = cursor->at, wanted = 0;
    for (unsigned i = cursor->at; i < cursor->n; i++) {
        struct sample s = cursor->samples[i];
        while (wanted + 1 < q->ntimes && q->times[wanted] < s.time)
            wanted++;
        if ((q->ntimes == 0 || q->times[wanted] == s.time) &&
            (!q->by_value || (s.value >= q->min && s.value <= q->max)))
            cursor->samples[kept++] = s;
    }
    cursor->n = kept;
}

bool
series_cursor_fill(struct series_cursor *cursor)
{
    while (cursor->at == cursor->n) {
        if (cursor->next == cursor->end ||
            !cmd_step(cursor->c, FRAME_SAMPLES / SERIES_SAMPLES_PER_STEP))
            return false;
        if (cursor->next < cursor->tail) {
            const struct series_leaf_sh *leaf = (const void *)cursor->next;
            cursor->n = series_leaf_read(leaf, cursor->samples);
            cursor->next += aligned(series_leaf_bytes(leaf));
        } else {
            size_t bytes = (size_t)(cursor->end - cursor->tail);
            memcpy(cursor->samples, cursor->tail, bytes);
            cursor->n = (unsigned)(bytes / sizeof *cursor->samples);
            cursor->next = cursor->end;
        }
        cursor->at = sample_rank(cursor->samples, cursor->n, cursor->horizon);
        if (series_query_filters_samples(cursor->q))
            apply_filters(cursor);
    }
    return true;
}

unsigned
series_cursor_take(struct series_cursor *cursor, int64_t last, const struct sample **run)
{
    if (!(*run = series_cursor_peek(cursor)))
        return 0;
    unsigned from = cursor->at;
    if (cursor->samples[cursor->n - 1].time <= last)
        cursor->at = cursor->n;
    unsigned at = cursor->at; /* a copy stays in a register */
    while (at < cursor->n && cursor->samples[at].time <= last)
        at++;
    cursor->at = at;
    return at - from;
}

const struct series_leaf_sh *
series_cursor_take_leaf(struct series_cursor *cursor, int64_t last)
{
    if (cursor->at < cursor->n || cursor->next >= cursor->tail ||
        series_query_filters_samples(cursor->q))
        return NULL;
    const struct series_leaf_sh *leaf = (const void *)cursor->next;
    if (leaf->first < cursor->horizon || leaf->last > last || !isfinite(leaf->summary.sum))
        return NULL;
    cursor->next += aligned(series_leaf_bytes(leaf));
    return leaf;
}
