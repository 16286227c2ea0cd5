/* greet.c - see greet.h. */
#include "replication/replicator/greet.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "replication/replica/managed.h"
#include "replication/replicator/connect.h"
#include "replication/replicator/replicator.h"
#include "replication/replicator/peer_request.h"
#include "runtime/config/config.h"

#define ALONE_MS 3000  /* without a primary */
#define UNSEEN_MS 5000 /* sentinels ask every second */
#define EACH_MS 1000
#define HANDSHAKE_MS 5000 /* two busy machines may need this long for TLS */
#define OWN_TEXT (PARAM_TEXT_MAX + CONTROL_RUN_ID + 24)
#define WORDS 13 /* SENTINEL GREET, the ten arguments that sentinels accept, and NULL */

static bool
is_alone(const struct replicator *r)
{
    const struct upstream_sh *l = &r->sh->upstream;
    int64_t down_ms = atomic_load(&l->down_ms);
    return replica_role(r->sh).host[0] && atomic_load(&l->state) != UPSTREAM_CONNECTED &&
        down_ms != 0 && clock_ms() - down_ms > ALONE_MS;
}

/* Could the sentinels have lost track of this server's group? */
static bool
is_lost(const struct replicator *r)
{
    return votes_needs_lease(&r->engine) && !r->engine.cluster &&
        (is_alone(r) || managed_unseen_ms(&r->engine) > UNSEEN_MS);
}

/* Returns what the sentinels have stored on this server about their group. */
static struct token_memory
memory_of(struct replicator *r)
{
    config_enter(&r->engine);
    const struct token_memory m = managed_memory(managed_shared(r->engine.control));
    config_leave(&r->engine);
    return m;
}

/* Writes "10.0.0.4/6379/RUN-ID", with the address that this server would announce as a replica.
 * "": the address is not known, or is IPv6. */
static void
write_own(struct replicator *r, char text[OWN_TEXT])
{
    struct sockaddr_in at = {0};
    char ip[PARAM_TEXT_MAX];
    char *own = r->greet.own;
    config_read_text(&r->engine, PARAM_REPLICA_ANNOUNCE_IP, ip);
    text[0] = '\0';
    if (getsockname(r->greet.link.fd, (struct sockaddr *)&at, &(socklen_t){sizeof at}) != 0 ||
        at.sin_family != AF_INET || !inet_ntop(AF_INET, &at.sin_addr, own, sizeof r->greet.own))
        own[0] = '\0';
    if (!ip[0])
        snprintf(ip, sizeof ip, "%s", own);
    if (ip[0] && !strchr(ip, ':'))
        snprintf(text, OWN_TEXT, "%s/%ld/%s", ip, (long)peer_request_own_port(&r->engine),
            r->engine.control->run_id);
}

static void
write_greeting(struct replicator *r, struct token_memory *m)
{
    char own[OWN_TEXT], id[24], *rest = NULL;
    const char *words[WORDS] = {"SENTINEL", "GREET"};
    unsigned n = 2;
    write_own(r, own);
    if (own[0])
        words[n++] = own;
    snprintf(id, sizeof id, "id=%016lx", (unsigned long)r->members.list.id);
    if (r->members.list.id != 0)
        words[n++] = id;
    if (m->known_as[0])
        words[n++] = m->known_as;
    for (char *x = strtok_r(m->members, " ", &rest); x && n < WORDS - 1;
         x = strtok_r(NULL, " ", &rest))
        words[n++] = x;
    peer_request_auth(&r->engine, &r->greet.link.out);
    peer_request_add(&r->greet.link.out, words);
}

/* Tries each sentinel at its address, and then at its port on this machine. If all machines have
 * moved, only the local sentinel can be found. */
static struct replica_role
next_sentinel(const struct greet *g, const struct replica_role sentinel[], unsigned n)
{
    struct replica_role to = sentinel[g->next / 2 % n];
    if (g->next % 2 && g->own[0])
        snprintf(to.host, sizeof to.host, "%s", g->own);
    return to;
}

static void
begin_greeting(struct replicator *r)
{
    struct greet *g = &r->greet;
    struct token_memory m = memory_of(r);
    struct replica_role sentinel[VOTES_MEMBERS];
    /* a file of 0.4.0 has only the addresses of etcd */
    unsigned n = votes_split(m.sentinels[0] ? m.sentinels : m.etcd_at, sentinel);
    g->began_ms = clock_ms();
    if (n == 0 || !m.members[0])
        return;
    g->link.to = next_sentinel(g, sentinel, n);
    enum connect_begun begun = connect_begin(&g->link);
    if (begun != CONNECT_LATER)
        g->next++;
    if (begun != CONNECT_BEGINS)
        return;
    g->up = g->heard = false;
    write_greeting(r, &m);
}

/* False: the connection has ended. The reply does not matter, but closing with unread input would
 * cut off the request. */
static bool
handle_io(struct replicator *r, int events)
{
    struct greet *g = &r->greet;
    char answer[512];
    ssize_t n = 1;
    if (!g->up &&
        (!connect_is_up(&g->link) ||
            (config_yes(&r->engine, PARAM_TLS_REPLICATION) && !connect_secure(&g->link))))
        return false;
    g->up = true;
    if (events & EV_READ)
        n = recv(g->link.fd, answer, sizeof answer, 0);
    g->heard |= n > 0 && (events & EV_READ);
    return n > 0 && fd_send(g->link.fd, &g->link.out);
}

static void
on_event(struct ev_loop *loop, ev_io *io, int events)
{
    struct connection *c = &((struct replicator *)io->data)->greet.link;
    (void)loop;
    if (handle_io(io->data, events))
        connect_wait(c, EV_READ | (buf_pending(&c->out) > 0 ? EV_WRITE : 0));
    else
        connect_end(c);
}

void
greet_open(struct replicator *r)
{
    connect_open(&r->greet.link, r, on_event, r);
}

void
greet_turn(struct replicator *r)
{
    struct greet *g = &r->greet;
    int64_t lasts_ms = clock_ms() - g->began_ms;
    if (g->link.fd >= 0 && lasts_ms >= (g->link.tls && !g->heard ? HANDSHAKE_MS : EACH_MS))
        connect_end(&g->link);
    else if (g->link.fd < 0 && is_lost(r) && lasts_ms >= EACH_MS)
        begin_greeting(r);
}
