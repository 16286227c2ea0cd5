/* ft_lookup.h - finds the terms that the words and tags of a query stand for, in all segments.
 *
 * A word stands for itself, for its stem as a stem and as a word, and for its synonyms. A pattern
 * stands for every term that matches it. This comes before the evaluation of any segment, because
 * a score needs the count of a term's documents in all of them.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_LOOKUP_H
#define KVSTASH_SEARCH_QUERY_FT_LOOKUP_H

#include "search/query/ft_query.h"
#include "search/query/ft_view.h"

struct ft_term {
    struct ft_list *lists; /* by segment */
    uint64_t documents;    /* the sum of their counts */
    ft_mask fields;        /* a posting counts if it has one of these */
};

/* The terms of one node that some segment has. */
struct ft_lookup {
    struct ft_term *terms;
    uint32_t count;
};

/* One for each node of the query, by its number; in the work's memory. */
struct ft_lookup *ft_lookup_all(
    const struct ft_query *q, const struct ft_view *v, struct ft_work *w);

/* Gets a synonym. False ends the walk. */
typedef bool ft_synonym_fn(void *arg, struct ft_text word);
/* Visits the other words of the groups that this word is in, each once. */
bool ft_synonyms_each(const struct ft_schema *s, struct ft_text word, ft_synonym_fn *visit,
    void *arg, struct ft_work *w);

#endif
