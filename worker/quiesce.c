/* quiesce.c - runs a worker's steps before an upgrade (see quiesce.h). */
#include "worker/quiesce.h"

#include <poll.h>
#include <sys/eventfd.h>

#include "lib/base/clock.h"
#include "runtime/server/process.h"
#include "runtime/server/report.h"
#include "shm/alloc/shm_epoch.h"
#include "worker/inbox.h"
#include "worker/progress.h"
#include "worker/tls.h"
#include "worker/turn.h"

#define FINISH_MS 1000 /* for handshakes and commands, in all steps together */
#define BEAT_MS 100    /* between two signs of life of a stopped worker */

/* Is the connection in a brief state that a successor could not continue? Or was it taken over
 * while blocked, and has not blocked again yet? */
static bool
is_unsettled(const struct conn *c)
{
    const struct session *s = &c->session;
    if (!c->record)
        return c->tls && tls_is_in_handshake(c);
    if (!c->parked && !c->list)
        return false;
    const struct conn_session_sh *saved = conn_table_session(
        s->fd, atomic_load(&c->record->session));
    uint32_t once = atomic_load_explicit(&c->record->once, memory_order_relaxed);
    return (once && (int32_t)(once - c->done) > 0) || s->migration || s->awaits || s->returns ||
        ((saved->marks & CONN_WAITS) && (int32_t)((uint32_t)saved->place - c->done) > 0);
}

static bool
has_settled(const struct worker *w)
{
    for (const struct conn *c = w->conns; c; c = c->next)
        if (is_unsettled(c))
            return clock_ms() - w->quiesce_ms > FINISH_MS;
    return true;
}

static void
report_done(const struct worker *w, enum quiesce_step step)
{
    atomic_store(&w->heritage->report->step_done, step);
    eventfd_write(w->heritage->master_wake, 1);
}

/* Sleeps until the master asks for another step, which it returns. */
static enum quiesce_step
stop_at(struct worker *w, enum quiesce_step step)
{
    const struct engine *e = &w->engine;
    struct pollfd wake = {.fd = w->wake.fd, .events = POLLIN};
    enum quiesce_step asked;
    eventfd_t count;
    shm_epoch_leave(e->region, e->slot);
    report_done(w, step);
    while ((asked = atomic_load(&w->heritage->report->step_asked)) == step) {
        if (poll(&wake, 1, BEAT_MS) > 0)
            eventfd_read(wake.fd, &count);
        process_turned(&e->region->slots[e->slot]);
    }
    eventfd_write(wake.fd, 1); /* other processes may have wanted something meanwhile */
    shm_epoch_enter(e->region, e->slot);
    return asked;
}

static void
save_clients(struct worker *w)
{
    inbox_catch_up(w); /* a successor could not put back what BLMOVE was served */
    for (struct conn *c = w->conns; c; c = c->next)
        if (c->tls && !tls_is_up(c) && !tls_is_in_handshake(c))
            conn_table_reset_tls(c->session.fd);
        else
            progress_save(c);
}

/* The next turn flushes these connections, and so watches their sockets again. */
static void
read_again(struct worker *w)
{
    for (struct conn *c = w->conns; c; c = c->next)
        if (!(c->events & EV_READ) && !c->held)
            turn_pushed(c);
    ev_idle_start(w->loop, &w->more);
}

void
quiesce_turn(struct worker *w)
{
    const struct report *report = w->heritage->report;
    enum quiesce_step asked = atomic_load(&report->step_asked);
    if (asked == QUIESCE_NONE && w->quiesce == QUIESCE_NONE)
        return;
    if (asked == QUIESCE_STOP)
        asked = stop_at(w, asked);
    if (asked == QUIESCE_SAVE) {
        report_done(w, QUIESCE_STOP); /* if it was late, the master waits for it again */
        save_clients(w);
        for (;;) /* until the master kills it */
            stop_at(w, asked);
    }
    if (w->quiesce == QUIESCE_NONE)
        w->quiesce_ms = clock_ms();
    if (asked < w->quiesce)
        read_again(w);
    w->quiesce = asked;
    if (atomic_load(&report->step_done) != asked && (asked == QUIESCE_NONE || has_settled(w)))
        report_done(w, asked);
}
