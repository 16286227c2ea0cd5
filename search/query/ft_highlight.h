/* ft_highlight.h - HIGHLIGHT and SUMMARIZE: marks the words of a text that the query sought, and
 * cuts the text down to fragments around them.
 *
 * It splits the returned text into words again, so the index needs no offsets. A word counts if a
 * word of the query that is not negated matches it in this field.
 *
 * Source of the options: RediSearch's documentation of highlighting.
 */
#ifndef KVSTASH_SEARCH_QUERY_FT_HIGHLIGHT_H
#define KVSTASH_SEARCH_QUERY_FT_HIGHLIGHT_H

#include "search/query/ft_query.h"

/* These two read what follows their keyword; *h is NULL before the first of them. */
bool ft_highlight_read_tags(struct ft_highlight **h, struct ft_args *a);
bool ft_highlight_read_summary(struct ft_highlight **h, struct ft_args *a);
/* Fails if the options name a field that the schema lacks. */
bool ft_highlight_check(const struct ft_highlight *h, const struct ft_schema *s, struct ft_work *w);

/* Replaces the value of the field with this identifier, if the options are meant for it. */
bool ft_highlight_apply(const struct ft_highlight *h, const struct ft_query *q,
    struct ft_text identifier, struct ft_text *value, struct ft_work *w);

#endif
