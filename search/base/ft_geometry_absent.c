/* ft_geometry_absent.c - ft_geometry.h in a build without GEOS.
 *
 * A stored index with shapes keeps its documents, so that queries of its other fields find them.
 * A query with a shape fails.
 */
#include "lib/base/built.h"
#include "search/base/ft_geometry.h"

bool
ft_geometry_check(struct ft_shape shape, struct ft_work *w)
{
    return ft_step(w, shape.count);
}

struct ft_geometry *
ft_geometry_create(struct ft_text wkt, bool spherical, struct ft_work *w)
{
    (void)wkt, (void)spherical;
    ft_fail(w, BUILT_WITHOUT_GEOS);
    return NULL;
}

bool
ft_geometry_may_relate(
    const struct ft_geometry *query, enum ft_relation relation, struct ft_box box)
{
    (void)query, (void)relation, (void)box;
    return true;
}

bool
ft_geometry_relates(const struct ft_geometry *query, enum ft_relation relation,
    struct ft_shape shape, struct ft_work *w)
{
    (void)query, (void)relation, (void)shape;
    return ft_fail(w, BUILT_WITHOUT_GEOS);
}
