/* hold.c - held connections, in the order in which they were held (see hold.h). */
#include "worker/hold.h"

#include "lib/base/clock.h"
#include "runtime/clients/undelivered.h"
#include "runtime/clients/waiting.h"
#include "runtime/observe/trace.h"
#include "replication/cluster/shard_acks.h"
#include "replication/replica/quorum.h"
#include "runtime/server/persist.h"
#include "shm/tx/shm_mode.h"
#include "shm/log/shm_ring.h"
#include "worker/push.h"
#include "worker/turn.h"

static struct persist_sh *
persist_of(const struct worker *w)
{
    return &w->engine.control->persist;
}

/* Does the disk have what they tell? Nothing is waited for when the file is off; nor by reads while it cannot be written: they are
 * served. */
static bool
is_durable(const struct conn *c)
{
    const struct persist_sh *p = persist_of(c->worker);
    /* acquire: what is durable is written; pairs with aof_set_durable */
    return atomic_load_explicit(&p->durable, memory_order_acquire) >= c->session.durable ||
        atomic_load_explicit(&p->aof_state, memory_order_relaxed) != PERSIST_AOF_ON ||
        (!c->session.wrote && atomic_load_explicit(&p->aof_errno, memory_order_relaxed) != 0);
}

static bool
may_leave(struct conn *c)
{
    const struct session *s = &c->session;
    if (!c->held || c->goal.ticket != s->confirmed)
        c->goal = (struct quorum_goal){.ticket = s->confirmed, .offset = UINT64_MAX};
    return (s->durable == 0 || is_durable(c)) &&
        (s->confirmed == 0 || quorum_has(&c->worker->engine, s, &c->goal, shard_acks_count));
}

static void
name_wait(struct conn *c)
{
    const bool awaits_disk = c->session.durable != 0 && (c->session.confirmed == 0 || !is_durable(c));
    wait_clock_start(&c->worker->engine, &c->held_wait, awaits_disk ? WAIT_FSYNC : WAIT_QUORUM);
}

static void
let_go(struct conn *c)
{
    trace_persisted(&c->worker->engine, &c->session);
    c->session.durable = c->session.confirmed = 0;
    c->session.quorum_before = 0;
    c->session.wrote = false;
    c->session.popped = CMD_POPPED_NOTHING;
}

/* The client gets no reply any more. What the reply has taken for it goes back, as long as this server leads:
 * the stream has both. */
static void
give_back(struct conn *c)
{
    struct session *s = &c->session;
    if (s->popped != CMD_POPPED_NOTHING && shm_mode_role(c->worker->engine.region) == SHM_ROLE_PRIMARY)
        undelivered_keep(&c->worker->engine, (enum cmd_popped)s->popped, s->popped_db, 0, buf_head(&c->out), buf_pending(&c->out));
    s->popped = CMD_POPPED_NOTHING;
}

/* The number of the role, raised by one, in which this server leads; 0: it does not. */
static uint64_t
led_under(const struct worker *w)
{
    uint64_t role = atomic_load(&replica_shared(w->engine.control)->upstream.role_now);
    return shm_mode_role(w->engine.region) == SHM_ROLE_REPLICA ? 0 : role + 1;
}

/* A turn that began before a promotion has no number yet, and its writes need one too. */
static uint64_t
led_in_turn(const struct worker *w)
{
    return w->engine.exec.led != 0 ? w->engine.exec.led : led_under(w);
}

/* Has it followed another one since, and leads again? It may have lost what the replies tell then, and
 * followers confirm what came instead. */
static bool
leads_anew(const struct worker *w, uint64_t led)
{
    uint64_t now = led != 0 ? led_under(w) : 0;
    return now != 0 && now != led;
}

bool
hold_has_lease(const struct worker *w)
{
    const struct engine *e = &w->engine;
    return e->exec.quorum && quorum_lease_is_enough(e) && !leads_anew(w, e->exec.led);
}

bool
hold_replies(struct conn *c)
{
    struct conn_list *l = &c->worker->held;
    if (c->held)
        return true;
    c->held_led = c->session.confirmed != 0 ? led_in_turn(c->worker) : 0;
    if (may_leave(c) && !leads_anew(c->worker, c->held_led)) { /* in this order, as in hold_release */
        let_go(c);
        return false;
    }
    c->held = true;
    c->held_wait = (struct wait_clock){0};
    name_wait(c);
    if (c->session.confirmed != 0)
        quorum_ask(&c->worker->engine);
    c->held_at = worker_now(c->worker);
    c->held_next = NULL;
    c->held_prev = l->last;
    if (l->last)
        l->last->held_next = c;
    else
        l->first = c;
    l->last = c;
    return true;
}

void
hold_forget(struct conn *c)
{
    struct conn_list *l = &c->worker->held;
    if (!c->held)
        return;
    if (c->held_prev)
        c->held_prev->held_next = c->held_next;
    else
        l->first = c->held_next;
    if (c->held_next)
        c->held_next->held_prev = c->held_prev;
    else
        l->last = c->held_prev;
    c->held = false;
}

/* Will followers never confirm them, or not in time? Then nobody knows what becomes of the changes, and nothing is said.
 * The role is the region's: what the last command saw of it may be old. */
static bool
is_lost(const struct conn *c)
{
    const struct engine *e = &c->worker->engine;
    return c->session.confirmed != 0 &&
        (shm_mode_role(e->region) == SHM_ROLE_REPLICA || leads_anew(c->worker, c->held_led) ||
            worker_now(c->worker) - c->held_at > (ev_tstamp)config_number(e, PARAM_REPL_TIMEOUT));
}

/* The replies leave at once, not at the end of the turn: there they would wait for the turn's commands, and be held again with the
 * replies to their own clients' next writes. */
static void
send_released(struct worker *w, struct conn **all, unsigned n)
{
    n = conn_flush_all(w, all, n);
    for (unsigned i = 0; i < n; i++)
        if (!all[i]->parked && !all[i]->closing && buf_pending(&all[i]->in) > 0)
            turn_ready(all[i]);
}

void
hold_release(struct worker *w)
{
    if (!w->held.first)
        return;
    struct conn *released[TRANSFERS_MAX];
    unsigned n = 0;
    const int64_t now_ns = clock_ns();
    quorum_await(&w->engine, true);
    for (struct conn *c = w->held.first, *next; c; c = next) {
        next = c->held_next;
        /* The role is read last: a worker may stall between the two, and acknowledgements of a later term prove nothing. */
        const bool is_confirmed = may_leave(c);
        const bool lost = is_lost(c);
        wait_clock_charge(&w->engine, &c->held_wait, now_ns);
        if (!lost && !is_confirmed) {
            name_wait(c);
            continue;
        }
        if (lost || (c->session.popped != CMD_POPPED_NOTHING && waiting_has_gone(&c->session))) {
            give_back(c);
            conn_close(c);
            continue;
        }
        hold_forget(c);
        let_go(c);
        released[n++] = c;
        if (n == TRANSFERS_MAX) {
            send_released(w, released, n);
            n = 0;
        }
    }
    send_released(w, released, n);
}

/* Asks to be woken whenever more is durable. Nobody has woken this worker for what the disk or the
 * replicas confirmed before it asked, so it then checks its replies once more. */
static void
ask_for_more(struct worker *w)
{
    _Atomic uint64_t *wanted = &persist_of(w)->wanted[w->engine.slot];
    /* seq_cst; pairs with the look in aof_wake_workers */
    if (atomic_exchange(wanted, 1) == 1)
        return;
    for (struct conn *c = w->held.first; c; c = c->held_next)
        if (may_leave(c))
            ev_idle_start(w->loop, &w->more);
}

void
hold_before_wait(struct worker *w)
{
    const struct shm_region *r = w->engine.region;
    _Atomic uint64_t *wanted = &persist_of(w)->wanted[w->engine.slot];
    quorum_await(&w->engine, w->held.first != NULL);
    w->engine.exec.led = led_under(w);
    if (w->held.first)
        ask_for_more(w);
    else if (atomic_load_explicit(wanted, memory_order_relaxed) != 0)
        atomic_store(wanted, 0);
    const uint64_t announced = w->announced;
    if (w->held.first)
        w->announced = atomic_load(&r->header->ticket);
    const bool is_fed = push_turn(w->held.first != NULL, w->announced != announced);
    if (!shm_ring_logging(r))
        return;
    const struct shm_ring_sh *ring = &r->rings[w->engine.slot];
    uint64_t head = atomic_load_explicit(&ring->head, memory_order_relaxed);
    bool follows = head != w->streamed && shm_ring_used_for(r, SHM_RING_STREAM); /* followers get it at once */
    w->streamed = head;
    const bool awaits_persister = (follows || w->announced != announced) && (!is_fed || w->engine.exec.log_always);
    if (awaits_persister || shm_ring_filled(ring) >= SHM_RING_WAKE)
        persist_wake(&w->engine);
}
