/* balance.c - the choice of a worker (see balance.h).
 *
 * A few more than others is left alone, so that short connections seldom pay for the way.
 */
#include "worker/balance.h"

#include "lib/base/clock.h"
#include "runtime/connections/handed.h"
#include "shm/shm_proc.h"

#define LATE_NS 250000000LL /* without a look at its timer, which is due every 100 ms */
#define SLACK 4             /* a quarter more than the fewest, and one, is even */
#define FAR 2               /* so many times as many, */
#define FAR_MORE 16         /* and so many, are far more */

static bool
is_up(const struct worker *w, unsigned slot)
{
    const struct shm_region *r = w->engine.region;
    return atomic_load(&r->slots[slot].state) == SHM_PROC_UP && !shm_proc_is_dead(r, slot);
}

static uint64_t
clients_of(const struct worker *w, unsigned slot)
{
    /* the heir of a dead worker begins with none, and is there in some milliseconds */
    if (!is_up(w, slot))
        return 0;
    return atomic_load_explicit(&w->engine.control->slot[slot].clients, memory_order_relaxed);
}

bool
balance_is_late(const struct worker *w, unsigned slot)
{
    return clock_ns() - (int64_t)atomic_load_explicit(&w->engine.region->slots[slot].heartbeat_ns, memory_order_relaxed) > LATE_NS;
}

/* Is the worker in the middle of something long? Such a one also has few clients. The epoch rises at least every 50 ms. */
static bool
is_busy(const struct worker *w, unsigned slot)
{
    const struct shm_region *r = w->engine.region;
    uint64_t epoch = atomic_load(&r->slots[slot].epoch);
    return epoch != SHM_EPOCH_QUIESCENT && epoch + 1 < atomic_load(&r->header->epoch);
}

/* How many are to serve: there may be more. */
static unsigned
serving(const struct worker *w)
{
    unsigned places = heritage_workers(w->heritage);
    int64_t wanted = config_number(&w->engine, PARAM_WORKERS);
    return wanted > 0 && wanted < places ? (unsigned)wanted : places;
}

bool
balance_is_to_rest(const struct worker *w)
{
    return w->engine.slot >= serving(w);
}

/* The slot whose worker has the fewest; this one's if no other has clearly fewer. `up`: an heir that is not there yet gets none. */
static unsigned
emptiest(const struct worker *w, bool up)
{
    unsigned own = w->engine.slot, best = own, workers = serving(w);
    uint64_t mine = own < workers ? clients_of(w, own) : UINT64_MAX, fewest = mine;
    for (unsigned i = 1; i <= workers && fewest > 0; i++) {
        unsigned slot = (own + i) % workers;
        uint64_t n = clients_of(w, slot);
        if (slot == own || n >= fewest || is_busy(w, slot) || balance_is_late(w, slot) || (up && !is_up(w, slot)))
            continue;
        n += handed_waiting(w->heritage, slot);
        if (n < fewest) {
            best = slot;
            fewest = n;
        }
    }
    return mine > fewest + fewest / SLACK + 1 ? best : own;
}

unsigned
balance_receiver(const struct worker *w)
{
    return emptiest(w, true);
}

bool
balance_is_far(const struct worker *w, unsigned receiver)
{
    return clients_of(w, w->engine.slot) > FAR * clients_of(w, receiver) + FAR_MORE;
}

bool
balance_hand_over(const struct worker *w, int fd, bool tls)
{
    unsigned slot = emptiest(w, false);
    return slot != w->engine.slot && handed_give(w->heritage, slot, fd, tls);
}
