/* test_hash_table.c - entries are found until they are removed, while the table grows under
 * them. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "lib/base/hash_table.h"

#define THINGS 5000u

struct thing {
    unsigned number;
    struct hash_table_node node;
};

/* Few different hashes, so that some are shared, in all bits that a table looks at. */
static uint64_t
hash_of(unsigned number)
{
    return number % 3 == 0 ? 7 : number * 0x9E3779B97F4A7C15ull;
}

static struct thing *
find(const struct hash_table *h, unsigned number)
{
    for (struct hash_table_node *n = hash_table_find(h, hash_of(number)); n;
         n = hash_table_find_next(n)) {
        struct thing *t = HASH_TABLE_OWNER(n, struct thing, node);
        if (t->number == number)
            return t;
    }
    return NULL;
}

static void
count(void *arg, struct hash_table_node *n)
{
    (void)n;
    ++*(unsigned *)arg;
}

Test(hash_table, finds_what_is_in_it_and_nothing_else)
{
    static struct thing things[THINGS];
    struct hash_table h = {0};
    unsigned seen = 0;
    cr_assert_null(find(&h, 0));
    cr_assert_null(hash_table_random(&h, 1));
    for (unsigned i = 0; i < THINGS; i++) {
        things[i].number = i;
        cr_assert(hash_table_add(&h, &things[i].node, hash_of(i)));
        cr_assert_eq(find(&h, i / 2), &things[i / 2]);
        cr_assert_null(find(&h, i + 1));
    }
    for (unsigned i = 0; i < THINGS; i += 2)
        hash_table_remove(&h, &things[i].node);
    for (unsigned i = 0; i < THINGS; i++)
        cr_assert_eq(find(&h, i), i % 2 ? &things[i] : NULL);
    hash_table_each(&h, count, &seen);
    cr_assert_eq(seen, THINGS / 2);
    cr_assert_eq(h.count, THINGS / 2);
    cr_assert_eq(HASH_TABLE_OWNER(hash_table_random(&h, 12345), struct thing, node)->number % 2, 1);
    hash_table_close(&h);
    cr_assert_null(find(&h, 1));
}
