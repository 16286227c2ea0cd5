/* offload.c - sends connections to offload workers and back (see offload.h). */
#include "worker/offload.h"

#include "lib/base/clock.h"
#include "runtime/connections/conn_table.h"
#include "runtime/connections/descriptors.h"
#include "runtime/connections/handoff.h"
#include "runtime/exec/fanout.h"
#include "runtime/long/long_queue.h"
#include "runtime/long/rerun.h"
#include "runtime/server/offload.h"
#include "runtime/server/wait_event.h"
#include "worker/balance.h"
#include "worker/busy_script.h"
#include "worker/moves.h"

#define START_MS 1000   /* a start takes about 20; after this, commands run in place */
#define STUCK_MS 100    /* without traffic from or to a client with unsent replies */
#define REST_CRONS 100u /* without work, before an offload worker ends: 10 s */
#define VAIN_CRONS 5u   /* from a claim until its connection, which takes about 1 ms */

/* ---- a connection moves before its command runs ---------------------------------------------- */

static bool
may_move(void *arg, struct session *s)
{
    struct worker *w = arg;
    const struct conn *c = w->running;
    if (!c || s != &c->session || c->offload_never || busy_script_runs(w) || !moves_may(c))
        return false;
    offload_set_queued(&w->engine, true); /* before a script ends here: SCRIPT KILL sees no gap */
    return true;
}

void
offload_start(struct worker *w)
{
    w->offloads = heritage_is_offload(w->heritage, w->engine.slot);
    w->engine.exec.reads_long = w->offloads;
    if (w->heritage->offloads > 0 && w->shared && descriptors_are_shared())
        w->engine.hooks.offload = may_move;
}

void
offload_note(struct conn *c)
{
    struct worker *w = c->worker;
    if (busy_script_runs(w))
        return;                           /* tx.want belongs to the script, not to this command */
    w->engine.tx.want = SHM_WANT_NOTHING; /* a held command would not reset it */
    if (c->record)                        /* the command was undone, so a successor may run it */
        atomic_store_explicit(&c->record->once, 0, memory_order_release);
    if (c->offload_since == 0) {
        c->offload_since = clock_ms();
        w->offload_waits++;
    }
}

void
offload_forget(struct conn *c)
{
    if (c->offload_since != 0)
        c->worker->offload_waits--;
    c->offload_since = 0;
}

/* The command runs in this worker at its next try. */
static void
run_in_place(struct conn *c)
{
    offload_forget(c);
    c->offload_never = true;
    long_queue_expect_slow(&c->session, true);
}

/* Has traffic stopped? A client may send all its requests before it reads a reply. It then waits
 * until the worker reads the later ones, which happens only after the command has run. Its further
 * long commands do not wait again until it reads. */
static bool
is_stuck(const struct conn *c)
{
    return c->does_not_read ||
        (clock_ms() - c->offload_since > STUCK_MS &&
            worker_now(c->worker) - c->active > STUCK_MS / 1e3);
}

/* Returns the slot for the command: an offload worker's, or from there an ordinary worker's. -1:
 * there is none now; *starts then says whether one is starting. */
static int
choose_receiver(struct worker *w, bool *starts)
{
    if (!w->offloads)
        return offload_claim(&w->engine, w->heritage, starts);
    unsigned slot = balance_receiver(w);
    *starts = true;
    return slot == w->engine.slot ? -1 : (int)slot;
}

static void
try_to_move(struct conn *c)
{
    struct worker *w = c->worker;
    bool starts;
    if (!moves_can_offload(c)) {
        c->does_not_read = is_stuck(c);
        if (!moves_may(c) || c->does_not_read)
            run_in_place(c);
        return; /* its replies are not sent yet */
    }
    int slot = choose_receiver(w, &starts);
    if (slot < 0) {
        /* A part of a fan-out does not queue: its coordinator may occupy an offload worker. */
        if (clock_ms() - c->offload_since > (starts ? START_MS : WAIT_OFFLOAD_LIMIT_MS) ||
            (!starts && fanout_is_link(&c->session)))
            run_in_place(c);
        return;
    }
    if (!w->offloads)
        rerun_move(&w->engine, &c->session, (unsigned)slot);
    if (!moves_give(c, (unsigned)slot)) {
        if (!w->offloads)
            offload_release(&w->engine, (unsigned)slot);
        run_in_place(c);
    } else if (!w->offloads) {
        offload_count_move(&w->engine);
    }
}

static void
move_all_waiting(struct worker *w)
{
    for (struct conn *c = w->parked, *next; c && w->offload_waits > 0; c = next) {
        next = c->next_parked;
        if (offload_awaits(c))
            try_to_move(c);
    }
}

/* ---- an offload worker ----------------------------------------------------------------------- */

void
offload_up(struct worker *w)
{
    if (w->offloads)
        offload_serves(&w->engine, w->conns != NULL);
}

/* Moves back each connection whose replies are sent, with the input that has arrived since. */
static void
return_connections(struct worker *w)
{
    bool busy = false;
    for (struct conn *c = w->conns, *next; c; c = next) {
        next = c->next;
        unsigned to = c->parked || !moves_can_offload(c) ? w->engine.slot : balance_receiver(w);
        if (to == w->engine.slot || !moves_give(c, to))
            busy |= c->parked || c->list;
        else
            w->offload_idle = 0;
    }
    w->offload_busy = busy;
    if (!busy && w->offload_came && offload_is_taken(&w->engine)) {
        w->offload_came = false;
        offload_serves(&w->engine, false);
    }
}

bool
offload_is_over(struct worker *w)
{
    bool waiting = handoff_waiting(w->heritage, w->engine.slot) > 0;
    bool vain = !waiting && !w->offload_busy && offload_is_taken(&w->engine);
    w->offload_vain = vain ? w->offload_vain + 1 : 0;
    /* The worker that claimed this one has died, or the predecessor's command has run. */
    if (w->offload_vain > VAIN_CRONS)
        offload_serves(&w->engine, false);
    w->offload_idle = waiting || w->conns ? 0 : w->offload_idle + 1;
    return w->offload_idle > REST_CRONS && offload_try_exit(&w->engine);
}

/* ---- both ------------------------------------------------------------------------------------ */

void
offload_turn(struct worker *w)
{
    if (__builtin_expect(w->offload_waits > 0, 0))
        move_all_waiting(w);
    if (w->offload_waits == 0)
        offload_set_queued(&w->engine, false);
    if (w->offloads)
        return_connections(w);
}
