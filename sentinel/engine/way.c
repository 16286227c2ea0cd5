/* way.c - see way.h. It has the command SENTINEL RELAY, too. */
#include "sentinel/engine/way.h"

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
#include "sentinel/engine/certs.h"
#include "sentinel/engine/engine.h"
#include "sentinel/engine/grow.h"
#include "sentinel/engine/relay.h"
#include "sentinel/front/client.h"
#include "sentinel/front/cmd.h"
#include "sentinel/front/users.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/hello.h"
#include "sentinel/need.h"
#include "sentinel/tls.h"

#define BACKLOG 64
#define RENEW_MS 10000  /* from one look for the address of a name to the next */
#define BLAMED_MS 10000 /* a machine that restarts is back before that is told */
#define URL_MAX 320     /* as etcd.h has it */

struct way {
    struct way *next;
    char id[SENTINEL_ID + 1];
    char url[URL_MAX];
    struct endpoint told; /* by that sentinel itself; its host is "": not yet */
    int64_t renewed_ms, tried_ms;
    int64_t failed_ms; /* since when no attempt to reach it has succeeded; 0: the last one has */
    bool listens, troubled;
    int port; /* of the own etcd, when the route was told */
};

struct ways {
    struct way *first;
    struct relays *relays; /* NULL: they do not run */
    SSL_CTX *engine;
    int64_t tried_ms; /* the last attempt to start them */
    int dir;          /* the engine's folder; -1: it is not open */
    char path[32];    /* to it, in few letters: a socket's name has at most 107 */
};

static struct ways *
ways_of(struct sentinel *s)
{
    struct engine *e = engine_of(s);
    if (!e->ways) {
        e->ways = need(sizeof *e->ways);
        e->ways->dir = -1;
    }
    return e->ways;
}

static struct way *
find(const struct sentinel *s, const char *id)
{
    const struct ways *all = engine_of(s)->ways;
    struct way *w = all ? all->first : NULL;
    while (w && strcmp(w->id, id) != 0)
        w = w->next;
    return w;
}

/* ---- sockets --------------------------------------------------------------------------------- */

static bool
open_dir(struct sentinel *s)
{
    struct ways *all = ways_of(s);
    if (all->dir >= 0)
        return true;
    all->dir = open(engine_of(s)->etcd.dir, O_PATH | O_DIRECTORY | O_CLOEXEC);
    snprintf(all->path, sizeof all->path, "/proc/self/fd/%d", all->dir);
    return all->dir >= 0;
}

static void
name_socket(const struct ways *all, const char *id, enum relay_kind kind, struct sockaddr_un *a)
{
    *a = (struct sockaddr_un){.sun_family = AF_UNIX};
    snprintf(a->sun_path, sizeof a->sun_path, "%s/%s:%u", all->path, id, kind + 1);
}

static void
listen_for(struct sentinel *s, struct way *w)
{
    struct ways *all = ways_of(s);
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
        log_warning("cannot listen on the sockets %s/%s:1 and :2: %s", engine_of(s)->etcd.dir,
            w->id, strerror(errno));
    for (enum relay_kind kind = 0; kind < RELAY_KINDS; kind++) {
        if (w->listens)
            relays_listen(all->relays, fd[kind], w->id, kind);
        else if (fd[kind] >= 0)
            close(fd[kind]);
    }
}

/* ---- members --------------------------------------------------------------------------------- */

static struct way *
take(struct sentinel *s, const char *id)
{
    struct ways *all = ways_of(s);
    struct way *w = find(s, id);
    if (w)
        return w;
    w = need(sizeof *w);
    snprintf(w->id, sizeof w->id, "%s", id);
    w->next = all->first;
    all->first = w;
    return w;
}

static void
route(struct sentinel *s, const struct way *w)
{
    const struct endpoint *own = &engine_of(s)->etcd.port;
    char at[ENDPOINT_TEXT], port[URL_MAX] = "";
    struct sockaddr_un a;
    if (strcmp(w->id, s->id) == 0 && own->host[0]) {
        endpoint_text(own, false, at);
        snprintf(port, sizeof port, "https://%s", at);
    }
    name_socket(ways_of(s), w->id, RELAY_CLIENT, &a);
    http_route(engine_of(s)->http, w->url, a.sun_path, port);
}

void
way_add(struct sentinel *s, const char *id, const char *url)
{
    struct way *w = take(s, id);
    if (!open_dir(s) || strcmp(w->url, url) == 0)
        return;
    snprintf(w->url, sizeof w->url, "%s", url);
    route(s, w);
}

static void
drop(struct sentinel *s, struct way **place)
{
    struct way *w = *place;
    struct sockaddr_un a;
    if (ways_of(s)->relays)
        relays_forget(ways_of(s)->relays, w->id);
    name_socket(ways_of(s), w->id, RELAY_CLIENT, &a);
    http_route(engine_of(s)->http, "", a.sun_path, "");
    *place = w->next;
    free(w);
}

bool
way_is_known(const struct sentinel *s, const char *id)
{
    return find(s, id) != NULL;
}

unsigned
way_lost(const struct sentinel *s, int64_t before_ms, int64_t most_ms, unsigned *others)
{
    const struct ways *all = engine_of(s)->ways;
    unsigned lost = 0;
    *others = 0;
    for (const struct way *w = all ? all->first : NULL; w; w = w->next) {
        if (strcmp(w->id, s->id) == 0 || (w->failed_ms && clock_ms() - w->failed_ms > most_ms))
            continue;
        ++*others;
        lost += w->failed_ms && w->failed_ms < before_ms;
    }
    return lost;
}

void
way_heard(struct sentinel *s, const char *id, const char *host, int port)
{
    struct way *w = find(s, id);
    if (w && host[0] && (strcmp(w->told.host, host) != 0 || w->told.port != port))
        endpoint_set(&w->told, host, port, s->settings.resolve);
}

/* The sentinel tells its address itself, on the data servers and whenever it asks for a relay; the
 * engine has it, too, and a cluster's roster. Not all of these need be right at any time. */
static unsigned
places_of(const struct sentinel *s, const struct way *w, struct endpoint places[RELAY_PLACES])
{
    const struct other *o = other_find(s, w->id);
    unsigned n = 0;
    if (w->told.host[0])
        places[n++] = w->told;
    if (o && o->at.host[0] && (n == 0 || !endpoint_is_same(&o->at, &places[0])))
        places[n++] = o->at;
    n += s->hooks && s->hooks->find(s, w->id, &places[n]);
    return n;
}

unsigned
way_places(const struct sentinel *s, struct endpoint places[], unsigned most)
{
    const struct ways *all = engine_of(s)->ways;
    unsigned n = 0;
    for (const struct way *w = all ? all->first : NULL; w && n + RELAY_PLACES <= most; w = w->next)
        if (strcmp(w->id, s->id) != 0)
            n += places_of(s, w, places + n);
    return n;
}

/* What an administrator can do about it; "": the reason says enough. */
static const char *
remedy(const char *why)
{
    static const char *const refusals[] = {"NOAUTH", "WRONGPASS", "NOPERM"};
    for (unsigned i = 0; i < sizeof refusals / sizeof *refusals; i++)
        if (strstr(why, refusals[i]))
            return "; set `sentinel sentinel-user` and `sentinel sentinel-pass` to a user who may "
                   "run SENTINEL ENGINE there";
    return "";
}

/* Its sentinel is not reached: perhaps its name has another address now. */
static void
look_after(struct sentinel *s, struct way *w, const struct endpoint *at)
{
    char why[WIRE_WHY];
    bool fails = relays_failed(ways_of(s)->relays, w->id, why) > 0;
    w->failed_ms = !fails ? 0 : w->failed_ms ? w->failed_ms : clock_ms();
    if (fails && s->settings.resolve && clock_ms() - w->renewed_ms > RENEW_MS) {
        w->renewed_ms = clock_ms();
        endpoint_renew(&w->told);
    }
    bool troubled = fails && clock_ms() - w->failed_ms > BLAMED_MS;
    if (troubled && !w->troubled)
        log_warning("cannot reach etcd on sentinel %s (%s, port %d): %s%s", w->id, at->host,
            at->port, why, remedy(why));
    else if (!fails && w->troubled)
        log_notice("reconnected to etcd on sentinel %s", w->id);
    w->troubled = troubled;
}

/* Does this address belong to another sentinel? Without its relay the engine may be lost. */
static bool
expects(const struct sentinel *s, const char *ip)
{
    for (const struct other *o = s->others; o; o = o->next)
        if (strcmp(o->at.ip, ip) == 0)
            return true;
    const struct ways *all = s->engine ? s->engine->ways : NULL;
    for (const struct way *w = all ? all->first : NULL; w; w = w->next)
        if (strcmp(w->told.ip, ip) == 0)
            return true;
    return false;
}

static bool
open_relays(struct sentinel *s)
{
    struct ways *all = ways_of(s);
    const struct engine *e = engine_of(s);
    if (all->relays || !open_dir(s) || (all->tried_ms && clock_ms() - all->tried_ms < RENEW_MS))
        return all->relays != NULL;
    all->tried_ms = clock_ms();
    all->engine = certs_context(e->authority, e->cert, e->key);
    if (!all->engine && engine_certify(s)) /* power was lost while they were written */
        all->engine = certs_context(e->authority, e->cert, e->key);
    if (!all->engine)
        return false;
    struct relay_self self = {.engine = all->engine};
    snprintf(self.id, sizeof self.id, "%s", s->id);
    all->relays = relays_open(&self);
    s->clients->expects = expects;
    return true;
}

void
way_turn(struct sentinel *s)
{
    struct ways *all = ways_of(s);
    const struct settings *x = &s->settings;
    struct endpoint places[RELAY_PLACES] = {0}, own = {0};
    if (!open_relays(s))
        return;
    hello_own_address(s, own.host, &own.port);
    relays_name(all->relays, &own, tls_sentinels(s), x->sentinel_pass ? x->sentinel_user : NULL,
        x->sentinel_pass ? x->sentinel_pass : x->requirepass, x->source);
    for (struct way **place = &all->first, *w; (w = *place);) {
        if (!grow_needs(s, w->id)) {
            drop(s, place);
            continue;
        }
        place = &w->next;
        if (strcmp(w->id, s->id) == 0) {
            if (w->port != engine_of(s)->etcd.port.port)
                route(s, w);
            w->port = engine_of(s)->etcd.port.port;
            continue;
        }
        listen_for(s, w);
        relays_place(all->relays, w->id, places, places_of(s, w, places));
        look_after(s, w, &places[0]);
    }
}

void
way_close(struct sentinel *s)
{
    struct ways *all = ways_of(s);
    while (all->first)
        drop(s, &all->first);
    if (all->relays)
        relays_close(all->relays);
    SSL_CTX_free(all->engine);
    if (all->dir >= 0)
        close(all->dir);
    free(all);
    engine_of(s)->ways = NULL;
}

/* ---- for others, and for the next start ------------------------------------------------------ */

void
way_write(const struct sentinel *s, struct buf *to)
{
    const struct ways *all = engine_of(s)->ways;
    for (const struct way *w = all ? all->first : NULL; w; w = w->next) {
        struct endpoint places[RELAY_PLACES];
        char host[ENDPOINT_HOST];
        int port;
        if (!w->url[0]) /* it is about to become a member */
            continue;
        if (strcmp(w->id, s->id) == 0) {
            if (hello_own_address(s, host, &port))
                buf_printf(to, "%s %s %s %d ", w->id, w->url, host, port);
        } else if (places_of(s, w, places) > 0) {
            buf_printf(to, "%s %s %s %d ", w->id, w->url, places[0].host, places[0].port);
        }
    }
    buf_append(to, "", 1);
}

void
way_read(struct sentinel *s, const char *text)
{
    char id[SENTINEL_ID + 1], url[URL_MAX], host[ENDPOINT_HOST];
    int port, n;
    for (; sscanf(text, "%40s %319s %253s %d %n", id, url, host, &port, &n) == 4; text += n) {
        if (strlen(id) != SENTINEL_ID || strspn(id, "0123456789abcdef") != SENTINEL_ID)
            continue; /* it becomes the name of a file */
        way_add(s, id, url);
        way_heard(s, id, host, port);
    }
}

/* ---- SENTINEL RELAY -------------------------------------------------------------------------- */

/* A client that asked for the own etcd. */
struct guest {
    struct wire etcd;
    bool secure;         /* what is etcd's is encrypted with the engine's certificates */
    struct relay *relay; /* NULL: not yet, or it has ended; the relays' lock guards it */
};

/* NULL: they have ended, and with them all connections. */
static struct relays *
relays_of(const struct sentinel *s)
{
    return s->engine && s->engine->ways ? s->engine->ways->relays : NULL;
}

static bool
has_ended(struct client *c)
{
    const struct guest *g = c->leaves_to;
    struct relays *all = relays_of(c->sentinel);
    return !all || !relays_have(all, &g->relay);
}

static void
drop_guest(struct client *c)
{
    struct guest *g = c->leaves_to;
    struct relays *all = relays_of(c->sentinel);
    if (all)
        relays_end(all, &g->relay);
    wire_close(&g->etcd);
    free(g);
}

static void
leave(struct client *c)
{
    struct guest *g = c->leaves_to;
    c->awaits = has_ended;
    relays_join(relays_of(c->sentinel), &c->wire, &g->etcd, g->secure, &g->relay);
}

/* Connects to the own etcd; sentinels may reach it over its port, too. */
static bool
reach_own(struct sentinel *s, enum relay_kind kind, struct wire *w)
{
    const struct ways *all = ways_of(s);
    const struct endpoint *port = &engine_of(s)->etcd.port;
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
    wire_connect(w, s->loop, port, "", all->engine);
    return true;
}

/* A user who may not have the engine's key has to show a certificate that was signed with it. */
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
    if (strcmp(q->argv[2], s->id) != 0) { /* it has got another one's address */
        resp_out_errorf(&c->out, "ERR Wrong sentinel ID: this is sentinel %s", s->id);
        return;
    }
    if (!may_relay(c, secure)) {
        resp_out_error(
            &c->out, "NOPERM this user has no permissions to access etcd (needs +sentinel|engine)");
        return;
    }
    way_heard(s, q->argv[4], q->argv[5], atoi(q->argv[6]));
    struct guest *g = need(sizeof *g);
    if (ways_of(s)->relays && reach_own(s, kind, &g->etcd)) {
        g->secure = secure;
        c->leaves_to = g;
        c->leave = leave;
        c->drop = drop_guest;
        resp_out_ok(&c->out);
        return;
    }
    free(g);
    resp_out_error(&c->out, "ERR This sentinel's etcd is not running");
}
