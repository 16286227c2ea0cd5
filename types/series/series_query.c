/* series_query.c - see series_query.h. */
#include "types/series/series_query.h"

#include <stdlib.h>

#include "lib/base/decimal.h"
#include "lib/base/real.h"

struct reader {
    struct cmd *c;
    struct series_query *q;
    unsigned options;
    int lists;
    int at;                           /* the next argument */
    int align_at, stamp_at, empty_at; /* judged when all options are known */
};

static bool is_option(const struct reader *r);

static bool
has_more(const struct reader *r, int n)
{
    return r->c->argc - r->at >= n;
}

static bool
is_integer(const struct cmd *c, int i, int64_t *n)
{
    return decimal_read(cmd_arg(c, i), cmd_arg_len(c, i), n);
}

static bool
error_arity(struct cmd *c)
{
    cmd_error_arity(c);
    return false;
}

/* ---- options of ranges ----------------------------------------------------------------------- */

static bool
read_latest(struct reader *r)
{
    return r->q->latest = true;
}

static bool
read_count(struct reader *r)
{
    int64_t count;
    if (!has_more(r, 1))
        return series_error(r->c, "COUNT argument is missing");
    if (!is_integer(r->c, r->at++, &count))
        return series_error(r->c, "Couldn't parse COUNT");
    r->q->count = (uint64_t)count;
    return count > 0 || series_error(r->c, "Invalid COUNT value");
}

static int
compare_times(const void *a, const void *b)
{
    return (*(const int64_t *)a > *(const int64_t *)b) -
        (*(const int64_t *)a < *(const int64_t *)b);
}

static bool
read_times(struct reader *r)
{
    struct series_query *q = r->q;
    int64_t time;
    for (q->ntimes = 0; has_more(r, 1) && is_integer(r->c, r->at, &time) && time >= 0; r->at++) {
        if (q->ntimes == SERIES_QUERY_TIMES)
            return series_error(r->c, "FILTER_BY_TS takes at most 128 timestamps");
        q->times[q->ntimes++] = time;
    }
    qsort(q->times, q->ntimes, sizeof *q->times, compare_times);
    return q->ntimes > 0 || series_error(r->c, "FILTER_BY_TS one or more arguments are missing");
}

static bool
read_bound(struct reader *r, double *bound, const char *error)
{
    struct series_text text = series_arg(r->c, r->at++);
    return real_read(text.bytes, text.len, bound) || series_error(r->c, error);
}

static bool
read_values(struct reader *r)
{
    if (!has_more(r, 2))
        return series_error(r->c, "FILTER_BY_VALUE one or more arguments are missing");
    r->q->by_value = true;
    return read_bound(r, &r->q->min, "Couldn't parse MIN") &&
        read_bound(r, &r->q->max, "Couldn't parse MAX");
}

bool
series_query_read_aggregators(struct cmd *c, int i, struct series_query *q)
{
    const char *name = cmd_arg(c, i), *end = name + cmd_arg_len(c, i);
    for (q->naggregators = 0;;) {
        const char *comma = memchr(name, ',', (size_t)(end - name));
        size_t len = (size_t)((comma ? comma : end) - name);
        enum aggregator kind = aggregator_find(name, len);
        if (len == 0 && cmd_arg_len(c, i) > 0)
            return series_error(c, "Empty aggregation type in list");
        if (kind == AGGREGATOR_NONE)
            return series_error(c, "Unknown aggregation type");
        if (q->naggregators == SERIES_QUERY_AGGREGATORS)
            return series_error(c, "Too many aggregation types");
        q->aggregators[q->naggregators++] = (uint8_t)kind;
        if (!comma)
            return true;
        name = comma + 1;
    }
}

static bool
read_aggregation(struct reader *r)
{
    int64_t duration;
    if (!has_more(r, r->lists + 1) || !is_integer(r->c, r->at + r->lists, &duration))
        return series_error(r->c, "Couldn't parse AGGREGATION");
    r->q->aggregators_at = r->at;
    for (int i = 0; i < r->lists; i++)
        if (!series_query_read_aggregators(r->c, r->at++, r->q))
            return false;
    return series_read_duration(r->c, r->at++, &r->q->buckets.duration);
}

static bool
note_align(struct reader *r)
{
    r->align_at = r->at++;
    return r->at <= r->c->argc || error_arity(r->c);
}

static bool
note_stamp(struct reader *r)
{
    r->stamp_at = r->at++;
    return r->at <= r->c->argc || error_arity(r->c);
}

static bool
note_empty(struct reader *r)
{
    r->empty_at = r->at - 1;
    return true;
}

/* `range`: the argument at which the range begins. */
static bool
judge_align(struct reader *r, int range)
{
    struct cmd *c = r->c;
    struct series_query *q = r->q;
    int i = r->align_at;
    if (q->naggregators == 0)
        return series_error(c, "ALIGN parameter can only be used with AGGREGATION");
    if (cmd_arg_is(c, i, "start") || cmd_arg_is(c, i, "-")) {
        q->buckets.align = q->from;
        return !cmd_arg_is(c, range, "-") ||
            series_error(c, "start alignment can only be used with explicit start timestamp");
    }
    if (cmd_arg_is(c, i, "end") || cmd_arg_is(c, i, "+")) {
        q->buckets.align = q->to;
        return !cmd_arg_is(c, range + 1, "+") ||
            series_error(c, "end alignment can only be used with explicit end timestamp");
    }
    return (is_integer(c, i, &q->buckets.align) && q->buckets.align >= 0) ||
        series_error(c, "unknown ALIGN parameter");
}

static bool
judge_stamp(struct reader *r)
{
    static const char *const words[][3] = {[SERIES_STAMP_START] = {"start", "low", "-"},
        [SERIES_STAMP_MID] = {"mid", "mid", "~"},
        [SERIES_STAMP_END] = {"end", "high", "+"}};
    for (unsigned stamp = SERIES_STAMP_START; stamp <= SERIES_STAMP_END; stamp++)
        for (unsigned i = 0; i < 3; i++)
            if (cmd_arg_is(r->c, r->stamp_at, words[stamp][i])) {
                r->q->stamp = stamp;
                return true;
            }
    return series_error(r->c, "unknown BUCKETTIMESTAMP parameter");
}

/* BUCKETTIMESTAMP and EMPTY stand right behind AGGREGATION, and mean nothing without it. */
static bool
judge_aggregation(struct reader *r)
{
    int behind = r->q->aggregators_at + r->lists + 1;
    if (r->empty_at && r->empty_at != behind && r->empty_at != behind + 2)
        return series_error(
            r->c, "EMPTY flag should be the 3rd or 5th flag after AGGREGATION flag");
    if (r->stamp_at && r->stamp_at != behind + 1 && r->stamp_at != behind + 2)
        return series_error(
            r->c, "BUCKETTIMESTAMP flag should be the 3rd or 4th flag after AGGREGATION flag");
    r->q->empty = r->empty_at != 0;
    return !r->stamp_at || judge_stamp(r);
}

/* ---- options of commands with filters -------------------------------------------------------- */

static bool
read_with_labels(struct reader *r)
{
    return r->q->with_labels = true;
}

static bool
read_exclude_empty(struct reader *r)
{
    return r->q->exclude_empty = true;
}

static bool
read_selected(struct reader *r)
{
    r->q->selected_from = r->at;
    while (has_more(r, 1) && !is_option(r))
        r->at++;
    r->q->selected_to = r->at;
    return r->at > r->q->selected_from ||
        series_error(r->c, "SELECT_LABELS should have at least 1 parameter");
}

static bool
read_filters(struct reader *r)
{
    if (r->q->group_by)
        return series_error(r->c, "GROUPBY should always come after filter");
    r->q->filters_from = r->at;
    while (has_more(r, 1) && !is_option(r))
        r->at++;
    r->q->filters_to = r->at;
    return true;
}

static bool
read_group(struct reader *r)
{
    if (!has_more(r, 3) || !cmd_arg_is(r->c, r->at + 1, "reduce"))
        return error_arity(r->c);
    struct series_text name = series_arg(r->c, r->at + 2);
    enum aggregator kind = aggregator_find(name.bytes, name.len);
    r->q->group_by = r->at;
    r->q->reducer = kind;
    r->at += 3;
    return (kind != AGGREGATOR_NONE && kind != AGGREGATOR_FIRST && kind != AGGREGATOR_LAST &&
               kind != AGGREGATOR_TWA) ||
        series_error(r->c, "Invalid reducer type");
}

static bool
judge_filters(struct reader *r)
{
    const struct series_query *q = r->q;
    if (!q->filters_from)
        return r->options & SERIES_QUERY_RANGE ? series_error(r->c, "missing FILTER argument")
                                               : error_arity(r->c);
    if (q->with_labels && q->selected_from)
        return series_error(r->c, "cannot accept WITHLABELS and SELECT_LABELS together");
    if (q->group_by && q->naggregators > 1)
        return series_error(r->c, "GROUPBY is not allowed when multiple aggregators are specified");
    return !q->group_by || !q->exclude_empty ||
        series_error(r->c, "EXCLUDEEMPTY is not allowed with GROUPBY");
}

/* ---- all options ----------------------------------------------------------------------------- */

static const struct option {
    const char *word;
    unsigned needs; /* enum series_query_options */
    bool (*read)(struct reader *r);
} all_options[] = {
    {"latest", 0, read_latest},
    {"count", SERIES_QUERY_RANGE, read_count},
    {"filter_by_ts", SERIES_QUERY_RANGE, read_times},
    {"filter_by_value", SERIES_QUERY_RANGE, read_values},
    {"aggregation", SERIES_QUERY_RANGE, read_aggregation},
    {"align", SERIES_QUERY_RANGE, note_align},
    {"buckettimestamp", SERIES_QUERY_RANGE, note_stamp},
    {"empty", SERIES_QUERY_RANGE, note_empty},
    {"withlabels", SERIES_QUERY_FILTERS, read_with_labels},
    {"selected_labels", SERIES_QUERY_FILTERS, read_selected},
    {"filter", SERIES_QUERY_FILTERS, read_filters},
    {"groupby", SERIES_QUERY_FILTERS | SERIES_QUERY_RANGE, read_group},
    {"excludeempty", SERIES_QUERY_FILTERS | SERIES_QUERY_RANGE, read_exclude_empty},
};

/* Of the next argument. NULL: it is no option of this command. */
static const struct option *
find_option(const struct reader *r)
{
    for (size_t i = 0; i < sizeof all_options / sizeof *all_options; i++)
        if ((all_options[i].needs & ~r->options) == 0 &&
            cmd_arg_is(r->c, r->at, all_options[i].word))
            return &all_options[i];
    return NULL;
}

static bool
is_option(const struct reader *r)
{
    return find_option(r) != NULL;
}

bool
series_query_read(struct cmd *c, int first, unsigned options, int lists, struct series_query *q)
{
    struct reader r = {.c = c, .q = q, .options = options, .lists = lists, .at = first};
    *q = (struct series_query){.to = SAMPLE_TIME_MAX, .count = UINT64_MAX};
    if (options & SERIES_QUERY_RANGE) {
        if (!series_read_range(c, first, &q->from, &q->to))
            return false;
        r.at += 2;
    }
    while (has_more(&r, 1)) {
        const struct option *option = find_option(&r);
        r.at++;
        if (option && !option->read(&r))
            return false;
    }
    return (q->naggregators == 0 || judge_aggregation(&r)) &&
        (!r.align_at || judge_align(&r, first)) &&
        (!(options & SERIES_QUERY_FILTERS) || judge_filters(&r));
}
