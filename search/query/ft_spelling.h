/* ft_spelling.h - FT.SPELLCHECK: corrections for the words of a query that no document has.
 *
 * A correction is a word of the index or of a dictionary within some typing errors. Its score is
 * the share of the documents that have it in the fields that the query searches.
 *
 * Source of the syntax and the scores: RediSearch 8.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_SPELLING_H
#define KVSTASH_SEARCH_QUERY_FT_SPELLING_H

#include "search/query/ft_query.h"
#include "search/query/ft_view.h"

struct ft_dictionary {
    struct ft_text name;
    bool excludes;         /* its words need no correction; else they are corrections */
    struct ft_text *words; /* the caller loads them */
    size_t count;
};

struct ft_spelling {
    const struct ft_query *query;
    unsigned edits;
    struct ft_dictionary *dictionaries;
    size_t dictionary_count;
};

struct ft_correction {
    struct ft_text word;
    double score;
};

struct ft_misspelling {
    struct ft_text word;               /* absent: there is nothing to correct */
    struct ft_correction *corrections; /* the best first */
    size_t count;
};

/* From the words behind the index's name. Results lie in the work's memory. */
bool ft_spelling_read(struct ft_spelling *s, const struct ft_schema *schema,
    struct ft_settings settings, struct ft_args *a);
/* Looks any node of the query up in the index. The scores are numbers of documents so far. */
bool ft_spelling_find(const struct ft_spelling *s, const struct ft_node *node,
    const struct ft_view *view, struct ft_misspelling *result, struct ft_work *w);

/* Completes that result with the dictionaries, for an index of so many documents. In a cluster the
 * result has the corrections of all shards, one after the other. */
bool ft_spelling_finish(const struct ft_spelling *s, const struct ft_node *node, uint64_t documents,
    struct ft_misspelling *result, struct ft_work *w);

#endif
