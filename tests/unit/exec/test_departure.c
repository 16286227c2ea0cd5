/* test_departure.c - what a server knows of keys that it sends, or has sent back. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "lib/base/clock.h"
#include "runtime/exec/departure.h"
#include "runtime/server/control.h"

#define WORKERS 2u
#define MANY 5000u

static struct engine engine;
static int64_t now_ms = 1000000;

int64_t __wrap_clock_ms(void);

int64_t
__wrap_clock_ms(void)
{
    return now_ms;
}

static void
begin(void)
{
    size_t bytes = (control_bytes(WORKERS, 0) + 63) / 64 * 64;
    engine.control = aligned_alloc(64, bytes);
    cr_assert(engine.control);
    memset(engine.control, 0, bytes);
    engine.control->workers = WORKERS;
}

static void
end(void)
{
    free(engine.control);
}

TestSuite(departure, .init = begin, .fini = end);

static uint64_t
position(unsigned i)
{
    return i * 0x9e3779b97f4a7c15u;
}

Test(departure, returned_keys_are_known_for_a_second_however_many)
{
    unsigned known = 0;
    cr_assert_not(departure_has_returned(&engine, position(1)));
    for (unsigned i = 1; i <= MANY; i++)
        departure_returns(&engine, position(i));
    departure_inherit(&engine); /* the worker that has sent them dies */
    now_ms += DEPARTURE_BACK_MS - 1;
    for (unsigned i = 1; i <= MANY; i++)
        known += departure_has_returned(&engine, position(i));
    cr_assert_eq(known, MANY);
    now_ms++;
    for (unsigned i = 1; i <= MANY; i++)
        cr_assert_not(departure_has_returned(&engine, position(i)));
}

/* The other server may still read what the dead worker has sent, which its successor alone finds out. */
Test(departure, a_dead_workers_key_is_taken_over_once_and_not_too_early)
{
    struct engine other = {.control = engine.control, .slot = 1};
    cr_assert(departure_begin(&engine, position(1)));
    cr_assert_not(departure_begin(&other, position(1)));
    departure_inherit(&engine);
    cr_assert(departure_is_left(&other, position(1)));
    cr_assert_not(departure_begin(&other, position(1)));
    departure_tick(&engine);
    cr_assert(departure_begin(&other, position(1)));
    cr_assert_not(departure_is_left(&engine, position(1)));
    cr_assert_not(departure_begin(&engine, position(1)));
    departure_leave(&other, position(1)); /* it could not go on */
    cr_assert(departure_begin(&engine, position(1)));
    departure_end(&engine, position(1));
    cr_assert_not(departure_has(&engine, position(1)));
}

Test(departure, what_nobody_takes_over_is_forgotten)
{
    struct engine other = {.control = engine.control, .slot = 1};
    cr_assert(departure_begin(&engine, position(1)));
    departure_inherit(&engine);
    for (unsigned i = 1; i < DEPARTURE_LEFT; i++)
        departure_tick(&engine);
    cr_assert(departure_is_left(&other, position(1))); /* who asks is about to take it over */
    departure_tick(&engine);
    cr_assert(departure_has(&engine, position(1)));
    for (unsigned i = 1; i < DEPARTURE_LEFT; i++)
        departure_tick(&engine);
    cr_assert_not(departure_any(engine.control));
    cr_assert(departure_begin(&engine, position(1)));
    departure_inherit(&engine);
    departure_close(&engine); /* no other worker follows in its place */
    cr_assert_not(departure_any(engine.control));
}
