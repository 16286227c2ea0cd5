/* bench_load.c - runs one test against one server (see bench_load.h).
 *
 * What the kernel does not take of a batch at once is copied to its connection and sent when there is room; usually that is
 * nothing, so a connection has no buffers of its own. All replies are read into the same memory and stepped over.
 *
 * A generator that is dearer than the server is what limits both: the server then wakes for each request. So many connections are served with
 * one system call, as the server does it (base/transfer.h).
 */
#include "cli/benchmark/bench_load.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/stamp.h"
#include "lib/base/transfer.h"
#include "lib/base/xassert.h"

#define READ_BYTES (256u << 10)
#define EVENTS 256
#define TOGETHER_MAX 16u          /* connections read, or sent to, with one system call, */
#define TOGETHER_BYTES (256u << 10) /* and the bytes of their requests and replies */
#define STALL_NS 30000000000u     /* no reply for so long: the server is given up */
#define PROGRESS_NS 250000000u
#define REST_NS 500000            /* what is due within so long is sent together */
#define LATE_NS (4 * REST_NS)     /* who is later than that has been stopped, and does not make up for it */
#define BATCH_BYTES_MAX ((size_t)1 << 30)
#define SPARE_FILES 64u

struct conn {
    int fd;
    SSL *tls; /* NULL: in the clear */
    bool wants_write;
    uint32_t waiting;  /* replies still to come; 0: idle */
    uint32_t batch;    /* requests of the batch on its way */
    uint64_t begun_ns; /* when it was sent, or would have been if the server had left the connection free */
    struct bench_reply_scan scan;
    struct buf unsent;
};

struct load {
    const struct bench_options *options;
    struct bench_requests requests;
    struct bench_result *result;
    struct conn *conn;
    unsigned conns;
    unsigned *idle; /* stack of idle connections */
    unsigned idles;
    uint64_t free_ns; /* open loop: since when one at least has been idle */
    bool stamped;     /* open loop over TCP: the kernel notes when replies come */
    int epoll;
    struct transfers transfers;
    unsigned together; /* closed loop: so many connections are read, and sent to, with one system call */
    char *bytes;       /* READ_BYTES for each of these */
    uint64_t begin_ns, end_ns, last_reply_ns, shown_ns;
    uint64_t schedule_ns; /* open loop: when the first batch was due, later by the time that this process was stopped */
    uint64_t limit, sent; /* requests */
    double batch_ns; /* open loop: from one batch to the next; 0: closed loop */
    uint64_t batches; /* begun */
    bench_load_progress *progress;
    void *progress_arg;
};

static uint64_t
own_cpu_us(void)
{
    struct rusage r;
    getrusage(RUSAGE_SELF, &r);
    return (uint64_t)(r.ru_utime.tv_sec + r.ru_stime.tv_sec) * 1000000u + (uint64_t)(r.ru_utime.tv_usec + r.ru_stime.tv_usec);
}

static bool
fail(struct load *l, const char *what)
{
    snprintf(l->result->error, sizeof l->result->error, "%s", what);
    return false;
}

/* ---- connections -------------------------------------------------------------------------------- */

static bool
raise_file_limit(struct load *l)
{
    struct rlimit r;
    rlim_t need = l->conns + SPARE_FILES;
    getrlimit(RLIMIT_NOFILE, &r);
    if (r.rlim_cur >= need)
        return true;
    r.rlim_cur = need;
    if (r.rlim_max < need)
        r.rlim_max = need;
    if (setrlimit(RLIMIT_NOFILE, &r) == 0)
        return true;
    snprintf(l->result->error, sizeof l->result->error,
             "%u connections need %u open files, more than this process may have; raise the limit (ulimit -n) or use fewer "
             "connections (-c)",
             l->conns, (unsigned)need);
    return false;
}

/* Opens like any client, then keeps only the socket. */
static bool
conn_open(struct load *l, unsigned i, const struct link_address *address)
{
    struct link link;
    struct conn *c = &l->conn[i];
    bool ok = link_open(&link, address);
    if (ok) {
        c->fd = link.fd;
        c->tls = link.tls;
        link.fd = -1;
        link.tls = NULL;
        fcntl(c->fd, F_SETFL, O_NONBLOCK);
        if (l->stamped)
            stamp_begin(c->fd);
        struct epoll_event e = { .events = EPOLLIN, .data.u32 = i };
        ok = epoll_ctl(l->epoll, EPOLL_CTL_ADD, c->fd, &e) == 0 || fail(l, strerror(errno));
        l->idle[l->idles++] = i;
    } else {
        fail(l, link.error);
    }
    link_close(&link);
    return ok;
}

static bool
open_all(struct load *l, const struct link_address *address)
{
    l->conn = calloc(l->conns, sizeof *l->conn);
    l->idle = calloc(l->conns, sizeof *l->idle);
    l->bytes = malloc((size_t)l->together * READ_BYTES);
    l->epoll = epoll_create1(EPOLL_CLOEXEC);
    if (l->conn == NULL || l->idle == NULL || l->bytes == NULL || l->epoll < 0)
        return fail(l, "Out of memory or file descriptors for the connections");
    for (unsigned i = 0; i < l->conns; i++) {
        l->conn[i].fd = -1;
        buf_init(&l->conn[i].unsent);
    }
    if (!raise_file_limit(l))
        return false;
    l->stamped = l->batch_ns > 0 && address->path == NULL && !address->tls.on;
    for (unsigned i = l->conns; i-- > 0;) /* the stack of idle ones then begins with connection 0 */
        if (!conn_open(l, i, address))
            return false;
    return true;
}

static void
close_all(struct load *l)
{
    for (unsigned i = 0; l->conn != NULL && i < l->conns; i++) {
        link_tls_close(l->conn[i].tls);
        if (l->conn[i].fd >= 0)
            close(l->conn[i].fd);
        buf_destroy(&l->conn[i].unsent);
    }
    if (l->epoll >= 0)
        close(l->epoll);
    free(l->conn);
    free(l->idle);
    free(l->bytes);
    transfers_close(&l->transfers);
}

/* ---- bytes over TLS, one connection after the other ------------------------------------------------ */

static void
send_all(struct load *l, const unsigned *who, struct transfer *t, unsigned n)
{
    if (!l->options->tls.on)
        transfers_send(&l->transfers, t, n);
    for (unsigned i = 0; l->options->tls.on && i < n; i++) {
        t[i].done = link_tls_send(l->conn[who[i]].tls, t[i].data, t[i].len);
        t[i].done = t[i].done < 0 ? -errno : t[i].done;
    }
}

/* What OpenSSL has already is told by no event, so all records are taken that there are and that fit. */
static void
read_records(SSL *tls, struct transfer *t)
{
    size_t have = 0;
    ssize_t n = 1;
    while (have < t->len && (n = link_tls_recv(tls, t->data + have, t->len - have)) > 0)
        have += (size_t)n;
    t->done = have > 0 ? (ssize_t)have : n < 0 ? -errno : 0;
}

static void
read_all(struct load *l, const unsigned *who, struct transfer *t, unsigned n)
{
    if (!l->options->tls.on)
        transfers_read(&l->transfers, t, n);
    for (unsigned i = 0; l->options->tls.on && i < n; i++)
        read_records(l->conn[who[i]].tls, &t[i]);
}

/* After a read that had no room for all: there may be more. */
static bool
read_more(struct load *l, unsigned i, struct transfer *t)
{
    if (!l->options->tls.on || t->done < (ssize_t)t->len)
        return false;
    read_records(l->conn[i].tls, t);
    return true;
}

/* ---- sending ------------------------------------------------------------------------------------ */

static void
watch_writes(struct load *l, unsigned i, bool on)
{
    struct conn *c = &l->conn[i];
    if (c->wants_write == on)
        return;
    c->wants_write = on;
    struct epoll_event e = { .events = EPOLLIN | (on ? EPOLLOUT : 0u), .data.u32 = i };
    epoll_ctl(l->epoll, EPOLL_CTL_MOD, c->fd, &e);
}

/* How many bytes were transferred; false: the connection is broken. */
static bool
count_bytes(struct load *l, const struct transfer *t, size_t *n)
{
    *n = t->done > 0 ? (size_t)t->done : 0;
    return t->done >= 0 || t->done == -EAGAIN || fail(l, strerror((int)-t->done));
}

/* A send is done: what the kernel did not take is kept. */
static bool
was_sent(struct load *l, unsigned i, const struct transfer *t)
{
    struct conn *c = &l->conn[i];
    size_t gone;
    if (!count_bytes(l, t, &gone))
        return false;
    if (gone == t->len)
        return true;
    buf_append(&c->unsent, t->data + gone, t->len - gone);
    if (buf_failed(&c->unsent))
        return fail(l, "Out of memory for the requests");
    watch_writes(l, i, true);
    return true;
}

/* Begins batches on at most `most` idle connections, as far as there are requests. Their latency begins with the sending, or that much
 * earlier if the server kept them waiting. */
static bool
begin(struct load *l, unsigned most, uint64_t kept_ns)
{
    struct transfer t[TRANSFERS_MAX];
    unsigned who[TRANSFERS_MAX] = { 0 }, n = 0;
    size_t end = 0;
    for (; n < most && l->idles > 0 && l->sent < l->limit; n++) {
        uint64_t left = l->limit - l->sent, pipeline = (uint64_t)l->options->pipeline;
        uint32_t requests = (uint32_t)(pipeline < left ? pipeline : left);
        size_t bytes = bench_requests_batch(&l->requests, end, requests);
        if (bytes == 0)
            return fail(l, "Out of memory for the requests");
        who[n] = l->idle[--l->idles];
        l->conn[who[n]].waiting = l->conn[who[n]].batch = requests;
        l->sent += requests;
        t[n] = (struct transfer){ .fd = l->conn[who[n]].fd, .len = bytes };
        end += bytes;
    }
    char *data = l->requests.batch.data;
    uint64_t begun_ns = (uint64_t)clock_ns() - kept_ns;
    for (unsigned i = 0; i < n; i++) {
        l->conn[who[i]].begun_ns = begun_ns;
        t[i].data = data;
        data += t[i].len;
    }
    send_all(l, who, t, n);
    for (unsigned i = 0; i < n; i++)
        if (!was_sent(l, who[i], &t[i]))
            return false;
    return true;
}

static bool
on_writable(struct load *l, unsigned i)
{
    struct conn *c = &l->conn[i];
    struct transfer t = { .fd = c->fd, .data = buf_head(&c->unsent), .len = buf_pending(&c->unsent) };
    size_t gone;
    send_all(l, &i, &t, 1);
    if (!count_bytes(l, &t, &gone))
        return false;
    buf_consume(&c->unsent, gone);
    if (buf_pending(&c->unsent) == 0)
        watch_writes(l, i, false);
    return true;
}

/* Closed loop: begins wherever all replies are there. */
static bool
begin_idle(struct load *l)
{
    while (l->idles > 0 && l->sent < l->limit && (uint64_t)clock_ns() < l->end_ns)
        if (!begin(l, l->together, 0))
            return false;
    return true;
}

static uint64_t
next_due_ns(const struct load *l)
{
    return l->schedule_ns + (uint64_t)((double)l->batches * l->batch_ns);
}

/* Open loop: begins what is due, as far as connections are free. What is still due at the end is left out. A batch that is late because
 * none was free is late by the server's fault, and its latency begins that much earlier; if this process was late itself, it is not. */
static bool
begin_due(struct load *l, uint64_t now)
{
    while (l->idles > 0 && l->sent < l->limit) {
        uint64_t due = next_due_ns(l);
        if (due > now || now >= l->end_ns)
            return true;
        uint64_t kept_ns = l->free_ns > due ? l->free_ns - due : 0;
        if (kept_ns == 0 && now - due > LATE_NS)
            l->schedule_ns += now - due;
        l->batches++;
        if (!begin(l, 1, kept_ns))
            return false;
    }
    return true;
}

/* ---- replies ------------------------------------------------------------------------------------ */

/* Bytes were read from a connection. */
static bool
was_read(struct load *l, unsigned i, const struct transfer *t, uint64_t came_ns)
{
    struct conn *c = &l->conn[i];
    struct bench_reply_count *count = &l->result->count;
    size_t n;
    if (t->done == 0)
        return fail(l, "The server closed a connection");
    if (!count_bytes(l, t, &n))
        return false;
    uint64_t before = count->replies;
    if (!bench_reply_scan(&c->scan, &l->requests.shape[0].hint, t->data, n, count))
        return fail(l, "The server sent an invalid reply");
    if (count->replies - before > c->waiting)
        return fail(l, "The server sent more replies than it got requests");
    if (count->replies == before)
        return true;
    c->waiting -= (uint32_t)(count->replies - before);
    if (c->waiting > 0)
        return true;
    bench_histogram_add(&l->result->latency, came_ns > c->begun_ns ? came_ns - c->begun_ns : 0, c->batch);
    l->last_reply_ns = came_ns;
    if (l->idles == 0)
        l->free_ns = came_ns;
    l->idle[l->idles++] = i;
    return true;
}

/* Reads at most l->together connections. */
static bool
read_from(struct load *l, const unsigned *who, unsigned n)
{
    struct transfer t[TRANSFERS_MAX];
    int64_t came_ns;
    for (unsigned i = 0; i < n; i++)
        t[i] = (struct transfer){ .fd = l->conn[who[i]].fd, .data = l->bytes + i * READ_BYTES, .len = READ_BYTES };
    if (l->stamped) {
        t[0].done = stamp_read(t[0].fd, t[0].data, t[0].len, &came_ns);
    } else {
        read_all(l, who, t, n);
        came_ns = clock_ns();
    }
    for (unsigned i = 0; i < n; i++)
        do
            if (!was_read(l, who[i], &t[i], (uint64_t)came_ns))
                return false;
        while (read_more(l, who[i], &t[i]));
    return l->batch_ns > 0 || begin_idle(l);
}

static bool
on_events(struct load *l, const struct epoll_event *events, int n)
{
    unsigned readable[TRANSFERS_MAX], readables = 0;
    for (int i = 0; i < n; i++) {
        uint32_t what = events[i].events;
        if ((what & EPOLLOUT) != 0 && !on_writable(l, events[i].data.u32))
            return false;
        if ((what & ~(uint32_t)EPOLLOUT) != 0)
            readable[readables++] = events[i].data.u32;
        if (readables == l->together) {
            if (!read_from(l, readable, readables))
                return false;
            readables = 0;
        }
    }
    return readables == 0 || read_from(l, readable, readables);
}

/* ---- the loop ----------------------------------------------------------------------------------- */

static struct timespec
time_of(uint64_t ns)
{
    return (struct timespec){ .tv_sec = (time_t)(ns / 1000000000u), .tv_nsec = (long)(ns % 1000000000u) };
}

/* How long to wait for replies: in the open loop till the next batch is due, else till something should be said.
 *
 * The open loop does not wake for each reply, since the kernel notes when it came: it rests a little and takes all that are there. The server
 * then need not share the machine with a process that is always awake. (Measured: with 10,000 batches a second that was one processor of two,
 * more than the host of a virtual machine granted, and it stopped the server for milliseconds again and again.) */
static struct timespec
patience(const struct load *l, uint64_t now)
{
    if (l->batch_ns == 0 || l->idles == 0)
        return time_of(PROGRESS_NS);
    if (l->stamped && l->idles < l->conns) {
        nanosleep(&(struct timespec){ .tv_nsec = REST_NS }, NULL);
        return time_of(0);
    }
    uint64_t due = next_due_ns(l), left = due > now ? due - now : 0;
    return time_of(left < PROGRESS_NS ? left : PROGRESS_NS);
}

/* Only Linux 5.11 has epoll_pwait2, and only glibc 2.35 has a function for it. */
static int
wait_for_events(int epoll, struct epoll_event events[EVENTS], const struct timespec *timeout)
{
#ifdef SYS_epoll_pwait2
    int n = (int)syscall(SYS_epoll_pwait2, epoll, events, EVENTS, timeout, NULL, (size_t)0);
    if (n >= 0 || errno == EINTR)
        return n;
#endif
    int ready = ppoll(&(struct pollfd){.fd = epoll, .events = POLLIN}, 1, timeout, NULL);
    return ready > 0 ? epoll_wait(epoll, events, EVENTS, 0) : ready;
}

static bool
turn(struct load *l)
{
    struct epoll_event events[EVENTS];
    uint64_t now = (uint64_t)clock_ns();
    struct timespec timeout = patience(l, now);
    int n = wait_for_events(l->epoll, events, &timeout);
    if (!on_events(l, events, n))
        return false;
    now = (uint64_t)clock_ns();
    if (l->idles < l->conns && now - l->last_reply_ns > STALL_NS && now - l->begin_ns > STALL_NS)
        return fail(l, "No reply for 30 seconds");
    if (l->progress != NULL && now - l->shown_ns >= PROGRESS_NS) {
        l->shown_ns = now;
        l->progress(l->progress_arg, l->result->count.replies, (double)(now - l->begin_ns) / 1e9);
    }
    return l->batch_ns == 0 || begin_due(l, now);
}

static bool
is_over(const struct load *l)
{
    bool all_sent = l->sent >= l->limit || (uint64_t)clock_ns() >= l->end_ns;
    return all_sent && l->idles == l->conns;
}

static volatile sig_atomic_t stop_requested;

static void
request_stop(int number)
{
    (void)number;
    stop_requested = 1;
}

static bool
run(struct load *l)
{
    stop_requested = 0;
    signal(SIGUSR1, request_stop);
    l->begin_ns = l->schedule_ns = l->shown_ns = l->last_reply_ns = (uint64_t)clock_ns();
    l->end_ns = l->limit != UINT64_MAX ? UINT64_MAX : l->begin_ns + (uint64_t)(l->options->seconds * 1e9);
    if (l->batch_ns == 0 && !begin_idle(l))
        return false;
    while (!is_over(l)) {
        if (!turn(l))
            return false;
        if (stop_requested)
            l->end_ns = l->begin_ns;
    }
    l->result->seconds = (double)(l->last_reply_ns - l->begin_ns) / 1e9;
    return true;
}

/* The run between two readings of the clocks of processors. */
static bool
run_measured(struct load *l, pid_t server)
{
    struct bench_cpu before, after;
    bool has_cpu = server > 0 && bench_cpu_read(&before, server);
    uint64_t own = own_cpu_us();
    bool ok = run(l);
    l->result->generator_us = own_cpu_us() - own;
    if (has_cpu && bench_cpu_read(&after, server)) {
        l->result->has_cpu = true;
        l->result->cpu = bench_cpu_between(&before, &after);
    }
    return ok;
}

/* As many connections as the cache holds the requests and replies of. */
static unsigned
how_many_together(const struct load *l)
{
    const struct bench_options *o = l->options;
    size_t batch = (bench_requests_longest(&l->requests) + (size_t)o->value_bytes) * (size_t)o->pipeline;
    size_t fit = TOGETHER_BYTES / batch;
    return fit < 1 ? 1 : fit > TOGETHER_MAX ? TOGETHER_MAX : (unsigned)fit;
}

static bool
prepare(struct load *l, const char *test, size_t test_len)
{
    const struct bench_options *o = l->options;
    if (!bench_requests_create(&l->requests, test, test_len, o))
        return fail(l, "Out of memory for the requests, or too many random numbers in one");
    if (bench_requests_longest(&l->requests) * (size_t)o->pipeline > BATCH_BYTES_MAX)
        return fail(l, "A batch of requests would exceed 1 GiB: use a smaller --pipeline or --data");
    l->limit = l->requests.sequential ? l->requests.keys : o->requests > 0 ? (uint64_t)o->requests : UINT64_MAX;
    l->batch_ns = o->rate > 0 ? 1e9 * (double)o->pipeline / o->rate : 0;
    l->together = l->batch_ns > 0 ? 1 : how_many_together(l);
    if (l->together > 1)
        transfers_open(&l->transfers);
    return true;
}

bool
bench_load_run(const struct link_address *address, const char *test, size_t test_len, const struct bench_options *o,
               pid_t server, bench_load_progress *progress, void *arg, struct bench_result *result)
{
    struct load l = { .options = o,
                      .result = result,
                      .conns = (unsigned)o->connections,
                      .epoll = -1,
                      .progress = progress,
                      .progress_arg = arg };
    memset(result, 0, sizeof *result);
    bool ok = prepare(&l, test, test_len) && open_all(&l, address) && run_measured(&l, server);
    close_all(&l);
    bench_requests_destroy(&l.requests);
    return ok;
}
