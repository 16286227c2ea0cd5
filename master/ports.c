/* ports.c - see ports.h.
 *
 * A listener that goes is shut down, not only closed: workers have it too, and find at their next look
 * that it is none any more. Where processes do not share their descriptors (connections/descriptors.h), the
 * workers' copies keep the port until the server ends.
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
#include "runtime/connections/handed.h"

#define WAITING_MAX 64u /* handed to a worker that has not taken them yet */
#define AT_ONCE 256u    /* handed on in one round of the master's loop */

enum kind { CLEAR, TLS, KINDS };

static const enum param_id numbers[KINDS] = {PARAM_PORT, PARAM_TLS_PORT};

/* Where clients of one kind connect. */
struct place {
    unsigned port; /* 0: nowhere */
    char bind[PARAM_TEXT_MAX];
    int fd[HERITAGE_ADDRESSES_MAX]; /* the master's own */
    unsigned fds;
};

/* The process's only one. next: bound, and not yet in force. */
static struct {
    struct place live[KINDS], next[KINDS];
    struct addresses found; /* what the wish's bind means */
    /* no worker had room for more, or there was no descriptor: not polled until the next look */
    bool full;
    unsigned extra; /* see ports_begin */
} ports;

static void
say(struct place *p, const struct config_sh *c, enum kind kind)
{
    p->port = (unsigned)config_value(c, numbers[kind]);
    snprintf(p->bind, sizeof p->bind, "%s", c->text[params[PARAM_BIND].text]);
    p->fds = 0;
}

static bool
is_same(const struct place *a, const struct place *b)
{
    return a->port == b->port && (a->port == 0 || strcmp(a->bind, b->bind) == 0);
}

void
ports_begin(const struct config_sh *c, unsigned extra)
{
    ports.extra = extra;
    for (enum kind kind = CLEAR; kind < KINDS; kind++)
        say(&ports.live[kind], c, kind);
}

/* ---- binding --------------------------------------------------------------------------------- */

static void
close_own(struct place *p)
{
    while (p->fds > 0) {
        shutdown(p->fd[--p->fds], SHUT_RD); /* children have it as well */
        close(p->fd[p->fds]);
    }
}

/* The bytes of an address, and how many; in both families none but zeros are all of the machine. */
static const void *
bytes_of(const struct sockaddr_storage *a, size_t *n)
{
    bool six = a->ss_family == AF_INET6;
    *n = six ? sizeof(struct in6_addr) : sizeof(struct in_addr);
    return six ? (const void *)&((const struct sockaddr_in6 *)(const void *)a)->sin6_addr
               : (const void *)&((const struct sockaddr_in *)(const void *)a)->sin_addr;
}

/* Is it the listener's address, or does one of them stand for all of the machine? */
static bool
meets(int listener, const struct sockaddr_storage *a)
{
    struct sockaddr_storage b = {0};
    socklen_t len = sizeof b;
    size_t n;
    if (listener < 0 || getsockname(listener, (struct sockaddr *)&b, &len) != 0 ||
        a->ss_family != b.ss_family)
        return false;
    const void *x = bytes_of(a, &n), *y = bytes_of(&b, &n);
    return memcmp(x, y, n) == 0 || memcmp(x, &in6addr_any, n) == 0 ||
        memcmp(y, &in6addr_any, n) == 0;
}

/* Where the workers' listeners of one kind begin, and end, in a slot's row. */
static unsigned
first_of(const struct heritage *h, enum kind kind)
{
    return kind == CLEAR ? 0 : h->clear;
}
static unsigned
end_of(const struct heritage *h, enum kind kind)
{
    return kind == CLEAR ? h->clear : h->addresses;
}

static bool
is_own(const struct heritage *h, enum kind kind, int fd)
{
    struct sockaddr_storage a = {0};
    socklen_t len = sizeof a;
    bool own = false;
    if (getsockname(fd, (struct sockaddr *)&a, &len) != 0)
        return false;
    for (unsigned i = 0; i < ports.live[kind].fds && !own; i++)
        own = meets(ports.live[kind].fd[i], &a);
    for (unsigned i = first_of(h, kind); i < end_of(h, kind) && !own; i++)
        own = meets(h->listener[i], &a);
    return own;
}

/* A port may be shared with this server's own listeners that are to go. Another server's would be shared
 * as well, and clients see now the one's data, now the other's. */
static int
bind_one(const struct heritage *h, enum kind kind, const char *address, unsigned port)
{
    int fd = listen_bind(address, port, false);
    bool is_open = port == ports.live[kind].port || (kind == CLEAR && port == ports.extra);
    if (fd >= 0 || errno != EADDRINUSE || !is_open)
        return fd;
    fd = listen_bind(address, port, true);
    if (fd < 0 || is_own(h, kind, fd))
        return fd;
    close(fd);
    errno = EADDRINUSE;
    return -1;
}

static void
bind_extra(const struct heritage *h, struct place *p)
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
bind_all(const struct heritage *h, enum kind kind, struct place *p)
{
    for (unsigned i = 0; p->port && i < ports.found.count; i++) {
        const struct address *a = &ports.found.at[i];
        int fd = bind_one(h, kind, a->text, p->port);
        if (fd >= 0) {
            p->fd[p->fds++] = fd;
        } else if (!a->optional || !addresses_is_missing(errno)) {
            log_warning("cannot listen on %s port %u: %s", a->text, p->port, strerror(errno));
            close_own(p);
            return false;
        }
    }
    if (kind == CLEAR && ports.extra && p->port == ports.live[CLEAR].port)
        bind_extra(h, p);
    return true;
}

bool
ports_find(const struct config_sh *wish)
{
    struct place next;
    bool changes = false;
    ports.found = (struct addresses){0};
    for (enum kind kind = CLEAR; kind < KINDS; kind++) {
        say(&next, wish, kind);
        changes |= next.port != 0 && !is_same(&ports.live[kind], &next);
    }
    return !changes || addresses_look(&ports.found, next.bind);
}

/* Nobody could connect, and so nobody undo it. */
static bool
is_deaf(const struct config_sh *wish)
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
    struct place *next = ports.next;
    if (ports.found.error[0])
        return refuse_bind(id, ports.found.error);
    for (enum kind kind = CLEAR; kind < KINDS; kind++) {
        struct place *live = &ports.live[kind];
        close_own(&next[kind]); /* of a question whose asker died */
        say(&next[kind], wish, kind);
        bool twice = kind == TLS && next[TLS].port && next[TLS].port == next[CLEAR].port;
        if (!twice && (is_same(live, &next[kind]) || bind_all(h, kind, &next[kind])))
            continue;
        if (twice)
            log_warning("port and tls-port cannot both be %u", next[TLS].port);
        close_own(&next[CLEAR]);
        bool moves = next[kind].port != live->port;
        *id = (int)(moves ? numbers[kind] : PARAM_BIND);
        return moves ? "Unable to listen on this port. Check server logs."
                     : "Failed to bind to specified addresses.";
    }
    return is_deaf(wish) ? refuse_bind(id, "this machine has none of these addresses") : NULL;
}

/* ---- handing on ------------------------------------------------------------------------------ */

/* The worker with the fewest clients. False: all have enough to take already. */
static bool
find_worker(const struct heritage *h, const struct control_sh *control, unsigned *slot)
{
    uint64_t fewest = UINT64_MAX;
    for (unsigned i = 0; i < resize_workers(h, control); i++) {
        unsigned waiting = handed_waiting(h, i);
        uint64_t clients = atomic_load(&control->slot[i].clients) + waiting;
        /* a place stays vacant while the region has no memory for its first worker */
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
        if (!handed_give(h, slot, fd, tls))
            conn_table_close(fd);
    }
    return true;
}

unsigned
ports_poll(struct pollfd *to)
{
    unsigned n = 0;
    for (enum kind kind = CLEAR; kind < KINDS && !ports.full; kind++)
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

/* ---- taking their place ---------------------------------------------------------------------- */

/* Another program may have the port now. Workers look at the number still: it stays taken, by a socket
 * without a port. */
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

/* The workers' listeners of one kind, from the start. */
static void
close_workers(const struct heritage *h, const struct control_sh *control, enum kind kind)
{
    for (unsigned slot = 0; slot < heritage_workers(h); slot++)
        for (unsigned a = first_of(h, kind); a < end_of(h, kind); a++) {
            int *fd = &h->listener[slot * h->addresses + a];
            if (*fd < 0)
                continue;
            ports_hand_on(h, control, *fd, kind == TLS);
            give_port_back(*fd);
            *fd = -1; /* for those who are forked from now on */
        }
}

static void
replace(const struct heritage *h, const struct control_sh *control, enum kind kind, int backlog)
{
    struct place *live = &ports.live[kind], *next = &ports.next[kind];
    for (unsigned i = 0; i < next->fds; i++)
        if (listen(next->fd[i], backlog) != 0)
            log_warning("cannot listen on port %u: %s", next->port, strerror(errno));
    for (unsigned i = 0; i < live->fds; i++)
        ports_hand_on(h, control, live->fd[i], kind == TLS);
    close_own(live);
    close_workers(h, control, kind);
    if (kind == CLEAR && next->port != live->port)
        ports.extra = 0;
    *live = *next;
    next->fds = 0;
}

void
ports_take(const struct heritage *h, struct control_sh *control, const struct config_sh *live)
{
    int backlog = (int)config_value(live, PARAM_TCP_BACKLOG);
    for (enum kind kind = CLEAR; kind < KINDS; kind++) {
        struct place now;
        say(&now, live, kind);
        if (!is_same(&now, &ports.live[kind]) && is_same(&now, &ports.next[kind]))
            replace(h, control, kind, backlog);
    }
    control->port = ports.live[ports.live[CLEAR].port ? CLEAR : TLS].port;
}
