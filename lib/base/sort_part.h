/* sort_part.h - a partial sort, which gets only a range of positions right.
 *
 * It serves a caller that wants ten elements of a million. The steps are those of Bentley and
 * McIlroy, "Engineering a Sort Function" (1993), but it skips the parts outside the range. Redis
 * 7.0 does the same where a reply is limited, so elements that compare equal come in the same order
 * as there. For whole arrays: sort_steps.h.
 *
 * Process: any. Fails: never; needs no memory.
 */
#ifndef KVSTASH_BASE_SORT_PART_H
#define KVSTASH_BASE_SORT_PART_H

#include <stddef.h>

/* Below, equal to or above 0, as for qsort_r; a and b point to elements of the array. */
typedef int sort_compare(const void *a, const void *b, void *arg);

/* Sorts n pointers until the positions first .. last are right; last < n. */
void sort_part(void **items, size_t n, size_t first, size_t last, sort_compare *compare, void *arg);

#endif
