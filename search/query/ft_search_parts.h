/* ft_search_parts.h - FT.SEARCH and FT.TAGVALS over the shards of a cluster.
 *
 * Each shard sends its first offset + limit rows with their content. With KNN it sends its k
 * nearest, because only the coordinator knows which of them remain to be sorted and cut.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_SEARCH_PARTS_H
#define KVSTASH_SEARCH_QUERY_FT_SEARCH_PARTS_H

#include "lib/base/pack.h"
#include "search/query/ft_search.h"

/* Changes the client's request into the one that a shard runs. */
void ft_search_parts_widen(struct ft_request *r);
/* Packs that request's result. The view is still open, and has a shard. */
bool ft_search_parts_pack(const struct ft_request *r, const struct ft_view *view,
    const struct ft_result *result, struct buf *out, struct ft_work *w);
/* The result of the client's request. It points into the parts. */
bool ft_search_parts_merge(const struct ft_request *r, struct unpack *parts, size_t n,
    struct ft_result *result, struct ft_work *w);

/* The sorted union of parts that consist of texts. */
bool ft_search_parts_unite(
    struct unpack *parts, size_t n, struct ft_text **texts, size_t *count, struct ft_work *w);

#endif
