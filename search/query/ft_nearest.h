/* ft_nearest.h - KNN: the k nearest of the documents that a query's filter lets through. */
#ifndef KVSTASH_SEARCH_QUERY_FT_NEAREST_H
#define KVSTASH_SEARCH_QUERY_FT_NEAREST_H

#include "search/query/ft_evaluate.h"
#include "search/query/ft_matches.h"

/* *matches gets them in their order, in the work's memory, with exact distances. It has k whenever
 * k pass the filter. They are the very nearest unless a graph has proposed them. */
bool ft_nearest_find(
    struct ft_evaluation *e, bool with_scores, struct ft_match **matches, size_t *count);

#endif
