/* peer.c - see peer.h. */
#include "sentinel/peer.h"

#include <netdb.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "lib/base/log/log.h"
#include "sentinel/need.h"

#define LOGIN_MS 100 /* the minimum interval between attempts */
#define DENIALS 64u
#define DENIAL_MS 600000 /* from one log line to the next about the same denial */

struct waiting {
    peer_answer *answer;
    void *arg;
};

struct peer {
    struct wire wire; /* must be first: callbacks cast it to the peer */
    struct resp_reader *reader;
    char name[ENDPOINT_TEXT];
    struct waiting *waiting; /* those from first to end still wait */
    unsigned first, end, room;
    struct peer_callbacks callbacks;
    bool *closed; /* set while reply callbacks run */
    peer_login *log_in;
    void *login_arg;
    int64_t login_ms; /* when that was last called */
};

void
peer_keep_login(struct peer *p, peer_login *log_in, void *arg)
{
    p->log_in = log_in;
    p->login_arg = arg;
}

static bool
is_denial(const struct resp_value *reply)
{
    return reply->type == RESP_ERROR &&
        (strncmp(reply->text, "NOAUTH", 6) == 0 || strncmp(reply->text, "NOPERM", 6) == 0);
}

/* The memory outlives connections, because callers reconnect and repeat their commands. */
static void
log_denial(const struct peer *p, const char *error)
{
    static struct denial {
        uint64_t crc;
        int64_t until_ms;
    } logged[DENIALS];
    const uint64_t crc = crc64(crc64(0, p->name, strlen(p->name)), error, strlen(error));
    const int64_t now = clock_ms();
    struct denial *unused = NULL;
    for (struct denial *d = logged; d < logged + DENIALS; d++) {
        if (d->until_ms <= now)
            unused = d;
        else if (d->crc == crc)
            return;
    }
    if (!unused)
        return;
    *unused = (struct denial){crc, now + DENIAL_MS};
    log_warning(
        "%s refuses this sentinel: %.200s; check that both have the same passwords, and the "
        "rights of the sentinel's user there (ACL LOG)",
        p->name, error);
}

static void
take_denial(struct peer *p, const char *error)
{
    log_denial(p, error);
    if (!p->log_in || clock_ms() - p->login_ms < LOGIN_MS)
        return;
    p->login_ms = clock_ms();
    p->log_in(p->login_arg, p);
}

static void
dispatch_reply(struct peer *p, const struct resp_value *reply)
{
    struct waiting w = {p->callbacks.told, p->callbacks.arg};
    if (p->first < p->end)
        w = p->waiting[p->first++];
    if (p->first == p->end)
        p->first = p->end = 0;
    if (is_denial(reply))
        take_denial(p, reply->text);
    if (w.answer)
        w.answer(w.arg, reply);
}

static void
read_answers(struct wire *wire)
{
    struct peer *p = (struct peer *)wire;
    struct resp_value *reply;
    enum resp_read_result result;
    bool closed = false;
    p->closed = &closed;
    while ((result = resp_read(p->reader, &p->wire.in, &reply)) == RESP_READ_VALUE) {
        dispatch_reply(p, reply);
        resp_value_destroy(reply);
        if (closed)
            return;
    }
    p->closed = NULL;
    if (result != RESP_READ_MORE)
        p->callbacks.lost(p->callbacks.arg, "the other side does not speak the Redis protocol");
}

static void
peer_on_lost(struct wire *wire)
{
    struct peer *p = (struct peer *)wire;
    char why[sizeof p->wire.why]; /* the callback may read it after closing the peer */
    memcpy(why, p->wire.why, sizeof why);
    p->callbacks.lost(p->callbacks.arg, why);
}

struct peer *
peer_open(struct ev_loop *loop, const struct endpoint *to, const char *source, SSL_CTX *tls,
    const struct peer_callbacks *callbacks)
{
    struct peer *p = need(sizeof *p);
    p->callbacks = *callbacks;
    endpoint_text(to, true, p->name);
    p->reader = needed(resp_reader_create());
    p->wire.read = read_answers;
    p->wire.lost = peer_on_lost;
    wire_connect(&p->wire, loop, to, source, tls);
    return p;
}

void
peer_close(struct peer *p)
{
    if (!p)
        return;
    if (p->closed)
        *p->closed = true;
    wire_close(&p->wire);
    resp_reader_destroy(p->reader);
    free(p->waiting);
    free(p);
}

static void
expect(struct peer *p, peer_answer *answer, void *arg)
{
    if (p->end == p->room && p->first > 0) {
        memmove(p->waiting, p->waiting + p->first, (p->end - p->first) * sizeof *p->waiting);
        p->end -= p->first;
        p->first = 0;
    }
    if (p->end == p->room) {
        p->room = p->room ? 2 * p->room : 16;
        p->waiting = need_more(p->waiting, p->room * sizeof *p->waiting);
    }
    p->waiting[p->end++] = (struct waiting){answer, arg};
}

void
peer_ask(struct peer *p, peer_answer *answer, void *arg, ...)
{
    va_list ap;
    const char *word;
    int words = 0;
    va_start(ap, arg);
    while (va_arg(ap, const char *))
        words++;
    va_end(ap);
    buf_printf(&p->wire.out, "*%d\r\n", words);
    va_start(ap, arg);
    while ((word = va_arg(ap, const char *)))
        buf_printf(&p->wire.out, "$%zu\r\n%s\r\n", strlen(word), word);
    va_end(ap);
    expect(p, answer, arg);
    wire_flush(&p->wire);
}

void
peer_ask_words(struct peer *p, peer_answer *answer, void *arg, unsigned n,
    const char *const words[], const size_t len[])
{
    buf_printf(&p->wire.out, "*%u\r\n", n);
    for (unsigned i = 0; i < n; i++) {
        buf_printf(&p->wire.out, "$%zu\r\n", len[i]);
        buf_append(&p->wire.out, words[i], len[i]);
        buf_append_str(&p->wire.out, "\r\n");
    }
    expect(p, answer, arg);
    wire_flush(&p->wire);
}

unsigned
peer_pending(const struct peer *p)
{
    return p ? p->end - p->first : 0;
}

bool
peer_was_accepted(const struct peer *p)
{
    return p->wire.accepted;
}

bool
peer_own_address(const struct peer *p, char ip[INET6_ADDRSTRLEN])
{
    struct sockaddr_storage a;
    socklen_t len = sizeof a;
    return p && p->wire.state == WIRE_OPEN &&
        getsockname(p->wire.io.fd, (struct sockaddr *)&a, &len) == 0 &&
        getnameinfo((struct sockaddr *)&a, len, ip, INET6_ADDRSTRLEN, NULL, 0, NI_NUMERICHOST) == 0;
}
