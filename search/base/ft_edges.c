/* ft_edges.c - joins a tree of boxes with itself (see ft_edges.h). */
#include "search/base/ft_edges.h"

#include <string.h>

#define STEPS_A_PAIR 16u

/* Node i has the children 2i and 2i + 1. The nodes from `edges` on are the leaves. */
struct edge_tree {
    struct ft_box *boxes;
    size_t edges;
    uint64_t search_steps, pair_steps, steps_max;
    struct ft_work *work;
};

/* Writes the boxes of the edges, with `near` only of those that overlap it. Returns how many. */
static size_t
list_edges(struct ft_shape shape, const struct ft_shape *near, struct ft_box *edges)
{
    size_t count = 0;
    for (struct ft_ring ring = {0}; ft_shape_next_ring(shape, &ring);) {
        for (const struct ft_point *p = ring.points + 1; p < ring.points + ring.count; p++) {
            edges[count] = ft_box_extend((struct ft_box){*p, *p}, p[-1]);
            count += !near || ft_boxes_overlap(edges[count], ft_shape_box(*near));
        }
    }
    return count;
}

/* The larger of two nodes is split first; a leaf cannot be split. */
static double
split_priority(const struct edge_tree *t, size_t node)
{
    const struct ft_box *b = &t->boxes[node];
    return node >= t->edges ? -1 : (b->high.x - b->low.x) + (b->high.y - b->low.y);
}

/* Each call descends in one node, so the depth is at most twice the tree's height: 40. */
static bool
join_nodes(struct edge_tree *t, size_t a, size_t b)
{
    if (++t->search_steps > t->steps_max || t->pair_steps > t->steps_max)
        return ft_fail(t->work, "Too many edges of polygons lie side by side; simplify the shape");
    if (!ft_boxes_overlap(t->boxes[a], t->boxes[b]))
        return ft_step(t->work, 2);
    if (a >= t->edges && b >= t->edges) {
        t->pair_steps += STEPS_A_PAIR;
        return ft_step(t->work, STEPS_A_PAIR);
    }
    if (split_priority(t, a) > split_priority(t, b))
        return join_nodes(t, 2 * a, b) && join_nodes(t, 2 * a + 1, b);
    return join_nodes(t, a, 2 * b) && join_nodes(t, a, 2 * b + 1);
}

bool
ft_edges_count_pairs(
    struct ft_shape shape, const struct ft_shape *other, uint64_t steps_max, struct ft_work *w)
{
    const struct ft_arena mark = w->scratch;
    const size_t points = (size_t)shape.count + (other ? other->count : 0);
    struct edge_tree t = {.steps_max = steps_max, .work = w};
    if (!(t.boxes = ft_scratch(w, 2 * points, sizeof *t.boxes)))
        return false;
    t.edges = list_edges(shape, other, t.boxes);
    t.edges += other ? list_edges(*other, &shape, t.boxes + t.edges) : 0;
    memcpy(t.boxes + t.edges, t.boxes, t.edges * sizeof *t.boxes);
    bool done = true;
    for (size_t i = t.edges; done && i-- > 1;) {
        const struct ft_box right = t.boxes[2 * i + 1];
        t.boxes[i] = ft_box_extend(ft_box_extend(t.boxes[2 * i], right.low), right.high);
        done = join_nodes(&t, 2 * i, 2 * i + 1);
    }
    ft_scratch_release(w, mark);
    return done;
}
