/* ft_lookup.h - finds the terms that the words and tags of a query stand for, in all segments.
 *
 * A word stands for itself, for its stem as a stem and as a word, and for its synonyms. A pattern
 * stands for every term that matches it. This comes before the evaluation of any segment, because
 * a score needs the count of a term's documents in all of them.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_LOOKUP_H
#define KVSTASH_SEARCH_QUERY_FT_LOOKUP_H

#include "search/base/ft_phonetic.h"
#include "search/query/ft_query.h"
#include "search/query/ft_view.h"

struct ft_term {
    struct ft_list *lists; /* by segment */
    uint64_t documents;    /* the sum of their counts; in a cluster, of all shards */
    uint64_t id;           /* only in a cluster: the same in all shards */
    ft_mask fields;        /* a posting counts if it has one of these */
    uint64_t since;        /* and if its document's stamp is at least this */
};

/* Does posting i of the cursor's block count? */
static inline bool
ft_term_accepts(const struct ft_term *term, const struct ft_postings *p, uint32_t i)
{
    return (ft_postings_fields(p, i) & term->fields) &&
        (!term->since || ft_segment_stamp(p->stream.segment, p->documents[i]) >= term->since);
}

/* The terms of one node that some segment has. */
struct ft_lookup {
    struct ft_term *terms;
    uint32_t count;
    uint32_t sought; /* exact terms, found or not: a node may seek one text twice */
};

/* One for each node of the query, by its number; in the work's memory. */
struct ft_lookup *ft_lookup_all(
    const struct ft_query *q, const struct ft_view *v, struct ft_work *w);

/* The TEXT fields in which the query seeks stems. */
ft_mask ft_lookup_stemmed_fields(const struct ft_query *q);

/* The phonetic code that a word also stands for, in `code`. It is empty if there is none. */
struct ft_text ft_lookup_sound(
    const struct ft_query *q, const struct ft_node *word, char code[FT_PHONETIC_MAX]);

/* Gets a synonym. False ends the walk. */
typedef bool ft_synonym_fn(void *arg, const struct ft_synonym *synonym);
/* Visits the other words of the groups that this word is in. Each comes once, with the group that
 * it has been in for longest. */
bool ft_synonyms_each(const struct ft_schema *s, struct ft_text word, ft_synonym_fn *visit,
    void *arg, struct ft_work *w);

#endif
