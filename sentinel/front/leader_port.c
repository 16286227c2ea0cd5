/* leader_port.c - see leader_port.h. */
#include "sentinel/front/leader_port.h"

#include <netinet/in.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/xassert.h"
#include "sentinel/front/client.h"
#include "sentinel/groups/groups.h"
#include "sentinel/need.h"
#include "sentinel/wire.h"

#define LISTENERS 16            /* `bind` has no more addresses */
#define WAIT_S 15.              /* a new connection waits so long for a leader */
#define DRAIN_S .5              /* at a shutdown, for the replies that are under way */
#define PENDING_MAX (256 << 10) /* bytes that one side has not taken: the other one is not read */

struct tunnel;

struct side {
    struct wire wire; /* first: the wire's functions get its address */
    struct tunnel *tunnel;
    struct side *other;
    bool is_open;
    bool has_ended; /* it sends no more */
};

struct tunnel {
    struct tunnel *next, **before;
    struct leader_port *port;
    struct side client, leader;
    bool waits; /* for a leader */
    ev_timer patience;
};

struct leader_port {
    pthread_t thread;
    struct ev_loop *loop;
    ev_async wake;
    ev_io listener[LISTENERS];
    unsigned listeners;
    char *source;              /* bind-source-addr; NULL: any */
    _Atomic bool is_protected; /* only clients of this machine may connect */
    int64_t tunnels_max;

    /* ---- the main thread writes these under the lock ---- */
    pthread_mutex_t lock;
    struct endpoint told; /* the leader; port 0: nobody leads now */
    bool ends;            /* the thread is to return */

    /* ---- the thread's own ---- */
    struct endpoint leader; /* to which the open tunnels lead */
    bool has_leader;
    struct tunnel *tunnels;
    int64_t count;
};

/* ---- one connection -------------------------------------------------------------------------- */

static void
close_side(struct side *x)
{
    if (x->is_open)
        wire_close(&x->wire);
    x->is_open = false;
}

static void
close_tunnel(struct tunnel *t)
{
    ev_timer_stop(t->port->loop, &t->patience);
    close_side(&t->client);
    close_side(&t->leader);
    *t->before = t->next;
    if (t->next)
        t->next->before = t->before;
    t->port->count--;
    free(t);
}

/* Reads from a side only while the other one takes what it gets. */
static void
regulate(struct side *from)
{
    const struct side *to = from->other;
    if (!from->is_open)
        return;
    size_t pending = to->is_open ? buf_pending(&to->wire.out) : SIZE_MAX;
    wire_hold(&from->wire, from->has_ended || pending > PENDING_MAX);
    if (from->has_ended && pending == 0 && to->wire.state == WIRE_OPEN)
        shutdown(to->wire.io.fd, SHUT_WR);
}

static void
pass_on(struct wire *w)
{
    struct side *from = (struct side *)w, *to = from->other;
    if (to->is_open) {
        buf_append(&to->wire.out, buf_head(&w->in), buf_pending(&w->in));
        buf_clear(&w->in, PENDING_MAX);
        wire_flush(&to->wire);
    }
    if (to->is_open && buf_failed(&to->wire.out)) {
        close_tunnel(from->tunnel);
        return;
    }
    regulate(from);
    regulate(to);
}

static void
on_sent(struct wire *w)
{
    struct side *to = (struct side *)w;
    if (!to->other->is_open && buf_pending(&w->out) == 0)
        close_tunnel(to->tunnel);
    else
        regulate(to->other);
}

/* Can the leader still be told that the client has ended? `regulate` does that on an open
 * connection, or once the last bytes are sent. A connection that opens with nothing to send calls
 * nobody, so it would stay for ever: a load balancer's check makes such connections. */
static bool
can_pass_end(const struct side *leader)
{
    return leader->is_open &&
        (leader->wire.state == WIRE_OPEN || buf_pending(&leader->wire.out) > 0);
}

/* A client that has ended its half of the connection still gets its replies, and so does one whose
 * leader has closed the connection. */
static void
on_lost(struct wire *w)
{
    struct side *lost = (struct side *)w;
    struct tunnel *t = lost->tunnel;
    if (lost == &t->client && !lost->has_ended && can_pass_end(&t->leader)) {
        lost->has_ended = true;
        w->state = WIRE_OPEN;
        regulate(lost);
    } else if (lost == &t->leader && buf_pending(&t->client.wire.out) > 0) {
        close_side(lost);
        regulate(&t->client);
        ev_timer_again(t->port->loop, &t->patience);
    } else {
        close_tunnel(t);
    }
}

static void
on_impatience(struct ev_loop *loop, ev_timer *timer, int events)
{
    (void)loop;
    (void)events;
    close_tunnel(timer->data);
}

static void
open_side(struct tunnel *t, struct side *x, struct side *other)
{
    *x = (struct side){.wire = {.read = pass_on, .sent = on_sent, .lost = on_lost},
        .tunnel = t,
        .other = other,
        .is_open = true};
}

static void
connect_leader(struct tunnel *t)
{
    struct leader_port *p = t->port;
    xassert(t->waits && p->has_leader);
    t->waits = false;
    ev_timer_stop(p->loop, &t->patience);
    open_side(t, &t->leader, &t->client);
    wire_connect(&t->leader.wire, p->loop, &p->leader, p->source ?: "", NULL);
    pass_on(&t->client.wire);
}

static void
open_tunnel(struct leader_port *p, int fd)
{
    struct tunnel *t = need(sizeof *t);
    *t = (struct tunnel){.next = p->tunnels, .before = &p->tunnels, .port = p, .waits = true};
    if (t->next)
        t->next->before = &t->next;
    p->tunnels = t;
    p->count++;
    ev_timer_init(&t->patience, on_impatience, 0., WAIT_S);
    t->patience.data = t;
    open_side(t, &t->client, &t->leader);
    wire_accept(&t->client.wire, p->loop, fd, NULL);
    if (p->has_leader)
        connect_leader(t);
    else
        ev_timer_again(p->loop, &t->patience);
}

/* ---- the thread ------------------------------------------------------------------------------ */

static bool
is_local(const struct sockaddr_storage *a)
{
    struct sockaddr_in four;
    struct sockaddr_in6 six;
    memcpy(&four, a, sizeof four);
    memcpy(&six, a, sizeof six);
    return a->ss_family == AF_INET ? ntohl(four.sin_addr.s_addr) >> 24 == IN_LOOPBACKNET
                                   : IN6_IS_ADDR_LOOPBACK(&six.sin6_addr);
}

static void
on_client(struct ev_loop *loop, ev_io *io, int events)
{
    static const char full[] = "-ERR max number of clients reached\r\n";
    static const char denied[] = "-DENIED leader-port is in protected mode, so only local clients "
                                 "may connect: set a password, or protected-mode no\r\n";
    struct leader_port *p = io->data;
    struct sockaddr_storage from = {0};
    socklen_t len = sizeof from;
    (void)loop;
    (void)events;
    int fd = accept4(io->fd, (struct sockaddr *)&from, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0)
        return;
    /* the leader sees this machine's address, and cannot protect itself */
    const char *refusal = p->is_protected && !is_local(&from) ? denied
        : p->count >= p->tunnels_max                          ? full
                                                              : NULL;
    if (!refusal) {
        open_tunnel(p, fd);
        return;
    }
    send(fd, refusal, strlen(refusal), MSG_NOSIGNAL);
    close(fd);
}

static bool
is_same(const struct endpoint *a, const struct endpoint *b)
{
    return a->port == b->port && strcmp(a->ip, b->ip) == 0;
}

/* Open tunnels stay while nobody leads: the same server may go on after a pause. */
static void
on_wake(struct ev_loop *loop, ev_async *wake, int events)
{
    struct leader_port *p = wake->data;
    (void)events;
    pthread_mutex_lock(&p->lock);
    const struct endpoint told = p->told;
    bool ends = p->ends;
    pthread_mutex_unlock(&p->lock);
    p->has_leader = told.port != 0;
    bool changes = p->has_leader && !is_same(&told, &p->leader);
    if (changes)
        p->leader = told;
    for (struct tunnel *t = p->tunnels, *next; t; t = next) {
        next = t->next;
        if (changes && !t->waits)
            close_tunnel(t);
        else if (t->waits && p->has_leader)
            connect_leader(t);
    }
    if (ends)
        ev_break(loop, EVBREAK_ALL);
}

static void *
run_thread(void *arg)
{
    struct leader_port *p = arg;
    ev_run(p->loop, 0);
    return NULL;
}

/* ---- the main thread ------------------------------------------------------------------------- */

static void
take_listener(struct sentinel *s, int fd)
{
    struct leader_port *p = s->leader_port;
    xassert(p->listeners < LISTENERS);
    ev_io *io = &p->listener[p->listeners++];
    ev_io_init(io, on_client, fd, EV_READ);
    io->data = p;
    ev_io_start(p->loop, io);
}

static bool
is_protected(const struct sentinel *s)
{
    return !s->settings.open && !s->groups->auth_pass;
}

static bool
start_forwarding(struct sentinel *s, char *why, size_t size)
{
    struct leader_port *p = s->leader_port;
    const struct clients_port port = {"leader-port", s->settings.leader_port, take_listener};
    sigset_t all, before;
    p->ends = false;
    need_replace(&p->source, s->settings.source);
    if (!clients_bind(s, &port, why, size))
        return false;
    sigfillset(&all); /* signals are the main thread's */
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int error = pthread_create(&p->thread, NULL, run_thread, p);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (error)
        snprintf(why, size, "cannot start a thread for leader-port: %s", strerror(error));
    return !error;
}

/* Stops the thread and closes the listeners. The main thread then owns the loop and the tunnels. */
static void
stop_forwarding(struct leader_port *p)
{
    pthread_mutex_lock(&p->lock);
    p->ends = true;
    pthread_mutex_unlock(&p->lock);
    ev_async_send(p->loop, &p->wake);
    pthread_join(p->thread, NULL);
    while (p->listeners > 0) {
        ev_io *io = &p->listener[--p->listeners];
        ev_io_stop(p->loop, io);
        close(io->fd);
    }
}

bool
leader_port_open(struct sentinel *s, char *why, size_t size)
{
    if (!s->settings.leader_port)
        return true;
    struct leader_port *p = s->leader_port = need(sizeof *p);
    p->loop = needed(ev_loop_new(EVBACKEND_EPOLL | EVFLAG_NOENV));
    p->is_protected = is_protected(s);
    p->tunnels_max = s->settings.max_clients;
    pthread_mutex_init(&p->lock, NULL);
    ev_async_init(&p->wake, on_wake);
    p->wake.data = p;
    ev_async_start(p->loop, &p->wake);
    return start_forwarding(s, why, size);
}

bool
leader_port_listen_again(struct sentinel *s, char *why, size_t size)
{
    if (!s->leader_port)
        return true;
    stop_forwarding(s->leader_port);
    return start_forwarding(s, why, size);
}

/* By what the server has said last over this connection. */
static bool
takes_writes(const struct member *m)
{
    if (m->down || !m->commands || !m->at.ip[0])
        return false;
    return m->speaks ? m->orders.is_leader : m->info_ms && m->reported == ROLE_LEADER;
}

void
leader_port_turn(struct sentinel *s)
{
    struct leader_port *p = s->leader_port;
    const struct member *m = s->groups ? group_leading(s->groups) : NULL;
    const struct endpoint now = m && takes_writes(m) ? m->at : (struct endpoint){0};
    if (p && s->groups)
        p->is_protected = is_protected(s);
    if (!p || is_same(&now, &p->told))
        return;
    pthread_mutex_lock(&p->lock);
    p->told = now;
    pthread_mutex_unlock(&p->lock);
    ev_async_send(p->loop, &p->wake);
}

/* Takes no more requests, but passes on the replies to those that the primary already has. */
static void
drain_tunnels(struct leader_port *p)
{
    ev_async_stop(p->loop, &p->wake);
    ev_now_update(p->loop);
    for (struct tunnel *t = p->tunnels, *next; t; t = next) {
        next = t->next;
        if (t->waits) {
            close_tunnel(t);
            continue;
        }
        t->client.has_ended = true;
        regulate(&t->client);
        t->patience.repeat = DRAIN_S;
        ev_timer_again(p->loop, &t->patience);
    }
    while (p->tunnels)
        ev_run(p->loop, EVRUN_ONCE);
}

void
leader_port_close(struct sentinel *s)
{
    struct leader_port *p = s->leader_port;
    if (!p)
        return;
    stop_forwarding(p);
    drain_tunnels(p);
    free(p->source);
    ev_loop_destroy(p->loop);
    pthread_mutex_destroy(&p->lock);
    free(p);
    s->leader_port = NULL;
}
