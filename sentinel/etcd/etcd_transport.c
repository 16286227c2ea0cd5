/* etcd_transport.c - see etcd_transport.h. Also implements SENTINEL RELAY. */
#include "sentinel/etcd/etcd_transport.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/etcd/certs.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/etcd/relay.h"
#include "sentinel/front/client.h"
#include "sentinel/front/cmd.h"
#include "sentinel/front/users.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/hello.h"
#include "sentinel/need.h"
#include "sentinel/tls.h"
#include "sentinel/front/protected_mode.h"

#define BACKLOG 64
#define RENEW_MS 10000      /* between DNS lookups, and between attempts to listen */
#define WARN_AFTER_MS 10000 /* delays the warning, so that a restart causes none */
#define URL_MAX 320         /* as in etcd_process.h */
#define CALLERS_MAX 8u      /* each one has two sockets, and any client may claim to be one */

struct transport_member {
    struct transport_member *next;
    char id[SENTINEL_ID + 1];
    char url[URL_MAX];
    struct endpoint announced; /* by that sentinel itself; host "": not yet */
    int64_t renewed_ms, tried_ms;
    int64_t failed_ms; /* since when no attempt to reach it has succeeded; 0: the last one has */
    bool listens, troubled;
    bool is_caller; /* known only because its etcd has connected (add_caller) */
    int port;       /* of the local etcd, when the route was set */
};

struct transport {
    struct transport_member *first;
    struct relays *relays; /* NULL: they do not run */
    SSL_CTX *etcd;
    int64_t tried_ms; /* the last attempt to start them */
    int dir;          /* the etcd directory; -1: not open */
    char path[32];    /* a short path to it: a socket's name has at most 107 bytes */
};

static struct transport *
transport_of(struct sentinel *s)
{
    struct etcd_cluster *e = etcd_of(s);
    if (!e->transport) {
        e->transport = need(sizeof *e->transport);
        e->transport->dir = -1;
    }
    return e->transport;
}

static struct transport_member *
find(const struct sentinel *s, const char *id)
{
    const struct transport *all = etcd_of(s)->transport;
    struct transport_member *w = all ? all->first : NULL;
    while (w && strcmp(w->id, id) != 0)
        w = w->next;
    return w;
}

/* ---- sockets --------------------------------------------------------------------------------- */

static bool
open_dir(struct sentinel *s)
{
    struct transport *all = transport_of(s);
    if (all->dir >= 0)
        return true;
    all->dir = open(etcd_of(s)->process.dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    snprintf(all->path, sizeof all->path, "/proc/self/fd/%d", all->dir);
    return all->dir >= 0;
}

static void
name_socket(
    const struct transport *all, const char *id, enum relay_kind kind, struct sockaddr_un *a)
{
    *a = (struct sockaddr_un){.sun_family = AF_UNIX};
    snprintf(a->sun_path, sizeof a->sun_path, "%s/%s:%u", all->path, id, kind + 1);
}

static void
listen_for(struct sentinel *s, struct transport_member *w)
{
    struct transport *all = transport_of(s);
    struct sockaddr_un a;
    struct addrinfo info = {
        .ai_family = AF_UNIX, .ai_addr = (struct sockaddr *)&a, .ai_addrlen = sizeof a};
    int fd[RELAY_KINDS];
    if (w->listens || (w->tried_ms && clock_ms() - w->tried_ms < RENEW_MS))
        return;
    w->tried_ms = clock_ms();
    for (enum relay_kind kind = 0; kind < RELAY_KINDS; kind++) {
        name_socket(all, w->id, kind, &a);
        unlink(a.sun_path);
        fd[kind] = clients_listen(&info, BACKLOG);
    }
    w->listens = fd[RELAY_PEER] >= 0 && fd[RELAY_CLIENT] >= 0;
    if (!w->listens)
        log_warning("cannot listen on the sockets %s/%s:1 and :2: %s", etcd_of(s)->process.dir,
            w->id, strerror(errno));
    for (enum relay_kind kind = 0; kind < RELAY_KINDS; kind++) {
        if (w->listens)
            relays_listen(all->relays, fd[kind], w->id, kind);
        else if (fd[kind] >= 0)
            close(fd[kind]);
    }
}

/* ---- members --------------------------------------------------------------------------------- */

static struct transport_member *
find_or_add(struct sentinel *s, const char *id)
{
    struct transport *all = transport_of(s);
    struct transport_member *w = find(s, id);
    if (w)
        return w;
    w = need(sizeof *w);
    snprintf(w->id, sizeof w->id, "%s", id);
    w->next = all->first;
    all->first = w;
    return w;
}

static void
route(struct sentinel *s, const struct transport_member *w)
{
    const struct endpoint *own = &etcd_of(s)->process.port;
    char at[ENDPOINT_TEXT], port[URL_MAX] = "";
    struct sockaddr_un a;
    if (strcmp(w->id, s->id) == 0 && own->host[0]) {
        endpoint_text(own, false, at);
        snprintf(port, sizeof port, "https://%s", at);
    }
    name_socket(transport_of(s), w->id, RELAY_CLIENT, &a);
    http_route(etcd_of(s)->http, w->url, a.sun_path, port);
}

void
transport_add(struct sentinel *s, const char *id, const char *url)
{
    struct transport_member *w = find_or_add(s, id);
    w->is_caller = false;
    if (!open_dir(s) || strcmp(w->url, url) == 0)
        return;
    snprintf(w->url, sizeof w->url, "%s", url);
    route(s, w);
}

/* The etcd of that sentinel has connected to the local one, which answers over a connection of its
 * own. If it joined while this sentinel was away, only the record in etcd names it. But etcd may
 * have no majority until these two members reach each other. */
static void
add_caller(struct sentinel *s, const char *id)
{
    unsigned callers = 0;
    for (const struct transport_member *w = transport_of(s)->first; w; w = w->next)
        callers += w->is_caller;
    if (etcd_of(s)->member && !consensus_is_fresh(s) && !find(s, id) && is_sentinel_id(id) &&
        callers < CALLERS_MAX)
        find_or_add(s, id)->is_caller = true;
}

/* A caller keeps its route until etcd answers, and the record says whether it is a member. */
static bool
needs_route(const struct sentinel *s, const struct transport_member *w)
{
    return (w->is_caller && !consensus_is_fresh(s)) || etcd_members_need_route(s, w->id);
}

static void
drop(struct sentinel *s, struct transport_member **place)
{
    struct transport_member *w = *place;
    struct sockaddr_un a;
    if (transport_of(s)->relays)
        relays_forget(transport_of(s)->relays, w->id);
    name_socket(transport_of(s), w->id, RELAY_CLIENT, &a);
    http_route(etcd_of(s)->http, "", a.sun_path, "");
    *place = w->next;
    free(w);
}

bool
transport_is_known(const struct sentinel *s, const char *id)
{
    const struct transport_member *w = find(s, id);
    return w && !w->is_caller;
}

unsigned
transport_count_unreachable(
    const struct sentinel *s, int64_t before_ms, int64_t most_ms, unsigned *others)
{
    const struct transport *all = etcd_of(s)->transport;
    unsigned lost = 0;
    *others = 0;
    for (const struct transport_member *w = all ? all->first : NULL; w; w = w->next) {
        if (strcmp(w->id, s->id) == 0 || w->is_caller ||
            (w->failed_ms && clock_ms() - w->failed_ms > most_ms))
            continue;
        ++*others;
        lost += w->failed_ms && w->failed_ms < before_ms;
    }
    return lost;
}

void
transport_set_address(struct sentinel *s, const char *id, const char *host, int port)
{
    struct transport_member *w = find(s, id);
    if (w && host[0] && (strcmp(w->announced.host, host) != 0 || w->announced.port != port))
        endpoint_set(&w->announced, host, port, s->settings.resolve);
}

/* Collects a sentinel's possible addresses: the one that it announces in hello messages and
 * SENTINEL RELAY, the one in etcd, and the one in the cluster map. Any of them may be out of
 * date. */
static unsigned
addresses_of(const struct sentinel *s, const struct transport_member *w,
    struct endpoint places[RELAY_ADDRESSES])
{
    const struct other_sentinel *o = other_find(s, w->id);
    unsigned n = 0;
    if (w->announced.host[0])
        places[n++] = w->announced;
    if (o && o->at.host[0] && (n == 0 || !endpoint_is_same(&o->at, &places[0])))
        places[n++] = o->at;
    n += s->hooks && s->hooks->find(s, w->id, &places[n]);
    return n;
}

unsigned
transport_addresses(const struct sentinel *s, struct endpoint places[], unsigned most)
{
    const struct transport *all = etcd_of(s)->transport;
    unsigned n = 0;
    for (const struct transport_member *w = all ? all->first : NULL;
         w && n + RELAY_ADDRESSES <= most; w = w->next)
        if (strcmp(w->id, s->id) != 0)
            n += addresses_of(s, w, places + n);
    return n;
}

/* Advice for the administrator; "": the error needs none. */
static const char *
remedy(const char *why)
{
    static const char *const refusals[] = {"NOAUTH", "WRONGPASS", "NOPERM", "DENIED"};
    for (unsigned i = 0; i < sizeof refusals / sizeof *refusals; i++)
        if (strstr(why, refusals[i]))
            return "; set `sentinel sentinel-user` and `sentinel sentinel-pass` to a user who may "
                   "run SENTINEL ENGINE there";
    return "";
}

/* Logs when a sentinel becomes unreachable or returns, and meanwhile resolves its name again. */
static void
check_reachable(struct sentinel *s, struct transport_member *w, const struct endpoint *at)
{
    char why[WIRE_WHY];
    bool fails = relays_failed(transport_of(s)->relays, w->id, why) > 0;
    w->failed_ms = !fails ? 0 : w->failed_ms ? w->failed_ms : clock_ms();
    if (fails && s->settings.resolve && clock_ms() - w->renewed_ms > RENEW_MS) {
        w->renewed_ms = clock_ms();
        endpoint_renew(&w->announced);
    }
    bool troubled = fails && clock_ms() - w->failed_ms > WARN_AFTER_MS;
    if (troubled && !w->troubled)
        log_warning("cannot reach etcd on sentinel %s (%s, port %d): %s%s", w->id, at->host,
            at->port, why, remedy(why));
    else if (!fails && w->troubled)
        log_notice("reconnected to etcd on sentinel %s", w->id);
    w->troubled = troubled;
}

/* Without the relay of such a sentinel etcd may lose its majority. */
bool
transport_knows_address(const struct sentinel *s, const char *ip)
{
    for (const struct other_sentinel *o = s->others; o; o = o->next)
        if (strcmp(o->at.ip, ip) == 0)
            return true;
    const struct transport *all = s->etcd ? s->etcd->transport : NULL;
    for (const struct transport_member *w = all ? all->first : NULL; w; w = w->next)
        if (strcmp(w->announced.ip, ip) == 0)
            return true;
    return false;
}

static bool
open_relays(struct sentinel *s)
{
    struct transport *all = transport_of(s);
    const struct etcd_cluster *e = etcd_of(s);
    if (all->relays || !open_dir(s) || (all->tried_ms && clock_ms() - all->tried_ms < RENEW_MS))
        return all->relays != NULL;
    all->tried_ms = clock_ms();
    all->etcd = certs_context(e->authority, e->cert, e->key);
    if (!all->etcd && etcd_cluster_sign_cert(s)) /* power was lost while they were written */
        all->etcd = certs_context(e->authority, e->cert, e->key);
    if (!all->etcd)
        return false;
    struct relay_self self = {.etcd_tls = all->etcd};
    snprintf(self.id, sizeof self.id, "%s", s->id);
    all->relays = relays_open(&self);
    return true;
}

void
transport_turn(struct sentinel *s)
{
    struct transport *all = transport_of(s);
    const struct settings *x = &s->settings;
    struct endpoint places[RELAY_ADDRESSES] = {0}, own = {0};
    if (!open_relays(s))
        return;
    hello_own_address(s, own.host, &own.port);
    relays_configure(all->relays, &own, tls_sentinels(s),
        x->sentinel_pass ? x->sentinel_user : NULL, protected_mode_own_password(s), x->source);
    for (struct transport_member **place = &all->first, *w; (w = *place);) {
        if (!needs_route(s, w)) {
            drop(s, place);
            continue;
        }
        place = &w->next;
        if (strcmp(w->id, s->id) == 0) {
            if (w->port != etcd_of(s)->process.port.port)
                route(s, w);
            w->port = etcd_of(s)->process.port.port;
            continue;
        }
        listen_for(s, w);
        relays_set_addresses(all->relays, w->id, places, addresses_of(s, w, places));
        check_reachable(s, w, &places[0]);
    }
}

void
transport_close(struct sentinel *s)
{
    struct transport *all = transport_of(s);
    while (all->first)
        drop(s, &all->first);
    if (all->relays)
        relays_close(all->relays);
    SSL_CTX_free(all->etcd);
    if (all->dir >= 0)
        close(all->dir);
    free(all);
    etcd_of(s)->transport = NULL;
}

/* ---- addresses for other sentinels, and for the next start ----------------------------------- */

void
transport_encode(const struct sentinel *s, struct buf *to)
{
    const struct transport *all = etcd_of(s)->transport;
    for (const struct transport_member *w = all ? all->first : NULL; w; w = w->next) {
        struct endpoint places[RELAY_ADDRESSES];
        char host[ENDPOINT_HOST];
        int port;
        if (!w->url[0]) /* it is about to become a member */
            continue;
        if (strcmp(w->id, s->id) == 0) {
            if (hello_own_address(s, host, &port))
                buf_printf(to, "%s %s %s %d ", w->id, w->url, host, port);
        } else if (addresses_of(s, w, places) > 0) {
            buf_printf(to, "%s %s %s %d ", w->id, w->url, places[0].host, places[0].port);
        }
    }
    buf_append(to, "", 1);
}

void
transport_decode(struct sentinel *s, const char *text)
{
    char id[SENTINEL_ID + 1], url[URL_MAX], host[ENDPOINT_HOST];
    int port, n;
    for (; sscanf(text, "%40s %319s %253s %d %n", id, url, host, &port, &n) == 4; text += n) {
        if (!is_sentinel_id(id))
            continue;
        transport_add(s, id, url);
        transport_set_address(s, id, host, port);
    }
}

/* ---- SENTINEL RELAY -------------------------------------------------------------------------- */

/* A client that has sent SENTINEL RELAY to reach the local etcd. */
struct relay_client {
    struct wire process;
    bool secure;         /* the relay starts TLS with etcd's certificates */
    struct relay *relay; /* NULL: not yet, or it has ended; the relays' lock guards it */
};

/* NULL: the relays have stopped, and all their connections are closed. */
static struct relays *
relays_of(const struct sentinel *s)
{
    return s->etcd && s->etcd->transport ? s->etcd->transport->relays : NULL;
}

static bool
has_ended(struct client *c)
{
    const struct relay_client *g = c->leaves_to;
    struct relays *all = relays_of(c->sentinel);
    return !all || !relays_have(all, &g->relay);
}

static void
drop_relay_client(struct client *c)
{
    struct relay_client *g = c->leaves_to;
    struct relays *all = relays_of(c->sentinel);
    if (all)
        relays_end(all, &g->relay);
    wire_close(&g->process);
    free(g);
}

static void
start_relay(struct client *c)
{
    struct relay_client *g = c->leaves_to;
    c->awaits = has_ended;
    relays_join(relays_of(c->sentinel), &c->wire, &g->process, g->secure, &g->relay);
}

/* Connects to the local etcd. RELAY_CLIENT falls back to its TCP port if the socket is missing. */
static bool
connect_local(struct sentinel *s, enum relay_kind kind, struct wire *w)
{
    const struct transport *all = transport_of(s);
    const struct endpoint *port = &etcd_of(s)->process.port;
    struct sockaddr_un a;
    name_socket(all, s->id, kind, &a);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd >= 0 && connect(fd, (struct sockaddr *)&a, sizeof a) == 0) {
        wire_accept(w, s->loop, fd, NULL);
        return true;
    }
    int error = errno;
    if (fd >= 0)
        close(fd);
    errno = error;
    if (kind != RELAY_CLIENT || error != ENOENT || !port->host[0])
        return false;
    wire_connect(w, s->loop, port, "", all->etcd);
    return true;
}

/* A user who may not fetch the authority's key must show a certificate that was signed with it. */
static bool
may_relay(const struct client *c, bool secure)
{
    return secure || user_may_run(c->user, command_find("sentinel", "engine"), NULL);
}

void
cmd_relay(struct client *c, const struct request *q)
{
    struct sentinel *s = c->sentinel;
    enum relay_kind kind = strcasecmp(q->argv[3], relay_kind_names[RELAY_PEER]) != 0;
    bool secure = strcasecmp(q->argv[7], "TLS") == 0;
    if (strcasecmp(q->argv[3], relay_kind_names[kind]) != 0 ||
        (!secure && strcasecmp(q->argv[7], "PLAIN") != 0)) {
        resp_out_error(
            &c->out, "ERR Usage: SENTINEL RELAY id PEER|CLIENT own-id own-host own-port TLS|PLAIN");
        return;
    }
    if (secure && c->wire.tls) {
        resp_out_error(&c->out, "ERR This connection is already encrypted: use PLAIN");
        return;
    }
    if (strcmp(q->argv[2], s->id) != 0) { /* this address was another sentinel's */
        resp_out_errorf(&c->out, "ERR Wrong sentinel ID: this is sentinel %s", s->id);
        return;
    }
    if (!may_relay(c, secure)) {
        resp_out_error(
            &c->out, "NOPERM this user has no permissions to access etcd (needs +sentinel|engine)");
        return;
    }
    if (kind == RELAY_PEER)
        add_caller(s, q->argv[4]);
    transport_set_address(s, q->argv[4], q->argv[5], atoi(q->argv[6]));
    struct relay_client *g = need(sizeof *g);
    if (transport_of(s)->relays && connect_local(s, kind, &g->process)) {
        g->secure = secure;
        c->leaves_to = g;
        c->leave = start_relay;
        c->drop = drop_relay_client;
        resp_out_ok(&c->out);
        return;
    }
    free(g);
    resp_out_error(&c->out, "ERR This sentinel's etcd is not running");
}
