/* tick.c - see tick.h. */
#include "master/supervise/tick.h"

#include <unistd.h>

#include "lib/base/clock.h"
#include "runtime/server/control.h"
#include "runtime/server/doze.h"
#include "runtime/server/process.h"
#include "shm/alloc/shm_epoch.h"
#include "shm/alloc/shm_span.h"
#include "shm/shm_proc.h"

#define MS INT64_C(1000000)
#define QUIET_NS (2000 * MS) /* INFO's rates, over 1.6 s, are 0 by then */
/* The watchdog must not take a doze for a stall. It suspects one after a quarter of its timeout. */
#define TIMEOUT_MIN_MS (5 * DOZE_MS)
#define HZ_MAX 10 /* with more, the housekeeper's timer is shorter than the tick that ends a doze */

static bool
may_doze(const struct config_sh *config)
{
    return config_value(config, PARAM_WORKER_TIMEOUT) >= TIMEOUT_MIN_MS &&
        config_value(config, PARAM_HZ) <= HZ_MAX;
}

/* Is a worker in the middle of a turn, or does a slot wait for a successor? */
static bool
is_any_at_work(const struct heritage *h)
{
    const struct shm_region *r = h->region;
    for (unsigned slot = 0; slot < heritage_slots(h); slot++) {
        const uint32_t state = atomic_load(&r->slots[slot].state);
        if (state == SHM_PROC_VACANT)
            continue;
        if (state != SHM_PROC_UP || shm_proc_is_dead(r, slot))
            return true;
        if (slot < heritage_workers(h) && atomic_load(&r->slots[slot].epoch) != SHM_EPOCH_QUIESCENT)
            return true;
    }
    return false;
}

static void
wake_children(const struct heritage *h)
{
    for (unsigned slot = 0; slot < heritage_slots(h); slot++)
        if (atomic_load(&h->region->slots[slot].state) != SHM_PROC_VACANT)
            process_want(h, slot, 0);
    shm_span_wake_housekeeper(h->region);
}

int
tick_next(struct tick *t, const struct heritage *h, bool is_active)
{
    struct control_sh *control = h->region->shared;
    const int64_t now_ns = clock_ns();
    uint64_t firings;
    if (is_active || is_any_at_work(h) || !may_doze(&control->config.live))
        doze_interrupt(h);
    if (doze_take_activity(control, now_ns))
        *t = (struct tick){.active_ns = now_ns};
    if (read(h->doze_timer, &firings, sizeof firings) > 0)
        wake_children(h);
    if (!t->dozes && now_ns - t->active_ns >= QUIET_NS)
        t->dozes = doze_begin(control);
    if (!t->dozes)
        return DOZE_TICK_MS;
    return (int)(doze_sleep_ns(control, now_ns - DOZE_TICK_MS * MS) / MS) + 1;
}
