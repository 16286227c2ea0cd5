/* test_sort_steps.c - items come in order, equal ones in the order that they had, and no step
 * between two reports of progress is long. */
#include <criterion/criterion.h>

#include "lib/base/rand.h"
#include "lib/base/sort_steps.h"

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
            const uint32_t values[] = {
                (uint32_t)rand_next(&r), (uint32_t)rand_below(&r, 5), k, n - k};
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
