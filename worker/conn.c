/* conn.c - one client's connection (see conn.h).
 *
 * One watcher a connection: for bytes, unless requests of it are parked, and for room, while replies are left. A client that
 * does not read its replies is closed by the output limits. Long requests and replies lie in memory that is lent (rooms.h). A
 * connection that is to be closed first gets its replies (closing), and is taken off every list before it is freed.
 */
#include "worker/conn.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "command/cmd_auth.h"
#include "lib/base/address.h"
#include "runtime/clients/clients.h"
#include "runtime/clients/cmd_client_options.h"
#include "runtime/exec/exec_refuse.h"
#include "runtime/exec/write_hold.h"
#include "runtime/server/part.h"
#include "runtime/server/report.h"
#include "runtime/server/restoring.h"
#include "worker/accept.h"
#include "worker/admission.h"
#include "worker/busy_script.h"
#include "worker/disconnect.h"
#include "worker/early_reply.h"
#include "worker/hold.h"
#include "worker/memory.h"
#include "worker/monitors.h"
#include "worker/moves.h"
#include "worker/offload.h"
#include "worker/progress.h"
#include "worker/tls.h"
#include "worker/turn.h"
#include "worker/waits.h"

#define UNCOUNTED_BYTES 16384u
#define READ_BYTES 32768u              /* room for one read, */
#define READ_BYTES_MAX (256u << 10)    /* and for one from a client that has sent as much before: SETs of 64 KB took a fifth less time; */
#define READ_WHOLE_MAX (1088u << 10)   /* or for a request that is likely to be as large as the last one */
#define LARGE_ROOM (4 * READ_BYTES)    /* not for who has sent little */
#define READ_AHEAD_MAX (4u << 20)      /* room made at once for a large request whose length is known */
#define REPLIES_KEPT 16384u            /* a larger buffer without replies goes to whoever has the next long one */
#define BUSY_FLUSHES 4u                /* between two regular looks */
#define FEW_BYTES 256u                 /* of requests that need no long list of arguments */
#define IDLE_TRIM_S 2.0                /* after which an empty buffer's memory is given back */

static void on_event(struct ev_loop *loop, ev_io *io, int events);

/* The worker's shared numbers. */
static struct control_slot_sh *
slot_of(const struct conn *c)
{
    return &c->worker->engine.control->slot[c->worker->engine.slot];
}

static void
count(_Atomic uint64_t *total, uint64_t n)
{
    atomic_store_explicit(total, atomic_load_explicit(total, memory_order_relaxed) + n, memory_order_relaxed);
}

/* ---- life ----------------------------------------------------------------------------------------------------- */

static void
wait_for(struct conn *c, int events)
{
    if (events == c->events)
        return;
    ev_io_stop(c->worker->loop, &c->io);
    c->events = events;
    if (events == 0)
        return;
    ev_io_set(&c->io, c->session.fd, events);
    ev_io_start(c->worker->loop, &c->io);
}

static struct conn *
make(struct worker *w, int fd, uint32_t session_flags, uint64_t id, int64_t created_ms)
{
    struct conn *c = calloc(1, sizeof *c);
    if (!c)
        return NULL;
    c->worker = w;
    c->session.fd = fd;
    c->session.resp = 2;
    c->session.flags = session_flags;
    c->session.client = c;
    c->session.id = id;
    c->session.created_ms = created_ms;
    bool resumed = created_ms != 0; /* what has come of it is run, though the peer may have gone */
    if ((!address_ends(fd, c->session.local, c->session.peer) && !resumed) || ((session_flags & SESSION_TLS) && !tls_begin(c, resumed)) || !clients_add(&w->engine, &c->session)) {
        tls_end(c);
        free(c);
        return NULL;
    }
    c->active = c->opened = worker_now(w);
    buf_init(&c->in);
    buf_init(&c->out);
    resp_parser_init(&c->parser);
    c->next = w->conns;
    if (c->next)
        c->next->prev = c;
    w->conns = c;
    sweep_activate(&w->sweep, &c->swept);
    ev_io_init(&c->io, on_event, fd, 0);
    balance_reserve(w);
    return c;
}

bool
conn_open(struct worker *w, int fd, uint32_t session_flags, bool tls, bool has_priority)
{
    uint64_t id = atomic_fetch_add(&w->engine.control->next_client, 1) + 1;
    session_flags |= cmd_client_options_initial_flags(&w->engine);
    struct conn *c = make(w, fd, session_flags | (tls ? SESSION_TLS : 0), id, 0);
    if (!c)
        return false;
    if (has_priority)
        admission_give_priority(&w->engine, &c->session);
    progress_open(c);
    wait_for(c, EV_READ);
    return true;
}

struct conn *
conn_resume(struct worker *w, int fd, uint32_t session_flags, uint64_t id, int64_t created_ms)
{
    struct conn *c = make(w, fd, session_flags, id, created_ms);
    if (!c)
        return NULL;
    c->opened -= (ev_tstamp)(c->session.last_ms - created_ms) / 1000;
    c->record = conn_table_at(fd);
    wait_for(c, EV_READ);
    return c;
}

void
conn_rest(struct conn *c)
{
    wait_for(c, 0);
    turn_rest(c);
}

/* What it has in the region stays as long as a script uses the process's transaction. */
static void
cut_off(struct conn *c)
{
    c->session.end = SESSION_END_LOGGED;
    c->session.flags |= SESSION_CLOSE_NOW;
    wait_for(c, 0);
    shutdown(c->session.fd, SHUT_RDWR);
    if (c == c->worker->script)
        return; /* closed behind its command */
    hold_forget(c);
    turn_cut_off(c);
}

/* What the process keeps of it, which is on no list then. */
static void
discard(struct conn *c)
{
    struct worker *w = c->worker;
    turn_forget(c);
    hold_forget(c);
    offload_forget(c);
    monitors_forget(c);
    waits_forget(c);
    sweep_move(&c->swept, NULL);
    if (c->prev)
        c->prev->next = c->next;
    else
        w->conns = c->next;
    if (c->next)
        c->next->prev = c->prev;
    admission_leave(&w->engine, c->session.has_priority);
    memory_forget(c);
    buf_destroy(&c->in);
    buf_destroy(&c->out);
    resp_parser_destroy(&c->parser);
    free(c->session.name);
    free(c);
}

void
conn_close(struct conn *c)
{
    struct worker *w = c->worker;
    if (busy_script_runs(w)) {
        cut_off(c);
        return;
    }
    wait_for(c, 0);
    progress_close(c); /* before its socket may go to another process */
    restoring_forget(w->engine.control, c->session.id);
    parts_session_end(&w->engine, &c->session);
    clients_remove(&w->engine, &c->session);
    tls_end(c);
    conn_table_close(c->session.fd);
    discard(c);
}

int
conn_leave(struct conn *c)
{
    struct worker *w = c->worker;
    int fd = c->session.fd;
    wait_for(c, 0);
    progress_leave(c);
    parts_session_end(&w->engine, &c->session);
    clients_remove(&w->engine, &c->session);
    tls_move(c);
    discard(c);
    return fd;
}

/* ---- out ------------------------------------------------------------------------------------------------------ */

size_t
conn_unsent(const struct conn *c)
{
    return buf_pending(&c->out) + tls_unsent(c);
}

/* What the socket gets next. */
static struct buf *
outgoing(struct conn *c)
{
    return c->tls ? tls_seal(c) : &c->out;
}

static struct config_output_limit
limit_of(const struct conn *c)
{
    return config_output_limit(&c->worker->engine.control->config.live, session_listens(&c->session) ? 2 : 0);
}

/* Are its buffers beyond what all clients' may take? Counts and logs a client that is to be closed for it. */
static bool
is_too_much(struct conn *c, uint64_t bytes)
{
    if (!memory_is_too_much(c->worker, bytes, c->session.flags))
        return false;
    count(&slot_of(c)->evicted_clients, 1);
    disconnect_memory(c, bytes);
    return true;
}

/* Replies beyond client-output-buffer-limit's hard limit are not sent at all, however much the socket would take. As in Redis the
 * first 16 KiB do not count, so that clients with the smallest limit can still be served. */
static bool
is_over_hard_limit(const struct conn *c)
{
    uint64_t hard = limit_of(c).hard, pending = buf_pending(&c->out);
    return hard && pending > UNCOUNTED_BYTES && pending - UNCOUNTED_BYTES > hard;
}

/* The same for what the socket did not take; over the soft limit after its time. Counts and logs a client that is to be closed for it. */
static bool
is_over_limit(struct conn *c)
{
    struct config_output_limit limit = limit_of(c);
    uint64_t bytes = conn_unsent(c);
    ev_tstamp now = worker_now(c->worker);
    if (c->login_limit && bytes > c->login_limit && cmd_auth_is_missing(&c->worker->engine, &c->session)) {
        count(&slot_of(c)->output_limits, 1);
        disconnect_before_login(c, bytes);
        return true;
    }
    bool soft = limit.soft && bytes > limit.soft;
    if (!soft)
        c->soft_since = 0;
    else if (c->soft_since == 0)
        c->soft_since = now;
    bool hard = limit.hard && bytes > limit.hard;
    if (hard || (soft && now - c->soft_since > (ev_tstamp)limit.soft_s)) {
        count(&slot_of(c)->output_limits, 1);
        disconnect_output(c, bytes, &limit, !hard);
        return true;
    }
    return is_too_much(c, buf_pending(&c->out));
}

/* Only a busy connection keeps memory for its next request. A piece costs a page and a page table, and the table stays for good. */
static bool
is_busy(const struct conn *c)
{
    return c->flushes > BUSY_FLUSHES;
}

/* An empty buffer of replies is kept if it is small. One in private memory is not, where the next one may lie in a piece. */
static void
give_back(struct conn *c)
{
    if (c->out.cap > REPLIES_KEPT)
        rooms_give(&c->worker->rooms, &c->out);
    else if (c->record)
        buf_clear(&c->out, 0);
}

static void
consume(struct conn *c, struct buf *out, size_t n)
{
    buf_consume(out, n);
    c->went += c->tls ? 0 : (uint32_t)n; /* over TLS they have gone when they are sealed */
    progress_moves(c, false);
}

/* So many bytes have gone. */
static void
sent(struct conn *c, struct buf *out, size_t n)
{
    consume(c, out, n);
    c->does_not_read = false;
    c->active = worker_now(c->worker);
    count(&slot_of(c)->writes, 1);
    count(&slot_of(c)->bytes_out, n);
    c->session.record->net_out += n;
    if (n > REPLIES_KEPT && buf_pending(&c->out) == 0 && !buf_failed(&c->out)) /* else is_lost looks at it */
        give_back(c); /* now, so that the next long reply is made where this one was: the processor has that memory at hand */
}

/* What has left from where it lay is behind it now. */
static void
drop_early(struct conn *c)
{
    size_t n = c->early;
    if (__builtin_expect(n == 0, 1))
        return;
    c->early = 0;
    early_reply_forget(c);
    sent(c, &c->out, n);
}

/* Is it to be closed without what waits for it? Counts and logs that. */
static bool
is_lost(struct conn *c)
{
    if (c->session.flags & SESSION_CLOSE_NOW) {
        disconnect_asked(c);
    } else if (is_over_hard_limit(c)) {
        const struct config_output_limit limit = limit_of(c);
        count(&slot_of(c)->output_limits, 1);
        disconnect_output(c, buf_pending(&c->out), &limit, false);
    } else if (buf_failed(&c->out)) {
        disconnect_short(c);
    } else {
        return false;
    }
    return true;
}

/* A send has failed. Has the client gone for good, and left requests that are yet to run? Then its replies are dropped, and the next read
 * finds its end. Nothing is to be taken for one that waits for data. */
static bool
leaves_requests(const struct conn *c, int error)
{
    return (error == EPIPE || error == ECONNRESET) && buf_pending(&c->in) > 0 && !c->closing && !(c->session.flags & SESSION_WAITS);
}

bool
conn_flush(struct conn *c)
{
    sweep_activate(&c->worker->sweep, &c->swept);
    c->flushes++;
    drop_early(c);
    if (is_lost(c)) {
        conn_close(c);
        return false;
    }
    if ((c->session.durable | c->session.confirmed) != 0 && hold_replies(c)) {
        wait_for(c, c->events & EV_READ); /* saves two system calls if the client sends nothing meanwhile */
        return true;
    }
    struct buf *out;
    while (buf_pending(out = outgoing(c)) > 0) {
        progress_moves(c, true);
        ssize_t n = send(c->session.fd, buf_head(out), buf_pending(out), MSG_NOSIGNAL);
        if (n < 0)
            progress_moves(c, false);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0 && leaves_requests(c, errno)) {
            consume(c, out, buf_pending(out));
            continue;
        }
        if (n < 0 && errno != EAGAIN) {
            conn_close(c);
            return false;
        }
        if (n < 0)
            break;
        sent(c, out, (size_t)n);
    }
    bool pending = buf_pending(out) > 0;
    if (!c->out.lent) /* there the record knows where they are */
        buf_compact(&c->out);
    if (!pending && !(c->out.lent && is_busy(c) && shared_buffers_are_many(&c->worker->pieces) && !c->worker->memory_is_short))
        give_back(c);
    if ((c->closing && !pending) || (pending && is_over_limit(c)) || is_lost(c)) {
        conn_close(c);
        return false;
    }
    if (__builtin_expect(pending || c->spilled, 0))
        progress_spill_after_flush(c);
    wait_for(c, (c->closing || c->parked || c->unheard ? 0 : EV_READ) | (pending ? EV_WRITE : 0));
    memory_note(c);
    return true;
}

unsigned
conn_flush_all(struct worker *w, struct conn **all, unsigned n)
{
    struct transfer t[TRANSFERS_MAX];
    struct conn *with[TRANSFERS_MAX];
    struct buf *out[TRANSFERS_MAX];
    unsigned sends = 0, left = 0;
    bool leased = hold_has_lease(w);
    xassert(n <= TRANSFERS_MAX);
    for (unsigned i = 0; i < n; i++) {
        struct conn *c = all[i];
        if (leased && (c->session.quorum | c->session.quorum_before) <= 1)
            c->session.confirmed = 0;
        drop_early(c);
        if (buf_pending(&c->out) == 0 || (c->session.durable | c->session.confirmed) != 0 || is_over_hard_limit(c))
            continue;
        progress_moves(c, true);
        out[sends] = outgoing(c);
        t[sends] = (struct transfer){.fd = c->session.fd, .data = buf_head(out[sends]), .len = buf_pending(out[sends])};
        with[sends++] = c;
    }
    transfers_send(&w->transfers, t, sends);
    for (unsigned i = 0; i < sends; i++)
        if (t[i].done > 0)
            sent(with[i], out[i], (size_t)t[i].done);
        else
            progress_moves(with[i], false);
    for (unsigned i = 0; i < n; i++)
        if (conn_flush(all[i])) /* what is left, and what comes behind it */
            all[left++] = all[i];
    return left;
}

/* ---- in ------------------------------------------------------------------------------------------------------- */

bool
conn_is_too_long(const struct conn *c)
{
    return buf_pending(&c->in) + c->parser.wanted > (uint64_t)config_number(&c->worker->engine, PARAM_CLIENT_QUERY_BUFFER_LIMIT);
}

/* What is pending moves to the front. In memory that a successor may read that is the front of another piece: until the record names it, the
 * old one is whole. */
static void
move_up(struct conn *c)
{
    struct buf next;
    if (!c->in.lent) {
        buf_compact(&c->in);
        return;
    }
    if (c->in.len < 2 * READ_BYTES || c->in.off < buf_pending(&c->in))
        return;
    buf_init(&next);
    if (!shared_buffers_lend(&c->worker->pieces, &next))
        return;
    buf_append(&next, buf_head(&c->in), buf_pending(&c->in));
    struct buf old = c->in;
    c->in = next;
    progress_input(c);
    buf_destroy(&old);
}

/* There is no memory for its input. */
static void
give_up(struct conn *c)
{
    disconnect_short(c);
    conn_close(c);
}

/* Makes room for so many bytes of input, or more, and tells how many. 0: the connection was closed. */
static size_t
make_room(struct conn *c, size_t room)
{
    if (c->parser.wanted > room) {
        room = c->parser.wanted < READ_AHEAD_MAX ? c->parser.wanted : READ_AHEAD_MAX;
        c->large = buf_pending(&c->in) + c->parser.wanted;
    }
    if (c->in.cap == 0)
        rooms_take(&c->worker->rooms, &c->in);
    if (c->in.lent || c->in.cap - c->in.len < room)
        move_up(c);
    if (buf_reserve(&c->in, room)) {
        progress_input(c);
        return c->in.lent ? room : c->in.cap - c->in.len; /* a piece has more than is good to touch */
    }
    give_up(c);
    return 0;
}

/* What has come, and what the next read makes room for because it is known to come. The buffer may have more, if it was lent as it
 * is: that is no memory yet. */
static size_t
input_bytes(const struct conn *c)
{
    size_t pending = buf_pending(&c->in), known = 0;
    if (c->parser.missing > 0 && c->parser.bulk_len > 0)
        known = c->parser.pos + (size_t)c->parser.bulk_len;
    if (known <= pending)
        return pending;
    return known - pending < READ_AHEAD_MAX ? known : pending + READ_AHEAD_MAX;
}

static void
note_input(struct conn *c)
{
    struct worker *w = c->worker;
    size_t bytes = rooms_bytes(&c->in);
    w->input_max = bytes > w->input_max ? bytes : w->input_max;
}

/* A read gave n (see struct transfer) in the clear. False: the connection was closed. */
static bool
was_read(struct conn *c, ssize_t n)
{
    if (n > 0) {
        c->in.len += (size_t)n;
        c->burst = c->in.len;
        c->came += (uint32_t)n;
        progress_moves(c, false);
        note_input(c);
        ev_tstamp now = worker_now(c->worker);
        batch_delay_note(&c->worker->collect, now, now - c->active);
        c->active = now;
        count(&slot_of(c)->reads, 1);
        count(&slot_of(c)->bytes_in, (uint64_t)n);
        c->session.record->net_in += (uint64_t)n;
        if (!is_too_much(c, input_bytes(c)))
            return true;
        conn_close(c);
        return false;
    }
    progress_moves(c, false);
    if (n == 0 && conn_unsent(c) > 0) { /* it may have closed only its sending half, and still read */
        if (c->session.flags & SESSION_WAITS)
            c->unheard = true;
        else
            c->closing = true;
    } else if (n != -EAGAIN) {
        conn_close(c);
        return false;
    }
    conn_settle(c);
    return true;
}

/* The same for what was read over TLS, and not opened yet. */
static bool
open_input(struct conn *c)
{
    return make_room(c, tls_unopened(c) + READ_BYTES) > 0 && was_read(c, tls_open(c));
}

/* The same over TLS. What that has to answer by itself leaves at once. Also false if the client has moved. */
static bool
was_read_sealed(struct conn *c, ssize_t n)
{
    bool was_up = tls_is_up(c);
    n = tls_read(c, n);
    const char *denial = !was_up && tls_is_up(c) ? accept_denial(c->worker, c->session.flags) : NULL;
    if (denial) {
        disconnect_protected(c->worker, c->session.peer);
        buf_append_str(&c->out, denial);
        c->closing = true;
        n = -EAGAIN;
    } else if (!was_up && tls_is_up(c)) {
        progress_open(c); /* a successor can go on with it from here */
    }
    bool open = (n > 0 ? open_input(c) : was_read(c, n)) && ((tls_unsent(c) == 0 && !denial) || conn_flush(c));
    return open && (was_up || !tls_is_up(c) || !moves_after_handshake(c));
}

bool
conn_open_input(struct conn *c)
{
    return !c->tls || tls_unopened(c) == 0 || open_input(c);
}

/* What came since there was no input is about what will come next. */
static size_t
read_bytes(const struct conn *c)
{
    if (c->large > 0 && buf_pending(&c->in) == 0)
        return c->large < READ_WHOLE_MAX ? c->large : READ_WHOLE_MAX;
    if (c->burst <= READ_BYTES)
        return READ_BYTES;
    return c->burst < READ_BYTES_MAX ? c->burst : READ_BYTES_MAX;
}

/* Where its next read goes to. False: the connection was closed. */
static bool
prepare_read(struct conn *c, struct transfer *t)
{
    t->fd = c->session.fd;
    if (c->tls) {
        t->data = tls_input(c, &t->len);
        if (!t->data)
            give_up(c);
        return t->data != NULL;
    }
    t->len = make_room(c, read_bytes(c));
    t->data = t->len > 0 ? c->in.data + c->in.len : NULL;
    return t->len > 0;
}

unsigned
conn_read_all(struct worker *w, struct conn **all, unsigned n)
{
    struct transfer t[TRANSFERS_MAX];
    unsigned reads = 0, left = 0;
    xassert(n <= TRANSFERS_MAX);
    for (unsigned i = 0; i < n; i++) {
        struct conn *c = all[i];
        if (!prepare_read(c, &t[reads]))
            continue;
        progress_moves(c, true);
        all[reads++] = c;
    }
    transfers_read(&w->transfers, t, reads);
    for (unsigned i = 0; i < reads; i++)
        if (all[i]->tls ? was_read_sealed(all[i], t[i].done) : was_read(all[i], t[i].done))
            all[left++] = all[i];
    return left;
}

/* The beginning of a request that has yet to come moves out of a room that others have made large: it would be held against its client. */
static void
move_out(struct conn *c)
{
    struct buf own;
    buf_init(&own);
    buf_append(&own, buf_head(&c->in), buf_pending(&c->in));
    if (buf_failed(&own))
        return;
    buf_consume(&c->in, buf_pending(&c->in));
    rooms_give(&c->worker->rooms, &c->in);
    c->in = own;
}

void
conn_settle(struct conn *c)
{
    struct worker *w = c->worker;
    note_input(c);
    progress_consumed(c);
    if (!is_busy(c) && c->burst <= FEW_BYTES && buf_pending(&c->in) == 0 && !c->parked)
        resp_parser_trim(&c->parser);
    if (buf_pending(&c->in) == 0)
        rooms_give(&w->rooms, &c->in);
    else if (!c->in.lent && c->in.cap > LARGE_ROOM && buf_pending(&c->in) < c->in.cap / 8 && c->parser.wanted < READ_BYTES)
        move_out(c);
}

/* The worker stops for an upgrade (quiesce.h). Does it leave this socket's bytes unread? */
static bool
is_left_to_successor(const struct conn *c)
{
    if (c->tls && !tls_is_up(c))
        return !tls_is_in_handshake(c);
    return c->worker->quiesce >= QUIESCE_NO_READS;
}

static void
on_event(struct ev_loop *loop, ev_io *io, int events)
{
    struct conn *c = (struct conn *)((char *)io - offsetof(struct conn, io));
    (void)loop;
    sweep_activate(&c->worker->sweep, &c->swept);
    if ((events & EV_WRITE) && !conn_flush(c))
        return;
    if (c->held) {
        wait_for(c, 0);
        return;
    }
    if (!(events & EV_READ) || c->closing || c->parked || (c->tls && tls_waits_turn(c)))
        return;
    if (__builtin_expect(c->worker->quiesce, 0) && is_left_to_successor(c))
        wait_for(c, c->events & ~EV_READ);
    else if (c->session.flags & SESSION_WAITS)
        waits_readable(c);
    else if (!moves_before_read(c))
        turn_readable(c);
}

/* ---- regular look --------------------------------------------------------------------------------------------- */

size_t
conn_unparsed(const struct conn *c)
{
    size_t pending = buf_pending(&c->in);
    return pending > c->parser.pos ? pending - c->parser.pos : 0;
}

size_t
conn_bytes(const struct conn *c)
{
    return sizeof *c + tls_bytes(c) + input_bytes(c) + buf_pending(&c->out) +
        c->parser.args_open * sizeof(struct resp_arg) + parts_session_memory(&c->session);
}

/* Has the client gone, while its socket is not looked at because its requests or replies wait? One that has only said its last word still
 * wants its answers, and what was read of one that is gone runs all the same, as in Redis; but a write that CLIENT PAUSE holds back for long
 * may not come after newer ones of those who took over from it. */
static bool
has_left(const struct conn *c)
{
    char byte;
    if (c->session.flags & SESSION_WAITS)
        return conn_unsent(c) == 0 && waits_was_left(c); /* else a send fails if it has gone */
    if (!c->parked && !c->held)
        return false;
    ssize_t n = recv(c->session.fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return false;
    if (n < 0 && !c->parked)
        return true;
    return (n <= 0 || (c->tls && waits_was_left(c))) && turn_waits_long(c) && write_hold_is_paused(&c->worker->engine);
}

bool
conn_rests(const struct conn *c, ev_tstamp now)
{
    return now - c->active > IDLE_TRIM_S && conn_unsent(c) == 0 && !c->parked && !c->held && !c->unheard &&
        !(c->tls && tls_is_in_handshake(c));
}

/* Has the client done something that this worker has yet to see, as after a freeze? */
static bool
is_ahead_of_worker(struct conn *c)
{
    char byte;
    return ev_is_pending(&c->io) || ((c->events & EV_READ) && recv(c->session.fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) == 1);
}

bool
conn_cron(struct conn *c, ev_tstamp now, ev_tstamp timeout)
{
    struct session *s = &c->session;
    bool idle = timeout > 0 && now - c->active > timeout && !c->parked && !c->held && !(s->flags & (SESSION_MONITOR | SESSION_WAITS)) && !session_listens(s) &&
        !is_ahead_of_worker(c) &&
        !restoring_admits(c->worker->engine.control, s->id);
    if (idle && !clients_killed(s))
        disconnect_idle(c, (int64_t)(now - c->active), (int64_t)timeout);
    const bool stalls_restore = restoring_runs(c->worker->engine.control) && restoring_admits(c->worker->engine.control, s->id) &&
        !c->parked && !c->held && !s->awaits && !is_ahead_of_worker(c) &&
        restoring_gives_up(c->worker->engine.control, s->id, now - c->active);
    if (clients_killed(s) || idle || stalls_restore || has_left(c) || (conn_unsent(c) > 0 && is_over_limit(c)) ||
        (c->tls && tls_is_over(c, now))) {
        conn_close(c);
        return false;
    }
    if (now - c->active > IDLE_TRIM_S && buf_pending(&c->in) == 0 && buf_pending(&c->out) == 0 && !c->parked) {
        buf_clear(&c->out, 0);
        resp_parser_trim(&c->parser);
    }
    c->flushes = 0;
    s->last_ms = s->created_ms + (int64_t)((c->active - c->opened) * 1000);
    progress_advance_session(c);
    progress_spill_step(c);
    memory_note(c);
    clients_update(&c->worker->engine, s);
    return true;
}
