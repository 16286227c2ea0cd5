/* ft_request.h - the words of FT.SEARCH, read: the query with all of its options.
 *
 * A request lies in the work's memory, and points into the words and the schema.
 *
 * Source of the syntax and the errors: the documentation and the replies of RediSearch 8.0.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_REQUEST_H
#define KVSTASH_SEARCH_QUERY_FT_REQUEST_H

#include "search/index/ft_source.h"

#define FT_ROWS_MAX 1000000u /* for the k of KNN */
#define FT_NO_YIELD UINT32_MAX

struct ft_query;
struct ft_highlight;

/* What the parser tells FT.PROFILE. */
struct ft_profile {
    const struct ft_query *query; /* it counts its costs */
    int64_t parsed_ns;            /* by the monotonic clock */
};

/* What the server sets for a request. */
struct ft_settings {
    unsigned dialect, scorer; /* unless the request names others; the latter is an enum ft_scorer */
    uint64_t prefix_min;      /* bytes of a prefix, suffix or infix */
    uint64_t expansions_max;  /* terms of all its patterns */
    uint64_t search_rows_max, aggregate_rows_max; /* for both numbers of LIMIT */
    struct ft_profile *profile;                   /* optional */
};

/* A value that the request names in RETURN, SORTBY or LOAD. */
struct ft_property {
    struct ft_text name;          /* in the reply */
    const struct ft_field *field; /* NULL: the schema does not have it */
    struct ft_locator locator;
    uint32_t yield; /* it is this distance of the query, and not in the key; or FT_NO_YIELD */
};

struct ft_request {
    const struct ft_schema *schema;
    struct ft_query *query;
    unsigned dialect;   /* 1 to 4 */
    int64_t timeout_ms; /* -1: not given; 0: no limit */
    uint64_t offset, limit;
    bool no_content; /* NOCONTENT, or RETURN 0 */
    bool with_scores, with_sort_keys;
    bool sorted, descending;
    struct ft_property sort;
    bool has_returns;
    struct ft_property *returns; /* without RETURN: what a row has besides the fields of a hash */
    uint32_t return_count;
    struct ft_highlight *highlight; /* NULL without HIGHLIGHT and SUMMARIZE */
};

/* From the words behind the index's name; the first one is the query. */
bool ft_request_read(struct ft_request *r, const struct ft_schema *schema,
    const struct resp_arg *words, size_t n, struct ft_settings settings, struct ft_work *w);

/* Does the request use a field with this number or a higher one? A word without a field's name
 * uses all TEXT fields. After FT.ALTER only such requests need to wait for the walk. */
bool ft_request_uses_fields_from(const struct ft_request *r, uint32_t number);

/* FT.EXPLAIN: the query as a tree, in lines that end with "\n"; in the work's memory. */
bool ft_request_explain(const struct ft_request *r, struct ft_text *text, struct ft_work *w);

#endif
