/* test_budget.c - the division of memory, for all sizes of machines and numbers of workers. */
#include <criterion/criterion.h>
#include <sys/param.h>

#include "master/start/budget.h"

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
