/* ft_search.h - runs a request on a view, and gives the rows of FT.SEARCH.
 *
 *     ft_request_read(&request, schema, words, n, dialect, w);
 *     ft_search_run(&request, &view, &result, w);                   without locks
 *     for each hit, under its key's lock, unless request.no_content:
 *         ft_search_content(&request, hit, &source, &pairs, &count, w);
 *
 * Results lie in the work's memory: they stay good when the view's segments are gone. A request
 * may be run again, also on another view of the same schema.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_SEARCH_H
#define KVSTASH_SEARCH_QUERY_FT_SEARCH_H

#include "search/query/ft_matches.h"
#include "search/query/ft_request.h"
#include "search/query/ft_view.h"

/* The values that decide a row's place. Its texts may lie in a segment. */
struct ft_rank {
    struct ft_match match;
    struct ft_value sort_value;
};

struct ft_hit {
    struct ft_rank rank;
    struct ft_text key;
    double score;
    const double *distances; /* one for each that the query yields; NaN: this hit has none */
    struct ft_text sort_key; /* WITHSORTKEYS: "#number" or "$text"; absent: the reply has nil */
    struct ft_pair *pairs;   /* for the caller to set, from ft_search_content */
    size_t pair_count;
};

struct ft_result {
    uint64_t total;      /* of all matches; with KNN at most k */
    struct ft_hit *hits; /* those that LIMIT asks for, in the order of the reply */
    size_t count;
};

/* Below 0: a comes first. */
int ft_rank_compare(const struct ft_request *r, const struct ft_rank *a, const struct ft_rank *b);
/* Do scores show in the reply, or decide its order? */
bool ft_search_needs_scores(const struct ft_request *r);

bool ft_search_run(const struct ft_request *r, const struct ft_view *view, struct ft_result *result,
    struct ft_work *w);

/* The names and values of one row, complete and in the order of the reply: distances, the fields
 * of RETURN or else the whole key, with highlights. An absent value is a null of JSON. */
bool ft_search_content(const struct ft_request *r, const struct ft_hit *hit,
    const struct ft_source *source, struct ft_pair **pairs, size_t *count, struct ft_work *w);

#endif
