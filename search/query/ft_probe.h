/* ft_probe.h - the vector of a query, and its distance from the vectors of a document. */
#ifndef KVSTASH_SEARCH_QUERY_FT_PROBE_H
#define KVSTASH_SEARCH_QUERY_FT_PROBE_H

#include "search/index/ft_format.h"

struct ft_probe;

/* From the bytes of a parameter; in the work's memory. */
struct ft_probe *ft_probe_create(
    const struct ft_vector_format *format, struct ft_text blob, struct ft_work *w);
/* The exact distance of the document's nearest vector. NaN: it has none within `limit`. Counts its
 * steps; the caller sees by its own next ft_step whether the work has stopped. */
double ft_probe_distance(struct ft_probe *probe, const struct ft_segment *s,
    const struct ft_column *column, uint32_t document, double limit, struct ft_work *w);

#endif
