/* series_filter.h - the filters by which commands select time series.
 *
 *   l=v   l=(v,w)    the label l has one of the values: a matcher, which the index can look up
 *   l!=v  l!=(v,w)   it has none of them, or the series has no such label
 *   l!=              the series has the label
 *   l=               it has not
 *
 * Process: workers. Locks: none.
 */
#ifndef KVSTASH_TYPES_SERIES_FILTER_H
#define KVSTASH_TYPES_SERIES_FILTER_H

#include "types/series/series_key.h"

/* Its texts lie in the command's arguments. */
struct series_filter {
    struct series_text name;
    bool any_value; /* else one of `values` */
    bool negated;
    struct series_text *values; /* owned; sorted, each once */
    size_t count;
};

struct series_filters {
    struct series_filter *all; /* owned */
    size_t count;
};

static inline bool
series_filter_is_matcher(const struct series_filter *f)
{
    return !f->negated && !f->any_value;
}

/* Reads the arguments from `from` up to, but without, `to`. One of them must be a matcher. False:
 * an error was replied, or series_failed. Call series_filters_free in any case. */
bool series_filters_read(struct cmd *c, int from, int to, struct series_filters *filters);
void series_filters_free(struct series_filters *filters);
/* Do packed labels pass all filters? */
bool series_filters_pass(const struct series_filters *filters, struct series_text labels);

/* Compares two struct series_text by their bytes. A sort_compare, also for what begins with one. */
int series_compare_texts(const void *a, const void *b, void *unused);
/* Sorts n items of `size` bytes that begin with a struct series_text, and keeps the first of those
 * with equal texts. Returns how many remain. */
size_t series_sort_unique(struct cmd *c, void *items, size_t n, size_t size);

#endif
