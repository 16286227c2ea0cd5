/* offload.c - see offload.h. */
#include "runtime/server/offload.h"

#include "runtime/server/control.h"
#include "runtime/server/part.h"

struct offload_sh {
    _Atomic uint32_t state[SHM_SLOTS_MAX]; /* C: enum offload_state, by slot */
    _Atomic bool queued[SHM_SLOTS_MAX];    /* S: offload_set_queued */
};

static struct offload_sh *
shared(const struct control_sh *c)
{
    return part_shared(c, PART_offload);
}

/* No process is there yet; one that goes on with another program's clients says so itself. */
static void
start(struct control_sh *c)
{
    for (unsigned slot = 0; slot < SHM_SLOTS_MAX; slot++) {
        atomic_store(&shared(c)->state[slot], OFFLOAD_NONE);
        atomic_store(&shared(c)->queued[slot], false);
    }
}

const struct part part_offload = {.name = "offload",
    .shared = sizeof(struct offload_sh),
    .start = start};

static bool
change(const struct control_sh *c, unsigned slot, uint32_t from, uint32_t to)
{
    return atomic_compare_exchange_strong(&shared(c)->state[slot], &from, to);
}

/* One that only sends what it has answered is free too, but then that client waits: another one is
 * better, also if it must be started. */
int
offload_claim(struct engine *e, const struct heritage *h, bool *starts)
{
    unsigned first = heritage_workers(h) - h->offloads, end = heritage_workers(h);
    *starts = false;
    for (unsigned slot = first; slot < end; slot++)
        if (atomic_load(&e->control->slot[slot].clients) == 0 &&
            change(e->control, slot, OFFLOAD_IDLE, OFFLOAD_TAKEN))
            return (int)slot;
    for (unsigned slot = first; slot < end && !*starts; slot++)
        *starts = atomic_load(&shared(e->control)->state[slot]) == OFFLOAD_WANTED;
    for (unsigned slot = first; slot < end && !*starts; slot++)
        *starts = change(e->control, slot, OFFLOAD_NONE, OFFLOAD_WANTED);
    if (*starts) {
        e->hooks.wake_master(e->hooks.arg);
        return -1;
    }
    for (unsigned slot = first; slot < end; slot++)
        if (change(e->control, slot, OFFLOAD_IDLE, OFFLOAD_TAKEN))
            return (int)slot;
    return -1;
}

void
offload_release(const struct engine *e, unsigned slot)
{
    change(e->control, slot, OFFLOAD_TAKEN, OFFLOAD_IDLE);
}

void
offload_set_queued(const struct engine *e, bool queued)
{
    _Atomic bool *own = &shared(e->control)->queued[e->slot];
    if (atomic_load_explicit(own, memory_order_relaxed) != queued) /* workers share the line */
        atomic_store(own, queued);
}

/* Offload workers have the last slots, so the walk cannot miss a request that moves meanwhile. */
bool
offload_has_work(const struct engine *e)
{
    const struct offload_sh *o = shared(e->control);
    for (unsigned slot = 0; slot < e->control->workers; slot++)
        if (atomic_load(&o->queued[slot]) ||
            (slot != e->slot && atomic_load(&o->state[slot]) == OFFLOAD_TAKEN))
            return true;
    return false;
}

void
offload_serves(const struct engine *e, bool busy)
{
    atomic_store(&shared(e->control)->state[e->slot], busy ? OFFLOAD_TAKEN : OFFLOAD_IDLE);
}

bool
offload_is_taken(const struct engine *e)
{
    return atomic_load(&shared(e->control)->state[e->slot]) == OFFLOAD_TAKEN;
}

bool
offload_ends(const struct engine *e)
{
    return change(e->control, e->slot, OFFLOAD_IDLE, OFFLOAD_NONE);
}

bool
offload_is_wanted(const struct control_sh *c, unsigned slot)
{
    return atomic_load(&shared(c)->state[slot]) != OFFLOAD_NONE;
}
