/* client.c - see client.h. */
#include "sentinel/front/client.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/loopback.h"
#include "sentinel/names.h"
#include "sentinel/need.h"
#include "sentinel/tls.h"
#include "sentinel/front/audit.h"
#include "sentinel/front/cmd.h"
#include "sentinel/front/protected_mode.h"
#include "sentinel/front/users.h"

#define BULK_MAX (1 << 20)
#define BIND_MAX 16
#define RESERVED 32u  /* connections beyond maxclients for other sentinels */
#define SHOWN_MAX 128 /* of a wrong command's arguments */
#define PORT_MS 5000
#define PORT_LOOK_MS 50
/* Bytes of replies that wait for a client without a login: the guard against CVE-2025-21605. */
#define UNREAD_BEFORE_LOGIN (64u << 10)

struct listener {
    struct listener *next;
    struct sentinel *sentinel;
    ev_io io;
    bool tls;
};

/* ---- requests -------------------------------------------------------------------------------- */

static void
refuse_unknown(struct client *c, const struct request *q)
{
    char text[SHOWN_MAX + 8] = "";
    size_t n = 0;
    for (int i = 1; i < q->argc && n < SHOWN_MAX; i++)
        n += (size_t)snprintf(
            text + n, sizeof text - n, "'%.*s' ", (int)(SHOWN_MAX - n), q->argv[i]);
    resp_out_errorf(
        &c->out, "ERR unknown command '%.128s', with args beginning with: %s", q->argv[0], text);
}

/* Looks the command up and checks its arity. NULL: the client got an error. */
static const struct command *
find(struct client *c, const struct request *q)
{
    char name[COMMAND_NAME];
    const struct command *row = command_find(q->argv[0], NULL);
    if (!row) {
        refuse_unknown(c, q);
        return NULL;
    }
    if (command_has_subs(row) && q->argc > 1) {
        const struct command *sub = command_find(q->argv[0], q->argv[1]);
        if (!sub) {
            char upper[COMMAND_NAME];
            command_upper(upper, row->name);
            resp_out_errorf(
                &c->out, "ERR unknown subcommand '%.128s'. Try %s HELP.", q->argv[1], upper);
            return NULL;
        }
        row = sub;
    }
    if (row->arity > 0 ? q->argc == row->arity : q->argc >= -row->arity)
        return row;
    command_full_name(row, name);
    resp_out_errorf(&c->out, "ERR wrong number of arguments for '%s' command", name);
    return NULL;
}

/* May a subscribed RESP2 client send this command? */
static bool
fits_subscribed(const struct command *row)
{
    static const char *const names[] = {
        "subscribe", "unsubscribe", "psubscribe", "punsubscribe", "ping"};
    for (unsigned i = 0; i < sizeof names / sizeof *names; i++)
        if (strcmp(row->name, names[i]) == 0)
            return true;
    return false;
}

/* A user who may run SENTINEL ENGINE may also run SENTINEL RELAY and KEEPALIVE. The first one
 * hands out the keys of etcd, so the others grant no more. */
static bool
has_right(const struct acl_user *u, const struct command *row, const struct request *q)
{
    const bool is_included = row->run == cmd_relay || row->run == cmd_keepalive;
    return user_may_run(u, row, q) ||
        (is_included && user_may_run(u, command_find("sentinel", "engine"), NULL));
}

static bool
check_access(struct client *c, const struct command *row, const struct request *q)
{
    char name[COMMAND_NAME];
    command_full_name(row, name);
    if (!c->known && !(row->flags & COMMAND_NO_AUTH)) {
        resp_out_error(&c->out, "NOAUTH Authentication required.");
        return false;
    }
    if (c->known && !(row->flags & COMMAND_NO_AUTH) && !has_right(c->user, row, q)) {
        users_log_denial(c->sentinel, c->user->name, "command", name, c);
        audit_client(c, "refused command", NULL, name);
        resp_out_errorf(
            &c->out, "NOPERM this user has no permissions to run the '%s' command", name);
        return false;
    }
    if (c->out.version == 2 && names_count(c->channels) + names_count(c->patterns) > 0 &&
        !fits_subscribed(row)) {
        resp_out_errorf(&c->out,
            "ERR Can't execute '%s': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET "
            "are allowed in this context",
            name);
        return false;
    }
    return true;
}

static void
run(struct client *c, const struct request *q)
{
    const struct command *row = find(c, q);
    c->sentinel->clients->requests++;
    c->used_ms = clock_ms();
    if (!row || !protected_mode_check(c, row) || !check_access(c, row, q))
        return;
    c->last = row;
    row->run(c, q);
}

/* Copies the arguments into one allocation, each terminated by a NUL. */
static struct request
copy(const struct resp_request *r)
{
    size_t n = (size_t)r->argc, bytes = n * (sizeof(char *) + sizeof(size_t));
    for (size_t i = 0; i < n; i++)
        bytes += r->argv[i].len + 1;
    struct request q = {.argc = r->argc, .argv = need(bytes)};
    q.len = (size_t *)(void *)(q.argv + n);
    char *to = (char *)(q.len + n);
    for (size_t i = 0; i < n; i++) {
        q.argv[i] = to;
        q.len[i] = r->argv[i].len;
        memcpy(to, r->argv[i].data, r->argv[i].len);
        to += r->argv[i].len + 1;
    }
    return q;
}

static void
end_after_reply(struct client *c)
{
    if (c->wire.state == WIRE_OPEN && buf_pending(&c->wire.out) > 0)
        wire_flush(&c->wire);
    client_close(c);
}

/* Hands the connection over. It sends no more commands, and no longer counts towards maxclients. */
static void
leave(struct client *c)
{
    names_clear(&c->channels);
    names_clear(&c->patterns);
    c->leave(c);
    c->left = true;
    c->sentinel->clients->count--;
}

static void
read_requests(struct wire *w)
{
    struct client *c = (struct client *)w;
    struct resp_request r = {0};
    enum resp_parse_result result;
    bool closed = false;
    c->closed = &closed;
    c->sentinel->clients->bytes_in += buf_pending(&w->in);
    do {
        struct resp_limits limits = {.bulk_max = BULK_MAX, .unauthenticated = !c->known};
        result = resp_parse(&c->parser, &w->in, &limits, &r);
        if (result == RESP_PARSE_REQUEST) {
            struct request q = copy(&r);
            run(c, &q);
            free(q.argv);
            if (closed)
                return;
        }
        resp_parser_release(&c->parser, &w->in);
    } while ((result == RESP_PARSE_REQUEST || result == RESP_PARSE_FULL) && !c->ends && !c->leave &&
        !c->awaits);
    c->closed = NULL;
    if (result == RESP_PARSE_BAD) {
        char text[64];
        resp_parser_error(&c->parser, text);
        resp_out_errorf(&c->out, "ERR %s", text);
        c->ends = true;
    }
    if (c->ends || result == RESP_PARSE_NOMEM || buf_failed(&w->out) ||
        buf_pending(&w->out) > CLIENT_UNREAD_MAX) {
        end_after_reply(c);
        return;
    }
    wire_flush(w);
    if (!c->known && buf_pending(&w->out) > UNREAD_BEFORE_LOGIN)
        client_close(c);
    else if (c->leave)
        leave(c);
}

void
clients_turn(struct sentinel *s)
{
    for (struct client *c = s->clients->first, *next; c; c = next) {
        next = c->next;
        if (!c->awaits || (!c->awaits(c) && !(c->left && !has_right(c->user, c->last, NULL))))
            continue;
        if (c->left) {
            client_close(c);
            continue;
        }
        c->awaits = NULL;
        free(c->awaited);
        c->awaited = NULL;
        wire_pause_reads(&c->wire, false);
        read_requests(&c->wire); /* its pending requests may close any client */
        next = s->clients->first;
    }
}

/* ---- connections ----------------------------------------------------------------------------- */

void
client_close(struct client *c)
{
    struct clients *all = c->sentinel->clients;
    struct client **place = &all->first;
    while (*place != c)
        place = &(*place)->next;
    *place = c->next;
    all->count -= !c->left;
    if (c->closed)
        *c->closed = true;
    if (c->drop)
        c->drop(c);
    wire_close(&c->wire);
    resp_parser_destroy(&c->parser);
    names_clear(&c->channels);
    names_clear(&c->patterns);
    free(c->name);
    free(c->awaited);
    free(c);
}

static void
lose(struct wire *w)
{
    client_close((struct client *)w);
}

static void
set_addresses(struct client *c, int fd)
{
    struct sockaddr_storage a = {0};
    socklen_t len = sizeof a;
    getpeername(fd, (struct sockaddr *)&a, &len);
    address_text(&a, c->peer);
    c->is_stranger = c->known &&
        protected_mode_is_stranger(c->sentinel, loopback_is((struct sockaddr *)&a));
    len = sizeof a;
    getsockname(fd, (struct sockaddr *)&a, &len);
    address_text(&a, c->local);
}

static void
add_client(struct listener *l, int fd)
{
    struct sentinel *s = l->sentinel;
    struct clients *all = s->clients;
    struct client *c = need(sizeof *c), **end = &all->first;
    while (*end)
        end = &(*end)->next;
    *end = c;
    all->count++;
    all->accepted++;
    c->sentinel = s;
    c->id = ++all->last_id;
    c->user = user_find(s, "default");
    c->known = user_accepts_password(c->user, NULL);
    c->since_ms = c->used_ms = clock_ms();
    c->wire.read = read_requests;
    c->wire.lost = lose;
    resp_parser_init(&c->parser);
    set_addresses(c, fd);
    wire_accept(&c->wire, s->loop, fd, l->tls ? tls_server(s) : NULL);
    c->out = (struct resp_out){.buf = &c->wire.out, .version = 2};
}

/* May this peer connect although maxclients is reached? */
static bool
is_expected(const struct sentinel *s, int fd)
{
    struct sockaddr_storage a = {0};
    socklen_t len = sizeof a;
    char ip[INET6_ADDRSTRLEN];
    return s->clients->count < (unsigned long)s->settings.max_clients + RESERVED &&
        getpeername(fd, (struct sockaddr *)&a, &len) == 0 &&
        getnameinfo((struct sockaddr *)&a, len, ip, sizeof ip, NULL, 0, NI_NUMERICHOST) == 0 &&
        s->clients->expects(s, ip);
}

static void
take_client(struct ev_loop *loop, ev_io *io, int events)
{
    struct listener *l = io->data;
    struct clients *all = l->sentinel->clients;
    (void)loop;
    (void)events;
    int fd = accept4(io->fd, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0)
        return;
    if (all->count < (unsigned long)l->sentinel->settings.max_clients ||
        is_expected(l->sentinel, fd)) {
        add_client(l, fd);
        return;
    }
    static const char full[] = "-ERR max number of clients reached\r\n";
    ssize_t n = l->tls ? 0 : send(fd, full, sizeof full - 1, MSG_NOSIGNAL);
    (void)n;
    all->refused++;
    close(fd);
}

void
clients_close_user(struct sentinel *s, const struct acl_user *user)
{
    for (struct client *c = s->clients->first, *next; c; c = next) {
        next = c->next;
        if (c->user != user)
            continue;
        if (c->closed)
            c->ends = true; /* it sent this command, so it still gets the reply */
        else
            client_close(c);
    }
}

/* ---- listening ------------------------------------------------------------------------------- */

static void
add_listener(struct sentinel *s, int fd, bool tls)
{
    struct listener *l = need(sizeof *l);
    l->sentinel = s;
    l->tls = tls;
    l->next = s->clients->listeners;
    s->clients->listeners = l;
    ev_io_init(&l->io, take_client, fd, EV_READ);
    l->io.data = l;
    ev_io_start(s->loop, &l->io);
}

int
clients_listen(const struct addrinfo *a, int backlog)
{
    int fd = socket(a->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return -1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (a->ai_family == AF_INET6)
        setsockopt(
            fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){!(a->ai_flags & AI_V4MAPPED)}, sizeof(int));
    if (bind(fd, a->ai_addr, a->ai_addrlen) == 0 && listen(fd, backlog) == 0)
        return fd;
    int error = errno;
    close(fd);
    errno = error;
    return -1;
}

/* Retries while the port is in use. A sentinel of the previous version keeps its port until its
 * etcd has exited, up to two seconds after SHUTDOWN, and an administrator may start this one at
 * once. */
static int
listen_soon(const struct addrinfo *a, int backlog)
{
    int fd = clients_listen(a, backlog);
    for (int waited = 0; fd < 0 && errno == EADDRINUSE && waited < PORT_MS;
         waited += PORT_LOOK_MS) {
        usleep(PORT_LOOK_MS * 1000);
        fd = clients_listen(a, backlog);
    }
    return fd;
}

/* One word of `bind`. A '-' in front: it may be missing on this machine. */
static bool
bind_one(struct sentinel *s, const char *word, const struct clients_port *p, char *why, size_t size)
{
    bool optional = word[0] == '-';
    const char *host = word + optional;
    char service[16];
    struct addrinfo *found, hints = {.ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE};
    snprintf(service, sizeof service, "%d", (int)p->number);
    hints.ai_family = strcmp(host, "*") == 0 ? AF_INET : strcmp(host, "::*") == 0 ? AF_INET6 : 0;
    int error = getaddrinfo(hints.ai_family ? NULL : host, service, &hints, &found);
    if (error) {
        snprintf(why, size, "cannot listen on '%s': %s; correct `bind`", host, gai_strerror(error));
        return optional;
    }
    int fd = listen_soon(found, (int)s->settings.backlog);
    error = errno;
    freeaddrinfo(found);
    if (fd >= 0)
        p->take(s, fd);
    else
        snprintf(why, size,
            "cannot listen on %s, port %s: %s; see who uses it with `ss -ltnp`, or "
            "change %s",
            host, service, strerror(error), p->name);
    return fd >= 0 ||
        (optional && (error == EADDRNOTAVAIL || error == EAFNOSUPPORT || error == EPROTONOSUPPORT));
}

bool
clients_bind(struct sentinel *s, const struct clients_port *p, char *why, size_t size)
{
    char copy[1024], *rest = copy, *word;
    int n = 0;
    snprintf(copy, sizeof copy, "%s", s->settings.bind ? s->settings.bind : CLIENTS_BIND_DEFAULT);
    while (p->number && (word = strsep(&rest, " ")) && n < BIND_MAX) {
        if (word[0] && !bind_one(s, word, p, why, size))
            return false;
        n++;
    }
    return true;
}

static bool
bind_unix(struct sentinel *s, char *why, size_t size)
{
    const char *path = s->settings.unix_path;
    struct sockaddr_un a = {.sun_family = AF_UNIX};
    struct addrinfo info = {
        .ai_family = AF_UNIX, .ai_addr = (struct sockaddr *)&a, .ai_addrlen = sizeof a};
    if (!path)
        return true;
    snprintf(a.sun_path, sizeof a.sun_path, "%s", path);
    unlink(path);
    int fd = strlen(path) < sizeof a.sun_path ? clients_listen(&info, (int)s->settings.backlog)
                                              : -1;
    if (fd < 0) {
        snprintf(why, size, "cannot listen on the unix socket %s: %s", path, strerror(errno));
        return false;
    }
    if (s->settings.unix_mode)
        chmod(path, (mode_t)s->settings.unix_mode);
    add_listener(s, fd, false);
    return true;
}

static void
take_plain(struct sentinel *s, int fd)
{
    add_listener(s, fd, false);
}

static void
take_tls(struct sentinel *s, int fd)
{
    add_listener(s, fd, true);
}

static void
close_listeners(struct sentinel *s)
{
    for (struct listener *l = s->clients->listeners, *next; l; l = next) {
        next = l->next;
        ev_io_stop(s->loop, &l->io);
        close(l->io.fd);
        free(l);
    }
    s->clients->listeners = NULL;
}

bool
clients_listen_again(struct sentinel *s, char *why, size_t size)
{
    close_listeners(s);
    const char *own = s->settings.is_member ? "sentinel-port" : NULL;
    const struct clients_port plain = {own ? own : "port", s->settings.port, take_plain};
    const struct clients_port tls = {own ? own : "tls-port", s->settings.tls_port, take_tls};
    return clients_bind(s, &plain, why, size) && clients_bind(s, &tls, why, size) &&
        bind_unix(s, why, size);
}

bool
clients_open(struct sentinel *s, char *why, size_t size)
{
    s->clients = need(sizeof *s->clients);
    return clients_listen_again(s, why, size);
}

void
clients_close(struct sentinel *s)
{
    close_listeners(s);
    /* last: a client that sent SHUTDOWN may start another sentinel as soon as its connection
     * closes */
    for (struct client *c = s->clients->first, *next; c; c = next) {
        next = c->next;
        client_close(c);
    }
    if (s->settings.unix_path)
        unlink(s->settings.unix_path);
    free(s->clients);
    s->clients = NULL;
}
