/* ft_proximity.h - where the words of a node's children stand: phrases, slop, and their distance.
 *
 * A child stands at the positions of all its words that a document matches. Children without
 * positions, as tags and ranges, do not count.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_PROXIMITY_H
#define KVSTASH_SEARCH_QUERY_FT_PROXIMITY_H

#include "search/query/ft_evaluate.h"

/* Of documents that match all children of an AND, keeps those that also obey its slop and order. */
bool ft_proximity_filter(struct ft_evaluation *e, const struct ft_node *node, struct ft_set *set);
/* Divides the scores of documents that match the node by the distance of its children: the root of
 * the sum of the squares of the least gaps between neighbours, rounded down. */
bool ft_proximity_penalize(struct ft_evaluation *e, const struct ft_node *node, struct ft_set *set);

#endif
