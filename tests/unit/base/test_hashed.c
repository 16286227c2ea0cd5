/* test_hashed.c - entries are found until they are removed, while the table grows under them. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "lib/base/hashed.h"

#define THINGS 5000u

struct thing {
    unsigned number;
    struct hashed_node node;
};

/* Few different hashes, so that some are shared, in all bits that a table looks at. */
static uint64_t
hash_of(unsigned number)
{
    return number % 3 == 0 ? 7 : number * 0x9E3779B97F4A7C15ull;
}

static struct thing *
find(const struct hashed *h, unsigned number)
{
    for (struct hashed_node *n = hashed_find(h, hash_of(number)); n; n = hashed_again(n)) {
        struct thing *t = HASHED_OWNER(n, struct thing, node);
        if (t->number == number)
            return t;
    }
    return NULL;
}

static void
count(void *arg, struct hashed_node *n)
{
    (void)n;
    ++*(unsigned *)arg;
}

Test(hashed, finds_what_is_in_it_and_nothing_else)
{
    static struct thing things[THINGS];
    struct hashed h = {0};
    unsigned seen = 0;
    cr_assert_null(find(&h, 0));
    cr_assert_null(hashed_random(&h, 1));
    for (unsigned i = 0; i < THINGS; i++) {
        things[i].number = i;
        cr_assert(hashed_add(&h, &things[i].node, hash_of(i)));
        cr_assert_eq(find(&h, i / 2), &things[i / 2]);
        cr_assert_null(find(&h, i + 1));
    }
    for (unsigned i = 0; i < THINGS; i += 2)
        hashed_remove(&h, &things[i].node);
    for (unsigned i = 0; i < THINGS; i++)
        cr_assert_eq(find(&h, i), i % 2 ? &things[i] : NULL);
    hashed_each(&h, count, &seen);
    cr_assert_eq(seen, THINGS / 2);
    cr_assert_eq(h.count, THINGS / 2);
    cr_assert_eq(HASHED_OWNER(hashed_random(&h, 12345), struct thing, node)->number % 2, 1);
    hashed_close(&h);
    cr_assert_null(find(&h, 1));
}
