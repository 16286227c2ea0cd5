/* test_sort_part.c - the wanted places are right, whatever the rest is, and nothing gets lost. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/rand.h"
#include "lib/base/sort_part.h"

#define MOST 3000

static int
by_value(const void *a, const void *b, void *arg)
{
    unsigned *calls = arg;
    uintptr_t x = *(const uintptr_t *)a, y = *(const uintptr_t *)b;
    *calls += 1;
    return (x > y) - (x < y);
}

Test(sort_part, places_are_right)
{
    static void *items[MOST], *sorted[MOST];
    struct rand r = {{5, 6}};
    for (int i = 0; i < 3000; i++) {
        size_t n = 1 + rand_below(&r, i % 10 ? 60 : MOST), first = rand_below(&r, n);
        size_t last = first + rand_below(&r, n - first);
        uint64_t values = 1 + rand_below(&r, 2 * n);
        unsigned calls = 0;
        for (size_t k = 0; k < n; k++) /* random, rising, or falling with few values */
            items[k] = (void *)(i % 3 == 0 ? rand_below(&r, values) : i % 3 == 1 ? k : (n - k) / 7);
        memcpy(sorted, items, n * sizeof *items);
        qsort_r(sorted, n, sizeof *sorted, by_value, &calls);
        sort_part(items, n, first, last, by_value, &calls);
        cr_assert_arr_eq(items + first, sorted + first, (last - first + 1) * sizeof *items);
        qsort_r(items, n, sizeof *items, by_value, &calls);
        cr_assert_arr_eq(items, sorted, n * sizeof *items);
    }
}

Test(sort_part, few_places_cost_less)
{
    static void *items[MOST];
    struct rand r = {{7, 8}};
    unsigned part = 0, whole = 0;
    for (size_t k = 0; k < MOST; k++)
        items[k] = (void *)rand_next(&r);
    sort_part(items, MOST, 0, 9, by_value, &part);
    for (size_t k = 0; k < MOST; k++)
        items[k] = (void *)rand_next(&r);
    sort_part(items, MOST, 0, MOST - 1, by_value, &whole);
    cr_assert_lt(part, whole / 3);
}
