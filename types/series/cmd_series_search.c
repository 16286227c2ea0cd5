/* cmd_series_search.c - commands that find series by their labels: TS.QUERYINDEX, TS.QUERYLABELS,
 * TS.MGET, TS.MRANGE and TS.MREVRANGE.
 *
 * Process: workers. Locks: all shards while series_matches_find copies; none afterwards.
 */
#include "lib/base/sort_steps.h"
#include "types/series/cmd_series.h"
#include "types/series/series_fanout.h"
#include "types/series/series_filter.h"
#include "types/series/series_matches.h"
#include "types/series/series_reply.h"

static struct series_text
text_of(const char *word)
{
    return (struct series_text){word, strlen(word)};
}

/* ---- names and labels ------------------------------------------------------------------------ */

void
cmd_ts_queryindex(struct cmd *c)
{
    struct series_query q = {.filters_from = 1, .filters_to = c->argc};
    struct series_matches matches;
    if (series_matches_find(c, &q, SERIES_WANT_NAMES, &matches)) {
        resp_out_set(c->out, matches.count);
        for (size_t i = 0; i < matches.count; i++)
            series_reply_text(c->out, matches.all[i].name);
    }
    series_matches_free(c, &matches);
}

/* Replies the names of all labels; with `name`, the values of that one. */
static void
reply_distinct(struct cmd *c, const struct series_matches *matches, const struct series_text *name)
{
    struct buf texts = {0};
    for (size_t i = 0; i < matches->count && cmd_step(c, 1); i++) {
        struct series_text labels = matches->all[i].labels;
        for (struct series_label label; series_next_label(&labels, &label);)
            if (!name || series_text_equal(label.name, *name))
                buf_append(&texts, name ? &label.value : &label.name, sizeof label.name);
    }
    if (series_has_memory(c, &texts) && !series_failed(c)) {
        struct series_text *all = (void *)texts.data;
        size_t n = all ? series_sort_unique(c, all, texts.len / sizeof *all, sizeof *all) : 0;
        resp_out_set(c->out, n);
        for (size_t i = 0; i < n; i++)
            series_reply_text(c->out, all[i]);
    }
    buf_destroy(&texts);
}

void
cmd_ts_querylabels(struct cmd *c)
{
    struct series_matches matches;
    bool of_values = cmd_arg_is(c, 1, "values");
    int filter = of_values ? 3 : 2;
    if (!of_values && !cmd_arg_is(c, 1, "labels")) {
        series_error(c, "unknown subtype, must be one of LABELS|VALUES");
        return;
    }
    if (c->argc < filter) {
        cmd_error_arity(c);
        return;
    }
    if (c->argc > filter && !cmd_arg_is(c, filter, "filter")) {
        series_error(c, "unknown argument, expected FILTER");
        return;
    }
    struct series_query q = {
        .filters_from = c->argc > filter ? filter + 1 : 0, .filters_to = c->argc};
    struct series_text name = series_arg(c, filter - 1);
    if (series_matches_find(c, &q, SERIES_WANT_LABELS, &matches))
        reply_distinct(c, &matches, of_values ? &name : NULL);
    series_matches_free(c, &matches);
}

/* Begins the entry of a series or a group: its name, and then so many parts. */
static void
begin_entry(struct resp_out *out, struct series_text name, size_t parts)
{
    if (out->version == 2)
        resp_out_array(out, 1 + parts);
    series_reply_text(out, name);
    if (out->version != 2)
        resp_out_array(out, parts);
}

/* The labels that the query asks for. False: series_failed. */
static bool
reply_labels(struct cmd *c, const struct series_query *q, struct series_text labels)
{
    size_t selected = (size_t)(q->selected_to - q->selected_from);
    if (q->with_labels)
        series_reply_labels(c->out, labels);
    else
        series_reply_entries(c->out, selected);
    for (int i = q->selected_from; i < q->selected_to; i++) {
        struct series_label label = {.name = series_arg(c, i)};
        series_find_label(labels, label.name, &label.value);
        series_reply_label(c->out, label);
    }
    return cmd_step(c, 1 + selected / 8);
}

void
cmd_ts_mget(struct cmd *c)
{
    struct series_query q;
    struct series_matches matches;
    if (!series_query_read(c, 1, SERIES_QUERY_FILTERS, 1, &q))
        return;
    if (series_matches_find(c, &q, SERIES_WANT_NEWEST, &matches)) {
        series_reply_entries(c->out, matches.count);
        for (size_t i = 0; i < matches.count; i++) {
            const struct series_match *m = &matches.all[i];
            begin_entry(c->out, m->name, 2);
            if (!reply_labels(c, &q, m->labels))
                break;
            series_reply_sample(c->out, m->newest.time == SAMPLE_NO_TIME ? NULL : &m->newest);
        }
    }
    series_matches_free(c, &matches);
}

/* ---- ranges ---------------------------------------------------------------------------------- */

struct ranges {
    struct cmd *c;
    struct series_query q;
    struct series_matches matches;
    struct series_rows rows; /* of the series or the group that is being replied */
    size_t mark;             /* where the reply begins */
    size_t entries;          /* replied so far */
};

/* False: the command is to return. */
static bool
compute(struct ranges *r, const struct series_match *m)
{
    if (r->matches.are_gathered)
        return series_fanout_rows(r->c, &r->q, m, &r->rows);
    return series_reply_check(
        r->c, series_rows_compute(r->c, &r->q, &r->matches.store, &m->excerpt, &r->rows), r->mark);
}

/* Begins a map of one pair, whose value is an array of n. */
static void
begin_list(struct resp_out *out, const char *name, size_t n)
{
    resp_out_map(out, 1);
    resp_out_bulk_str(out, name);
    resp_out_array(out, n);
}

static bool
reply_series(struct ranges *r, const struct series_match *m)
{
    struct resp_out *out = r->c->out;
    if (!compute(r, m))
        return false;
    if (r->q.exclude_empty && series_rows_count(&r->rows) == 0)
        return true;
    r->entries++;
    begin_entry(out, m->name, out->version == 2 ? 2 : 3);
    if (!reply_labels(r->c, &r->q, m->labels))
        return false;
    if (out->version != 2) {
        begin_list(out, "aggregators", r->q.naggregators);
        for (unsigned i = 0; i < r->q.naggregators; i++)
            resp_out_bulk_str(out, aggregator_name(r->q.aggregators[i]));
    }
    return series_reply_rows(r->c, &r->rows, r->q.reverse);
}

static bool
reply_each_series(struct ranges *r)
{
    for (size_t i = 0; i < r->matches.count; i++)
        if (!reply_series(r, &r->matches.all[i]))
            return false;
    return true;
}

/* ---- GROUPBY --------------------------------------------------------------------------------- */

struct member {
    struct series_text value; /* of the label that groups */
    const struct series_match *match;
};

static bool
reduce_group(struct ranges *r, const struct member *members, size_t n)
{
    struct buf samples = {0};
    bool ok = true;
    for (size_t i = 0; ok && i < n; i++)
        if ((ok = compute(r, members[i].match)) && series_rows_count(&r->rows) > 0)
            buf_append(&samples, buf_head(&r->rows.data), buf_pending(&r->rows.data));
    ok = ok && series_rows_reduce(r->c, &r->q, &samples, &r->rows);
    buf_destroy(&samples);
    return ok;
}

/* A group has the label that makes it. In RESP2, two more tell its reducer and its members. */
static void
reply_group_labels(struct ranges *r, struct series_text value, struct series_text sources)
{
    const struct series_query *q = &r->q;
    struct resp_out *out = r->c->out;
    const struct series_label labels[] = {{series_arg(r->c, q->group_by), value},
        {text_of("__reducer__"), text_of(aggregator_name(q->reducer))},
        {text_of("__source__"), sources}};
    size_t n = out->version == 2 ? 3 : 1;
    series_reply_entries(out, q->with_labels ? n : (size_t)(q->selected_to - q->selected_from));
    for (size_t k = 0; q->with_labels && k < n; k++)
        series_reply_label(out, labels[k]);
    for (int i = q->selected_from; i < q->selected_to; i++) {
        struct series_label selected = {.name = series_arg(r->c, i)};
        for (size_t k = 0; k < n; k++)
            if (series_text_equal(labels[k].name, selected.name))
                selected = labels[k];
        series_reply_label(out, selected);
    }
}

static bool
reply_group(struct ranges *r, const struct member *members, size_t n)
{
    struct resp_out *out = r->c->out;
    struct buf texts = {0}; /* the group's name, and its members' with commas between them */
    if (!reduce_group(r, members, n))
        return false;
    buf_append(&texts, cmd_arg(r->c, r->q.group_by), cmd_arg_len(r->c, r->q.group_by));
    buf_append(&texts, "=", 1);
    buf_append(&texts, members->value.bytes, members->value.len);
    size_t name_len = texts.len;
    for (size_t i = 0; i < n; i++) {
        buf_append(&texts, ",", i > 0);
        buf_append(&texts, members[i].match->name.bytes, members[i].match->name.len);
    }
    if (series_has_memory(r->c, &texts)) {
        begin_entry(out, (struct series_text){texts.data, name_len}, out->version == 2 ? 2 : 4);
        reply_group_labels(
            r, members->value, (struct series_text){texts.data + name_len, texts.len - name_len});
    }
    buf_destroy(&texts);
    if (out->version != 2) {
        begin_list(out, "reducers", 1);
        resp_out_bulk_str(out, aggregator_name(r->q.reducer));
        begin_list(out, "sources", n);
        for (size_t i = 0; i < n; i++)
            series_reply_text(out, members[i].match->name);
    }
    r->entries++;
    return cmd_step(r->c, n + (size_t)(r->q.selected_to - r->q.selected_from)) &&
        !series_failed(r->c) && series_reply_rows(r->c, &r->rows, r->q.reverse);
}

/* A series without the label is in no group. */
static bool
reply_each_group(struct ranges *r)
{
    struct buf found = {0};
    for (size_t i = 0; i < r->matches.count; i++) {
        struct member m = {.match = &r->matches.all[i]};
        if (series_find_label(m.match->labels, series_arg(r->c, r->q.group_by), &m.value))
            buf_append(&found, &m, sizeof m);
    }
    struct member *all = (void *)found.data;
    size_t n = found.len / sizeof *all;
    bool ok = series_has_memory(r->c, &found);
    if (ok && n > 1)
        sort_steps(all, n, sizeof *all, series_compare_texts, NULL, cmd_progress_callback, r->c);
    for (size_t from = 0, to = 0; ok && from < n; from = to) {
        while (to < n && series_text_equal(all[to].value, all[from].value))
            to++;
        ok = reply_group(r, all + from, to - from);
    }
    buf_destroy(&found);
    return ok;
}

static void
ranges_by_labels(struct cmd *c, bool reverse)
{
    struct ranges r = {.c = c, .mark = c->out->buf->len};
    if (!series_query_read(c, 1, SERIES_QUERY_RANGE | SERIES_QUERY_FILTERS, 1, &r.q))
        return;
    r.q.reverse = reverse;
    if (series_matches_find(c, &r.q, SERIES_WANT_EXCERPTS, &r.matches)) {
        struct resp_deferred place = resp_out_deferred_begin(c->out);
        bool whole = r.q.group_by ? reply_each_group(&r) : reply_each_series(&r);
        if (whole && c->out->version == 2)
            resp_out_deferred_array(c->out, place, r.entries);
        else if (whole)
            resp_out_deferred_map(c->out, place, r.entries);
    }
    series_matches_free(c, &r.matches);
    buf_destroy(&r.rows.data);
}

void
cmd_ts_mrange(struct cmd *c)
{
    ranges_by_labels(c, false);
}

void
cmd_ts_mrevrange(struct cmd *c)
{
    ranges_by_labels(c, true);
}
