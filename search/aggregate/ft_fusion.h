/* ft_fusion.h - FT.HYBRID: the best rows of a text query and of a vector query, joined by key.
 *
 *     SEARCH query [SCORER name] [YIELD_SCORE_AS name]
 *     VSIM @field $vector [KNN n K k | RANGE n RADIUS r] [FILTER query] [YIELD_SCORE_AS name]
 *     [COMBINE RRF n [CONSTANT c] [WINDOW w] | LINEAR n [ALPHA a] [BETA b] [WINDOW w]]
 *     then the steps of an aggregation
 *
 * RRF adds 1 / (c + rank) of both lists. LINEAR adds a times the text's score and b times the
 * vector's similarity: 1 / (1 + distance) for L2, else 1 - distance / 2.
 *
 * Source: the documentation of Redis 8.4; Cormack, Clarke and Buettcher (2009) for RRF.
 */
#ifndef KVSTASH_SEARCH_AGGREGATE_FT_FUSION_H
#define KVSTASH_SEARCH_AGGREGATE_FT_FUSION_H

#include "search/aggregate/ft_plan.h"

/* Reads all words into an empty plan, which the caller then compiles. */
bool ft_fusion_read(struct ft_plan *plan, const struct ft_schema *schema,
    struct ft_options *options, struct ft_args *a);
/* The second query; the plan has the text's. */
const struct ft_query *ft_fusion_vector_query(const struct ft_plan *plan);
/* The rows of the first frame, the best one first. */
bool ft_fusion_run(const struct ft_plan *plan, const struct ft_view *view, struct ft_records *rows,
    struct ft_work *w);

/* The same in two steps. List 0 has the best matches of the text, list 1 those of the vector. A list
 * that is joined may have those of several shards, in any order. */
#define FT_FUSION_LISTS 2u
bool ft_fusion_find(const struct ft_plan *plan, const struct ft_view *view, unsigned list,
    struct ft_records *rows, struct ft_work *w);
bool ft_fusion_join(const struct ft_plan *plan, struct ft_records lists[FT_FUSION_LISTS],
    struct ft_records *rows, struct ft_work *w);

#endif
