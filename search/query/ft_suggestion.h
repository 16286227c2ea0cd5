/* ft_suggestion.h - the entries of a dictionary of suggestions (FT.SUG*), and their scores.
 *
 * An entry is one text, so that entries in the order of their bytes have those with a common
 * beginning side by side:
 *
 *     its text in lower case | NUL | its text | NUL | its weight in digits | NUL | its payload
 *
 * Source of the scores: the documentation and the replies of RediSearch 8.0.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_SUGGESTION_H
#define KVSTASH_SEARCH_QUERY_FT_SUGGESTION_H

#include "search/base/ft_work.h"

struct ft_suggestion {
    struct ft_text lower, text, payload; /* the first two have no NUL; the payload may be empty */
    double weight;                       /* finite */
};

/* From a client's text; the weight is 0. */
bool ft_suggestion_create(struct ft_suggestion *s, struct ft_text text, struct ft_work *w);
/* The entry, in the work's memory. Its first *name_len bytes depend only on the text. */
bool ft_suggestion_write(
    const struct ft_suggestion *s, struct ft_text *entry, size_t *name_len, struct ft_work *w);
/* *s points into the entry. False is no failure: these bytes are no entry. */
bool ft_suggestion_read(struct ft_suggestion *s, struct ft_text entry);
/* How well it completes what was typed, which with `fuzzy` may have one wrong character. NaN: it
 * does not. */
double ft_suggestion_score(const struct ft_suggestion *s, struct ft_text typed_lower, bool fuzzy);

#endif
