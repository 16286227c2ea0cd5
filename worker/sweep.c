/* sweep.c - goes through the queues of active and idle connections (see sweep.h). */
#include "worker/sweep.h"

#include <sys/param.h>

#include "lib/base/clock.h"
#include "replication/cluster/cluster.h"
#include "worker/conn.h"

#define CRONS_A_SECOND 10u
#define ACTIVE_LEAST 1000u /* connections of one cron */
#define IDLE_LEAST 4u

static void
check_queue_front(struct worker *w, struct sweep_queue *queue, size_t most, ev_tstamp timeout)
{
    const ev_tstamp now = worker_now(w);
    for (size_t n = MIN(most, queue->count); n > 0 && queue->count > 0; n--) {
        char *entry = (char *)TAILQ_FIRST(&queue->entries);
        struct conn *c = (struct conn *)(void *)(entry - offsetof(struct conn, swept));
        if (!conn_cron(c, now, timeout))
            continue;
        const size_t in = rooms_bytes(&c->in), out = rooms_bytes(&c->out);
        w->input_max = MAX(in, w->input_max);
        w->output_max = MAX(out, w->output_max);
        sweep_move(&c->swept, in == 0 && conn_rests(c, now) ? &w->sweep.idle : &w->sweep.active);
    }
}

/* Publishes the largest buffers of the last round. */
static void
begin_round(struct worker *w)
{
    struct control_slot_sh *own = &w->engine.control->slot[w->engine.slot];
    atomic_store_explicit(&own->input_max, w->input_max, memory_order_relaxed);
    atomic_store_explicit(&own->output_max, w->output_max, memory_order_relaxed);
    w->input_max = w->output_max = 0;
    w->sweep.left = w->sweep.active.count;
}

/* 0: idle clients stay. */
static ev_tstamp
idle_timeout(const struct engine *e)
{
    const bool forms = clock_ms() < atomic_load(&cluster_shared(e->control)->forms_until_ms);
    return forms ? 0 : (ev_tstamp)config_number(e, PARAM_TIMEOUT);
}

void
sweep_cron(struct worker *w)
{
    struct sweep *s = &w->sweep;
    const ev_tstamp timeout = idle_timeout(&w->engine);
    if (s->left == 0)
        begin_round(w);
    const size_t active = MIN(s->left, MAX(s->active.count / CRONS_A_SECOND, ACTIVE_LEAST));
    s->left -= active;
    check_queue_front(w, &s->active, active, timeout);
    /* Each timeout shortens the queue, so its current length would give too low a rate. */
    s->idle_most = s->idle.count > 0 ? MAX(s->idle_most, s->idle.count) : 0;
    check_queue_front(
        w, &s->idle, IDLE_LEAST + (timeout > 0 ? s->idle_most / CRONS_A_SECOND : 0), timeout);
}
