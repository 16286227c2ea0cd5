/* ft_atoms.h - makes the nodes for the words, patterns and phrases that the parser has read.
 *
 * The query's rules may split one atom into several words. The Chinese dictionary knows neither
 * parts of words nor the index's synonyms, so for these a node matches both the split and the
 * unsplit form.
 *
 * Fails: false means that the parser's work has stopped.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_ATOMS_H
#define KVSTASH_SEARCH_QUERY_FT_ATOMS_H

#include "search/query/ft_parser.h"

/* Adds the nodes that must all match for this word or pattern. A stop word adds none. */
bool ft_atoms_add(struct ft_parser *p, struct ft_atom atom, struct ft_operands *words);
/* The node for the text between quotes; NULL if that has only stop words. */
bool ft_atoms_phrase(struct ft_parser *p, struct ft_text rest, struct ft_node **node);
/* The node for the words that differ from the atom by at most so many edits. */
bool ft_atoms_fuzzy(
    struct ft_parser *p, struct ft_atom atom, unsigned edits, struct ft_node **node);

#endif
