/* ft_edges.h - counts the pairs of edges whose boxes overlap, which decide the time of GEOS.
 *
 * Neighbours in a ring are neighbours in the plane. So a binary tree over the edges in their order
 * is a bounding volume hierarchy, and its cost does not depend on which way a shape points.
 */
#ifndef KVSTASH_SEARCH_BASE_FT_EDGES_H
#define KVSTASH_SEARCH_BASE_FT_EDGES_H

#include "search/base/ft_shape.h"

/* Adds steps to the work for the pairs within a shape; with `other`, for those among the edges of
 * both shapes that touch the other one's box. Stops the work if the pairs, or the search for them,
 * take more than steps_max. */
bool ft_edges_count_pairs(
    struct ft_shape shape, const struct ft_shape *other, uint64_t steps_max, struct ft_work *w);

#endif
