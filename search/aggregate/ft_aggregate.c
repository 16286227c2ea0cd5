/* ft_aggregate.c - reads FT.AGGREGATE, and runs a plan (see ft_aggregate.h and ft_plan.h).
 *
 * Each step takes all rows at once. Unless a step orders them, they come as they were written, and
 * with KNN the nearest first.
 */
#include "search/aggregate/ft_aggregate.h"

#include "search/aggregate/ft_fusion.h"
#include "search/aggregate/ft_group.h"
#include "search/aggregate/ft_pipeline.h"
#include "search/aggregate/ft_reducers.h"
#include "search/aggregate/ft_renew.h"
#include "search/base/ft_top.h"

/* ---- reading ---- */

static bool
read_cursor(struct ft_aggregate *aggregate, struct ft_args *a)
{
    aggregate->with_cursor = true;
    for (int64_t number; ft_args_left(a);) {
        bool is_count = ft_args_take(a, "COUNT");
        if (!is_count && !ft_args_take(a, "MAXIDLE"))
            break;
        if (!ft_args_integer(a, is_count ? "COUNT" : "MAXIDLE", 0, INT64_MAX, &number))
            return false;
        *(is_count ? &aggregate->cursor_count : &aggregate->cursor_idle_ms) = (uint64_t)number;
    }
    return true;
}

static bool
read_aggregate_option(struct ft_aggregate *aggregate, struct ft_options *options, struct ft_args *a)
{
    if (ft_plan_take_step(aggregate->plan, options, a) || a->work->stop)
        return !a->work->stop;
    if (ft_args_take(a, "ADDSCORES"))
        return aggregate->plan->with_scores = true;
    return ft_args_take(a, "WITHCURSOR") ? read_cursor(aggregate, a) : ft_options_read(options, a);
}

/* Rows have the query's distances, and with ADDSCORES its score, without LOAD. */
static bool
add_query_slots(struct ft_plan *plan, struct ft_work *w)
{
    for (uint32_t i = 0; i < plan->query->yield_count; i++) {
        struct ft_slot slot = {.name = plan->query->yields[i]->yield_name,
            .origin = FT_FROM_INDEX,
            .property.yield = i};
        if (ft_frame_add(&plan->frame, slot, w) == FT_NO_SLOT)
            return false;
    }
    struct ft_slot score = {.name = FT_TEXT("__score"), .origin = FT_SCORE};
    return !plan->with_scores || ft_frame_add(&plan->frame, score, w) != FT_NO_SLOT;
}

static bool
begin_reading(struct ft_aggregate *a, struct ft_work *w)
{
    *a = (struct ft_aggregate){.plan = ft_alloc(w, 1, sizeof *a->plan)};
    return a->plan != NULL;
}

static bool
end_reading(struct ft_aggregate *a, struct ft_work *w)
{
    struct ft_query *q = a->plan->query;
    a->request = (struct ft_request){.schema = q->schema,
        .query = q,
        .dialect = q->options.dialect,
        .timeout_ms = q->options.timeout_ms};
    return ft_plan_compile(a->plan, w);
}

bool
ft_aggregate_read(struct ft_aggregate *a, const struct ft_schema *schema,
    const struct resp_arg *words, size_t n, struct ft_settings settings, struct ft_work *w)
{
    struct ft_args args = {words, n, 0, w};
    struct ft_options options = ft_options_default(schema, settings);
    struct ft_text text;
    if (!begin_reading(a, w) || !ft_args_text(&args, "the query", &text))
        return false;
    while (ft_args_left(&args))
        if (!ft_step(w, 16) || !read_aggregate_option(a, &options, &args))
            return false;
    return (a->plan->query = ft_query_read(schema, text, &options, w)) &&
        add_query_slots(a->plan, w) && end_reading(a, w);
}

bool
ft_hybrid_read(struct ft_aggregate *a, const struct ft_schema *schema, const struct resp_arg *words,
    size_t n, struct ft_settings settings, struct ft_work *w)
{
    settings.dialect = settings.dialect < 2 ? 2 : settings.dialect;
    struct ft_options options = ft_options_default(schema, settings);
    return begin_reading(a, w) &&
        ft_fusion_read(a->plan, schema, &options, &(struct ft_args){words, n, 0, w}) &&
        end_reading(a, w);
}

/* ---- loading ---- */

static bool
add_match(void *pipeline, const struct ft_match *match)
{
    struct ft_pipeline *p = pipeline;
    struct ft_value *values = ft_alloc(p->work, p->frame->count + 1, sizeof *values);
    if (!values || !(p->rows.at = ft_grow(p->work, p->rows.at, p->rows.count, sizeof *p->rows.at)))
        return false;
    p->rows.at[p->rows.count++] = (struct ft_record){.match = *match, .values = values};
    return ft_step(p->work, 2 + p->frame->count);
}

struct null_check {
    const struct ft_property *property;
    struct ft_value *value;
    struct ft_work *work;
};

/* Columns have no nulls, but for an expression a null is a value and a missing one is an error. */
static bool
load_if_null(void *arg, const struct ft_source *source)
{
    const struct null_check *check = arg;
    struct ft_value found;
    if (!ft_property_load(check->property, source, false, &found, check->work))
        return false;
    if (found.kind == FT_NULL)
        *check->value = found;
    return true;
}

static bool
load_slot(struct ft_pipeline *p, uint32_t number)
{
    const struct ft_slot *slot = &p->frame->slots[number];
    struct ft_reader reader = {
        .property = &slot->property, .query = p->plan->query, .view = p->view};
    for (size_t i = 0; i < p->rows.count && ft_step(p->work, 1); i++) {
        const struct ft_match *match = &p->rows.at[i].match;
        struct ft_value *value = &p->rows.at[i].values[number];
        if (slot->origin == FT_FROM_INDEX) {
            if (p->rows.at[i].is_renewed)
                continue;
            struct null_check check = {&slot->property, value, p->work};
            if (ft_reader_read(&reader, match, value, p->work) && value->kind == FT_ABSENT &&
                slot->is_operand && p->plan->query->schema->on_json)
                ft_match_read_key(p->view, match, load_if_null, &check, p->work);
        } else if (slot->origin == FT_SCORE) {
            *value = ft_number(match->score);
        } else if (!p->view) {
            *value = ft_string(match->key);
        } else {
            value->kind = FT_STRING;
            ft_segment_key(
                &p->view->segments[match->segment], match->document, &value->text, p->work);
        }
    }
    return !p->work->stop;
}

static void
want_slot(struct ft_pipeline *p, uint32_t number)
{
    if (p->frame == &p->plan->frame && p->states[number] == FT_UNLOADED)
        p->states[number] = FT_WANTED;
}

struct hash_copy {
    struct buf items; /* of struct ft_value */
    struct ft_work *work;
};

static bool
copy_field(void *arg, struct ft_text name, struct ft_text value)
{
    struct hash_copy *copy = arg;
    struct ft_value both[] = {ft_string(name), ft_string(value)};
    if (!ft_keep(copy->work, &both[0].text) || !ft_keep(copy->work, &both[1].text))
        return false;
    buf_append(&copy->items, both, sizeof both);
    return ft_step(copy->work, 2 + value.len / 64);
}

static bool
load_hash(const struct ft_source *source, struct ft_value *list, struct ft_work *w)
{
    struct hash_copy copy = {.work = w};
    source->each_field(source->arg, copy_field, &copy);
    *list = (struct ft_value){.kind = FT_LIST, .count = copy.items.len / sizeof *list};
    if (buf_failed(&copy.items))
        ft_fail_memory(w);
    else if (list->count && (list->items = ft_alloc_raw(w, list->count, sizeof *list)))
        memcpy(list->items, copy.items.data, copy.items.len);
    buf_destroy(&copy.items);
    return !w->stop;
}

/* One row while its key is read. */
struct row_reading {
    const struct ft_pipeline *pipeline;
    struct ft_record *row;
    bool stays; /* its key is there, and passes */
};

static bool
load_from_key(void *reading, const struct ft_source *source)
{
    struct row_reading *r = reading;
    const struct ft_pipeline *p = r->pipeline;
    struct ft_value *values = r->row->values;
    const bool all_matches = p->plan->query->options.dialect >= 3;
    r->stays = !source->may_be_newer || ft_renew_row(p, r->row, source);
    if (!r->stays)
        return !p->work->stop;
    for (uint32_t i = 0; i < p->frame->count; i++) {
        const struct ft_slot *slot = &p->frame->slots[i];
        if (p->states[i] == FT_WANTED && slot->origin == FT_FROM_KEY &&
            !ft_property_load(&slot->property, source, all_matches, &values[i], p->work))
            return false;
    }
    return !p->wants_hash || load_hash(source, &values[p->frame->count], p->work);
}

static bool run_sort(struct ft_pipeline *p, const struct ft_step *step);

static bool
load_from_keys(struct ft_pipeline *p)
{
    bool has_renewed = false;
    size_t kept = 0;
    for (size_t i = 0; i < p->rows.count; i++) {
        struct row_reading r = {p, &p->rows.at[i], false};
        if (!ft_match_read_key(p->view, &r.row->match, load_from_key, &r, p->work))
            return false;
        has_renewed |= r.row->is_renewed || !r.stays;
        if (r.stays)
            p->rows.at[kept++] = *r.row;
    }
    p->total -= p->rows.count - kept;
    p->rows.count = kept;
    if (has_renewed && p->view->has_renewed)
        *p->view->has_renewed = true;
    return !has_renewed || !p->last_sort || run_sort(p, p->last_sort);
}

bool
ft_pipeline_load(struct ft_pipeline *p)
{
    const struct ft_frame *first = &p->plan->frame;
    bool reads_keys = p->wants_hash && p->view;
    for (uint32_t i = 0; i < first->count; i++) {
        if (p->states[i] != FT_WANTED || first->slots[i].origin == FT_COMPUTED)
            continue;
        if (first->slots[i].origin == FT_FROM_KEY)
            reads_keys = true;
        else if (!load_slot(p, i))
            return false;
    }
    if (reads_keys && !load_from_keys(p))
        return false;
    for (uint32_t i = 0; i < first->count; i++)
        if (p->states[i] == FT_WANTED)
            p->states[i] = FT_LOADED;
    return ft_step(p->work, first->count);
}

/* ---- steps ---- */

static bool
run_expression(struct ft_pipeline *p, const struct ft_step *step)
{
    size_t kept = 0;
    for (size_t i = 0; i < p->rows.count; i++) {
        struct ft_record row = p->rows.at[i];
        struct ft_value result;
        if (!ft_expression_evaluate(step->expression, row.values, &result, p->work))
            return false;
        if (step->kind == FT_APPLY)
            row.values[step->output] = result;
        if (step->kind == FT_APPLY || ft_value_is_true(&result))
            p->rows.at[kept++] = row;
    }
    p->total -= p->rows.count - kept;
    p->rows.count = kept;
    return true;
}

struct sorter {
    const struct ft_step *step;
    struct ft_work *work;
};

/* Equal rows come as they were written, or in reverse if the last key descends. */
static int
compare_records(const void *p, const void *q, void *arg)
{
    const struct sorter *sorter = arg;
    const struct ft_step *step = sorter->step;
    const struct ft_record *a = p, *b = q;
    int order = 0;
    for (uint32_t i = 0; !order && i < step->key_count; i++) {
        if (!ft_step(sorter->work, ft_value_cost(&a->values[step->keys[i].slot])))
            return 0;
        order = ft_sort_key_compare(step->keys[i], a->values, b->values);
    }
    if (order)
        return order;
    order = ft_match_compare_age(&a->match, &b->match);
    return step->key_count && step->keys[step->key_count - 1].descending ? -order : order;
}

static bool
run_sort(struct ft_pipeline *p, const struct ft_step *step)
{
    struct sorter sorter = {step, p->work};
    struct ft_top top = {step->limit, sizeof *p->rows.at, compare_records, &sorter, NULL, 0};
    if (step->limit >= p->rows.count)
        return ft_sort(p->work, p->rows.at, p->rows.count, top.size, top.compare, top.arg);
    for (size_t i = 0; top.limit && i < p->rows.count && ft_step(p->work, 2); i++)
        if (ft_top_wants(&top, &p->rows.at[i]))
            ft_top_add(&top, &p->rows.at[i], p->work);
    p->rows = (struct ft_records){top.items, top.count};
    return !p->work->stop && ft_top_sort(&top, p->work);
}

static void
run_limit(struct ft_records *rows, const struct ft_step *step)
{
    uint64_t left = rows->count > step->offset ? rows->count - step->offset : 0;
    *rows = (struct ft_records){
        left ? rows->at + step->offset : NULL, left < step->limit ? left : step->limit};
}

bool
ft_pipeline_step(struct ft_pipeline *p, const struct ft_step *step)
{
    for (uint32_t i = 0; i < step->input_count; i++)
        want_slot(p, step->inputs[i]);
    if (!ft_pipeline_load(p))
        return false;
    switch (step->kind) {
    case FT_APPLY:
    case FT_FILTER:
        p->expressions_end = (uint32_t)(step - p->plan->steps) + 1;
        return run_expression(p, step);
    case FT_SORT:
        p->last_sort = step;
        return run_sort(p, step);
    case FT_LIMIT:
        run_limit(&p->rows, step);
        return true;
    case FT_GROUP:
        if (!ft_group_rows(step, &p->rows, p->work))
            return false;
        p->frame = &step->frame;
        p->total = p->rows.count;
        return true;
    default:
        return true;
    }
}

/* Can the order in which the matches come show in the reply? */
static bool
order_shows(const struct ft_plan *plan)
{
    for (uint32_t i = 0; i < plan->step_count; i++) {
        const struct ft_step *step = &plan->steps[i];
        if (step->kind == FT_LIMIT || step->kind == FT_SORT)
            return step->kind == FT_LIMIT && step->limit;
        if (step->kind == FT_GROUP) {
            bool picks_first = false;
            for (uint32_t k = 0; k < step->reducer_count; k++)
                picks_first |= ft_text_is(step->reducers[k].function, "FIRST_VALUE");
            return picks_first;
        }
    }
    return true;
}

static bool
find_rows(struct ft_pipeline *p)
{
    const struct ft_plan *plan = p->plan;
    if (plan->fusion)
        return ft_fusion_run(plan, p->view, &p->rows, p->work);
    return ft_matches_each(plan->query, p->view, plan->with_scores, add_match, p, p->work) &&
        (plan->query->nearest || !order_shows(plan) ||
            run_sort(p, &(struct ft_step){.limit = UINT64_MAX}));
}

/* ---- the table ---- */

/* Gives a value its form in the reply, and copies what may lie in a segment.
 * The depth of lists is bounded. */
static bool
keep_value(struct ft_value *v, struct ft_work *w)
{
    if (v->shown)
        *v = ft_string(*v->shown);
    if (v->kind != FT_LIST)
        return v->kind != FT_STRING || (ft_keep(w, &v->text) && ft_step(w, 1 + v->text.len / 64));
    struct ft_value *items = ft_alloc_raw(w, v->count, sizeof *items);
    for (size_t i = 0; items && i < v->count; i++) {
        items[i] = v->items[i];
        if (!keep_value(&items[i], w))
            return false;
    }
    v->items = items;
    return items != NULL;
}

static bool
has_cell(const struct ft_frame *frame, const struct ft_record *row, uint32_t slot)
{
    return !frame->slots[slot].hidden && row->values[slot].kind != FT_ABSENT;
}

static bool
is_shown_slot(const struct ft_frame *frame, struct ft_text name)
{
    for (uint32_t i = 0; i < frame->count; i++)
        if (!frame->slots[i].hidden && ft_text_equal(frame->slots[i].name, name))
            return true;
    return false;
}

static bool
show_row(struct ft_pipeline *p, const struct ft_record *row, struct ft_row *shown)
{
    const struct ft_frame *frame = p->frame;
    const struct ft_value hash = p->wants_hash ? row->values[frame->count] : (struct ft_value){0};
    const size_t fields = hash.kind == FT_LIST ? hash.count / 2 : 0;
    size_t most = fields;
    for (uint32_t i = 0; i < frame->count; i++)
        most += has_cell(frame, row, i);
    if (!(shown->cells = ft_alloc_raw(p->work, most, sizeof *shown->cells)))
        return false;
    for (uint32_t i = 0; i < frame->count; i++) {
        if (!has_cell(frame, row, i))
            continue;
        shown->cells[shown->count] = (struct ft_cell){frame->slots[i].name, row->values[i]};
        if (!keep_value(&shown->cells[shown->count++].value, p->work))
            return false;
    }
    for (size_t i = 0; i < fields && ft_step(p->work, frame->count); i++) {
        const struct ft_cell cell = {hash.items[2 * i].text, hash.items[2 * i + 1]};
        if (!is_shown_slot(frame, cell.name))
            shown->cells[shown->count++] = cell;
    }
    return ft_step(p->work, 1 + frame->count + 2 * most);
}

bool
ft_pipeline_begin(struct ft_pipeline *p, const struct ft_plan *plan, const struct ft_view *view,
    struct ft_work *w)
{
    *p = (struct ft_pipeline){.plan = plan, .view = view, .frame = &plan->frame, .work = w};
    p->states = ft_alloc(w, plan->frame.count, sizeof *p->states);
    return p->states != NULL;
}

bool
ft_pipeline_find(struct ft_pipeline *p)
{
    const bool done = find_rows(p);
    p->total = p->rows.count;
    return done;
}

bool
ft_pipeline_finish(struct ft_pipeline *p, uint32_t first_step, struct ft_table *table)
{
    for (uint32_t i = first_step; i < p->plan->step_count; i++)
        if (!ft_pipeline_step(p, &p->plan->steps[i]))
            return false;
    for (uint32_t i = 0; i < p->frame->count; i++)
        if (!p->frame->slots[i].hidden)
            want_slot(p, i);
    p->wants_hash = p->plan->load_all && p->frame == &p->plan->frame &&
        !p->plan->query->schema->on_json;
    if (!ft_pipeline_load(p))
        return false;
    *table = (struct ft_table){
        p->total, ft_alloc(p->work, p->rows.count, sizeof *table->rows), p->rows.count};
    for (size_t i = 0; table->rows && i < p->rows.count; i++)
        if (!show_row(p, &p->rows.at[i], &table->rows[i]))
            return false;
    return table->rows != NULL;
}

bool
ft_aggregate_run(const struct ft_aggregate *a, const struct ft_view *view, struct ft_table *table,
    struct ft_work *w)
{
    struct ft_pipeline p;
    return ft_pipeline_begin(&p, a->plan, view, w) && ft_pipeline_find(&p) &&
        ft_pipeline_finish(&p, 0, table);
}
