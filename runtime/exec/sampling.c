/* sampling.c - see sampling.h. */
#include "runtime/exec/sampling.h"

#include <math.h>
#include <string.h>

#include "lib/base/ticks.h"
#include "runtime/call/command_table.h"
#include "runtime/call/session.h"
#include "runtime/exec/account.h"
#include "runtime/observe/request_log.h"
#include "runtime/observe/trace.h"
#include "runtime/observe/trace_ring.h"
#include "runtime/server/engine.h"

/* ---- drawing samples ------------------------------------------------------------------------- */

/* Draws the distance to the next sample, uniformly between 1 and twice the mean, so that no period
 * in the requests can match that of the samples. */
static uint64_t
draw_log_distance(struct request_state *q, int64_t mean)
{
    return mean > 0 ? 1 + rand_below(&q->random, 2 * (uint64_t)mean - 1) : UINT64_MAX;
}

/* The same for traces, with probability chance / 2^32: a geometric distribution, as if each request
 * were drawn by itself. */
static uint64_t
draw_trace_distance(struct request_state *q)
{
    double p = (double)q->chance / 4294967296.0;
    double u = (double)(rand_next(&q->random) >> 11) / 9007199254740992.0; /* 0 up to 1 */
    if (!q->traces || q->chance == 0)
        return UINT64_MAX;
    return p >= 1 ? 1 : 1 + (uint64_t)(log1p(-u) / log1p(-p));
}

static void
start_countdown(struct request_state *q)
{
    q->left = q->step = q->log_left < q->trace_left ? q->log_left : q->trace_left;
}

/* Subtracts the requests since the last sample. */
static void
subtract_counted(struct request_state *q)
{
    uint64_t counted = q->step - q->left;
    if (q->log_left != UINT64_MAX)
        q->log_left -= counted;
    if (q->trace_left != UINT64_MAX)
        q->trace_left -= counted;
}

void
sampling_refresh(struct engine *e)
{
    struct request_state *q = &e->exec.request;
    const struct tracing_sh *t = tracing_shared(e->control);
    int64_t log_sample = config_number(e, PARAM_LOG_SAMPLE);
    uint64_t chance = atomic_load_explicit(&t->chance, memory_order_relaxed);
    bool traces = atomic_load_explicit(&t->on, memory_order_relaxed) != 0;
    bool same_log = log_sample == q->log_sample, same = chance == q->chance && traces == q->traces;
    if (q->left != 0 && same_log && same)
        return;
    bool first = q->left == 0;
    subtract_counted(q);
    q->log_sample = log_sample;
    q->chance = chance;
    q->traces = traces;
    if (first || !same_log)
        q->log_left = draw_log_distance(q, log_sample);
    if (first || !same)
        q->trace_left = draw_trace_distance(q);
    start_countdown(q);
}

/* A sample is due. Returns its notes, and draws the next one. */
static uint32_t
take_samples(struct request_state *q)
{
    uint32_t notes = 0;
    subtract_counted(q);
    if (q->log_left == 0) {
        q->log_left = draw_log_distance(q, q->log_sample);
        notes |= REQUEST_SAMPLED;
    }
    if (q->trace_left == 0) {
        q->trace_left = draw_trace_distance(q);
        notes |= REQUEST_TRACED;
    }
    start_countdown(q);
    return notes;
}

/* ---- one request ----------------------------------------------------------------------------- */

/* Restores the notes of a request that runs again. */
static void
resume_request(struct request_now *now, struct request_next *next)
{
    now->notes |= next->again.notes;
    now->id = next->again.id;
    now->begun = next->again.begun;
    now->trace = next->again.trace;
    memset(&next->again, 0, sizeof next->again);
}

void
sampling_begin(struct engine *e, struct session *s)
{
    struct request_state *q = &e->exec.request;
    struct request_now *now = &q->now;
    uint32_t samples = q->left == 0 ? take_samples(q) : 0;
    account_alone(e);
    now->tried = ticks_now(e->control->ns_per_tick);
    now->lock_ns = e->tx.lock_wait_ns;
    now->notes |= REQUEST_NAMED | (samples & REQUEST_SAMPLED); /* so that sampling_end is called */
    s->next.fresh = false;
    if (s->next.again.notes) {
        resume_request(now, &s->next);
        return;
    }
    now->begun = now->tried;
    now->trace = s->next.trace;
    trace_begin(e, s, samples & REQUEST_TRACED);
}

/* Clears a trace that was set for one request only. */
static void
clear_single_trace(struct session *s)
{
    if (s->next.once && !s->next.fresh && !s->multi)
        memset(&s->next, 0, sizeof s->next);
    if (s->next.trace.span == 0)
        s->flags &= ~(uint64_t)SESSION_NOTED;
}

void
sampling_end(struct engine *e, struct session *s, int argc, const struct resp_arg *argv,
    const struct resp_out *out, size_t mark, bool again)
{
    struct request_now *now = &e->exec.request.now;
    const struct command_row *row = command_find_request(argc, argv);
    if (again) {
        s->next.again.notes = now->notes;
        s->next.again.id = now->id;
        s->next.again.begun = now->begun;
        s->next.again.trace = now->trace;
        s->flags |= SESSION_NOTED;
    } else {
        if (now->notes & REQUEST_TRACED)
            trace_end(e, s, row, out, mark);
        if (e->exec.request.log_sample > 0 && (now->notes & REQUEST_LOGGED))
            request_log(e, s, row, argc, argv, out, mark);
        clear_single_trace(s);
    }
    account_together(e);
    *now = (struct request_now){.session = now->session};
}

void
sampling_end_inside(
    struct engine *e, const struct cmd *c, size_t mark, uint64_t ns, uint32_t before)
{
    struct request_now *now = &e->exec.request.now;
    uint32_t own = now->notes & ~before & (REQUEST_SLOW | REQUEST_FAILED);
    if (own && e->exec.request.log_sample > 0) {
        struct request_now outer = *now;
        now->ns = ns;
        now->notes = own;
        request_log(e, c->session, c->row, c->argc, c->argv, c->out, mark);
        now->id = outer.id;
        now->ns = outer.ns;
    }
    now->notes = before;
}
