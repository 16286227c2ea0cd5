/* test_user_list.c - lists of users: their differences, their library, and what is no list. */
#include <criterion/criterion.h>
#include <string.h>

#include "lib/resp/user_list.h"

#define HEAD "# kv-stash users, version 7\n"
#define DEFAULT "user default on\n"

static struct user_text
text_of(const char *s)
{
    return (struct user_text){s, strlen(s)};
}

/* Two bits of `state` for each name: absent, or one of three rules. */
static void
write_list(unsigned state, struct buf *out)
{
    static const char *const names[] = {"", "a", "aa", "default", "z\xff"};
    static const char *const rules[] = {"off", "on ~a", "on (~b +get)", "on ]] --"};
    user_list_write_head(out, 7);
    for (unsigned i = 0; i < sizeof names / sizeof names[0]; i++, state /= 4) {
        const struct user_line line = {text_of(names[i]), text_of(rules[state % 4]), false};
        if (state % 4 != 0 || strcmp(names[i], "default") == 0)
            cr_assert(user_list_write_line(out, &line));
    }
}

static bool
is_same(const struct buf *a, const struct buf *b)
{
    return user_list_compare(user_text_of(a), user_text_of(b)) == 0;
}

Test(user_list, a_difference_turns_one_list_into_the_other)
{
    for (unsigned x = 0; x < 1024; x += 7) {
        for (unsigned y = 0; y < 1024; y += 5) {
            struct buf from = {0}, to = {0}, change = {0}, result = {0};
            write_list(x, &from);
            write_list(y, &to);
            user_list_subtract(user_text_of(&from), user_text_of(&to), &change);
            user_list_apply(user_text_of(&from), user_text_of(&change), 7, &result);
            cr_assert(is_same(&result, &to), "from %u to %u", x, y);
            cr_assert_eq(change.len == 0, x == y);
            buf_destroy(&from);
            buf_destroy(&to);
            buf_destroy(&change);
            buf_destroy(&result);
        }
    }
}

Test(user_list, a_library_gives_its_list_back)
{
    struct buf list = {0}, code = {0}, back = {0};
    uint64_t version = 0;
    write_list(1023, &list);
    user_list_wrap(user_text_of(&list), &code);
    cr_assert(user_list_is_library(user_text_of(&code)));
    cr_assert_not(user_list_is_library(user_text_of(&list)));
    user_list_unwrap(user_text_of(&code), &back);
    cr_assert(is_same(&list, &back));
    cr_assert(user_list_check(user_text_of(&back), &version));
    cr_assert_eq(version, 7);
    buf_destroy(&list);
    buf_destroy(&code);
    buf_destroy(&back);
}

Test(user_list, damaged_texts_are_no_lists)
{
    static const char *const texts[] = {"", HEAD, DEFAULT, HEAD "user default on",
        HEAD "user a on\n", HEAD DEFAULT DEFAULT, HEAD DEFAULT "user a on\n",
        HEAD DEFAULT "drop z\n", HEAD DEFAULT "user z\n", HEAD DEFAULT "user z on\r\n",
        HEAD DEFAULT "\n", "# kv-stash users, version -1\n" DEFAULT,
        "# kv-stash users, version 9223372036854775807\n" DEFAULT};
    uint64_t version;
    cr_assert(user_list_check(text_of(HEAD DEFAULT), &version));
    for (unsigned i = 0; i < sizeof texts / sizeof texts[0]; i++)
        cr_assert_not(user_list_check(text_of(texts[i]), &version), "%s", texts[i]);
}

Test(user_list, versions_rise_when_the_clock_is_behind)
{
    const uint64_t ahead = user_list_next_version(0) * 2;
    cr_assert_gt(ahead, 0);
    cr_assert_eq(user_list_next_version(ahead), ahead + 1);
}
