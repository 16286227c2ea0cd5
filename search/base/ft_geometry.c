/* ft_geometry.c - the calls of GEOS, and the bound on their time (see ft_geometry.h). */
#include "search/base/ft_geometry.h"

#define GEOS_USE_ONLY_R_API
#include <geos_c.h>
#include <stdio.h>

#include "lib/base/xassert.h"

#define STEPS_A_CALL 256u
#define STEPS_A_POINT 32u
#define STEPS_A_PAIR 16u            /* of edges whose boxes overlap */
#define CHECK_STEPS_MAX (16u << 20) /* for the pairs of one shape; its key is locked meanwhile */
#define RELATE_STEPS_MAX (4 * (uint64_t)CHECK_STEPS_MAX)
#define UNCOUNTED_PAIRS_MAX (1u << 16)
#define GEOS_FAILED 2 /* a result of its predicates */

struct ft_geometry {
    struct ft_shape shape;
    int turns; /* other shapes are compared at so many full turns to each side */
    GEOSGeometry *plain;
    const GEOSPreparedGeometry *prepared; /* it indexes its edges when it first needs them */
};

static GEOSContextHandle_t geos;
static char geos_error[128];

/* ---- boxes ---- */

static bool
boxes_overlap(struct ft_box a, struct ft_box b)
{
    return a.low.y <= b.high.y && b.low.y <= a.high.y && a.low.x <= b.high.x && b.low.x <= a.high.x;
}

static bool
box_covers(struct ft_box a, struct ft_box b)
{
    return a.low.y <= b.low.y && b.high.y <= a.high.y && a.low.x <= b.low.x && b.high.x <= a.high.x;
}

static bool
box_relates(const struct ft_geometry *query, enum ft_relation relation, struct ft_box box, int turn)
{
    const struct ft_box own = ft_shape_box(query->shape);
    box.low.x += turn * FT_FULL_TURN;
    box.high.x += turn * FT_FULL_TURN;
    if (relation == FT_INTERSECTS)
        return boxes_overlap(box, own);
    return relation == FT_CONTAINS ? box_covers(box, own) : box_covers(own, box);
}

bool
ft_geometry_may_relate(
    const struct ft_geometry *query, enum ft_relation relation, struct ft_box box)
{
    xassert(relation != FT_DISJOINT);
    for (int turn = -query->turns; turn <= query->turns; turn++)
        if (box_relates(query, relation, box, turn))
            return true;
    return false;
}

/* ---- the cost of a call ---- */

/* Writes the boxes of the edges, with `near` only of those that overlap it. Returns how many. */
static uint32_t
list_edges(struct ft_shape shape, const struct ft_shape *near, struct ft_box *edges)
{
    uint32_t count = 0;
    for (struct ft_ring ring = {0}; ft_shape_next_ring(shape, &ring);) {
        for (const struct ft_point *p = ring.points + 1; p < ring.points + ring.count; p++) {
            edges[count] = ft_box_extend((struct ft_box){*p, *p}, p[-1]);
            count += !near || boxes_overlap(edges[count], ft_shape_box(*near));
        }
    }
    return count;
}

static int
compare_left_ends(const void *p, const void *q, void *arg)
{
    const struct ft_box *a = p, *b = q;
    (void)arg;
    return (a->low.x > b->low.x) - (a->low.x < b->low.x);
}

static bool
sweep_edges(struct ft_box *edges, uint32_t count, uint64_t steps_left, struct ft_work *w)
{
    bool done = ft_sort(w, edges, count, sizeof *edges, compare_left_ends, NULL);
    for (uint32_t i = 0; done && i < count; i++) {
        uint64_t steps = 0;
        for (uint32_t k = i + 1; k < count && edges[k].low.x <= edges[i].high.x; k++)
            steps += boxes_overlap(edges[i], edges[k]) ? STEPS_A_PAIR : 1;
        if (steps > steps_left)
            return ft_fail(w, "Too many edges of polygons lie side by side; simplify the shape");
        steps_left -= steps;
        done = ft_step(w, steps);
    }
    return done;
}

/* Counts the steps for checking a shape, or for comparing it with a query's. */
static bool
count_cost(struct ft_shape shape, const struct ft_shape *query, struct ft_work *w)
{
    const uint64_t pairs_max = (uint64_t)(shape.count - FT_SHAPE_HEAD) *
        ((query ? query : &shape)->count - FT_SHAPE_HEAD);
    const uint32_t points = shape.count + (query ? query->count : 0);
    if (!ft_step(w, STEPS_A_CALL + (uint64_t)shape.count * STEPS_A_POINT + points))
        return false;
    if (pairs_max <= UNCOUNTED_PAIRS_MAX)
        return ft_step(w, pairs_max);
    const struct ft_arena mark = w->scratch;
    struct ft_box *edges = ft_scratch(w, points, sizeof *edges);
    if (!edges)
        return false;
    uint32_t count = list_edges(shape, query, edges);
    count += query ? list_edges(*query, &shape, edges + count) : 0;
    const bool done = sweep_edges(edges, count, query ? RELATE_STEPS_MAX : CHECK_STEPS_MAX, w);
    ft_scratch_release(w, mark);
    return done;
}

/* ---- GEOS ---- */

static void
note_geos_error(const char *message, void *arg)
{
    (void)arg;
    snprintf(geos_error, sizeof geos_error, "%s", message);
}

static bool
fail_as_geos(struct ft_work *w)
{
    return strstr(geos_error, "bad_alloc") ? ft_fail_memory(w)
                                           : ft_fail(w, "GEOS failed on a shape: %s", geos_error);
}

/* Each constructor of GEOS takes over its parts. NULL: geos_error says why. */
static GEOSGeometry *
make_polygon(struct ft_shape shape)
{
    GEOSGeometry *rings[FT_SHAPE_RINGS_MAX];
    unsigned count = 0;
    for (struct ft_ring ring = {0}; ft_shape_next_ring(shape, &ring); count++) {
        xassert(count < FT_SHAPE_RINGS_MAX);
        GEOSCoordSequence *points = GEOSCoordSeq_copyFromBuffer_r(
            geos, (const double *)ring.points, ring.count, false, false);
        if (!points || !(rings[count] = GEOSGeom_createLinearRing_r(geos, points))) {
            while (count > 0)
                GEOSGeom_destroy_r(geos, rings[--count]);
            return NULL;
        }
    }
    xassert(count > 0);
    return GEOSGeom_createPolygon_r(geos, rings[0], rings + 1, count - 1);
}

static bool
is_point(struct ft_shape shape)
{
    return shape.count == FT_SHAPE_HEAD;
}

/* Makes g->shape known to GEOS. The caller closes it, also after a failure. */
static bool
geometry_open(struct ft_geometry *g, struct ft_work *w)
{
    if (!geos) {
        if (!(geos = GEOS_init_r()))
            return ft_fail_memory(w);
        GEOSContext_setErrorMessageHandler_r(geos, note_geos_error, NULL);
    }
    g->plain = is_point(g->shape)
        ? GEOSGeom_createPointFromXY_r(geos, g->shape.pairs->x, g->shape.pairs->y)
        : make_polygon(g->shape);
    g->prepared = g->plain ? GEOSPrepare_r(geos, g->plain) : NULL;
    return g->prepared || fail_as_geos(w);
}

static void
geometry_close(void *geometry)
{
    const struct ft_geometry *g = geometry;
    if (g->prepared)
        GEOSPreparedGeom_destroy_r(geos, g->prepared);
    if (g->plain)
        GEOSGeom_destroy_r(geos, g->plain);
}

static bool
fail_as_invalid(const struct ft_geometry *g, struct ft_work *w)
{
    char *reason = GEOSisValidReason_r(geos, g->plain);
    if (!reason)
        return fail_as_geos(w);
    ft_fail(w, "Invalid shape: %s", reason);
    GEOSFree_r(geos, reason);
    return false;
}

bool
ft_geometry_check(struct ft_shape shape, struct ft_work *w)
{
    struct ft_geometry g = {.shape = shape};
    if (is_point(shape))
        return true;
    bool is_valid = count_cost(shape, NULL, w) && geometry_open(&g, w);
    if (is_valid) {
        const char result = GEOSisValid_r(geos, g.plain);
        is_valid = result == GEOS_FAILED ? fail_as_geos(w) : result || fail_as_invalid(&g, w);
    }
    geometry_close(&g);
    return is_valid;
}

struct ft_geometry *
ft_geometry_create(struct ft_text wkt, bool spherical, struct ft_work *w)
{
    struct ft_geometry *g = ft_alloc(w, 1, sizeof *g);
    if (!g || !ft_shape_read(&g->shape, wkt, spherical, w) || !ft_geometry_check(g->shape, w))
        return NULL;
    g->turns = spherical ? 1 : 0;
    return ft_defer(w, geometry_close, g) && geometry_open(g, w) ? g : NULL;
}

/* GEOSPreparedWithin would store every crossing of two edges; GEOSPreparedContains stores none. */
static bool
relates_in_plane(const struct ft_geometry *query, enum ft_relation relation, struct ft_shape shape,
    struct ft_work *w)
{
    struct ft_geometry own = {.shape = shape};
    const struct ft_geometry *outer = relation == FT_CONTAINS ? &own : query;
    const struct ft_geometry *inner = relation == FT_CONTAINS ? query : &own;
    char result = 0;
    if (relation != FT_INTERSECTS && is_point(outer->shape))
        return false;
    if (count_cost(shape, &query->shape, w) && geometry_open(&own, w))
        result = (relation == FT_INTERSECTS ? GEOSPreparedIntersects_r : GEOSPreparedContains_r)(
            geos, outer->prepared, inner->plain);
    geometry_close(&own);
    return result == GEOS_FAILED ? fail_as_geos(w) : result != 0;
}

bool
ft_geometry_relates(const struct ft_geometry *query, enum ft_relation relation,
    struct ft_shape shape, struct ft_work *w)
{
    const struct ft_box box = ft_shape_box(shape);
    xassert(relation != FT_DISJOINT);
    for (int turn = -query->turns, moved = 0; turn <= query->turns && !w->stop; turn++) {
        if (!box_relates(query, relation, box, turn))
            continue;
        ft_shape_move(shape, (turn - moved) * FT_FULL_TURN);
        moved = turn;
        if (relates_in_plane(query, relation, shape, w))
            return true;
    }
    return false;
}
