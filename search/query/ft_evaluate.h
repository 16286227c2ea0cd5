/* ft_evaluate.h - finds the documents of one segment that match a query, one clause at a time.
 *
 * Each node can do two things. It can produce the set of its documents, and it can filter a set
 * that another one has produced, which skips blocks of postings or looks into a column. An
 * intersection lets its rarest clause produce, and the others filter. Both add the node's scores,
 * times a weight; with the weight 0 no score is computed.
 *
 * Dead documents match like others; the caller drops them. The functions call each other as deep
 * as the tree is, which the parser has bounded.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_EVALUATE_H
#define KVSTASH_SEARCH_QUERY_FT_EVALUATE_H

#include "search/query/ft_lookup.h"
#include "search/query/ft_score.h"
#include "search/query/ft_set.h"

struct ft_evaluation {
    const struct ft_query *query;
    const struct ft_view *view;
    const struct ft_lookup *lookups;
    struct ft_scoring scoring;
    const struct ft_segment *segment;
    uint32_t segment_number;
    uint32_t *bounds; /* by node: it matches at most so many documents of this segment */
    struct ft_work *work;
};

/* Computes the bounds, once the segment is set. */
bool ft_evaluate_bounds(struct ft_evaluation *e);
/* Creates the set in scratch memory. */
bool ft_evaluate_produce(
    struct ft_evaluation *e, const struct ft_node *node, double weight, struct ft_set *set);
bool ft_evaluate_filter(
    struct ft_evaluation *e, const struct ft_node *node, double weight, struct ft_set *set);

#endif
