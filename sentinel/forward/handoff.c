/* handoff.c - see handoff.h. */
#include "sentinel/forward/handoff.h"

#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/fd_pass.h"

#define PACKET_MS 10000 /* the longest wait for the other process */
#define BACKLOG 8

struct side_packet {
    int64_t deadline_ms; /* as in struct tunnel */
    uint32_t unsent;     /* bytes */
    uint16_t has_socket;
    uint16_t client_ended;
};
_Static_assert(sizeof(struct side_packet) == 16 && sizeof(struct handoff_head) == 1088,
    "other versions read them");

/* ---- the handoff socket ---------------------------------------------------------------------- */

static bool
is_own_user(int fd)
{
    struct ucred peer;
    socklen_t len = sizeof peer;
    return getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) == 0 && peer.uid == geteuid();
}

/* Listens at the handoff socket's name, or connects to it. -1: that failed. */
static int
open_socket(bool listens)
{
    struct sockaddr_un a = {.sun_family = AF_UNIX};
    struct stat dir;
    if (stat(".", &dir) != 0)
        return -1;
    int n = snprintf(a.sun_path + 1, sizeof a.sun_path - 1, "kvstash-leader-port-%jx-%jx",
        (uintmax_t)dir.st_dev, (uintmax_t)dir.st_ino);
    socklen_t len = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)n);
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -1;
    if (listens ? bind(fd, (struct sockaddr *)&a, len) == 0 && listen(fd, BACKLOG) == 0
                : connect(fd, (struct sockaddr *)&a, len) == 0 && is_own_user(fd))
        return fd;
    close(fd);
    return -1;
}

static bool
becomes_ready(int peer, short events)
{
    return poll(&(struct pollfd){.fd = peer, .events = events}, 1, PACKET_MS) > 0;
}

/* ---- the predecessor ------------------------------------------------------------------------- */

int
handoff_accept(const struct handoff *h)
{
    int fd = accept4(h->socket, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0 || is_own_user(fd))
        return fd;
    close(fd);
    return -1;
}

static bool
give_packet(int peer, const void *bytes, size_t n, int fd)
{
    return becomes_ready(peer, POLLOUT) && fd_pass_give(peer, bytes, n, fd);
}

static bool
give_side(int peer, const struct tunnel *t, const struct tunnel_side *side)
{
    const struct side_packet p = {.deadline_ms = t->deadline_ms,
        .unsent = (uint32_t)buf_pending(&side->unsent),
        .has_socket = side->fd >= 0,
        .client_ended = t->client_ended};
    return give_packet(peer, &p, sizeof p, side->fd) &&
        (p.unsent == 0 || give_packet(peer, buf_head(&side->unsent), p.unsent, -1));
}

void
handoff_give(struct handoff *h, int successor)
{
    h->head.version = HANDOFF_VERSION;
    bool ok = give_packet(successor, &h->head, sizeof h->head, h->socket);
    for (unsigned i = 0; ok && i < h->head.listeners; i++)
        ok = give_packet(successor, "", 1, h->listener[i]);
    for (struct tunnel *t = LIST_FIRST(&h->tunnels); ok && t; t = LIST_NEXT(t, link))
        ok = give_side(successor, t, &t->client) && give_side(successor, t, &t->primary);
}

/* ---- the successor --------------------------------------------------------------------------- */

static bool
take_packet(int peer, void *bytes, size_t n, int *fd)
{
    return becomes_ready(peer, POLLIN) && fd_pass_take(peer, bytes, n, fd);
}

static bool
take_side(int peer, struct tunnel *t, struct tunnel_side *side)
{
    struct side_packet p;
    int none;
    if (!take_packet(peer, &p, sizeof p, &side->fd) || p.has_socket != (side->fd >= 0) ||
        p.unsent > TUNNEL_READ_BYTES)
        return false;
    if (p.unsent > 0 &&
        !(buf_reserve(&side->unsent, p.unsent) &&
            take_packet(peer, side->unsent.data, p.unsent, &none)))
        return false;
    side->unsent.len = p.unsent;
    t->deadline_ms = p.deadline_ms;
    t->client_ended = p.client_ended;
    return true;
}

static bool
take_listeners(struct handoff *h, int peer)
{
    struct handoff_head head;
    char byte;
    if (!take_packet(peer, &head, sizeof head, &h->socket) || head.version != HANDOFF_VERSION ||
        head.listeners > HANDOFF_LISTENERS)
        return false;
    for (; h->head.listeners < head.listeners; h->head.listeners++) {
        int *fd = &h->listener[h->head.listeners];
        if (!take_packet(peer, &byte, 1, fd) || *fd < 0)
            return false;
    }
    head.bind[sizeof head.bind - 1] = head.primary_ip[sizeof head.primary_ip - 1] = '\0';
    h->head = head;
    return true;
}

void
handoff_take(struct handoff *h)
{
    int peer = open_socket(false);
    for (bool more = peer >= 0 && take_listeners(h, peer); more;) {
        struct tunnel *t = tunnel_open(&h->tunnels, -1, -1);
        more = take_side(peer, t, &t->client) && take_side(peer, t, &t->primary);
        if (!more)
            tunnel_close(t);
    }
    if (peer >= 0)
        close(peer);
    if (h->socket < 0)
        h->socket = open_socket(true);
}

void
handoff_dismiss(void)
{
    int peer = open_socket(false);
    if (peer >= 0)
        close(peer);
}
