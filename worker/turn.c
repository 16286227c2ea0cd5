/* turn.c - batches of requests over all ready connections (see turn.h).
 *
 * A connection is in the list of ready ones from its first unseen input until its requests are run, then in that of the
 * answered ones until the turn ends: replies leave together, so that a client process that serves many connections is
 * woken once and not for each (measured: 18 % of a worker's time at pipeline 16 went into waking). Commands of one
 * connection never close another (they mark it, and it is closed when its own turn comes), so the connections of a batch
 * stay valid until their own part has run.
 */
#include "worker/turn.h"

#include <stdlib.h>

#include "lib/base/clock.h"
#include "runtime/clients/clients.h"
#include "runtime/clients/tracking.h"
#include "runtime/clients/undelivered.h"
#include "runtime/clients/waiting.h"
#include "command/cmd_auth.h"
#include "runtime/exec/account.h"
#include "runtime/exec/exec.h"
#include "runtime/exec/exec_ahead.h"
#include "runtime/exec/exec_refuse.h"
#include "runtime/exec/write_hold.h"
#include "runtime/long/long_queue.h"
#include "runtime/long/long_read.h"
#include "runtime/observe/hot_keys.h"
#include "runtime/observe/trace.h"
#include "replication/replica/cmd_wait.h"
#include "runtime/call/command_table.h"
#include "runtime/server/order.h"
#include "runtime/config/redis_version.h"
#include "worker/busy_script.h"
#include "worker/disconnect.h"
#include "worker/inbox.h"
#include "worker/memory.h"
#include "worker/monitors.h"
#include "worker/moves.h"
#include "worker/offload.h"
#include "worker/progress.h"
#include "worker/waits.h"

/* Bytes of replies that leave before more are made, while the processor has them at hand: GETs of 32 KB took a fifth less time. Those that
 * have to wait for the disk or for followers are left alone. */
#define WRITE_EARLY (128u << 10)
#define MADE_ENOUGH (4u << 20) /* of long replies at once, for a client that does not take them: */
#define LEFT_ENOUGH (1u << 20) /* so many are left */
/* Bytes of input to be run before more is read. Half of a second-level cache; with 64 KiB, which is an eighth, the change from reading to running
 * and back came so often that a SET at pipeline 100 took a fifth longer. */
#define READ_ENOUGH (256u << 10)
#define READS_TOGETHER 16u     /* sockets read with one system call, whose price is then small beside what they bring */
#define RETRY_S 0.001          /* parked commands are tried again this often */
#define PATIENCE_US 1000       /* all waiting for locks in one turn */
/* Tries of a parked command, one each RETRY_S. */
#define TRIES_FEW 64u          /* from here on patience_of grows; a death is over by then */
#define TRIES_MANY 100u        /* for no longer than so many times: 20 ms, since all wait, maybe for a long command (offload.h) */
#define US_PER_TRY 200u
#define PATIENT_PART 8         /* patience_of gives no more than this part of a worker's time */
#define TRIES_BUSY 100u        /* one in so many is made although others come first: it may get BUSY */
#define TRIES_LONG 200u        /* turn_waits_long */

struct turn_parked {
    struct resp_request request[TURN_BATCH];
    int next, count;
    unsigned tries;
    struct wait_clock wait; /* of request[next], while it is queued */
    bool queued; /* in worker->parked; else it stays for a client that waits for data */
    bool paused; /* it waits for the end of CLIENT PAUSE or SHUTDOWN, and counts among the blocked clients */
};

/* The requests of one connection in a batch. */
struct stretch {
    struct conn *conn;
    int first, end;
    enum resp_parse_result got; /* how its parsing ended */
};

struct batch {
    struct resp_request request[TURN_BATCH];
    struct stretch part[TURN_BATCH];
    int requests, parts;
    int next; /* part to be run; one that runs for long has those behind it run meanwhile */
    uint64_t parse_from, parse_to; /* trace.h's */
};

/* ---- lists of connections --------------------------------------------------------------------------------------- */

static void
unlink_conn(struct conn *c)
{
    struct conn_list *l = c->list;
    if (c->list_prev)
        c->list_prev->list_next = c->list_next;
    else
        l->first = c->list_next;
    if (c->list_next)
        c->list_next->list_prev = c->list_prev;
    else
        l->last = c->list_prev;
    c->list = NULL;
}

static void
link_last(struct conn_list *l, struct conn *c)
{
    if (c->list)
        unlink_conn(c); /* something was pushed to it meanwhile */
    c->list = l;
    c->list_next = NULL;
    c->list_prev = l->last;
    if (l->last)
        l->last->list_next = c;
    else
        l->first = c;
    l->last = c;
}

static void
link_first(struct conn_list *l, struct conn *c)
{
    if (c->list)
        unlink_conn(c);
    c->list = l;
    c->list_prev = NULL;
    c->list_next = l->first;
    if (l->first)
        l->first->list_prev = c;
    else
        l->last = c;
    l->first = c;
}

void
turn_pushed(struct conn *c)
{
    if (!c->list)
        link_last(&c->worker->answered, c);
}

void
turn_ready(struct conn *c)
{
    if (c->held || c->list == &c->worker->ready || (c->session.flags & SESSION_WAITS))
        return; /* it goes on when its replies are out, or is on its way, or has an answer to wait for */
    if (c->list)
        unlink_conn(c); /* answered, and has more: all replies leave together */
    c->turns = 1;
    link_last(&c->worker->ready, c);
}

/* ---- parking --------------------------------------------------------------------------------------------------- */

/* Who waits for the end of CLIENT PAUSE, or of the server, is told among the blocked clients, as in Redis. */
static void
set_paused(struct conn *c, bool paused)
{
    struct engine *e = &c->worker->engine;
    _Atomic uint64_t *waiting = &e->control->slot[e->slot].waiting;
    if (c->parked->paused == paused)
        return;
    c->parked->paused = paused;
    uint64_t now = atomic_load_explicit(waiting, memory_order_relaxed);
    atomic_store_explicit(waiting, paused ? now + 1 : now - 1, memory_order_relaxed);
}

/* A request that a pause lets through may wait for something else, as INFO does for the stream. */
static bool
waits_for_pause(const struct worker *w, enum wait_event event)
{
    const bool has_passed =
        event == WAIT_LOCK || event == WAIT_OFFLOAD || event == WAIT_COMMAND || event == WAIT_OUTPUT;
    return !has_passed && write_hold_is_paused(&w->engine);
}

/* Takes the connection out of the list of those that are tried again. */
static void
unqueue(struct conn *c)
{
    struct conn **at = &c->worker->parked;
    if (!c->parked->queued)
        return;
    set_paused(c, false);
    while (*at != c)
        at = &(*at)->next_parked;
    *at = c->next_parked;
    if (!*at)
        c->worker->parked_end = at;
    if (c->worker->retry_next == c)
        c->worker->retry_next = c->next_parked;
    c->parked->queued = false;
    c->parked->wait = (struct wait_clock){0};
}

static void
unpark(struct conn *c)
{
    unqueue(c);
    free(c->parked);
    c->parked = NULL;
}

bool
turn_waits_long(const struct conn *c)
{
    return c->parked && c->parked->tries >= TRIES_LONG;
}

void
turn_forget(struct conn *c)
{
    if (c->resumed) {
        struct conn **at = &c->worker->resumed;
        while (*at != c)
            at = &(*at)->next_parked;
        *at = c->next_parked;
    }
    if (c->parked) {
        wait_clock_charge(&c->worker->engine, &c->parked->wait, clock_ns());
        unpark(c);
    }
    if (c->list)
        unlink_conn(c);
}

enum ran { RAN_ALL, RAN_PARKED, RAN_WAITS, RAN_CLOSED };

/* Keeps the requests from `next` on for later. False: no private memory. */
static bool
keep(struct conn *c, const struct resp_request *request, int next, int end)
{
    if (c->parked) { /* they are its own */
        if (next != c->parked->next)
            c->parked->wait = (struct wait_clock){0};
        c->parked->next = next;
        return true;
    }
    struct turn_parked *p = malloc(sizeof *p);
    if (!p)
        return false;
    for (int i = next; i < end; i++)
        p->request[i - next] = request[i];
    p->next = 0;
    p->count = end - next;
    p->tries = 0;
    p->wait = (struct wait_clock){0};
    p->queued = p->paused = false;
    c->parked = p;
    return true;
}

/* Keeps them to be tried again, those first whose connections came first. */
static enum ran
park(struct conn *c, const struct resp_request *request, int next, int end, enum wait_event event)
{
    struct worker *w = c->worker;
    w->engine.exec.wait = WAIT_NONE;
    if (!keep(c, request, next, end)) {
        disconnect_short(c);
        conn_close(c);
        return RAN_CLOSED;
    }
    if (!c->parked->queued) {
        c->parked->queued = true;
        c->next_parked = NULL;
        *w->parked_end = c;
        w->parked_end = &c->next_parked;
        ev_timer_again(w->loop, &w->retry);
    }
    wait_clock_start(&w->engine, &c->parked->wait, event);
    set_paused(c, waits_for_pause(w, event) || order_awaited(&c->session) == ORDER_SHUTDOWN);
    return RAN_PARKED;
}

/* The command before `next` waits for data; what was sent behind it stays till it has an answer. */
static enum ran
let_wait(struct conn *c, const struct resp_request *request, int next, int end)
{
    if (next < end && !keep(c, request, next, end)) {
        disconnect_short(c);
        conn_close(c);
        return RAN_CLOSED;
    }
    if (c->parked && next < end)
        unqueue(c);
    else if (c->parked)
        unpark(c);
    waits_begin(c);
    return RAN_WAITS;
}

/* ---- running --------------------------------------------------------------------------------------------------- */

/* A reply that CLIENT REPLY has switched off is made all the same and taken back. */
static void
drop_reply(struct conn *c, size_t mark)
{
    struct session *s = &c->session;
    if ((s->flags & (SESSION_REPLY_OFF | SESSION_REPLY_SKIP)) && !(s->flags & SESSION_PUSHED))
        buf_truncate(&c->out, mark);
    s->flags &= ~(uint64_t)(SESSION_REPLY_SKIP | SESSION_PUSHED);
    if (s->flags & SESSION_REPLY_SKIP_NEXT)
        s->flags = (s->flags & ~(uint64_t)SESSION_REPLY_SKIP_NEXT) | SESSION_REPLY_SKIP;
}

/* What was sent to a client before its command comes before the reply. Beside a script mail waits. */
static void
hear_first(struct worker *w)
{
    if (busy_script_runs(w))
        return;
    tracking_limit(&w->engine);
    inbox_take(w, false);
}

/* It is another one from here on. */
static void
note_session(struct conn *c, const struct resp_request *request)
{
    c->done = conn_mark.done;
    progress_session(c, request);
    clients_update_state(&c->session);
}

/* Runs requests first .. end-1. */
static enum ran
run(struct conn *c, const struct resp_request *request, int first, int end)
{
    struct engine *e = &c->worker->engine;
    struct session *s = &c->session;
    /* Only new replies count as made: a client that sends all before it reads has many old ones. */
    size_t made = 0, left = buf_pending(&c->out);
    const uint64_t before_ns = e->exec.command_ns;
    if (__builtin_expect(left > LEFT_ENOUGH, 0) && first < end && memory_awaits_reader(c))
        return park(c, request, first, end, WAIT_OUTPUT);
    c->worker->running = c;
    shm_region_progress(e->region); /* a turn may have thousands of commands that report none */
    progress_begin(c);
    for (int i = first; i < end; i++) {
        struct resp_out out = redis_out(e, s->resp, &c->out);
        if (clients_killed(s)) {
            conn_close(c);
            return RAN_CLOSED;
        }
        progress_replies(c);
        c->done = conn_mark.done; /* what it is given meanwhile stands behind the replies so far */
        if (__builtin_expect(s->flags & (SESSION_TRACKING | SESSION_HEARS), 0) ||
            session_listens(s))
            hear_first(c->worker);
        size_t mark = c->out.len;
        conn_mark.done += (uint32_t)request[i].bytes;
        enum exec_result r = exec_run(e, s, request[i].argc, request[i].argv, &out);
        if (r == EXEC_AGAIN) {
            conn_mark.done -= (uint32_t)request[i].bytes;
            progress_end(c);
            if (__builtin_expect(e->tx.want == SHM_WANT_OFFLOAD, 0))
                offload_note(c);
            return park(c, request, i, end, e->exec.wait);
        }
        c->offload_never = false;
        s->record->commands++;
        if (r == EXEC_CLOSE || (s->flags & SESSION_CLOSE_NOW)) {
            if (s->flags & SESSION_CLOSE_NOW)
                disconnect_asked(c);
            else
                disconnect_short(c);
            conn_close(c);
            return RAN_CLOSED;
        }
        if (s->flags & SESSION_WAITS) {
            c->done = conn_mark.done;
            progress_wait(c, &request[i]);
            progress_end(c);
            return let_wait(c, request, i + 1, end);
        }
        if (__builtin_expect(request[i].bytes > e->exec.large_request || c->out.len - mark > e->exec.large_reply, 0))
            account_large(e, s, request[i].argc, request[i].argv, request[i].bytes, c->out.len - mark);
        if (s->flags & (SESSION_REPLY_OFF | SESSION_REPLY_SKIP | SESSION_REPLY_SKIP_NEXT | SESSION_PUSHED)) {
            drop_reply(c, mark);
            conn_mark.changed = true;
        }
        /* In MULTI a successor takes any request after the saved session for EXEC (takeover.c). */
        if (__builtin_expect(conn_mark.changed || s->multi, 0))
            note_session(c, &request[i]);
        if (s->flags & SESSION_MONITOR) {
            monitors_add(c);
            monitors_fill(c);
        }
        if (s->flags & SESSION_CLOSE_AFTER_REPLY) {
            c->closing = true;
            break;
        }
        if (buf_pending(&c->out) > left + WRITE_EARLY && ((s->durable | s->confirmed) == 0 || buf_pending(&c->out) > LEFT_ENOUGH)) {
            account_rest(e);
            if (!busy_script_runs(c->worker)) /* a script has yet to publish what it has called */
                engine_publish(e);
            made += buf_pending(&c->out) - left;
            progress_end(c);
            if (!conn_flush(c))
                return RAN_CLOSED;
            left = buf_pending(&c->out);
            if (left > LEFT_ENOUGH && i + 1 < end && (made > MADE_ENOUGH || memory_awaits_reader(c)))
                return park(c, request, i + 1, end, WAIT_OUTPUT); /* it does not read: others first */
            progress_begin(c);
        }
    }
    progress_end(c);
    if (e->exec.command_ns > before_ns) /* engine_publish resets it */
        c->busy_ns += e->exec.command_ns - before_ns;
    if (c->parked)
        unpark(c);
    return RAN_ALL;
}

/* The requests that were run are done with, if none of them waits. */
static void
end_input(struct conn *c)
{
    if (c->parked)
        return;
    resp_parser_release(&c->parser, &c->in);
    conn_settle(c);
}

/* A protocol error is told and ends the connection. */
static void
refuse(struct conn *c)
{
    char text[64];
    struct resp_out out = redis_out(&c->worker->engine, c->session.resp, &c->out);
    resp_parser_error(&c->parser, text);
    disconnect_protocol(c, text);
    progress_forbid_takeover(c);
    resp_out_errorf(&out, "ERR %s", text);
    c->closing = true;
}

/* Takes the next ready connection's requests into the batch. A client that has yet to say AUTH is parsed one by one,
 * because that changes its limits. */
static void
take_part(struct worker *w, struct batch *b)
{
    struct conn *c = w->ready.first;
    struct stretch *p = &b->part[b->parts++];
    const struct resp_limits limits = {.bulk_max = config_number(&w->engine, PARAM_PROTO_MAX_BULK_LEN),
        .unauthenticated = cmd_auth_is_missing(&w->engine, &c->session)};
    /* A client leaves an offload worker after one request, unless unsent replies keep it there. */
    const bool may_leave = w->offloads && conn_unsent(c) == 0;
    int room = limits.unauthenticated || may_leave ? 1 : TURN_BATCH - b->requests;
    *p = (struct stretch){.conn = c, .first = b->requests, .end = b->requests, .got = RESP_PARSE_REQUEST};
    unlink_conn(c);
    conn_note_login(c, limits.unauthenticated);
    while (room-- > 0 && (p->got = resp_parse(&c->parser, &c->in, &limits, &b->request[p->end])) == RESP_PARSE_REQUEST)
        p->end++;
    if (p->got == RESP_PARSE_MORE && buf_pending(&c->in) > 0 && p->end == p->first)
        memory_note(c); /* before requests run that ask for it */
    b->requests = p->end;
    exec_ahead_add(&w->engine, &c->session, b->request + p->first, p->end - p->first);
    hot_keys_count(&w->hot_keys, &w->engine, &c->session, b->request + p->first, p->end - p->first);
}

/* The part has run: the connection is done for now, or goes on with its next requests. */
static void
finish_part(struct worker *w, const struct stretch *p)
{
    struct conn *c = p->conn;
    resp_parser_release(&c->parser, &c->in);
    conn_settle(c);
    if (p->got == RESP_PARSE_BAD && !c->closing)
        refuse(c);
    if (p->got == RESP_PARSE_NOMEM && p->first == p->end) {
        disconnect_short(c);
        conn_close(c);
        return;
    }
    if (p->got == RESP_PARSE_MORE && !c->closing && conn_is_too_long(c)) {
        disconnect_query(c);
        conn_close(c);
    } else if (p->got == RESP_PARSE_BAD || p->got == RESP_PARSE_MORE || c->closing) {
        link_last(&w->answered, c);
    } else if (c->turns < TURN_CONN_BATCHES_MAX && !w->offloads) {
        c->turns++;
        link_first(&w->ready, c); /* its replies leave together */
    } else {
        account_rest(&w->engine);
        if (conn_flush(c))
            turn_ready(c);
    }
}

static void
run_batch(struct worker *w, struct batch *b)
{
    struct batch *outer = w->batch;
    w->batch = b;
    while (b->next < b->parts) {
        struct stretch *p = &b->part[b->next++];
        trace_parsed(&p->conn->session, b->parse_from, b->parse_to);
        switch (run(p->conn, b->request, p->first, p->end)) {
        case RAN_CLOSED:
            break;
        case RAN_WAITS:
            end_input(p->conn);
            link_last(&w->answered, p->conn);
            break;
        case RAN_PARKED:
            link_last(&w->answered, p->conn);
            break;
        case RAN_ALL:
            finish_part(w, p);
        }
    }
    exec_ahead_forget(&w->engine); /* requests that did not run have left their notes */
    w->batch = outer;
}

/* ---- the turn --------------------------------------------------------------------------------------------------- */

static void
retry(struct conn *c)
{
    struct turn_parked *p = c->parked;
    enum ran ran = run(c, p->request, p->next, p->count);
    if (ran == RAN_CLOSED)
        return;
    end_input(c);
    if (ran != RAN_ALL) {
        turn_pushed(c); /* what has run meanwhile is answered */
        return;
    }
    if (!c->closing) {
        turn_ready(c);
        return;
    }
    if (c->list)
        unlink_conn(c);
    conn_flush(c);
}

/* How long the locks of a parked command's next try are waited for; the worker's other clients wait with it. Mostly not at all, but a command of
 * several busy shards would hardly ever find them all free at one moment: so now and then for one command, the oldest that waits, and the longer
 * the older it is. While a long command runs, on_retry adds a short wait of its own. */
static uint32_t
patience_of(const struct worker *w, unsigned tries, int64_t now_ns)
{
    if (tries < TRIES_FEW || now_ns < w->patient_ns)
        return 0;
    return (tries < TRIES_MANY ? tries : TRIES_MANY) * US_PER_TRY;
}

/* Is the parked command a blocking pop whose client has given up? To that client the pop was blocked,
 * so it must take nothing: nobody would get the data (clients/waiting.h). XREADGROUP is no pop: the
 * stream keeps its entries, and without BLOCK it is an ordinary write. */
static bool
is_abandoned_pop(const struct conn *c)
{
    const unsigned pops = CMD_BLOCKING | CMD_WRITE;
    const struct turn_parked *p = c->parked;
    if (p->tries < TRIES_FEW || c->session.multi)
        return false;
    const struct resp_request *request = &p->request[p->next];
    const struct command_row *row = command_find_request(request->argc, request->argv);
    return row && (row->flags & pops) == pops && !(row->acl & ACL_STREAM) &&
        waiting_has_gone(&c->session);
}

static void
on_retry(struct ev_loop *loop, ev_timer *t, int events)
{
    struct worker *w = ev_userdata(loop);
    (void)events;
    uint32_t patience_us = w->engine.exec.patience_us;
    int64_t begin_ns = clock_ns();
    /* A long command gives its locks to a process that waits for one; a try that does not wait
     * seldom finds them free. After one wait in vain the others do not wait, so the worker loses
     * a fifth of its time at most. */
    uint32_t least_us = long_read_any(&w->engine) ? US_PER_TRY : 0;
    exec_ahead_begin(&w->engine);
    for (struct conn *c = w->parked; c; c = w->retry_next) {
        w->retry_next = c->next_parked;
        if (c == w->script) /* it runs, and this is its look at others */
            continue;
        c->parked->tries++;
        wait_clock_charge(&w->engine, &c->parked->wait, begin_ns);
        if (is_abandoned_pop(c)) {
            long_queue_leave(&w->engine, &c->session); /* it is not tried again */
            if (!c->held) /* else hold_release may have to put back what an earlier pop took */
                conn_close(c);
            continue;
        }
        if (offload_awaits(c)) /* it will run elsewhere */
            continue;
        bool is_due = long_queue_is_due(&w->engine, &c->session);
        if (!is_due && c->parked->tries % TRIES_BUSY != 0)
            continue;
        uint32_t patience = is_due ? patience_of(w, c->parked->tries, begin_ns) : 0;
        w->engine.exec.patience_us = patience > least_us ? patience : least_us;
        retry(c);
        if (w->engine.exec.patience_us == 0)
            least_us = 0;
        account_rest(&w->engine);
        if (patience > 0) {
            int64_t now_ns = clock_ns();
            w->patient_ns = now_ns + (now_ns - begin_ns) * PATIENT_PART;
        }
    }
    w->engine.exec.patience_us = patience_us;
    if (!w->parked)
        ev_timer_stop(loop, t);
}

void
turn_retry(struct worker *w)
{
    if (w->parked)
        ev_feed_event(w->loop, &w->retry, EV_TIMER);
}

/* Its being started is what keeps the loop from sleeping. */
static void
on_more(struct ev_loop *loop, ev_idle *i, int events)
{
    (void)loop;
    (void)i;
    (void)events;
}

void
turn_start(struct worker *w)
{
    w->parked_end = &w->parked;
    w->engine.exec.patience_us = PATIENCE_US;
    ev_timer_init(&w->retry, on_retry, 0., RETRY_S);
    ev_idle_init(&w->more, on_more);
}

/* Replies stay for now, but those of connections that sent too much. */
static void
run_ready(struct worker *w)
{
    struct batch b;
    unsigned most = w->offloads ? 1 : TURN_BATCHES_MAX; /* who has his answer leaves */
    w->read_conns = 0;
    w->read_bytes = 0;
    for (unsigned batches = 0; w->ready.first && batches < most; batches++) {
        b.requests = b.parts = b.next = 0;
        exec_ahead_begin(&w->engine);
        b.parse_from = trace_clock(&w->engine);
        while (w->ready.first && b.requests < TURN_BATCH && b.parts < TURN_BATCH)
            take_part(w, &b);
        b.parse_to = trace_clock(&w->engine);
        memory_turn(w);
        exec_ahead_prefetch(&w->engine);
        run_batch(w, &b);
    }
}

/* Takes up to `most` connections off the list. */
static unsigned
take_off(struct conn_list *l, struct conn **all, unsigned most)
{
    unsigned n = 0;
    while (l->first && n < most) {
        all[n] = l->first;
        unlink_conn(all[n++]);
    }
    return n;
}

/* Takes sockets off the list that are read together: what they bring is run while the processor has it at hand. So one that brings a large
 * value is read alone: SETs of 256 KB took a quarter less time. */
static unsigned
take_readable(struct worker *w, struct conn *all[READS_TOGETHER])
{
    unsigned n = 0;
    for (size_t bytes = 0; w->readable.first && n < READS_TOGETHER && bytes < READ_ENOUGH; n++) {
        all[n] = w->readable.first;
        unlink_conn(all[n]);
        if (all[n]->burst < READ_ENOUGH || all[n]->large > 0)
            bytes += all[n]->burst;
    }
    return n;
}

static void
read_some(struct worker *w)
{
    struct conn *all[READS_TOGETHER];
    unsigned n = conn_read_all(w, all, take_readable(w, all));
    uint64_t now = trace_clock(&w->engine);
    for (unsigned i = 0; i < n; i++) {
        if (moves_before_subscribe(all[i]))
            continue;
        w->read_conns++;
        w->read_bytes += buf_pending(&all[i]->in);
        trace_read(&all[i]->session, now);
        turn_ready(all[i]);
    }
}

static void
read_and_run(struct worker *w)
{
    while (w->readable.first) {
        read_some(w);
        if (w->read_conns >= TURN_BATCH || w->read_bytes >= READ_ENOUGH)
            run_ready(w);
    }
    run_ready(w);
}

/* The loop tells the socket last whose input came first. */
void
turn_readable(struct conn *c)
{
    struct worker *w = c->worker;
    if (c->list == &w->ready)
        return; /* what was read is run first; the loop tells again that there is more, or the client's end */
    link_first(&w->readable, c);
}

/* Runs what clients have sent behind a command that has its answer now. */
static void
run_resumed(struct worker *w)
{
    struct conn *c;
    while ((c = w->resumed)) {
        w->resumed = c->next_parked;
        c->resumed = false;
        exec_ahead_begin(&w->engine);
        retry(c);
        account_rest(&w->engine);
    }
}

void
turn_resume(struct conn *c)
{
    if (c->parked) {
        c->resumed = true;
        c->next_parked = c->worker->resumed;
        c->worker->resumed = c;
    } else if (buf_pending(&c->in) > 0) {
        turn_ready(c);
    } else if (!c->list) {
        link_first(&c->worker->answered, c); /* it has waited, and who served it has not */
    }
}

/* The replies leave. */
static void
flush_answered(struct worker *w)
{
    struct conn *all[TRANSFERS_MAX];
    while (w->answered.first)
        conn_flush_all(w, all, take_off(&w->answered, all, TRANSFERS_MAX));
}

static void
finish(struct worker *w)
{
    flush_answered(w);
    if (w->ready.first)
        ev_idle_start(w->loop, &w->more);
    else
        ev_idle_stop(w->loop, &w->more);
}

void
turn_run(struct worker *w)
{
    while (w->cut_off.first)
        conn_close(w->cut_off.first);
    read_and_run(w);
    xassert(exec_ahead_is_empty(&w->engine.exec));
    inbox_take(w, true);
    undelivered_put_back(&w->engine);
    cmd_wait_turn(&w->engine);
    run_resumed(w);
    tracking_prefix_send(&w->engine);
    w->engine.exec.patience_us = PATIENCE_US; /* of the next turn */
    memory_turn(w);
    engine_publish(&w->engine); /* who reads the replies finds them counted */
    flush_answered(w);
    tracking_redirect_flush(&w->engine); /* behind the replies */
    offload_turn(w);
    finish(w);
    memory_turn(w); /* requests without their end, and replies that nobody reads */
}

void
turn_run_beside(struct worker *w)
{
    if (w->batch)
        run_batch(w, w->batch); /* what was parsed together with the script */
    read_and_run(w);
    finish(w);
}

void
turn_cut_off(struct conn *c)
{
    turn_forget(c);
    link_last(&c->worker->cut_off, c);
}

void
turn_rest(struct conn *c)
{
    if (c->list)
        unlink_conn(c);
}
