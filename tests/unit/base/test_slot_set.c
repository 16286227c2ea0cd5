/* test_slot_set.c - sets of slots as text and back. */
#include <criterion/criterion.h>
#include <string.h>

#include "lib/base/rand.h"
#include "lib/base/slot_set.h"

static void
assert_text(const struct slot_set *s, const char *text)
{
    struct buf b;
    buf_init(&b);
    slot_set_write(s, &b);
    cr_assert_eq(buf_pending(&b), strlen(text));
    cr_assert(memcmp(buf_head(&b), text, strlen(text)) == 0, "%s", text);
    buf_destroy(&b);
}

Test(slot_set, reads_what_people_write)
{
    struct slot_set s;
    cr_assert(slot_set_read(&s, "7,0-2 16383 3", 13));
    cr_assert_eq(slot_set_count(&s), 6);
    assert_text(&s, "0-3 7 16383");
    cr_assert(slot_set_read(&s, "0-16383", 7));
    cr_assert_eq(slot_set_count(&s), SLOT_SET_SLOTS);
    assert_text(&s, "0-16383");
}

Test(slot_set, refuses_what_is_no_set)
{
    static const char *const bad[] = {"", " ", "16384", "1-", "-1", "5-4", "1  2", "1,", "a",
        "1-2-3", "99999999999999999999", "0-16384", "1\n"};
    struct slot_set s;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++)
        cr_assert_not(slot_set_read(&s, bad[i], strlen(bad[i])), "'%s'", bad[i]);
}

Test(slot_set, has_what_two_sets_share)
{
    struct slot_set s, other;
    cr_assert(slot_set_read(&s, "0 5-9 16383", 11) && slot_set_read(&other, "7-20 16383", 10));
    cr_assert(slot_set_overlaps(&s, &other));
    slot_set_intersect(&s, &other);
    assert_text(&s, "7-9 16383");
    cr_assert(slot_set_next(&s, -1) == 7 && slot_set_next(&s, 9) == 16383);
    cr_assert_eq(slot_set_next(&s, 16383), -1);
    cr_assert(slot_set_read(&other, "10-16382", 8) && !slot_set_overlaps(&s, &other));
}

Test(slot_set, random_sets_survive_their_text)
{
    struct rand r = {{34, 1}};
    for (unsigned round = 0; round < 200; round++) {
        struct slot_set s = {{0}}, back;
        struct buf b;
        for (unsigned i = 0; i < 1 + round * 10; i++)
            slot_set_add(&s, (unsigned)(rand_next(&r) % SLOT_SET_SLOTS));
        buf_init(&b);
        slot_set_write(&s, &b);
        cr_assert(slot_set_read(&back, buf_head(&b), buf_pending(&b)));
        cr_assert(memcmp(&s, &back, sizeof s) == 0);
        buf_destroy(&b);
    }
}
