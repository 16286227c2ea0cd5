/* ft_aggregate_parts.h - FT.AGGREGATE and FT.HYBRID over the shards of a cluster.
 *
 * A shard sends rows with the values that the plan needs, and the coordinator runs the steps. To
 * send less, a shard runs the leading APPLY and FILTER steps itself, and begins the next one if it
 * is a SORTBY, a LIMIT, or a GROUPBY whose reducers can be combined. It cannot with KNN,
 * BM25STD.NORM or FT.HYBRID, whose rows and scores depend on the other shards.
 */
#ifndef KVSTASH_SEARCH_AGGREGATE_FT_AGGREGATE_PARTS_H
#define KVSTASH_SEARCH_AGGREGATE_FT_AGGREGATE_PARTS_H

#include "lib/base/pack.h"
#include "search/aggregate/ft_aggregate.h"

/* Do the shards need the counts of a->request.query (ft_counts.h)? */
bool ft_aggregate_parts_need_scores(const struct ft_aggregate *a);
/* Runs a shard's share of the plan. The view has a shard. */
bool ft_aggregate_parts_pack(
    const struct ft_aggregate *a, const struct ft_view *view, struct buf *out, struct ft_work *w);
bool ft_aggregate_parts_merge(const struct ft_aggregate *a, struct unpack *parts, size_t n,
    struct ft_table *table, struct ft_work *w);

#endif
