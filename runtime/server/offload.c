/* offload.c - see offload.h. */
#include "runtime/server/offload.h"

#include "lib/base/clock.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"

#define STUCK_MS 1000

/* The worker that has claimed the slot writes this, and the offload worker reads it. */
struct given_sh {
    _Atomic uint64_t client; /* 0: there is nothing */
    struct offload_script script;
};

struct offload_sh {
    _Atomic uint32_t state[SHM_SLOTS_MAX]; /* C: enum offload_state, by slot */
    _Atomic bool queued[SHM_SLOTS_MAX];    /* S: offload_set_queued */
    struct given_sh given[SHM_SLOTS_MAX];
    _Atomic int64_t taken_ms;          /* C: when a slot was last claimed; monotonic */
    _Atomic uint64_t moves, undone_ns; /* C */
};

static struct offload_sh *
offload_shared(const struct control_sh *c)
{
    return part_shared(c, PART_offload);
}

/* No offload worker runs yet. One that inherits clients from the previous program sets its state
 * itself. */
static void
reset_offload_slots(struct control_sh *c)
{
    for (unsigned slot = 0; slot < SHM_SLOTS_MAX; slot++) {
        atomic_store(&offload_shared(c)->state[slot], OFFLOAD_NONE);
        atomic_store(&offload_shared(c)->queued[slot], false);
        atomic_store(&offload_shared(c)->given[slot].client, 0);
    }
}

const struct part part_offload = {.name = "offload",
    .shared = sizeof(struct offload_sh),
    .start = reset_offload_slots};

static bool
change_state(const struct control_sh *c, unsigned slot, uint32_t from, uint32_t to)
{
    bool changed = atomic_compare_exchange_strong(&offload_shared(c)->state[slot], &from, to);
    if (changed && to == OFFLOAD_TAKEN)
        atomic_store(&offload_shared(c)->taken_ms, clock_ms());
    return changed;
}

/* An offload worker that is still sending a reply is free too, but its client would then wait. So
 * this prefers another one, even if that must be started. */
int
offload_claim(struct engine *e, const struct heritage *h, bool *starts)
{
    unsigned first = heritage_workers(h) - h->offloads, end = heritage_workers(h);
    *starts = false;
    for (unsigned slot = first; slot < end; slot++)
        if (atomic_load(&e->control->slot[slot].clients) == 0 &&
            change_state(e->control, slot, OFFLOAD_IDLE, OFFLOAD_TAKEN))
            return (int)slot;
    for (unsigned slot = first; slot < end && !*starts; slot++)
        *starts = atomic_load(&offload_shared(e->control)->state[slot]) == OFFLOAD_WANTED;
    for (unsigned slot = first; slot < end && !*starts; slot++)
        *starts = change_state(e->control, slot, OFFLOAD_NONE, OFFLOAD_WANTED);
    if (*starts) {
        e->hooks.wake_master(e->hooks.arg);
        return -1;
    }
    for (unsigned slot = first; slot < end; slot++)
        if (change_state(e->control, slot, OFFLOAD_IDLE, OFFLOAD_TAKEN))
            return (int)slot;
    return -1;
}

void
offload_give_script(
    const struct engine *e, unsigned slot, uint64_t client, struct offload_script script)
{
    struct given_sh *given = &offload_shared(e->control)->given[slot];
    given->script = script;
    atomic_store(&given->client, client); /* pairs with the exchange in offload_take_script */
}

struct offload_script
offload_take_script(const struct engine *e, uint64_t client)
{
    struct given_sh *given = &offload_shared(e->control)->given[e->slot];
    const struct offload_script none = {0};
    bool is_own = client != 0 && atomic_compare_exchange_strong(&given->client, &client, 0);
    return is_own ? given->script : none;
}

void
offload_release(const struct engine *e, unsigned slot)
{
    change_state(e->control, slot, OFFLOAD_TAKEN, OFFLOAD_IDLE);
}

void
offload_set_queued(const struct engine *e, bool queued)
{
    _Atomic bool *own = &offload_shared(e->control)->queued[e->slot];
    if (atomic_load_explicit(own, memory_order_relaxed) != queued) /* workers share the line */
        atomic_store(own, queued);
}

/* Offload workers have the last slots, so the walk cannot miss a request that moves meanwhile. */
bool
offload_has_work(const struct engine *e)
{
    const struct offload_sh *o = offload_shared(e->control);
    for (unsigned slot = 0; slot < e->control->workers; slot++)
        if (atomic_load(&o->queued[slot]) ||
            (slot != e->slot && atomic_load(&o->state[slot]) == OFFLOAD_TAKEN))
            return true;
    return false;
}

bool
offload_are_stuck(const struct engine *e)
{
    const struct offload_sh *o = offload_shared(e->control);
    int64_t taken = 0;
    for (unsigned slot = 0; slot < e->control->workers; slot++)
        taken += atomic_load(&o->state[slot]) == OFFLOAD_TAKEN;
    return taken >= config_number(e, PARAM_OFFLOAD_WORKERS) &&
        clock_ms() - atomic_load(&o->taken_ms) > STUCK_MS;
}

void
offload_count_move(const struct engine *e)
{
    atomic_fetch_add_explicit(&offload_shared(e->control)->moves, 1, memory_order_relaxed);
}

void
offload_count_undone(const struct engine *e, uint64_t ns)
{
    atomic_fetch_add_explicit(&offload_shared(e->control)->undone_ns, ns, memory_order_relaxed);
}

uint64_t
offload_moves(const struct control_sh *c)
{
    return atomic_load_explicit(&offload_shared(c)->moves, memory_order_relaxed);
}

uint64_t
offload_undone_ns(const struct control_sh *c)
{
    return atomic_load_explicit(&offload_shared(c)->undone_ns, memory_order_relaxed);
}

void
offload_reset_counts(const struct control_sh *c)
{
    atomic_store(&offload_shared(c)->moves, 0);
    atomic_store(&offload_shared(c)->undone_ns, 0);
}

void
offload_serves(const struct engine *e, bool busy)
{
    atomic_store(&offload_shared(e->control)->state[e->slot], busy ? OFFLOAD_TAKEN : OFFLOAD_IDLE);
}

bool
offload_is_taken(const struct engine *e)
{
    return atomic_load(&offload_shared(e->control)->state[e->slot]) == OFFLOAD_TAKEN;
}

bool
offload_try_exit(const struct engine *e)
{
    return change_state(e->control, e->slot, OFFLOAD_IDLE, OFFLOAD_NONE);
}

bool
offload_is_wanted(const struct control_sh *c, unsigned slot)
{
    return atomic_load(&offload_shared(c)->state[slot]) != OFFLOAD_NONE;
}
