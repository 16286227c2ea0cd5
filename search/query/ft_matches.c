/* ft_matches.c - runs a query over all segments of a view (see ft_matches.h). */
#include "search/query/ft_matches.h"

#include <math.h>

#include "search/query/ft_counts.h"
#include "search/query/ft_nearest.h"
#include "search/query/ft_proximity.h"

#define STATES_AHEAD 16u

struct run {
    struct ft_evaluation evaluation;
    const struct ft_view *view;
    bool with_scores;
    double highest_score; /* BM25STD.NORM divides by it; 0: nothing is divided */
    struct ft_cutoff *cutoff;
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
    if (a->key.bytes)
        return ft_text_compare(a->key, b->key);
    if (a->stamp != b->stamp)
        return a->stamp < b->stamp ? -1 : 1;
    if (a->segment != b->segment)
        return a->segment < b->segment ? -1 : 1;
    return (a->document > b->document) - (a->document < b->document);
}

int
ft_match_compare_distance(const void *p, const void *q, void *arg)
{
    const struct ft_match *a = p, *b = q;
    (void)arg;
    return (a->distance > b->distance) - (a->distance < b->distance) ?: ft_match_compare_age(a, b);
}

double
ft_match_normalized(const struct ft_query *q, const struct ft_match *m, double highest)
{
    const bool divides = q->options.scorer == FT_BM25STD_NORM && highest > 0 && isfinite(highest);
    return divides ? m->score / highest : m->score;
}

static struct ft_match
match_at(const struct run *r, const struct ft_set *set, uint32_t i)
{
    const struct ft_evaluation *e = &r->evaluation;
    uint32_t document = set->documents[i];
    struct ft_match match = {.segment = e->segment_number,
        .document = document,
        .stamp = ft_segment_stamp(e->segment, document)};
    if (r->with_scores)
        match.score = ft_score_finish(&e->scoring, set->scores[i], e->segment, document);
    if (r->highest_score > 0 && isfinite(r->highest_score))
        match.score /= r->highest_score;
    return match;
}

/* False also where it cannot tell cheaply. */
static inline bool
is_behind(const struct ft_cutoff *cutoff, const struct ft_segment *s, uint32_t d, double value)
{
    if (value != cutoff->value)
        return cutoff->field && !cutoff->descending ? value > cutoff->value : value < cutoff->value;
    if (cutoff->descending)
        return ft_segment_stamp(s, d) < cutoff->stamp;
    return ft_segment_stamp_bound(s, d) > cutoff->stamp || ft_segment_stamp(s, d) > cutoff->stamp;
}

static void
drop_unseen(const struct ft_view *v, const struct ft_segment *s, struct ft_set *set)
{
    if (s->all_live && !s->hidden_count &&
        (!s->head.expiries || v->now_ms <= s->head.first_expiry_ms))
        return;
    struct ft_set seen = {.documents = set->documents, .scores = set->scores};
    for (uint32_t i = 0; i < set->count; i++) {
        if (i + STATES_AHEAD < set->count) /* in a large segment each state is a cache miss */
            __builtin_prefetch(ft_segment_state_word(s, set->documents[i + STATES_AHEAD]));
        if (ft_view_sees(v, s, set->documents[i]))
            ft_set_append(&seen, set->documents[i], set->scores[i]);
    }
    set->count = seen.count;
}

/* The first match from i on that may come in front of the cutoff. */
static uint32_t
pass_over(const struct run *r, const struct ft_column *column, const struct ft_set *set, uint32_t i)
{
    const struct ft_segment *s = r->evaluation.segment;
    const struct ft_cutoff cutoff = *r->cutoff;
    const bool is_sum = !r->with_scores ||
        (r->highest_score == 0 && ft_score_is_sum(&r->evaluation.scoring, s));
    for (; cutoff.is_set && i < set->count; i++) {
        const uint32_t d = set->documents[i];
        const struct ft_span span = ft_column_span(s, column, d);
        double value = set->scores[i];
        if (cutoff.field && span.first == span.end)
            continue;
        if (cutoff.field)
            value = FT_ITEM(s, double, column->items, span.first);
        else if (!is_sum)
            value = match_at(r, set, i).score;
        if ((r->view->shard && value == cutoff.value) || !is_behind(&cutoff, s, d, value))
            break;
    }
    return i;
}

static bool
visit_set(struct run *r, struct ft_set *set)
{
    const struct ft_evaluation *e = &r->evaluation;
    const struct ft_field *field = r->cutoff->field;
    const struct ft_column column = field ? ft_segment_column(e->segment, field)
                                          : (struct ft_column){0};
    drop_unseen(r->view, e->segment, set);
    r->cutoff->passed_over += set->count;
    for (uint32_t i = 0; (i = pass_over(r, &column, set, i)) < set->count; i++) {
        struct ft_match match = match_at(r, set, i);
        r->cutoff->passed_over--;
        if (!ft_step(e->work, 1) || !ft_match_name(r->view, &match, e->work) ||
            !r->visit(r->arg, &match))
            return false;
    }
    return ft_step(e->work, set->count / 2);
}

static bool
visit_nearest(struct run *r)
{
    struct ft_match *matches;
    size_t count;
    if (!ft_nearest_find(&r->evaluation, r->with_scores, &matches, &count))
        return false;
    for (struct ft_match *m = matches; count > 0; m++, count--) {
        if (r->highest_score > 0 && isfinite(r->highest_score))
            m->score /= r->highest_score;
        if (!ft_step(r->evaluation.work, 1) || !r->visit(r->arg, m))
            return false;
    }
    return true;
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
        visit_set(r, &set);
    ft_scratch_release(e->work, mark);
    return done;
}

static bool
run_segments(struct run r)
{
    if (r.evaluation.query->nearest)
        return visit_nearest(&r);
    /* The last ones are the oldest and largest, so they give a good cutoff soon. */
    for (uint32_t i = r.view->segment_count; i-- > 0;)
        if (!run_segment(&r, i))
            return false;
    return true;
}

/* A bound for the parts of a document's score. */
static uint64_t
count_parts(const struct ft_query *q, const struct ft_view *v, const struct ft_lookup *lookups)
{
    uint64_t parts = 0, terms = 0;
    for (uint32_t i = 0; i < q->node_count; i++) {
        terms += lookups[i].count;
        parts += !ft_node_has_terms(q->nodes[i]) && !q->nodes[i]->child_count;
    }
    return parts + (v->shard ? v->shard->counts.term_count : terms);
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
    return ft_matches_best(q, v, with_scores, &(struct ft_cutoff){0}, visit, arg, w);
}

bool
ft_matches_best(const struct ft_query *q, const struct ft_view *v, bool with_scores,
    struct ft_cutoff *cutoff, ft_match_fn *visit, void *arg, struct ft_work *w)
{
    if (q->nearest && !q->k)
        return true;
    struct run r = {.evaluation = {.query = q,
                        .view = v,
                        .lookups = ft_lookup_all(q, v, w),
                        .scoring = ft_scoring_of(&q->options, v),
                        .bounds = ft_alloc_raw(w, q->node_count, sizeof(uint32_t)),
                        .work = w},
        .view = v,
        .with_scores = with_scores,
        .cutoff = &(struct ft_cutoff){0},
        .visit = note_highest,
        .arg = &r.highest_score};
    if (!r.evaluation.lookups || !r.evaluation.bounds)
        return false;
    r.evaluation.scoring.rounds = count_parts(q, v, r.evaluation.lookups) > 2;
    if (with_scores && q->options.scorer == FT_BM25STD_NORM && !run_segments(r))
        return false;
    if (v->shard) {
        v->shard->highest_score = r.highest_score;
        r.highest_score = 0;
    }
    r.cutoff = cutoff;
    r.visit = visit;
    r.arg = arg;
    return run_segments(r);
}
