/* ft_matches.c - runs a query over all segments of a view (see ft_matches.h). */
#include "search/query/ft_matches.h"

#include <math.h>

#include "search/base/ft_top.h"
#include "search/query/ft_probe.h"
#include "search/query/ft_proximity.h"

struct run {
    struct ft_evaluation evaluation;
    const struct ft_view *view;
    bool with_scores;
    double highest_score; /* BM25STD.NORM divides by it; 0: nothing is divided */
    struct ft_top nearest;
    ft_match_fn *visit;
    void *arg;
};

bool
ft_view_sees(const struct ft_view *v, const struct ft_segment *s, uint32_t document)
{
    if (!ft_state_lives(ft_segment_state(s, document), v->generation) ||
        (s->hidden_count && ft_segment_hides(s, document)))
        return false;
    if (!s->head.expiries || v->now_ms <= s->head.first_expiry_ms)
        return true;
    int64_t expiry_ms = FT_ITEM(s, int64_t, s->head.expiries, document);
    return !expiry_ms || v->now_ms <= expiry_ms;
}

int
ft_match_compare_age(const struct ft_match *a, const struct ft_match *b)
{
    if (a->stamp != b->stamp)
        return a->stamp < b->stamp ? -1 : 1;
    if (a->segment != b->segment)
        return a->segment < b->segment ? -1 : 1;
    return (a->document > b->document) - (a->document < b->document);
}

static int
compare_distances(const void *p, const void *q, void *arg)
{
    (void)arg;
    const struct ft_match *a = p, *b = q;
    if (a->distance != b->distance)
        return a->distance < b->distance ? -1 : 1;
    return ft_match_compare_age(a, b);
}

static struct ft_match
match_at(const struct run *r, const struct ft_set *set, uint32_t i)
{
    const struct ft_evaluation *e = &r->evaluation;
    uint32_t document = set->documents[i];
    struct ft_match match = {.segment = e->segment_number,
        .document = document,
        .stamp = FT_ITEM(e->segment, uint64_t, e->segment->head.stamps, document)};
    if (r->with_scores)
        match.score = ft_score_finish(&e->scoring, set->scores[i], e->segment, document);
    if (r->highest_score > 0 && isfinite(r->highest_score))
        match.score /= r->highest_score;
    return match;
}

static bool
visit_set(struct run *r, const struct ft_set *set)
{
    for (uint32_t i = 0; i < set->count; i++) {
        if (!ft_view_sees(r->view, r->evaluation.segment, set->documents[i]))
            continue;
        struct ft_match match = match_at(r, set, i);
        if (!ft_step(r->evaluation.work, 1) || !r->visit(r->arg, &match))
            return false;
    }
    return true;
}

static bool
keep_nearest(struct run *r, const struct ft_set *set)
{
    const struct ft_evaluation *e = &r->evaluation;
    const struct ft_node *node = e->query->nearest;
    struct ft_column column = ft_segment_column(e->segment, node->field);
    for (uint32_t i = 0; i < set->count && ft_step(e->work, 1); i++) {
        if (!ft_view_sees(r->view, e->segment, set->documents[i]))
            continue;
        const struct ft_match *last = ft_top_last(&r->nearest);
        double distance = ft_probe_distance(node->probe, e->segment, &column, set->documents[i],
            last ? last->distance : node->radius, e->work);
        if (isnan(distance))
            continue;
        struct ft_match match = match_at(r, set, i);
        match.distance = distance;
        if (ft_top_wants(&r->nearest, &match))
            ft_top_add(&r->nearest, &match, e->work);
    }
    return !e->work->stop;
}

static bool
run_segment(struct run *r, uint32_t number)
{
    struct ft_evaluation *e = &r->evaluation;
    const struct ft_node *root = e->query->root;
    struct ft_arena mark = e->work->scratch;
    struct ft_set set;
    e->segment = &r->view->segments[number];
    e->segment_number = number;
    bool done = ft_evaluate_bounds(e) && ft_evaluate_produce(e, root, r->with_scores, &set) &&
        (!r->with_scores || !ft_score_needs_distance(&e->scoring) ||
            ft_proximity_penalize(e, root, &set)) &&
        (e->query->nearest ? keep_nearest : visit_set)(r, &set);
    ft_scratch_release(e->work, mark);
    return done;
}

static bool
run_segments(struct run r)
{
    const struct ft_query *q = r.evaluation.query;
    r.nearest = (struct ft_top){
        .limit = q->k, .size = sizeof(struct ft_match), .compare = compare_distances};
    for (uint32_t i = 0; i < r.view->segment_count; i++)
        if (!run_segment(&r, i))
            return false;
    if (!ft_top_sort(&r.nearest, r.evaluation.work))
        return false;
    for (size_t i = 0; i < r.nearest.count; i++)
        if (!ft_step(r.evaluation.work, 1) ||
            !r.visit(r.arg, (struct ft_match *)r.nearest.items + i))
            return false;
    return true;
}

/* A bound for the parts of a document's score. */
static uint64_t
count_parts(const struct ft_query *q, const struct ft_lookup *lookups)
{
    uint64_t parts = 0;
    for (uint32_t i = 0; i < q->node_count; i++)
        parts += ft_node_has_terms(q->nodes[i]) ? lookups[i].count : !q->nodes[i]->child_count;
    return parts;
}

static bool
note_highest(void *highest, const struct ft_match *match)
{
    *(double *)highest = fmax(*(double *)highest, match->score);
    return true;
}

bool
ft_matches_each(const struct ft_query *q, const struct ft_view *v, bool with_scores,
    ft_match_fn *visit, void *arg, struct ft_work *w)
{
    if (q->nearest && !q->k)
        return true;
    struct run r = {.evaluation = {.query = q,
                        .lookups = ft_lookup_all(q, v, w),
                        .scoring = ft_scoring_of(&q->options, v),
                        .bounds = ft_alloc_raw(w, q->node_count, sizeof(uint32_t)),
                        .work = w},
        .view = v,
        .with_scores = with_scores,
        .visit = note_highest,
        .arg = &r.highest_score};
    if (!r.evaluation.lookups || !r.evaluation.bounds)
        return false;
    r.evaluation.scoring.rounds = count_parts(q, r.evaluation.lookups) > 2;
    if (with_scores && q->options.scorer == FT_BM25STD_NORM && !run_segments(r))
        return false;
    r.visit = visit;
    r.arg = arg;
    return run_segments(r);
}
