/* accept.c - new connections (see accept.h).
 *
 * Each worker accepts from its slot's own sockets, a bounded number a turn, and from the others' too when the master asks for
 * it, because one of their owners stands still. While the pool has no memory for a client's record the queue keeps the clients; when the
 * region is full they are refused. The checks go from the cheap to the dear: protected
 * mode, then the limit of clients (admission.h); then the connection is conn.c's.
 */
#include "worker/accept.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "runtime/acl/acl_users.h"
#include "lib/base/address.h"
#include "lib/base/log/log.h"
#include "lib/base/loopback.h"
#include "runtime/clients/clients.h"
#include "runtime/connections/conn_table.h"
#include "runtime/connections/handoff.h"
#include "shm/alloc/shm_alloc.h"
#include "worker/admission.h"
#include "worker/balance.h"
#include "worker/conn.h"
#include "worker/disconnect.h"
#include "worker/moves.h"

#define KEEPALIVE_PROBES 3
#define KEEPALIVE_MAX_S 32767 /* the kernel takes no more */
#define ACCEPT_PAUSE_S 0.1  /* after a failure that is not the client's */
#define ACCEPT_TOLD_S 60.   /* from one message about it to the next */
#define POOL_PAUSE_S 0.001  /* the housekeeper is adding memory */
#define ROOM_TRIES 3000     /* in vain, one after the other, */
#define ROOM_TRY_NS 1000000 /* so long each */
#define ACCEPTS_A_TURN 64 /* so that a flood of connections does not starve those that are open */

static const char protected_text[] =
    "-DENIED This server is in protected mode: it has no password, so it serves clients on its own machine only. To connect from "
    "elsewhere, set a password (requirepass, on the server's machine with CONFIG SET or in the configuration file), or switch "
    "protected-mode off there if nobody else can reach the server's port.\r\n";

/* The error is sent as far as the socket takes it; the client is not worth more, nor a handshake to tell it. */
static void
refuse(int fd, bool tls, const char *error)
{
    ssize_t n = tls ? 0 : send(fd, error, strlen(error), MSG_NOSIGNAL | MSG_DONTWAIT);
    (void)n;
    conn_table_close(fd);
}

static void
listen_on(struct worker *w)
{
    ev_io_start(w->loop, &w->handed);
    if (w->offloads) /* who connects would wait for somebody's long command */
        return;
    for (unsigned i = 0; i < w->heritage->addresses; i++)
        if (w->listener[i].fd >= 0)
            ev_io_start(w->loop, &w->listener[i]);
    if (w->heritage->unix_listener >= 0)
        ev_io_start(w->loop, &w->unix_listener);
}

/* It may not if it is from another machine, and nothing stands between it and the data. */
const char *
accept_denial(struct worker *w, uint32_t session_flags)
{
    bool open = !(session_flags & SESSION_LOCAL) && config_yes(&w->engine, PARAM_PROTECTED_MODE) &&
        (acl_users_default(&w->engine) & ACL_USER_NOPASS);
    return open ? protected_text : NULL;
}

/* Small replies leave at once. A large one enters the socket as a whole if that has room, whatever net.ipv4.tcp_notsent_lowat
 * is: the worker's successor cannot go on if a part of it has left (early_reply.h). A silent peer is probed after tcp-keepalive, three
 * times in as long again. */
static void
prepare_tcp(const struct worker *w, int fd)
{
    int64_t idle = config_number(&w->engine, PARAM_TCP_KEEPALIVE);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &(int){-1}, sizeof(int));
    if (idle == 0)
        return;
    int after = idle < KEEPALIVE_MAX_S ? (int)idle : KEEPALIVE_MAX_S, between = after / KEEPALIVE_PROBES;
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){1}, sizeof(int));
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &after, sizeof after);
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, between > 0 ? &between : &(int){1}, sizeof between);
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &(int){KEEPALIVE_PROBES}, sizeof(int));
}

static void
welcome(struct worker *w, int fd, bool tls, const struct sockaddr_storage *peer)
{
    struct control_slot_sh *own = &w->engine.control->slot[w->engine.slot];
    uint32_t flags = loopback_is((const struct sockaddr *)(const void *)peer) ? SESSION_LOCAL : 0;
    char address[64];
    if (!tls && accept_denial(w, flags)) {
        address_text(peer, address);
        disconnect_protected(w, address);
        refuse(fd, tls, accept_denial(w, flags));
        return;
    }
    if (acl_users_are_open(&w->engine) && !accept_denial(w, flags)) /* a TLS client is denied only after its handshake */
        flags |= SESSION_AUTHENTICATED;
    bool has_priority = admission_has_priority(&w->engine, fd, peer);
    if (!admission_enter(&w->engine, w->heritage, has_priority)) {
        address_text(peer, address);
        disconnect_too_many(w, address, has_priority ? 0 : admission_reserved(&w->engine, w->heritage));
        refuse(fd, tls, "-ERR max number of clients reached\r\n");
        return;
    }
    if (peer->ss_family == AF_UNIX)
        flags |= SESSION_UNIX;
    else
        prepare_tcp(w, fd);
    atomic_store(&own->connections, atomic_load(&own->connections) + 1);
    if (!conn_open(w, fd, flags, tls, has_priority)) {
        admission_leave(&w->engine, false);
        refuse(fd, tls, "-OOM no memory for another client\r\n");
    }
}

/* The queue keeps the clients meanwhile. Without a pause the loop would spin on it. */
static void
hold_off(struct worker *w, ev_tstamp seconds)
{
    accept_stop(w);
    ev_timer_set(&w->accept_again, seconds, 0.);
    ev_timer_start(w->loop, &w->accept_again);
}

/* Out of descriptors or memory. */
static void
tell_why(struct worker *w, int error)
{
    if (w->accept_told == 0 || ev_now(w->loop) - w->accept_told > ACCEPT_TOLD_S) {
        w->accept_told = ev_now(w->loop);
        log_warning("cannot accept new connections: %s; raise the limit (ulimit -n) or lower maxclients", strerror(error));
    }
}

static void
on_accept_again(struct ev_loop *loop, ev_timer *t, int events)
{
    struct worker *w = ev_userdata(loop);
    (void)t;
    (void)events;
    if (!w->draining)
        listen_on(w);
}

/* Is there memory for another client's record? If the pool will have some soon, it waits. */
static bool
wait_for_room(struct worker *w)
{
    if (clients_have_room(&w->engine) || shm_alloc_want(w->engine.region) != SHM_WANT_POOL)
        return false;
    hold_off(w, POOL_PAUSE_S);
    return true;
}

/* None came: nobody is left, another was faster, the listener is none any more (master/ports.h), or there is no descriptor for it. */
static void
none_came(struct worker *w, int error)
{
    if (error == EAGAIN || error == EINTR || error == ECONNABORTED || error == EINVAL)
        return;
    /* These are errors of the one new connection (accept(2)), so other clients must not wait (CVE-2025-48367). */
    if (error == EPROTO || error == ENOPROTOOPT || error == EOPNOTSUPP || error == ENONET || error == ENETDOWN ||
        error == ENETUNREACH || error == EHOSTDOWN || error == EHOSTUNREACH)
        return;
    tell_why(w, error);
    hold_off(w, ACCEPT_PAUSE_S);
}

/* Takes up to `most` connections off a listener, whose clients will speak TLS or not. False: it is none any more. */
static bool
accept_from(struct worker *w, int listener, bool tls, int most)
{
    for (int i = 0; i < most && !wait_for_room(w); i++) {
        struct sockaddr_storage peer = {0};
        socklen_t len = sizeof peer;
        int fd = conn_table_accept(listener, &peer, &len, tls);
        if (fd < 0) {
            bool listens = errno != EINVAL;
            none_came(w, errno);
            return listens;
        }
        if (len == sizeof(sa_family_t))
            peer.ss_family = AF_UNIX; /* an unnamed peer */
        if (!balance_hand_over(w, fd, tls))
            welcome(w, fd, tls, &peer);
    }
    return true;
}

void
accept_await_room(struct worker *w)
{
    static unsigned tries; /* since there was room last: the loop stands still meanwhile */
    while (!clients_have_room(&w->engine)) {
        if (tries == ROOM_TRIES || shm_alloc_want(w->engine.region) != SHM_WANT_POOL)
            return;
        tries++;
        nanosleep(&(struct timespec){.tv_nsec = ROOM_TRY_NS}, NULL);
    }
    tries = 0;
}

void
accept_found(struct worker *w, int fd, bool tls)
{
    struct sockaddr_storage peer = {0};
    socklen_t len = sizeof peer;
    accept_await_room(w);
    if (getpeername(fd, (struct sockaddr *)&peer, &len) == 0)
        welcome(w, fd, tls, &peer);
    else
        conn_table_close(fd); /* it has gone */
}

/* Takes what other workers accepted for a slot. */
static void
take_handed(struct worker *w, unsigned slot)
{
    unsigned waiting = handoff_waiting(w->heritage, slot), most = waiting < ACCEPTS_A_TURN ? waiting : ACCEPTS_A_TURN;
    for (unsigned i = 0; i < most && !wait_for_room(w); i++) {
        bool tls = false;
        int fd = handoff_take(w->heritage, slot, &tls);
        if (fd < 0) {
            none_came(w, errno);
            return;
        }
        if (conn_table_serves(fd))
            moves_take(w, fd);
        else
            accept_found(w, fd, tls);
    }
}

static void
on_accept(struct ev_loop *loop, ev_io *io, int events)
{
    struct worker *w = ev_userdata(loop);
    (void)events;
    /* all workers wait at the one unix socket: who takes a single connection leaves the next one to others */
    if (io == &w->unix_listener)
        accept_from(w, io->fd, false, 1);
    else if (!accept_from(w, io->fd, io >= &w->listener[w->heritage->clear], ACCEPTS_A_TURN))
        ev_io_stop(loop, io);
}

static void
on_handed(struct ev_loop *loop, ev_io *io, int events)
{
    struct worker *w = ev_userdata(loop);
    (void)io;
    (void)events;
    take_handed(w, w->engine.slot);
}

void
accept_late(struct worker *w)
{
    const struct heritage *h = w->heritage;
    for (unsigned slot = 0; slot < heritage_workers(h); slot++) {
        if (!balance_is_late(w, slot))
            continue;
        for (unsigned i = 0; i < h->addresses && !w->draining && !ev_is_active(&w->accept_again); i++)
            if (h->listener[slot * h->addresses + i] >= 0)
                accept_from(w, h->listener[slot * h->addresses + i], i >= h->clear, ACCEPTS_A_TURN);
        if (!w->draining && !ev_is_active(&w->accept_again))
            take_handed(w, slot);
    }
}

void
accept_start(struct worker *w)
{
    const struct heritage *h = w->heritage;
    for (unsigned i = 0; i < h->addresses; i++)
        ev_io_init(&w->listener[i], on_accept, h->listener[w->engine.slot * h->addresses + i], EV_READ);
    ev_io_init(&w->unix_listener, on_accept, h->unix_listener, EV_READ);
    ev_io_init(&w->handed, on_handed, h->handed[w->engine.slot].take, EV_READ);
    ev_timer_init(&w->accept_again, on_accept_again, ACCEPT_PAUSE_S, 0.);
    clients_have_room(&w->engine); /* some find place also when the data have taken all memory */
    listen_on(w);
}

void
accept_stop(struct worker *w)
{
    for (unsigned i = 0; i < w->heritage->addresses; i++)
        ev_io_stop(w->loop, &w->listener[i]);
    if (w->heritage->unix_listener >= 0)
        ev_io_stop(w->loop, &w->unix_listener);
    ev_io_stop(w->loop, &w->handed);
}
