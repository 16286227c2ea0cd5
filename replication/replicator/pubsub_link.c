/* pubsub_link.c - see pubsub_link.h. */
#include "replication/replicator/pubsub_link.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "replication/replicator/connect.h"
#include "replication/replicator/peer_request.h"
#include "replication/replicator/tls_client.h"
#include "runtime/config/config.h"
#include "runtime/pubsub/publish.h"

#define AGAIN_NS 100000000LL
#define RECEIVE 16384u /* bytes of answers */
#define ANSWER_MAX 4096u
#define MESSAGES 64   /* sent by one system call */
#define TURN_CALLS 16 /* before other links have their turn */
#define LIMIT_MOST_MS 86400000
#define STALLED_NS 500000000 /* publishers wait so long for a node that has stopped reading */
#define KEEPALIVE_S 5        /* TCP keepalive interval */

enum state {
    NONE,
    CONNECTING,
    GREETS, /* it has sent KVSTASH NODE, and waits for all replies */
    UP,
};

struct pubsub_link {
    struct replicator *r;
    struct node_address node;
    const struct message *first; /* the oldest unsent message; NULL: none */
    size_t sent;                 /* bytes of it already sent */
    enum state state;
    struct connection link; /* its `out` goes before the first message */
    uint64_t answers;       /* that are still to come */
    int64_t tried_ns, pause_ns;
    int64_t progress_ns;   /* when it last took bytes, or began to lack a message */
    char why[CONNECT_WHY]; /* why the link last broke; "": it has worked since */
};

static struct publish_sh *
shared(const struct pubsub_link *l)
{
    return publish_shared(l->r->engine.control);
}

int64_t
pubsub_link_limit_ns(const struct replicator *r)
{
    int64_t ms = config_number(&r->engine, PARAM_CLUSTER_NODE_TIMEOUT);
    return (ms < LIMIT_MOST_MS ? ms : LIMIT_MOST_MS) * 1000000;
}

/* ---- disconnecting --------------------------------------------------------------------------- */

/* A message of which the node has only a part did not run there, and is sent again. */
static void
hang_up(struct pubsub_link *l)
{
    if (l->state == UP) {
        atomic_fetch_sub(&shared(l)->links, 1);
        atomic_fetch_add(&shared(l)->dropped, l->answers); /* they may not have arrived */
    }
    connect_end(&l->link);
    l->state = NONE;
    l->sent = 0;
}

/* Closes the link and doubles the pause. Logs the reason if it has changed. */
__attribute__((format(printf, 2, 3))) static void
fail(struct pubsub_link *l, const char *format, ...)
{
    char why[sizeof l->why];
    __builtin_va_list ap;
    __builtin_va_start(ap, format);
    vsnprintf(why, sizeof why, format, ap);
    __builtin_va_end(ap);
    if (strcmp(why, l->why) != 0)
        log_warning("cannot forward Pub/Sub messages to node %s:%u: %s; trying again",
            l->node.at.host, l->node.at.port, why);
    memcpy(l->why, why, sizeof l->why);
    hang_up(l);
    int64_t most_ns = pubsub_link_limit_ns(l->r) / 4;
    l->pause_ns = l->pause_ns * 2 < most_ns ? l->pause_ns * 2 : most_ns;
    l->tried_ns = clock_ns();
}

/* ---- messages -------------------------------------------------------------------------------- */

static bool
takes(const struct pubsub_link *l, const struct message *m)
{
    return m->kind == CHANNELS_PLAIN || l->node.same_group;
}

/* Skips the messages that are not for this node. */
static void
skip_other_shards(struct pubsub_link *l)
{
    while (l->first && !takes(l, l->first))
        l->first = l->first->next;
}

static void
count_sent(struct pubsub_link *l, size_t n)
{
    while (n > 0) {
        size_t left = l->first->len - l->sent;
        if (n < left) {
            l->sent += n;
            return;
        }
        n -= left;
        l->sent = 0;
        l->answers++;
        atomic_fetch_add_explicit(&shared(l)->sent[l->first->kind], 1, memory_order_relaxed);
        l->first = l->first->next;
        skip_other_shards(l);
    }
}

/* False: the socket takes no more. */
static bool
send_some(struct pubsub_link *l)
{
    struct iovec part[MESSAGES];
    int n = 0;
    for (const struct message *m = l->first; m && n < MESSAGES; m = m->next)
        if (m == l->first || takes(l, m)) /* l->first was checked when it was set */
            part[n++] = (struct iovec){(void *)(uintptr_t)m->bytes, m->len};
    part[0].iov_base = (char *)part[0].iov_base + l->sent;
    part[0].iov_len -= l->sent;
    ssize_t done = sendmsg(
        l->link.fd, &(struct msghdr){.msg_iov = part, .msg_iovlen = (size_t)n}, MSG_NOSIGNAL);
    if (done > 0) {
        l->progress_ns = clock_ns();
        count_sent(l, (size_t)done);
    }
    return done > 0; /* the next read reports any error */
}

/* ---- connecting ------------------------------------------------------------------------------ */

/* Replies to messages do not wake the event loop. They are read before the next message, or by
 * pubsub_link_serve. */
static void
wait_for(struct pubsub_link *l, bool more)
{
    bool answers = l->state == UP && l->answers > 0;
    int events = (answers ? 0 : EV_READ) | (more ? EV_WRITE : 0);
    connect_wait(&l->link, events);
}

static void
flush(struct pubsub_link *l)
{
    bool more = !fd_send(l->link.fd, &l->link.out) || buf_pending(&l->link.out) > 0;
    for (int i = 0; l->state == UP && !more && l->first && i < TURN_CALLS; i++)
        more = !send_some(l);
    more |= l->state == UP && l->first;
    wait_for(l, more);
}

static void
greet(struct pubsub_link *l)
{
    if (!connect_is_up(&l->link)) {
        fail(l, "%s", l->link.why);
        return;
    }
    if (l->node.tls && !connect_secure(&l->link)) {
        fail(l, "cannot set up TLS (tls-replication): %.200s", l->link.why);
        return;
    }
    l->answers = 1 + peer_request_auth(&l->r->engine, &l->link.out);
    peer_request_add(&l->link.out, (const char *const[]){"KVSTASH", "NODE", l->node.own, NULL});
    l->state = GREETS;
    flush(l);
}

static void
connect_now(struct pubsub_link *l)
{
    l->link.to = l->node.at;
    enum connect_begun begun = connect_begin(&l->link);
    if (begun == CONNECT_LATER)
        return;
    l->tried_ns = clock_ns();
    if (begun == CONNECT_FAILS) {
        fail(l, "%s", l->link.why);
        return;
    }
    fd_limit_silence(l->link.fd, KEEPALIVE_S, (int)(pubsub_link_limit_ns(l->r) / 1000000));
    l->state = CONNECTING;
}

/* ---- answers --------------------------------------------------------------------------------- */

/* False: the link has failed. A rejected message is lost, but the link stays up for the next
 * one. */
static bool
take_line(struct pubsub_link *l, const char *line)
{
    if (l->state == GREETS && line[0] == '-') {
        fail(l, "it replied '%.200s'", line + 1);
        return false;
    }
    if (l->state == UP && line[0] == '-' && strcmp(line, l->why) != 0) {
        log_warning("node %s:%u rejected a Pub/Sub message: %s", l->node.at.host, l->node.at.port,
            line + 1);
        snprintf(l->why, sizeof l->why, "%s", line);
    }
    l->answers -= l->answers > 0;
    if (l->state == GREETS && l->answers == 0) {
        if (l->why[0])
            log_notice("forwarding Pub/Sub messages to node %s:%u again", l->node.at.host,
                l->node.at.port);
        l->why[0] = '\0';
        l->pause_ns = AGAIN_NS;
        l->state = UP;
        atomic_fetch_add(&shared(l)->links, 1);
    }
    return true;
}

static void
take_lines(struct pubsub_link *l)
{
    for (const char *line; (line = connect_line(&l->link)) != NULL;)
        if (!take_line(l, line))
            return;
    if (buf_pending(&l->link.in) >= ANSWER_MAX)
        fail(l, "reply line is longer than %u bytes", ANSWER_MAX);
}

/* True: there may be more. */
static bool
receive(struct pubsub_link *l)
{
    ssize_t n = connect_receive(&l->link, RECEIVE);
    if (n <= 0 && l->link.tls && tls_relay_fault(l->link.tls)[0]) {
        fail(l, "%.200s", tls_relay_fault(l->link.tls));
    } else if (n == 0 && l->state == UP && l->answers == 0 && !l->first) {
        hang_up(l); /* the node closed an idle link (timeout); the next message reconnects */
    } else if (n == 0) {
        fail(l, "it has closed the connection");
    } else if (n < 0 && errno != EAGAIN && errno != EINTR) {
        fail(l, "%s", strerror(errno));
    } else if (n > 0) {
        take_lines(l);
    }
    return l->link.fd >= 0 && n == RECEIVE;
}

static void
handle_io(struct pubsub_link *l)
{
    while (receive(l))
        ;
    if (l->link.fd >= 0)
        flush(l);
}

static void
on_event(struct ev_loop *loop, ev_io *io, int events)
{
    struct pubsub_link *l = io->data;
    (void)loop;
    (void)events;
    if (l->state == CONNECTING)
        greet(l);
    else
        handle_io(l);
}

/* ---- public functions ------------------------------------------------------------------------ */

struct pubsub_link *
pubsub_link_open(struct replicator *r, const struct node_address *node)
{
    struct pubsub_link *l = calloc(1, sizeof *l);
    if (!l)
        return NULL;
    *l = (struct pubsub_link){.r = r, .node = *node, .pause_ns = AGAIN_NS};
    connect_open(&l->link, r, on_event, l);
    return l;
}

void
pubsub_link_close(struct pubsub_link *l)
{
    hang_up(l);
    connect_close(&l->link);
    free(l);
}

const struct node_address *
pubsub_link_node(const struct pubsub_link *l)
{
    return &l->node;
}

bool
pubsub_link_is_up(const struct pubsub_link *l)
{
    return l->state == UP;
}

void
pubsub_link_move(struct pubsub_link *l, const struct node_address *node)
{
    bool moves = strcmp(l->node.at.host, node->at.host) != 0 || l->node.at.port != node->at.port ||
        l->node.tls != node->tls;
    l->node = *node;
    if (moves) {
        hang_up(l);
        l->pause_ns = AGAIN_NS;
        l->tried_ns = 0;
    }
    if (l->sent == 0)
        skip_other_shards(l);
}

void
pubsub_link_add(struct pubsub_link *l, const struct message *m)
{
    if (!l->first && takes(l, m)) {
        l->first = m;
        l->progress_ns = m->came_ns;
    }
}

void
pubsub_link_serve(struct pubsub_link *l)
{
    int64_t now = clock_ns();
    bool full = ev_is_active(&l->link.io) && (l->link.io.events & EV_WRITE);
    if (l->state == UP && !full && (l->first || l->answers > 0))
        handle_io(l);
    else if (l->state == NONE && l->first && (l->tried_ns == 0 || now - l->tried_ns >= l->pause_ns))
        connect_now(l);
    else if (l->state == CONNECTING && now - l->tried_ns >= pubsub_link_limit_ns(l->r))
        fail(l, "it does not answer");
}

bool
pubsub_link_is_reading(const struct pubsub_link *l)
{
    const bool has_failed = l->state != UP && l->why[0]; /* else `why` is a rejected message's */
    return !has_failed && (!l->first || clock_ns() - l->progress_ns < STALLED_NS);
}

const struct message *
pubsub_link_first(const struct pubsub_link *l)
{
    return l->first;
}

void
pubsub_link_skip(struct pubsub_link *l)
{
    if (l->sent > 0)
        fail(l, "it has stopped accepting messages");
    l->first = l->first->next;
    skip_other_shards(l);
}
