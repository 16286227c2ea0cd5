/* offload.c - see offload.h. */
#include "runtime/server/offload.h"

#include "runtime/server/control.h"
#include "runtime/server/part.h"

struct offload_sh {
    _Atomic uint32_t state[SHM_SLOTS_MAX]; /* C: enum offload_state, by slot */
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
    for (unsigned slot = 0; slot < SHM_SLOTS_MAX; slot++)
        atomic_store(&shared(c)->state[slot], OFFLOAD_NONE);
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
