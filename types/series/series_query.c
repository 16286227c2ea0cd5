/* series_query.c - see series_query.h. */
#include "types/series/series_query.h"

#include <stdlib.h>

#include "lib/base/decimal.h"
#include "lib/base/real.h"
#include "types/common/option_table.h"

static const struct option_table *table_of(const struct series_query *q);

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
read_count(struct cmd *c, const struct option_row *row, int *at, void *into)
{
    struct series_query *q = into;
    (void)row;
    int64_t count;
    if (!is_integer(c, (*at)++, &count))
        return series_error(c, "Couldn't parse COUNT");
    q->count = (uint64_t)count;
    return count > 0 || series_error(c, "Invalid COUNT value");
}

static int
compare_times(const void *a, const void *b)
{
    return (*(const int64_t *)a > *(const int64_t *)b) -
        (*(const int64_t *)a < *(const int64_t *)b);
}

static bool
read_times(struct cmd *c, const struct option_row *row, int *at, void *into)
{
    struct series_query *q = into;
    (void)row;
    int64_t time;
    for (q->ntimes = 0; *at < c->argc && is_integer(c, *at, &time) && time >= 0; ++*at) {
        if (q->ntimes == SERIES_QUERY_TIMES)
            return series_error(c, "FILTER_BY_TS takes at most 128 timestamps");
        q->times[q->ntimes++] = time;
    }
    qsort(q->times, q->ntimes, sizeof *q->times, compare_times);
    return q->ntimes > 0 || series_error(c, "FILTER_BY_TS one or more arguments are missing");
}

static bool
read_bound(struct cmd *c, int *at, double *bound, const char *error)
{
    struct series_text text = series_arg(c, (*at)++);
    return real_read(text.bytes, text.len, bound) || series_error(c, error);
}

static bool
read_values(struct cmd *c, const struct option_row *row, int *at, void *into)
{
    struct series_query *q = into;
    (void)row;
    q->by_value = true;
    return read_bound(c, at, &q->min, "Couldn't parse MIN") &&
        read_bound(c, at, &q->max, "Couldn't parse MAX");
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
read_aggregation(struct cmd *c, const struct option_row *row, int *at, void *into)
{
    struct series_query *q = into;
    (void)row;
    int64_t duration;
    if (c->argc - *at <= q->lists || !is_integer(c, *at + q->lists, &duration))
        return series_error(c, "Couldn't parse AGGREGATION");
    q->aggregators_at = *at;
    for (int i = 0; i < q->lists; i++)
        if (!series_query_read_aggregators(c, (*at)++, q))
            return false;
    return series_read_duration(c, (*at)++, &q->buckets.duration);
}

static bool
note_value(struct cmd *c, const struct option_row *row, int *at, void *into)
{
    int *place = into;
    (void)row;
    *place = (*at)++;
    return *place < c->argc || error_arity(c);
}

static bool
note_word(struct cmd *c, const struct option_row *row, int *at, void *into)
{
    int *place = into;
    *place = *at - 1;
    return option_read_nothing(c, row, at, into);
}

/* `range`: the argument at which the range begins. */
static bool
judge_align(struct cmd *c, struct series_query *q, int range)
{
    int i = q->align_at;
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
judge_stamp(struct cmd *c, struct series_query *q)
{
    static const char *const words[][3] = {[SERIES_STAMP_START] = {"start", "low", "-"},
        [SERIES_STAMP_MID] = {"mid", "mid", "~"},
        [SERIES_STAMP_END] = {"end", "high", "+"}};
    for (unsigned stamp = SERIES_STAMP_START; stamp <= SERIES_STAMP_END; stamp++)
        for (unsigned i = 0; i < 3; i++)
            if (cmd_arg_is(c, q->stamp_at, words[stamp][i])) {
                q->stamp = stamp;
                return true;
            }
    return series_error(c, "unknown BUCKETTIMESTAMP parameter");
}

/* BUCKETTIMESTAMP and EMPTY stand right behind AGGREGATION, and mean nothing without it. */
static bool
judge_aggregation(struct cmd *c, struct series_query *q)
{
    int behind = q->aggregators_at + q->lists + 1;
    if (q->empty_at && q->empty_at != behind && q->empty_at != behind + 2)
        return series_error(c, "EMPTY flag should be the 3rd or 5th flag after AGGREGATION flag");
    if (q->stamp_at && q->stamp_at != behind + 1 && q->stamp_at != behind + 2)
        return series_error(
            c, "BUCKETTIMESTAMP flag should be the 3rd or 4th flag after AGGREGATION flag");
    q->empty = q->empty_at != 0;
    return !q->stamp_at || judge_stamp(c, q);
}

/* ---- options of commands with filters -------------------------------------------------------- */

static int
next_option(const struct cmd *c, const struct series_query *q, int from)
{
    while (from < c->argc && !option_table_has(c, table_of(q), from))
        from++;
    return from;
}

static bool
read_selected(struct cmd *c, const struct option_row *row, int *at, void *into)
{
    struct series_query *q = into;
    (void)row;
    q->selected_from = *at;
    q->selected_to = *at = next_option(c, q, *at);
    return *at > q->selected_from ||
        series_error(c, "SELECT_LABELS should have at least 1 parameter");
}

static bool
read_filters(struct cmd *c, const struct option_row *row, int *at, void *into)
{
    struct series_query *q = into;
    (void)row;
    if (q->group_by)
        return series_error(c, "GROUPBY should always come after filter");
    q->filters_from = *at;
    q->filters_to = *at = next_option(c, q, *at);
    return true;
}

static bool
read_group(struct cmd *c, const struct option_row *row, int *at, void *into)
{
    struct series_query *q = into;
    (void)row;
    if (c->argc - *at < 3 || !cmd_arg_is(c, *at + 1, "reduce"))
        return error_arity(c);
    struct series_text name = series_arg(c, *at + 2);
    enum aggregator kind = aggregator_find(name.bytes, name.len);
    q->group_by = *at;
    q->reducer = kind;
    *at += 3;
    return (kind != AGGREGATOR_NONE && kind != AGGREGATOR_FIRST && kind != AGGREGATOR_LAST &&
               kind != AGGREGATOR_TWA) ||
        series_error(c, "Invalid reducer type");
}

static bool
judge_filters(struct cmd *c, struct series_query *q)
{
    if (!q->filters_from)
        return q->options & SERIES_QUERY_RANGE ? series_error(c, "missing FILTER argument")
                                               : error_arity(c);
    if (q->with_labels && q->selected_from)
        return series_error(c, "cannot accept WITHLABELS and SELECT_LABELS together");
    if (q->group_by && q->naggregators > 1)
        return series_error(c, "GROUPBY is not allowed when multiple aggregators are specified");
    return !q->group_by || !q->exclude_empty ||
        series_error(c, "EXCLUDEEMPTY is not allowed with GROUPBY");
}

/* ---- all options ----------------------------------------------------------------------------- */

/* clang-format off */
#define LATEST_ROW {OPTION_FLAG("latest", struct series_query, latest)}
#define RANGE_ROWS \
    {OPTION_CALL("count", read_count, 1), .missing = SERIES_ERROR("COUNT argument is missing")}, \
    {OPTION_CALL("filter_by_ts", read_times, 0)}, \
    {OPTION_CALL("filter_by_value", read_values, 2), \
        .missing = SERIES_ERROR("FILTER_BY_VALUE one or more arguments are missing")}, \
    {OPTION_CALL("aggregation", read_aggregation, 0)}, \
    {OPTION_CUSTOM("align", struct series_query, align_at, note_value, 0)}, \
    {OPTION_CUSTOM("buckettimestamp", struct series_query, stamp_at, note_value, 0)}, \
    {OPTION_CUSTOM("empty", struct series_query, empty_at, note_word, 0)}
#define FILTER_ROWS \
    {OPTION_FLAG("withlabels", struct series_query, with_labels)}, \
    {OPTION_CALL("selected_labels", read_selected, 0)}, \
    {OPTION_CALL("filter", read_filters, 0)}

static const struct option_table tables[] = {
    [SERIES_QUERY_RANGE] = {.unknown = OPTION_UNKNOWN_SKIPPED,
        OPTION_ROWS(LATEST_ROW, RANGE_ROWS)},
    [SERIES_QUERY_FILTERS] = {.unknown = OPTION_UNKNOWN_SKIPPED,
        OPTION_ROWS(LATEST_ROW, FILTER_ROWS)},
    [SERIES_QUERY_RANGE | SERIES_QUERY_FILTERS] = {.unknown = OPTION_UNKNOWN_SKIPPED,
        OPTION_ROWS(LATEST_ROW, RANGE_ROWS, FILTER_ROWS,
            {OPTION_CALL("groupby", read_group, 0)},
            {OPTION_FLAG("excludeempty", struct series_query, exclude_empty)})}};
/* clang-format on */

static const struct option_table *
table_of(const struct series_query *q)
{
    xassert(q->options > 0 && q->options < sizeof tables / sizeof *tables);
    return &tables[q->options];
}

bool
series_query_read(struct cmd *c, int first, unsigned options, int lists, struct series_query *q)
{
    int at = first;
    *q = (struct series_query){
        .to = SAMPLE_TIME_MAX, .count = UINT64_MAX, .options = options, .lists = lists};
    if (options & SERIES_QUERY_RANGE) {
        if (!series_read_range(c, first, &q->from, &q->to))
            return false;
        at += 2;
    }
    return option_table_read(c, table_of(q), &at, q) &&
        (q->naggregators == 0 || judge_aggregation(c, q)) &&
        (!q->align_at || judge_align(c, q, first)) &&
        (!(options & SERIES_QUERY_FILTERS) || judge_filters(c, q));
}
