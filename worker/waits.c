/* waits.c - the worker's side of blocked clients (see waits.h). */
#include "worker/waits.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/fd.h"
#include "runtime/clients/clients.h"
#include "runtime/clients/waiting.h"
#include "runtime/watch/hangup.h"
#include "replication/replica/quorum.h"
#include "runtime/call/command_table.h"
#include "runtime/server/persist.h"
#include "shm/tx/shm_mode.h"
#include "worker/busy_script.h"
#include "worker/progress.h"
#include "worker/turn.h"

#define LATER_S 0.01 /* the retry delay while a script uses the region */

/* Counts one blocked client more or less. */
static void
count_blocked(struct conn *c, int by)
{
    struct control_slot_sh *own = &c->worker->engine.control->slot[c->worker->engine.slot];
    control_gauge_add(&own->waiting, by);
    if (c->wait_limited)
        control_gauge_add(&own->waiting_timed, by);
    atomic_store(&c->session.record->waits, waiting_name(&c->session));
}

/* Starts the timer for the client's timeout, or for an earlier check of its keys
 * (waiting_looks_again). */
static void
start_timer(struct conn *c)
{
    int64_t look_ms = waiting_next_look_ms(&c->session), ms = c->wait_left_ms;
    c->wait_looks = look_ms > 0 && (!c->wait_limited || look_ms < ms);
    if (c->wait_looks)
        ms = look_ms;
    c->wait_left_ms -= ms;
    if (!c->wait_looks && !c->wait_limited)
        return;
    ev_now_update(c->worker->loop); /* the time begins now, not when the turn did */
    ev_timer_set(&c->wait_time, (ev_tstamp)ms / 1000, 0.);
    ev_timer_start(c->worker->loop, &c->wait_time);
}

static void
on_wait_timer(struct ev_loop *loop, ev_timer *t, int events)
{
    struct conn *c = (struct conn *)((char *)t - offsetof(struct conn, wait_time));
    (void)events;
    if (busy_script_runs(c->worker)) {
        ev_timer_set(t, LATER_S, 0.);
        ev_timer_start(loop, t);
        return;
    }
    if (c->wait_looks) {
        waiting_look(&c->worker->engine, &c->session);
        start_timer(c);
        return;
    }
    waiting_time_out(&c->worker->engine, &c->session); /* else the answer lies in the mailbox */
}

void
waits_begin(struct conn *c)
{
    ev_timer_init(&c->wait_time, on_wait_timer, 0., 0.);
    c->wait_left_ms = waiting_timeout_ms(&c->session);
    c->wait_limited = c->wait_left_ms > 0;
    c->wait_led = shm_mode_role(c->worker->engine.region) == SHM_ROLE_PRIMARY;
    count_blocked(c, 1);
    hangup_watch(&c->worker->engine, c->session.fd, waiting_name(&c->session));
    start_timer(c);
}

/* Does the reply reveal a change that replicas must have first? WAIT's does not. Data popped on a
 * primary may arrive after it has become a replica of a server that lacks the change. The error
 * that it sends in that case needs no hold. */
static bool
needs_replicas(const struct conn *c)
{
    const struct engine *e = &c->worker->engine;
    const struct session *s = &c->session;
    const struct command_row *row = command_find_row(s->last_command, strlen(s->last_command));
    bool led = shm_mode_role(e->region) == SHM_ROLE_PRIMARY ||
        (c->wait_led && !(s->flags & SESSION_CLOSE_AFTER_REPLY));
    return led && (!row || row->flags & (CMD_WRITE | CMD_READONLY)) && quorum_applies(e, s);
}

/* The reply may depend on the newest change of all. */
static void
hold_reply(struct conn *c)
{
    const struct engine *e = &c->worker->engine;
    struct session *s = &c->session;
    uint64_t newest = atomic_load(&e->region->header->ticket) - 1;
    if (e->exec.log_always)
        s->durable = newest;
    if (needs_replicas(c))
        session_await_quorum(s, newest);
}

/* The session waits no longer. */
static void
resume_client(void *arg, struct session *s, const char *bytes, size_t len)
{
    struct worker *w = arg;
    struct conn *c = s->client;
    count_blocked(c, -1);
    ev_timer_stop(w->loop, &c->wait_time);
    c->unheard = false;
    progress_replies(c);
    if (buf_pending(&c->out) > 0) /* hold.c can put back only what the first reply has */
        s->popped = CMD_POPPED_NOTHING;
    if (!(s->flags & (SESSION_REPLY_OFF | SESSION_REPLY_SKIP)))
        buf_append(&c->out, bytes, len);
    s->flags &= ~(uint64_t)SESSION_REPLY_SKIP;
    hold_reply(c);
    if (buf_failed(&c->out))
        s->flags |= SESSION_CLOSE_NOW;
    progress_session(c, NULL);
    c->closing = s->flags & SESSION_CLOSE_AFTER_REPLY;
    if (c->closing)
        turn_pushed(c); /* its later requests do not run */
    else
        turn_resume(c);
}

void
waits_start(struct worker *w)
{
    w->engine.hooks.resume = resume_client;
}

/* With TLS the worker must read to distinguish a request from a close. */
static void
read_while_blocked_tls(struct conn *c)
{
    if (conn_read_all(c->worker, &c, 1) == 0)
        return;
    c->unheard |= buf_pending(&c->in) > 0;
    if (c->unheard)
        conn_flush(c);
}

void
waits_readable(struct conn *c)
{
    char byte;
    if (c->tls) {
        read_while_blocked_tls(c);
        return;
    }
    ssize_t n = recv(c->session.fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT);
    if ((n == 0 && conn_unsent(c) == 0) || (n < 0 && errno != EAGAIN && errno != EINTR)) {
        conn_close(c);
        return;
    }
    c->unheard = n >= 0; /* a half-closed client still gets its earlier replies */
    if (c->unheard)
        conn_flush(c); /* it stops watching the socket */
}

bool
waits_was_left(const struct conn *c)
{
    return (c->unheard || c->parked) && fd_peer_has_closed(c->session.fd);
}

void
waits_forget(struct conn *c)
{
    if (!(c->session.flags & SESSION_WAITS))
        return;
    waiting_leave(&c->worker->engine, &c->session);
    count_blocked(c, -1);
    ev_timer_stop(c->worker->loop, &c->wait_time);
}
