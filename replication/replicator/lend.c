/* lend.c - see lend.h. */
#include "replication/replicator/lend.h"

#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/fd_pass.h"
#include "lib/base/tcp_count.h"
#include "replication/replica/link_acks.h"
#include "replication/replica/loans.h"
#include "replication/replicator/downstream_link.h"
#include "runtime/connections/conn_table.h"
#include "runtime/connections/loop_epoll.h"
#include "runtime/exec/write_hold.h"
#include "runtime/server/order.h"
#include "shm/shm_crash.h"

/* A loan ends after this time, because only the replicator renews the lease. */
#define TERM_NS 25000000
_Static_assert(TERM_NS <= VOTES_LEASE_NS / 40, "a loan takes little of a lease");

static struct loans_sh *
loans_of(const struct replicator *r)
{
    return loans_shared(r->engine.control);
}

/* This timer only wakes the loop. */
static void
on_term(struct ev_loop *loop, ev_timer *t, int events)
{
    (void)loop;
    (void)t;
    (void)events;
}

/* ---- the message with the sockets ------------------------------------------------------------ */

/* Takes the oldest message. ends: also ends its connections. False: there is none. */
static bool
drop_message(const struct replicator *r, bool ends)
{
    int fds[LOAN_LINKS];
    unsigned n;
    uint32_t number;
    const bool has_one = fd_pass_take_all(
        r->heritage->passage.give, &number, sizeof number, fds, &n, 0);
    for (unsigned i = 0; i < n; i++) {
        if (ends)
            shutdown(fds[i], SHUT_RDWR);
        close(fds[i]);
    }
    return has_one;
}

/* Replaces the message. The new one comes first, so that a successor always finds one. */
static void
share_sockets(struct replicator *r)
{
    int fds[LOAN_LINKS];
    unsigned n = 0;
    for (const struct downstream *f = r->replicas; f; f = f->next) {
        if (!f->is_shared || f->gone)
            continue;
        xassert(n < LOAN_LINKS);
        fds[n++] = f->fd;
    }
    const uint32_t number = atomic_load(&loans_of(r)->sockets) + 1;
    if (!fd_pass_give_all(r->heritage->passage.take, &number, sizeof number, fds, n))
        return;
    SHM_POINT();
    if (r->lend.has_message)
        drop_message(r, false);
    atomic_store(&loans_of(r)->sockets, number);
    r->lend.has_message = true;
    r->lend.is_outdated = false;
}

void
lend_open(struct replicator *r)
{
    struct rlimit files = {0};
    getrlimit(RLIMIT_NOFILE, &files);
    r->lend.descriptors = files.rlim_cur;
    ev_init(&r->lend.term, on_term);
    loans_take_back(&r->engine, &loans_of(r)->links_lent);
    r->lend.pushes = atomic_load(&loans_of(r)->pushes);
    while (drop_message(r, true))
        continue;
    atomic_fetch_add(&loans_of(r)->sockets, 1);
}

/* ---- lending --------------------------------------------------------------------------------- */

static bool
do_workers_push(struct replicator *r)
{
    const uint64_t pushes = atomic_load(&loans_of(r)->pushes);
    const int64_t now = clock_ns();
    if (pushes != r->lend.pushes)
        r->lend.pushed_ns = now;
    r->lend.pushes = pushes;
    return now - r->lend.pushed_ns < TERM_NS;
}

/* The workers' copies must not take the descriptors of clients, or of a dead worker's successor.
 * When maxclients rises too far, a new message makes the workers close them. */
static bool
has_room_for_copies(struct replicator *r)
{
    const struct control_sh *c = r->engine.control;
    const uint64_t needed = (uint64_t)config_number(&r->engine, PARAM_MAXCLIENTS) + c->descriptors +
        (uint64_t)c->workers * LOAN_LINKS;
    const bool has_room = needed <= r->lend.descriptors;
    r->lend.is_outdated |= r->lend.has_message && r->lend.had_room && !has_room;
    return r->lend.had_room = has_room;
}

/* A handover, a shutdown or a first lease must not wait for the end of a loan. */
static bool
awaits_acks(struct replicator *r)
{
    return write_hold_is_on(&r->engine) || order_is_open(order_of(r->engine.control, ORDER_AWAY)) ||
        (votes_needs_lease(&r->engine) && !votes_has_lease(&r->engine));
}

/* Relates the kernel's counts to this process's, once. A link with TLS has none, because its socket
 * leads to a relay. */
static bool
is_counted(struct downstream *f)
{
    uint32_t read, sent;
    if (f->counts == LINK_COUNTS_UNKNOWN) {
        const bool is_usable = tcp_count(f->fd, &read, &sent) && conn_table_mark_link(f->fd);
        f->counts = is_usable ? LINK_COUNTS_KNOWN : LINK_COUNTS_NONE;
        f->read_base = f->counts == LINK_COUNTS_KNOWN ? read - f->received : 0;
        f->sent_base = f->counts == LINK_COUNTS_KNOWN ? sent - (uint32_t)f->at : 0;
    }
    return f->counts == LINK_COUNTS_KNOWN;
}

static bool
is_lendable(struct downstream *f)
{
    return atomic_load(&f->sh->state) == DOWNSTREAM_ONLINE && atomic_load(&f->sh->says) &&
        !(f->io.events & EV_WRITE) && buf_pending(&f->out) + buf_pending(&f->in) == 0 &&
        is_counted(f);
}

/* Collects the links that get the stream. Returns 0 unless all of them can be lent. */
static unsigned
find_links(struct replicator *r, struct downstream *links[LOAN_LINKS])
{
    unsigned n = 0;
    for (struct downstream *f = r->replicas; f; f = f->next) {
        if (f->gone || !downstream_is_online(f))
            continue;
        if (n == LOAN_LINKS || !is_lendable(f))
            return 0;
        links[n++] = f;
    }
    return n;
}

static void
lend_link(struct downstream *f, struct link_loan_sh *link)
{
    link->entry = (uint32_t)(f->sh - f->r->sh->downstream);
    atomic_store(&link->at, f->at);
    atomic_store(&link->received, f->received);
    atomic_store(&link->is_used, 0);
    f->loan = link;
    if (f->was_lent) /* then epoll lacks it already */
        ev_io_stop(f->r->loop, &f->io);
    else
        loop_epoll_remove(f->r->loop, &f->io);
}

void
lend_links(struct replicator *r)
{
    struct loans_sh *l = loans_of(r);
    struct downstream *links[LOAN_LINKS];
    const bool may_lend = r->replicas && has_room_for_copies(r) && do_workers_push(r) &&
        !awaits_acks(r);
    unsigned n = may_lend ? find_links(r, links) : 0;
    for (unsigned i = 0; i < n; i++) {
        r->lend.is_outdated |= !links[i]->is_shared;
        links[i]->is_shared = true;
    }
    if (r->lend.is_outdated)
        share_sockets(r);
    /* After a return this process reads first, or the worker would return them again at once. */
    if (r->lend.is_outdated || r->lend.is_returned)
        n = 0;
    r->lend.is_returned = false;
    for (unsigned i = 0; i < n; i++)
        lend_link(links[i], &l->link[i]);
    for (struct downstream *f = r->replicas; f; f = f->next)
        f->was_lent = f->loan != NULL;
    r->lend.lent = n;
    if (n == 0)
        return;
    SHM_POINT();
    atomic_store(&l->links_lent, n);
    SHM_POINT();
    if (atomic_exchange(&l->awaits_loan, 0))
        link_acks_wake_workers(r->heritage, &r->engine);
    if (!ev_is_active(&r->lend.term)) {
        ev_timer_set(&r->lend.term, (double)TERM_NS / 1e9, 0.);
        ev_timer_start(r->loop, &r->lend.term);
    }
}

/* ---- taking back ----------------------------------------------------------------------------- */

/* Adds the bytes that a worker has moved and not recorded. False: nobody knows their number. */
static bool
settle(struct downstream *f, const struct link_loan_sh *link)
{
    uint32_t read, sent;
    if (!tcp_count(f->fd, &read, &sent))
        return false;
    const uint32_t more_sent = sent - f->sent_base - (uint32_t)f->at;
    const uint32_t more_read = read - f->read_base - f->received;
    if (more_sent > LOAN_SEND_BYTES || more_read > sizeof link->in)
        return false;
    f->at += more_sent;
    f->received += more_read;
    buf_append(&f->in, link->in, more_read);
    if (more_read > 0)
        link_acks_heard(f->sh);
    return !buf_failed(&f->in);
}

/* True: the replica has acknowledged something meanwhile. */
static bool
take_link(struct downstream *f)
{
    const struct link_loan_sh *link = f->loan;
    const bool has_acked = atomic_load(&link->received) != f->received;
    f->loan = NULL;
    f->at = atomic_load(&link->at);
    f->received = atomic_load(&link->received);
    if (atomic_load(&link->is_used) && !settle(f, link))
        downstream_drop_and_reserve(f, "connection lost");
    else
        downstream_parse(f);
    if (has_acked && !f->gone)
        downstream_note_ack(f);
    return has_acked;
}

void
lend_take_back(struct replicator *r)
{
    if (r->lend.lent == 0)
        return;
    r->lend.lent = 0;
    r->lend.is_returned = loans_take_back(&r->engine, &loans_of(r)->links_lent) == 0;
    bool has_acked = false;
    for (struct downstream *f = r->replicas; f; f = f->next)
        if (f->loan)
            has_acked |= take_link(f);
    if (has_acked)
        lease_renew(r);
    /* Replies may wait for the lease, or their reader may have died before it woke the others. */
    if (has_acked || r->lend.is_returned)
        link_acks_wake_workers(r->heritage, &r->engine);
}
