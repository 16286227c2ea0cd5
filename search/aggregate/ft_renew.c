/* ft_renew.c - see ft_renew.h. */
#include "search/aggregate/ft_renew.h"

#include "search/aggregate/ft_fusion.h"

/* An index that has only the row's key. */
struct single {
    const struct ft_source *source;
    struct buf bytes;
    struct ft_segment segment;
    struct ft_view view;
    bool has_match;
    struct ft_match match;
};

static bool
is_current(const struct ft_pipeline *p, const struct ft_record *row, const struct ft_source *source)
{
    const bool all_matches = p->plan->query->options.dialect >= 3;
    if (row->is_renewed || !ft_match_is_current(p->view, &row->match, source, p->work))
        return false;
    for (uint32_t i = 0; i < p->frame->count; i++) {
        const struct ft_slot *slot = &p->frame->slots[i];
        if (p->states[i] == FT_LOADED && slot->origin == FT_FROM_KEY &&
            !ft_property_is_current(&slot->property, source, all_matches, &row->values[i], p->work))
            return false;
    }
    return true;
}

static bool
read_single_key(void *single, struct ft_text key, ft_read_fn *read, void *read_arg)
{
    struct ft_source source = *((struct single *)single)->source;
    (void)key;
    source.may_be_newer = false;
    return read(read_arg, &source);
}

/* False also if the key no longer belongs into the index. */
static bool
build_single(struct single *s, const struct ft_view *v, const struct ft_match *m, struct ft_work *w)
{
    struct ft_batch batch = {.schema = v->schema};
    struct ft_text key;
    if (!ft_segment_key(&v->segments[m->segment], m->document, &key, w) ||
        !ft_batch_add(&batch, key, v->schema->synonyms_since, 0, s->source, w) ||
        batch.documents->verdict != FT_FITS || !ft_segment_build(&batch, &s->bytes, w))
        return false;
    ft_segment_open(&s->segment, (struct ft_storage){.root = s->bytes.data});
    s->view = (struct ft_view){.schema = v->schema,
        .segments = &s->segment,
        .segment_count = 1,
        .generation = v->generation,
        .now_ms = v->now_ms,
        .documents = 1,
        .length_sum = s->segment.head.length_sum,
        .read_key = read_single_key,
        .arg = s};
    return true;
}

static bool
note_match(void *single, const struct ft_match *match)
{
    struct single *s = single;
    s->match = *match;
    return s->has_match = true;
}

static bool
match_single(struct single *s, const struct ft_plan *plan, struct ft_work *w)
{
    if (ft_matches_each(plan->query, &s->view, false, note_match, s, w) && plan->fusion)
        ft_matches_each(ft_fusion_vector_query(plan), &s->view, false, note_match, s, w);
    return s->has_match && !w->stop;
}

/* Runs a pipeline that has only this row as far as `p` has come. */
static bool
load_again(const struct ft_pipeline *p, struct ft_record *row, const struct single *s)
{
    const struct ft_frame *frame = p->frame;
    struct ft_record copy = {.match = s->match, .values = row->values};
    struct ft_pipeline one;
    if (!ft_pipeline_begin(&one, p->plan, &s->view, p->work))
        return false;
    one.rows = (struct ft_records){&copy, one.total = 1};
    for (uint32_t i = 0; i < frame->count; i++) {
        const enum ft_origin origin = frame->slots[i].origin;
        const bool is_due = origin == FT_FROM_INDEX ||
            (origin == FT_FROM_KEY && p->states[i] == FT_LOADED);
        one.states[i] = is_due ? FT_WANTED : FT_LOADED;
    }
    if (!ft_pipeline_load(&one))
        return false;
    for (uint32_t i = 0; i < frame->count; i++) /* the segment ends before the row */
        if (frame->slots[i].origin == FT_FROM_INDEX && row->values[i].kind == FT_STRING &&
            !ft_keep(p->work, &row->values[i].text))
            return false;
    for (const struct ft_step *step = p->plan->steps; step < p->plan->steps + p->expressions_end;
         step++)
        if ((step->kind == FT_APPLY || step->kind == FT_FILTER) && !ft_pipeline_step(&one, step))
            return false;
    return one.rows.count == 1;
}

bool
ft_renew_row(const struct ft_pipeline *p, struct ft_record *row, const struct ft_source *source)
{
    if (is_current(p, row, source))
        return true;
    struct single s = {.source = source};
    struct ft_work brief;
    ft_work_begin(&brief, p->work->report, p->work->arg);
    row->is_renewed = true;
    const bool passes = !p->work->stop && build_single(&s, p->view, &row->match, &brief) &&
        match_single(&s, p->plan, &brief) && load_again(p, row, &s);
    const bool ok = brief.stop ? ft_fail_as(p->work, &brief) : ft_step(p->work, brief.steps);
    ft_work_end(&brief);
    buf_destroy(&s.bytes);
    return ok && passes;
}
