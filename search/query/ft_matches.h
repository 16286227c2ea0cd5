/* ft_matches.h - runs a query over all segments of a view. */
#ifndef KVSTASH_SEARCH_QUERY_FT_MATCHES_H
#define KVSTASH_SEARCH_QUERY_FT_MATCHES_H

#include "search/base/ft_value.h"
#include "search/query/ft_query.h"
#include "search/query/ft_view.h"

struct ft_match {
    uint32_t segment, document;
    uint64_t stamp;
    double score;       /* 0 unless scores were asked for */
    double distance;    /* with KNN */
    struct ft_text key; /* only in a cluster; it may lie in the segment */
};

/* False: the work has stopped. It must keep no scratch memory. */
typedef bool ft_match_fn(void *arg, const struct ft_match *match);

/* The last row that a caller keeps, which it updates in its visits. Most matches that come behind
 * this row are then only counted. */
struct ft_cutoff {
    bool is_set;
    const struct ft_field *field; /* rows are sorted by this NUMERIC; NULL: by falling scores */
    bool descending;              /* of that field, and then of the stamps */
    double value;                 /* the row's number, or its score */
    uint64_t stamp;
    uint64_t passed_over;
};

/* Visits the living documents that match, in no order; with KNN the k nearest, in their order. */
bool ft_matches_each(const struct ft_query *q, const struct ft_view *v, bool with_scores,
    ft_match_fn *visit, void *arg, struct ft_work *w);
/* The same for a caller that keeps only the first rows. */
bool ft_matches_best(const struct ft_query *q, const struct ft_view *v, bool with_scores,
    struct ft_cutoff *cutoff, ft_match_fn *visit, void *arg, struct ft_work *w);
/* Sets the match's key if the view is a shard's. */
static inline bool
ft_match_name(const struct ft_view *v, struct ft_match *m, struct ft_work *w)
{
    return !v->shard || ft_segment_key(&v->segments[m->segment], m->document, &m->key, w);
}

/* The score of a shard's match, given the highest one of all shards. */
double ft_match_normalized(const struct ft_query *q, const struct ft_match *m, double highest);
/* For ft_sort, of items that begin with a match: the nearer first, then as the next function. */
int ft_match_compare_distance(const void *a, const void *b, void *arg);
/* The older write first, in a cluster the lower key; 0 only for the same document. */
int ft_match_compare_age(const struct ft_match *a, const struct ft_match *b);

/* Does the view see the document: not dead, not hidden, and not expired? */
bool ft_view_sees(const struct ft_view *v, const struct ft_segment *s, uint32_t document);

#endif
