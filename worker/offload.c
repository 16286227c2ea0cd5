/* offload.c - see offload.h. */
#include "worker/offload.h"

#include "lib/base/clock.h"
#include "runtime/connections/conn_table.h"
#include "runtime/connections/descriptors.h"
#include "runtime/connections/handed.h"
#include "runtime/exec/fanout.h"
#include "runtime/long/long_queue.h"
#include "runtime/long/rerun.h"
#include "runtime/server/offload.h"
#include "runtime/server/wait_event.h"
#include "worker/balance.h"
#include "worker/beside.h"
#include "worker/moves.h"

#define START_MS 1000   /* a process is there after some 20; else commands run where they are */
#define STUCK_MS 100    /* without a byte from or to a client whose replies have yet to leave */
#define REST_CRONS 100u /* without work, before an offload worker ends: 10 s */
#define VAIN_CRONS 5u   /* from a worker's word to the connection, which comes in a millisecond */

/* ---- a connection moves before its command runs ----------------------------------------------- */

static bool
may_move(void *arg, struct session *s)
{
    struct worker *w = arg;
    const struct conn *c = w->running;
    if (!c || s != &c->session || c->offload_never || beside_runs(w) || !moves_may(c))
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
    if (beside_runs(w))
        return; /* the script's transaction says so, not this client's command */
    w->engine.tx.want = SHM_WANT_NOTHING; /* a command that is only held back leaves it as it is */
    if (c->record) /* all that it did was undone, so a successor may run it */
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

/* It runs here after all, at its next try. */
static void
keep(struct conn *c)
{
    offload_forget(c);
    c->offload_never = true;
    long_queue_expect_slow(&c->session, true);
}

/* Does nothing go on? A client may send all its requests before it reads a reply: then it waits until
 * those behind the command are read, which is when the command has run. Its further long commands do
 * not wait again until it reads. */
static bool
is_stuck(const struct conn *c)
{
    return c->does_not_read ||
        (clock_ms() - c->offload_since > STUCK_MS &&
            worker_now(c->worker) - c->active > STUCK_MS / 1e3);
}

/* The place in which the command is to run: an offload worker's, or from there an ordinary one's.
 * -1: there is none now; *starts then tells whether there will soon be one. */
static int
receiver(struct worker *w, bool *starts)
{
    if (!w->offloads)
        return offload_claim(&w->engine, w->heritage, starts);
    unsigned slot = balance_receiver(w);
    *starts = true;
    return slot == w->engine.slot ? -1 : (int)slot;
}

static void
give(struct conn *c)
{
    struct worker *w = c->worker;
    bool starts;
    if (!moves_can_offload(c)) {
        c->does_not_read = is_stuck(c);
        if (!moves_may(c) || c->does_not_read)
            keep(c);
        return; /* its replies have yet to leave */
    }
    int slot = receiver(w, &starts);
    if (slot < 0) {
        /* A part does not queue: the offload workers may have coordinators that wait for it. */
        if (clock_ms() - c->offload_since > (starts ? START_MS : WAIT_OFFLOAD_LIMIT_MS) ||
            (!starts && fanout_is_link(&c->session)))
            keep(c);
        return;
    }
    if (!w->offloads)
        rerun_move(&w->engine, &c->session, (unsigned)slot);
    if (!moves_give(c, (unsigned)slot)) {
        if (!w->offloads)
            offload_release(&w->engine, (unsigned)slot);
        keep(c);
    } else if (!w->offloads) {
        offload_count_move(&w->engine);
    }
}

static void
give_all(struct worker *w)
{
    for (struct conn *c = w->parked, *next; c && w->offload_waits > 0; c = next) {
        next = c->next_parked;
        if (offload_awaits(c))
            give(c);
    }
}

/* ---- an offload worker --------------------------------------------------------------------------- */

void
offload_up(struct worker *w)
{
    if (w->offloads)
        offload_serves(&w->engine, w->conns != NULL);
}

/* Whose replies have left goes back, with what it has sent since. */
static void
give_back(struct worker *w)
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
    bool waiting = handed_waiting(w->heritage, w->engine.slot) > 0;
    bool vain = !waiting && !w->offload_busy && offload_is_taken(&w->engine);
    w->offload_vain = vain ? w->offload_vain + 1 : 0;
    /* who wanted to give it something has died, or what its predecessor was given has run */
    if (w->offload_vain > VAIN_CRONS)
        offload_serves(&w->engine, false);
    w->offload_idle = waiting || w->conns ? 0 : w->offload_idle + 1;
    return w->offload_idle > REST_CRONS && offload_ends(&w->engine);
}

/* ---- both ---------------------------------------------------------------------------------------- */

void
offload_turn(struct worker *w)
{
    if (__builtin_expect(w->offload_waits > 0, 0))
        give_all(w);
    if (w->offload_waits == 0)
        offload_set_queued(&w->engine, false);
    if (w->offloads)
        give_back(w);
}
