/* series_rows.c - see series_rows.h. */
#include "types/series/series_rows.h"

#include <math.h>

#include "lib/base/sort_steps.h"
#include "types/common/reply_limit.h"

#define ROW_REPLY_BYTES 20u /* about what a row takes in a reply, without its values */
#define VALUE_REPLY_BYTES 6u

static void
begin_rows(struct series_rows *rows, unsigned width)
{
    buf_clear(&rows->data, SIZE_MAX);
    rows->width = width;
}

/* Does a query in the order of times have all its rows? A reverse one needs the last. */
static bool
has_enough(const struct series_query *q, const struct series_rows *rows)
{
    return buf_failed(&rows->data) ||
        (q->count != UINT64_MAX && !q->reverse && series_rows_count(rows) >= q->count);
}

static bool
end_rows(struct cmd *c, const struct series_query *q, struct series_rows *rows)
{
    size_t n = series_rows_count(rows), bytes = series_rows_bytes(rows);
    if (n > q->count && q->reverse)
        buf_consume(&rows->data, (n - q->count) * bytes);
    else if (n > q->count)
        buf_truncate(&rows->data, q->count * bytes);
    return series_has_memory(c, &rows->data) && !series_failed(c);
}

/* ---- one series ------------------------------------------------------------------------------ */

struct scan {
    struct cmd *c;
    const struct series_query *q;
    struct series_rows *rows;
    struct series_cursor cursor;
    struct series_cursor ahead; /* finds the sample behind a bucket, for twa */
    bool has_earlier;           /* there is a sample before the range */
    struct sample before;       /* the last one so far that is not NaN, unless time is negative */
    bool takes_summaries, interpolates;
};

static void
note_before(struct scan *s, const struct sample *run, unsigned n)
{
    while (n > 0 && isnan(run[n - 1].value))
        n--;
    if (n > 0)
        s->before = run[n - 1];
}

static void
skip_to(struct scan *s, int64_t time)
{
    const struct sample *run;
    for (unsigned n; (n = series_cursor_take(&s->cursor, time - 1, &run)) > 0;) {
        s->has_earlier = true;
        note_before(s, run, n);
    }
}

/* The first sample behind a time that is not NaN, or NULL. */
static const struct sample *
value_after(struct scan *s, int64_t time)
{
    const struct sample *next;
    while ((next = series_cursor_peek(&s->ahead)) && (next->time <= time || isnan(next->value)))
        s->ahead.at++;
    return next;
}

static void
list_samples(struct scan *s)
{
    const struct sample *run;
    unsigned n;
    while (!has_enough(s->q, s->rows) && (n = series_cursor_take(&s->cursor, s->q->to, &run)) > 0)
        buf_append(&s->rows->data, run, n * sizeof *run);
}

/* Adds the next samples, up to the time `last`, to one aggregate for each aggregator. */
static void
aggregate_until(struct scan *s, int64_t last, struct aggregate *all)
{
    unsigned width = s->q->naggregators;
    for (;;) {
        const struct series_leaf_sh *leaf = s->takes_summaries
            ? series_cursor_take_leaf(&s->cursor, last)
            : NULL;
        for (unsigned i = 0; leaf && i < width; i++)
            aggregate_add_summary(&all[i], &leaf->summary, leaf->head.count);
        if (leaf)
            continue;
        const struct sample *run;
        unsigned n = series_cursor_take(&s->cursor, last, &run);
        if (n == 0)
            return;
        for (unsigned i = 0; i < width; i++) {
            if (all[i].count == 0)
                aggregate_expect(&all[i], run[0].value);
            aggregate_add(&all[i], run, n);
        }
        note_before(s, run, n);
    }
}

static int64_t
stamp_of(const struct series_query *q, int64_t start)
{
    int64_t duration = q->buckets.duration;
    int64_t offset = q->stamp == SERIES_STAMP_END ? duration : duration / 2;
    return bucket_add(bucket_time(start), q->stamp == SERIES_STAMP_START ? 0 : offset);
}

/* A bucket has only the samples within the range. Without a value it is no row, unless EMPTY. */
static void
add_bucket(struct scan *s, int64_t start)
{
    const struct series_query *q = s->q;
    struct aggregate all[SERIES_QUERY_AGGREGATORS];
    double values[SERIES_QUERY_AGGREGATORS];
    int64_t last = bucket_last(q->buckets, start), end = bucket_add(last, 1);
    int64_t time = stamp_of(q, start);
    bool is_row = q->empty;
    last = last < q->to ? last : q->to;
    end = end < q->to ? end : q->to;
    for (unsigned i = 0; i < q->naggregators; i++)
        aggregate_begin(&all[i], q->aggregators[i], start > q->from ? start : q->from,
            s->before.time >= 0 ? &s->before : NULL);
    aggregate_until(s, last, all);
    const struct sample *after = s->interpolates ? value_after(s, last) : NULL;
    for (unsigned i = 0; i < q->naggregators; i++) {
        values[i] = aggregate_value(&all[i], end, after);
        is_row |= all[i].count > 0;
    }
    if (!is_row)
        return;
    buf_append(&s->rows->data, &time, sizeof time);
    buf_append(&s->rows->data, values, q->naggregators * sizeof *values);
}

static void
list_filled_buckets(struct scan *s)
{
    const struct sample *next;
    const struct buckets buckets = s->q->buckets;
    int64_t last = SAMPLE_NO_TIME; /* of the previous bucket */
    while (!has_enough(s->q, s->rows) && (next = series_cursor_peek(&s->cursor)) &&
        next->time <= s->q->to && cmd_step(s->c, 1)) {
        /* Most buckets follow the previous one, which saves a division. */
        const bool follows = last >= 0 && next->time > last &&
            next->time - last <= buckets.duration;
        const int64_t start = follows ? last + 1 : bucket_start(buckets, next->time);
        add_bucket(s, start);
        last = bucket_last(buckets, start);
    }
}

/* The time of the last sample in the range, or the range's end if there are samples behind it. */
static int64_t
last_time(const struct scan *s)
{
    struct series_cursor cursor = s->cursor;
    const struct sample *run;
    int64_t last = SAMPLE_NO_TIME;
    for (unsigned n; (n = series_cursor_take(&cursor, s->q->to, &run)) > 0;)
        last = run[n - 1].time;
    return run ? s->q->to : last;
}

/* EMPTY: all buckets of the range that lie between two samples. False: they are too many. */
static bool
list_all_buckets(struct scan *s, uint64_t samples)
{
    const struct series_query *q = s->q;
    const struct sample *next = series_cursor_peek(&s->cursor);
    if (!next || (!s->has_earlier && next->time > q->to))
        return true;
    uint64_t duration = (uint64_t)q->buckets.duration;
    int64_t start = bucket_start(q->buckets, s->has_earlier ? q->from : next->time);
    int64_t last = last_time(s);
    if (series_failed(s->c))
        return true;
    uint64_t n = ((uint64_t)last - (uint64_t)start) / duration + 1;
    if (n > q->count && q->reverse) {
        start = (int64_t)((uint64_t)start + (n - q->count) * duration);
        skip_to(s, start);
    }
    n = n < q->count ? n : q->count;
    uint64_t empty = n > samples ? n - samples : 0;
    uint64_t row_bytes = ROW_REPLY_BYTES + q->naggregators * VALUE_REPLY_BYTES;
    if (empty > (REPLY_MAX - s->rows->empty_bytes) / row_bytes)
        return false;
    s->rows->empty_bytes += empty * row_bytes;
    for (; n > 0 && cmd_step(s->c, 1); n--) {
        add_bucket(s, start);
        start = bucket_add(start, q->buckets.duration);
    }
    return true;
}

enum series_rows_result
series_rows_compute(struct cmd *c, const struct series_query *q, const struct buf *store,
    const struct series_excerpt *excerpt, struct series_rows *rows)
{
    struct scan s; /* not zeroed: its cursors are large */
    s.c = c;
    s.q = q;
    s.rows = rows;
    s.has_earlier = false;
    s.before = (struct sample){.time = SAMPLE_NO_TIME};
    s.interpolates = series_query_has(q, AGGREGATOR_TWA);
    s.takes_summaries = true;
    for (unsigned i = 0; i < q->naggregators; i++)
        s.takes_summaries &= aggregator_takes_summary(q->aggregators[i]);
    begin_rows(rows, series_query_width(q));
    if (q->from > q->to)
        return SERIES_ROWS_DONE;
    series_cursor_open(&s.cursor, c, q, store, excerpt);
    series_cursor_open(&s.ahead, c, q, store, excerpt);
    skip_to(&s, q->from);
    if (q->naggregators == 0)
        list_samples(&s);
    else if (!q->empty)
        list_filled_buckets(&s);
    else if (!list_all_buckets(&s, excerpt->samples))
        return SERIES_ROWS_TOO_MANY;
    return end_rows(c, q, rows) ? SERIES_ROWS_DONE : SERIES_ROWS_FAILED;
}

/* ---- a group --------------------------------------------------------------------------------- */

static int
compare_samples(const void *left, const void *right, void *unused)
{
    const struct sample *a = left, *b = right;
    (void)unused;
    return (a->time > b->time) - (a->time < b->time);
}

static double
reduce(enum aggregator reducer, const struct sample *samples, size_t n)
{
    struct aggregate a;
    aggregate_begin(&a, reducer, 0, NULL);
    aggregate_expect(&a, samples[0].value);
    aggregate_add(&a, samples, n);
    return a.count == 0 && reducer == AGGREGATOR_SUM ? NAN : aggregate_value(&a, 0, NULL);
}

bool
series_rows_reduce(
    struct cmd *c, const struct series_query *q, struct buf *samples, struct series_rows *rows)
{
    struct sample *all = (void *)samples->data;
    size_t n = samples->len / sizeof *all;
    begin_rows(rows, 1);
    if (!series_has_memory(c, samples) || !cmd_step(c, n / 8))
        return false;
    if (n > 1)
        sort_steps(all, n, sizeof *all, compare_samples, NULL, cmd_progress_callback, c);
    for (size_t from = 0, to = 0; from < n && !has_enough(q, rows) && cmd_step(c, 1); from = to) {
        while (to < n && all[to].time == all[from].time)
            to++;
        struct sample row = {all[from].time, reduce(q->reducer, all + from, to - from)};
        buf_append(&rows->data, &row, sizeof row);
    }
    return end_rows(c, q, rows);
}
