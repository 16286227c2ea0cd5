/* balance.c - the choice of a worker (see balance.h).
 *
 * A few more than others is left alone, so that short connections seldom pay for the way.
 */
#include "worker/balance.h"

#include <linux/filter.h>
#include <sys/param.h>
#include <sys/socket.h>

#include "lib/base/clock.h"
#include "lib/base/test_record.h"
#include "runtime/clients/clients.h"
#include "runtime/connections/descriptors.h"
#include "runtime/connections/handoff.h"
#include "runtime/long/exec_timer.h"
#include "runtime/pubsub/channels.h"
#include "runtime/server/doze.h"
#include "shm/shm_proc.h"
#include "worker/busy_script.h"
#include "worker/worker.h"

#define LATE_NS 250000000LL /* without a look at its timer, which is due every 100 ms */
#define SLACK 4             /* a quarter more than the fewest, and one, is even */
#define FAR 2               /* so many times as many, */
#define FAR_MORE 16         /* and so many, are far more */
#define BY_LOAD 0           /* the first word of worker-balance */
#define TICK_MIN_NS 50000000 /* the timer catches up after a delay; less time says little */
#define SUBSCRIBERS_MAX 64u /* gather on one worker; its wake-up then costs little beside their sends */
#define SPARE_RECORDS 4u /* for clients that other workers send at the same moment */

_Static_assert(SHM_SLOTS_MAX <= SPREAD_WORKERS_MAX, "a view has room for all workers");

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
    return doze_heartbeat_age_ns(w->engine.region, slot, clock_ns()) > LATE_NS;
}

/* Is the worker in the middle of something long? Such a one also has few clients. The epoch rises at least every 50 ms, except in a doze. */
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

bool
balance_packs(const struct worker *w)
{
    return w->balance.may_pack && config_number(&w->engine, PARAM_WORKER_BALANCE) == BY_LOAD;
}

void
balance_reserve(struct worker *w)
{
    if ((balance_packs(w) || test_record_moves() > 0) && !w->offloads)
        clients_reserve(&w->engine);
}

static bool
has_records_for(const struct worker *w, unsigned slot, uint64_t clients)
{
    return clients + SPARE_RECORDS < atomic_load(&w->engine.control->slot[slot].client_records);
}

bool
balance_has_record(const struct worker *w, unsigned slot)
{
    unsigned waiting = handoff_waiting(w->heritage, slot); /* first: these become clients */
    return has_records_for(w, slot, waiting + clients_of(w, slot));
}

/* Would a client of that worker have to wait, or get BUSY? */
static bool
is_stuck(const struct worker *w, unsigned slot)
{
    return slot == w->engine.slot ? busy_script_runs(w) : is_busy(w, slot) || balance_is_late(w, slot);
}

static bool
is_full(const struct worker *w, unsigned slot)
{
    return atomic_load(&w->engine.control->slot[slot].load_percent) >= SPREAD_FULL;
}

static bool
is_ready(const struct worker *w, unsigned slot)
{
    return (slot == w->engine.slot || is_up(w, slot)) && !is_stuck(w, slot) &&
        has_records_for(w, slot, clients_of(w, slot));
}

/* ---- new clients ----------------------------------------------------------------------------- */

/* So many of the first workers get new clients: those that the load needs, and more until one of
 * them can take a client. */
static unsigned
candidates(const struct worker *w)
{
    unsigned workers = serving(w), width = atomic_load(&w->engine.control->spread_width);
    for (unsigned slot = 0; slot < workers && width < workers && balance_packs(w); slot++)
        if (clients_of(w, slot) < SPREAD_CLIENTS_MAX && is_ready(w, slot) && !is_full(w, slot))
            return MAX(width, slot + 1);
    return workers;
}

/* Workers that a client does not go to, besides those that are stuck. */
enum avoid { AVOID_ABSENT = 1, AVOID_FULL = 2 };

static bool
is_avoided(const struct worker *w, unsigned slot, unsigned avoid)
{
    return is_stuck(w, slot) || ((avoid & AVOID_ABSENT) && !is_up(w, slot)) ||
        ((avoid & AVOID_FULL) && is_full(w, slot));
}

/* Of the first `workers`, the slot that has the fewest; this one's if no other has clearly fewer. */
static unsigned
emptiest(const struct worker *w, unsigned workers, unsigned avoid)
{
    unsigned own = w->engine.slot, best = own;
    uint64_t mine = own < workers && !is_avoided(w, own, avoid) ? clients_of(w, own) : UINT64_MAX;
    uint64_t fewest = mine;
    for (unsigned i = 1; i <= workers && fewest > 0; i++) {
        unsigned slot = (own + i) % workers;
        uint64_t n = clients_of(w, slot);
        if (slot == own || n >= fewest || is_avoided(w, slot, avoid))
            continue;
        n += handoff_waiting(w->heritage, slot);
        if (n < fewest) {
            best = slot;
            fewest = n;
        }
    }
    return mine > fewest + fewest / SLACK + 1 ? best : own;
}

/* The worker for a client that can move again later. A full one gets it only if all are full. */
static unsigned
best_candidate(const struct worker *w, unsigned avoid)
{
    unsigned workers = candidates(w);
    for (unsigned slot = 0; slot < workers && balance_packs(w); slot++)
        if (!is_full(w, slot) && is_ready(w, slot))
            return emptiest(w, workers, avoid | AVOID_FULL);
    return emptiest(w, workers, avoid);
}

unsigned
balance_receiver(const struct worker *w)
{
    return best_candidate(w, AVOID_ABSENT);
}

bool
balance_is_spread(const struct worker *w)
{
    return atomic_load_explicit(&w->engine.control->spread_width, memory_order_relaxed) > 1 && balance_packs(w);
}

/* A full worker gives active clients away. If it has none, its subscribers are the load (see publish_load). */
static bool
has_room_for_subscriber(const struct worker *w, unsigned slot)
{
    const struct control_slot_sh *s = &w->engine.control->slot[slot];
    return slot < serving(w) && is_ready(w, slot) && balance_has_record(w, slot) &&
        atomic_load(&s->listening) < SUBSCRIBERS_MAX && (!is_full(w, slot) || atomic_load(&s->active_clients) > 1);
}

unsigned
balance_subscriber_receiver(const struct worker *w, const struct channels_audience *a)
{
    unsigned own = w->engine.slot, best = own;
    for (unsigned i = 0; i < a->n; i++) {
        const unsigned slot = a->worker[i].slot;
        if (slot == own)
            return own;
        if (best == own && has_room_for_subscriber(w, slot))
            best = slot;
    }
    /* The first worker wakes for a message anyway when the load has ended, because it has the publishers then. */
    return best == own && a->n > 0 && has_room_for_subscriber(w, 0) ? 0 : best;
}

unsigned
balance_drawn_receiver(const struct worker *w)
{
    unsigned one_in = test_record_moves();
    uint64_t drawn;
    if (one_in == 0 || !test_record_draw(&drawn) || drawn % one_in != 0)
        return w->engine.slot;
    unsigned slot = (unsigned)(drawn / one_in % serving(w));
    return is_ready(w, slot) && balance_has_record(w, slot) ? slot : w->engine.slot;
}

bool
balance_is_far(const struct worker *w, unsigned receiver)
{
    return clients_of(w, w->engine.slot) > FAR * clients_of(w, receiver) + FAR_MORE;
}

bool
balance_hand_over(const struct worker *w, int fd, bool tls)
{
    unsigned slot = tls ? emptiest(w, serving(w), 0) : best_candidate(w, 0);
    return slot != w->engine.slot && handoff_give(w->heritage, slot, fd, tls);
}

/* Has the kernel choose the first listener of each address, which saves handing connections over.
 * With an index out of range it chooses by hash again: SO_ATTACH_REUSEPORT_CBPF in socket(7). If
 * the call fails, connections still reach their worker. */
static void
steer(struct worker *w)
{
    const struct heritage *h = w->heritage;
    bool first = balance_packs(w) && candidates(w) == 1;
    struct sock_filter index = BPF_STMT(BPF_RET | BPF_K, first ? 0 : UINT32_MAX);
    struct sock_fprog program = {.len = 1, .filter = &index};
    if (w->balance.steered == first)
        return;
    w->balance.steered = first;
    for (unsigned i = 0; i < h->clear; i++)
        setsockopt(h->listener[i], SOL_SOCKET, SO_ATTACH_REUSEPORT_CBPF, &program, sizeof program);
}

/* ---- the load -------------------------------------------------------------------------------- */

void
balance_start(struct worker *w)
{
    w->balance = (struct balance){.may_pack = w->shared && descriptors_are_shared(),
        .tick_ns = clock_ns(),
        .busy_ns = atomic_load(&w->engine.control->slot[w->engine.slot].turn_ns),
        .cpu_ns = exec_timer_cpu_ns(),
        .steered = -1};
    balance_reserve(w);
}

static void
publish_load(struct worker *w, int64_t now_ns)
{
    struct balance *b = &w->balance;
    struct control_slot_sh *own = &w->engine.control->slot[w->engine.slot];
    uint64_t busy_ns = atomic_load(&own->turn_ns);
    b->load_ns = busy_ns - b->busy_ns;
    uint64_t percent = b->load_ns * 100 / (uint64_t)(now_ns - b->tick_ns);
    atomic_store(&own->load_percent, (uint32_t)MIN(percent, 100));
    /* Subscribers send nothing. They count as one client, so that a lone publisher moves away. */
    atomic_store(&own->active_clients, b->active + (atomic_load(&own->listening) > 0));
    int64_t cpu_ns = exec_timer_cpu_ns();
    b->cpu = (unsigned)((cpu_ns - b->cpu_ns) * 100 / (now_ns - b->tick_ns));
    b->cpu_ns = cpu_ns;
    b->active = 0;
    b->tick_ns = now_ns;
    b->busy_ns = busy_ns;
}

bool
balance_is_main_client(const struct worker *w, uint64_t busy_ns)
{
    return w->engine.slot < w->balance.spread.width && busy_ns > w->balance.load_ns / 2;
}

static void
apply_rules(struct worker *w, unsigned workers)
{
    struct control_sh *control = w->engine.control;
    uint32_t seen = atomic_load(&control->spread_width);
    struct spread_view v = {.workers = workers,
        .width = MIN(MAX(seen, 1), workers),
        .self = w->engine.slot,
        .cpu = w->balance.cpu};
    for (unsigned slot = 0; slot < workers; slot++)
        v.worker[slot] = (struct spread_worker){.ready = is_ready(w, slot),
            .load = atomic_load(&control->slot[slot].load_percent),
            .active = atomic_load(&control->slot[slot].active_clients),
            .clients = (unsigned)clients_of(w, slot)};
    unsigned width = spread_tick(&w->balance.spread, &v);
    if (atomic_load(&control->slot[v.self].listening) > 0) /* the subscribers' turn: they stay */
        spread_deal(&w->balance.spread, false);
    if (width != seen) /* if another worker was faster, its decision stands */
        atomic_compare_exchange_strong(&control->spread_width, &seen, width);
}

void
balance_tick(struct worker *w, int64_t now_ns)
{
    unsigned workers = serving(w);
    if (!w->balance.may_pack || now_ns - w->balance.tick_ns < TICK_MIN_NS)
        return;
    publish_load(w, now_ns);
    balance_reserve(w);
    if (balance_packs(w) && w->engine.slot < workers)
        apply_rules(w, workers);
    else
        w->balance.spread = (struct spread){0};
    if (w->engine.slot < MIN(workers, 2)) /* the second worker notices when the first is stuck */
        steer(w);
}
