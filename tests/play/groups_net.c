/* groups_net.c - the simulated network of sentinels and data servers; it stands in for
 * sentinel/peer.c (see groups.h).
 *
 * As with TCP, a message waits while its link is broken, and the messages of one connection keep
 * their order. A dead server's machine refuses the connection.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sentinel/etcd/etcd_discovery.h"
#include "sentinel/groups/failover.h"
#include "sentinel/groups/keepalive.h"
#include "sentinel/need.h"
#include "sentinel/peer.h"
#include "tests/play/etcd.h"
#include "tests/play/groups.h"

#define PEERS_MAX 4096u
#define WORDS_MAX 12
#define TEXT 4096
#define RETRY (50 * MS) /* the interval of TCP retransmissions */
#define GONE UINT32_MAX /* as `process`: no server has this address any more */

struct peer {
    int from, to;     /* nodes */
    unsigned process; /* of the node `to` */
    struct peer_callbacks callbacks;
    bool closed, listens;
    bool accepted, admitted; /* by the server's machine; as a client */
    unsigned waits, busy;    /* pending replies; events that refer to this peer */
    int64_t asked, answered; /* when the last message of each direction arrives */
};

struct message {
    struct peer *peer;
    peer_answer *answer;
    void *arg;
    int argc;
    char *argv[WORDS_MAX];
    bool is_pushed; /* a Pub/Sub message, not a reply */
    int type;
    char text[TEXT];
};

bool old_addresses_are_silent;
static struct peer *peers[PEERS_MAX];
static bool is_cut[NODES][NODES], is_blocked[NODES][NODES];

void
network_begin(void)
{
    memset(peers, 0, sizeof peers);
    play_heal();
}

void
play_heal(void)
{
    memset(is_cut, 0, sizeof is_cut);
    memset(is_blocked, 0, sizeof is_blocked);
}

void
play_break(int from, int to, enum link_fault fault)
{
    (fault == LINK_DROPS ? is_cut : is_blocked)[from][to] = true;
}

bool
play_reaches(int from, int to)
{
    return !is_cut[from][to] && !is_cut[to][from] && !is_blocked[from][to];
}

void
play_cut(int a, int b, bool cut)
{
    is_cut[a][b] = is_cut[b][a] = cut;
}

void
play_isolate(int node, bool cut)
{
    for (int i = 0; i < NODES; i++)
        if (i != node)
            play_cut(i, node, cut);
}

static void
release(struct peer *p)
{
    if (p->closed && !p->busy)
        free(p);
}

static void
drop(struct message *m)
{
    m->peer->busy--;
    release(m->peer);
    for (int i = 0; i < m->argc; i++)
        free(m->argv[i]);
    free(m);
}

static int64_t
later(int64_t *last)
{
    *last = (*last > play_now ? *last : play_now) + play_between(MS / 10, 2 * MS);
    return *last;
}

/* ---- replies --------------------------------------------------------------------------------- */

static void
run_callback(const struct message *m)
{
    struct resp_value text = {
        .type = (enum resp_type)m->type, .text = (char *)m->text, .len = strlen(m->text)};
    if (!m->is_pushed) {
        m->answer(m->arg, &text);
        return;
    }
    struct resp_value word = {.type = RESP_BULK, .text = (char[]){"message"}, .len = 7};
    struct resp_value child[3] = {word, word, text};
    m->answer(m->arg, &(struct resp_value){.type = RESP_ARRAY, .child = child, .count = 3});
}

static void
answer(void *arg)
{
    struct message *m = arg;
    struct peer *p = m->peer;
    if (!p->closed && is_cut[p->to][p->from]) {
        play_at(play_now + RETRY, answer, m);
        return;
    }
    play_actor = p->from;
    if (!p->closed) {
        p->waits -= !m->is_pushed;
        if (m->answer)
            run_callback(m);
        play_settle(p->from);
    }
    drop(m);
}

void
play_publish(int server, const char *text)
{
    for (unsigned i = 0; i < PEERS_MAX; i++) {
        struct peer *p = peers[i];
        if (!p || !p->listens || p->to != SERVER(server))
            continue;
        struct message *m = need(sizeof *m);
        *m = (struct message){.peer = p,
            .answer = p->callbacks.told,
            .arg = p->callbacks.arg,
            .is_pushed = true,
            .type = RESP_BULK};
        snprintf(m->text, sizeof m->text, "%s", text);
        p->busy++;
        play_at(later(&p->answered), answer, m);
    }
}

/* ---- requests -------------------------------------------------------------------------------- */

/* Removes text that an old sentinel would not read, or a redis-server would not send: n bytes
 * starting with `from`, or all the rest if n is 0. */
static void
leave_out(char *text, const char *from, size_t n)
{
    char *begin = strstr(text, from);
    if (begin)
        memmove(
            begin, begin + (n ? n : strlen(begin)), strlen(begin + (n ? n : strlen(begin))) + 1);
}

static int
run_command(int i, struct message *m)
{
    static const char version[] = "kvstash_version:1\r\n";
    if (servers[i].redis && strcmp(m->argv[0], "KVSTASH") == 0) {
        snprintf(m->text, TEXT, "ERR unknown command 'KVSTASH'");
        return RESP_ERROR;
    }
    int type = server_run_command(i, m->argc, m->argv, m->text);
    if (servers[i].redis)
        leave_out(m->text, version, sizeof version - 1);
    if (servers[i].hides_members)
        leave_out(m->text, "members:", 0);
    return type;
}

static void
refuse(void *arg)
{
    struct message *m = arg;
    struct peer *p = m->peer;
    play_actor = p->from;
    if (!p->closed)
        p->callbacks.lost(
            p->callbacks.arg, p->accepted ? "Connection reset" : "Connection refused");
    drop(m);
}

void
play_reset_connections(int server)
{
    for (unsigned i = 0; i < PEERS_MAX; i++) {
        struct peer *p = peers[i];
        if (!p || p->to != SERVER(server))
            continue;
        play_actor = p->from;
        p->callbacks.lost(p->callbacks.arg, "Connection reset");
    }
}

static void
arrive(void *arg)
{
    struct message *m = arg;
    struct peer *p = m->peer;
    int i = p->to - SENTINELS;
    if (p->closed) {
        drop(m);
    } else if (is_cut[p->from][p->to] || is_blocked[p->from][p->to] || servers[i].stopped ||
        (p->process == GONE && old_addresses_are_silent)) {
        play_at(play_now + RETRY, arrive, m);
    } else if (servers[i].dead || servers[i].process != p->process) {
        play_at(play_now + MS, refuse, m);
    } else if (servers[i].full && !p->admitted) {
        p->accepted = true;
        play_at(play_now + MS, refuse, m);
    } else {
        p->accepted = p->admitted = true;
        if (strcmp(m->argv[0], "SUBSCRIBE") == 0)
            p->listens = true;
        play_actor = p->from;
        m->type = run_command(i, m);
        play_at(later(&p->answered), answer, m);
    }
}

/* Sentinels send each other only SENTINEL KEEPALIVE. */
static void
arrive_at_sentinel(void *arg)
{
    struct message *m = arg;
    struct peer *p = m->peer;
    struct sentinel *s = &sentinels[p->to];
    if (p->closed) {
        drop(m);
    } else if (is_cut[p->from][p->to] || is_blocked[p->from][p->to]) {
        play_at(play_now + RETRY, arrive_at_sentinel, m);
    } else if (!sentinel_runs[p->to] || sentinel_process[p->to] != p->process) {
        play_at(play_now + MS, refuse, m);
    } else {
        play_actor = p->to;
        m->type = keepalive_take(s, m->argv[2], m->argv[3]) ? RESP_BULK : RESP_NULL;
        memcpy(m->text, s->id, sizeof s->id);
        play_at(later(&p->answered), answer, m);
    }
}

static struct peer *
add_peer(const struct sentinel *from, const struct peer_callbacks *callbacks)
{
    unsigned i = 0;
    while (i < PEERS_MAX && peers[i])
        i++;
    if (i == PEERS_MAX)
        abort(); /* the code under test leaks connections */
    struct peer *p = peers[i] = need(sizeof *p);
    p->from = (int)(from - sentinels);
    p->callbacks = *callbacks;
    return p;
}

struct peer *
etcd_discovery_connect(
    struct sentinel *s, const struct endpoint *at, const struct peer_callbacks *callbacks)
{
    struct peer *p = add_peer(s, callbacks);
    p->to = atoi(strrchr(at->ip, '.') + 1) - 1; /* see peer_own_address */
    p->process = sentinel_process[p->to];
    return p;
}

struct peer *
peer_open(struct ev_loop *loop, const struct endpoint *to, const char *source, SSL_CTX *tls,
    const struct peer_callbacks *callbacks)
{
    (void)source;
    (void)tls;
    struct peer *p = add_peer((const void *)loop, callbacks); /* groups_world.c */
    p->to = SERVER((to->port - SERVER_PORT) % SERVERS);
    int server = server_at(to->port);
    bool is_there = server >= 0 && strcmp(to->ip, server_ip(server)) == 0;
    p->process = is_there ? servers[server].process : GONE;
    return p;
}

void
peer_close(struct peer *p)
{
    if (!p)
        return;
    p->closed = true;
    for (unsigned i = 0; i < PEERS_MAX; i++)
        if (peers[i] == p)
            peers[i] = NULL;
    release(p);
}

void
peer_ask(struct peer *p, peer_answer *answers, void *arg, ...)
{
    struct message *m = need(sizeof *m);
    const char *word;
    va_list ap;
    m->peer = p;
    m->answer = answers;
    m->arg = arg;
    va_start(ap, arg);
    while (m->argc < WORDS_MAX && (word = va_arg(ap, const char *)))
        m->argv[m->argc++] = need_copy(word);
    va_end(ap);
    p->waits++;
    p->busy++;
    play_at(later(&p->asked), p->to < SENTINELS ? arrive_at_sentinel : arrive, m);
}

unsigned
peer_pending(const struct peer *p)
{
    return p ? p->waits : 0;
}

bool
peer_was_accepted(const struct peer *p)
{
    return p->accepted;
}

bool
peer_own_address(const struct peer *p, char ip[INET6_ADDRSTRLEN])
{
    if (p)
        snprintf(ip, INET6_ADDRSTRLEN, "10.0.1.%d", p->from + 1);
    return p != NULL;
}
