/* ft_proximity.c - phrases, slop, and the distance of words (see ft_proximity.h).
 *
 * A place is document << 32 | position. The places of each child are gathered and sorted for the
 * whole set; then one pass goes through the documents.
 */
#include "search/query/ft_proximity.h"

#include <math.h>

struct places {
    uint64_t *at, *end;
};

/* The places of all children, and those of the current document. */
struct layout {
    struct buf all;
    struct places *children;
    struct places *current; /* of the children that have some in this document */
    uint32_t child_count, current_count;
};

static bool
gather_term(
    struct ft_evaluation *e, const struct ft_term *term, const struct ft_set *set, struct buf *to)
{
    struct ft_postings p;
    ft_postings_open(&p, e->segment, term->lists[e->segment_number], 0);
    for (uint32_t i = 0; i < set->count && p.document != FT_NO_DOCUMENT && ft_step(e->work, 2);
         i++) {
        ft_postings_seek(&p, set->documents[i]);
        if (p.document != set->documents[i] || !ft_term_accepts(term, &p, p.at))
            continue;
        uint32_t len = ft_postings_positions(&p), end = ft_stream_offset(&p.positions) + len;
        if (to->len > e->work->memory_max)
            return ft_fail(e->work, "The words of a phrase are too frequent: narrow the query");
        if (!buf_reserve(to, len * sizeof(uint64_t)))
            return ft_fail_memory(e->work);
        uint64_t place = (uint64_t)p.document << 32;
        for (; ft_stream_offset(&p.positions) < end; to->len += sizeof place) {
            place += ft_stream_varint(&p.positions);
            memcpy(to->data + to->len, &place, sizeof place);
        }
        ft_step(e->work, len);
    }
    return !e->work->stop;
}

/* `matched`: all documents of the set are known to match the node. */
static bool
gather_node(struct ft_evaluation *e, const struct ft_node *node, const struct ft_set *set,
    bool matched, struct buf *to)
{
    const struct ft_lookup *lookup = &e->lookups[node->number];
    for (uint32_t i = 0; node->kind == FT_NODE_WORD && i < lookup->count; i++)
        if (!gather_term(e, &lookup->terms[i], set, to))
            return false;
    if (!node->child_count || node->kind == FT_NODE_NOT)
        return true;
    struct ft_arena mark = e->work->scratch;
    struct ft_set subset = *set;
    bool is_and = node->kind == FT_NODE_AND;
    bool done = matched || !is_and ||
        (ft_set_copy(&subset, set, e->work) && ft_evaluate_filter(e, node, 0, &subset));
    for (uint32_t i = 0; done && i < node->child_count; i++)
        done = gather_node(e, node->children[i], &subset, is_and, to);
    ft_scratch_release(e->work, mark);
    return done;
}

static int
compare_places(const void *a, const void *b, void *arg)
{
    (void)arg;
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

static bool
sort_places(struct places p, struct ft_work *w)
{
    for (const uint64_t *at = p.at; p.end - at > 1; at++)
        if (at[0] > at[1])
            return ft_sort(w, p.at, (size_t)(p.end - p.at), sizeof *at, compare_places, NULL);
    return true;
}

/* The caller destroys l->all, also after a failure. */
static bool
layout_gather(
    struct layout *l, struct ft_evaluation *e, const struct ft_node *node, const struct ft_set *set)
{
    uint32_t n = node->child_count;
    *l = (struct layout){.children = ft_scratch(e->work, n, sizeof *l->children),
        .current = ft_scratch(e->work, n, sizeof *l->current),
        .child_count = n};
    size_t *ends = ft_scratch(e->work, n, sizeof *ends);
    if (!l->children || !l->current || !ends || !buf_reserve(&l->all, sizeof(uint64_t)))
        return ft_fail_memory(e->work);
    for (uint32_t i = 0; i < n; i++) {
        if (!gather_node(e, node->children[i], set, node->kind == FT_NODE_AND, &l->all))
            return false;
        ends[i] = l->all.len / sizeof(uint64_t);
    }
    uint64_t *all = (void *)l->all.data;
    for (uint32_t i = 0; i < n; i++) {
        l->children[i] = (struct places){all + (i ? ends[i - 1] : 0), all + ends[i]};
        if (!sort_places(l->children[i], e->work))
            return false;
    }
    return true;
}

/* Moves to the next document of the set. Returns a bound for the steps that judging it takes. */
static uint64_t
layout_enter(struct layout *l, uint32_t document)
{
    uint64_t places = 0;
    l->current_count = 0;
    for (uint32_t i = 0; i < l->child_count; i++) {
        struct places *child = &l->children[i], own = {child->at, child->at};
        while (own.end < child->end && *own.end >> 32 == document)
            own.end++;
        child->at = own.end;
        places += (uint64_t)(own.end - own.at);
        if (own.at < own.end)
            l->current[l->current_count++] = own;
    }
    return l->child_count + places;
}

static bool
near_in_order(struct places *p, uint32_t n, uint64_t slop, struct ft_work *w)
{
    for (; p[0].at < p[0].end && ft_step(w, n); p[0].at++) {
        for (uint32_t i = 1; i < n; i++) {
            while (p[i].at < p[i].end && *p[i].at <= *p[i - 1].at)
                p[i].at++;
            if (p[i].at == p[i].end)
                return false;
        }
        if (*p[n - 1].at - *p[0].at <= slop + n - 1)
            return true;
    }
    return false;
}

static bool
near_in_any_order(struct places *p, uint32_t n, uint64_t slop, struct ft_work *w)
{
    while (ft_step(w, n)) {
        struct places *first = p, *last = p;
        for (uint32_t i = 1; i < n; i++) {
            first = *p[i].at < *first->at ? &p[i] : first;
            last = *p[i].at > *last->at ? &p[i] : last;
        }
        if (*last->at - *first->at <= slop + n - 1)
            return true;
        if (++first->at == first->end)
            break;
    }
    return false;
}

bool
ft_proximity_filter(struct ft_evaluation *e, const struct ft_node *node, struct ft_set *set)
{
    struct layout l = {0};
    uint32_t count = set->count;
    if (count && layout_gather(&l, e, node, set)) {
        set->count = 0;
        for (uint32_t i = 0; i < count && ft_step(e->work, layout_enter(&l, set->documents[i]));
             i++)
            if (l.current_count < 2 ||
                (node->in_order ? near_in_order : near_in_any_order)(
                    l.current, l.current_count, (uint64_t)node->slop, e->work))
                ft_set_append(set, set->documents[i], set->scores[i]);
    }
    buf_destroy(&l.all);
    return !e->work->stop;
}

static double
least_gap(struct places a, struct places b)
{
    uint64_t least = UINT64_MAX;
    while (a.at < a.end && b.at < b.end) {
        uint64_t gap = *a.at < *b.at ? *b.at - *a.at : *a.at - *b.at;
        least = gap < least ? gap : least;
        (*a.at < *b.at ? &a : &b)->at++;
    }
    return (double)least;
}

bool
ft_proximity_penalize(struct ft_evaluation *e, const struct ft_node *node, struct ft_set *set)
{
    struct layout l = {0};
    if (node->child_count > 1 && set->count && layout_gather(&l, e, node, set)) {
        for (uint32_t i = 0;
             i < set->count && ft_step(e->work, layout_enter(&l, set->documents[i])); i++) {
            double squares = 0;
            for (uint32_t k = 1; k < l.current_count; k++)
                squares += pow(least_gap(l.current[k - 1], l.current[k]), 2);
            if (squares > 0)
                set->scores[i] /= floor(sqrt(squares));
            else if (node->kind == FT_NODE_AND)
                set->scores[i] /= node->child_count - 1;
        }
    }
    buf_destroy(&l.all);
    return !e->work->stop;
}
