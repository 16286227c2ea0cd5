/* slots_net.c - the simulated network between agents, servers and redis-cli; it stands in for
 * sentinel/peer.c (see slots.h).
 *
 * As with TCP, a message waits until its link works or the connection ends, and the messages of one
 * connection keep their order.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sentinel/need.h"
#include "sentinel/sentinel.h"
#include "tests/play/slots.h"

#define RETRY (50 * MS) /* the interval of TCP retransmissions */
#define WORDS 128

struct peer {
    int from, to;                /* machines */
    bool agent;                  /* `to` is an agent, not a server */
    unsigned from_life, to_life; /* processes */
    struct peer_callbacks callbacks;
    bool closed;
    unsigned waits, busy;    /* pending replies; events that refer to this peer */
    int64_t asked, answered; /* when the last message of each direction arrives */
};

static bool
is_open(const struct peer *p)
{
    return !p->closed &&
        (p->from == TOOL || (agent_runs(p->from) && agent_life(p->from) == p->from_life));
}

static void
drop(struct question *q)
{
    struct peer *p = q->peer;
    if (--p->busy == 0 && p->closed)
        free(p);
    for (int i = 0; i < q->argc; i++)
        free(q->argv[i]);
    free(q->argv);
    buf_destroy(&q->reply);
    free(q);
}

static int64_t
later(const struct peer *p, int64_t *last)
{
    bool late = p->from != p->to && play_between(0, 500) == 0; /* a packet was lost */
    int64_t most = late ? 2000 * MS : 2 * MS;
    *last = (*last > play_now ? *last : play_now) + play_between(MS / 10, most);
    return *last;
}

/* ---- replies --------------------------------------------------------------------------------- */

static void
deliver(void *arg)
{
    struct question *q = arg;
    struct peer *p = q->peer;
    struct resp_value *value;
    if (play_defers(p->from, deliver, q))
        return;
    if (is_open(p) && !server_reaches(p->to, p->from)) {
        play_at(play_now + RETRY, deliver, q);
        return;
    }
    play_actor = p->from;
    if (is_open(p)) {
        struct resp_reader *reader = needed(resp_reader_create());
        p->waits--;
        if (resp_read(reader, &q->reply, &value) != RESP_READ_VALUE)
            abort();
        if (q->answer)
            q->answer(q->arg, value);
        resp_value_destroy(value);
        resp_reader_destroy(reader);
    }
    drop(q);
}

void
question_answer(struct question *q)
{
    play_at(later(q->peer, &q->peer->answered), deliver, q);
}

static void
refuse(void *arg)
{
    struct question *q = arg;
    struct peer *p = q->peer;
    if (play_defers(p->from, refuse, q))
        return;
    play_actor = p->from;
    if (is_open(p))
        p->callbacks.lost(p->callbacks.arg, "Connection refused");
    drop(q);
}

void
question_fail(struct question *q)
{
    play_at(play_now + MS, refuse, q);
}

bool
question_waits(const struct question *q)
{
    return is_open(q->peer);
}

unsigned
question_life(const struct question *q)
{
    return q->peer->from_life;
}

/* ---- requests -------------------------------------------------------------------------------- */

static void
arrive(void *arg)
{
    struct question *q = arg;
    struct peer *p = q->peer;
    unsigned life = p->agent ? agent_life(p->to) : servers[p->to].life;
    bool runs = p->agent ? agent_runs(p->to) : !servers[p->to].dead;
    if (p->agent && play_defers(p->to, arrive, q))
        return;
    if (!is_open(p))
        drop(q);
    else if (!server_reaches(p->from, p->to) && !odds(10))
        play_at(play_now + RETRY, arrive, q);
    else if (!server_reaches(p->from, p->to) || !runs || life != p->to_life)
        question_fail(q);
    else if (p->agent)
        agent_run_command(p->to, q);
    else
        server_run_command(p->to, q);
}

static struct peer *
open_from(int from, int port, const struct peer_callbacks *callbacks)
{
    struct peer *p = need(sizeof *p);
    p->agent = port >= AGENT_PORT;
    p->from = from;
    p->to = port - (p->agent ? AGENT_PORT : SERVER_PORT);
    p->from_life = from == TOOL ? 0 : agent_life(from);
    p->to_life = p->agent ? agent_life(p->to) : servers[p->to].life;
    p->callbacks = *callbacks;
    return p;
}

struct peer *
tool_peer(int server, const struct peer_callbacks *callbacks)
{
    return open_from(TOOL, SERVER_PORT + server, callbacks);
}

/* `loop` points to the simulated agent, whose first field is its number. */
struct peer *
peer_open(struct ev_loop *loop, const struct endpoint *to, const char *source, SSL_CTX *tls,
    const struct peer_callbacks *callbacks)
{
    (void)source;
    (void)tls;
    return open_from(*(const int *)(const void *)loop, to->port, callbacks);
}

void
peer_close(struct peer *p)
{
    if (!p)
        return;
    p->closed = true;
    if (p->busy == 0)
        free(p);
}

void
peer_ask_words(struct peer *p, peer_answer *answer, void *arg, unsigned n,
    const char *const words[], const size_t len[])
{
    struct question *q = need(sizeof *q);
    *q = (struct question){.peer = p, .answer = answer, .arg = arg, .argc = (int)n};
    q->argv = need((n + 1) * sizeof *q->argv);
    for (unsigned i = 0; i < n; i++) {
        q->argv[i] = need(len[i] + 1);
        memcpy(q->argv[i], words[i], len[i]);
    }
    buf_init(&q->reply);
    q->out = (struct resp_out){.buf = &q->reply, .version = 2};
    p->waits++;
    p->busy++;
    play_at(later(p, &p->asked), arrive, q);
}

void
peer_ask(struct peer *p, peer_answer *answer, void *arg, ...)
{
    const char *words[WORDS];
    size_t len[WORDS];
    unsigned n = 0;
    va_list ap;
    va_start(ap, arg);
    while (n < WORDS && (words[n] = va_arg(ap, const char *)))
        len[n] = strlen(words[n]), n++;
    va_end(ap);
    peer_ask_words(p, answer, arg, n, words, len);
}

unsigned
peer_pending(const struct peer *p)
{
    return p ? p->waits : 0;
}

/* Reports only whether the connection is open. No caller needs the address here. */
bool
peer_own_address(const struct peer *p, char ip[INET6_ADDRSTRLEN])
{
    ip[0] = '\0';
    return p && is_open(p);
}
