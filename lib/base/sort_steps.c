/* sort_steps.c - a top-down merge sort (see sort_steps.h). */
#include "lib/base/sort_steps.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/large.h"

#define STEP 2048u /* items; qsort_r sorts so many, and glibc's is stable */

struct merge {
    size_t size;
    sort_compare *compare;
    void *arg;
    void (*progress)(void *arg);
    void *progress_arg;
    char *spare; /* room for half of all items */
};

static void
copy_steps(const struct merge *m, char *to, const char *from, size_t bytes)
{
    for (size_t at = 0, n; at < bytes; at += n) {
        n = bytes - at < STEP * m->size ? bytes - at : STEP * m->size;
        memcpy(to + at, from + at, n);
        m->progress(m->progress_arg);
    }
}

/* Merges two adjacent sorted runs: from `to` up to `right`, and from there up to `end`. */
static void
merge_runs(const struct merge *m, char *to, const char *right, const char *end)
{
    const char *left = m->spare, *left_end = left + (right - to);
    copy_steps(m, m->spare, to, (size_t)(right - to));
    for (size_t done = 1; left < left_end && right < end; done++, to += m->size) {
        const char **next = m->compare(left, right, m->arg) <= 0 ? &left : &right;
        memcpy(to, *next, m->size);
        *next += m->size;
        if (done % STEP == 0)
            m->progress(m->progress_arg);
    }
    copy_steps(m, to, left, (size_t)(left_end - left)); /* the right run's rest is in place */
}

/* The recursion is log2(n / STEP) deep. */
static void
merge_sort(const struct merge *m, char *items, size_t n)
{
    if (n <= STEP) {
        qsort_r(items, n, m->size, m->compare, m->arg); /* GNU */
        m->progress(m->progress_arg);
        return;
    }
    char *right = items + n / 2 * m->size;
    merge_sort(m, items, n / 2);
    merge_sort(m, right, n - n / 2);
    if (m->compare(right - m->size, right, m->arg) > 0)
        merge_runs(m, items, right, items + n * m->size);
}

void
sort_steps(void *items, size_t n, size_t size, sort_compare *compare, void *arg,
    void (*progress)(void *arg), void *progress_arg)
{
    char *spare = n > STEP ? large_realloc(NULL, n / 2 * size) : NULL;
    if (spare) {
        merge_sort(&(struct merge){size, compare, arg, progress, progress_arg, spare}, items, n);
        large_free(spare);
    } else if (n > 1) {
        qsort_r(items, n, size, compare, arg);
    }
}
