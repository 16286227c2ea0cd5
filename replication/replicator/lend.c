/* lend.c - see lend.h. */
#include "replication/replicator/lend.h"

#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/fd_pass.h"
#include "lib/base/tcp_count.h"
#include "replication/replica/link_acks.h"
#include "replication/replica/loans.h"
#include "replication/replicator/downstream_link.h"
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

void
lend_open(struct replicator *r)
{
    ev_init(&r->lend.term, on_term);
    loans_take_back(&r->engine, &loans_of(r)->links_lent);
    r->lend.pushes = atomic_load(&loans_of(r)->pushes);
}

/* A copy that no worker has taken would keep its connection open. Workers ask again for those of
 * the other links. */
void
lend_forget_ended(struct replicator *r)
{
    struct link_socket link;
    int fd;
    atomic_fetch_add(&loans_of(r)->links_ended, 1);
    while (fd_pass_take(r->heritage->passage.give, &link, sizeof link, &fd))
        if (fd >= 0)
            close(fd);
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

/* A handover or a first lease must not wait for the end of a loan. */
static bool
awaits_acks(struct replicator *r)
{
    struct control_sh *c = r->engine.control;
    return atomic_load(&r->sh->failover.state) != FAILOVER_NONE ||
        order_is_open(order_of(c, ORDER_AWAY)) || order_is_open(order_of(c, ORDER_SHUTDOWN)) ||
        (votes_needs_lease(&r->engine) && !votes_has_lease(&r->engine));
}

/* Relates the kernel's counts to this process's, once. A link with TLS has none, because its socket
 * leads to a relay. */
static bool
is_counted(struct downstream *f)
{
    uint32_t read, sent;
    if (f->counts == LINK_COUNTS_UNKNOWN) {
        f->counts = tcp_count(f->fd, &read, &sent) ? LINK_COUNTS_KNOWN : LINK_COUNTS_NONE;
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

static uint32_t
entry_of(const struct downstream *f)
{
    return (uint32_t)(f->sh - f->r->sh->downstream);
}

static void
pass_sockets(const struct replicator *r, struct downstream *const *links, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        const struct link_socket link = {links[i]->sh->client, entry_of(links[i])};
        fd_pass_give(r->heritage->passage.take, &link, sizeof link, links[i]->fd);
    }
}

/* The first loan waits for room once, so that libev removes the socket from epoll (see listen_to in
 * worker/push.c). */
static void
lend_link(struct downstream *f, struct link_loan_sh *link, bool was_lent)
{
    link->client = f->sh->client;
    link->entry = entry_of(f);
    atomic_store(&link->at, f->at);
    atomic_store(&link->received, f->received);
    atomic_store(&link->is_used, 0);
    f->loan = link;
    if (was_lent)
        ev_io_stop(f->r->loop, &f->io);
    else
        downstream_wait_for(f, EV_WRITE);
}

void
lend_links(struct replicator *r)
{
    struct loans_sh *l = loans_of(r);
    struct downstream *links[LOAN_LINKS];
    unsigned n = r->replicas && do_workers_push(r) && !awaits_acks(r) ? find_links(r, links) : 0;
    if (n > 0 && atomic_exchange(&l->lacks_sockets, 0))
        pass_sockets(r, links, n);
    if (r->lend.is_returned) /* else a worker that cannot use them would return them at once */
        n = 0;
    r->lend.is_returned = false;
    for (unsigned i = 0; i < n; i++)
        lend_link(links[i], &l->link[i], links[i]->was_lent);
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
    const bool had_lease = votes_has_lease(&r->engine);
    bool has_acked = false;
    for (struct downstream *f = r->replicas; f; f = f->next)
        if (f->loan)
            has_acked |= take_link(f);
    if (has_acked)
        lease_renew(r);
    /* A worker has woken the others for each acknowledgement, unless it has died. */
    if (r->lend.is_returned || had_lease != votes_has_lease(&r->engine))
        link_acks_wake_workers(r->heritage, &r->engine);
}
