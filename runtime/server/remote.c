/* remote.c - connections to other servers (see remote.h). */
#include "runtime/server/remote.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "runtime/connections/conn_table.h"

#define RECEIVE 16384u
#define INHERITED_MAX 64u
#define RECORD 16384u    /* bytes of text in a record of TLS */
#define MOVE_RECORDS 16u /* in each direction, before the worker does something else */

static struct {
    int fd[INHERITED_MAX];
    unsigned n;
} inherited;

static struct {
    remote_watch_fn *watch;
    void *arg;
} watcher;

void
remote_set_watcher(remote_watch_fn *watch, void *arg)
{
    watcher.watch = watch;
    watcher.arg = arg;
}

void
remote_watch(struct remote *r)
{
    if (watcher.watch)
        watcher.watch(watcher.arg, r, true);
}

void
remote_init(struct remote *r)
{
    *r = (struct remote){.fd = -1};
}

void
remote_secure(struct remote *r, const struct tls_vault *vault, const char *host)
{
    r->uses_tls = true;
    r->vault = vault;
    snprintf(r->host, sizeof r->host, "%s", host);
}

static bool
open_socket(struct remote *r, const struct sockaddr *to, socklen_t len)
{
    r->connected = false;
    r->fd = socket(to->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    conn_table_own(r->fd);
    if (r->fd >= 0 && connect(r->fd, to, len) != 0 && errno != EINPROGRESS) {
        int error = errno;
        conn_table_close(r->fd);
        r->fd = -1; /* what is to be sent stays, for another address */
        errno = error;
    }
    if (r->fd >= 0)
        setsockopt(r->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    if (r->fd >= 0 && r->resets)
        setsockopt(r->fd, SOL_SOCKET, SO_LINGER, &(struct linger){1, 0}, sizeof(struct linger));
    return r->fd >= 0;
}

bool
remote_open(struct remote *r, const char *address, const char *port)
{
    struct addrinfo *a,
        hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV};
    if (getaddrinfo(address, port, &hints, &a) != 0) {
        errno = EINVAL;
        return false;
    }
    const bool opened = open_socket(r, a->ai_addr, a->ai_addrlen);
    freeaddrinfo(a); /* keeps errno */
    return opened;
}

void
remote_close(struct remote *r)
{
    int error = errno;
    if (r->watcher)
        watcher.watch(watcher.arg, r, false);
    if (r->ssl) {
        if (!r->ended && SSL_is_init_finished(r->ssl))
            SSL_shutdown(r->ssl); /* sends close_notify, if the socket has room */
        ERR_clear_error();
        SSL_free(r->ssl);
    }
    if (r->fd >= 0)
        conn_table_close(r->fd);
    buf_destroy(&r->out);
    buf_destroy(&r->in);
    remote_init(r);
    errno = error;
}

/* Is the connection made? False with errno 0: not yet. */
static bool
is_connected(struct remote *r)
{
    struct pollfd p = {.fd = r->fd, .events = POLLOUT};
    int error = 0;
    if (!r->connected && poll(&p, 1, 0) > 0) {
        getsockopt(r->fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error});
        r->connected = error == 0;
    }
    errno = error;
    return r->connected;
}

static bool
would_wait(ssize_t n)
{
    return n < 0 && (errno == EAGAIN || errno == EINTR);
}

/* ---- without TLS ----------------------------------------------------------------------------- */

static bool
receive_plain(struct remote *r, bool *moved)
{
    ssize_t n;
    unsigned calls = 0;
    do {
        if (!buf_reserve(&r->in, RECEIVE)) {
            errno = ENOMEM;
            return false;
        }
        n = recv(r->fd, r->in.data + r->in.len, RECEIVE, 0);
        if (n > 0) {
            r->in.len += (size_t)n;
            *moved = true;
        }
    } while (n == (ssize_t)RECEIVE && ++calls < MOVE_RECORDS);
    if (n == 0)
        errno = ECONNRESET;
    return n > 0 || would_wait(n);
}

static bool
move_plain(struct remote *r, bool *moved)
{
    size_t pending = buf_pending(&r->out);
    if (!fd_send(r->fd, &r->out))
        return false;
    *moved = buf_pending(&r->out) != pending;
    return receive_plain(r, moved);
}

/* ---- over TLS -------------------------------------------------------------------------------- */

static bool
begin_tls(struct remote *r)
{
    r->ssl = tls_session_begin(r->vault, r->host, r->why);
    if (!r->ssl)
        return false;
    SSL_set_options(r->ssl, SSL_OP_IGNORE_UNEXPECTED_EOF); /* the caller misses its answers */
    r->ended = SSL_set_fd(r->ssl, r->fd) != 1;
    return !r->ended;
}

/* Has the OpenSSL call with this result succeeded? After a permanent error the session ends. */
static bool
tls_call_succeeded(struct remote *r, int result)
{
    int error = SSL_get_error(r->ssl, result);
    if (error == SSL_ERROR_SSL)
        tls_session_fault(r->ssl, r->why);
    if (error != SSL_ERROR_NONE && error != SSL_ERROR_WANT_READ && error != SSL_ERROR_WANT_WRITE)
        r->ended = true;
    ERR_clear_error(); /* else OpenSSL would report it for the next call */
    return error == SSL_ERROR_NONE;
}

/* If the socket is full, OpenSSL keeps the encrypted record, and gets the same bytes again. */
static void
send_tls(struct remote *r)
{
    for (unsigned i = 0; i < MOVE_RECORDS && buf_pending(&r->out) > 0; i++) {
        size_t n = buf_pending(&r->out) < RECORD ? buf_pending(&r->out) : RECORD;
        int sent = SSL_write(r->ssl, buf_head(&r->out), (int)n);
        if (!tls_call_succeeded(r, sent))
            return;
        buf_consume(&r->out, (size_t)sent);
    }
}

static void
receive_tls(struct remote *r)
{
    for (unsigned i = 0; i < MOVE_RECORDS && buf_reserve(&r->in, RECORD); i++) {
        int n = SSL_read(r->ssl, r->in.data + r->in.len, RECORD);
        if (!tls_call_succeeded(r, n))
            return;
        r->in.len += (size_t)n;
    }
    r->ended |= buf_failed(&r->in);
}

/* A number that grows with any progress, also within a handshake or a record. */
static uint64_t
progress_of(const struct remote *r)
{
    return BIO_number_read(SSL_get_rbio(r->ssl)) + BIO_number_written(SSL_get_wbio(r->ssl)) +
        r->in.len;
}

static bool
move_tls(struct remote *r, bool *moved)
{
    if (r->ended || (!r->ssl && !begin_tls(r))) {
        errno = EPROTO;
        return false;
    }
    uint64_t before = progress_of(r);
    ERR_clear_error();
    if (SSL_is_init_finished(r->ssl) || tls_call_succeeded(r, SSL_do_handshake(r->ssl))) {
        send_tls(r);
        if (!r->why[0]) /* a server that has closed may have said why: that can still be read */
            receive_tls(r);
    }
    /* the next call fails, so the caller first takes the answers that came before the end */
    *moved = r->ended || progress_of(r) != before;
    return true;
}

const char *
remote_tls_fault(const struct remote *r)
{
    if (r->why[0])
        return r->why;
    if (!r->ssl || SSL_is_init_finished(r->ssl))
        return NULL;
    return r->ended ? "the peer closed the connection during the handshake"
                    : "the handshake timed out; check that the port is a tls-port";
}

/* ---- both ------------------------------------------------------------------------------------ */

bool
remote_move(struct remote *r, bool *moved)
{
    *moved = false;
    if (!is_connected(r))
        return errno == 0;
    return r->uses_tls ? move_tls(r, moved) : move_plain(r, moved);
}

static bool
wants_to_send(const struct remote *r)
{
    if (r->ssl && !SSL_is_init_finished(r->ssl))
        return SSL_want_write(r->ssl);
    return buf_pending(&r->out) > 0;
}

void
remote_wait(const struct remote *r, int wait_ms)
{
    bool sends = !r->connected || wants_to_send(r);
    struct pollfd p = {.fd = r->fd, .events = (short)(POLLIN | (sends ? POLLOUT : 0))};
    poll(&p, 1, wait_ms); /* poll ignores a negative descriptor */
}

bool
remote_line(struct remote *r, char *line, size_t cap)
{
    size_t pending = buf_pending(&r->in);
    const char *head = pending ? buf_head(&r->in) : NULL;
    const char *end = head ? memchr(head, '\n', pending) : NULL;
    if (!end)
        return false;
    size_t whole = (size_t)(end - head), n = whole > 0 && end[-1] == '\r' ? whole - 1 : whole;
    n = n < cap - 1 ? n : cap - 1;
    memcpy(line, head, n);
    line[n] = '\0';
    buf_consume(&r->in, whole + 1);
    return true;
}

/* ---- connections of a dead process ----------------------------------------------------------- */

void
remote_inherit(int fd)
{
    if (inherited.n < INHERITED_MAX && conn_table_is_client(fd) && shutdown(fd, SHUT_WR) == 0)
        inherited.fd[inherited.n++] = fd;
    else
        conn_table_close(fd);
}

static bool
has_ended(int fd)
{
    char answers[RECEIVE]; /* are discarded */
    ssize_t n;
    do {
        n = recv(fd, answers, sizeof answers, MSG_DONTWAIT);
    } while (n > 0);
    return !would_wait(n);
}

bool
remote_inherited_ended(bool late)
{
    unsigned left = 0;
    for (unsigned i = 0; i < inherited.n; i++)
        if (late || has_ended(inherited.fd[i]))
            conn_table_close(inherited.fd[i]);
        else
            inherited.fd[left++] = inherited.fd[i];
    inherited.n = left;
    return left == 0;
}
