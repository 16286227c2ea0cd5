/* test_shm_back.c - clearing a part of the region's front zeroes what was written there, and gives no
 * memory to the rest. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "shm/alloc/shm_back.h"

#define PAGE 4096u
#define PAGES 64u

static blkcnt_t
blocks(const struct shm_region *r)
{
    struct stat st;
    cr_assert_eq(fstat(r->fd, &st), 0);
    return st.st_blocks;
}

Test(shm_back, clears_what_was_written_and_takes_no_memory)
{
    static const char zeros[PAGES * PAGE];
    struct shm_region r;
    struct shm_error e;
    char path[100];
    snprintf(path, sizeof path, "/dev/shm/kvstash-test-back-%d", (int)getpid());
    const struct shm_region_options o = {.path = path,
        .bytes = 64 << 20,
        .shards = 4,
        .databases = 2,
        .slots = 3,
        .shared_bytes = (PAGES + 3) * PAGE,
        .hugepages = SHM_HUGEPAGES_NEVER};
    cr_assert(shm_region_create(&r, &o, &e), "%s", e.text);
    unlink(path);
    char *part = (char *)r.shared + 100, *behind = part + PAGES * PAGE;
    *behind = 'b';
    shm_back_later(&r, part, PAGES * PAGE);
    blkcnt_t before = blocks(&r);
    shm_back_clear(&r, part, PAGES * PAGE);
    cr_assert_eq(blocks(&r), before, "clearing what nobody has written takes no memory");

    cr_assert(shm_back(&r, part + 5 * PAGE, 2 * PAGE));
    cr_assert(shm_back(&r, part + 40 * PAGE, 1));
    memset(part + 5 * PAGE, 'x', 2 * PAGE);
    part[40 * PAGE] = 'y';
    part[0] = part[PAGES * PAGE - 1] = 'z';
    part[-1] = 'a';
    before = blocks(&r);
    shm_back_clear(&r, part, PAGES * PAGE);
    cr_assert_eq(blocks(&r), before);
    cr_assert(shm_back(&r, part, PAGES * PAGE));
    cr_assert_eq(memcmp(part, zeros, PAGES * PAGE), 0);
    cr_assert_eq(part[-1], 'a', "what lies in front stays");
    cr_assert_eq(*behind, 'b', "what lies behind stays");
    shm_region_close(&r, false);
}
