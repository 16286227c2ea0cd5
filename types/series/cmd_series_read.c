/* cmd_series_read.c - commands that read series by key: TS.GET, TS.RANGE, TS.REVRANGE, TS.NRANGE
 * and TS.NREVRANGE.
 *
 * Process: workers. Locks: exec took the keys'; ranges drop them when they have their excerpts.
 */
#include <math.h>
#include <stdlib.h>

#include "lib/base/decimal.h"
#include "runtime/exec/cmd_enter.h"
#include "types/common/reply_limit.h"
#include "types/series/cmd_series.h"
#include "types/series/series_links.h"
#include "types/series/series_reply.h"

void
cmd_ts_get(struct cmd *c)
{
    struct series_key key;
    struct sample sample;
    if (c->argc > 3) {
        cmd_error_arity(c);
        return;
    }
    if (!series_key_open(c, 0, false, &key))
        return;
    bool latest = c->argc == 3;
    if (latest && !cmd_arg_is(c, 2, "latest")) {
        series_error(c, "wrong 3rd argument");
        return;
    }
    bool found = (latest && series_links_latest(c, &key, &sample)) ||
        series_newest(&key.series, &sample);
    series_reply_sample(c->out, found ? &sample : NULL);
}

/* ---- one series ------------------------------------------------------------------------------ */

static void
range(struct cmd *c, bool reverse)
{
    struct series_key key;
    struct series_query q;
    struct series_excerpt excerpt;
    struct series_rows rows = {0};
    struct buf store = {0};
    if (!series_key_open(c, 0, false, &key) || !series_query_read(c, 2, SERIES_QUERY_RANGE, 1, &q))
        return;
    q.reverse = reverse;
    if (series_excerpt_take(c, &key, &q, &store, &excerpt)) {
        cmd_leave_read(c);
        size_t mark = c->out->buf->len;
        if (series_reply_check(c, series_rows_compute(c, &q, &store, &excerpt, &rows), mark))
            series_reply_rows(c, &rows, reverse);
    }
    buf_destroy(&rows.data);
    buf_destroy(&store);
}

void
cmd_ts_range(struct cmd *c)
{
    range(c, false);
}

void
cmd_ts_revrange(struct cmd *c)
{
    range(c, true);
}

/* ---- several series side by side ------------------------------------------------------------- */

struct column {
    struct series_excerpt excerpt;
    struct series_rows rows;
    size_t next; /* its row that is replied next */
};

struct table {
    struct cmd *c;
    struct series_query q;
    struct buf store;
    struct column *columns; /* one for each key */
    size_t width;           /* values of all columns */
};

/* Each key has a list of aggregators of its own. They were all checked before. */
static const struct series_query *
query_of(struct table *t, unsigned k)
{
    if (t->q.naggregators > 0)
        series_query_read_aggregators(t->c, t->q.aggregators_at + (int)k, &t->q);
    return &t->q;
}

static bool
compute_columns(struct table *t)
{
    struct cmd *c = t->c;
    uint64_t empty_bytes = 0;
    for (unsigned k = 0; k < c->nkeys; k++) {
        struct series_key key;
        if (!series_key_open(c, k, false, &key) ||
            !series_excerpt_take(c, &key, query_of(t, k), &t->store, &t->columns[k].excerpt))
            return false;
    }
    cmd_leave_read(c);
    for (unsigned k = 0; k < c->nkeys; k++) {
        struct column *column = &t->columns[k];
        column->rows.empty_bytes = empty_bytes;
        enum series_rows_result result = series_rows_compute(
            c, query_of(t, k), &t->store, &column->excerpt, &column->rows);
        if (!series_reply_check(c, result, c->out->buf->len))
            return false;
        empty_bytes = column->rows.empty_bytes;
        t->width += column->rows.width;
    }
    return true;
}

static const struct series_row *
next_row(const struct table *t, const struct column *column)
{
    return column->next < series_rows_count(&column->rows)
        ? series_rows_at(&column->rows, column->next, t->q.reverse)
        : NULL;
}

/* Of the next row of the reply; SAMPLE_NO_TIME: there is none. */
static int64_t
next_time(const struct table *t)
{
    int64_t time = SAMPLE_NO_TIME;
    for (unsigned k = 0; k < t->c->nkeys; k++) {
        const struct series_row *row = next_row(t, &t->columns[k]);
        if (row && (time == SAMPLE_NO_TIME || (t->q.reverse ? row->time > time : row->time < time)))
            time = row->time;
    }
    return time;
}

/* Returns how many values were missing. */
static size_t
reply_table_row(struct table *t, int64_t time)
{
    struct resp_out *out = t->c->out;
    size_t missing = 0;
    resp_out_array(out, 2);
    resp_out_int(out, time);
    resp_out_array(out, t->width);
    for (unsigned k = 0; k < t->c->nkeys; k++) {
        struct column *column = &t->columns[k];
        const struct series_row *row = next_row(t, column);
        bool has_time = row && row->time == time;
        for (unsigned v = 0; v < column->rows.width; v++)
            series_reply_value(out, has_time ? row->values[v] : NAN);
        column->next += has_time;
        missing += has_time ? 0 : column->rows.width;
    }
    return missing;
}

static void
reply_table(struct table *t)
{
    struct cmd *c = t->c;
    size_t mark = c->out->buf->len, rows = 0, missing = 0;
    struct resp_deferred place = resp_out_deferred_begin(c->out);
    for (int64_t time; rows < t->q.count && (time = next_time(t)) != SAMPLE_NO_TIME; rows++) {
        if (!cmd_step(c, 1 + t->width / 4))
            return;
        missing += reply_table_row(t, time);
        if (missing > REPLY_MAX / (sizeof "+NaN\r\n" - 1)) {
            buf_truncate(c->out->buf, mark);
            series_error(c, "missing values would add more than 64 MiB; use COUNT, or AGGREGATION");
            return;
        }
    }
    resp_out_deferred_array(c->out, place, rows);
}

static void
range_of_several(struct cmd *c, bool reverse)
{
    struct table t = {.c = c};
    int64_t keys;
    if (!decimal_read(cmd_arg(c, 1), cmd_arg_len(c, 1), &keys) || keys < 1) {
        series_error(c, "numkeys must be a positive integer");
        return;
    }
    if (keys > c->argc - 4) {
        cmd_error_arity(c);
        return;
    }
    xassert(c->nkeys == keys);
    if (!series_query_read(c, 2 + (int)keys, SERIES_QUERY_RANGE, (int)keys, &t.q))
        return;
    t.q.reverse = reverse;
    t.columns = calloc(c->nkeys, sizeof *t.columns);
    if (!t.columns) {
        c->tx->want = SHM_WANT_HEAP;
        return;
    }
    if (compute_columns(&t))
        reply_table(&t);
    for (unsigned k = 0; k < c->nkeys; k++)
        buf_destroy(&t.columns[k].rows.data);
    free(t.columns);
    buf_destroy(&t.store);
}

void
cmd_ts_nrange(struct cmd *c)
{
    range_of_several(c, false);
}

void
cmd_ts_nrevrange(struct cmd *c)
{
    range_of_several(c, true);
}
