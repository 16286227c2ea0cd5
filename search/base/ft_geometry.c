/* ft_geometry.c - the calls of GEOS, and the bound on their time (see ft_geometry.h). */
#include "search/base/ft_geometry.h"

#define GEOS_USE_ONLY_R_API
#include <geos_c.h>
#include <stdio.h>

#include "lib/base/xassert.h"
#include "search/base/ft_edges.h"

#define STEPS_A_CALL 256u
#define STEPS_A_POINT 32u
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
        return ft_boxes_overlap(box, own);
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
    return ft_edges_count_pairs(shape, query, query ? RELATE_STEPS_MAX : CHECK_STEPS_MAX, w);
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

/* Counts the edges that a ray from the point crosses. GEOS would first index all edges. */
static bool
polygon_has_point(struct ft_shape shape, struct ft_point p, bool with_border, struct ft_work *w)
{
    bool is_inside = false;
    for (struct ft_ring ring = {0}; ft_shape_next_ring(shape, &ring);) {
        for (uint32_t i = 1; i < ring.count; i++) {
            const struct ft_point a = ring.points[i - 1], b = ring.points[i];
            const struct ft_box edge = ft_box_extend((struct ft_box){a, a}, b);
            if (p.y < edge.low.y || p.y > edge.high.y)
                continue;
            const int side = GEOSOrientationIndex_r(geos, a.x, a.y, b.x, b.y, p.x, p.y);
            if (side == GEOS_FAILED)
                return fail_as_geos(w);
            if (side == 0 && edge.low.x <= p.x && p.x <= edge.high.x)
                return with_border;
            is_inside ^= (a.y > p.y) != (b.y > p.y) && (side > 0) == (b.y > a.y);
        }
    }
    return is_inside;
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
    if (is_point(query->shape) && !is_point(shape))
        return ft_step(w, 2 * (uint64_t)shape.count) &&
            polygon_has_point(shape, *query->shape.pairs, relation == FT_INTERSECTS, w);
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
