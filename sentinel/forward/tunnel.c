/* tunnel.c - see tunnel.h.
 *
 * A socket that is still connecting needs no state of its own: send(2) says EAGAIN, and a failure
 * shows in recv(2).
 */
#include "sentinel/forward/tunnel.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/xassert.h"
#include "sentinel/need.h"

#define TOO_LATE                                                                                   \
    "-MASTERDOWN The client closed the connection, or its sending half, while leader-port waited " \
    "for the primary\r\n"

static void
watch_side(struct tunnel *t, struct tunnel_side *side, bool reads)
{
    int events = (reads ? EV_READ : 0) | (buf_pending(&side->unsent) > 0 ? EV_WRITE : 0);
    int watched = ev_is_active(&side->io) ? side->io.events & (EV_READ | EV_WRITE) : 0;
    if (side->fd < 0 || events == watched)
        return;
    ev_io_stop(t->loop, &side->io);
    ev_io_set(&side->io, side->fd, events);
    if (events)
        ev_io_start(t->loop, &side->io);
}

static void
watch_sockets(struct tunnel *t)
{
    bool has_requests = buf_pending(&t->primary.unsent) > 0;
    if (t->client_ended && !has_requests)
        shutdown(t->primary.fd, SHUT_WR);
    watch_side(t, &t->client, !t->client_ended && !has_requests);
    watch_side(t, &t->primary, buf_pending(&t->client.unsent) == 0);
}

/* Did the kernel have to repeat its request for a connection? It does so after a second. */
static bool
has_connected_late(int fd)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof info;
    getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size);
    return info.tcpi_total_retrans > 0;
}

/* The end of a large request, and the close after it, arrive only when the tunnel reads on. So the
 * tunnel asks before each part. */
static bool
is_abandoned(const struct tunnel *t)
{
    return t->is_late && fd_peer_has_closed(t->client.fd);
}

/* Returns how many of the bytes are dealt with; -1: the client has gone. */
static ssize_t
send_some(struct tunnel *t, const struct tunnel_side *to, const char *bytes, size_t n)
{
    if (to == &t->primary && is_abandoned(t)) {
        send(t->client.fd, TOO_LATE, sizeof TOO_LATE - 1, MSG_NOSIGNAL);
        return -1;
    }
    ssize_t sent = to->fd < 0 ? 0 : send(to->fd, bytes, n, MSG_NOSIGNAL);
    if (sent > 0 && to == &t->primary)
        t->is_connecting = false;
    else if (sent > 0)
        t->is_late = false;
    if (sent >= 0 || errno == EAGAIN || errno == EINTR)
        return sent < 0 ? 0 : sent;
    if (to == &t->client)
        return -1;
    t->client_ended = true; /* the primary's last reply may say why it has closed */
    return (ssize_t)n;
}

/* False: the tunnel is to be closed. */
static bool
send_unsent(struct tunnel *t, struct tunnel_side *to)
{
    if (to == &t->primary && t->is_connecting)
        t->is_late |= has_connected_late(to->fd);
    ssize_t sent = send_some(t, to, buf_head(&to->unsent), buf_pending(&to->unsent));
    if (sent < 0)
        return false;
    buf_consume(&to->unsent, (size_t)sent);
    if (buf_pending(&to->unsent) == 0)
        buf_destroy(&to->unsent);
    return true;
}

/* False: the tunnel is to be closed. */
static bool
forward_bytes(struct tunnel *t, const struct tunnel_side *from)
{
    struct tunnel_side *to = from == &t->client ? &t->primary : &t->client;
    char bytes[TUNNEL_READ_BYTES];
    xassert(buf_pending(&to->unsent) == 0);
    ssize_t n = recv(from->fd, bytes, sizeof bytes, 0);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return true;
    if (n <= 0) {
        t->client_ended = true;
        return to == &t->primary && to->fd >= 0;
    }
    ssize_t sent = send_some(t, to, bytes, (size_t)n);
    if (sent >= 0 && sent < n)
        buf_append(&to->unsent, bytes + sent, (size_t)(n - sent));
    return sent >= 0 && !buf_failed(&to->unsent);
}

static void
tunnel_on_socket(struct ev_loop *loop, ev_io *io, int events)
{
    struct tunnel *t = io->data;
    struct tunnel_side *side = io == &t->client.io ? &t->client : &t->primary;
    (void)loop;
    if ((events & EV_ERROR) || ((events & EV_WRITE) && !send_unsent(t, side)) ||
        ((events & EV_READ) && !forward_bytes(t, side)))
        tunnel_close(t);
    else
        watch_sockets(t);
}

static void
tunnel_on_deadline(struct ev_loop *loop, ev_timer *timer, int events)
{
    (void)loop;
    (void)events;
    tunnel_close(timer->data);
}

struct tunnel *
tunnel_open(struct tunnel_list *list, int client, int primary)
{
    struct tunnel *t = need(sizeof *t);
    t->client.fd = client;
    t->primary.fd = primary;
    ev_init(&t->client.io, tunnel_on_socket);
    ev_init(&t->primary.io, tunnel_on_socket);
    ev_init(&t->timer, tunnel_on_deadline);
    t->client.io.data = t->primary.io.data = t->timer.data = t;
    LIST_INSERT_HEAD(list, t, link);
    return t;
}

void
tunnel_connect(struct tunnel *t, int primary)
{
    xassert(!t->loop && t->primary.fd < 0 && primary >= 0);
    t->primary.fd = primary;
    t->is_connecting = true;
    t->is_late = buf_pending(&t->primary.unsent) > 0;
    t->deadline_ms = 0;
}

static void
close_side(struct tunnel_side *side)
{
    if (side->fd >= 0)
        close(side->fd);
    buf_destroy(&side->unsent);
}

void
tunnel_close(struct tunnel *t)
{
    if (t->loop) {
        atomic_fetch_sub(t->count, 1);
        tunnel_detach(t);
    }
    close_side(&t->client);
    close_side(&t->primary);
    LIST_REMOVE(t, link);
    free(t);
}

void
tunnel_move(struct tunnel *t, struct tunnel_list *to)
{
    xassert(!t->loop);
    LIST_REMOVE(t, link);
    LIST_INSERT_HEAD(to, t, link);
}

void
tunnel_attach(struct tunnel *t, struct ev_loop *loop)
{
    xassert(!t->loop && t->count);
    t->loop = loop;
    watch_sockets(t);
    if (t->deadline_ms == 0)
        return;
    ev_timer_set(&t->timer, (ev_tstamp)(t->deadline_ms - clock_ms()) / 1000, 0.);
    ev_timer_start(loop, &t->timer);
}

void
tunnel_detach(struct tunnel *t)
{
    ev_io_stop(t->loop, &t->client.io);
    ev_io_stop(t->loop, &t->primary.io);
    ev_timer_stop(t->loop, &t->timer);
    t->loop = NULL;
}
