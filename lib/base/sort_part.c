/* sort_part.c - a partial quicksort (see sort_part.h).
 *
 * Elements are split into those below, equal to and above one of them; the equal ones are gathered
 * at both ends first, and then brought to the middle. A loop continues with the larger side, and
 * recursion takes the smaller one, so it is no deeper than the logarithm of the count.
 *
 * Process: any. Fails: never.
 */
#include "lib/base/sort_part.h"

#define SHORT 7        /* fewer are sorted by insertion */
#define LONG_BEYOND 40 /* more are split at the median of nine instead of three */

struct order {
    sort_compare *compare;
    void *arg;
};

static void
swap(void **a, void **b)
{
    void *was = *a;
    *a = *b;
    *b = was;
}

static void
swap_runs(void **a, void **b, size_t n)
{
    for (; n > 0; n--)
        swap(a++, b++);
}

static int
compare(const struct order *o, void **a, void **b)
{
    return o->compare(a, b, o->arg);
}

static void
insertion_sort(void **items, size_t n, const struct order *o)
{
    for (void **next = items + 1; next < items + n; next++)
        for (void **at = next; at > items && compare(o, at - 1, at) > 0; at--)
            swap(at, at - 1);
}

static void **
median(void **a, void **b, void **c, const struct order *o)
{
    if (compare(o, a, b) < 0)
        return compare(o, b, c) < 0 ? b : compare(o, a, c) < 0 ? c : a;
    return compare(o, b, c) > 0 ? b : compare(o, a, c) < 0 ? a : c;
}

/* Chooses the pivot. */
static void **
choose_pivot(void **items, size_t n, const struct order *o)
{
    void **low = items, **middle = items + n / 2, **high = items + n - 1;
    if (n == SHORT)
        return middle;
    if (n > LONG_BEYOND) {
        size_t step = n / 8;
        low = median(low, low + step, low + 2 * step, o);
        middle = median(middle - step, middle, middle + step, o);
        high = median(high - 2 * step, high - step, high, o);
    }
    return median(low, middle, high, o);
}

static size_t
min_size(size_t a, size_t b)
{
    return a < b ? a : b;
}

/* Puts *below smaller elements to the front and *above greater ones to the end. */
static void
partition(void **items, size_t n, const struct order *o, size_t *below, size_t *above)
{
    /* Equal up to `low`, smaller up to `up`, not yet examined up to `down`, greater up to `high`,
     * equal after it. */
    void **low = items + 1, **up = low, **down = items + n - 1, **high = down;
    swap(items, choose_pivot(items, n, o));
    for (;; swap(up++, down--)) {
        int c;
        for (; up <= down && (c = compare(o, up, items)) <= 0; up++)
            if (c == 0)
                swap(low++, up);
        for (; up <= down && (c = compare(o, down, items)) >= 0; down--)
            if (c == 0)
                swap(down, high--);
        if (up > down)
            break;
    }
    *below = (size_t)(up - low);
    *above = (size_t)(high - down);
    size_t equal = min_size((size_t)(low - items), *below);
    swap_runs(items, up - equal, equal);
    equal = min_size(*above, (size_t)(items + n - 1 - high));
    swap_runs(up, items + n - equal, equal);
}

/* Sorts the n items as far as they overlap the wanted range from .. to, which may begin before
 * them. */
static void
sort_range(void **items, size_t n, void **from, void **to, const struct order *o)
{
    while (n > 1 && from < items + n && to >= items) {
        size_t below, above;
        if (n < SHORT) {
            insertion_sort(items, n, o);
            return;
        }
        partition(items, n, o, &below, &above);
        void **greater = items + n - above;
        if (below < above) {
            sort_range(items, below, from, to, o);
            items = greater;
            n = above;
        } else {
            sort_range(greater, above, from, to, o);
            n = below;
        }
    }
}

void
sort_part(void **items, size_t n, size_t first, size_t last, sort_compare *compare_items, void *arg)
{
    sort_range(items, n, items + first, items + last, &(struct order){compare_items, arg});
}
