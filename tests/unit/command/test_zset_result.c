/* test_zset_result.c - members gathered in private memory: room that was made for them suffices, so that none
 * are copied while millions come; each is found by its name, and they sort by score and name. */
#include "types/zset/zset_result.h"

#include <criterion/criterion.h>
#include <stdio.h>

#include "tests/unit/shm/fixture.h"

#define MEMBERS 100000u

Test(zset_result, room_is_made_once)
{
    struct fixture f;
    struct engine engine = {.region = &f.region};
    struct cmd c = {.engine = &engine};
    struct zset_result r;
    char text[17];
    struct string_view name = {.bytes = text, .len = 16};
    bool created;
    fixture_open(&f, 4);
    zset_result_init(&r, &c);
    zset_result_expect(&r, MEMBERS);
    const char *names = r.names.data, *members = r.members.data;
    for (unsigned i = 0; i < 2 * MEMBERS; i++) { /* each twice */
        unsigned n = i * 7 % MEMBERS;
        snprintf(text, sizeof text, "member %09u", n);
        struct zset_member *m = zset_result_get(&r, &name, (double)(n % 10), &created);
        cr_assert(m && created == (i < MEMBERS) && m->score == (double)(n % 10));
    }
    cr_assert_eq(r.names.data, names, "names were copied while they grew");
    cr_assert_eq(r.members.data, members, "members were copied while they grew");
    zset_result_sort(&r);
    for (unsigned i = 0; i < MEMBERS; i++) {
        snprintf(text, sizeof text, "member %09u", i % (MEMBERS / 10) * 10 + i / (MEMBERS / 10));
        cr_assert_arr_eq(zset_result_name(&r, zset_result_at(&r, i)), text, 16);
    }
    zset_result_free(&r);
    fixture_close(&f);
}
