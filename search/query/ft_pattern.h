/* ft_pattern.h - does a word or a tag of a query match the text of a term?
 *
 * In a wildcard "?" is one character, "*" any number of them, and a backslash makes the next one
 * literal. A fuzzy word matches within its Levenshtein distance, counted in characters. As in
 * RediSearch, a prefix, suffix or infix of less than two bytes, by default, matches nothing.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_PATTERN_H
#define KVSTASH_SEARCH_QUERY_FT_PATTERN_H

#include "search/query/ft_query.h"

/* Stems and synonyms are not its job. Adds the steps that it took to *steps. */
bool ft_pattern_matches(const struct ft_node *node, struct ft_text text, uint64_t *steps);
/* What every match begins with. */
struct ft_text ft_pattern_prefix(const struct ft_node *node);
/* Is it too short to match anything? */
bool ft_pattern_is_void(const struct ft_query *q, const struct ft_node *node);

#endif
