/* relay.c - the thread that forwards etcd's traffic between sentinels (see relay.h).
 *
 * A relay writes to one side what it reads from the other. It stops reading while the receiver is
 * full, so a slow machine slows down only its own member, and costs FULL bytes here.
 *
 * The thread holds the lock except while it waits for events. So other threads may change anything
 * under the lock, including the loop's watchers, and then wake it.
 */
#include "sentinel/etcd/relay.h"

#include <errno.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "sentinel/need.h"

#define FULL (1u << 20)
#define CHECK_S 1.0
#define BEGIN_MS 5000 /* timeout for login and handshake */
#define END_MS 5000   /* to send the remaining bytes after one side has closed */
#define GONE_MS 10000 /* a machine that acknowledges nothing for so long is gone */

const char *const relay_kind_names[RELAY_KINDS] = {"PEER", "CLIENT"};

/* Another sentinel. */
struct target {
    struct target *next;
    char id[SENTINEL_ID + 1];
    struct endpoint places[RELAY_ADDRESSES];
    unsigned count, tries; /* each failed attempt moves on to the next address */
    unsigned failed;       /* in a row */
    char why[WIRE_WHY];
};

/* A local listening socket that stands for another sentinel's etcd. */
struct relay_listener {
    struct relay_listener *next;
    struct relays *all;
    struct target *target;
    enum relay_kind kind;
    ev_io io;
};

enum relay_state {
    RELAY_ASKS,      /* waits for the other sentinel's answers */
    RELAY_HANDSHAKE, /* TLS handshake with etcd's certificates */
    RELAY_FLOWS,
    RELAY_ENDS, /* one side has closed; the other gets the remaining bytes */
};

struct side {
    struct wire wire; /* must be first: callbacks cast the wire to its side */
    struct relay *relay;
};

struct relay {
    struct relay *next;
    struct relays *all;
    struct side etcd, other;
    struct target *target; /* NULL: the other sentinel opened this relay */
    struct relay **owner;  /* then *owner is set to NULL when the relay ends */
    enum relay_state state;
    unsigned answers; /* still to come */
    int64_t since_ms; /* in this state */
};

struct relays {
    pthread_t thread;
    pthread_mutex_t lock;
    struct ev_loop *loop;
    ev_async wake;
    ev_timer timer;
    bool ends;
    struct relay_self self;
    SSL_CTX *tls;          /* NULL: connections to sentinels use no TLS */
    char *user, *password; /* NULL: the default user; no login */
    char *source;          /* the address to connect from; NULL: any */
    struct endpoint own;
    struct target *targets;
    struct relay_listener *listeners;
    struct relay *first;
};

/* ---- forwarding ------------------------------------------------------------------------------ */

static void
relay_destroy(struct relay *r)
{
    struct relay **place = &r->all->first;
    while (*place != r)
        place = &(*place)->next;
    *place = r->next;
    if (r->owner)
        *r->owner = NULL;
    wire_close(&r->etcd.wire);
    wire_close(&r->other.wire);
    free(r);
}

static void
set_state(struct relay *r, enum relay_state state)
{
    r->state = state;
    r->since_ms = clock_ms();
}

/* False: the relay has ended. */
static bool
forward_to(struct relay *r, struct wire *from, struct wire *to)
{
    size_t n = buf_pending(&from->in);
    if (to->state == WIRE_BROKEN)
        return true;
    buf_compact(&to->out);
    if (n > 0)
        buf_append(&to->out, buf_head(&from->in), n);
    buf_consume(&from->in, n);
    wire_flush(to);
    if (r->state == RELAY_ENDS && buf_pending(&to->out) == 0) {
        relay_destroy(r);
        return false;
    }
    wire_pause_reads(from, r->state == RELAY_ENDS || buf_pending(&to->out) > FULL);
    return true;
}

static void
forward(struct wire *w)
{
    struct relay *r = ((struct side *)w)->relay;
    if (forward_to(r, &r->etcd.wire, &r->other.wire))
        forward_to(r, &r->other.wire, &r->etcd.wire);
}

static void
lose(struct wire *w)
{
    struct relay *r = ((struct side *)w)->relay;
    struct wire *left = w == &r->etcd.wire ? &r->other.wire : &r->etcd.wire;
    if (r->state != RELAY_FLOWS || left->state != WIRE_OPEN || buf_pending(&left->out) == 0) {
        relay_destroy(r);
        return;
    }
    set_state(r, RELAY_ENDS);
    wire_pause_reads(left, true);
}

static void
flow(struct relay *r)
{
    set_state(r, RELAY_FLOWS);
    r->etcd.wire.read = r->etcd.wire.sent = r->other.wire.read = r->other.wire.sent = forward;
    r->etcd.wire.lost = r->other.wire.lost = lose;
    wire_pause_reads(&r->etcd.wire, false);
    forward(&r->etcd.wire);
}

static struct relay *
relay_create(struct relays *all, enum relay_state state)
{
    struct relay *r = need(sizeof *r);
    r->all = all;
    r->next = all->first;
    all->first = r;
    r->etcd.relay = r->other.relay = r;
    r->etcd.wire.lost = lose;
    set_state(r, state);
    return r;
}

static void
give_up_when_silent(const struct wire *w)
{
    if (w->io.fd >= 0)
        setsockopt(w->io.fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &(int){GONE_MS}, sizeof(int));
}

/* ---- to another sentinel --------------------------------------------------------------------- */

/* Keeps only the first line of `why`. */
static void
fail(struct relay *r, const char *why)
{
    struct target *t = r->target;
    t->tries++;
    t->failed++;
    snprintf(t->why, sizeof t->why, "%.*s", (int)strcspn(why, "\r\n"), why);
    relay_destroy(r);
}

/* Starts TLS. Discards the plain bytes after the last line, which anybody could have injected. */
static void
secure(struct relay *r, bool connects)
{
    struct wire *w = &r->other.wire;
    buf_consume(&w->in, buf_pending(&w->in));
    wire_secure(w, r->all->self.etcd_tls, connects);
}

static void
other_lost(struct wire *w)
{
    fail(((struct side *)w)->relay, w->why);
}

static void
reached(struct wire *w)
{
    struct relay *r = ((struct side *)w)->relay;
    r->target->failed = 0;
    flow(r);
}

/* Only the answer to the last command counts: a sentinel without a password refuses AUTH. */
static void
take_answers(struct wire *w)
{
    struct relay *r = ((struct side *)w)->relay;
    while (r->answers > 0) {
        const char *line = buf_head(&w->in), *end = memchr(line, '\n', buf_pending(&w->in));
        if (!end)
            return;
        if (r->answers == 1 && line[0] != '+') {
            fail(r, line);
            return;
        }
        buf_consume(&w->in, (size_t)(end + 1 - line));
        r->answers--;
    }
    if (r->other.wire.tls) {
        reached(w);
        return;
    }
    /* On a busy machine the request has often timed out by now, and its handshake would make the
     * next one late too. The relay must not end earlier: only `fail` finds a better address. */
    if (fd_has_hung_up(r->etcd.wire.io.fd)) {
        relay_destroy(r);
        return;
    }
    set_state(r, RELAY_HANDSHAKE);
    w->opened = reached;
    secure(r, true);
}

static void
append_command(struct buf *b, unsigned n, const char *const words[])
{
    buf_printf(b, "*%u\r\n", n);
    for (unsigned i = 0; i < n; i++)
        buf_printf(b, "$%zu\r\n%s\r\n", strlen(words[i]), words[i]);
}

static void
ask(struct relay *r, enum relay_kind kind)
{
    const struct relays *all = r->all;
    const struct relay_self *self = &all->self;
    struct buf *out = &r->other.wire.out;
    char port[16];
    snprintf(port, sizeof port, "%d", all->own.port);
    if (all->password)
        append_command(
            out, 3, (const char *const[]){"AUTH", all->user ?: "default", all->password});
    append_command(out, 8,
        (const char *const[]){"SENTINEL", "RELAY", r->target->id, relay_kind_names[kind], self->id,
            all->own.host, port, all->tls ? "PLAIN" : "TLS"});
    r->answers = 1 + (all->password != NULL);
}

static void
accept_local(struct ev_loop *loop, ev_io *io, int events)
{
    struct relay_listener *d = io->data;
    struct target *t = d->target;
    (void)events;
    int fd = accept4(io->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0)
        return;
    if (t->count == 0) {
        t->failed++;
        snprintf(t->why, sizeof t->why, "its address is not known yet");
        close(fd);
        return;
    }
    struct relay *r = relay_create(d->all, RELAY_ASKS);
    r->target = t;
    wire_accept(&r->etcd.wire, loop, fd, NULL);
    wire_pause_reads(&r->etcd.wire, true);
    r->other.wire.read = take_answers;
    r->other.wire.lost = other_lost;
    wire_connect(
        &r->other.wire, loop, &t->places[t->tries % t->count], d->all->source ?: "", d->all->tls);
    give_up_when_silent(&r->other.wire);
    ask(r, d->kind);
}

/* ---- the thread ------------------------------------------------------------------------------ */

static void
check_timeouts(struct ev_loop *loop, ev_timer *timer, int events)
{
    struct relays *all = timer->data;
    (void)loop;
    (void)events;
    for (struct relay *r = all->first, *next; r; r = next) {
        int64_t age_ms = clock_ms() - r->since_ms;
        next = r->next;
        if (r->state < RELAY_FLOWS && age_ms > BEGIN_MS && r->target)
            fail(r, "it does not answer");
        else if ((r->state < RELAY_FLOWS && age_ms > BEGIN_MS) ||
            (r->state == RELAY_ENDS && age_ms > END_MS))
            relay_destroy(r);
    }
}

static void
woken(struct ev_loop *loop, ev_async *wake, int events)
{
    const struct relays *all = wake->data;
    (void)events;
    if (all->ends)
        ev_break(loop, EVBREAK_ALL);
}

static void
release(struct ev_loop *loop) EV_NOEXCEPT
{
    struct relays *all = ev_userdata(loop);
    pthread_mutex_unlock(&all->lock);
}

static void
acquire(struct ev_loop *loop) EV_NOEXCEPT
{
    struct relays *all = ev_userdata(loop);
    pthread_mutex_lock(&all->lock);
}

static void *
relay_thread(void *arg)
{
    struct relays *all = arg;
    pthread_mutex_lock(&all->lock);
    ev_run(all->loop, 0);
    pthread_mutex_unlock(&all->lock);
    return NULL;
}

static void
unlock_and_wake(struct relays *all)
{
    ev_async_send(all->loop, &all->wake);
    pthread_mutex_unlock(&all->lock);
}

static void
close_listener(struct relay_listener **place)
{
    struct relay_listener *d = *place;
    *place = d->next;
    ev_io_stop(d->all->loop, &d->io);
    close(d->io.fd);
    free(d);
}

struct relays *
relays_open(const struct relay_self *self)
{
    struct relays *all = need(sizeof *all);
    sigset_t every, before;
    all->self = *self;
    all->loop = needed(ev_loop_new(EVBACKEND_EPOLL | EVFLAG_NOENV));
    pthread_mutex_init(&all->lock, NULL);
    ev_set_userdata(all->loop, all);
    ev_set_loop_release_cb(all->loop, release, acquire);
    ev_async_init(&all->wake, woken);
    ev_timer_init(&all->timer, check_timeouts, CHECK_S, CHECK_S);
    all->wake.data = all->timer.data = all;
    ev_async_start(all->loop, &all->wake);
    ev_timer_start(all->loop, &all->timer);
    sigfillset(&every); /* signals are for the main thread */
    pthread_sigmask(SIG_SETMASK, &every, &before);
    int error = pthread_create(&all->thread, NULL, relay_thread, all);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return needed(error ? NULL : all);
}

void
relays_close(struct relays *all)
{
    pthread_mutex_lock(&all->lock);
    all->ends = true;
    unlock_and_wake(all);
    pthread_join(all->thread, NULL);
    while (all->first)
        relay_destroy(all->first);
    while (all->listeners)
        close_listener(&all->listeners);
    for (struct target *t = all->targets, *next; t; t = next) {
        next = t->next;
        free(t);
    }
    ev_loop_destroy(all->loop);
    pthread_mutex_destroy(&all->lock);
    SSL_CTX_free(all->tls);
    free(all->source);
    free(all->user);
    free(all->password);
    free(all);
}

/* ---- for the main thread --------------------------------------------------------------------- */

static struct target *
target_of(struct relays *all, const char *id)
{
    struct target *t = all->targets;
    while (t && strcmp(t->id, id) != 0)
        t = t->next;
    if (t)
        return t;
    t = need(sizeof *t);
    snprintf(t->id, sizeof t->id, "%s", id);
    t->next = all->targets;
    all->targets = t;
    return t;
}

void
relays_configure(struct relays *all, const struct endpoint *own, SSL_CTX *tls, const char *user,
    const char *password, const char *source)
{
    pthread_mutex_lock(&all->lock);
    if (own->host[0])
        all->own = *own;
    if (tls)
        SSL_CTX_up_ref(tls);
    SSL_CTX_free(all->tls);
    all->tls = tls;
    need_replace(&all->source, source);
    need_replace(&all->user, user);
    need_replace(&all->password, password);
    pthread_mutex_unlock(&all->lock);
}

void
relays_listen(struct relays *all, int fd, const char *id, enum relay_kind kind)
{
    struct relay_listener *d = need(sizeof *d);
    pthread_mutex_lock(&all->lock);
    d->all = all;
    d->target = target_of(all, id);
    d->kind = kind;
    d->next = all->listeners;
    all->listeners = d;
    ev_io_init(&d->io, accept_local, fd, EV_READ);
    d->io.data = d;
    ev_io_start(all->loop, &d->io);
    unlock_and_wake(all);
}

void
relays_set_addresses(
    struct relays *all, const char *id, const struct endpoint places[], unsigned count)
{
    pthread_mutex_lock(&all->lock);
    struct target *t = target_of(all, id);
    count = count < RELAY_ADDRESSES ? count : RELAY_ADDRESSES;
    if (count != t->count || memcmp(places, t->places, count * sizeof *places) != 0)
        t->tries = 0;
    memcpy(t->places, places, count * sizeof *places);
    t->count = count;
    pthread_mutex_unlock(&all->lock);
}

void
relays_forget(struct relays *all, const char *id)
{
    pthread_mutex_lock(&all->lock);
    struct target *t = target_of(all, id), **place = &all->targets;
    for (struct relay *r = all->first, *next; r; r = next) {
        next = r->next;
        if (r->target == t)
            relay_destroy(r);
    }
    for (struct relay_listener **d = &all->listeners; *d;)
        if ((*d)->target == t)
            close_listener(d);
        else
            d = &(*d)->next;
    while (*place != t)
        place = &(*place)->next;
    *place = t->next;
    free(t);
    unlock_and_wake(all);
}

unsigned
relays_failed(struct relays *all, const char *id, char why[WIRE_WHY])
{
    pthread_mutex_lock(&all->lock);
    const struct target *t = target_of(all, id);
    unsigned failed = t->failed;
    memcpy(why, t->why, WIRE_WHY);
    pthread_mutex_unlock(&all->lock);
    return failed;
}

static void
proven(struct wire *w)
{
    flow(((struct side *)w)->relay);
}

void
relays_join(
    struct relays *all, struct wire *other, struct wire *etcd, bool encrypts, struct relay **relay)
{
    pthread_mutex_lock(&all->lock);
    struct relay *r = *relay = relay_create(all, RELAY_HANDSHAKE);
    r->owner = relay;
    r->other.wire.lost = lose;
    r->other.wire.opened = proven;
    wire_move(&r->etcd.wire, etcd, all->loop);
    wire_pause_reads(&r->etcd.wire, true);
    wire_move(&r->other.wire, other, all->loop);
    give_up_when_silent(&r->other.wire);
    if (encrypts)
        secure(r, false);
    else
        flow(r);
    unlock_and_wake(all);
}

bool
relays_have(struct relays *all, struct relay *const *relay)
{
    pthread_mutex_lock(&all->lock);
    bool have = *relay != NULL;
    pthread_mutex_unlock(&all->lock);
    return have;
}

void
relays_end(struct relays *all, struct relay **relay)
{
    pthread_mutex_lock(&all->lock);
    if (*relay)
        relay_destroy(*relay);
    unlock_and_wake(all);
}
