/* test_kept.c - the names of kept data, and which copies the server deletes: never a last copy for
 * its age, and no file of another kind. */
#include "lib/base/kept.h"

#include <criterion/criterion.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/kept_replaced.h"
#include "lib/base/kept_rule.h"
#include "lib/base/rand.h"
#include "lib/base/test_record.h"

#define OLDEST "dump.rdb.kept-20010101-000000.replaced"
#define OLDER "dump.rdb.kept-20020101-000000.replaced"
#define OLD "dump.rdb.kept-20030101-000000.replaced"

static const char *const others[] = {"dump.rdb", "dump.rdb.kept-20000101-000000",
    "dump.rdb.kept-20000101-000000.replaced.gz", "other.rdb.kept-20000101-000000.replaced"};
static char path[] = "/tmp/kvstash-test-XXXXXX";
static int dir;

static void
make(const char *name)
{
    const int fd = openat(dir, name, O_WRONLY | O_CREAT | O_EXCL, 0600);
    cr_assert(fd >= 0 && write(fd, "x", 1) == 1 && close(fd) == 0);
}

static bool
is_there(const char *name)
{
    return faccessat(dir, name, F_OK, 0) == 0;
}

static void
set_up(void)
{
    cr_assert(mkdtemp(path) && chdir(path) == 0);
    dir = open(".", O_RDONLY | O_DIRECTORY);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        make(others[i]);
    make(OLDER);
    make(OLDEST);
    make(OLD);
}

static void
tear_down(void)
{
    glob_t all;
    cr_assert_eq(glob("*", 0, NULL, &all), 0);
    for (size_t i = 0; i < all.gl_pathc; i++)
        cr_assert(unlink(all.gl_pathv[i]) == 0 || rmdir(all.gl_pathv[i]) == 0);
    globfree(&all);
    close(dir);
    cr_assert_eq(rmdir(path), 0);
}

TestSuite(replaced, .init = set_up, .fini = tear_down);

static void
expect_files(size_t replaced)
{
    glob_t found = {0};
    glob("dump.rdb.*.replaced", 0, NULL, &found);
    cr_assert_eq(found.gl_pathc, replaced);
    globfree(&found);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        cr_assert(is_there(others[i]), "%s", others[i]);
}

static bool
make_room(enum kept_worth most)
{
    return kept_replaced_make_room(dir, "dump.rdb", most, 0, "a test");
}

/* Saves a new snapshot in the second `when`, and keeps it. */
static void
add(enum kept_worth worth, time_t when)
{
    const struct timespec times[2] = {{.tv_sec = when}, {.tv_sec = when}};
    cr_assert_eq(unlinkat(dir, "dump.rdb", 0), 0);
    make("dump.rdb");
    cr_assert_eq(utimensat(dir, "dump.rdb", times, 0), 0);
    cr_assert(kept_replaced_add(dir, "dump.rdb", worth));
}

Test(replaced, only_superseded_ones_go_for_their_number)
{
    for (time_t when = 1; when <= 6; when++)
        add(when == 2 ? KEPT_LAST_COPY : KEPT_SUPERSEDED, when);
    cr_assert(is_there(OLDEST) && is_there(OLDER) && is_there(OLD));
    cr_assert(is_there("dump.rdb.kept-19700101-000002.replaced"));
    cr_assert(is_there("dump.rdb.kept-19700101-000004.replaced"));
    expect_files(7);
    cr_assert_eq(kept_replaced_measure(dir, "dump.rdb").files, 7);
}

Test(replaced, a_last_copy_stays_one)
{
    add(KEPT_LAST_COPY, 1);
    cr_assert(kept_replaced_add(dir, "dump.rdb", KEPT_SUPERSEDED)); /* the same file again */
    add(KEPT_SUPERSEDED, 2);
    cr_assert_eq(unlinkat(dir, "dump.rdb.kept-19700101-000002.replaced", 0), 0);
    add(KEPT_LAST_COPY, 2); /* it gets the name of the deleted one */
    add(KEPT_LAST_COPY, 3);
    cr_assert_not(make_room(KEPT_SUPERSEDED));
    expect_files(6);
}

Test(replaced, none_goes_in_vain)
{
    cr_assert_not(kept_replaced_make_room(dir, "dump.rdb", KEPT_LAST_COPY, INT64_MAX, "a test"));
    expect_files(3);
}

Test(replaced, a_full_disk_takes_the_largest_last_copy_last)
{
    cr_assert_eq(truncate(OLDEST, 1000), 0);
    add(KEPT_SUPERSEDED, 2000000000);
    add(KEPT_SUPERSEDED, 2000000001); /* a second name of the present snapshot takes no room */
    cr_assert(make_room(KEPT_LAST_COPY) && is_there(OLDEST) && is_there(OLDER) && is_there(OLD));
    cr_assert_not(make_room(KEPT_SUPERSEDED));
    cr_assert(make_room(KEPT_LAST_COPY) && !is_there(OLDER) && is_there(OLD));
    cr_assert(make_room(KEPT_LAST_COPY) && is_there(OLDEST));
    cr_assert(make_room(KEPT_LAST_COPY));
    cr_assert_not(make_room(KEPT_LAST_COPY));
    expect_files(1);
}

Test(replaced, nothing_goes_if_the_new_one_cannot_be_kept)
{
    cr_assert_eq(renameat(dir, "dump.rdb", dir, "away"), 0);
    cr_assert_not(kept_replaced_add(dir, "dump.rdb", KEPT_SUPERSEDED));
    cr_assert_not(kept_replaced_add_for_good(dir, "dump.rdb"));
    cr_assert_eq(renameat(dir, "away", dir, "dump.rdb"), 0);
    expect_files(3);
}

static void
expect_names(enum kept_kind kind, const char *first, const char *second)
{
    char name[64];
    cr_assert(kept_new_name(dir, "x", kind, 86400, NULL, name, sizeof name));
    cr_assert_str_eq(name, first);
    cr_assert(kept_new_name(dir, "x", kind, 86400, first, name, sizeof name));
    cr_assert_str_eq(name, second);
    cr_assert(kept_is_name(second, "x", kind) && !kept_is_name(second, "y", kind));
    cr_assert_not(kept_new_name(dir, "x", kind, 86400, NULL, name, strlen(first)));
}

Test(replaced, the_documented_names)
{
    char lost[64];
    expect_names(KEPT_FILE, "x.kept-19700102-000000", "x.kept-19700102-000000-2");
    expect_names(
        KEPT_REPLACED, "x.kept-19700102-000000.replaced", "x.kept-19700102-000000-2.replaced");
    expect_names(KEPT_LOG, "x.kept-86400", "x.kept-86401");
    kept_lost_path(".", 7, lost, sizeof lost);
    cr_assert_str_eq(lost, "./lost-7.aof");
    make(lost);
    struct kept_usage usage = {0};
    cr_assert(kept_measure(dir, "", KEPT_LOST, &usage) && usage.count == 1 && usage.bytes == 1);
}

/* ---- the rule, from a seed ------------------------------------------------------------------- */

#define COPIES_MAX 12

static uint64_t
draw_limit(struct rand *r, uint64_t none, uint64_t below)
{
    return rand_below(r, 2) ? none : rand_below(r, below);
}

/* `gone` was deleted for want of room, though it would have fitted alone. */
static void
expect_least_worth(const struct kept_copy *copy, size_t count, const struct kept_copy *gone)
{
    for (const struct kept_copy *c = copy; c < copy + count; c++)
        cr_assert(c->fate != KEPT_STAYS || c->worth > gone->worth ||
            (c->worth == gone->worth && c > gone));
}

static void
judge(const struct kept_copy *copy, size_t count, const struct kept_limits *l)
{
    uint64_t all = 0, stays = 0, unexpired = 0;
    size_t superseded = 0;
    for (const struct kept_copy *c = copy; c < copy + count; c++) {
        all += c->bytes;
        stays += c->fate == KEPT_STAYS ? c->bytes : 0;
        unexpired += c->fate != KEPT_EXPIRED && c->fate != KEPT_TOO_MANY ? c->bytes : 0;
        superseded += c->worth == 0 && c->fate != KEPT_EXPIRED && c->fate != KEPT_TOO_MANY;
    }
    const uint64_t room = all > l->lacking_bytes ? all - l->lacking_bytes : 0;
    cr_assert(stays <= l->max_bytes && stays <= room && superseded <= l->max_superseded);
    for (const struct kept_copy *c = copy; c < copy + count; c++) {
        cr_assert_eq(c->fate == KEPT_EXPIRED, c->until_s <= l->now_s);
        cr_assert(c->fate != KEPT_TOO_MANY || (c->worth == 0 && superseded == l->max_superseded));
        if (c->fate != KEPT_TOO_LARGE && c->fate != KEPT_NO_ROOM)
            continue;
        const uint64_t most = c->fate == KEPT_TOO_LARGE ? l->max_bytes : room;
        cr_assert_gt(unexpired, most);
        if (c->bytes <= most)
            expect_least_worth(copy, count, c);
    }
}

Test(kept_rule, a_copy_goes_only_for_a_limit_and_after_those_of_less_worth)
{
    struct rand r = {{test_record_seed() + 1, 0x9e3779b97f4a7c15}};
    unsigned fates[KEPT_NO_ROOM + 1] = {0};
    for (unsigned play = 0; play < 20000; play++) {
        struct kept_copy copy[COPIES_MAX];
        const size_t count = rand_below(&r, COPIES_MAX + 1);
        const struct kept_limits limits = {.now_s = 50,
            .max_superseded = draw_limit(&r, SIZE_MAX, 5),
            .max_bytes = draw_limit(&r, UINT64_MAX, 600),
            .lacking_bytes = draw_limit(&r, 0, 600)};
        for (size_t i = 0; i < count; i++)
            copy[i] = (struct kept_copy){.bytes = 1 + rand_below(&r, 100),
                .worth = draw_limit(&r, 0, 4),
                .until_s = (int64_t)draw_limit(&r, INT64_MAX, 200)};
        kept_rule_decide(copy, count, &limits);
        judge(copy, count, &limits);
        for (size_t i = 0; i < count; i++)
            fates[copy[i].fate]++;
    }
    for (size_t i = 0; i <= KEPT_NO_ROOM; i++)
        cr_assert_gt(fates[i], 100);
}
