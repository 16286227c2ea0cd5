/* ft_evaluate.c - produces and filters the documents of one segment (see ft_evaluate.h). */
#include "search/query/ft_evaluate.h"

#include <math.h>

#include "lib/base/xassert.h"
#include "lib/base/clock.h"
#include "search/query/ft_long_tag.h"
#include "search/query/ft_matches.h"
#include "search/query/ft_probe.h"
#include "search/query/ft_proximity.h"
#include "search/query/ft_ranges.h"

static bool produce_into(
    struct ft_evaluation *e, const struct ft_node *node, double weight, struct ft_set *set);

static uint32_t
bound_of(const struct ft_evaluation *e, const struct ft_node *node)
{
    return e->bounds[node->number];
}

/* ---- bounds ---- */

static uint64_t
compute_bound(struct ft_evaluation *e, const struct ft_node *node)
{
    const struct ft_lookup *lookup = &e->lookups[node->number];
    uint64_t bound = node->kind == FT_NODE_AND ? UINT64_MAX : 0;
    switch (node->kind) {
    case FT_NODE_NOTHING:
    case FT_NODE_WORD:
    case FT_NODE_TAG:
    case FT_NODE_MISSING:
        for (uint32_t i = 0; i < lookup->count; i++)
            bound += lookup->terms[i].lists[e->segment_number].count;
        return bound;
    case FT_NODE_RANGE:
    case FT_NODE_GEO:
        return ft_ranges_scan(node, e->segment, NULL, e->work);
    case FT_NODE_KEYS:
        return node->keys.count;
    case FT_NODE_AND:
    case FT_NODE_OR:
        for (uint32_t i = 0; i < node->child_count; i++) {
            uint64_t child = bound_of(e, node->children[i]);
            bound = node->kind == FT_NODE_OR ? bound + child : child < bound ? child : bound;
        }
        return bound;
    default:
        return UINT64_MAX;
    }
}

bool
ft_evaluate_bounds(struct ft_evaluation *e)
{
    uint32_t documents = e->segment->head.documents;
    for (uint32_t i = 0; i < e->query->node_count && ft_step(e->work, 2 + e->lookups[i].count);
         i++) {
        uint64_t bound = compute_bound(e, e->query->nodes[i]);
        e->bounds[i] = bound < documents ? (uint32_t)bound : documents;
    }
    return !e->work->stop;
}

/* ---- terms ---- */

static double
factor_of(const struct ft_evaluation *e, const struct ft_term *term, double weight)
{
    return weight == 0 ? 0 : weight * ft_score_term(&e->scoring, term->documents);
}

static bool
produce_term(struct ft_evaluation *e, const struct ft_term *term, double weight, struct ft_set *set)
{
    double factor = factor_of(e, term, weight);
    struct ft_postings p;
    set->count = 0;
    ft_postings_open(&p, e->segment, term->lists[e->segment_number], 0);
    for (; p.count && ft_step(e->work, p.count); ft_postings_next_block(&p, 0)) {
        struct ft_set s = *set; /* copies stay in registers */
        const struct ft_scoring scoring = e->scoring;
        const struct ft_term wanted = *term;
        for (uint32_t i = 0; i < p.count; i++)
            if (ft_term_accepts(&wanted, &p, i))
                ft_set_append(&s, p.documents[i],
                    ft_score_posting(&scoring, factor, e->segment, p.documents[i],
                        ft_postings_frequency(&p, i)));
        set->count = s.count;
    }
    return !e->work->stop;
}

static bool
filter_by_term(
    struct ft_evaluation *e, const struct ft_term *term, double weight, struct ft_set *set)
{
    double factor = factor_of(e, term, weight);
    uint32_t count = set->count;
    struct ft_postings p;
    set->count = 0;
    ft_postings_open(&p, e->segment, term->lists[e->segment_number], set->documents[0]);
    for (uint32_t i = 0; i < count && p.document != FT_NO_DOCUMENT && ft_step(e->work, 2); i++) {
        ft_postings_seek(&p, set->documents[i]);
        if (p.document == set->documents[i] && ft_term_accepts(term, &p, p.at))
            ft_set_append(set, p.document,
                set->scores[i] +
                    ft_score_posting(&e->scoring, factor, e->segment, p.document,
                        ft_postings_frequency(&p, p.at)));
    }
    return !e->work->stop;
}

/* ---- unions: the alternatives of a node are its terms, or the children of an OR ---- */

static uint32_t
alternative_count(const struct ft_evaluation *e, const struct ft_node *node)
{
    return node->kind == FT_NODE_OR ? node->child_count : e->lookups[node->number].count;
}

static uint32_t
alternative_bound(const struct ft_evaluation *e, const struct ft_node *node, uint32_t i)
{
    if (node->kind == FT_NODE_OR)
        return bound_of(e, node->children[i]);
    return e->lookups[node->number].terms[i].lists[e->segment_number].count;
}

/* How many alternatives this segment has, and the last one of them. */
static uint32_t
present_alternatives(const struct ft_evaluation *e, const struct ft_node *node, uint32_t *last)
{
    uint32_t present = 0;
    for (uint32_t i = 0; i < alternative_count(e, node); i++) {
        if (alternative_bound(e, node, i)) {
            present++;
            *last = i;
        }
    }
    return present;
}

static bool
run_alternative(struct ft_evaluation *e, const struct ft_node *node, uint32_t i, bool filters,
    double weight, struct ft_set *set)
{
    if (node->kind == FT_NODE_OR)
        return (filters ? ft_evaluate_filter : produce_into)(e, node->children[i], weight, set);
    const struct ft_term *term = &e->lookups[node->number].terms[i];
    return (filters ? filter_by_term : produce_term)(e, term, weight, set) &&
        (node->kind != FT_NODE_TAG || !node->uncut.bytes || ft_long_tag_filter(e, node, set));
}

/* Fills the set with the union of what the alternatives produce, or leave over of `among`. */
static bool
unite_alternatives(struct ft_evaluation *e, const struct ft_node *node, uint32_t present,
    const struct ft_set *among, double weight, struct ft_set *set)
{
    /* A pattern scores like one word, however many of its terms a document has. */
    bool highest = e->scoring.scorer == FT_DISMAX ||
        ((node->kind == FT_NODE_WORD || node->kind == FT_NODE_TAG) && node->form != FT_EXACT);
    struct ft_union u;
    if (!ft_union_begin(&u, set, present, e->segment->head.documents, highest, e->work))
        return false;
    for (uint32_t i = 0; i < alternative_count(e, node); i++) {
        uint32_t bound = alternative_bound(e, node, i);
        struct ft_arena mark = e->work->scratch;
        struct ft_set part;
        if (!bound)
            continue;
        if (!(among ? ft_set_copy(&part, among, e->work) : ft_set_create(&part, bound, e->work)) ||
            !run_alternative(e, node, i, among != NULL, weight, &part))
            return false;
        ft_union_add(&u, &part);
        ft_scratch_release(e->work, mark);
    }
    ft_union_end(&u);
    return true;
}

static bool
produce_union(
    struct ft_evaluation *e, const struct ft_node *node, double weight, struct ft_set *set)
{
    uint32_t last = 0, present = present_alternatives(e, node, &last);
    return present == 1 ? run_alternative(e, node, last, false, weight, set)
                        : unite_alternatives(e, node, present, NULL, weight, set);
}

static bool
filter_by_union(
    struct ft_evaluation *e, const struct ft_node *node, double weight, struct ft_set *set)
{
    uint32_t last = 0, present = present_alternatives(e, node, &last);
    if (present == 1)
        return run_alternative(e, node, last, true, weight, set);
    /* Each alternative would go through all of the set; producing them all may be less. */
    bool produces = (uint64_t)present * set->count > 2 * (uint64_t)bound_of(e, node) &&
        (node->kind != FT_NODE_OR || present > 4 || bound_of(e, node) < set->count);
    struct ft_set found;
    if (!ft_set_create(&found, produces ? bound_of(e, node) : set->count, e->work) ||
        !unite_alternatives(e, node, present, produces ? NULL : set, weight, &found))
        return false;
    ft_set_intersect(set, &found);
    return true;
}

/* ---- intersections ---- */

static int
compare_bounds(const void *a, const void *b, void *evaluation)
{
    const struct ft_node *x = *(struct ft_node *const *)a, *y = *(struct ft_node *const *)b;
    uint32_t m = bound_of(evaluation, x), n = bound_of(evaluation, y);
    /* A distance costs the most, and an optional clause drops nothing. */
    int late = (x->kind == FT_NODE_VECTOR) + 2 * (x->kind == FT_NODE_OPTIONAL) -
        (y->kind == FT_NODE_VECTOR) - 2 * (y->kind == FT_NODE_OPTIONAL);
    return m != n ? (m > n) - (m < n) : late;
}

static bool
intersect_children(struct ft_evaluation *e, const struct ft_node *node, bool produces,
    double weight, struct ft_set *set)
{
    struct ft_node **order = ft_scratch(e->work, node->child_count, sizeof *order);
    if (!order)
        return false;
    memcpy(order, node->children, node->child_count * sizeof *order);
    if (!ft_sort(e->work, order, node->child_count, sizeof *order, compare_bounds, e))
        return false;
    for (uint32_t i = 0; i < node->child_count; i++)
        if (!(produces && i == 0 ? produce_into : ft_evaluate_filter)(e, order[i], weight, set))
            return false;
    return (node->slop == FT_ANY_SLOP && !node->in_order) || ft_proximity_filter(e, node, set);
}

/* ---- the other nodes ---- */

static bool
filter_by_column(
    struct ft_evaluation *e, const struct ft_node *node, double weight, struct ft_set *set)
{
    const struct ft_segment *s = e->segment;
    struct ft_column column = ft_segment_column(s, node->field);
    double score = weight * ft_score_filter(&e->scoring);
    uint32_t count = set->count;
    set->count = 0;
    if (node->kind == FT_NODE_VECTOR)
        ft_probe_enter(node->probe, e->view, s);
    for (uint32_t i = 0; i < count && ft_step(e->work, node->kind == FT_NODE_GEO ? 16 : 1); i++) {
        uint32_t d = set->documents[i];
        bool matches = node->kind == FT_NODE_VECTOR
            ? ft_probe_is_within(node->probe, d, node->radius, e->work)
            : ft_ranges_match(node, s, &column, d);
        if (matches)
            ft_set_append(set, d, set->scores[i] + score);
    }
    return !e->work->stop;
}

/* Most shapes are ruled out by their boxes, and are not copied. */
static bool
shape_relates(struct ft_evaluation *e, const struct ft_node *node, const struct ft_column *column,
    struct ft_span span)
{
    const enum ft_relation relation = node->relation == FT_DISJOINT ? FT_INTERSECTS
                                                                    : node->relation;
    const uint32_t offset = column->items + span.first * (uint32_t)sizeof(double);
    const struct ft_arena mark = e->work->scratch;
    struct ft_shape shape = {.count = (span.end - span.first) / 2};
    struct ft_box box;
    bool relates = false;
    ft_segment_copy(e->segment, offset, sizeof box, &box);
    if (ft_geometry_may_relate(node->geometry, relation, box) &&
        (shape.pairs = ft_scratch(e->work, shape.count, sizeof *shape.pairs))) {
        ft_segment_copy(e->segment, offset, shape.count * sizeof *shape.pairs, shape.pairs);
        relates = ft_geometry_relates(node->geometry, relation, shape, e->work);
        ft_scratch_release(e->work, mark);
    }
    return relates != (node->relation == FT_DISJOINT);
}

static bool
filter_by_shape(
    struct ft_evaluation *e, const struct ft_node *node, double weight, struct ft_set *set)
{
    const struct ft_column column = ft_segment_column(e->segment, node->field);
    const double score = weight * ft_score_filter(&e->scoring);
    const uint32_t count = set->count;
    set->count = 0;
    for (uint32_t i = 0; i < count && !e->work->stop && ft_step(e->work, 8); i++) {
        const uint32_t d = set->documents[i];
        const struct ft_span span = ft_column_span(e->segment, &column, d);
        if (span.first < span.end && ft_view_sees(e->view, e->segment, d) &&
            shape_relates(e, node, &column, span))
            ft_set_append(set, d, set->scores[i] + score);
    }
    return !e->work->stop;
}

/* For ranges, places and keys, which do not come in the order of documents. */
static bool
produce_marked(
    struct ft_evaluation *e, const struct ft_node *node, double weight, struct ft_set *set)
{
    uint64_t *bitmap = ft_bitmap_create(e->segment->head.documents, e->work);
    if (!bitmap)
        return false;
    if (node->kind == FT_NODE_KEYS) {
        for (struct ft_args keys = node->keys; ft_args_left(&keys) && ft_step(e->work, 16);) {
            uint32_t document = ft_segment_find(e->segment, ft_args_next(&keys));
            if (document != FT_NO_DOCUMENT)
                ft_bitmap_set(bitmap, document);
        }
    } else {
        ft_ranges_scan(node, e->segment, bitmap, e->work);
    }
    double score = node->kind == FT_NODE_KEYS ? 0 : weight * ft_score_filter(&e->scoring);
    ft_set_from_bitmap(set, bitmap, e->segment->head.documents, score);
    return !e->work->stop;
}

static bool
filter_by_keys(struct ft_evaluation *e, const struct ft_node *node, struct ft_set *set)
{
    struct ft_set found;
    if (!ft_evaluate_produce(e, node, 0, &found))
        return false;
    ft_set_intersect(set, &found);
    return true;
}

static bool
score_all(struct ft_evaluation *e, double weight, struct ft_set *set)
{
    double factor = weight * ft_score_all(&e->scoring);
    for (uint32_t i = 0; factor != 0 && i < set->count && ft_step(e->work, 1); i++)
        set->scores[i] += ft_score_posting(&e->scoring, factor, e->segment, set->documents[i], 1);
    return !e->work->stop;
}

/* For NOT and OPTIONAL. */
static bool
apply_child(struct ft_evaluation *e, const struct ft_node *node, double weight, struct ft_set *set)
{
    bool negates = node->kind == FT_NODE_NOT;
    struct ft_set found;
    if (!negates && weight == 0)
        return true;
    if (!ft_set_copy(&found, set, e->work) ||
        !ft_evaluate_filter(e, node->children[0], negates ? 0 : weight, &found))
        return false;
    (negates ? ft_set_subtract : ft_set_add_scores)(set, &found);
    return true;
}

/* ---- any node ---- */

static bool
filter_by_kind(
    struct ft_evaluation *e, const struct ft_node *node, double weight, struct ft_set *set)
{
    switch (node->kind) {
    case FT_NODE_ALL:
        return score_all(e, weight, set);
    case FT_NODE_RANGE:
    case FT_NODE_GEO:
    case FT_NODE_VECTOR:
        return filter_by_column(e, node, weight, set);
    case FT_NODE_SHAPE:
        return filter_by_shape(e, node, weight, set);
    case FT_NODE_KEYS:
        return filter_by_keys(e, node, set);
    case FT_NODE_AND:
        return intersect_children(e, node, false, weight, set);
    case FT_NODE_NOT:
    case FT_NODE_OPTIONAL:
        return apply_child(e, node, weight, set);
    default:
        return filter_by_union(e, node, weight, set);
    }
}

typedef bool evaluate_fn(
    struct ft_evaluation *e, const struct ft_node *node, double weight, struct ft_set *set);

static bool
evaluate_node(struct ft_evaluation *e, evaluate_fn *evaluate, const struct ft_node *node,
    double weight, struct ft_set *set)
{
    struct ft_cost *costs = e->query->costs;
    const int64_t began_ns = costs ? clock_ns() : 0;
    const struct ft_arena mark = e->work->scratch;
    const bool done = ft_step(e->work, 8) && evaluate(e, node, weight * node->weight, set);
    ft_scratch_release(e->work, mark);
    if (costs) {
        costs[node->number].time_ns += clock_ns() - began_ns;
        costs[node->number].documents += set->count;
    }
    return done;
}

bool
ft_evaluate_filter(
    struct ft_evaluation *e, const struct ft_node *node, double weight, struct ft_set *set)
{
    if (!bound_of(e, node) || !set->count) {
        set->count = 0;
        return true;
    }
    return evaluate_node(e, filter_by_kind, node, weight, set);
}

static bool
produce_by_kind(
    struct ft_evaluation *e, const struct ft_node *node, double weight, struct ft_set *set)
{
    if (ft_node_has_terms(node) || node->kind == FT_NODE_OR)
        return produce_union(e, node, weight, set);
    if (node->kind == FT_NODE_AND)
        return intersect_children(e, node, true, weight, set);
    if (node->kind == FT_NODE_RANGE || node->kind == FT_NODE_GEO || node->kind == FT_NODE_KEYS)
        return produce_marked(e, node, weight, set);
    for (uint32_t document = 0; document < e->segment->head.documents; document++)
        ft_set_append(set, document, 0);
    return ft_step(e->work, set->count / 2) && filter_by_kind(e, node, weight, set);
}

static bool
produce_into(struct ft_evaluation *e, const struct ft_node *node, double weight, struct ft_set *set)
{
    xassert(bound_of(e, node) <= set->room);
    set->count = 0;
    if (!bound_of(e, node))
        return true;
    return evaluate_node(e, produce_by_kind, node, weight, set);
}

bool
ft_evaluate_produce(
    struct ft_evaluation *e, const struct ft_node *node, double weight, struct ft_set *set)
{
    return ft_set_create(set, bound_of(e, node), e->work) && produce_into(e, node, weight, set);
}
