/* busy_script.c - runs the event loop from within a slow script (see busy_script.h). */
#include "worker/busy_script.h"

#include "runtime/connections/conn_table.h"
#include "runtime/exec/exec_ahead.h"
#include "worker/turn.h"

static bool
answer_others(void *arg)
{
    struct worker *w = arg;
    struct conn *own = w->running;
    struct request_now request = request_put_aside(&w->engine);
    struct conn_mark mark = conn_mark;
    w->script = own;
    conn_rest(own);
    exec_ahead_forget(&w->engine); /* clients of the script's batch may leave, and others arrive */
    ev_run(w->loop, EVRUN_NOWAIT);
    if (w->draining)
        ev_break(w->loop, EVBREAK_ALL); /* the inner loop has consumed the break */
    w->running = own;
    request_take_up(&w->engine, &request);
    conn_mark = mark;
    if (mark.out) /* the inner loop may have reset it */
        atomic_store(&w->shared->running, mark.fd + 1);
    w->script = NULL;
    return !w->draining;
}

void
busy_script_start(struct worker *w)
{
    w->engine.hooks.answer_others = answer_others;
}
