/* load_parallel.c - see load_parallel.h.
 *
 * A loader stores `began` and then reads `pass`; the persister raises `pass` and then reads
 * `began`. All are sequentially consistent, so the persister waits for each loader that has seen
 * the pass open.
 */
#include "persist/load_parallel.h"

#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "runtime/server/process.h"
#include "shm/alloc/shm_back.h"
#include "shm/alloc/shm_span.h"
#include "shm/shm_proc.h"

#define GATHER_NS 2000000000LL
#define STEP_NS 500000

struct pass {
    const struct heritage *heritage;
    struct loader *loader;
    uint64_t number;
};

static void
sleep_briefly(const struct heritage *h)
{
    shm_region_progress(h->region);
    nanosleep(&(struct timespec){.tv_nsec = STEP_NS}, NULL);
}

/* ---- the persister --------------------------------------------------------------------------- */

static unsigned
slot_of_part(const struct heritage *h, unsigned part)
{
    xassert(part >= 1 && part < h->count[SHM_PROC_LOADER]);
    return heritage_first(h, SHM_PROC_LOADER) + part - 1;
}

static bool
is_part_up(const struct heritage *h, unsigned part)
{
    const unsigned slot = slot_of_part(h, part);
    return atomic_load(&h->region->slots[slot].state) == SHM_PROC_UP &&
        !shm_proc_is_dead(h->region, slot);
}

void
load_parallel_request_loaders(struct loader *l, const struct heritage *h)
{
    const int64_t until_ns = clock_ns() + GATHER_NS;
    unsigned wanted = 1;
    xassert(l->parts == 1);
    if (atomic_load(&l->sh->total_bytes) < LOADING_SMALL_BYTES)
        return;
    while (wanted < h->count[SHM_PROC_LOADER] && shm_back_slot(h->region, slot_of_part(h, wanted)))
        wanted++;
    atomic_store(&l->sh->helpers, wanted - 1);
    eventfd_write(h->master_wake, 1);
    while (l->parts < wanted && clock_ns() < until_ns) {
        if (is_part_up(h, l->parts))
            l->parts++;
        else
            sleep_briefly(h);
    }
    atomic_store(&l->sh->helpers, l->parts - 1);
}

static void
close_pass(struct loading_sh *sh, const struct heritage *h)
{
    atomic_fetch_add(&sh->pass, atomic_load(&sh->pass) % 2);
    for (unsigned i = 1; i < h->count[SHM_PROC_LOADER]; i++)
        while (
            atomic_load(&sh->part[i].began) != atomic_load(&sh->part[i].ended) && is_part_up(h, i))
            sleep_briefly(h);
}

void
load_parallel_dismiss_loaders(struct loader *l, const struct heritage *h)
{
    close_pass(l->sh, h);
    atomic_store(&l->sh->helpers, 0);
    l->parts = 1;
}

/* Has a loader left the pass without completing it? */
static bool
has_lost_part(void *arg)
{
    const struct pass *p = arg;
    for (unsigned i = 1; i < p->loader->parts; i++) {
        const struct loading_part_sh *part = &p->loader->sh->part[i];
        const bool left = atomic_load(&part->ended) == p->number || !is_part_up(p->heritage, i);
        if (left && atomic_load(&part->done) != p->number)
            return true;
    }
    return false;
}

static enum load_result
await_parts(struct pass *p)
{
    struct loader *l = p->loader;
    for (unsigned i = 1; i < l->parts; i++) {
        while (atomic_load(&l->sh->part[i].done) != p->number) {
            if (has_lost_part(p))
                return LOAD_ANEW;
            sleep_briefly(p->heritage);
        }
        l->keys += atomic_load(&l->sh->part[i].keys);
    }
    return LOAD_DONE;
}

enum load_result
load_parallel_run(struct loader *l, const struct heritage *h)
{
    struct loading_sh *sh = l->sh;
    for (unsigned i = 0; i < l->parts; i++)
        atomic_store(&sh->part[i].at, 0);
    atomic_store(&sh->parts, l->parts);
    if (l->parts == 1)
        return loader_run(l) == LOAD_DONE ? LOAD_DONE : LOAD_FAILED;
    struct pass p = {h, l, atomic_fetch_add(&sh->pass, 1) + 1};
    xassert(p.number % 2 == 1 && l->expires_nothing && !l->keeps && !l->replace);
    l->stopped = has_lost_part;
    l->arg = &p;
    const bool done = loader_run(l) == LOAD_DONE && await_parts(&p) == LOAD_DONE;
    l->stopped = NULL;
    l->arg = NULL;
    close_pass(sh, h);
    if (done)
        return LOAD_DONE;
    if (loader_given_up(l))
        return LOAD_FAILED;
    log_warning("full sync: a loader process has ended; starting again with one process");
    load_parallel_dismiss_loaders(l, h);
    atomic_store(&sh->error_taken, 0); /* it may have died in the middle of its error */
    return LOAD_ANEW;
}

/* ---- a loader -------------------------------------------------------------------------------- */

static void
exit_if_ordered(const struct heritage *h, unsigned slot)
{
    if (process_orders(h) != PROCESS_GO_ON)
        process_end(h, slot);
}

static bool
is_pass_closed(void *arg)
{
    const struct pass *p = arg;
    exit_if_ordered(p->heritage, p->loader->engine->slot);
    return atomic_load(&p->loader->sh->pass) != p->number;
}

/* Each pass has a new engine, which remembers nothing of the keys that were wiped. */
static bool
run_part(const struct heritage *h, unsigned slot, unsigned own, unsigned parts, uint64_t number)
{
    static struct engine engine; /* too large for the stack */
    static struct loader l;
    struct pass p = {h, &l, number};
    if (!engine_open(&engine, h->region, slot))
        return false;
    shm_tx_make_bare(&engine.tx);
    loader_init(&l, &engine, own, parts);
    l.checks = atomic_load(&l.sh->phase) != LOADING_RUNS;
    l.attempt = atomic_load(&l.sh->attempt);
    l.expires_nothing = true;
    l.stopped = is_pass_closed;
    l.arg = &p;
    const bool done = loader_run(&l) == LOAD_DONE;
    l.arg = NULL;
    loader_release(&l);
    engine_close(&engine);
    if (!done) /* a bare transaction that fails leaves its claims */
        shm_span_sweep(h->region, slot);
    return done;
}

void
load_parallel_help(const struct heritage *h, unsigned slot)
{
    struct loading_sh *sh = &((struct control_sh *)h->region->shared)->loading;
    const unsigned own = slot - heritage_first(h, SHM_PROC_LOADER) + 1;
    if (own == LOADING_PARTS_MAX)
        return;
    struct loading_part_sh *part = &sh->part[own];
    atomic_store(&part->ended, atomic_load(&part->began)); /* for a dead predecessor */
    for (; own <= atomic_load(&sh->helpers); sleep_briefly(h)) {
        const uint64_t number = atomic_load(&sh->pass);
        exit_if_ordered(h, slot);
        if (number % 2 == 0 || atomic_exchange(&part->began, number) == number)
            continue;
        const unsigned parts = atomic_load(&sh->parts);
        if (atomic_load(&sh->pass) == number && own < parts &&
            run_part(h, slot, own, parts, number))
            atomic_store(&part->done, number);
        atomic_store(&part->ended, number);
    }
}
