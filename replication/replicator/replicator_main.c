/* replicator_main.c - the entry point and event loop of the replicator process.
 *
 * This process owns all replication sockets, so workers serve clients and never wait for another
 * server. A worker that receives PSYNC hands the connection over to it (replica/sync_handoff.h),
 * and may borrow it later (lend.h).
 *
 * Process: replicator, one. Locks: none held between callbacks. Crash: the next replicator finds
 * the backlog in the region, and the replicas reconnect.
 */
#include <stdlib.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "replication/replica/failover.h"
#include "replication/replica/managed.h"
#include "replication/replica/votes.h"
#include "replication/replicator/broadcast.h"
#include "replication/replicator/candidate.h"
#include "replication/replicator/helper.h"
#include "replication/replicator/downstream.h"
#include "replication/replicator/token_store.h"
#include "replication/replicator/upstream.h"
#include "replication/replicator/role.h"
#include "runtime/server/doze.h"
#include "runtime/server/process.h"
#include "runtime/server/report.h"
#include "runtime/server/sealed.h"
#include "runtime/server/usage.h"
#include "search/store/search_upkeep.h"
#include "shm/shm_crash.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/shm_proc.h"
#include "shm/log/shm_ring_back.h"

#define USAGE_CRONS 5
#define SOON_S 0.001

/* The loop waits no longer than this. */
static void
come_back(struct replicator *r, double seconds)
{
    ev_timer_stop(r->loop, &r->soon);
    ev_timer_set(&r->soon, seconds, 0.);
    ev_timer_start(r->loop, &r->soon);
}

/* The master process has died. Before it exits, the replicator sends the replicas all that the
 * persister still adds to the stream, which includes every acknowledged write. */
static void
end_as_orphan(struct replicator *r)
{
    bool is_last = shm_proc_is_dead(
        r->engine.region, heritage_first(r->heritage, SHM_PROC_PERSISTER));
    downstream_serve_all(r);
    if (is_last && downstream_all_sent(r))
        _exit(1);
    come_back(r, SOON_S);
}

static void
on_before_wait(struct ev_loop *loop, ev_prepare *p, int events)
{
    struct replicator *r = ev_userdata(loop);
    struct shm_slot_sh *own = &r->engine.region->slots[r->engine.slot];
    uint64_t seen = replica_offset(r->sh);
    (void)p;
    (void)events;
    engine_publish(&r->engine);
    doze_pace_cron(r->engine.control, loop, &r->cron);
    if (process_is_orphan()) {
        end_as_orphan(r);
        return;
    }
    search_upkeep(&r->engine);
    failover_look(&r->engine, resign_survey(r));
    resign_watch(r);
    lease_note(r);
    if (token_store_turn(r) || role_turn(r))
        come_back(r, SOON_S);
    broadcast_turn(r->broadcast);
    if (r->replicas) {
        downstream_serve_all(r);
        atomic_store(&own->sleeping, 1);
        /* pairs with the fence of stream_feed_wake_replicator */
        atomic_thread_fence(memory_order_seq_cst);
        if (replica_offset(r->sh) != seen)
            downstream_serve_all(r);
    }
    if (!broadcast_sleeps(r->broadcast))
        come_back(r, 0.);
    lend_links(r);
}

static void
on_after_wait(struct ev_loop *loop, ev_check *c, int events)
{
    struct replicator *r = ev_userdata(loop);
    struct shm_slot_sh *own = &r->engine.region->slots[r->engine.slot];
    (void)c;
    (void)events;
    atomic_store(&own->sleeping, 0);
    atomic_fetch_add_explicit(&own->progress, 1, memory_order_relaxed);
    lend_take_back(r); /* libev calls this before the watchers that have ended the wait */
}

/* Does another server or a sentinel count on this one's timers? */
static bool
has_peers(struct replicator *r)
{
    return r->replicas || replica_role(r->sh).host[0] || r->engine.cluster ||
        votes_on(&r->engine) || managed_on(&r->engine);
}

static void
on_cron(struct ev_loop *loop, ev_timer *t, int events)
{
    struct replicator *r = ev_userdata(loop);
    static unsigned crons;
    (void)t;
    (void)events;
    atomic_store_explicit(&r->engine.region->slots[r->engine.slot].heartbeat_ns,
        (uint64_t)clock_ns(), memory_order_relaxed);
    if (has_peers(r))
        doze_interrupt(r->heritage);
    if (crons++ % USAGE_CRONS == 0)
        usage_publish(&r->engine);
    shm_ring_back_rest(&r->engine.tx, clock_ns());
    sealed_log_blocked();
    members_watch(r);
    role_close_clients(r);
    lease_watch(r);
    token_store_watch(r);
    downstream_watch_all(r);
    upstream_watch(r->upstream);
    greet_turn(r);
    broadcast_watch(r->broadcast);
}

/* This timer only wakes the loop. */
static void
on_soon(struct ev_loop *loop, ev_timer *t, int events)
{
    (void)loop;
    (void)t;
    (void)events;
}

/* on_before_wait handles most reasons for a wake-up. */
static void
on_wake(struct ev_loop *loop, ev_io *io, int events)
{
    struct replicator *r = ev_userdata(loop);
    uint64_t count;
    (void)events;
    ssize_t n = read(io->fd, &count, sizeof count);
    (void)n;
    uint32_t wanted = atomic_exchange(&r->engine.region->slots[r->engine.slot].wanted, 0);
    if (wanted & SHM_PROC_WANTED_KILLS)
        downstream_watch_all(r);
    if (wanted & (SHM_PROC_WANTED_KILLS | SHM_PROC_WANTED_DURABLE))
        upstream_watch(r->upstream);
}

static void
on_handoff(struct ev_loop *loop, ev_io *io, int events)
{
    struct replicator *r = ev_userdata(loop);
    struct sync_handoff p;
    int fd;
    (void)events;
    while (sync_handoff_receive(io->fd, &p, &fd)) {
        if (p.kind == SYNC_HANDOFF_SNAPSHOT)
            downstream_take_snapshot(r, &p, fd);
        else
            downstream_begin(r, &p, fd);
    }
}

static void
on_orders(struct ev_loop *loop, ev_io *io, int events)
{
    struct replicator *r = ev_userdata(loop);
    (void)events;
    switch (process_orders(r->heritage)) {
    case PROCESS_GO_ON:
        return;
    case PROCESS_MASTER_GONE: /* see end_as_orphan */
        ev_io_stop(loop, io);
        return;
    case PROCESS_DRAIN:
        ev_break(loop, EVBREAK_ALL);
    }
}

/* A command calls this hook to wake another process. */
static void
wake_other(void *arg, unsigned slot, uint32_t wanted)
{
    const struct replicator *r = arg;
    process_want(r->heritage, slot, wanted);
}

static void
start_watchers(struct replicator *r)
{
    ev_set_userdata(r->loop, r);
    ev_prepare_init(&r->before_wait, on_before_wait);
    ev_check_init(&r->after_wait, on_after_wait);
    ev_timer_init(&r->soon, on_soon, SOON_S, 0.);
    ev_io_init(&r->orders, on_orders, r->heritage->orders, EV_READ);
    ev_io_init(&r->wake, on_wake, r->heritage->wake[r->engine.slot], EV_READ);
    ev_io_init(&r->handoff, on_handoff, r->heritage->passage.take, EV_READ);
    ev_prepare_start(r->loop, &r->before_wait);
    ev_check_start(r->loop, &r->after_wait);
    doze_start_cron(r->loop, &r->cron, on_cron);
    ev_io_start(r->loop, &r->orders);
    ev_io_start(r->loop, &r->wake);
    ev_io_start(r->loop, &r->handoff);
}

bool
replicator_main(const struct heritage *h, unsigned slot)
{
    static struct replicator r; /* the process's only one; too large for the stack */
    if (!process_take(h, slot))
        return false;
    process_outlive_master(h);
    r.heritage = h;
    r.loop = ev_loop_new(EVBACKEND_EPOLL | EVFLAG_NOENV);
    if (!r.loop || !engine_open(&r.engine, h->region, slot))
        _exit(1);
    r.engine.doing = &h->report->doing;
    r.engine.exec.applies = true;
    shm_headroom_set_rank(SHM_RANK_SERVER);
    r.engine.exec.reads_long = true; /* clients read while it makes a large value */
    r.engine.hooks = (struct engine_hooks){.arg = &r, .wake = wake_other};
    r.sh = replica_shared(r.engine.control);
    shm_crash_watch(&r.sh->crash_asked);
    config_settle(&r.engine);
    lend_open(&r);
    downstream_inherit(&r);
    r.upstream = upstream_open(&r);
    r.candidate = candidate_open(&r);
    r.helper = helper_open(&r.engine, h);
    greet_open(&r);
    if (!r.upstream || !r.candidate || !r.helper)
        _exit(1);
    sealed_start(&r.engine); /* before it reads from the network */
    r.broadcast = broadcast_open(&r);
    start_watchers(&r);
    token_store_open(&r);
    members_open(&r);
    role_open(&r);
    process_up(h, slot);
    ev_run(r.loop, 0);
    downstream_close_all(&r, "the server is shutting down");
    broadcast_close(r.broadcast);
    candidate_close(r.candidate);
    upstream_close(r.upstream);
    helper_close(r.helper);
    engine_close(&r.engine);
    process_end(h, slot);
}
