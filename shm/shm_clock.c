/* shm_clock.c - what access clocks say (see shm_clock.h). */
#include "shm/shm_clock.h"

#include <stdlib.h>

#define OLD 0x8000u /* the form for what was used long ago */
#define FINE_MASK 0x7FFFu
#define OLD_UNIT_BITS 9u   /* of seconds */
#define AHEAD 60u          /* s that another process's time may be before ours */
#define COUNT_LAG_MAX 128u /* units that a counter may not have been looked at for */
#define LEAD_MAX                                                                                   \
    (5 * (int)SHM_CLOCK_HALF_LIFE) /* of 32 uses at once; more would only be forgotten later */
#define LEAD_SLACK 64              /* that another process's time may be ahead */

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

/* How much later than now the clock stands. More than any use could bring says nothing: it is of another kind. */
static int
lead_of(const struct shm_clock *c, uint16_t clock)
{
    int lead = (int16_t)(uint16_t)(clock - c->time);
    return lead > LEAD_MAX + LEAD_SLACK ? INT16_MIN : lead;
}

/* One more use: log2(2^lead + 1), exact where the sum is a power of two, and a straight line between. */
static uint16_t
scored(const struct shm_clock *c, uint16_t clock)
{
    int lead = lead_of(c, clock);
    unsigned apart = (unsigned)abs(lead) / SHM_CLOCK_HALF_LIFE;
    lead = (lead > 0 ? lead : 0) + (int)(apart < 32 ? SHM_CLOCK_HALF_LIFE >> apart : 0);
    return (uint16_t)(c->time + (lead < LEAD_MAX ? lead : LEAD_MAX));
}

static unsigned
uses_of(const struct shm_clock *c, uint16_t clock)
{
    int lead = lead_of(c, clock);
    return lead < 0 ? 0 : 1u << (unsigned)lead / SHM_CLOCK_HALF_LIFE;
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

/* One more use, with a chance of 1 to as many as the counter is above its beginning, times the factor. */
static unsigned
counted(struct shm_clock *c, unsigned count)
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
        c->now = (uint16_t)(c->time + LEAD_MAX);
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
        now = scored(c, then);
    else if (c->kind == SHM_CLOCK_HOW_OFTEN)
        now = shm_clock_of_count(c, counted(c, shm_clock_count(c, then)));
    atomic_store_explicit(clock, now, memory_order_relaxed);
}

uint16_t
shm_clock_first(const struct shm_clock *c)
{
    if (c->kind == SHM_CLOCK_BOTH)
        return c->time;
    return c->kind == SHM_CLOCK_HOW_OFTEN ? shm_clock_of_count(c, SHM_CLOCK_COUNT_FIRST) : c->now;
}

/* Of two that were used as often the one that was not used for longer goes. */
uint32_t
shm_clock_rank(const struct shm_clock *c, uint16_t clock)
{
    if (c->kind == SHM_CLOCK_BOTH)
        return (uint32_t)(INT16_MAX - lead_of(c, clock));
    if (c->kind == SHM_CLOCK_WHEN)
        return shm_clock_idle_s(c, clock);
    return (SHM_CLOCK_COUNT_MAX - shm_clock_count(c, clock)) << 8 |
        ((unit_now(c) - (clock >> 8)) & 0xFF);
}

uint16_t
shm_clock_aged(const struct shm_clock *c, uint16_t clock)
{
    if (c->kind ==
        SHM_CLOCK_BOTH) /* its time goes on only while keys are evicted, those that lag first */
        return clock;
    if (c->kind == SHM_CLOCK_HOW_OFTEN) {
        bool old = c->unit_s && ((unit_now(c) - (clock >> 8)) & 0xFF) >= COUNT_LAG_MAX;
        return old ? shm_clock_of_count(c, shm_clock_count(c, clock)) : clock;
    }
    uint32_t idle_s = clock & OLD ? 0 : shm_clock_idle_s(c, clock);
    return idle_s > SHM_CLOCK_IDLE_MAX ? old_clock(c, idle_s) : clock;
}
