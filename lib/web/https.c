/* https.c - tunnels between clients and the HTTP server (see https.h).
 *
 * There are few tunnels, and each moves little, so any event makes this module serve all of them.
 * The descriptors are in one edge-triggered epoll. A tunnel buffers one piece in each direction; a
 * side that does not read makes the other side wait. The HTTP server closes slow connections
 * (request_deadline.h), and a tunnel closes when the server has done so, or when nothing has moved
 * for a while.
 */
#include "lib/web/https.h"

#include <errno.h>
#include <openssl/err.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/web/mhd.h"
#include "lib/web/request_deadline.h"

#define TUNNELS REQUEST_DEADLINE_CONNECTIONS
#define PIECE 16384u /* a record of TLS */
#define IDLE_TIMEOUT_NS 10000000000LL

struct piece {
    size_t at, end; /* the bytes that are not forwarded yet */
    char bytes[PIECE];
};

struct tunnel {
    SSL *ssl; /* NULL: this entry is free */
    int client, inner;
    int http;           /* the server's end of the pair, which it closes */
    bool is_untrusted;  /* no trusted CA has signed the client's certificate */
    bool client_closed; /* the client has stopped sending */
    bool server_closed; /* the server has stopped sending */
    int64_t moved_ns;   /* of the last transfer before the server closed */
    struct piece in, out;
};

static struct {
    https_context *context;
    void *context_arg; /* the argument of `context` */
    int listener, events;
    bool full; /* epoll does not watch the listener */
    struct tunnel tunnel[TUNNELS];
} https = {.events = -1};

/* ---- the context ----------------------------------------------------------------------------- */

/* Accepts an untrusted certificate; such a client then needs a password. */
static int
accept_untrusted(int is_trusted, X509_STORE_CTX *store)
{
    SSL *ssl = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx());
    struct tunnel *t = SSL_get_app_data(ssl);
    t->is_untrusted |= !is_trusted;
    return 1;
}

void
https_prepare(SSL_CTX *context)
{
    bool asks = SSL_CTX_get_verify_mode(context) != SSL_VERIFY_NONE;
    SSL_CTX_set_verify(context, asks ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, accept_untrusted);
    /* each connection shows its certificate */
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
    SSL_CTX_set_num_tickets(context, 0);
}

/* ---- connections ----------------------------------------------------------------------------- */

static bool
watch_fd(int fd, uint32_t events, int how)
{
    struct epoll_event e = {.events = events};
    return epoll_ctl(https.events, how, fd, &e) == 0;
}

static void
close_tunnel(struct tunnel *t)
{
    SSL_free(t->ssl);
    close(t->client);
    close(t->inner);
    t->ssl = NULL;
    t->http = -1;
}

/* Gives the server its end of the pair. False: it takes no more, and has closed that end. */
static bool
connect_to_server(
    struct tunnel *t, struct MHD_Daemon *http, const struct sockaddr *peer, socklen_t len)
{
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, pair) != 0)
        return false;
    for (unsigned i = 0; i < TUNNELS; i++) /* a closed descriptor's number may be reused */
        if (https.tunnel[i].http == pair[1])
            https.tunnel[i].http = -1;
    t->inner = pair[0];
    t->http = pair[1];
    return mhd.add_connection(http, pair[1], peer, len) == MHD_YES &&
        watch_fd(t->inner, EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, EPOLL_CTL_ADD) &&
        watch_fd(t->client, EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET, EPOLL_CTL_ADD);
}

static void
open_tunnel(struct tunnel *t, struct MHD_Daemon *http, int client, const struct sockaddr *peer,
    socklen_t len)
{
    t->client = client;
    t->inner = -1;
    t->is_untrusted = t->client_closed = t->server_closed = false;
    t->in.at = t->in.end = t->out.at = t->out.end = 0;
    t->moved_ns = clock_ns();
    SSL_CTX *context = https.context(https.context_arg);
    t->ssl = context ? SSL_new(context) : NULL;
    if (t->ssl && SSL_set_fd(t->ssl, client) == 1 && connect_to_server(t, http, peer, len)) {
        SSL_set_app_data(t->ssl, t);
        SSL_set_accept_state(t->ssl);
        return;
    }
    close_tunnel(t);
}

static struct tunnel *
find_free_tunnel(void)
{
    for (unsigned i = 0; i < TUNNELS; i++)
        if (!https.tunnel[i].ssl)
            return &https.tunnel[i];
    return NULL;
}

static void
accept_connections(struct MHD_Daemon *http)
{
    struct tunnel *t;
    while ((t = find_free_tunnel())) {
        struct sockaddr_storage peer;
        socklen_t len = sizeof peer;
        int client = accept4(
            https.listener, (struct sockaddr *)&peer, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);
        if (client < 0)
            break;
        open_tunnel(t, http, client, (struct sockaddr *)&peer, len);
    }
    if (https.full != !t) /* else epoll would report the listener again and again */
        watch_fd(https.listener, t ? EPOLLIN : 0, EPOLL_CTL_MOD);
    https.full = !t;
}

/* ---- moving bytes ---------------------------------------------------------------------------- */

/* Returns whether it has made progress. *failed: the tunnel is broken. */
static bool
read_from_client(struct tunnel *t, bool *failed)
{
    size_t n = 0;
    if (t->client_closed || t->in.at < t->in.end)
        return false;
    ERR_clear_error();
    int done = SSL_read_ex(t->ssl, t->in.bytes, PIECE, &n);
    int why = done ? SSL_ERROR_NONE : SSL_get_error(t->ssl, done);
    t->in.at = 0;
    t->in.end = n;
    if (why == SSL_ERROR_ZERO_RETURN) {
        t->client_closed = true;
        shutdown(t->inner, SHUT_WR);
        return true;
    }
    *failed = why != SSL_ERROR_NONE && why != SSL_ERROR_WANT_READ && why != SSL_ERROR_WANT_WRITE;
    return n > 0;
}

static bool
write_to_client(struct tunnel *t, bool *failed)
{
    size_t n = 0;
    if (t->out.at == t->out.end)
        return false;
    ERR_clear_error();
    int done = SSL_write_ex(t->ssl, t->out.bytes + t->out.at, t->out.end - t->out.at, &n);
    int why = done ? SSL_ERROR_NONE : SSL_get_error(t->ssl, done);
    t->out.at += n;
    *failed = why != SSL_ERROR_NONE && why != SSL_ERROR_WANT_READ && why != SSL_ERROR_WANT_WRITE;
    return n > 0;
}

/* Returns whether it has made progress. */
static bool
write_to_server(struct tunnel *t)
{
    if (t->in.at == t->in.end)
        return false;
    ssize_t n = send(t->inner, t->in.bytes + t->in.at, t->in.end - t->in.at, MSG_NOSIGNAL);
    if (n < 0 && errno != EAGAIN) /* the server has stopped reading, but may still answer */
        t->in.at = t->in.end;
    t->in.at += n > 0 ? (size_t)n : 0;
    return n > 0;
}

static bool
read_from_server(struct tunnel *t)
{
    if (t->server_closed || t->out.at < t->out.end)
        return false;
    ssize_t n = recv(t->inner, t->out.bytes, PIECE, 0);
    t->out.at = 0;
    t->out.end = n > 0 ? (size_t)n : 0;
    t->server_closed = n == 0 || (n < 0 && errno != EAGAIN);
    return n > 0;
}

static void
pump_tunnel(struct tunnel *t, int64_t now)
{
    bool failed = false, moved = true, ever = false;
    while (moved && !failed) {
        moved = read_from_client(t, &failed);
        moved |= write_to_server(t);
        moved |= read_from_server(t);
        moved |= !failed && write_to_client(t, &failed);
        ever |= moved;
    }
    if (ever && !t->server_closed)
        t->moved_ns = now;
    bool done = t->server_closed && t->out.at == t->out.end;
    if (done && !failed)
        SSL_shutdown(t->ssl); /* tells the client that this was all */
    if (done || failed || now - t->moved_ns > IDLE_TIMEOUT_NS)
        close_tunnel(t);
}

/* ---- the module ------------------------------------------------------------------------------ */

bool
https_open(int listener, https_context *context, void *arg)
{
    https.context = context;
    https.context_arg = arg;
    https.listener = listener;
    https.events = epoll_create1(EPOLL_CLOEXEC);
    return context(arg) && https.events >= 0 && watch_fd(listener, EPOLLIN, EPOLL_CTL_ADD);
}

void
https_close(void)
{
    for (unsigned i = 0; i < TUNNELS; i++)
        if (https.tunnel[i].ssl)
            close_tunnel(&https.tunnel[i]);
    if (https.events >= 0)
        close(https.events);
    https.events = -1;
}

int
https_events(void)
{
    return https.events;
}

void
https_run(struct MHD_Daemon *http)
{
    struct epoll_event events[2 * TUNNELS + 1];
    int64_t now = clock_ns();
    if (https.events < 0)
        return;
    /* only clears the events: all tunnels are served */
    epoll_wait(https.events, events, 2 * TUNNELS + 1, 0);
    accept_connections(http);
    for (unsigned i = 0; i < TUNNELS; i++)
        if (https.tunnel[i].ssl)
            pump_tunnel(&https.tunnel[i], now);
}

bool
https_has_trusted_client(struct MHD_Connection *c)
{
    const union MHD_ConnectionInfo *info = mhd.get_connection_info(
        c, MHD_CONNECTION_INFO_CONNECTION_FD);
    for (unsigned i = 0; https.events >= 0 && info && i < TUNNELS; i++) {
        const struct tunnel *t = &https.tunnel[i];
        if (t->ssl && t->http == info->connect_fd)
            return SSL_get0_peer_certificate(t->ssl) && !t->is_untrusted;
    }
    return false;
}
