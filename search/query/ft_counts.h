/* ft_counts.h - the counts behind scores, summed over the shards of a cluster.
 *
 *     each shard    ft_counts_take, ft_counts_pack
 *     coordinator   ft_counts_sum, ft_counts_pack
 *     each shard    ft_counts_unpack into its struct ft_shard, then the query
 *
 * Only visible documents count, so scores do not depend on where keys lie, or on earlier moves.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_COUNTS_H
#define KVSTASH_SEARCH_QUERY_FT_COUNTS_H

#include "lib/base/pack.h"
#include "search/query/ft_query.h"
#include "search/query/ft_view.h"

struct ft_term_count {
    uint64_t id; /* that of struct ft_term */
    uint64_t documents;
};

/* Zeroed is empty. The terms lie in the work's memory; those of a sum are sorted by id. */
struct ft_counts {
    uint64_t documents, length_sum;
    struct ft_term_count *terms;
    size_t term_count;
};

/* Makes a view one of several (ft_view.shard). Equal rows then come in the order of their keys, and
 * BM25STD.NORM leaves its division to the coordinator. */
struct ft_shard {
    struct ft_counts counts; /* of all shards; empty if the query needs no scores */
    double highest_score;    /* the query sets it for BM25STD.NORM */
};

bool ft_counts_take(
    const struct ft_query *q, const struct ft_view *v, struct ft_counts *counts, struct ft_work *w);
void ft_counts_pack(struct buf *out, const struct ft_counts *counts);
/* Adds to *counts, and appends the terms. They must be the last thing in the message. */
bool ft_counts_unpack(struct unpack *in, struct ft_counts *counts, struct ft_work *w);
bool ft_counts_sum(struct unpack *parts, size_t n, struct ft_counts *sum, struct ft_work *w);
/* The documents of a term in a sum; 1 if the term is newer than the sum. */
uint64_t ft_counts_of_term(const struct ft_counts *sum, uint64_t id);

#endif
