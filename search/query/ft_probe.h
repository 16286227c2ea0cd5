/* ft_probe.h - the vector of a query, and its distance from the vectors of a document.
 *
 * A document's distance is that of its nearest vector. Of long vectors a segment has only codes,
 * which bound the distance. The exact one comes from the key; if that has other vectors by now, the
 * view is outdated (ft_view.h).
 *
 * These functions count their steps; the caller's next ft_step shows whether the work has stopped.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_PROBE_H
#define KVSTASH_SEARCH_QUERY_FT_PROBE_H

#include "search/index/ft_format.h"
#include "search/index/ft_vector.h"
#include "search/query/ft_view.h"

struct ft_probe;

/* From the bytes of a parameter; in the work's memory. */
struct ft_probe *ft_probe_create(
    const struct ft_field *field, struct ft_text blob, struct ft_work *w);
const double *ft_probe_numbers(const struct ft_probe *probe);
/* Names the segment of the view whose documents the following calls mean. */
void ft_probe_enter(struct ft_probe *probe, const struct ft_view *v, const struct ft_segment *s);

/* Has the processor fetch what ft_probe_bounds will read. */
void ft_probe_prefetch(const struct ft_probe *probe, uint32_t document);
/* Reads no key. Both are NaN if the document has no vector. */
struct ft_bounds ft_probe_bounds(struct ft_probe *probe, uint32_t document, struct ft_work *w);
/* Exact; the view sees the document. NaN: it has no vector within `limit`. */
double ft_probe_distance(
    struct ft_probe *probe, uint32_t document, double limit, struct ft_work *w);
/* False also for a document that the view does not see. */
bool ft_probe_is_within(
    struct ft_probe *probe, uint32_t document, double radius, struct ft_work *w);

#endif
