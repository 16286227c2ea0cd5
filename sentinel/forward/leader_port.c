/* leader_port.c - see leader_port.h. */
#include "sentinel/forward/leader_port.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/log/audit_line.h"
#include "lib/base/xassert.h"
#include "sentinel/forward/forwarder.h"
#include "sentinel/front/audit.h"
#include "sentinel/front/client.h"
#include "sentinel/groups/groups.h"
#include "sentinel/need.h"

#define MASTER_VARIABLE "KVSTASH_MASTER" /* also in replication/agent/subprocess.h */
#define EXIT_MS 1000

struct leader_port {
    int channel;
    ev_io readable;
    struct forwarder_settings sent;
};

/* Uses the server's latest report on this connection. */
static bool
takes_writes(const struct member *m)
{
    if (m->down || !m->commands || !m->at.ip[0])
        return false;
    return m->is_kvstash ? m->state.is_primary : m->info_ms && m->reported == ROLE_PRIMARY;
}

/* Updates `to`. True: something has changed. */
static bool
update_settings(const struct sentinel *s, struct forwarder_settings *to)
{
    const struct member *m = s->groups ? group_current_primary(s->groups) : NULL;
    struct forwarder_settings now = {
        .primary = m && takes_writes(m) ? m->at : (struct endpoint){.port = 0},
        .threads = (unsigned)s->settings.io_threads,
        .max_clients = (unsigned)s->settings.max_clients,
        .audits = s->settings.audits,
        .is_protected = s->groups ? !s->settings.open && !s->groups->auth_pass : to->is_protected};
    snprintf(now.bind, sizeof now.bind, "%s", s->settings.bind ?: CLIENTS_BIND_DEFAULT);
    snprintf(now.source, sizeof now.source, "%s", s->settings.source ?: "");
    if (now.primary.port == to->primary.port && strcmp(now.primary.ip, to->primary.ip) == 0 &&
        now.threads == to->threads && now.max_clients == to->max_clients &&
        now.is_protected == to->is_protected && strcmp(now.bind, to->bind) == 0 &&
        strcmp(now.source, to->source) == 0 && now.audits == to->audits)
        return false;
    getrlimit(RLIMIT_NOFILE, &now.files);
    *to = now;
    return true;
}

/* Waits for the forwarder's next text. False, with the reason: it has failed. */
static bool
read_from_forwarder(const struct leader_port *p, char *why, size_t size)
{
    char text[FORWARDER_WHY] = "";
    ssize_t n = recv(p->channel, text, sizeof text - 1, 0);
    snprintf(
        why, size, "%s", n > 0 ? text : "the process for leader-port has died or cannot start");
    return why[0] == '\0';
}

static void
take_tunnel(const struct sentinel *s, char *text)
{
    const char *client = strsep(&text, " "), *own = strsep(&text, " ");
    xassert(text);
    audit_line_log_suppressed(strtoul(text, NULL, 10));
    audit_forwarded(s, client, own);
}

static void
leader_port_on_text(struct ev_loop *loop, ev_io *io, int events)
{
    const struct sentinel *s = io->data;
    char why[FORWARDER_WHY];
    (void)loop;
    (void)events;
    read_from_forwarder(s->leader_port, why, sizeof why);
    if (why[0] == FORWARDER_TUNNEL) {
        take_tunnel(s, why + 1);
        return;
    }
    log_warning("this sentinel exits: %s", why);
    exit(1);
}

/* It forks twice, because the forwarder may outlive the sentinel. A failure closes the channel. */
static void
fork_forwarder(struct sentinel *s, int channel)
{
    const char *master = s->settings.is_member ? getenv(MASTER_VARIABLE) : NULL;
    pid_t child = fork();
    if (child == 0 && fork() == 0)
        forwarder_main(s, &s->leader_port->sent, channel, (pid_t)strtol(master ?: "", NULL, 10));
    if (child == 0)
        _exit(0);
    close(channel);
    if (child > 0)
        waitpid(child, NULL, 0);
}

bool
leader_port_open(struct sentinel *s, char *why, size_t size)
{
    int ends[2];
    if (!s->settings.leader_port) {
        if (s->settings.is_member) /* it may have had the port before an upgrade */
            handoff_dismiss();
        return true;
    }
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
        snprintf(why, size, "cannot start the process for leader-port: %s", strerror(errno));
        return false;
    }
    struct leader_port *p = s->leader_port = need(sizeof *p);
    p->channel = ends[0];
    update_settings(s, &p->sent);
    fork_forwarder(s, ends[1]);
    ev_io_init(&p->readable, leader_port_on_text, p->channel, EV_READ);
    p->readable.data = s;
    ev_io_start(s->loop, &p->readable);
    return read_from_forwarder(p, why, size);
}

static bool
send_to_forwarder(const struct leader_port *p, const struct forwarder_settings *settings)
{
    return send(p->channel, settings, sizeof *settings, MSG_DONTWAIT | MSG_NOSIGNAL) > 0;
}

void
leader_port_turn(struct sentinel *s)
{
    struct leader_port *p = s->leader_port;
    if (!p)
        return;
    struct forwarder_settings next = p->sent;
    if (update_settings(s, &next) && send_to_forwarder(p, &next))
        p->sent = next;
}

void
leader_port_close(struct sentinel *s)
{
    struct leader_port *p = s->leader_port;
    if (!p)
        return;
    ev_io_stop(s->loop, &p->readable);
    p->sent.stops = true;
    if (send_to_forwarder(p, &p->sent))
        poll(&(struct pollfd){.fd = p->channel, .events = POLLRDHUP}, 1, EXIT_MS);
    close(p->channel);
    free(p);
    s->leader_port = NULL;
}
