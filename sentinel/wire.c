/* wire.c - see wire.h.
 *
 * OpenSSL uses the socket directly. It may need to write when the owner reads, and vice versa. So
 * wire_on_socket tries both whenever the socket is ready for either.
 */
#include "sentinel/wire.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/forwarded.h"

#define STEP 16384u
#define IN_MAX (64u << 20) /* bytes that the owner has not consumed */

static bool
fail(struct wire *w, const char *why)
{
    if (w->state != WIRE_BROKEN)
        snprintf(w->why, sizeof w->why, "%s", why);
    w->state = WIRE_BROKEN;
    return false;
}

/* Returns OpenSSL's message, or one that an administrator can act on. */
static const char *
explain(unsigned long error)
{
    switch (ERR_GET_REASON(error)) {
    case SSL_R_CERTIFICATE_VERIFY_FAILED:
        return "the peer's certificate is not signed by a CA in the local tls-ca-cert-file";
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
        return "the local certificate is not signed by a CA in the peer's tls-ca-cert-file";
    default:
        return ERR_reason_error_string(error);
    }
}

/* Checks the result of an OpenSSL call. False: the connection is broken. */
static bool
check_tls_result(struct wire *w, int result)
{
    int error = SSL_get_error(w->tls, result);
    if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE)
        return true;
    const char *reason = explain(ERR_peek_last_error());
    return fail(w,
        error == SSL_ERROR_ZERO_RETURN ? "the other side closed the connection"
            : reason                   ? reason
                                       : "the TLS connection was closed");
}

static void
watch(struct wire *w)
{
    bool writes = w->state == WIRE_CONNECTING || (w->tls && SSL_want_write(w->tls)) ||
        (w->state == WIRE_OPEN && buf_pending(&w->out) > 0);
    int events = (w->held ? 0 : EV_READ) | (writes ? EV_WRITE : 0);
    if (w->io.fd < 0 || (ev_is_active(&w->io) && (w->io.events & (EV_READ | EV_WRITE)) == events))
        return;
    ev_io_stop(w->loop, &w->io);
    ev_io_set(&w->io, w->io.fd, events);
    ev_io_start(w->loop, &w->io);
}

/* Sends what the socket takes now. */
static bool
push(struct wire *w)
{
    while (w->state == WIRE_OPEN && buf_pending(&w->out) > 0) {
        size_t n = buf_pending(&w->out);
        if (w->tls) {
            ERR_clear_error();
            int did = SSL_write(w->tls, buf_head(&w->out), n > INT32_MAX ? INT32_MAX : (int)n);
            if (did <= 0)
                return check_tls_result(w, did);
            buf_consume(&w->out, (size_t)did);
        } else {
            ssize_t did = send(w->io.fd, buf_head(&w->out), n, MSG_NOSIGNAL);
            if (did < 0 && errno == EINTR)
                continue;
            if (did < 0)
                return errno == EAGAIN || fail(w, strerror(errno));
            buf_consume(&w->out, (size_t)did);
        }
    }
    return w->state != WIRE_BROKEN;
}

/* Reads the available bytes. False: the connection has ended. */
static bool
pull(struct wire *w)
{
    do {
        if (buf_pending(&w->in) > IN_MAX || !buf_reserve(&w->in, STEP))
            return fail(w, "the other side sent too much data");
        char *to = w->in.data + w->in.len;
        ssize_t n;
        if (w->tls) {
            ERR_clear_error();
            n = SSL_read(w->tls, to, STEP);
            if (n <= 0)
                return check_tls_result(w, (int)n);
        } else {
            n = recv(w->io.fd, to, STEP, 0);
            if (n == 0)
                return fail(w, "the other side closed the connection");
            if (n < 0)
                return errno == EAGAIN || errno == EINTR || fail(w, strerror(errno));
        }
        w->in.len += (size_t)n;
        /* OpenSSL reads ahead, and may have buffered further whole records */
    } while (w->tls && SSL_has_pending(w->tls));
    return true;
}

/* Continues the connect and the TLS handshake. False: they are incomplete, or have failed. */
static bool
continue_connect(struct wire *w)
{
    if (w->state == WIRE_CONNECTING) {
        int error = 0;
        socklen_t len = sizeof error;
        getsockopt(w->io.fd, SOL_SOCKET, SO_ERROR, &error, &len);
        if (error)
            return fail(w, strerror(error));
        w->accepted = true;
        w->state = w->tls ? WIRE_HANDSHAKE : WIRE_OPEN;
    }
    if (w->state == WIRE_HANDSHAKE) {
        ERR_clear_error();
        int done = SSL_do_handshake(w->tls);
        if (done == 1)
            w->state = WIRE_OPEN;
        else
            check_tls_result(w, done);
    }
    return w->state == WIRE_OPEN;
}

static void
wire_on_socket(struct ev_loop *loop, ev_io *io, int events)
{
    struct wire *w = io->data;
    size_t had = buf_pending(&w->in), unsent = buf_pending(&w->out);
    bool shakes = w->state == WIRE_HANDSHAKE;
    (void)loop;
    (void)events;
    bool is_open = continue_connect(w), opens = is_open && shakes && w->opened;
    if (is_open && push(w) && !w->held)
        pull(w);
    if (opens || buf_pending(&w->in) > had) {
        /* if the connection ended after these bytes, the next call reports that */
        if (w->state == WIRE_BROKEN)
            ev_feed_event(w->loop, &w->io, EV_READ);
        else
            watch(w);
        if (opens)
            w->opened(w);
        else
            w->read(w);
    } else if (w->state == WIRE_BROKEN) {
        ev_io_stop(w->loop, &w->io);
        w->lost(w);
    } else {
        watch(w);
        if (w->sent && buf_pending(&w->out) < unsent)
            w->sent(w);
    }
}

static void
open_wire(struct wire *w, struct ev_loop *loop, int fd)
{
    w->loop = loop;
    buf_init(&w->in);
    buf_init(&w->out);
    ev_io_init(&w->io, wire_on_socket, fd, EV_READ);
    w->io.data = w;
    if (fd >= 0)
        wire_socket_prepare(fd);
}

void
wire_socket_prepare(int fd)
{
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int));
}

static bool
begin_tls(struct wire *w, SSL_CTX *tls, bool connects)
{
    w->tls = SSL_new(tls);
    if (!w->tls || SSL_set_fd(w->tls, w->io.fd) != 1)
        return fail(w, "out of memory for TLS");
    if (connects)
        SSL_set_connect_state(w->tls);
    else
        SSL_set_accept_state(w->tls);
    return true;
}

/* Builds the socket address. Returns its length; 0: `ip` is not an IP address. */
static socklen_t
address_of(const char *ip, int port, struct sockaddr_storage *a)
{
    struct sockaddr_in *four = (void *)a;
    struct sockaddr_in6 *six = (void *)a;
    memset(a, 0, sizeof *a);
    if (inet_pton(AF_INET, ip, &four->sin_addr) == 1) {
        four->sin_family = AF_INET;
        four->sin_port = htons((uint16_t)port);
        return sizeof *four;
    }
    if (inet_pton(AF_INET6, ip, &six->sin6_addr) != 1)
        return 0;
    six->sin6_family = AF_INET6;
    six->sin6_port = htons((uint16_t)port);
    return sizeof *six;
}

int
wire_socket_connect(const struct endpoint *to, const char *source, bool is_forwarded)
{
    struct sockaddr_storage a, from;
    socklen_t len = address_of(to->ip, to->port, &a), from_len = address_of(source, 0, &from);
    errno = EDESTADDRREQ;
    int fd = len ? socket(a.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0) : -1;
    if (fd < 0)
        return -1;
    if (is_forwarded)
        forwarded_mark(fd, a.ss_family);
    if ((!from_len || bind(fd, (struct sockaddr *)&from, from_len) == 0) &&
        (connect(fd, (struct sockaddr *)&a, len) == 0 || errno == EINPROGRESS))
        return fd;
    int error = errno;
    close(fd);
    errno = error;
    return -1;
}

void
wire_connect(struct wire *w, struct ev_loop *loop, const struct endpoint *to, const char *source,
    SSL_CTX *tls)
{
    int fd = wire_socket_connect(to, source, false), error = errno;
    open_wire(w, loop, fd);
    w->state = WIRE_CONNECTING;
    if (fd < 0)
        fail(w, error == EDESTADDRREQ ? "cannot resolve the host name" : strerror(error));
    else if (tls)
        begin_tls(w, tls, true);
    watch(w);
    if (w->state == WIRE_BROKEN)
        ev_feed_event(loop, &w->io, EV_READ);
}

void
wire_accept(struct wire *w, struct ev_loop *loop, int fd, SSL_CTX *tls)
{
    open_wire(w, loop, fd);
    w->state = tls ? WIRE_HANDSHAKE : WIRE_OPEN;
    if (tls && !begin_tls(w, tls, false))
        ev_feed_event(loop, &w->io, EV_READ);
    watch(w);
}

void
wire_flush(struct wire *w)
{
    bool breaks = w->state == WIRE_OPEN && !push(w);
    watch(w); /* first: it may discard pending events */
    if (breaks)
        ev_feed_event(w->loop, &w->io, EV_READ);
}

void
wire_secure(struct wire *w, SSL_CTX *tls, bool connects)
{
    w->state = WIRE_HANDSHAKE;
    begin_tls(w, tls, connects);
    ev_feed_event(w->loop, &w->io, EV_READ); /* the client speaks first */
}

void
wire_pause_reads(struct wire *w, bool held)
{
    if (w->held == held || w->state == WIRE_BROKEN)
        return;
    w->held = held;
    watch(w);
    if (!held) /* OpenSSL may have buffered bytes, which cause no socket event */
        ev_feed_event(w->loop, &w->io, EV_READ);
}

void
wire_move(struct wire *to, struct wire *from, struct ev_loop *loop)
{
    ev_io_stop(from->loop, &from->io);
    ev_clear_pending(from->loop, &from->io);
    to->loop = loop;
    to->tls = from->tls;
    to->in = from->in;
    to->out = from->out;
    to->state = from->state;
    ev_io_init(&to->io, wire_on_socket, from->io.fd, EV_READ);
    to->io.data = to;
    from->tls = NULL;
    buf_init(&from->in);
    buf_init(&from->out);
    ev_io_init(&from->io, wire_on_socket, -1, EV_READ);
    watch(to);
    ev_feed_event(loop, &to->io, EV_READ);
}

void
wire_close(struct wire *w)
{
    ev_io_stop(w->loop, &w->io);
    ev_clear_pending(w->loop, &w->io);
    if (w->tls && w->state == WIRE_OPEN)
        SSL_shutdown(w->tls);
    SSL_free(w->tls);
    w->tls = NULL;
    if (w->io.fd >= 0)
        close(w->io.fd);
    buf_destroy(&w->in);
    buf_destroy(&w->out);
}
