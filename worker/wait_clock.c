/* wait_clock.c - charges a request's wait to its event (see wait_clock.h). */
#include "worker/wait_clock.h"

#include "lib/base/clock.h"
#include "lib/base/xassert.h"
#include "runtime/server/stats.h"

_Static_assert(WAIT_EVENTS <= STATS_WAITS, "each has a place in the statistics");
_Static_assert(WAIT_EVENTS <= 32, "each has a bit in wait_clock.counted");

void
wait_clock_start(struct engine *e, struct wait_clock *clock, enum wait_event event)
{
    xassert(event >= WAIT_FIRST && event < WAIT_EVENTS); /* no request is held without a name */
    const uint32_t bit = 1u << event;
    if (clock->event == WAIT_NONE)
        clock->charged_ns = clock_ns();
    if (!(clock->counted & bit))
        stats_wait_add(e, event, 1, 0);
    clock->counted |= bit;
    clock->event = event;
}

void
wait_clock_charge(struct engine *e, struct wait_clock *clock, int64_t now_ns)
{
    if (clock->event == WAIT_NONE || now_ns <= clock->charged_ns)
        return;
    stats_wait_add(e, clock->event, 0, (uint64_t)(now_ns - clock->charged_ns));
    clock->charged_ns = now_ns;
}
