/* ft_nearest.c - the k nearest documents (see ft_nearest.h).
 *
 * Documents come from a graph, from a scan, or from both: the scan takes those that are not linked
 * yet. Each has bounds for its distance. It is a candidate unless k others are nearer for sure.
 * Candidates get their exact distances by ascending lower bound, so few keys are read.
 *
 * A graph knows no filter. It is asked for so many members that enough of them should pass, and for
 * more if they do not. Once that would cost more than a scan of the filter's matches, all is scanned.
 */
#include "search/query/ft_nearest.h"

#include <math.h>

#include "lib/base/xassert.h"
#include "search/base/ft_top.h"
#include "search/index/ft_graph.h"
#include "search/query/ft_probe.h"
#include "search/query/ft_proximity.h"

#define CANDIDATES_MAX 512u
#define COPIES_AT_ONCE 128u /* documents of one member that go through the filter together */
#define PREFETCH_AHEAD 4u   /* documents */
#define EFFORT_MIN 64u      /* Redis's default of 10 finds only 0.6 of the nearest ten */
#define SCANS_A_MEMBER 80 /* a graph takes as long for one member as a scan for so many documents */

struct nearest {
    struct ft_evaluation *e;
    const struct ft_node *node;
    bool with_scores;
    struct ft_vectors *vectors;  /* by segment; `linked` is 0 if no graph is used */
    struct ft_match *candidates; /* their distances are lower bounds; no stamps yet */
    uint32_t candidate_count;
    struct ft_top upper_bounds, best;
    double limit; /* no farther document is among the k */
};

/* ---- candidates ---- */

static int
compare_numbers(const void *p, const void *q, void *arg)
{
    const double a = *(const double *)p, b = *(const double *)q;
    (void)arg;
    return (a > b) - (a < b);
}

static bool
measure_candidates(struct nearest *n)
{
    struct ft_work *w = n->e->work;
    struct ft_match *m = n->candidates, *end = m;
    for (uint32_t i = 0; i < n->candidate_count; i++) /* the limit has fallen since they came */
        if (m[i].distance <= n->limit)
            *end++ = m[i];
    for (struct ft_match *kept = m; kept < end; kept++)
        kept->stamp = ft_segment_stamp(n->vectors[kept->segment].segment, kept->document);
    n->candidate_count = 0;
    ft_sort(w, m, (size_t)(end - m), sizeof *m, ft_match_compare_distance, NULL);
    for (; m < end && m->distance <= n->limit && !w->stop; m++) {
        ft_probe_enter(n->node->probe, n->e->view, n->vectors[m->segment].segment);
        m->distance = ft_probe_distance(n->node->probe, m->document, n->limit, w);
        if (!isnan(m->distance) && ft_top_wants(&n->best, m))
            ft_top_add(&n->best, m, w);
        const struct ft_match *last = ft_top_last(&n->best);
        n->limit = last ? fmin(n->limit, last->distance) : n->limit;
    }
    return !w->stop;
}

/* The probe has entered the document's segment, and has so afterwards. */
static bool
consider(struct nearest *n, uint32_t segment, uint32_t document, double score)
{
    const struct ft_evaluation *e = n->e;
    const struct ft_segment *s = n->vectors[segment].segment;
    const struct ft_bounds bounds = ft_probe_bounds(n->node->probe, document, e->work);
    if (!(bounds.low <= n->limit) || !ft_view_sees(e->view, s, document))
        return ft_step(e->work, 1);
    if (ft_top_wants(&n->upper_bounds, &bounds.high) &&
        !ft_top_add(&n->upper_bounds, &bounds.high, e->work))
        return false;
    const double *last = ft_top_last(&n->upper_bounds);
    n->limit = last ? fmin(n->limit, *last) : n->limit;
    n->candidates[n->candidate_count++] = (struct ft_match){.segment = segment,
        .document = document,
        .score = n->with_scores ? ft_score_finish(&e->scoring, score, s, document) : 0,
        .distance = bounds.low};
    if (!ft_match_name(e->view, &n->candidates[n->candidate_count - 1], e->work))
        return false;
    if (n->candidate_count < CANDIDATES_MAX)
        return true;
    const bool done = measure_candidates(n);
    ft_probe_enter(n->node->probe, e->view, s);
    return done;
}

static bool
enter_segment(struct nearest *n, uint32_t segment)
{
    n->e->segment = n->vectors[segment].segment;
    n->e->segment_number = segment;
    return ft_evaluate_bounds(n->e);
}

/* Of the set, which the filter has let through, those from this document on. */
static bool
consider_set(struct nearest *n, uint32_t segment, struct ft_set *set, uint32_t from)
{
    struct ft_evaluation *e = n->e;
    if (n->with_scores && ft_score_needs_distance(&e->scoring) &&
        !(enter_segment(n, segment) && ft_proximity_penalize(e, e->query->root, set)))
        return false;
    ft_probe_enter(n->node->probe, e->view, n->vectors[segment].segment);
    for (uint32_t i = 0; from == 0 && i < set->count && i < PREFETCH_AHEAD; i++)
        ft_probe_prefetch(n->node->probe, set->documents[i]);
    for (uint32_t i = 0; i < set->count; i++) {
        if (set->documents[i] < from)
            continue;
        if (i + PREFETCH_AHEAD < set->count)
            ft_probe_prefetch(n->node->probe, set->documents[i + PREFETCH_AHEAD]);
        if (!consider(n, segment, set->documents[i], n->with_scores ? set->scores[i] : 0))
            return false;
    }
    return true;
}

static bool
scan_unlinked(struct nearest *n, uint32_t segment)
{
    struct ft_evaluation *e = n->e;
    const struct ft_vectors *v = &n->vectors[segment];
    const struct ft_arena mark = e->work->scratch;
    struct ft_set set;
    if (v->column.count == 0 || v->linked == v->segment->head.documents)
        return true;
    const bool done = enter_segment(n, segment) &&
        ft_evaluate_produce(e, e->query->root, n->with_scores, &set) &&
        consider_set(n, segment, &set, v->linked);
    ft_scratch_release(e->work, mark);
    return done;
}

/* ---- the graph ---- */

static int
compare_documents(const void *p, const void *q, void *arg)
{
    const uint32_t a = *(const uint32_t *)p, b = *(const uint32_t *)q;
    (void)arg;
    return (a > b) - (a < b);
}

/* Moves linked, visible documents from *places to the set, until that has `count`. */
static void
take_documents(const struct nearest *n, struct ft_span *places, uint32_t count, struct ft_set *set)
{
    const struct ft_vectors *v = &n->vectors[n->e->segment_number];
    while (places->first < places->end && set->count < count && ft_step(n->e->work, 2)) {
        const uint32_t d = ft_graph_document(v, places->first++);
        if (d < v->linked && ft_view_sees(n->e->view, v->segment, d) &&
            (set->count == 0 || set->documents[set->count - 1] != d))
            ft_set_append(set, d, 0);
    }
}

/* Appends at most `most` of a member's documents. They are equally near, and a placeholder may have
 * millions, so of many it takes only the first ones that pass the filter. */
static bool
take_member(struct nearest *n, struct ft_span places, uint32_t most, struct ft_set *set)
{
    struct ft_evaluation *e = n->e;
    const uint32_t end = set->count + most;
    if (places.end - places.first <= most) {
        take_documents(n, &places, end, set);
        return !e->work->stop;
    }
    const struct ft_arena mark = e->work->scratch;
    struct ft_set some;
    bool done = ft_set_create(&some, COPIES_AT_ONCE, e->work);
    while (done && places.first < places.end && set->count < end) {
        some.count = 0;
        take_documents(n, &places, COPIES_AT_ONCE, &some);
        done = !e->work->stop && ft_evaluate_filter(e, e->query->root, 0, &some);
        for (uint32_t i = 0; done && i < some.count && set->count < end; i++)
            ft_set_append(set, some.documents[i], 0);
    }
    ft_scratch_release(e->work, mark);
    return done;
}

static bool
sort_without_repeats(struct ft_set *set, struct ft_work *w)
{
    const uint32_t count = set->count;
    if (!ft_sort(w, set->documents, count, sizeof(uint32_t), compare_documents, NULL))
        return false;
    set->count = 0;
    for (uint32_t i = 0; i < count; i++)
        if (set->count == 0 || set->documents[set->count - 1] != set->documents[i])
            ft_set_append(set, set->documents[i], 0);
    return true;
}

/* Creates the set of those linked documents of a segment that have one of the members and pass the
 * filter: at most `most` for each member. */
static bool
sift_members(struct nearest *n, uint32_t segment, const struct ft_members *members, uint32_t most,
    struct ft_set *set)
{
    struct ft_evaluation *e = n->e;
    const uint32_t count = n->vectors[segment].linked > 0 ? members->count : 0;
    struct ft_span *places = ft_scratch(e->work, count + 1, sizeof *places);
    uint32_t room = 0;
    if (!places || !ft_step(e->work, 16 * (uint64_t)count))
        return false;
    const struct ft_vectors *v = &n->vectors[segment];
    ft_graph_prefetch(v, members->names, count);
    for (uint32_t i = 0; i < count; i++) {
        places[i] = ft_graph_find(v, members->names[i]);
        if (places[i].first < places[i].end)
            __builtin_prefetch(
                ft_segment_state_word(v->segment, ft_graph_document(v, places[i].first)));
        room += places[i].end - places[i].first < most ? places[i].end - places[i].first : most;
    }
    *set = (struct ft_set){0};
    if (room == 0)
        return true;
    bool done = ft_set_create(set, room, e->work) && enter_segment(n, segment);
    for (uint32_t i = 0; done && i < count; i++)
        done = take_member(n, places[i], most, set);
    return done && sort_without_repeats(set, e->work) && /* a document may have several members */
        ft_evaluate_filter(e, e->query->root, n->with_scores, set);
}

/* Considers the `effort` nearest members if `enough` documents pass; *passed says how many do. */
static bool
ask_graph(struct nearest *n, uint32_t effort, double enough, uint32_t *passed)
{
    const struct ft_view *view = n->e->view;
    struct ft_work *w = n->e->work;
    const struct ft_arena mark = w->scratch;
    struct ft_set *sets = ft_scratch(w, view->segment_count, sizeof *sets);
    struct ft_members members = {n->node->field, ft_probe_numbers(n->node->probe), effort, NULL};
    bool done = sets && (view->find_members(view->arg, &members) || ft_fail_owner(w));
    *passed = 0;
    for (uint32_t i = 0; done && i < view->segment_count; i++) {
        done = sift_members(n, i, &members, (uint32_t)ceil(enough), &sets[i]);
        *passed += done ? sets[i].count : 0;
    }
    for (uint32_t i = 0; done && *passed >= enough && i < view->segment_count; i++)
        done = sets[i].count == 0 || consider_set(n, i, &sets[i], 0);
    ft_scratch_release(w, mark);
    return done;
}

/* Sets *used, unless a scan is better. */
static bool
try_graph(struct nearest *n, bool *used)
{
    const struct ft_query *q = n->e->query;
    const double asked = n->node->effort > 0 ? n->node->effort : n->node->field->vector.ef_runtime;
    const double k = (double)q->k, least = n->node->effort_min;
    const double wanted = fmax(asked, least > 0 ? fmax(least, k) : fmax(EFFORT_MIN, 2 * k));
    const double enough = fmax(wanted / 2, k);
    double linked = 0, matches = 0; /* the latter at most */
    for (uint32_t i = 0; i < n->e->view->segment_count; i++) {
        const struct ft_vectors *v = &n->vectors[i];
        if (v->linked == 0 || v->column.count == 0)
            continue;
        if (!enter_segment(n, i))
            return false;
        linked += v->linked;
        matches += (double)n->e->bounds[q->root->number] * v->linked / v->segment->head.documents;
    }
    double effort = matches > 0 ? wanted * linked / matches : INFINITY;
    while (!*used && effort <= FT_GRAPH_EFFORT_MAX && effort * SCANS_A_MEMBER <= matches) {
        uint32_t passed;
        if (!ask_graph(n, (uint32_t)effort, enough, &passed))
            return false;
        *used = passed >= enough;
        effort *= wanted / (passed + 1) + 1;
    }
    return true;
}

bool
ft_nearest_find(struct ft_evaluation *e, bool with_scores, struct ft_match **matches, size_t *count)
{
    const struct ft_view *view = e->view;
    const struct ft_query *q = e->query;
    xassert(q->k > 0);
    struct nearest n = {.e = e,
        .node = q->nearest,
        .with_scores = with_scores,
        .vectors = ft_alloc_raw(e->work, view->segment_count + 1, sizeof *n.vectors),
        .candidates = ft_alloc_raw(e->work, CANDIDATES_MAX, sizeof *n.candidates),
        .upper_bounds = {.limit = q->k, .size = sizeof(double), .compare = compare_numbers},
        .best = {.limit = q->k, .size = sizeof **matches, .compare = ft_match_compare_distance},
        .limit = q->nearest->radius};
    bool has_used_graph = false;
    if (!n.vectors || !n.candidates)
        return false;
    /* Before the graph is asked: it then has all that counts as linked here. */
    for (uint32_t i = 0; i < view->segment_count; i++)
        n.vectors[i] = ft_vectors_open(&view->segments[i], n.node->field);
    if (view->find_members && n.limit == INFINITY && !try_graph(&n, &has_used_graph))
        return false;
    for (uint32_t i = 0; i < view->segment_count; i++) {
        n.vectors[i].linked = has_used_graph ? n.vectors[i].linked : 0;
        if (!scan_unlinked(&n, i))
            return false;
    }
    if (!measure_candidates(&n) || !ft_top_sort(&n.best, e->work))
        return false;
    *matches = n.best.items;
    *count = n.best.count;
    return true;
}
