/* replay_client.c - sends prepared batches of requests again and again, for scripts/bench deployed.
 *
 *     replay_client FILE CLIENTS RATE PORT...
 *
 * It sends what kvstash-benchmark cannot: a WAIT after a write, each key to its node of a cluster,
 * and a whole pipeline before it reads the first reply. FILE holds batches, each a struct head and
 * its bytes. A client has a connection to each PORT of 127.0.0.1, and one batch on its way. All
 * clients together begin RATE batches a second; with 0, each begins as soon as it has its replies.
 *
 * Replies are counted by their lines, so values must contain no line feed. A minus sign, as in an
 * error or a missing key, ends the program with status 1. After SIGUSR1 it prints its figures as
 * kvstash-benchmark --json does; the latencies are those of batches.
 */
#include <arpa/inet.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "cli/benchmark/bench_histogram.h"
#include "lib/base/clock.h"

#define CLIENTS_MAX 256u
#define PORTS_MAX 8u
#define TIMER CLIENTS_MAX /* in an event, in the place of a client's number */
#define STALL_S 30
#define SECOND_NS 1000000000

struct head {
    uint32_t port;     /* counts the PORT arguments from 0 */
    uint32_t requests; /* without WAIT */
    uint32_t lines;    /* of all replies */
    uint32_t bytes;
};

struct client {
    int fd[PORTS_MAX];
    struct head batch; /* `lines` counts those that have not come yet */
    int64_t begun_ns;
};

struct replay {
    const char *file;
    size_t file_bytes, next; /* `next` is the offset of a head */
    int epoll, timer;        /* the timer is -1 without a rate */
    struct client client[CLIENTS_MAX];
    unsigned clients, idle[CLIENTS_MAX], idles;
    uint64_t due; /* batches that the rate asks for by now */
    uint64_t requests;
    struct bench_histogram latency_ns;
};

static volatile sig_atomic_t is_stopping;

static void
request_stop(int number)
{
    (void)number;
    is_stopping = 1;
}

static void
map_batches(struct replay *r, const char *path)
{
    struct stat facts;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &facts) != 0)
        err(1, "%s", path);
    r->file_bytes = (size_t)facts.st_size;
    r->file = mmap(NULL, r->file_bytes, PROT_READ, MAP_PRIVATE | MAP_POPULATE, fd, 0);
    if (r->file == MAP_FAILED)
        err(1, "%s", path);
    close(fd);
}

static int
watch(const struct replay *r, int fd, unsigned who)
{
    struct epoll_event event = {.events = EPOLLIN, .data.u32 = who};
    if (epoll_ctl(r->epoll, EPOLL_CTL_ADD, fd, &event) != 0)
        err(1, "epoll_ctl");
    return fd;
}

static int
connect_to(uint16_t port)
{
    const struct sockaddr_in to = {
        .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    const struct timeval stall = {.tv_sec = STALL_S};
    int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    if (fd < 0 || connect(fd, (const struct sockaddr *)&to, sizeof to) != 0 ||
        setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
        setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &stall, sizeof stall) != 0)
        err(1, "cannot connect to port %u", port);
    return fd;
}

static int
create_timer(long rate)
{
    const long period_ns = SECOND_NS / rate;
    const struct timespec period = {period_ns / SECOND_NS, period_ns % SECOND_NS};
    int fd = timerfd_create(CLOCK_MONOTONIC, 0);
    if (fd < 0 || timerfd_settime(fd, 0, &(struct itimerspec){period, period}, NULL) != 0)
        err(1, "timerfd");
    return fd;
}

static void
send_batch(struct replay *r, struct client *c)
{
    memcpy(&c->batch, r->file + r->next, sizeof c->batch);
    const char *at = r->file + r->next + sizeof c->batch, *end = at + c->batch.bytes;
    r->next = (size_t)(end - r->file) % r->file_bytes;
    c->begun_ns = clock_ns();
    while (at < end) {
        ssize_t sent = send(c->fd[c->batch.port], at, (size_t)(end - at), MSG_NOSIGNAL);
        if (sent < 0 && errno != EINTR)
            err(1, "the server does not take the requests");
        at += sent > 0 ? sent : 0;
    }
}

static void
send_due(struct replay *r)
{
    while (!is_stopping && r->idles > 0 && (r->timer < 0 || r->due > 0)) {
        send_batch(r, &r->client[r->idle[--r->idles]]);
        r->due -= r->due > 0;
    }
}

static void
read_replies(struct replay *r, unsigned who)
{
    static char bytes[256u << 10];
    struct client *c = &r->client[who];
    ssize_t got = recv(c->fd[c->batch.port], bytes, sizeof bytes, MSG_DONTWAIT);
    if (got <= 0)
        errx(1, "the server has closed a connection");
    const char *end = bytes + got, *minus = memchr(bytes, '-', (size_t)got);
    if (minus)
        errx(1, "the server answers %.*s", (int)(end - minus < 200 ? end - minus : 200), minus);
    for (const char *at = bytes; (at = memchr(at, '\n', (size_t)(end - at))); at++)
        if (c->batch.lines-- == 0)
            errx(1, "the server sends too many lines");
    if (c->batch.lines > 0)
        return;
    bench_histogram_add(&r->latency_ns, (uint64_t)(clock_ns() - c->begun_ns), 1);
    r->requests += c->batch.requests;
    r->idle[r->idles++] = who;
}

static void
read_timer(struct replay *r)
{
    uint64_t periods;
    if (read(r->timer, &periods, sizeof periods) != sizeof periods)
        err(1, "timerfd");
    r->due += periods;
}

static void
replay(struct replay *r)
{
    int64_t answered_ns = clock_ns();
    for (send_due(r); !is_stopping || r->idles < r->clients; send_due(r)) {
        struct epoll_event events[CLIENTS_MAX];
        const uint64_t before = r->requests;
        int n = epoll_wait(r->epoll, events, CLIENTS_MAX, 1000);
        for (int i = 0; i < n; i++) {
            if (events[i].data.u32 == TIMER)
                read_timer(r);
            else
                read_replies(r, events[i].data.u32);
        }
        if (r->requests > before)
            answered_ns = clock_ns();
        else if (clock_ns() - answered_ns > (int64_t)STALL_S * SECOND_NS)
            errx(1, "no reply for %d seconds", STALL_S);
    }
}

static double
quantile_us(const struct replay *r, double share)
{
    return (double)bench_histogram_quantile(&r->latency_ns, share) / 1e3;
}

int
main(int argc, char **argv)
{
    static struct replay r;
    const unsigned ports = (unsigned)argc - 4;
    r.clients = argc > 4 ? (unsigned)strtoul(argv[2], NULL, 10) : 0;
    if (r.clients == 0 || r.clients > CLIENTS_MAX || ports > PORTS_MAX)
        errx(2, "usage: replay_client FILE CLIENTS RATE PORT...");
    map_batches(&r, argv[1]);
    r.epoll = epoll_create1(0);
    for (unsigned i = 0; i < r.clients; i++) {
        for (unsigned p = 0; p < ports; p++)
            r.client[i].fd[p] = watch(&r, connect_to((uint16_t)strtoul(argv[4 + p], NULL, 10)), i);
        r.idle[r.idles++] = i;
    }
    const long rate = strtol(argv[3], NULL, 10);
    r.timer = rate > 0 ? watch(&r, create_timer(rate), TIMER) : -1;
    signal(SIGUSR1, request_stop);

    const int64_t begun_ns = clock_ns();
    replay(&r);
    printf("{\"commands\": %" PRIu64 ", \"seconds\": %f, \"p50_us\": %f, \"p99_us\": %f}\n",
        r.requests, (double)(clock_ns() - begun_ns) / 1e9, quantile_us(&r, 0.5),
        quantile_us(&r, 0.99));
    return 0;
}
