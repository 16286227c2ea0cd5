/* push.c - see push.h. */
#include "worker/push.h"

#include <errno.h>
#include <sys/socket.h>

#include "lib/base/fd_pass.h"
#include "replication/replica/link_acks.h"
#include "replication/replica/loans.h"
#include "runtime/connections/conn_table.h"
#include "runtime/connections/loop_epoll.h"
#include "runtime/server/persist.h"
#include "shm/shm_crash.h"

/* A reader waits this long for the lock, because one acknowledgement may wake several workers. */
#define PATIENCE_US 200u
/* After this many bytes of the stream the owners release the rings, and trim the backlog. */
#define UPKEEP_BYTES (1u << 20)

static struct {
    struct ev_loop *loop;
    const struct heritage *heritage;
    struct engine *engine;
    struct loans_sh *loans;
    struct stream_feed feed;
    struct resp_parser parser;
    struct buf out;
    ev_io copy[LOAN_LINKS]; /* of the links' sockets, in their order */
    unsigned copies;
    uint32_t sockets;     /* loans_sh's, to which the copies belong */
    bool listens;         /* to all copies */
    uint64_t pushes;      /* loans_sh's after this worker's last push */
    bool is_alone;        /* the push before that was this worker's too */
    uint64_t cron_pushes; /* `pushes` at the last cron */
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

static void
listen_to_copies(bool listens)
{
    for (ev_io *io = push.copy; io < push.copy + push.copies && listens != push.listens; io++) {
        if (listens) {
            ev_io_set(io, io->fd, EV_READ);
            ev_io_start(push.loop, io);
        } else {
            loop_epoll_remove(push.loop, io);
        }
    }
    push.listens = listens;
}

static void
close_copies(void)
{
    listen_to_copies(false);
    while (push.copies > 0)
        conn_table_close(push.copy[--push.copies].fd);
}

static void on_input(struct ev_loop *loop, ev_io *io, int events);

/* Does this worker have the sockets of so many lent links? */
static bool
has_copies(unsigned lent)
{
    return push.copies == lent && push.sockets == atomic_load(&push.loans->sockets);
}

/* It may get too few, if no descriptor is free. */
static void
take_copies(void)
{
    int fds[LOAN_LINKS];
    close_copies();
    fd_pass_take_all(push.heritage->passage.give, &push.sockets, sizeof push.sockets, fds,
        &push.copies, MSG_PEEK);
    for (unsigned i = 0; i < push.copies; i++) {
        SHM_POINT();
        conn_table_own(fds[i]);
        ev_io_init(&push.copy[i], on_input, fds[i], EV_READ);
    }
}

/* Should this worker listen although none of its replies waits? Each acknowledgement wakes all who
 * listen, so only the last one to push may. A lone writer saves system calls that way. Otherwise it
 * stays until the replicas' delays are measured (ack_times.h). */
static bool
stays_listening(unsigned lent)
{
    bool is_measuring = false;
    for (unsigned i = 0; i < lent; i++)
        is_measuring |= downstream_of(push.loans->link[i].entry)->times.probe_ms != 0;
    return push.pushes == atomic_load(&push.loans->pushes) && (push.is_alone || is_measuring);
}

/* The replicator does not listen to lent links, so each worker that waits for them must. */
static void
update_listening(bool waits)
{
    struct loans_sh *l = push.loans;
    unsigned lent = waits || push.listens ? atomic_load(&l->links_lent) : 0;
    if (waits && lent > 0 && !has_copies(lent)) {
        take_copies();
        if (!has_copies(lent)) {
            return_links();
            lent = 0;
        }
    }
    listen_to_copies(lent > 0 && (waits || stays_listening(lent)));
    if (!waits || lent > 0 || atomic_load(&l->awaits_loan))
        return;
    /* The replicator lends, and then checks this word. Both are seq_cst. */
    atomic_store(&l->awaits_loan, 1);
    if (atomic_load(&l->links_lent) > 0)
        return_links();
}

/* ---- reading --------------------------------------------------------------------------------- */

/* False: the input is not only whole acknowledgements. */
static bool
take_acks(struct link_loan_sh *link, size_t n, int fd)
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
        link_acks_take(push.feed.replica, f, &q, fd) == LINK_ACK_TAKEN) {
        resp_parser_release(&push.parser, &in);
        SHM_POINT();
    }
    return buf_pending(&in) == 0;
}

enum input { INPUT_NONE, INPUT_ACKS, INPUT_OTHER };

/* With the lock. After INPUT_OTHER the mark stays, and so the replicator finds the bytes. */
static enum input
receive(const ev_io *io)
{
    struct link_loan_sh *link = &push.loans->link[io - push.copy];
    if (!has_copies(atomic_load(&push.loans->links_lent)))
        return INPUT_NONE; /* update_listening follows */
    if (atomic_exchange(&link->is_used, 1))
        return INPUT_OTHER;
    SHM_POINT();
    const ssize_t n = recv(io->fd, link->in, sizeof link->in, 0);
    SHM_POINT();
    if (n > 0 ? !take_acks(link, (size_t)n, io->fd) : n == 0 || errno != EAGAIN)
        return INPUT_OTHER;
    if (n > 0)
        atomic_fetch_add(&link->received, (uint32_t)n);
    SHM_POINT();
    atomic_store_explicit(&link->is_used, 0, memory_order_release);
    return n > 0 ? INPUT_ACKS : INPUT_NONE;
}

static void
on_input(struct ev_loop *loop, ev_io *io, int events)
{
    enum input got = INPUT_OTHER;
    (void)loop;
    (void)events;
    if (loans_enter(push.engine, PATIENCE_US)) {
        got = receive(io);
        loans_leave(push.engine);
    }
    if (got == INPUT_ACKS)
        link_acks_wake_workers(push.heritage, push.engine);
    if (got == INPUT_OTHER)
        return_links();
}

/* ---- sending --------------------------------------------------------------------------------- */

/* Makes push.out the stream from this offset to its end. False: that is too much, or not kept. */
static bool
read_stream(uint64_t at, uint64_t n)
{
    if (push.out.len == n) /* the previous link was at the same offset */
        return true;
    buf_clear(&push.out, SIZE_MAX);
    if (n > LOAN_SEND_BYTES || !buf_reserve(&push.out, n) ||
        shm_stream_read(push.engine->region, &push.feed.replica->stream, at, push.out.data, n) != n)
        return false;
    push.out.len = n;
    return true;
}

/* With the lock. False: the replica lacks more. */
static bool
send_to(struct link_loan_sh *link, int fd)
{
    struct engine *e = push.engine;
    const uint64_t at = atomic_load(&link->at), lacks = push.feed.stream.at - at;
    if (!read_stream(at, lacks) || atomic_exchange(&link->is_used, 1))
        return false;
    link_acks_sent(e, downstream_of(link->entry), at);
    SHM_POINT();
    const ssize_t n = send(fd, push.out.data, lacks, MSG_NOSIGNAL);
    const size_t sent = n > 0 ? (size_t)n : 0;
    SHM_POINT();
    atomic_store_explicit(&link->at, at + sent, memory_order_release);
    SHM_POINT();
    atomic_store_explicit(&link->is_used, 0, memory_order_release);
    replica_count_bytes(e->control, e->slot, 0, sent);
    return sent == lacks;
}

/* With the lock. False: the replicator has to send. */
static bool
send_to_all(void)
{
    const unsigned lent = atomic_load(&push.loans->links_lent);
    if (lent == 0 || !has_copies(lent))
        return false;
    bool is_sent = true;
    buf_clear(&push.out, SIZE_MAX);
    for (unsigned i = 0; i < lent; i++)
        is_sent &= send_to(&push.loans->link[i], push.copy[i].fd);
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
    const uint64_t pushes = atomic_fetch_add_explicit(&l->pushes, 1, memory_order_relaxed);
    push.is_alone = pushes == push.pushes;
    push.pushes = pushes + 1;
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
    const bool is_fed = feed(e), is_sent = !push.feed.has_published || send_to_all();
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
    if (push.copies > 0 && push.sockets != atomic_load(&push.loans->sockets))
        close_copies();
    const bool waits = holds || e->ack_waits;
    const bool is_fed = waits && (has_news || has_asked) && push_now();
    if (has_asked && !is_fed)
        persist_ask(e);
    update_listening(waits);
    return is_fed;
}

void
push_pause(void)
{
    listen_to_copies(false);
}

void
push_cron(void)
{
    if (push.pushes == push.cron_pushes) {
        stream_feed_rest(&push.feed);
        buf_destroy(&push.out);
    }
    push.cron_pushes = push.pushes;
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
    if (!shm_ring_used_for(e->region, SHM_RING_STREAM))
        return;
    persist_ask(push.engine);
    return_links();
}

void
push_end(void)
{
    close_copies();
}
