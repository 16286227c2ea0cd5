/* push.c - see push.h. */
#include "worker/push.h"

#include <errno.h>
#include <sys/socket.h>

#include "lib/base/fd_pass.h"
#include "replication/replica/link_acks.h"
#include "replication/replica/loans.h"
#include "runtime/connections/conn_table.h"
#include "runtime/server/persist.h"
#include "shm/shm_crash.h"

/* A reader waits so long for the lock, because one acknowledgement may wake several workers. */
#define PATIENCE_US 200u
/* After so many bytes of the stream the owners release the rings, and trim the backlog. */
#define UPKEEP_BYTES (1u << 20)

/* This worker's copy of a link's socket. */
struct copy {
    ev_io io;
    struct link_socket link; /* client 0: there is no copy */
    bool listens;
};

static struct {
    struct ev_loop *loop;
    const struct heritage *heritage;
    struct engine *engine;
    struct loans_sh *loans;
    struct stream_feed feed;
    struct copy copy[LOAN_LINKS];
    struct buf out;
    struct resp_parser parser;
    uint32_t links_ended; /* loans_sh's at the last check of the copies */
    bool has_waited;      /* for a lent link, since the last cron */
} push;                   /* a process is one worker */

static struct downstream_sh *
downstream_of(uint32_t entry)
{
    return &push.feed.replica->downstream[entry];
}

/* The replicator then reads what has come, and sends what is left. */
static void
return_links(void)
{
    atomic_store(&push.loans->links_lent, 0);
    stream_feed_wake_replicator(push.heritage);
}

/* ---- copies of the sockets ------------------------------------------------------------------- */

static struct copy *
copy_of(uint64_t client)
{
    for (struct copy *c = push.copy; c < push.copy + LOAN_LINKS; c++)
        if (c->link.client == client)
            return c;
    return NULL;
}

/* libev removes a socket from epoll only when it gets an unwanted event. Input that another process
 * reads first brings no event, and would wake this one for ever. A wait for room brings one. */
static void
listen_to(struct copy *c, bool listens)
{
    if (c->listens == listens)
        return;
    c->listens = listens;
    ev_io_stop(push.loop, &c->io);
    ev_io_set(&c->io, c->io.fd, listens ? EV_READ : EV_WRITE);
    ev_io_start(push.loop, &c->io);
}

static bool
has_ended(const struct link_socket *link)
{
    const struct downstream_sh *f = downstream_of(link->entry);
    return atomic_load(&f->state) != DOWNSTREAM_ONLINE || f->client != link->client;
}

/* A dead replicator could not end the connection, and the copies have kept it open. */
static void
close_socket(const struct link_socket *link, int fd)
{
    if (has_ended(link))
        shutdown(fd, SHUT_RDWR);
    conn_table_close(fd);
}

static void
close_copy(struct copy *c)
{
    ev_io_stop(push.loop, &c->io);
    close_socket(&c->link, c->io.fd);
    *c = (struct copy){0};
}

static void
close_ended(void)
{
    const uint32_t ended = atomic_load(&push.loans->links_ended);
    if (ended == push.links_ended)
        return;
    push.links_ended = ended;
    for (struct copy *c = push.copy; c < push.copy + LOAN_LINKS; c++)
        if (c->link.client != 0 && has_ended(&c->link))
            close_copy(c);
}

static void on_event(struct ev_loop *loop, ev_io *io, int events);

static void
take_copies(void)
{
    struct link_socket link;
    int fd;
    while (fd_pass_take(push.heritage->passage.give, &link, sizeof link, &fd)) {
        if (fd < 0)
            continue; /* no descriptor is free */
        conn_table_own_copy(fd);
        struct copy *c = copy_of(link.client) || has_ended(&link) ? NULL : copy_of(0);
        if (!c) {
            close_socket(&link, fd);
            continue;
        }
        c->link = link;
        ev_io_init(&c->io, on_event, fd, EV_READ);
    }
}

/* The replicator does not listen to lent links, so each worker that waits for them must. Without
 * the lock this may see an older loan; the next one then wakes the worker. */
static void
listen_to_links(void)
{
    struct loans_sh *l = push.loans;
    /* seq_cst; pairs with the replicator's exchange after it has lent */
    if (atomic_load(&l->links_lent) == 0 && !atomic_load(&l->awaits_loan))
        atomic_store(&l->awaits_loan, 1);
    for (unsigned i = 0; i < atomic_load(&l->links_lent); i++) {
        const uint64_t client = l->link[i].client;
        if (!copy_of(client))
            take_copies();
        struct copy *c = copy_of(client);
        if (!c) {
            atomic_store(&l->lacks_sockets, 1);
            atomic_store(&l->awaits_loan, 1);
            return_links();
            return;
        }
        listen_to(c, true);
        push.has_waited = true;
    }
}

/* ---- reading --------------------------------------------------------------------------------- */

/* False: the input is not only whole acknowledgements. */
static bool
take_acks(struct link_loan_sh *link, size_t n)
{
    static const struct resp_limits limits = {.bulk_max = LOAN_INPUT_BYTES};
    struct downstream_sh *f = downstream_of(link->entry);
    struct buf in = {.data = link->in, .len = n, .cap = sizeof link->in};
    struct resp_request q;
    link_acks_heard(f);
    resp_parser_restart(&push.parser);
    /* The parser would decode an inline request in place, and the replicator could not read it. */
    while (buf_pending(&in) > 0 && *buf_head(&in) == '*' &&
        resp_parse(&push.parser, &in, &limits, &q) == RESP_PARSE_REQUEST &&
        link_acks_take(push.feed.replica, f, &q) == LINK_ACK_TAKEN) {
        resp_parser_release(&push.parser, &in);
        SHM_POINT();
    }
    return buf_pending(&in) == 0;
}

enum input { INPUT_NONE, INPUT_ACKS, INPUT_OTHER, INPUT_NOT_LENT };

/* With the lock. After INPUT_OTHER the mark stays, and so the replicator finds the bytes. */
static enum input
receive(const struct copy *c)
{
    struct link_loan_sh *link = push.loans->link;
    const struct link_loan_sh *end = link + atomic_load(&push.loans->links_lent);
    while (link < end && link->client != c->link.client)
        link++;
    if (link == end)
        return INPUT_NOT_LENT;
    if (atomic_exchange(&link->is_used, 1))
        return INPUT_OTHER;
    SHM_POINT();
    const ssize_t n = recv(c->io.fd, link->in, sizeof link->in, 0);
    SHM_POINT();
    if (n > 0 ? !take_acks(link, (size_t)n) : n == 0 || errno != EAGAIN)
        return INPUT_OTHER;
    if (n > 0)
        atomic_fetch_add(&link->received, (uint32_t)n);
    SHM_POINT();
    atomic_store_explicit(&link->is_used, 0, memory_order_release);
    return n > 0 ? INPUT_ACKS : INPUT_NONE;
}

static void
on_event(struct ev_loop *loop, ev_io *io, int events)
{
    struct copy *c = (struct copy *)io;
    enum input got = INPUT_OTHER;
    if (events & EV_WRITE) { /* see listen_to */
        ev_io_stop(loop, io);
        return;
    }
    if (loans_enter(push.engine, PATIENCE_US)) {
        got = receive(c);
        loans_leave(push.engine);
    }
    if (got == INPUT_ACKS)
        link_acks_wake_workers(push.heritage, push.engine);
    if (got == INPUT_OTHER)
        return_links();
    if (got == INPUT_OTHER || got == INPUT_NOT_LENT)
        listen_to(c, false);
}

/* ---- sending --------------------------------------------------------------------------------- */

/* With the lock. False: the replica lacks more. */
static bool
send_to(struct engine *e, struct link_loan_sh *link)
{
    const struct copy *c = copy_of(link->client);
    const struct replica_sh *r = push.feed.replica;
    const uint64_t at = atomic_load(&link->at), lacks = replica_offset(r) - at;
    if (lacks == 0)
        return true;
    if (!c || lacks > LOAN_SEND_BYTES || !buf_reserve(&push.out, lacks) ||
        shm_stream_read(e->region, &r->stream, at, push.out.data, lacks) != lacks ||
        atomic_exchange(&link->is_used, 1))
        return false;
    link_acks_sent(e, downstream_of(link->entry), at);
    SHM_POINT();
    const ssize_t n = send(c->io.fd, push.out.data, lacks, MSG_NOSIGNAL);
    const size_t sent = n > 0 ? (size_t)n : 0;
    SHM_POINT();
    atomic_store_explicit(&link->at, at + sent, memory_order_release);
    SHM_POINT();
    atomic_store_explicit(&link->is_used, 0, memory_order_release);
    link_acks_count(e, 0, sent);
    return sent == lacks;
}

/* With the lock. False: the replicator has to send. */
static bool
send_to_all(struct engine *e)
{
    const unsigned lent = atomic_load(&push.loans->links_lent);
    bool is_sent = lent > 0;
    for (unsigned i = 0; i < lent; i++)
        is_sent &= send_to(e, &push.loans->link[i]);
    return is_sent;
}

/* With the lock. False: the persister has to feed. */
static bool
feed(const struct engine *e)
{
    struct loans_sh *l = push.loans;
    struct stream_feed *f = &push.feed;
    if (!atomic_load(&l->is_feed_lent) || atomic_exchange(&l->is_feed_used, 1))
        return false;
    atomic_fetch_add_explicit(&l->pushes, 1, memory_order_relaxed);
    stream_feed_resume(f);
    stream_feed_take_asks(f);
    const bool has_all = stream_feed_group(f, atomic_load(&e->region->header->ticket));
    stream_feed_note_tickets(f);
    const bool has_asked = stream_feed_getack(f);
    SHM_POINT();
    atomic_store_explicit(&l->is_feed_used, 0, memory_order_release);
    return has_all && has_asked;
}

/* It does not wait for the lock: with many busy workers the persister and the replicator take over,
 * on cores of their own. */
static bool
push_now(void)
{
    struct engine *e = push.engine;
    if (!atomic_load(&push.loans->is_feed_lent) || !loans_enter(e, 0))
        return false;
    const uint64_t from = replica_offset(push.feed.replica);
    push.feed.has_published = false;
    const bool is_fed = feed(e), is_sent = !push.feed.has_published || send_to_all(e);
    const bool needs_upkeep = replica_offset(push.feed.replica) / UPKEEP_BYTES !=
        from / UPKEEP_BYTES;
    loans_leave(e);
    if (!is_sent || needs_upkeep)
        stream_feed_wake_replicator(push.heritage);
    return is_fed && !needs_upkeep;
}

/* ---- the worker's loop ----------------------------------------------------------------------- */

bool
push_turn(bool holds, bool has_news)
{
    struct engine *e = push.engine;
    const bool has_asked = e->has_asked_replicas;
    e->has_asked_replicas = false;
    close_ended();
    const bool waits = holds || e->ack_waits;
    const bool is_fed = waits && (has_news || has_asked) && push_now();
    if (has_asked && !is_fed)
        persist_ask(e);
    if (waits)
        listen_to_links();
    return is_fed;
}

void
push_cron(void)
{
    close_ended();
    if (!push.has_waited) {
        for (struct copy *c = push.copy; c < push.copy + LOAN_LINKS; c++)
            listen_to(c, false);
        stream_feed_rest(&push.feed);
        buf_destroy(&push.out);
    }
    push.has_waited = false;
}

/* A predecessor may have died after it had fed the stream or read an acknowledgement, and before it
 * woke anybody. */
void
push_start(struct ev_loop *loop, const struct heritage *h, struct engine *e)
{
    push.loop = loop;
    push.heritage = h;
    push.engine = e;
    push.loans = loans_shared(push.engine->control);
    stream_feed_open(&push.feed, push.engine, false);
    resp_parser_init(&push.parser);
    if (!atomic_load(&push.loans->is_feed_lent))
        return;
    persist_ask(push.engine);
    return_links();
}

void
push_end(void)
{
    for (struct copy *c = push.copy; c < push.copy + LOAN_LINKS; c++)
        if (c->link.client != 0)
            close_copy(c);
}
