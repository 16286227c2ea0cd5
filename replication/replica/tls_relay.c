/* tls_relay.c - see tls_relay.h.
 *
 * At each event the relay copies in both directions as far as it can, and notes which events they
 * wait for. OpenSSL may need to read during a write, and the other way round. It may also have
 * buffered input, which causes no event. So a direction continues until OpenSSL itself would block.
 */
#include "replication/replica/tls_relay.h"

#include <errno.h>
#include <openssl/err.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/base/fd.h"
#include "lib/base/tls/tls_session.h"
#include "runtime/connections/conn_table.h"

#define PIECE (64u << 10)
#define RECORD TLS_RECORD_ROOM
#define TURN_PIECES 4u /* in one direction, before the process does something else */
#define LOOK_S 5.      /* between two checks for a stalled peer */
#define HANDSHAKE_LOOKS 2u

struct tls_relay {
    struct ev_loop *loop;
    SSL *ssl;
    struct tls_socket *own; /* NULL: the session is OpenSSL's */
    int peer, clear;        /* the session's socket, and this end of the pair; -1: closed */
    ev_io on_peer, on_clear;
    ev_timer look;
    int peer_events, clear_events; /* that are waited for */
    struct buf in, out;            /* from the peer, and to it */
    bool in_ended, out_ended;      /* the peer, or the owner, sends nothing more */
    bool cannot_send;              /* the peer receives nothing more */
    bool moved;                    /* it has accepted bytes since the last check */
    unsigned looks;                /* checks so far during the handshake */
    char fault[TLS_SESSION_WHY];
    tls_relay_over *over;
    void *arg;
};

/* ---- TLS errors ------------------------------------------------------------------------------ */

static void
note_fault(struct tls_relay *t)
{
    tls_session_fault(t->ssl, t->fault);
    t->in_ended = t->cannot_send = true;
}

/* Our own record layer (tls_socket) reports errors in errno. */
static void
handle_errno(struct tls_relay *t, int result, bool reads)
{
    if (result < 0 && (errno == EAGAIN || errno == EINTR)) {
        t->peer_events |= reads ? EV_READ : EV_WRITE;
        return;
    }
    if (result < 0 && errno == EPROTO) {
        snprintf(t->fault, sizeof t->fault, "TLS error: cannot read a record");
        t->cannot_send = true;
    }
    t->in_ended |= reads;
    t->cannot_send |= !reads;
}

/* Handles a read or write that has transferred nothing. */
static void
handle_no_progress(struct tls_relay *t, int result, bool reads)
{
    if (t->own) {
        handle_errno(t, result, reads);
        return;
    }
    switch (SSL_get_error(t->ssl, result)) {
    case SSL_ERROR_WANT_READ:
        t->peer_events |= EV_READ;
        break;
    case SSL_ERROR_WANT_WRITE:
        t->peer_events |= EV_WRITE;
        break;
    case SSL_ERROR_ZERO_RETURN:
        t->in_ended = true;
        break;
    case SSL_ERROR_SYSCALL: /* a peer that has closed may have sent a reason, so keep reading */
        t->in_ended |= reads;
        t->cannot_send |= !reads;
        break;
    default:
        note_fault(t);
    }
}

/* ---- from the peer to the owner -------------------------------------------------------------- */

static void
decrypt(struct tls_relay *t)
{
    int n = 1;
    while (n > 0 && PIECE - t->in.len >= RECORD) {
        ERR_clear_error();
        char *to = t->in.data + t->in.len;
        n = t->own ? (int)tls_socket_recv(t->own, to) : SSL_read(t->ssl, to, RECORD);
        t->in.len += n > 0 ? (size_t)n : 0;
    }
    if (n <= 0)
        handle_no_progress(t, n, true);
}

static void
carry_in(struct tls_relay *t)
{
    for (unsigned i = 0; i < TURN_PIECES; i++) {
        if (buf_pending(&t->in) == 0 && !t->in_ended)
            decrypt(t);
        if (!fd_send(t->clear, &t->in)) { /* the owner has closed; its earlier bytes still go out */
            buf_clear(&t->in, t->in.cap);
            t->in_ended = true;
        }
        if (buf_pending(&t->in) > 0) {
            t->clear_events |= EV_WRITE;
            return;
        }
        if (t->in_ended)
            shutdown(t->clear, SHUT_WR);
        if (t->in_ended || t->peer_events != 0)
            return;
    }
    t->clear_events |= EV_WRITE; /* it is writable, so the loop calls again at once */
}

/* ---- from the owner to the peer -------------------------------------------------------------- */

static void
read_from_owner(struct tls_relay *t)
{
    ssize_t n = recv(t->clear, t->out.data, PIECE, 0);
    if (n > 0)
        t->out.len = (size_t)n;
    else if (n < 0 && (errno == EAGAIN || errno == EINTR))
        t->clear_events |= EV_READ;
    else
        t->out_ended = true;
}

static void
encrypt(struct tls_relay *t)
{
    int n = 1;
    while (n > 0 && !t->cannot_send && buf_pending(&t->out) > 0) {
        ERR_clear_error();
        size_t all = buf_pending(&t->out);
        n = t->own ? (int)tls_socket_send(t->own, buf_head(&t->out), all)
                   : SSL_write(t->ssl, buf_head(&t->out), (int)all);
        buf_consume(&t->out, n > 0 ? (size_t)n : 0);
        t->moved |= n > 0;
    }
    if (n <= 0)
        handle_no_progress(t, n, false);
    if (t->cannot_send)
        buf_clear(&t->out, t->out.cap);
}

static void
carry_out(struct tls_relay *t)
{
    for (unsigned i = 0; i < TURN_PIECES; i++) {
        if (buf_pending(&t->out) == 0 && !t->out_ended)
            read_from_owner(t);
        if (buf_pending(&t->out) == 0)
            return;
        encrypt(t);
        if (buf_pending(&t->out) > 0)
            return;
    }
    t->clear_events |= EV_READ;
}

/* ---- both ------------------------------------------------------------------------------------ */

static void
hang_up(struct tls_relay *t)
{
    if (t->peer < 0)
        return;
    ev_io_stop(t->loop, &t->on_peer);
    ev_io_stop(t->loop, &t->on_clear);
    ev_timer_stop(t->loop, &t->look);
    ERR_clear_error();
    if (!t->cannot_send && t->own)
        tls_socket_send_alert(t->own);
    else if (!t->cannot_send && SSL_is_init_finished(t->ssl))
        SSL_shutdown(t->ssl); /* sends close_notify, if the socket has room */
    ERR_clear_error();
    conn_table_close(t->peer);
    conn_table_close(t->clear);
    t->peer = t->clear = -1;
}

static void
finish(struct tls_relay *t)
{
    hang_up(t);
    if (t->over)
        t->over(t->arg, t);
}

static void
wait_for(struct tls_relay *t, ev_io *io, int fd, int events)
{
    if (ev_is_active(io) && (io->events & (EV_READ | EV_WRITE)) == events)
        return;
    ev_io_stop(t->loop, io);
    ev_io_set(io, fd, events);
    if (events != 0)
        ev_io_start(t->loop, io);
}

static void
carry(struct tls_relay *t)
{
    t->peer_events = t->clear_events = 0;
    carry_in(t);
    carry_out(t);
    if (t->out_ended && buf_pending(&t->out) == 0) {
        finish(t);
        return;
    }
    wait_for(t, &t->on_peer, t->peer, t->peer_events);
    wait_for(t, &t->on_clear, t->clear, t->clear_events);
}

static void
on_event(struct ev_loop *loop, ev_io *io, int events)
{
    (void)loop;
    (void)events;
    carry(io->data);
}

/* A plaintext port does not answer, because the handshake is not a complete request. */
static void
end_handshake(struct tls_relay *t)
{
    snprintf(t->fault, sizeof t->fault, "no TLS response for %.0f s: check that the port uses TLS",
        HANDSHAKE_LOOKS * LOOK_S);
    t->in_ended = t->cannot_send = true;
    carry(t);
}

/* While the peer accepts nothing, the relay does not read from the owner. Only this timer then
 * notices that the owner has closed. */
static void
on_stall_check(struct ev_loop *loop, ev_timer *timer, int events)
{
    struct tls_relay *t = timer->data;
    bool rests = !t->moved && buf_pending(&t->out) > 0;
    (void)loop;
    (void)events;
    t->moved = false;
    if (!t->own && !SSL_is_init_finished(t->ssl) && ++t->looks == HANDSHAKE_LOOKS)
        end_handshake(t);
    else if (rests && fd_peer_has_closed(t->clear))
        finish(t);
}

static void
destroy(struct tls_relay *t)
{
    buf_destroy(&t->in);
    buf_destroy(&t->out);
    free(t);
}

struct tls_relay *
tls_relay_open(struct ev_loop *loop, SSL *ssl, struct tls_socket *own, int socket, int *clear,
    tls_relay_over *over, void *arg)
{
    int pair[2];
    struct tls_relay *t = calloc(1, sizeof *t);
    if (!t)
        return NULL;
    if (!buf_reserve(&t->in, PIECE) || !buf_reserve(&t->out, PIECE) ||
        (ssl && SSL_set_fd(ssl, socket) != 1) ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) != 0) {
        destroy(t);
        return NULL;
    }
    for (int i = 0; i < 2; i++)
        conn_table_own(pair[i]);
    conn_table_own(socket); /* it is no longer a client's connection */
    t->loop = loop;
    t->ssl = ssl;
    t->own = own;
    t->peer = socket;
    t->clear = pair[0];
    *clear = pair[1];
    t->over = over;
    t->arg = arg;
    if (ssl) {
        SSL_set_mode(ssl, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
        /* the stream itself shows a truncation */
        SSL_set_options(ssl, SSL_OP_IGNORE_UNEXPECTED_EOF);
    }
    ev_io_init(&t->on_peer, on_event, t->peer, EV_READ | EV_WRITE);
    ev_io_init(&t->on_clear, on_event, t->clear, EV_READ);
    ev_timer_init(&t->look, on_stall_check, LOOK_S, LOOK_S);
    t->on_peer.data = t->on_clear.data = t->look.data = t;
    ev_io_start(loop, &t->on_peer); /* it is writable, so the first event comes at once */
    ev_timer_start(loop, &t->look);
    return t;
}

void
tls_relay_carry(struct tls_relay *t)
{
    if (t && t->peer >= 0)
        carry(t);
}

const char *
tls_relay_fault(const struct tls_relay *t)
{
    return t->fault;
}

void
tls_relay_close(struct tls_relay *t)
{
    if (!t)
        return;
    hang_up(t);
    SSL_free(t->ssl);
    tls_socket_free(t->own);
    destroy(t);
}
