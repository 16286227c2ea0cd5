/* health.c - is the server alive, and does it serve? (see health.h)
 *
 * The death of a worker is no reason for either: its successor is there within milliseconds.
 */
#include "telemetry/exporter/health.h"

#include "lib/base/clock.h"
#include "runtime/server/control.h"

#define STILL_S 30 /* a worker without a sign of life for so long hangs */

static bool
finish(struct buf *why, bool well)
{
    if (well)
        buf_append_str(why, "ok\n");
    return well;
}

/* What each worker's long commands have told of their progress, and when that changed last. */
static struct {
    uint64_t progress;
    int64_t moved_ns;
} seen[SHM_SLOTS_MAX];

void
health_look(const struct engine *e)
{
    for (unsigned w = 0; w < e->control->workers; w++) {
        uint64_t now = atomic_load_explicit(&e->region->slots[w].progress, memory_order_relaxed);
        if (now == seen[w].progress)
            continue;
        seen[w].progress = now;
        seen[w].moved_ns = clock_ns();
    }
}

/* Since the last turn of its loop, or the last step of a long command. */
static int64_t
silence_s(const struct engine *e, unsigned worker)
{
    const struct shm_slot_sh *s = &e->region->slots[worker];
    int64_t turned = (int64_t)atomic_load_explicit(&s->heartbeat_ns, memory_order_relaxed);
    int64_t moved = seen[worker].moved_ns;
    return (clock_ns() - (turned > moved ? turned : moved)) / 1000000000;
}

bool
health_is_live(const struct engine *e, struct buf *why)
{
    unsigned workers = e->control->workers, still = 0;
    for (unsigned w = 0; w < workers; w++)
        still += silence_s(e, w) >= STILL_S;
    if (still == workers)
        buf_printf(why, "none of %u workers has shown life for %d seconds\n", workers, STILL_S);
    return finish(why, still < workers);
}

bool
health_is_ready(const struct engine *e, struct buf *why)
{
    const struct control_sh *c = e->control;
    bool loads = loading_is_partial(&c->loading);
    bool ends = atomic_load(&c->persist.refuse_writes) & PERSIST_REFUSE_ENDING;
    unsigned up = 0;
    for (unsigned w = 0; w < c->workers; w++)
        up += atomic_load(&e->region->slots[w].state) == SHM_PROC_UP;
    if (loads)
        buf_printf(why, "data are loaded: %.1f %% so far\n", loading_progress(&c->loading).percent);
    if (ends)
        buf_append_str(why, "the server ends\n");
    if (up == 0)
        buf_printf(why, "none of %u workers serves\n", c->workers);
    return finish(why, !loads && !ends && up > 0);
}
