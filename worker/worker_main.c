/* worker_main.c - a worker's process serves clients: its loop, its regular work, its end.
 *
 * Everything a client sends is run here, in one thread: a turn of the loop reads every readable socket, then runs what
 * came (turn.h), then waits. Between two waits the process is inside a region epoch, so that what it reads without locks
 * stays readable; while it waits it holds nothing back.
 *
 * Process: worker. Locks: none held between callbacks. Crash: the slot's next owner goes on with the listeners and the
 * clients (takeover.h). Fails: without memory for its loop or engine a new process ends, and the master starts it again later.
 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/fallback.h"
#include "runtime/acl/acl_users.h"
#include "lib/base/clock.h"
#include "lib/base/fd_pass.h"
#include "lib/base/log/log.h"
#include "lib/base/ticks.h"
#include "runtime/clients/clients.h"
#include "replication/cluster/cluster.h"
#include "runtime/clients/waiting.h"
#include "runtime/memory/evict.h"
#include "runtime/memory/expire.h"
#include "runtime/connections/descriptors.h"
#include "runtime/server/doze.h"
#include "runtime/server/order.h"
#include "runtime/server/part.h"
#include "runtime/server/process.h"
#include "runtime/server/report.h"
#include "runtime/server/sealed.h"
#include "runtime/server/usage.h"
#include "search/store/search_upkeep.h"
#include "shm/alloc/shm_epoch.h"
#include "shm/log/shm_ring_back.h"
#include "shm/shm_proc.h"
#include "worker/accept.h"
#include "worker/busy_script.h"
#include "worker/conn.h"
#include "worker/disconnect.h"
#include "worker/early_reply.h"
#include "worker/hold.h"
#include "worker/inbox.h"
#include "worker/memory.h"
#include "worker/monitors.h"
#include "worker/moves.h"
#include "worker/offload.h"
#include "worker/push.h"
#include "worker/quiesce.h"
#include "worker/relays.h"
#include "worker/remote_wake.h"
#include "worker/sweep.h"
#include "worker/takeover.h"
#include "worker/tls.h"
#include "worker/turn.h"
#include "worker/waits.h"

#define USAGE_CRONS 5          /* crons from one look at processor time and memory to the next */
#define ROOMS_CRONS 20         /* crons from one rooms_trim to the next */
#define DRAIN_S 3.0            /* what a drain waits for slow readers */

/* ---- the turn of the loop -------------------------------------------------------------------------------------- */

/* What the loop did since it woke, also where a script runs on beside it. */
static void
count_turn(struct worker *w)
{
    struct control_sh *c = w->engine.control;
    uint64_t now = ticks_now(c->ns_per_tick);
    control_gauge_add(&c->slot[w->engine.slot].turns, 1);
    control_gauge_add(&c->slot[w->engine.slot].turn_ns, (int64_t)ticks_to_ns(c->ns_per_tick, now - w->turn_from));
}

static void
on_before_wait(struct ev_loop *loop, ev_prepare *p, int events)
{
    struct worker *w = ev_userdata(loop);
    (void)p;
    (void)events;
    doze_pace_cron(w->engine.control, loop, &w->cron);
    if (busy_script_runs(w)) {
        turn_run_beside(w);
        push_pause();
        return;
    }
    hold_release(w);
    turn_run(w);
    expire_help(&w->engine);
    monitors_before_sleep(w);
    engine_publish(&w->engine);
    atomic_store_explicit(&w->heritage->report->clients, atomic_load(&w->engine.control->slot[w->engine.slot].clients), memory_order_relaxed);
    hold_before_wait(w);
    quiesce_turn(w);
    search_upkeep(&w->engine);
    if (inbox_waits(w))
        ev_idle_start(w->loop, &w->more);
    ev_set_io_collect_interval(loop, batch_delay_interval(&w->collect, worker_now(w)));
    count_turn(w);
    shm_epoch_leave(w->engine.region, w->engine.slot);
}

/* Before requests run. */
static void
begin_turn(struct worker *w)
{
    shm_epoch_enter(w->engine.region, w->engine.slot);
    cluster_turn(&w->engine);
    monitors_after_sleep(w);
    shm_mail_woken(w->engine.region, w->engine.slot);
    evict_refresh(&w->engine, (uint32_t)ev_now(w->loop));
    evict_turn(&w->engine);
}

static void
on_after_wait(struct ev_loop *loop, ev_check *c, int events)
{
    struct worker *w = ev_userdata(loop);
    struct shm_slot_sh *slot = &w->engine.region->slots[w->engine.slot];
    (void)c;
    (void)events;
    if (!busy_script_runs(w))
        w->turn_from = ticks_now(w->engine.control->ns_per_tick);
    atomic_fetch_add_explicit(&slot->progress, 1, memory_order_relaxed);
    /* libev calls this before the watchers that have ended the wait */
    if (!doze_is_interrupted(w->engine.control) && ev_pending_count(loop) > (ev_is_pending(&w->cron) ? 1u : 0u))
        doze_interrupt(w->heritage);
    tls_turn(w);
    if (!busy_script_runs(w))
        begin_turn(w);
}

/* ---- regular work ------------------------------------------------------------------------------------------------ */

/* Takes nobody any more; what was answered still leaves. */
static void
stop_serving(struct worker *w)
{
    w->draining = true;
    accept_stop(w);
    ev_io_stop(w->loop, &w->orders);
    ev_break(w->loop, EVBREAK_ALL);
}

/* The work that proceeds by a bounded amount in each round. */
static void
do_round(struct worker *w)
{
    if (w->crons++ % USAGE_CRONS == 0)
        usage_publish(&w->engine);
    if (w->crons % ROOMS_CRONS == 0) {
        rooms_trim(&w->rooms);
        shared_buffers_trim(&w->pieces);
    }
    sweep_cron(w);
    parts_regular(&w->engine);
}

static void
on_cron(struct ev_loop *loop, ev_timer *t, int events)
{
    struct worker *w = ev_userdata(loop);
    int64_t now_ns = clock_ns();
    (void)events;
    atomic_store_explicit(&w->engine.region->slots[w->engine.slot].heartbeat_ns, (uint64_t)now_ns, memory_order_relaxed);
    push_cron();
    if (busy_script_runs(w))
        return;
    /* The sample that ends a doze weighs as much as the others, so it gets their length. */
    const int64_t length_ns = w->dozed && !doze_is_on(w->engine.control) ? DOZE_CRON_MS * 1000000LL : 0;
    w->dozed = doze_is_on(w->engine.control);
    rates_take(&w->rates, &w->engine.control->slot[w->engine.slot], now_ns, length_ns);
    for (unsigned n = doze_rounds(w->engine.control, t); n > 0; n--)
        do_round(w);
    shm_tx_vacate(&w->engine.tx);
    shm_ring_back_rest(&w->engine.tx, now_ns);
    memory_look(w);
    disconnect_cron(w);
    balance_tick(w, now_ns);
    w->collect.most_s = (double)config_number(&w->engine, PARAM_REQUEST_BATCH_DELAY) / 1e6;
    moves_rebalance(w);
    sealed_log_blocked();
    if (w->strays.n > 0)
        orphan_sockets_resolve(w);
    if (w->offloads || balance_is_to_rest(w)) /* it counts crons until its end */
        doze_interrupt(w->heritage);
    if (w->offloads ? offload_is_over(w) : moves_worker_is_drained(w))
        stop_serving(w);
}

/* ---- orders ----------------------------------------------------------------------------------------------------- */

static bool
replies_pending(const struct worker *w)
{
    for (const struct conn *c = w->conns; c; c = c->next)
        if (conn_unsent(c) > 0) /* what is parked was not acknowledged: it is not done any more */
            return true;
    return false;
}

static void
on_orders(struct ev_loop *loop, ev_io *io, int events)
{
    struct worker *w = ev_userdata(loop);
    (void)io;
    (void)events;
    switch (process_orders(w->heritage)) {
    case PROCESS_GO_ON:
        return;
    case PROCESS_MASTER_GONE:
        _exit(1);
    case PROCESS_DRAIN:
        stop_serving(w);
    }
}

/* Also those whose users are gone or may not listen any more. Who waits for that itself is told first. */
static void
close_killed(struct worker *w)
{
    uint64_t changes = acl_users_sweep(&w->engine);
    for (struct conn *c = w->conns, *next; c; c = next) {
        next = c->next;
        bool killed = clients_killed(&c->session);
        if (!killed && !(changes && !c->session.awaits && !acl_users_renew(&w->engine, &c->session)))
            continue;
        if (!killed) {
            c->session.end = SESSION_END_USER;
            disconnect_asked(c);
        }
        conn_close(c);
    }
    if (!changes)
        return;
    waiting_check_rights(&w->engine);
    acl_users_swept(&w->engine, changes);
}

/* Asked by a command to have another worker look at something. */
static void
wake_other(void *arg, unsigned slot, uint32_t wanted)
{
    struct worker *w = arg;
    process_want(w->heritage, slot, wanted);
}

static void
describe(void *arg, struct session *s, struct buf *out)
{
    struct worker *w = arg;
    clients_describe(&w->engine, s, out);
}

static void
wake_master(void *arg)
{
    const struct worker *w = arg;
    uint64_t one = 1;
    ssize_t n = write(w->heritage->master_wake, &one, sizeof one);
    (void)n; /* full is awake enough */
}

static void
on_wake(struct ev_loop *loop, ev_io *io, int events)
{
    struct worker *w = ev_userdata(loop);
    uint64_t count;
    (void)events;
    ssize_t n = read(io->fd, &count, sizeof count);
    (void)n;
    uint32_t wanted = atomic_exchange(&w->engine.region->slots[w->engine.slot].wanted, 0);
    if (wanted & SHM_PROC_WANTED_KILLS)
        close_killed(w);
    if (wanted & SHM_PROC_WANTED_DRAIN)
        accept_late(w);
    if (wanted & SHM_PROC_WANTED_LOOK)
        turn_retry(w);
}

/* A client that said SHUTDOWN may move the data directory as soon as its connection closes. So the socket stays open until the master
 * ends, behind region and files: in the table that it shares, or else on the way to a worker that is not there any more. */
static void
leave_open(struct worker *w, struct conn *c)
{
    int fd = conn_leave(c);
    if (!descriptors_are_shared())
        fd_pass_give(w->heritage->handed[w->engine.slot].give, "", 1, fd);
}

/* Lets replies that were made leave, and followers get what the replicator says last, for a bounded time. */
static void
drain(struct worker *w)
{
    ev_tstamp until = ev_time() + DRAIN_S;
    while ((replies_pending(w) || w->relays > 0) && ev_time() < until)
        ev_run(w->loop, EVRUN_ONCE);
    while (w->conns)
        if (order_awaited(&w->conns->session) == ORDER_SHUTDOWN)
            leave_open(w, w->conns);
        else
            conn_close(w->conns);
}

/* ---- start ------------------------------------------------------------------------------------------------------- */

static void
open_transfers(struct worker *w)
{
    int error = config_yes(&w->engine, PARAM_IO_URING) ? transfers_open(&w->transfers) : 0;
    w->engine.transfers = &w->transfers;
    if (w->transfers.together)
        conn_table_own(w->transfers.fd);
    if (error != 0)
        fallback_use(FALLBACK_IO_URING, "%s", strerror(error));
}

static void
start_watchers(struct worker *w)
{
    ev_set_userdata(w->loop, w);
    ev_prepare_init(&w->before_wait, on_before_wait);
    ev_check_init(&w->after_wait, on_after_wait);
    ev_io_init(&w->orders, on_orders, w->heritage->orders, EV_READ);
    ev_io_init(&w->wake, on_wake, w->heritage->wake[w->engine.slot], EV_READ);
    ev_prepare_start(w->loop, &w->before_wait);
    ev_check_start(w->loop, &w->after_wait);
    doze_start_cron(w->loop, &w->cron, on_cron);
    ev_io_start(w->loop, &w->orders);
    ev_io_start(w->loop, &w->wake);
    turn_start(w);
    remote_wake_start(w);
    waits_start(w);
    relays_start(w);
    push_start(w->loop, w->heritage, &w->engine);
    accept_start(w);
}

bool
worker_main(const struct heritage *h, unsigned slot)
{
    static struct worker w; /* the process's only one; too large for the stack */
    if (!process_take(h, slot))
        return false;
    w.heritage = h;
    takeover_begin(&w, slot);
    w.loop = ev_loop_new(EVBACKEND_EPOLL | EVFLAG_NOENV);
    if (!w.loop || !engine_open(&w.engine, h->region, slot))
        _exit(1);
    w.engine.tx.stays = true;
    w.engine.doing = &h->report->doing;
    uint64_t clients = takeover_count(slot);
    control_clear_gauges(w.engine.control, slot);
    atomic_store(&w.engine.control->slot[slot].clients, clients);
    w.engine.hooks = (struct engine_hooks){
        .arg = &w, .wake = wake_other, .wake_master = wake_master, .describe = describe};
    w.engine.hangups = h->hangups;
    w.engine.passage = h->passage.give;
    log_set_context(request_add_log_context, &w.engine);
    config_settle(&w.engine);
    uint64_t changes = acl_users_sweep(&w.engine); /* whose client is taken over finds him as he is now */
    if (changes > 0)
        acl_users_swept(&w.engine, changes);
    parts_inherit(&w.engine); /* from now on nobody serves a client of the dead one who waits */
    inbox_start(&w);
    busy_script_start(&w);
    early_reply_start(&w);
    memory_start(&w);
    offload_start(&w);
    open_transfers(&w);
    if (!tls_start(&w))
        _exit(1);
    start_watchers(&w);
    w.turn_from = ticks_now(w.engine.control->ns_per_tick);
    begin_turn(&w);
    takeover_finish(&w);
    balance_start(&w);
    offload_up(&w);
    sealed_start(&w.engine);
    process_up(h, slot);
    ev_run(w.loop, 0);
    drain(&w);
    push_end();
    if (w.transfers.together) /* others go on, and may get its number */
        conn_table_disown(w.transfers.fd);
    transfers_close(&w.transfers);
    engine_close(&w.engine);
    process_end(h, slot);
}
