/* test_replaced.c - of the snapshots that full copies have replaced, the server deletes the oldest
 * first, and it deletes no other file. */
#include "persist/replaced.h"

#include <criterion/criterion.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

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
make_room(void)
{
    return replaced_make_room(dir, "dump.rdb", 0, "a test");
}

Test(replaced, small_ones_do_not_push_out_a_large_one)
{
    cr_assert_eq(truncate(OLDEST, 1000), 0);
    cr_assert(replaced_keep(dir, "dump.rdb"));
    cr_assert(is_there(OLDEST) && !is_there(OLDER) && is_there(OLD));
    cr_assert_eq(replaced_measure(dir, "dump.rdb").files, 3);
}

Test(replaced, none_goes_in_vain)
{
    cr_assert_not(replaced_make_room(dir, "dump.rdb", INT64_MAX, "a test"));
    expect_files(3);
}

Test(replaced, the_fourth_takes_the_place_of_the_oldest)
{
    cr_assert(replaced_keep(dir, "dump.rdb"));
    cr_assert(!is_there(OLDEST) && is_there(OLDER) && is_there(OLD));
    expect_files(3);
}

Test(replaced, a_full_disk_takes_one_at_a_time)
{
    cr_assert(make_room() && !is_there(OLDEST) && is_there(OLDER));
    cr_assert(make_room() && !is_there(OLDER) && is_there(OLD));
    cr_assert(make_room());
    cr_assert_not(make_room());
    expect_files(0);
}

Test(replaced, nothing_goes_if_the_new_one_cannot_be_kept)
{
    cr_assert_eq(renameat(dir, "dump.rdb", dir, "away"), 0);
    cr_assert_not(replaced_keep(dir, "dump.rdb"));
    cr_assert_not(replaced_keep_for_good(dir, "dump.rdb"));
    cr_assert_eq(renameat(dir, "away", dir, "dump.rdb"), 0);
    expect_files(3);
}

Test(replaced, one_that_cannot_be_deleted_costs_no_other)
{
    cr_assert(unlinkat(dir, OLDEST, 0) == 0 && mkdirat(dir, OLDEST, 0700) == 0);
    cr_assert_not(make_room());
    cr_assert(replaced_keep(dir, "dump.rdb"));
    expect_files(4);
}
