/* ft_long_tag.h - tells tags apart that have the same term.
 *
 * A term has only the first FT_WORD_MAX bytes of a tag. So a query for a tag of that length reads
 * the keys that its term finds, and compares their whole tags.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_LONG_TAG_H
#define KVSTASH_SEARCH_QUERY_FT_LONG_TAG_H

#include "search/base/ft_words.h"
#include "search/query/ft_evaluate.h"

#define FT_CHARACTER_BYTES_MAX 4u

/* May a longer tag have this folded form too? Folding cuts between characters. */
static inline bool
ft_long_tag_may_be_cut(struct ft_text folded)
{
    return folded.len + FT_CHARACTER_BYTES_MAX > FT_WORD_MAX;
}

/* Keeps the documents of the set whose keys have the node's uncut tag. */
bool ft_long_tag_filter(struct ft_evaluation *e, const struct ft_node *node, struct ft_set *set);

#endif
