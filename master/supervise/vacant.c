/* vacant.c - see vacant.h. */
#include "master/supervise/vacant.h"

#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "lib/base/log/log.h"
#include "master/ports.h"
#include "master/supervise/resize.h"
#include "runtime/connections/handoff.h"
#include "runtime/memory/cold.h"
#include "runtime/server/offload.h"
#include "shm/shm_proc.h"
#include "shm/index/shm_search.h"
#include "shm/shm_upgrade.h"

#define EVENTS 64

static int watch = -1; /* an epoll instance with the listeners of these slots */
static bool watched[SHM_SLOTS_MAX];

/* Drops the whole epoll instance, because a replaced listener cannot be removed by its number. */
static void
drop_epoll(void)
{
    if (watch >= 0)
        close(watch);
    watch = -1;
    memset(watched, 0, sizeof watched);
}

static void
watch_listeners(const struct heritage *h, unsigned slot)
{
    if (watch < 0)
        watch = epoll_create1(EPOLL_CLOEXEC);
    for (unsigned i = 0; i < h->addresses; i++) {
        int fd = h->listener[slot * h->addresses + i];
        struct epoll_event e = {.events = EPOLLIN, .data.u64 = slot * h->addresses + i};
        if (fd >= 0 && epoll_ctl(watch, EPOLL_CTL_ADD, fd, &e) != 0 && errno != EEXIST)
            return; /* no memory: the next turn tries again */
    }
    watched[slot] = true;
}

static void
unwatch_listeners(const struct heritage *h, unsigned slot)
{
    for (unsigned i = 0; i < h->addresses; i++)
        if (h->listener[slot * h->addresses + i] >= 0)
            epoll_ctl(watch, EPOLL_CTL_DEL, h->listener[slot * h->addresses + i], NULL);
    watched[slot] = false;
}

/* Is the slot empty, and no worker wanted there? Otherwise this has it filled. A connection may
 * have been handed to the worker while it exited. */
static bool
is_vacant(
    const struct heritage *h, const struct control_sh *control, unsigned slot, unsigned workers)
{
    if (atomic_load(&h->region->slots[slot].state) != SHM_PROC_VACANT)
        return false;
    bool wanted = heritage_is_offload(h, slot) ? offload_is_wanted(control, slot) : slot < workers;
    if (!wanted && handoff_waiting(h, slot) == 0)
        return true;
    return !shm_proc_fill(h->region, slot, true); /* no memory: the next turn tries again */
}

unsigned
vacant_update_workers(const struct heritage *h, const struct control_sh *control)
{
    unsigned n = 0, workers = resize_workers(h, control);
    for (unsigned slot = 0; slot < heritage_workers(h); slot++) {
        bool vacant = is_vacant(h, control, slot, workers);
        /* an offload worker accepts no clients, even if its slot has listeners of an earlier
         * program */
        bool serves = !vacant && !heritage_is_offload(h, slot);
        if (!serves && !watched[slot])
            watch_listeners(h, slot);
        else if (serves && watched[slot])
            unwatch_listeners(h, slot);
        n += vacant;
    }
    return n;
}

/* Has the first `wanted` slots of a kind filled. Returns how many of the others are vacant. */
static unsigned
fill_first(const struct heritage *h, enum shm_proc_kind kind, unsigned wanted)
{
    const unsigned first = heritage_first(h, kind);
    unsigned n = 0;
    for (unsigned i = 0; i < h->count[kind]; i++) {
        if (atomic_load(&h->region->slots[first + i].state) != SHM_PROC_VACANT)
            continue;
        n += i >= wanted || !shm_proc_fill(h->region, first + i, true);
    }
    return n;
}

unsigned
vacant_indexers(const struct heritage *h)
{
    return fill_first(h, SHM_PROC_INDEXER, shm_search_is_used(h->region) ? SHM_SLOTS_MAX : 0);
}

unsigned
vacant_cooler(const struct heritage *h, const struct control_sh *control, bool serves)
{
    static bool has_warned;
    const bool is_asked = cold_is_asked(control);
    if (is_asked)
        shm_upgrade_allow_cold(h->region);
    if (is_asked && h->count[SHM_PROC_COOLER] == 0 && !has_warned) {
        has_warned = true;
        log_warning("cold-compression is on, but the region has no place for the process that "
                    "compresses idle values: use fewer workers, or recreate the region");
    }
    return fill_first(h, SHM_PROC_COOLER, is_asked && serves);
}

unsigned
vacant_loaders(const struct heritage *h, const struct control_sh *control, bool starts)
{
    const struct loading_sh *l = &control->loading;
    return fill_first(h, SHM_PROC_LOADER, atomic_load(starts ? &l->parts : &l->helpers));
}

int
vacant_poll(void)
{
    return watch;
}

void
vacant_serve(const struct heritage *h, const struct control_sh *control)
{
    struct epoll_event e[EVENTS];
    int n = watch < 0 ? 0 : epoll_wait(watch, e, EVENTS, 0);
    for (int i = 0; i < n; i++) {
        unsigned place = (unsigned)e[i].data.u64;
        bool tls = place % h->addresses >= h->clear;
        if (h->listener[place] < 0 || !ports_hand_on(h, control, h->listener[place], tls)) {
            drop_epoll();
            return;
        }
    }
}
