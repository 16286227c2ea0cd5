/* test_shm_prefixes.c - the filter lets every key with a prefix through, and few others. */
#include <criterion/criterion.h>

#include "lib/base/rand.h"
#include "shm/index/shm_prefixes.h"

#define PREFIXES_MAX 6u
#define TEXT_MAX 12u

struct text {
    char bytes[TEXT_MAX];
    size_t len;
};

static struct shm_prefixes_sh
filter_of(const struct text *prefixes, size_t n)
{
    struct shm_prefixes_sh f;
    shm_prefixes_init(&f);
    for (size_t i = 0; i < n; i++)
        shm_prefixes_measure(&f, prefixes[i].bytes, prefixes[i].len);
    for (size_t i = 0; i < n; i++)
        shm_prefixes_add(&f, prefixes[i].bytes, prefixes[i].len);
    return f;
}

/* Of few letters, so that prefixes share their beginnings and their groups. */
static void
lengthen(struct text *t, struct rand *random)
{
    for (size_t len = t->len + rand_below(random, TEXT_MAX - t->len + 1); t->len < len; t->len++)
        t->bytes[t->len] = "a\xe1:\0"[rand_below(random, 4)];
}

Test(prefixes, no_key_with_a_prefix_is_missed)
{
    struct rand random = {{1, 2}};
    for (unsigned round = 0; round < 20000; round++) {
        struct text prefixes[PREFIXES_MAX] = {0};
        const size_t n = 1 + rand_below(&random, PREFIXES_MAX);
        for (size_t i = 0; i < n; i++)
            lengthen(&prefixes[i], &random);
        const struct shm_prefixes_sh f = filter_of(prefixes, n);
        for (struct text *key = prefixes; key < prefixes + n; key++) {
            bool passes = shm_prefixes_may_match(&f, key->bytes, key->len);
            lengthen(key, &random);
            passes &= shm_prefixes_may_match(&f, key->bytes, key->len);
            if (!passes)
                cr_assert_fail("round %u", round);
        }
    }
}

Test(prefixes, keys_that_begin_alike_are_told_apart)
{
    const struct text prefixes[] = {{"shop:user:", 10}, {"shop:post:", 10}, {"a:", 2}};
    const char *others[] = {"shop:cart:1", "shop:users:1", "shop:order:1", "shop:", "session:1234",
        "ab:1", "b:12", "a", ""};
    const struct shm_prefixes_sh f = filter_of(prefixes, sizeof prefixes / sizeof *prefixes);
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        cr_expect_not(shm_prefixes_may_match(&f, others[i], strlen(others[i])), "%s", others[i]);
}
