/* clock.c - the two clocks in whole numbers (see clock.h).
 *
 * The kernel's own calls, as numbers that can be subtracted. They go through clock_gettime and nothing else, so that a test which
 * wraps that call decides what time it is.
 */
#include "lib/base/clock.h"

#ifdef KVSTASH_CRASH_POINTS
#include <stdlib.h>
#endif

#define SECOND_NS 1000000000LL

/* Clocks of machines differ in speed. Test builds can have one of so many percent, for all that measures; the wall clock, and what the
 * kernel waits for, stay as they are. */
#ifdef KVSTASH_CRASH_POINTS
static int64_t percent = 100;

__attribute__((constructor)) static void
read_speed(void)
{
    const char *text = getenv("KVSTASH_TEST_CLOCK_PERCENT");
    percent = text ? strtol(text, NULL, 10) : 100;
}

static int64_t
at_own_speed(int64_t ns)
{
    return percent == 100 ? ns : ns / 100 * percent + ns % 100 * percent / 100;
}
#else
#define at_own_speed(ns) (ns)
#endif

int64_t
clock_wall_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_REALTIME, &t);
    return (int64_t)t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

/* The coarse clock is some milliseconds late, which matters only near the end of a second. */
int64_t
clock_wall_s(void)
{
    struct timespec t;
    clock_gettime(CLOCK_REALTIME_COARSE, &t);
    if (t.tv_nsec >= SECOND_NS / 10 * 9)
        clock_gettime(CLOCK_REALTIME, &t);
    return t.tv_sec;
}

static int64_t
system_ns(clockid_t id)
{
    struct timespec t;
    clock_gettime(id, &t);
    return (int64_t)t.tv_sec * SECOND_NS + t.tv_nsec;
}

int64_t
clock_ns(void)
{
    return at_own_speed(system_ns(CLOCK_MONOTONIC));
}

int64_t
clock_boot_ns(void)
{
    return at_own_speed(system_ns(CLOCK_BOOTTIME));
}

int64_t
clock_ms(void)
{
    return clock_ns() / 1000000;
}

struct timespec
clock_after_us(int64_t us)
{
    int64_t ns = system_ns(CLOCK_MONOTONIC) + us * 1000;
    return (struct timespec){.tv_sec = ns / SECOND_NS, .tv_nsec = ns % SECOND_NS};
}
