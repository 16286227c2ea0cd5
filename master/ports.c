/* ports.c - see ports.h.
 *
 * The master shuts an old listener down before it closes it: workers have it too, and their next
 * accept shows them that it no longer listens. Where processes do not share their descriptors
 * (connections/descriptors.h), the workers' copies keep the port until the server stops.
 */
#include "master/ports.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/log/log.h"
#include "master/addresses.h"
#include "master/listen.h"
#include "master/supervise/resize.h"
#include "runtime/connections/conn_table.h"
#include "runtime/connections/handoff.h"

#define WAITING_MAX 64u /* handed to a worker that has not taken them yet */
#define AT_ONCE 256u    /* handed on in one round of the master's loop */

enum kind { CLEAR, TLS, KINDS };

static const enum param_id numbers[KINDS] = {PARAM_PORT, PARAM_TLS_PORT};

/* Where clients of one kind connect. */
struct listener_set {
    unsigned port; /* 0: nowhere */
    char bind[PARAM_TEXT_MAX];
    int fd[HERITAGE_ADDRESSES_MAX]; /* the master's own */
    unsigned fds;
};

/* The master's listeners. next: bound, but not yet in force. */
static struct {
    struct listener_set live[KINDS], next[KINDS];
    struct addresses found; /* the addresses of the proposed `bind` */
    /* no worker had room, or no descriptor was free: do not poll until the next ports_serve */
    bool full;
    unsigned extra; /* see ports_begin */
} ports;

static void
read_listener_set(struct listener_set *p, const struct config_sh *c, enum kind kind)
{
    p->port = (unsigned)config_value(c, numbers[kind]);
    snprintf(p->bind, sizeof p->bind, "%s", c->text[params[PARAM_BIND].text]);
    p->fds = 0;
}

static bool
is_same_address(const struct listener_set *a, const struct listener_set *b)
{
    return a->port == b->port && (a->port == 0 || strcmp(a->bind, b->bind) == 0);
}

void
ports_begin(const struct config_sh *c, unsigned extra)
{
    ports.extra = extra;
    for (enum kind kind = CLEAR; kind < KINDS; kind++)
        read_listener_set(&ports.live[kind], c, kind);
}

/* ---- binding --------------------------------------------------------------------------------- */

static void
close_listeners(struct listener_set *p)
{
    while (p->fds > 0) {
        shutdown(p->fd[--p->fds], SHUT_RD); /* children have it as well */
        close(p->fd[p->fds]);
    }
}

/* Returns the bytes of an address, and their number. In both families, all zeros are the
 * wildcard. */
static const void *
address_bytes(const struct sockaddr_storage *a, size_t *n)
{
    bool six = a->ss_family == AF_INET6;
    *n = six ? sizeof(struct in6_addr) : sizeof(struct in_addr);
    return six ? (const void *)&((const struct sockaddr_in6 *)(const void *)a)->sin6_addr
               : (const void *)&((const struct sockaddr_in *)(const void *)a)->sin_addr;
}

/* Is it the listener's address, or is one of the two the wildcard? */
static bool
overlaps_listener(int listener, const struct sockaddr_storage *a)
{
    struct sockaddr_storage b = {0};
    socklen_t len = sizeof b;
    size_t n;
    if (listener < 0 || getsockname(listener, (struct sockaddr *)&b, &len) != 0 ||
        a->ss_family != b.ss_family)
        return false;
    const void *x = address_bytes(a, &n), *y = address_bytes(&b, &n);
    return memcmp(x, y, n) == 0 || memcmp(x, &in6addr_any, n) == 0 ||
        memcmp(y, &in6addr_any, n) == 0;
}

/* Where the workers' listeners of one kind begin, and end, in a slot's row. */
static unsigned
first_listener(const struct heritage *h, enum kind kind)
{
    return kind == CLEAR ? 0 : h->clear;
}
static unsigned
end_of_listeners(const struct heritage *h, enum kind kind)
{
    return kind == CLEAR ? h->clear : h->addresses;
}

static bool
overlaps_own_listener(const struct heritage *h, enum kind kind, int fd)
{
    struct sockaddr_storage a = {0};
    socklen_t len = sizeof a;
    bool own = false;
    if (getsockname(fd, (struct sockaddr *)&a, &len) != 0)
        return false;
    for (unsigned i = 0; i < ports.live[kind].fds && !own; i++)
        own = overlaps_listener(ports.live[kind].fd[i], &a);
    for (unsigned i = first_listener(h, kind); i < end_of_listeners(h, kind) && !own; i++)
        own = overlaps_listener(h->listener[i], &a);
    return own;
}

/* The new socket may share a port only with this server's own listeners, which it will replace. If
 * it shared another server's port, clients would see the data of either server by chance. */
static int
bind_one(const struct heritage *h, enum kind kind, const char *address, unsigned port)
{
    int fd = listen_bind(address, port, false);
    bool is_open = port == ports.live[kind].port || (kind == CLEAR && port == ports.extra);
    if (fd >= 0 || errno != EADDRINUSE || !is_open)
        return fd;
    fd = listen_bind(address, port, true);
    if (fd < 0 || overlaps_own_listener(h, kind, fd))
        return fd;
    close(fd);
    errno = EADDRINUSE;
    return -1;
}

static void
bind_extra(const struct heritage *h, struct listener_set *p)
{
    for (unsigned i = 0; i < ports.found.count && p->fds < HERITAGE_ADDRESSES_MAX; i++) {
        const char *address = ports.found.at[i].text;
        int fd = bind_one(h, CLEAR, address, ports.extra);
        if (fd >= 0)
            p->fd[p->fds++] = fd;
        else if (!addresses_is_missing(errno))
            log_warning("cannot listen on %s port %u: %s", address, ports.extra, strerror(errno));
    }
}

static bool
bind_all(const struct heritage *h, enum kind kind, struct listener_set *p)
{
    for (unsigned i = 0; p->port && i < ports.found.count; i++) {
        const struct address *a = &ports.found.at[i];
        int fd = bind_one(h, kind, a->text, p->port);
        if (fd >= 0) {
            p->fd[p->fds++] = fd;
        } else if (!a->optional || !addresses_is_missing(errno)) {
            log_warning("cannot listen on %s port %u: %s", a->text, p->port, strerror(errno));
            close_listeners(p);
            return false;
        }
    }
    if (kind == CLEAR && ports.extra && p->port == ports.live[CLEAR].port)
        bind_extra(h, p);
    return true;
}

bool
ports_resolve(const struct config_sh *wish)
{
    struct listener_set next;
    bool changes = false;
    ports.found = (struct addresses){0};
    for (enum kind kind = CLEAR; kind < KINDS; kind++) {
        read_listener_set(&next, wish, kind);
        changes |= next.port != 0 && !is_same_address(&ports.live[kind], &next);
    }
    return !changes || addresses_find_async(&ports.found, next.bind);
}

/* Would the server listen nowhere? Then nobody could connect to undo the change. */
static bool
listens_nowhere(const struct config_sh *wish)
{
    return ports.found.count > 0 && ports.next[CLEAR].fds + ports.next[TLS].fds == 0 &&
        !wish->text[params[PARAM_UNIXSOCKET].text][0];
}

static const char *
refuse_bind(int *id, const char *why)
{
    static char refusal[ADDRESSES_ERROR_MAX + 64];
    log_warning("cannot listen on %s", why);
    snprintf(refusal, sizeof refusal, "Failed to bind to specified addresses. %s", why);
    *id = PARAM_BIND;
    return refusal;
}

const char *
ports_prepare(const struct heritage *h, const struct config_sh *wish, int *id)
{
    struct listener_set *next = ports.next;
    if (ports.found.error[0])
        return refuse_bind(id, ports.found.error);
    for (enum kind kind = CLEAR; kind < KINDS; kind++) {
        struct listener_set *live = &ports.live[kind];
        close_listeners(&next[kind]); /* left by a request whose worker died */
        read_listener_set(&next[kind], wish, kind);
        bool twice = kind == TLS && next[TLS].port && next[TLS].port == next[CLEAR].port;
        if (!twice && (is_same_address(live, &next[kind]) || bind_all(h, kind, &next[kind])))
            continue;
        if (twice)
            log_warning("port and tls-port cannot both be %u", next[TLS].port);
        close_listeners(&next[CLEAR]);
        bool moves = next[kind].port != live->port;
        *id = (int)(moves ? numbers[kind] : PARAM_BIND);
        return moves ? "Unable to listen on this port. Check server logs."
                     : "Failed to bind to specified addresses.";
    }
    return listens_nowhere(wish) ? refuse_bind(id, "this machine has none of these addresses")
                                 : NULL;
}

/* ---- handing on ------------------------------------------------------------------------------ */

/* Finds the worker with the fewest clients. False: each has WAITING_MAX connections to take. */
static bool
find_worker(const struct heritage *h, const struct control_sh *control, unsigned *slot)
{
    uint64_t fewest = UINT64_MAX;
    for (unsigned i = 0; i < resize_workers(h, control); i++) {
        unsigned waiting = handoff_waiting(h, i);
        uint64_t clients = atomic_load(&control->slot[i].clients) + waiting;
        /* a slot stays vacant while the region has no memory for its first worker */
        if (waiting >= WAITING_MAX || clients >= fewest ||
            atomic_load(&h->region->slots[i].state) == SHM_PROC_VACANT)
            continue;
        fewest = clients;
        *slot = i;
    }
    return fewest != UINT64_MAX;
}

bool
ports_hand_on(const struct heritage *h, const struct control_sh *control, int listener, bool tls)
{
    unsigned slot = 0;
    for (unsigned i = 0; i < AT_ONCE; i++) {
        bool room = find_worker(h, control, &slot);
        int fd = room ? conn_table_accept(listener, NULL, NULL, tls) : -1;
        ports.full |= !room || (fd < 0 && errno != EAGAIN && errno != ECONNABORTED);
        if (fd < 0)
            return !room || errno != EINVAL;
        if (!handoff_give(h, slot, fd, tls))
            conn_table_close(fd);
    }
    return true;
}

unsigned
ports_poll(struct pollfd *to)
{
    unsigned n = 0;
    for (enum kind kind = CLEAR; kind < KINDS; kind++)
        for (unsigned i = 0; i < ports.live[kind].fds; i++)
            to[n++] = (struct pollfd){.fd = ports.live[kind].fd[i], .events = POLLIN};
    return n;
}

bool
ports_are_full(void)
{
    return ports.full;
}

void
ports_serve(const struct heritage *h, const struct control_sh *control)
{
    ports.full = false;
    for (enum kind kind = CLEAR; kind < KINDS; kind++)
        for (unsigned i = 0; i < ports.live[kind].fds; i++)
            ports_hand_on(h, control, ports.live[kind].fd[i], kind == TLS);
}

/* ---- replacing listeners --------------------------------------------------------------------- */

/* Frees the port for other programs. Workers still use the descriptor's number, so an unbound
 * socket keeps that number taken. */
static void
give_port_back(int fd)
{
    shutdown(fd, SHUT_RD);
    int none = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (none >= 0) {
        dup3(none, fd, O_CLOEXEC);
        close(none);
    }
}

/* Closes the workers' listeners of one kind, which the start has opened. */
static void
close_worker_listeners(const struct heritage *h, const struct control_sh *control, enum kind kind)
{
    for (unsigned slot = 0; slot < heritage_workers(h); slot++)
        for (unsigned a = first_listener(h, kind); a < end_of_listeners(h, kind); a++) {
            int *fd = &h->listener[slot * h->addresses + a];
            if (*fd < 0)
                continue;
            ports_hand_on(h, control, *fd, kind == TLS);
            give_port_back(*fd);
            *fd = -1; /* for children that are forked later */
        }
}

static void
replace_listeners(
    const struct heritage *h, const struct control_sh *control, enum kind kind, int backlog)
{
    struct listener_set *live = &ports.live[kind], *next = &ports.next[kind];
    for (unsigned i = 0; i < next->fds; i++)
        if (listen(next->fd[i], backlog) != 0)
            log_warning("cannot listen on port %u: %s", next->port, strerror(errno));
    for (unsigned i = 0; i < live->fds; i++)
        ports_hand_on(h, control, live->fd[i], kind == TLS);
    close_listeners(live);
    close_worker_listeners(h, control, kind);
    if (kind == CLEAR && next->port != live->port)
        ports.extra = 0;
    *live = *next;
    next->fds = 0;
}

void
ports_apply(const struct heritage *h, struct control_sh *control, const struct config_sh *live)
{
    int backlog = (int)config_value(live, PARAM_TCP_BACKLOG);
    for (enum kind kind = CLEAR; kind < KINDS; kind++) {
        struct listener_set now;
        read_listener_set(&now, live, kind);
        if (!is_same_address(&now, &ports.live[kind]) && is_same_address(&now, &ports.next[kind]))
            replace_listeners(h, control, kind, backlog);
    }
    control->port = ports.live[ports.live[CLEAR].port ? CLEAR : TLS].port;
}
