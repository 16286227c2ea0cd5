/* test_budget.c - the division of memory, for all sizes of machines and numbers of workers. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <sys/param.h>

#include "master/start/budget.h"
#include "master/start/hugetlb.h"

#define MB (1ull << 20)

/* The reserve of releases up to 0.6.0, which was also the limit of clients' buffers. */
static uint64_t
released_reserve(uint64_t memory)
{
    return MAX(memory / 10, MIN(128 * MB, memory / 4));
}

Test(budget, holds_what_releases_held)
{
    for (uint64_t memory = 32 * MB; memory < MB * MB; memory += memory / 7)
        for (unsigned workers = 1; workers <= 100; workers++) {
            struct budget b = {.memory = memory, .workers = workers, .small_pages = workers <= 24};
            cr_assert_geq(budget_region(&b), memory - released_reserve(memory));
            cr_assert_eq(budget_reserve(&b), released_reserve(memory));
        }
}

Test(budget, page_tables_fit_beside_a_full_region)
{
    for (uint64_t memory = 2048 * MB; memory < MB * MB; memory += memory / 7)
        for (unsigned workers = 1; workers <= 100; workers++) {
            const struct budget b = {.memory = memory, .workers = workers, .small_pages = true};
            const uint64_t region = budget_region(&b), tables = region / 4096 * 8 * workers;
            cr_assert_leq(region + tables + budget_reserve(&b) / 2, memory);
        }
}

Test(budget, more_memory_never_gives_a_smaller_region)
{
    for (unsigned workers = 1; workers <= 100; workers += 3) {
        uint64_t before = 0;
        for (uint64_t memory = 32 * MB; memory < 4096 * MB; memory += 4 * MB) {
            const struct budget b = {.memory = memory, .workers = workers, .small_pages = true};
            cr_assert_geq(budget_region(&b), before);
            before = budget_region(&b);
            cr_assert_leq(before + released_reserve(memory), memory);
        }
    }
}

static bool
is_accounted_by(const char *mounts)
{
    char path[64];
    FILE *f = tmpfile();
    cr_assert(f && fputs(mounts, f) >= 0 && fflush(f) == 0);
    snprintf(path, sizeof path, "/proc/self/fd/%d", fileno(f));
    const bool is_accounted = hugetlb_is_accounted(path);
    fclose(f);
    return is_accounted;
}

Test(budget, a_mount_option_makes_the_limit_count_huge_pages)
{
    cr_assert(is_accounted_by("proc /proc proc rw 0 0\n"
                              "none /sys/fs/cgroup cgroup2 rw,memory_hugetlb_accounting 0 0\n"));
    cr_assert_not(is_accounted_by("none /sys/fs/cgroup cgroup2 rw,memory_recursiveprot 0 0\n"));
    cr_assert_not(is_accounted_by("none /mnt tmpfs rw,memory_hugetlb_accounting 0 0\n"));
    cr_assert_not(hugetlb_is_accounted("/nonexistent"));
}
