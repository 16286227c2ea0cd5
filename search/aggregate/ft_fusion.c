/* ft_fusion.c - reads FT.HYBRID, and joins its two lists (see ft_fusion.h). */
#include "search/aggregate/ft_fusion.h"

#include <math.h>

#include "search/base/ft_top.h"
#include "search/query/ft_probe.h"

#define DEFAULT_ROWS 10u

enum side { TEXT, VECTOR, BOTH };

struct ft_fusion {
    struct ft_text text, field, vector, filter; /* as they are written */
    struct ft_text score_names[BOTH + 1];       /* optional */
    uint32_t score_slots[BOTH];                 /* or FT_NO_SLOT */
    double k, effort, radius, window;
    bool linear;
    double constant, weights[BOTH];
    struct ft_query *vector_query;
};

/* ---- reading ---- */

struct setting {
    const char *name;
    double *value; /* NULL: it has no effect */
    double least, most;
};

/* Reads a count, and that many words of names and values. The settings end with a NULL name. */
static bool
read_settings(struct ft_args *a, const char *clause, const struct setting *settings,
    struct ft_text *score_name)
{
    struct ft_args list;
    if (!ft_args_list(a, clause, &list))
        return false;
    while (ft_args_left(&list)) {
        struct ft_text name = ft_args_next(&list);
        const struct setting *s = settings;
        double number;
        while (s->name && !ft_text_is(name, s->name))
            s++;
        if (!s->name) {
            if (!ft_text_is(name, "YIELD_SCORE_AS"))
                return ft_fail(a->work, "Unknown argument `%.*s` in %s", FT_SHOW(name), clause);
            if (!ft_args_text(&list, "YIELD_SCORE_AS", score_name))
                return false;
        } else if (!ft_args_number(&list, s->name, &number) || number < s->least ||
            number > s->most) {
            return ft_fail(a->work, "Invalid %s value", s->name);
        } else if (s->value) {
            *s->value = number;
        }
    }
    return true;
}

static bool
read_search(struct ft_fusion *f, struct ft_options *options, struct ft_args *a)
{
    int64_t count;
    if (ft_args_left(a) && ft_integer_read(ft_args_peek(a), &count) && !ft_args_take(a, "2"))
        return ft_fail(a->work, "FT.HYBRID takes 2 subqueries: SEARCH and VSIM");
    if (!ft_args_take(a, "SEARCH"))
        return ft_fail(a->work, "SEARCH argument is required");
    bool done = ft_args_text(a, "SEARCH", &f->text);
    while (done && !ft_args_take(a, "VSIM")) {
        if (!ft_args_left(a))
            return ft_fail(a->work, "VSIM argument is required");
        done = ft_args_take(a, "YIELD_SCORE_AS")
            ? ft_args_text(a, "YIELD_SCORE_AS", &f->score_names[TEXT])
            : ft_options_read(options, a);
    }
    return done;
}

/* Redis 8.4 has the query alone; later ones also take a count of it and its settings. */
static bool
read_vector_filter(struct ft_fusion *f, struct ft_args *a)
{
    struct ft_args ahead = *a, list;
    int64_t count;
    if (ft_args_try_integer(&ahead, 1, (int64_t)ft_args_left(a) - 1, &count))
        return ft_args_list(a, "FILTER", &list) && ft_args_text(&list, "FILTER", &f->filter);
    struct ft_text ignored;
    bool done = ft_args_text(a, "FILTER", &f->filter);
    while (done && (ft_args_take(a, "POLICY") || ft_args_take(a, "BATCH_SIZE")))
        done = ft_args_text(a, "FILTER", &ignored);
    return done;
}

static bool
read_vsim(struct ft_fusion *f, struct ft_args *a)
{
    const struct setting knn[] = {{"K", &f->k, 1, FT_ROWS_MAX},
        {"EF_RUNTIME", &f->effort, 1, INFINITY}, {"SHARD_K_RATIO", NULL, 0, 1}, {0}};
    const struct setting range[] = {
        {"RADIUS", &f->radius, 0, INFINITY}, {"EPSILON", NULL, 0, INFINITY}, {0}};
    struct ft_text *score_name = &f->score_names[VECTOR];
    bool done = ft_args_text(a, "VSIM", &f->field) && ft_args_text(a, "VSIM", &f->vector);
    if (done && ft_args_take(a, "KNN")) {
        done = read_settings(a, "KNN", knn, score_name);
    } else if (done && ft_args_take(a, "RANGE")) {
        f->k = FT_ROWS_MAX;
        f->radius = NAN;
        done = read_settings(a, "RANGE", range, score_name) &&
            (!isnan(f->radius) || ft_fail(a->work, "Missing required argument RADIUS"));
    }
    while (done) {
        if (!f->filter.bytes && ft_args_take(a, "FILTER"))
            done = read_vector_filter(f, a);
        else if (ft_args_take(a, "YIELD_SCORE_AS"))
            done = ft_args_text(a, "YIELD_SCORE_AS", score_name);
        else
            break;
    }
    return done;
}

static bool
read_combine(struct ft_fusion *f, struct ft_args *a)
{
    const struct setting rrf[] = {
        {"CONSTANT", &f->constant, 0, 1e30}, {"WINDOW", &f->window, 1, FT_ROWS_MAX}, {0}};
    const struct setting linear[] = {{"ALPHA", &f->weights[TEXT], -1e30, 1e30},
        {"BETA", &f->weights[VECTOR], -1e30, 1e30}, {"WINDOW", &f->window, 1, FT_ROWS_MAX}, {0}};
    if (!(f->linear = ft_args_take(a, "LINEAR")) && !ft_args_take(a, "RRF"))
        return ft_fail(a->work, "COMBINE takes RRF or LINEAR");
    return read_settings(a, "COMBINE", f->linear ? linear : rrf, &f->score_names[BOTH]) &&
        (!ft_args_take(a, "YIELD_SCORE_AS") ||
            ft_args_text(a, "YIELD_SCORE_AS", &f->score_names[BOTH]));
}

static bool
has_step(const struct ft_plan *plan, enum ft_step_kind kind)
{
    for (uint32_t i = 0; i < plan->step_count; i++)
        if (plan->steps[i].kind == kind)
            return true;
    return false;
}

static bool
read_tail(struct ft_plan *plan, struct ft_options *options, struct ft_args *a)
{
    while (ft_args_left(a) && ft_step(a->work, 16)) {
        if (ft_args_take(a, "COMBINE"))
            read_combine(plan->fusion, a);
        else if (ft_args_take(a, "WITHCURSOR"))
            ft_fail_unsupported(a->work, "WITHCURSOR in FT.HYBRID");
        else if (!ft_args_take(a, "NOSORT") && !ft_plan_take_step(plan, options, a) &&
            !a->work->stop)
            ft_options_read(options, a);
    }
    if (a->work->stop || has_step(plan, FT_LIMIT))
        return !a->work->stop;
    struct ft_step *limit = ft_plan_add_step(plan, FT_LIMIT, a->work);
    if (limit)
        limit->limit = DEFAULT_ROWS;
    return limit != NULL;
}

static bool
read_queries(struct ft_plan *plan, const struct ft_schema *schema, const struct ft_options *options,
    struct ft_work *w)
{
    struct ft_fusion *f = plan->fusion;
    struct ft_text blob = f->vector, name;
    size_t at = ft_text_begins(f->field, FT_TEXT("@"));
    name = (struct ft_text){f->field.bytes + at, f->field.len - at};
    const struct ft_field *field = ft_schema_field(schema, name);
    if (!field || field->type != FT_TYPE_VECTOR)
        return ft_fail(w, "Expected a VECTOR field `%.*s`", FT_SHOW(name));
    /* A vector that stands in the command itself can begin with a dollar sign, too. */
    bool is_parameter = ft_text_begins(blob, FT_TEXT("$")) &&
        (options->params.count || blob.len != ft_column_item_bytes(field));
    if (is_parameter &&
        !ft_params_find(&options->params, (struct ft_text){blob.bytes + 1, blob.len - 1}, &blob, w))
        return false;
    if (!(plan->query = ft_query_read(schema, f->text, options, w)) ||
        !(f->vector_query = ft_query_read(
              schema, f->filter.bytes ? f->filter : FT_TEXT("*"), options, w)))
        return false;
    struct ft_query *q = f->vector_query;
    if (plan->query->nearest || q->nearest)
        return ft_fail(w, "Vector expressions are not allowed in FT.HYBRID SEARCH or FILTER");
    /* Redis 8.4, the first with FT.HYBRID, gives tags no score. */
    for (uint32_t i = 0; i < plan->query->node_count; i++)
        if (plan->query->nodes[i]->kind == FT_NODE_TAG)
            plan->query->nodes[i]->weight = 0;
    ft_query_uses(q, field);
    if (q->fields_end > plan->query->fields_end)
        plan->query->fields_end = q->fields_end;
    q->k = (uint64_t)fmin(f->k, f->window);
    if (!(q->nearest = ft_alloc_raw(w, 1, sizeof *q->nearest)))
        return false;
    *q->nearest = (struct ft_node){.kind = FT_NODE_VECTOR,
        .field = field,
        .probe = ft_probe_create(field, blob, w),
        .radius = f->radius,
        .effort = f->effort};
    return q->nearest->probe != NULL;
}

/* Without LOAD a row has its key and its score, the latter under one name. */
static bool
add_fusion_slots(struct ft_plan *plan, struct ft_work *w)
{
    struct ft_fusion *f = plan->fusion;
    bool hidden = has_step(plan, FT_LOAD);
    ft_frame_add(&plan->frame,
        (struct ft_slot){.name = FT_TEXT("__key"), .origin = FT_KEY_NAME, .hidden = hidden}, w);
    hidden |= f->score_names[BOTH].bytes != NULL;
    ft_frame_add(&plan->frame,
        (struct ft_slot){.name = FT_TEXT("__score"), .origin = FT_SCORE, .hidden = hidden}, w);
    for (enum side side = TEXT; side <= BOTH && !w->stop; side++) {
        struct ft_slot slot = {
            .name = f->score_names[side], .origin = side == BOTH ? FT_SCORE : FT_COMPUTED};
        uint32_t number = slot.name.bytes ? ft_frame_add(&plan->frame, slot, w) : FT_NO_SLOT;
        if (side != BOTH)
            f->score_slots[side] = number;
    }
    return !w->stop;
}

bool
ft_fusion_read(struct ft_plan *plan, const struct ft_schema *schema, struct ft_options *options,
    struct ft_args *a)
{
    struct ft_fusion *f = plan->fusion = ft_alloc_raw(a->work, 1, sizeof *f);
    if (!f)
        return false;
    *f = (struct ft_fusion){
        .k = 10, .radius = INFINITY, .window = 20, .constant = 60, .weights = {0.3, 0.7}};
    return read_search(f, options, a) && read_vsim(f, a) && read_tail(plan, options, a) &&
        read_queries(plan, schema, options, a->work) && add_fusion_slots(plan, a->work);
}

/* ---- joining ---- */

struct ranking {
    struct ft_top top;
    struct ft_work *work;
};

/* Of matches, and of records, which begin with one. */
static int
compare_scores(const void *p, const void *q, void *arg)
{
    (void)arg;
    const struct ft_match *a = p, *b = q;
    if (a->score != b->score)
        return a->score > b->score ? -1 : 1;
    return ft_match_compare_age(a, b);
}

static int
compare_documents(const void *a, const void *b, void *arg)
{
    (void)arg;
    return ft_match_compare_age(a, b);
}

static bool
rank_match(void *ranking, const struct ft_match *match)
{
    struct ranking *r = ranking;
    return !ft_top_wants(&r->top, match) || ft_top_add(&r->top, match, r->work);
}

const struct ft_query *
ft_fusion_vector_query(const struct ft_plan *plan)
{
    return plan->fusion->vector_query;
}

/* The nearest are never more than the window. */
bool
ft_fusion_find(const struct ft_plan *plan, const struct ft_view *view, unsigned list,
    struct ft_records *rows, struct ft_work *w)
{
    const struct ft_fusion *f = plan->fusion;
    const struct ft_query *q = list == TEXT ? plan->query : f->vector_query;
    struct ranking r = {
        {(size_t)f->window, sizeof(struct ft_match), compare_scores, NULL, NULL, 0}, w};
    if (!ft_matches_each(q, view, list == TEXT, rank_match, &r, w))
        return false;
    *rows = (struct ft_records){ft_alloc(w, r.top.count + 1, sizeof *rows->at), r.top.count};
    for (size_t i = 0; rows->at && i < r.top.count && ft_step(w, 2 + plan->frame.count); i++)
        rows->at[i] = (struct ft_record){.match = ((struct ft_match *)r.top.items)[i],
            .values = ft_alloc(w, plan->frame.count + 1, sizeof *rows->at->values)};
    return !w->stop;
}

/* Appends the best records of one side, with that side's share of the score. */
static bool
add_side(const struct ft_plan *plan, struct ft_records list, enum side side,
    struct ft_records *rows, struct ft_work *w)
{
    const struct ft_fusion *f = plan->fusion;
    const size_t most = side == TEXT ? (size_t)f->window : f->vector_query->k;
    if (!ft_sort(w, list.at, list.count, sizeof *list.at,
            side == TEXT ? compare_scores : ft_match_compare_distance, NULL))
        return false;
    bool is_l2 = f->vector_query->nearest->field->vector.metric == FT_L2;
    for (size_t i = 0; i < list.count && i < most; i++) {
        struct ft_record row = list.at[i];
        double distance = row.match.distance;
        double score = side == TEXT ? row.match.score
            : is_l2                 ? 1 / (1 + distance)
                                    : 1 - distance / 2;
        if (!(rows->at = ft_grow(w, rows->at, rows->count, sizeof row)))
            return false;
        if (f->score_slots[side] != FT_NO_SLOT)
            row.values[f->score_slots[side]] = ft_number(score);
        row.match.score = f->linear ? f->weights[side] * score : 1 / (f->constant + (double)i + 1);
        rows->at[rows->count++] = row;
    }
    return true;
}

bool
ft_fusion_run(const struct ft_plan *plan, const struct ft_view *view, struct ft_records *rows,
    struct ft_work *w)
{
    struct ft_records lists[FT_FUSION_LISTS];
    return ft_fusion_find(plan, view, TEXT, &lists[TEXT], w) &&
        ft_fusion_find(plan, view, VECTOR, &lists[VECTOR], w) &&
        ft_fusion_join(plan, lists, rows, w);
}

bool
ft_fusion_join(const struct ft_plan *plan, struct ft_records lists[FT_FUSION_LISTS],
    struct ft_records *rows, struct ft_work *w)
{
    if (!add_side(plan, lists[TEXT], TEXT, rows, w) ||
        !add_side(plan, lists[VECTOR], VECTOR, rows, w) ||
        !ft_sort(w, rows->at, rows->count, sizeof *rows->at, compare_documents, NULL))
        return false;
    size_t kept = 0;
    for (size_t i = 0; i < rows->count; i++) {
        struct ft_record row = rows->at[i];
        if (!kept || ft_match_compare_age(&rows->at[kept - 1].match, &row.match)) {
            rows->at[kept++] = row;
            continue;
        }
        rows->at[kept - 1].match.score += row.match.score;
        for (uint32_t slot = 0; slot < plan->frame.count; slot++)
            if (row.values[slot].kind != FT_ABSENT)
                rows->at[kept - 1].values[slot] = row.values[slot];
    }
    rows->count = kept;
    return ft_sort(w, rows->at, rows->count, sizeof *rows->at, compare_scores, NULL);
}
