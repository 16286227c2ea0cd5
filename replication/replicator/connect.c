/* connect.c - see connect.h. */
#include "replication/replicator/connect.h"

#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "replication/replicator/helper.h"
#include "replication/replicator/replicator.h"
#include "replication/replicator/tls_client.h"

#define SOON (-2)
#define KEPT 65536u /* buffer bytes kept for the next connection */

/* NULL: the host is not a numeric address. */
static struct addrinfo *
read_digits(const char *host, uint32_t number)
{
    static const struct addrinfo digits = {
        .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV};
    struct addrinfo *found;
    char port[16];
    snprintf(port, sizeof port, "%u", number);
    return getaddrinfo(host, port, &digits, &found) == 0 ? found : NULL;
}

/* Starts to connect, and frees `to`. -1: see `why`. */
static int
open_to(struct addrinfo *to, char why[CONNECT_WHY])
{
    int fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    bool begun = fd >= 0 && (connect(fd, to->ai_addr, to->ai_addrlen) == 0 || errno == EINPROGRESS);
    int error = errno;
    freeaddrinfo(to);
    if (begun) {
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
        return fd;
    }
    snprintf(why, CONNECT_WHY, "%s", strerror(error));
    if (fd >= 0)
        close(fd);
    return -1;
}

/* Returns the socket. -1: see `why`; SOON: the host name is still being resolved. */
static int
open_socket(const struct replicator *r, const struct replica_role *to, char why[CONNECT_WHY])
{
    struct addrinfo *found = read_digits(to->host, to->port);
    const char *text;
    int fd = -1;
    if (found)
        return open_to(found, why);
    switch (helper_resolve(r->helper, to->host, &text)) {
    case HELPER_PENDING:
        snprintf(why, CONNECT_WHY, "its host name is still being resolved");
        return SOON;
    case HELPER_FAILED:
        snprintf(why, CONNECT_WHY, "cannot resolve its host name: %.200s", text);
        return -1;
    case HELPER_RESOLVED:
        snprintf(why, CONNECT_WHY, "its host name resolves to no address");
        break;
    }
    for (; *text && fd < 0; text += strlen(text) + 1) /* the first that does not refuse at once */
        if ((found = read_digits(text, to->port)) != NULL)
            fd = open_to(found, why);
    return fd;
}

void
connect_open(struct connection *c, struct replicator *r, connect_event *event, void *data)
{
    *c = (struct connection){.r = r, .fd = -1};
    buf_init(&c->in);
    buf_init(&c->out);
    ev_init(&c->io, event);
    c->io.data = data;
}

void
connect_close(struct connection *c)
{
    connect_end(c);
    buf_destroy(&c->in);
    buf_destroy(&c->out);
}

enum connect_begun
connect_begin(struct connection *c)
{
    int fd = open_socket(c->r, &c->to, c->why);
    if (fd < 0)
        return fd == SOON ? CONNECT_LATER : CONNECT_FAILS;
    c->fd = fd;
    connect_wait(c, EV_WRITE);
    return CONNECT_BEGINS;
}

bool
connect_is_up(struct connection *c)
{
    int error = 0;
    getsockopt(c->fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){sizeof error});
    if (error)
        snprintf(c->why, sizeof c->why, "%s", strerror(error));
    return error == 0;
}

bool
connect_secure(struct connection *c)
{
    connect_wait(c, 0);
    c->tls = tls_client_begin(c->r, c->to.host, &c->fd, c->why);
    return c->tls != NULL;
}

void
connect_wait(struct connection *c, int events)
{
    if (ev_is_active(&c->io) && c->io.events == events)
        return;
    ev_io_stop(c->r->loop, &c->io);
    if (events == 0)
        return;
    ev_io_set(&c->io, c->fd, events);
    ev_io_start(c->r->loop, &c->io);
}

ssize_t
connect_receive_into(struct connection *c, struct buf *to, size_t most)
{
    buf_compact(to); /* a replica that lags may never empty it */
    errno = ENOMEM;
    ssize_t n = buf_reserve(to, most) ? recv(c->fd, to->data + to->len, most, 0) : -1;
    to->len += n > 0 ? (size_t)n : 0;
    return n;
}

ssize_t
connect_receive(struct connection *c, size_t most)
{
    return connect_receive_into(c, &c->in, most);
}

char *
connect_line(struct connection *c)
{
    size_t n = buf_pending(&c->in);
    char *head = n ? buf_head(&c->in) : NULL, *end = head ? memchr(head, '\n', n) : NULL;
    if (!end)
        return NULL;
    *end = '\0';
    if (end > head && end[-1] == '\r')
        end[-1] = '\0';
    buf_consume(&c->in, (size_t)(end - head) + 1);
    return head;
}

void
connect_end(struct connection *c)
{
    if (c->fd >= 0) {
        connect_wait(c, 0);
        close(c->fd);
    }
    tls_relay_close(c->tls);
    c->fd = -1;
    c->tls = NULL;
    buf_clear(&c->in, KEPT);
    buf_clear(&c->out, KEPT);
}
