/* ft_shape.h - the points and polygons of GEOSHAPE fields, read from well-known text (WKT).
 *
 * A shape is an array of pairs of doubles, which segments store as it is:
 *
 *     lowest x and y | highest x and y | for each ring: (its points, 0), then these points
 *
 * A point has only the first two pairs. Rings are closed, and the outer one comes first.
 *
 * All shapes lie in a plane, because GEOS knows no sphere. A spherical one is drawn by longitude
 * and latitude, with enough added points that its edges follow great circles. Where it crosses the
 * antimeridian its longitudes go beyond 180, so it must also be compared a full turn to each side.
 *
 * GEOS's own reader is not used: it recurses as deep as the text is nested, counts no steps, and
 * accepts other texts in each version. Source of the syntax: OGC Simple Feature Access, part 1.
 */
#ifndef KVSTASH_SEARCH_BASE_FT_SHAPE_H
#define KVSTASH_SEARCH_BASE_FT_SHAPE_H

#include "search/base/ft_work.h"

#define FT_SHAPE_POINTS_MAX 65536u
#define FT_SHAPE_ARC_POINTS_MAX (4 * FT_SHAPE_POINTS_MAX) /* on a sphere, with the added ones */
#define FT_SHAPE_RINGS_MAX 256u
#define FT_SHAPE_HEAD 2u /* pairs before the first ring */
#define FT_FULL_TURN 360.0

struct ft_point {
    double x, y;
};

struct ft_box {
    struct ft_point low, high;
};

struct ft_shape {
    struct ft_point *pairs;
    uint32_t count;
};

struct ft_ring {
    struct ft_point *points;
    uint32_t count;
};

/* Reads a POINT or POLYGON into the work's memory. Whether a polygon's rings make a valid area is
 * left to ft_geometry_check. */
bool ft_shape_read(struct ft_shape *shape, struct ft_text wkt, bool spherical, struct ft_work *w);
/* Moves *ring, which starts zeroed, to the next ring. False: there is none. */
bool ft_shape_next_ring(struct ft_shape shape, struct ft_ring *ring);
/* Adds to every x. For a spherical shape, full turns cause no rounding. */
void ft_shape_move(struct ft_shape shape, double by);

static inline struct ft_box
ft_shape_box(struct ft_shape shape)
{
    return (struct ft_box){shape.pairs[0], shape.pairs[1]};
}

static inline bool
ft_boxes_overlap(struct ft_box a, struct ft_box b)
{
    return a.low.y <= b.high.y && b.low.y <= a.high.y && a.low.x <= b.high.x && b.low.x <= a.high.x;
}

/* The smallest box around a box and a point. */
static inline struct ft_box
ft_box_extend(struct ft_box b, struct ft_point p)
{
    return (struct ft_box){{p.x < b.low.x ? p.x : b.low.x, p.y < b.low.y ? p.y : b.low.y},
        {p.x > b.high.x ? p.x : b.high.x, p.y > b.high.y ? p.y : b.high.y}};
}

#endif
