/* forwarder.c - see forwarder.h. */
#include "sentinel/forward/forwarder.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <syslog.h>
#include <unistd.h>

#include "lib/base/address.h"
#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/panic/panic_log.h"
#include "lib/base/title.h"
#include "lib/base/xassert.h"
#include "sentinel/forward/tunnel_pool.h"
#include "sentinel/front/client.h"
#include "sentinel/need.h"
#include "sentinel/wire.h"

#define WAIT_MS 15000  /* a new connection waits this long for a primary */
#define DRAIN_MS 500   /* at a shutdown, for the replies that are under way */
#define ORPHAN_S 120.  /* without a sentinel; the upgrade of a very large server takes less */
#define PAUSE_US 10000 /* the pause when polling */

/* The process has one. */
static struct {
    struct sentinel *sentinel; /* as it was at the fork */
    struct forwarder_settings settings;
    struct handoff state;
    struct tunnel_pool pool;
    struct ev_loop *loop;
    ev_io listener[HANDOFF_LISTENERS], channel, successor, master;
    ev_timer orphaned;
} self = {.state.socket = -1};

static void
send_to_sentinel(const char *text)
{
    send(self.channel.fd, text, strlen(text) + 1, MSG_NOSIGNAL);
}

static _Noreturn void
forwarder_fail(const char *why)
{
    send_to_sentinel(why);
    _exit(1);
}

/* ---- clients --------------------------------------------------------------------------------- */

/* The primary sees only this machine's address, so an auditor needs the pair. */
static void
report_tunnel(const struct tunnel *t)
{
    static unsigned lost;
    struct sockaddr_storage a = {0};
    socklen_t len = sizeof a;
    char port[ADDRESS_TEXT], client[ADDRESS_TEXT] = "?", own[ADDRESS_TEXT], text[FORWARDER_WHY];
    address_ends(t->client.fd, port, client);
    getsockname(t->primary.fd, (struct sockaddr *)&a, &len);
    address_text(&a, own);
    snprintf(text, sizeof text, "%c%s %s %u", FORWARDER_TUNNEL, client, own, lost);
    const ssize_t sent = send(self.channel.fd, text, strlen(text) + 1, MSG_DONTWAIT | MSG_NOSIGNAL);
    lost = sent > 0 ? 0 : lost + 1;
}

/* Gives a detached tunnel to a thread; connects it first if it waits and there is a primary. */
static void
serve_tunnel(struct tunnel *t)
{
    if (t->primary.fd < 0 && self.settings.primary.port != 0) {
        int fd = wire_socket_connect(&self.settings.primary, self.settings.source, true);
        if (fd < 0) {
            tunnel_close(t);
            return;
        }
        wire_socket_prepare(fd);
        tunnel_connect(t, fd);
        if (self.settings.audits)
            report_tunnel(t);
    }
    tunnel_pool_add(&self.pool, t);
}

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

/* NULL: the client may connect. The primary sees this machine's address, and cannot protect
 * itself. */
static const char *
refusal_for(const struct sockaddr_storage *from)
{
    if (self.settings.is_protected && !is_local(from))
        return "-DENIED leader-port is in protected mode, so only local clients may connect: set a "
               "password, or protected-mode no\r\n";
    if (tunnel_pool_count(&self.pool) >= self.settings.max_clients)
        return "-ERR max number of clients reached\r\n";
    return NULL;
}

static void
forwarder_on_client(struct ev_loop *loop, ev_io *io, int events)
{
    struct sockaddr_storage from = {0};
    socklen_t len = sizeof from;
    (void)loop;
    (void)events;
    int fd = accept4(io->fd, (struct sockaddr *)&from, &len, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0 && (errno == EMFILE || errno == ENFILE))
        usleep(PAUSE_US);
    if (fd < 0)
        return;
    const char *refusal = refusal_for(&from);
    if (refusal) {
        send(fd, refusal, strlen(refusal), MSG_NOSIGNAL);
        close(fd);
        return;
    }
    wire_socket_prepare(fd);
    struct tunnel *t = tunnel_open(&self.state.tunnels, fd, -1);
    t->deadline_ms = clock_ms() + WAIT_MS;
    serve_tunnel(t);
}

/* ---- settings -------------------------------------------------------------------------------- */

static void
watch_listener(unsigned i)
{
    ev_io_init(&self.listener[i], forwarder_on_client, self.state.listener[i], EV_READ);
    ev_io_start(self.loop, &self.listener[i]);
}

static void
add_listener(struct sentinel *s, int fd)
{
    unsigned i = self.state.head.listeners++;
    (void)s;
    xassert(i < HANDOFF_LISTENERS);
    self.state.listener[i] = fd;
    watch_listener(i);
}

static void
close_listeners(void)
{
    for (unsigned i = 0; i < self.state.head.listeners; i++) {
        ev_io_stop(self.loop, &self.listener[i]);
        close(self.state.listener[i]);
    }
    self.state.head.listeners = 0;
}

static void
update_listeners(void)
{
    struct sentinel *s = self.sentinel;
    struct handoff_head *head = &self.state.head;
    const struct clients_port port = {"leader-port", s->settings.leader_port, add_listener};
    char why[FORWARDER_WHY];
    if (head->port == port.number && strcmp(head->bind, self.settings.bind) == 0)
        return;
    close_listeners();
    head->port = (int32_t)port.number;
    memcpy(head->bind, self.settings.bind, sizeof head->bind);
    s->settings.bind = head->bind;
    if (!clients_bind(s, &port, why, sizeof why))
        forwarder_fail(why);
}

/* True: the primary is not the server to which the tunnels are connected. */
static bool
update_primary(void)
{
    struct handoff_head *head = &self.state.head;
    const struct endpoint *now = &self.settings.primary;
    if (!now->port || (now->port == head->primary_port && strcmp(now->ip, head->primary_ip) == 0))
        return false;
    head->primary_port = now->port;
    snprintf(head->primary_ip, sizeof head->primary_ip, "%s", now->ip);
    return true;
}

/* All tunnels are detached afterwards. */
static void
restart_threads(void)
{
    tunnel_pool_stop(&self.pool, &self.state.tunnels);
    if (!tunnel_pool_start(&self.pool, self.settings.threads))
        forwarder_fail("cannot start a thread for leader-port: raise the limit (ulimit -u)");
}

static void
apply_settings(void)
{
    setrlimit(RLIMIT_NOFILE, &self.settings.files);
    restart_threads();
    bool has_new_primary = update_primary();
    for (struct tunnel *t; (t = LIST_FIRST(&self.state.tunnels));)
        if (has_new_primary && t->primary.fd >= 0)
            tunnel_close(t);
        else
            serve_tunnel(t);
    update_listeners();
}

/* ---- the process ----------------------------------------------------------------------------- */

/* Takes no more requests, but passes on the replies to those that the primary already has. */
static _Noreturn void
drain_and_exit(void)
{
    int64_t deadline_ms = clock_ms() + DRAIN_MS;
    close_listeners();
    restart_threads();
    for (struct tunnel *t; (t = LIST_FIRST(&self.state.tunnels));) {
        t->client_ended = true;
        if (t->primary.fd < 0)
            tunnel_close(t);
        else
            tunnel_pool_add(&self.pool, t);
    }
    while (tunnel_pool_count(&self.pool) > 0 && clock_ms() < deadline_ms)
        usleep(PAUSE_US);
    _exit(0);
}

static void
forwarder_on_channel(struct ev_loop *loop, ev_io *io, int events)
{
    struct forwarder_settings next;
    (void)events;
    ssize_t n = recv(io->fd, &next, sizeof next, MSG_DONTWAIT);
    if (n < 0 && errno == EAGAIN)
        return;
    if (n == (ssize_t)sizeof next) {
        self.settings = next;
        if (next.stops)
            drain_and_exit();
        apply_settings();
        return;
    }
    if (self.master.fd < 0 || self.state.socket < 0)
        drain_and_exit();
    ev_io_stop(loop, io);
    ev_io_start(loop, &self.master);
    ev_timer_start(loop, &self.orphaned);
}

static void
forwarder_on_successor(struct ev_loop *loop, ev_io *io, int events)
{
    int successor = handoff_accept(&self.state);
    (void)loop;
    (void)io;
    (void)events;
    if (successor < 0)
        return;
    tunnel_pool_stop(&self.pool, &self.state.tunnels);
    handoff_give(&self.state, successor);
    _exit(0);
}

static void
forwarder_on_master_exit(struct ev_loop *loop, ev_io *io, int events)
{
    (void)io;
    (void)events;
    ev_break(loop, EVBREAK_ALL);
}

static void
forwarder_on_no_successor(struct ev_loop *loop, ev_timer *timer, int events)
{
    (void)timer;
    (void)events;
    ev_break(loop, EVBREAK_ALL);
}

/* The forwarder logs nothing else, and keeps no file open that somebody may want to rotate. */
static void
forwarder_log_crash(const struct panic_report *r, const char *who, bool is_fork)
{
    (void)is_fork;
    log_open_file(self.sentinel->settings.logfile ?: "");
    panic_log(r, who, "");
}

/* A signal to the whole process group is for the sentinel, which then stops this process. */
static void
leave_sentinel(const struct sentinel *s, int channel)
{
    static const int ignored[] = {SIGINT, SIGTERM, SIGHUP, SIGUSR1, SIGUSR2};
    char title[64];
    for (size_t i = 0; i < sizeof ignored / sizeof *ignored; i++)
        signal(ignored[i], SIG_IGN);
    /* Otherwise the log would write to the clients that get the numbers of its descriptors. */
    log_open_file("");
    closelog();
    for (int fd = STDERR_FILENO + 1; fd < channel; fd++)
        close(fd);
    closefrom(channel + 1);
    snprintf(title, sizeof title, "kvstash-forwarder :%d", (int)s->settings.leader_port);
    title_set("kv-forwarder", title);
}

void
forwarder_main(
    struct sentinel *s, const struct forwarder_settings *first, int channel, pid_t master)
{
    leave_sentinel(s, channel);
    int pidfd = master > 0 ? (int)syscall(SYS_pidfd_open, master, 0) : -1;
    self.sentinel = s;
    panic_log_watch("the forwarder", forwarder_log_crash);
    self.settings = *first;
    self.loop = needed(ev_loop_new(EVBACKEND_EPOLL | EVFLAG_NOENV));
    if (s->settings.is_member)
        handoff_take(&self.state);
    ev_io_init(&self.channel, forwarder_on_channel, channel, EV_READ);
    ev_io_init(&self.successor, forwarder_on_successor, self.state.socket, EV_READ);
    ev_io_init(&self.master, forwarder_on_master_exit, pidfd, EV_READ);
    ev_timer_init(&self.orphaned, forwarder_on_no_successor, ORPHAN_S, 0.);
    ev_io_start(self.loop, &self.channel);
    if (self.state.socket >= 0)
        ev_io_start(self.loop, &self.successor);
    for (unsigned i = 0; i < self.state.head.listeners; i++)
        watch_listener(i);
    apply_settings();
    send_to_sentinel("");
    ev_run(self.loop, 0);
    drain_and_exit();
}
