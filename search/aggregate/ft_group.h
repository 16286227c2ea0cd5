/* ft_group.h - GROUPBY: one row for each combination of key values that some row has.
 *
 * A row whose key is a list belongs to the group of each item. No value is the key nil.
 */
#ifndef KVSTASH_SEARCH_AGGREGATE_FT_GROUP_H
#define KVSTASH_SEARCH_AGGREGATE_FT_GROUP_H

#include "search/aggregate/ft_plan.h"

/* Replaces the rows by their groups, in the order in which these were first met. */
bool ft_group_rows(const struct ft_step *step, struct ft_records *rows, struct ft_work *w);

#endif
