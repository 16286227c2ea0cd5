/* test_sort_part.c - sort_part.h and sort_steps.h: places are right, and nothing gets lost. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "base/rand.h"
#include "base/sort_part.h"
#include "base/sort_steps.h"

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

struct item {
    uint32_t value, place, filling;
};

struct steps {
    unsigned compared, most; /* since the last call for progress; the most that were */
};

static int
by_value_alone(const void *a, const void *b, void *arg)
{
    const struct item *x = a, *y = b;
    struct steps *s = arg;
    if (++s->compared > s->most)
        s->most = s->compared;
    return (x->value > y->value) - (x->value < y->value);
}

static void
end_step(void *steps)
{
    ((struct steps *)steps)->compared = 0;
}

Test(sort_steps, sorts_stably_in_short_steps)
{
    static struct item items[100001];
    static const uint32_t counts[] = {0, 1, 2, 2048, 2049, 4097, 8191, 100001};
    struct rand r = {{9, 10}};
    for (unsigned i = 0; i < 4 * sizeof counts / sizeof counts[0]; i++) {
        const uint32_t n = counts[i / 4];
        struct steps steps = {0};
        uint64_t places = 0;
        for (uint32_t k = 0; k < n; k++) {
            const uint32_t values[] = {(uint32_t)rand_next(&r), (uint32_t)rand_below(&r, 5), k, n - k};
            items[k] = (struct item){values[i % 4], k, ~k};
        }
        sort_steps(items, n, sizeof *items, by_value_alone, &steps, end_step, &steps);
        bool right = true;
        for (uint32_t k = 0; k < n; k++) {
            const struct item *x = &items[k - (k > 0)], *y = &items[k];
            right &= k == 0 || x->value < y->value || (x->value == y->value && x->place < y->place);
            right &= y->filling == ~y->place;
            places += y->place;
        }
        cr_assert(right && places == (uint64_t)n * (n - 1) / 2, "%u items, kind %u", n, i % 4);
        cr_assert_lt(steps.most, 25000);
    }
}
