/* ft_options.h - the options that shape a query, in FT.SEARCH and in FT.AGGREGATE. */
#ifndef KVSTASH_SEARCH_QUERY_FT_OPTIONS_H
#define KVSTASH_SEARCH_QUERY_FT_OPTIONS_H

#include "search/base/ft_args.h"
#include "search/query/ft_request.h"

/* The parameter search-default-scorer has its words in this order. */
enum ft_scorer {
    FT_BM25STD,
    FT_BM25STD_TANH,
    FT_BM25STD_NORM,
    FT_BM25,
    FT_TFIDF,
    FT_TFIDF_DOCNORM,
    FT_DISMAX,
    FT_DOCSCORE,
};

struct ft_options {
    struct ft_settings settings;
    unsigned dialect, language;
    int64_t timeout_ms, slop, tanh_factor;
    bool verbatim, no_stems, no_stopwords, in_order;
    enum ft_scorer scorer;
    struct ft_params params;
    struct ft_args in_fields, in_keys; /* their `words` are NULL if they are not given */
    struct ft_args *filters;           /* the words behind each FILTER (3) and GEOFILTER (5) */
    size_t filter_count;
};

struct ft_options ft_options_default(const struct ft_schema *schema, struct ft_settings settings);
/* Reads the next option, of which a word is left. One that is none of these is an error. */
bool ft_options_read(struct ft_options *o, struct ft_args *a);
/* Reads the two numbers behind LIMIT. */
bool ft_options_read_limit(struct ft_args *a, uint64_t most, uint64_t *offset, uint64_t *limit);

#endif
