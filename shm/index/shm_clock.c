/* shm_clock.c - see shm_clock.h. */
#include "shm/index/shm_clock.h"

#include "lib/base/xassert.h"

#define OLD 0x8000u /* the form for a use long ago */
#define FINE_MASK 0x7FFFu
#define OLD_UNIT_BITS 9u   /* of seconds */
#define AHEAD 60u          /* s that another process's time may be ahead of ours */
#define COUNT_LAG_MAX 128u /* units after which an unused counter gets a new time */
#define TICKS_AHEAD 32u    /* that another process's time is commonly ahead of ours */
/* A larger age may really be a recent use, seen by a process that has not run for a while. */
#define AGE_CERTAIN (SHM_CLOCK_TICKS - 4 * SHM_CLOCK_TURNOVER)
#define COUNT_HALVES (2 * SHM_CLOCK_TURNOVER) /* idle ticks that halve the reported count */

/* ---- when ------------------------------------------------------------------------------------------------ */

static uint16_t
old_clock(const struct shm_clock *c, uint64_t idle_s)
{
    uint64_t units = idle_s >> OLD_UNIT_BITS;
    return (uint16_t)(OLD |
        (((c->now_s >> OLD_UNIT_BITS) - (units < FINE_MASK ? units : FINE_MASK - 1)) & FINE_MASK));
}

uint16_t
shm_clock_of_idle(const struct shm_clock *c, uint64_t idle_s)
{
    return idle_s > SHM_CLOCK_IDLE_MAX ? old_clock(c, idle_s)
                                       : (uint16_t)((c->now_s - idle_s) & FINE_MASK);
}

uint32_t
shm_clock_idle_s(const struct shm_clock *c, uint16_t clock)
{
    if (clock & OLD)
        return (((c->now_s >> OLD_UNIT_BITS) - clock) & FINE_MASK) << OLD_UNIT_BITS;
    uint32_t idle_s = (c->now_s - clock) & FINE_MASK;
    return idle_s > FINE_MASK - AHEAD ? 0 : idle_s;
}

/* ---- both ------------------------------------------------------------------------------------------------ */

/* The mean number of uses that takes an entry to each level. */
static const uint8_t level_uses[SHM_CLOCK_LEVELS] = {1, 2, 3, 4, 6, 10, 16, 32};

static uint16_t
clock_at(unsigned tick, unsigned level)
{
    return (uint16_t)(tick * SHM_CLOCK_LEVELS + level);
}

static unsigned
age_of(const struct shm_clock *c, uint16_t clock)
{
    unsigned age = (c->time - clock / SHM_CLOCK_LEVELS) % SHM_CLOCK_TICKS;
    return age < SHM_CLOCK_TICKS - TICKS_AHEAD ? age : 0;
}

/* A step of age is a small floating-point number: an exponent, and two bits of mantissa. */
unsigned
shm_clock_cohort(const struct shm_clock *c, uint16_t clock)
{
    unsigned age = age_of(c, clock);
    unsigned shift = 29u - (unsigned)__builtin_clz(age | 4);
    unsigned step = age < SHM_CLOCK_AGE_MAX ? 4 * shift + (age >> shift) : SHM_CLOCK_AGES - 1;
    return clock % SHM_CLOCK_LEVELS * SHM_CLOCK_AGES + step;
}

unsigned
shm_clock_cohort_age(unsigned cohort)
{
    unsigned step = cohort % SHM_CLOCK_AGES;
    return step < 4 ? step : (4 + step % 4) << (step / 4 - 1);
}

unsigned
shm_clock_cohort_uses(unsigned cohort)
{
    xassert(cohort < SHM_CLOCK_COHORTS);
    return level_uses[cohort / SHM_CLOCK_AGES];
}

/* Counts a hit, and returns the entry's next clock. */
static uint16_t
clock_after_hit(struct shm_clock *c, uint16_t clock)
{
    unsigned level = clock % SHM_CLOCK_LEVELS;
    if (age_of(c, clock) < AGE_CERTAIN)
        c->hits[shm_clock_cohort(c, clock)]++;
    if (level + 1 < SHM_CLOCK_LEVELS &&
        rand_below(&c->random, (unsigned)(level_uses[level + 1] - level_uses[level])) == 0)
        level++;
    return clock_at(c->time, level);
}

static unsigned
uses_of(const struct shm_clock *c, uint16_t clock)
{
    return (unsigned)level_uses[clock % SHM_CLOCK_LEVELS] >> age_of(c, clock) / COUNT_HALVES;
}

static uint16_t
with_capped_age(const struct shm_clock *c, uint16_t clock)
{
    unsigned age = age_of(c, clock);
    if (age <= SHM_CLOCK_AGE_MAX || age >= AGE_CERTAIN)
        return clock;
    return clock_at(c->time - SHM_CLOCK_AGE_MAX, clock % SHM_CLOCK_LEVELS);
}

/* ---- how often ------------------------------------------------------------------------------------------- */

static unsigned
unit_now(const struct shm_clock *c)
{
    return c->unit_s ? c->now_s / c->unit_s & 0xFF : 0;
}

unsigned
shm_clock_count(const struct shm_clock *c, uint16_t clock)
{
    if (c->kind == SHM_CLOCK_BOTH)
        return uses_of(c, clock);
    unsigned count = clock & 0xFF, units = (unit_now(c) - (clock >> 8)) & 0xFF;
    if (c->unit_s == 0 || units == 0xFF) /* another process is one ahead */
        return count;
    return units < count ? count - units : 0;
}

uint16_t
shm_clock_of_count(const struct shm_clock *c, unsigned count)
{
    return (uint16_t)(unit_now(c) << 8 | count);
}

/* Counts one more use, with a chance of 1 in ((count - SHM_CLOCK_COUNT_FIRST) * factor + 1). */
static unsigned
count_after_use(struct shm_clock *c, unsigned count)
{
    uint64_t above = count > SHM_CLOCK_COUNT_FIRST ? count - SHM_CLOCK_COUNT_FIRST : 0;
    if (count == SHM_CLOCK_COUNT_MAX || rand_below(&c->random, above * c->factor + 1) != 0)
        return count;
    return count + 1;
}

/* ---- all ------------------------------------------------------------------------------------------------- */

void
shm_clock_set(struct shm_clock *c, uint32_t now_s)
{
    c->now_s = now_s;
    if (c->kind == SHM_CLOCK_BOTH)
        c->now = clock_at(c->time, SHM_CLOCK_LEVELS - 1);
    else if (c->kind == SHM_CLOCK_HOW_OFTEN)
        c->now = shm_clock_of_count(c, SHM_CLOCK_COUNT_MAX);
    else
        c->now = shm_clock_of_idle(c, 0);
}

APART void
shm_clock_store(struct shm_clock *c, _Atomic uint16_t *clock)
{
    uint16_t now = c->now, then = atomic_load_explicit(clock, memory_order_relaxed);
    if (c->changes_only)
        return;
    if (c->kind == SHM_CLOCK_BOTH)
        now = clock_after_hit(c, then);
    else if (c->kind == SHM_CLOCK_HOW_OFTEN)
        now = shm_clock_of_count(c, count_after_use(c, shm_clock_count(c, then)));
    atomic_store_explicit(clock, now, memory_order_relaxed);
}

uint16_t
shm_clock_first(const struct shm_clock *c)
{
    if (c->kind == SHM_CLOCK_BOTH)
        return clock_at(c->time, 0);
    return c->kind == SHM_CLOCK_HOW_OFTEN ? shm_clock_of_count(c, SHM_CLOCK_COUNT_FIRST) : c->now;
}

/* Of two entries with the same count, the one that has been idle longer is evicted first. */
uint32_t
shm_clock_rank(const struct shm_clock *c, uint16_t clock)
{
    if (c->kind == SHM_CLOCK_BOTH) /* the policy has just changed, but not yet the clock */
        return age_of(c, clock);
    if (c->kind == SHM_CLOCK_WHEN)
        return shm_clock_idle_s(c, clock);
    return (SHM_CLOCK_COUNT_MAX - shm_clock_count(c, clock)) << 8 |
        ((unit_now(c) - (clock >> 8)) & 0xFF);
}

uint16_t
shm_clock_aged(const struct shm_clock *c, uint16_t clock)
{
    if (c->kind == SHM_CLOCK_BOTH)
        return with_capped_age(c, clock);
    if (c->kind == SHM_CLOCK_HOW_OFTEN) {
        bool old = c->unit_s && ((unit_now(c) - (clock >> 8)) & 0xFF) >= COUNT_LAG_MAX;
        return old ? shm_clock_of_count(c, shm_clock_count(c, clock)) : clock;
    }
    uint32_t idle_s = clock & OLD ? 0 : shm_clock_idle_s(c, clock);
    return idle_s > SHM_CLOCK_IDLE_MAX ? old_clock(c, idle_s) : clock;
}
