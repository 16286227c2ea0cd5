/* ft_ranges.h - which documents of a segment have a number in a range, or a place in a circle.
 *
 * Both kinds of node look into a column of doubles and its order. A circle is some ranges of
 * cells, and a test of each place in them.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_RANGES_H
#define KVSTASH_SEARCH_QUERY_FT_RANGES_H

#include "search/query/ft_query.h"

/* Counts the items in the node's ranges, which are not fewer than the documents that match. With a
 * bitmap it also marks these documents. */
uint64_t ft_ranges_scan(
    const struct ft_node *node, const struct ft_segment *s, uint64_t *bitmap, struct ft_work *w);
bool ft_ranges_match(const struct ft_node *node, const struct ft_segment *s,
    const struct ft_column *column, uint32_t document);

#endif
