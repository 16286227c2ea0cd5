/* ft_reducers.h - the functions behind REDUCE: each turns the rows of a group into one value.
 *
 * All results are exact, those of COUNT_DISTINCTISH and QUANTILE too.
 *
 * Source: RediSearch's documentation of aggregations.
 */
#ifndef KVSTASH_SEARCH_AGGREGATE_FT_REDUCERS_H
#define KVSTASH_SEARCH_AGGREGATE_FT_REDUCERS_H

#include "search/aggregate/ft_plan.h"

/* Fills in the reducer from its words, and gives it an alias if it has none. */
bool ft_reducer_compile(struct ft_reducer *r, const struct ft_scope *scope, struct ft_work *w);
/* Over the values of `count` rows, which are at least one. */
bool ft_reducer_run(const struct ft_reducer *r, struct ft_value *const *rows, size_t count,
    struct ft_value *result, struct ft_work *w);

/* Orders by a key; no value comes last in both directions. */
int ft_sort_key_compare(struct ft_sort_key key, const struct ft_value *a, const struct ft_value *b);

/* Can it run in two phases? */
bool ft_reducer_can_combine(const struct ft_reducer *r);

#endif
