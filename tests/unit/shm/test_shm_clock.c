/* test_shm_clock.c - access clocks tell the same after hours as after seconds, and as from another process. */
#include <criterion/criterion.h>

#include "shm/index/shm_clock.h"

#define START 1700000000u
#define HOUR 3600u

/* A clock that is looked at every hour, as the housekeeper does. */
static uint16_t
after(struct shm_clock *c, uint16_t clock, uint32_t seconds)
{
    for (; seconds >= HOUR; seconds -= HOUR) {
        shm_clock_set(c, c->now_s + HOUR);
        clock = shm_clock_aged(c, clock);
    }
    shm_clock_set(c, c->now_s + seconds);
    return clock;
}

Test(shm_clock, idle_time_is_exact_for_hours_and_right_for_months)
{
    static const uint32_t idle[] = {0, 1, 59, 7000, 26000, 40000, 100000, 3000000, 15000000};
    for (uint32_t start = START; start < START + 40000; start += 1111) {
        for (size_t i = 0; i < sizeof idle / sizeof *idle; i++) {
            struct shm_clock c = {0};
            shm_clock_set(&c, start);
            uint16_t clock = after(&c, shm_clock_first(&c), idle[i]);
            uint32_t seen = shm_clock_idle_s(&c, clock),
                     off = seen > idle[i] ? seen - idle[i] : idle[i] - seen;
            cr_assert_leq(
                off, idle[i] < SHM_CLOCK_IDLE_MAX ? 0 : 1024, "%u s are told as %u", idle[i], seen);
            clock = shm_clock_of_idle(&c, idle[i]);
            seen = shm_clock_idle_s(&c, clock);
            cr_assert_leq(seen > idle[i] ? seen - idle[i] : idle[i] - seen,
                idle[i] < SHM_CLOCK_IDLE_MAX ? 0 : 512);
        }
    }
}

Test(shm_clock, another_process_may_be_ahead)
{
    struct shm_clock early = {0}, late = {0};
    shm_clock_set(&early, START);
    shm_clock_set(&late, START + 2);
    cr_assert_eq(shm_clock_idle_s(&early, late.now), 0);
    early.kind = late.kind = SHM_CLOCK_HOW_OFTEN;
    early.unit_s = late.unit_s = 1;
    shm_clock_set(&early, START);
    shm_clock_set(&late, START + 1);
    cr_assert_eq(shm_clock_count(&early, shm_clock_first(&late)), SHM_CLOCK_COUNT_FIRST);
}

Test(shm_clock, uses_are_counted_and_forgotten)
{
    struct shm_clock c = {
        .kind = SHM_CLOCK_HOW_OFTEN, .unit_s = 60, .factor = 10, .random = {{1, 2}}};
    shm_clock_set(&c, START);
    _Atomic uint16_t clock = shm_clock_first(&c);
    cr_assert_eq(shm_clock_count(&c, clock), SHM_CLOCK_COUNT_FIRST);
    shm_clock_touch(&c, &clock);
    cr_assert_eq(shm_clock_count(&c, clock), SHM_CLOCK_COUNT_FIRST + 1,
        "the first use behind the beginning counts for sure");
    for (unsigned i = 0; i < 1000; i++)
        shm_clock_touch(&c, &clock);
    unsigned thousand = shm_clock_count(&c, clock);
    cr_assert(thousand > 12 && thousand < 30, "%u", thousand);
    for (unsigned i = 0; i < 1000000; i++)
        shm_clock_touch(&c, &clock);
    cr_assert_gt(shm_clock_count(&c, clock), 200);
    uint32_t rank = shm_clock_rank(&c, clock);
    unsigned count = shm_clock_count(&c, clock);
    cr_assert_eq(shm_clock_count(&c, after(&c, clock, 600)), count - 10);
    cr_assert_gt(shm_clock_rank(&c, clock), rank);
    cr_assert_eq(shm_clock_count(&c, after(&c, clock, 10 * HOUR)), 0);
}

Test(shm_clock, without_decay_nothing_is_forgotten)
{
    struct shm_clock c = {.kind = SHM_CLOCK_HOW_OFTEN, .factor = 0};
    shm_clock_set(&c, START);
    _Atomic uint16_t clock = shm_clock_of_count(&c, 100);
    cr_assert_eq(shm_clock_count(&c, after(&c, clock, 100 * HOUR)), 100);
    for (unsigned i = 0; i < 1000; i++)
        shm_clock_touch(&c, &clock);
    cr_assert_eq(shm_clock_count(&c, clock), SHM_CLOCK_COUNT_MAX, "with factor 0 each use counts");
}

Test(shm_clock, ticks_wrap_and_old_entries_stay_old)
{
    for (unsigned start = 0; start < SHM_CLOCK_TICKS; start += 997) {
        struct shm_clock c = {.kind = SHM_CLOCK_BOTH, .time = (uint16_t)start};
        uint16_t clock = shm_clock_first(&c);
        for (unsigned age = 0; age < 3 * SHM_CLOCK_TICKS; age++) {
            c.time = (uint16_t)((start + age) % SHM_CLOCK_TICKS);
            if (age % (4 * SHM_CLOCK_TURNOVER) == 0)
                clock = shm_clock_aged(&c, clock);
            unsigned cohort = shm_clock_cohort(&c, clock);
            if (shm_clock_cohort_age(cohort) > age ||
                (cohort != SHM_CLOCK_AGES - 1 && shm_clock_cohort_age(cohort + 1) <= age))
                cr_assert_fail("age %u is in cohort %u", age, cohort);
        }
    }
}

Test(shm_clock, hits_count_in_the_cohort_before_the_use)
{
    uint32_t hits[SHM_CLOCK_COHORTS] = {0};
    struct shm_clock c = {.kind = SHM_CLOCK_BOTH, .hits = hits, .random = {{1, 2}}};
    _Atomic uint16_t clock = shm_clock_first(&c);
    c.time = 3;
    shm_clock_set(&c, START);
    shm_clock_touch(&c, &clock);
    cr_assert(hits[3] == 1 && shm_clock_count(&c, clock) == 2);
    for (unsigned i = 0; i < 1000; i++)
        shm_clock_touch(&c, &clock);
    cr_assert_eq(clock, c.now, "what was used often needs no store");
    c.time = 0;
    cr_assert_eq(shm_clock_count(&c, clock), 32, "another process may be ahead");
    c.time = 3 + 2 * SHM_CLOCK_TURNOVER;
    cr_assert_eq(shm_clock_count(&c, clock), 16);
}

Test(shm_clock, a_clock_of_another_kind_or_release_has_a_cohort)
{
    const struct shm_clock c = {.kind = SHM_CLOCK_BOTH, .time = 100};
    for (unsigned clock = 0; clock <= UINT16_MAX; clock++)
        if (shm_clock_cohort(&c, (uint16_t)clock) >= SHM_CLOCK_COHORTS ||
            shm_clock_count(&c, (uint16_t)clock) > 32)
            cr_assert_fail("clock %u", clock);
}
