/* ft_aggregate_parts.c - see ft_aggregate_parts.h. */
#include "search/aggregate/ft_aggregate_parts.h"

#include <math.h>

#include "search/aggregate/ft_fusion.h"
#include "search/aggregate/ft_group.h"
#include "search/aggregate/ft_pipeline.h"
#include "search/aggregate/ft_reducers.h"
#include "search/query/ft_pack.h"

/* Shards and coordinator derive the same from the plan. */
struct division {
    uint32_t steps;               /* that only the shards run */
    const struct ft_step *shared; /* the next one, if both run it */
    bool sends_groups, sends_hash;
    uint32_t width; /* slots of a row that is sent */
    bool *is_sent;  /* by slot */
};

bool
ft_aggregate_parts_need_scores(const struct ft_aggregate *a)
{
    return a->plan->with_scores || a->plan->fusion;
}

static void
divide_steps(const struct ft_plan *plan, struct division *d)
{
    if (plan->fusion || plan->query->nearest ||
        (plan->with_scores && plan->query->options.scorer == FT_BM25STD_NORM))
        return;
    while (d->steps < plan->step_count && plan->steps[d->steps].kind <= FT_FILTER)
        d->steps++;
    if (d->steps == plan->step_count)
        return;
    const struct ft_step *step = &plan->steps[d->steps];
    for (uint32_t i = 0; i < step->reducer_count; i++)
        if (!ft_reducer_can_combine(&step->reducers[i]))
            return;
    d->shared = step;
    d->sends_groups = step->kind == FT_GROUP;
}

/* The coordinator takes these from a row's match. */
static bool
is_in_match(const struct ft_slot *slot)
{
    return slot->origin == FT_KEY_NAME || slot->origin == FT_SCORE;
}

static bool
divide_plan(const struct ft_plan *plan, struct division *d, struct ft_work *w)
{
    bool is_shown = true; /* the reply has rows of the first frame */
    *d = (struct division){0};
    divide_steps(plan, d);
    d->width = d->sends_groups ? d->shared->key_count + d->shared->reducer_count
                               : plan->frame.count;
    if (!(d->is_sent = ft_alloc(w, d->width + 1, sizeof *d->is_sent)))
        return false;
    if (d->sends_groups) {
        memset(d->is_sent, true, d->width);
        return true;
    }
    for (uint32_t i = d->steps; is_shown && i < plan->step_count; i++) {
        for (uint32_t k = 0; k < plan->steps[i].input_count; k++)
            d->is_sent[plan->steps[i].inputs[k]] = true;
        is_shown = plan->steps[i].kind != FT_GROUP;
    }
    for (uint32_t i = 0; i < d->width; i++) {
        const struct ft_slot *slot = &plan->frame.slots[i];
        d->is_sent[i] = !is_in_match(slot) && (d->is_sent[i] || (is_shown && !slot->hidden));
    }
    d->sends_hash = is_shown && plan->load_all && !plan->query->schema->on_json;
    return true;
}

/* Makes *step one half of the GROUPBY of which it is a copy. */
static bool
halve_group(struct ft_step *step, enum ft_phase phase, struct ft_work *w)
{
    struct ft_reducer *reducers = ft_alloc(w, step->reducer_count + 1, sizeof *reducers);
    for (uint32_t i = 0; reducers && i < step->reducer_count; i++) {
        reducers[i] = step->reducers[i];
        reducers[i].phase = phase;
        if (phase == FT_COMBINE)
            reducers[i].input = step->key_count + i;
    }
    step->reducers = reducers;
    return reducers != NULL;
}

/* ---- a shard ---- */

static bool
pack_hash(struct buf *out, const struct ft_value *list, struct ft_work *w)
{
    for (size_t i = 0; i < list->count; i++)
        if (!ft_pack_value(out, &list->items[i], w))
            return false;
    return ft_pack_value(out, &(struct ft_value){0}, w);
}

static bool
pack_rows(struct ft_pipeline *p, const struct division *d, struct buf *out)
{
    p->wants_hash = d->sends_hash;
    for (uint32_t i = 0; !d->sends_groups && i < d->width; i++)
        if (d->is_sent[i] && p->states[i] == FT_UNLOADED)
            p->states[i] = FT_WANTED;
    if (!ft_pipeline_load(p))
        return false;
    pack_number(out, p->total);
    pack_number(out, p->rows.count);
    for (size_t i = 0; i < p->rows.count && ft_step(p->work, 8 + d->width); i++) {
        const struct ft_record *row = &p->rows.at[i];
        ft_pack_match(out, &row->match);
        for (uint32_t k = 0; k < d->width; k++)
            if (d->is_sent[k] && !ft_pack_value(out, &row->values[k], p->work))
                return false;
        if (d->sends_hash && !pack_hash(out, &row->values[d->width], p->work))
            return false;
    }
    return !p->work->stop;
}

static bool
run_share(struct ft_pipeline *p, const struct division *d)
{
    if (!ft_pipeline_find(p))
        return false;
    for (uint32_t i = 0; i < d->steps; i++)
        if (!ft_pipeline_step(p, &p->plan->steps[i]))
            return false;
    if (!d->shared)
        return true;
    struct ft_step *step = ft_alloc_raw(p->work, 1, sizeof *step);
    if (!step)
        return false;
    *step = *d->shared;
    if (step->kind == FT_LIMIT) {
        step->limit += step->offset;
        step->offset = 0;
    }
    return halve_group(step, FT_PARTIAL, p->work) && ft_pipeline_step(p, step);
}

bool
ft_aggregate_parts_pack(
    const struct ft_aggregate *a, const struct ft_view *view, struct buf *out, struct ft_work *w)
{
    const struct ft_plan *plan = a->plan;
    struct division d;
    if (!divide_plan(plan, &d, w))
        return false;
    for (unsigned list = 0; list < (plan->fusion ? FT_FUSION_LISTS : 1); list++) {
        struct ft_pipeline p;
        if (!ft_pipeline_begin(&p, plan, view, w) ||
            !(plan->fusion ? ft_fusion_find(plan, view, list, &p.rows, w) : run_share(&p, &d)) ||
            !pack_rows(&p, &d, out))
            return false;
    }
    ft_pack_costs(out, plan->query);
    return true;
}

/* ---- the coordinator ---- */

/* Names and values in turns, up to an absent value. */
static bool
unpack_hash(struct unpack *in, struct ft_value *list, struct ft_work *w)
{
    struct ft_value item;
    *list = (struct ft_value){.kind = FT_LIST, .items = NULL, .count = 0};
    while (ft_unpack_value(in, &item, w) && item.kind == FT_STRING) {
        if (!(list->items = ft_grow(w, list->items, list->count, sizeof item)))
            return false;
        list->items[list->count++] = item;
    }
    return !w->stop;
}

static bool
unpack_rows(struct unpack *in, const struct division *d, struct ft_records *rows, struct ft_work *w)
{
    for (size_t n = unpack_count(in); n > 0 && ft_step(w, 8 + d->width); n--) {
        struct ft_record row = {
            .match = ft_unpack_match(in), .values = ft_alloc(w, d->width + 1, sizeof *row.values)};
        if (!row.values || !(rows->at = ft_grow(w, rows->at, rows->count, sizeof row)))
            return false;
        for (uint32_t k = 0; k < d->width; k++)
            if (d->is_sent[k] && !ft_unpack_value(in, &row.values[k], w))
                return false;
        if (d->sends_hash && !unpack_hash(in, &row.values[d->width], w))
            return false;
        rows->at[rows->count++] = row;
    }
    return !w->stop;
}

static void
normalize_scores(const struct ft_query *q, struct ft_records *rows)
{
    double highest = 0;
    for (size_t i = 0; i < rows->count; i++)
        highest = fmax(highest, rows->at[i].match.score);
    for (size_t i = 0; i < rows->count; i++)
        rows->at[i].match.score = ft_match_normalized(q, &rows->at[i].match, highest);
}

/* Sorts first, so that the order of groups does not depend on which shard answered first. */
static bool
combine_groups(struct ft_pipeline *p, const struct ft_step *group)
{
    struct ft_step step = *group;
    struct ft_step sort = {.kind = FT_SORT, .key_count = step.key_count, .limit = UINT64_MAX};
    step.inputs = ft_alloc(p->work, step.key_count + 1, sizeof *step.inputs);
    sort.keys = ft_alloc(p->work, step.key_count + 1, sizeof *sort.keys);
    if (!step.inputs || !sort.keys || !halve_group(&step, FT_COMBINE, p->work))
        return false;
    for (uint32_t i = 0; i < step.key_count; i++)
        step.inputs[i] = sort.keys[i].slot = i;
    p->frame = &group->frame;
    const bool done = ft_pipeline_step(p, &sort) && ft_group_rows(&step, &p->rows, p->work);
    p->total = p->rows.count;
    return done;
}

/* Leaves the pipeline with the rows that one server would have at this step. */
static bool
join_lists(struct ft_pipeline *p, const struct division *d, struct ft_records *lists)
{
    const struct ft_query *q = p->plan->query;
    if (p->plan->fusion) {
        normalize_scores(q, &lists[0]);
        const bool done = ft_fusion_join(p->plan, lists, &p->rows, p->work);
        p->total = p->rows.count;
        return done;
    }
    p->rows = lists[0];
    if (d->sends_groups)
        return combine_groups(p, d->shared);
    /* Without KNN all distances are 0, so this sorts by key. */
    if (!ft_sort(p->work, p->rows.at, p->rows.count, sizeof *p->rows.at, ft_match_compare_distance,
            NULL))
        return false;
    if (q->nearest && p->rows.count > q->k)
        p->total = p->rows.count = q->k;
    normalize_scores(q, &p->rows);
    return true;
}

bool
ft_aggregate_parts_merge(const struct ft_aggregate *a, struct unpack *parts, size_t n,
    struct ft_table *table, struct ft_work *w)
{
    const struct ft_plan *plan = a->plan;
    struct ft_records lists[FT_FUSION_LISTS] = {0};
    struct ft_pipeline p;
    struct division d;
    if (!divide_plan(plan, &d, w) || !ft_pipeline_begin(&p, plan, NULL, w))
        return false;
    for (uint32_t i = 0; i < plan->frame.count; i++)
        p.states[i] = is_in_match(&plan->frame.slots[i]) ? FT_UNLOADED : FT_LOADED;
    for (struct unpack *in = parts; in < parts + n; in++) {
        for (unsigned list = 0; list < (plan->fusion ? FT_FUSION_LISTS : 1); list++) {
            p.total += unpack_number(in);
            if (!unpack_rows(in, &d, &lists[list], w))
                return false;
        }
        ft_unpack_costs(in, plan->query);
        if (!ft_unpack_end(in, w))
            return false;
    }
    return join_lists(&p, &d, lists) && ft_pipeline_finish(&p, d.steps + d.sends_groups, table);
}
