/* ft_geometry.h - whether a shape is valid, and how two shapes lie to each other, by GEOS.
 *
 * The time of a call of GEOS grows with the pairs of edges whose boxes overlap. So ft_edges.h counts
 * these first, and too many are an error. GEOS's interrupt callback is not enough: GEOS does not
 * promise how often it calls it, and a limit by the clock would let a primary index a shape that
 * its replica leaves out.
 *
 * Source: the predicates of OGC Simple Feature Access. Process: each has one context of GEOS.
 */
#ifndef KVSTASH_SEARCH_BASE_FT_GEOMETRY_H
#define KVSTASH_SEARCH_BASE_FT_GEOMETRY_H

#include "search/base/ft_shape.h"

/* Of a document's shape to the query's. A point on a border intersects the polygon, but is not
 * within it. As in RediSearch, a point contains nothing. */
enum ft_relation { FT_CONTAINS, FT_WITHIN, FT_DISJOINT, FT_INTERSECTS };

/* The shape of a query, prepared for many comparisons. */
struct ft_geometry;

/* Stops the work with the reason if the shape is not valid. */
bool ft_geometry_check(struct ft_shape shape, struct ft_work *w);
/* Reads and checks well-known text. The result lasts until ft_work_end. */
struct ft_geometry *ft_geometry_create(struct ft_text wkt, bool spherical, struct ft_work *w);

/* Can a shape with this box have the relation, which is not FT_DISJOINT, to the query? */
bool ft_geometry_may_relate(
    const struct ft_geometry *query, enum ft_relation relation, struct ft_box box);
/* Does this valid shape have it? The shape may be moved by full turns. After false, the caller's
 * next look at the work shows whether that has stopped. */
bool ft_geometry_relates(const struct ft_geometry *query, enum ft_relation relation,
    struct ft_shape shape, struct ft_work *w);

#endif
