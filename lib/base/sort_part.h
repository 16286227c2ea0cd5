/* sort_part.h - sorts an array only so far that some places have what belongs there.
 *
 * For who wants ten of a million. The steps are those of Bentley and McIlroy, "Engineering a Sort Function"
 * (1993), but for parts without such places, which are left as they are. Redis 7.0 does the same where a reply
 * is limited, so elements that compare equal come in the same order as there. For whole arrays: sort_steps.h.
 *
 * Process: any. Fails: never; needs no memory.
 */
#ifndef KVSTASH_BASE_SORT_PART_H
#define KVSTASH_BASE_SORT_PART_H

#include <stddef.h>

/* Below, equal to or above 0, as for qsort_r; a and b point to elements of the array. */
typedef int sort_compare(const void *a, const void *b, void *arg);

/* Sorts so many pointers that the places first .. last are right; last < n. */
void sort_part(void **items, size_t n, size_t first, size_t last, sort_compare *compare, void *arg);

#endif
