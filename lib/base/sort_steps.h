/* sort_steps.h - a stable sort that reports its progress after each short step.
 *
 * qsort(3) copies and frees as much memory as the array has, in one step. For millions of elements
 * that takes a tenth of a second, which a long command would spend under its locks.
 *
 * Process: any. Fails: never. Without memory for half of the array it is a plain qsort_r, which
 * then reports nothing and may change the order of equal items.
 */
#ifndef KVSTASH_BASE_SORT_STEPS_H
#define KVSTASH_BASE_SORT_STEPS_H

#include "lib/base/sort_part.h"

/* As qsort_r: n items of `size` bytes; those that compare equal keep their order. It calls
 * progress(progress_arg) after each step of some thousand items. */
void sort_steps(void *items, size_t n, size_t size, sort_compare *compare, void *arg,
    void (*progress)(void *arg), void *progress_arg);

#endif
