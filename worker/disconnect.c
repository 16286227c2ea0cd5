/* disconnect.c - writes the log lines about disconnected clients (see disconnect.h).
 *
 * The text has all that a person needs. Log formats with fields also get the same facts as fields.
 */
#include "worker/disconnect.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/printable.h"
#include "worker/memory.h"

#define SENT_SHOWN 64u /* bytes of its input that a line shows */
#define S 1000         /* in ms */

static const struct kind {
    enum log_level level;
    unsigned lines; /* in a period */
    int64_t period_ms;
    const char *before, *behind; /* the text around the client's description */
    const char *rest;            /* the text for the count of suppressed lines */
} kinds[DISCONNECT_KINDS] = {
    [DISCONNECT_OUTPUT] = {LOG_LEVEL_WARNING, 5, S, "Client ",
        " scheduled to be closed ASAP for overcoming of output buffer limits",
        "were closed for overcoming of output buffer limits"},
    [DISCONNECT_QUERY] = {LOG_LEVEL_WARNING, 5, S,
        "Closing client that reached max query buffer length: ", "",
        "were closed because they reached max query buffer length"},
    [DISCONNECT_MEMORY] = {LOG_LEVEL_NOTICE, 5, S, "Evicting client: ", "",
        "were closed because clients' buffers take too much memory"},
    [DISCONNECT_SHORT] = {LOG_LEVEL_WARNING, 5, S, "Client ",
        " closed: the machine has no memory for its requests or replies",
        "were closed because the machine has no memory for their requests or replies"},
    [DISCONNECT_MISSED] = {LOG_LEVEL_WARNING, 5, S, "Client ",
        " closed: out of memory for its messages, which would have been lost silently",
        "were closed because memory was short, and they would have missed messages"},
    [DISCONNECT_PROTOCOL] = {LOG_LEVEL_VERBOSE, 5, S, "Protocol error from client: ", "",
        "were closed for a protocol error"},
    [DISCONNECT_HTTP] = {LOG_LEVEL_WARNING, 1, 60 * S,
        "Possible SECURITY ATTACK detected. It looks like somebody is sending POST or Host: "
        "commands to this server, possibly from a web page in a user's browser (Cross Protocol "
        "Scripting). Connection aborted: ",
        "", "were disconnected because they sent POST or Host:"},
    [DISCONNECT_IDLE] = {LOG_LEVEL_VERBOSE, 5, S, "Closing idle client: ", "",
        "were closed because they were idle"},
    [DISCONNECT_USER] = {LOG_LEVEL_VERBOSE, 5, S, "Client ",
        " closed: its user was deleted or lost access to a subscribed channel",
        "were closed because their ACL users changed"},
    [DISCONNECT_TLS] = {LOG_LEVEL_WARNING, 1, S,
        "Error accepting a client connection: TLS failed: ", "", "failed to connect over TLS"},
    [DISCONNECT_TOO_MANY] = {LOG_LEVEL_WARNING, 1, S, "Client refused: ", "",
        "were refused because the max number of clients was reached"},
    [DISCONNECT_PROTECTED] = {LOG_LEVEL_WARNING, 1, S, "Client refused: ", "",
        "were refused because of protected mode"},
};

/* May the worker write a line of this kind now? If not, it counts the line, unless the log level
 * excludes it.
 */
static bool
may_log(struct worker *w, enum disconnect_kind kind)
{
    const struct kind *k = &kinds[kind];
    return log_wants(k->level) &&
        log_quota_take(&w->disconnects[kind], k->lines, k->period_ms, clock_wall_ms());
}

/* ---- lines about clients --------------------------------------------------------------------- */

/* Returns the client as other workers see it now. */
static struct client_view
view_of(struct conn *c)
{
    struct client_view v = {.worker = c->worker->engine.slot, .record = c->session.record};
    memory_note(c);
    clients_update(&c->worker->engine, &c->session);
    memcpy(&v.copy, (const void *)c->session.record, sizeof v.copy);
    return v;
}

static void
put_client(struct log_record *r, const struct client_view *v)
{
    log_put_said(r, "client", "%lu", (unsigned long)v->copy.id);
    log_put_said(r, "addr", "%s", v->copy.peer);
    log_put_said(r, "user", "%s", v->copy.user);
    if (v->copy.name[0])
        log_put_said(r, "name", "%s", v->copy.name);
}

/* The text that follows the client in a line, and the numbers in it. */
struct reason {
    char text[512];
    uint64_t size, limit; /* 0: there is none */
};

static void
log_view(const struct worker *w, enum disconnect_kind kind, const struct client_view *v,
    const struct reason *why)
{
    const struct kind *k = &kinds[kind];
    struct log_record r;
    struct buf client;
    buf_init(&client);
    clients_line(&w->engine, &client, v, clock_wall_ms());
    log_begin(&r, k->level, "%s%.*s%s%s", k->before, (int)buf_pending(&client),
        buf_pending(&client) ? buf_head(&client) : "", k->behind, why->text);
    buf_destroy(&client);
    put_client(&r, v);
    if (why->limit > 0) {
        log_put_said(&r, "size", "%lu", (unsigned long)why->size);
        log_put_said(&r, "limit", "%lu", (unsigned long)why->limit);
    }
    log_end(&r);
}

static void
log_disconnect(struct conn *c, enum disconnect_kind kind, const struct reason *why)
{
    struct client_view v = view_of(c);
    log_view(c->worker, kind, &v, why);
}

/* Writes the beginning of the client's input, without what may be a password. */
static void
sent_text(const struct conn *c, char text[4 * SENT_SHOWN + 32])
{
    static const char *const secrets[] = {"auth", "pass", "setuser"};
    char begin[SENT_SHOWN + 1] = "";
    size_t n = buf_pending(&c->in) < SENT_SHOWN ? buf_pending(&c->in) : SENT_SHOWN, shown = n;
    if (n > 0)
        memcpy(begin, buf_head(&c->in), n);
    for (size_t i = 0; i < n; i++)
        begin[i] = begin[i] ? begin[i] : ' ';
    for (size_t i = 0; i < sizeof secrets / sizeof secrets[0]; i++) {
        const char *at = strcasestr(begin, secrets[i]);
        if (at && (size_t)(at - begin) + strlen(secrets[i]) < shown)
            shown = (size_t)(at - begin) + strlen(secrets[i]);
    }
    size_t len = printable(text, 4 * SENT_SHOWN + 4, n ? buf_head(&c->in) : "", shown);
    snprintf(text + len, 24, "%s", shown < n ? " (redacted)" : "");
}

void
disconnect_output(struct conn *c, uint64_t bytes, const struct config_output_limit *l, bool soft)
{
    struct reason why = {.size = bytes, .limit = soft ? l->soft : l->hard};
    char lasting[32] = "";
    if (!may_log(c->worker, DISCONNECT_OUTPUT))
        return;
    if (soft)
        snprintf(lasting, sizeof lasting, " for %lu s", (unsigned long)l->soft_s);
    snprintf(why.text, sizeof why.text,
        ": it has not read %lu bytes, and client-output-buffer-limit %s allows %lu%s",
        (unsigned long)bytes, session_listens(&c->session) ? "pubsub" : "normal",
        (unsigned long)why.limit, lasting);
    log_disconnect(c, DISCONNECT_OUTPUT, &why);
}

void
disconnect_before_login(struct conn *c, uint64_t bytes)
{
    struct reason why = {.size = bytes, .limit = c->login_limit};
    if (!may_log(c->worker, DISCONNECT_OUTPUT))
        return;
    snprintf(why.text, sizeof why.text,
        ": it has not logged in, and has not read %lu bytes of replies; give it the password",
        (unsigned long)bytes);
    log_disconnect(c, DISCONNECT_OUTPUT, &why);
}

void
disconnect_query(struct conn *c)
{
    struct reason why = {.size = buf_pending(&c->in) + c->parser.wanted,
        .limit = (uint64_t)config_number(&c->worker->engine, PARAM_CLIENT_QUERY_BUFFER_LIMIT)};
    char sent[4 * SENT_SHOWN + 32];
    if (!may_log(c->worker, DISCONNECT_QUERY))
        return;
    sent_text(c, sent);
    snprintf(why.text, sizeof why.text,
        " (qbuf initial bytes: \"%s\"): a request of at least %lu bytes, and "
        "client-query-buffer-limit allows %lu",
        sent, (unsigned long)why.size, (unsigned long)why.limit);
    log_disconnect(c, DISCONNECT_QUERY, &why);
}

void
disconnect_memory(struct conn *c, uint64_t bytes)
{
    struct reason why = {.size = bytes, .limit = memory_client_limit(c->worker, c->session.flags)};
    if (!may_log(c->worker, DISCONNECT_MEMORY))
        return;
    snprintf(why.text, sizeof why.text,
        ": its buffers use %lu bytes, and the limit for all clients is %lu (maxmemory-clients, or "
        "available memory)",
        (unsigned long)bytes, (unsigned long)why.limit);
    log_disconnect(c, DISCONNECT_MEMORY, &why);
}

void
disconnect_largest(struct worker *w, const struct client_view *v, uint64_t all, uint64_t limit)
{
    struct reason why = {.size = all, .limit = limit};
    if (!may_log(w, DISCONNECT_MEMORY))
        return;
    snprintf(why.text, sizeof why.text,
        ": it is the largest; the buffers of all clients use %lu bytes, and the limit is %lu "
        "(maxmemory-clients, or available memory)",
        (unsigned long)all, (unsigned long)limit);
    log_view(w, DISCONNECT_MEMORY, v, &why);
}

void
disconnect_protocol(struct conn *c, const char *error)
{
    static const char prefix[] = "Protocol error: ";
    struct reason why = {.size = 0};
    char sent[4 * SENT_SHOWN + 32], shown[64];
    if (!may_log(c->worker, DISCONNECT_PROTOCOL))
        return;
    sent_text(c, sent);
    error += strncmp(error, prefix, strlen(prefix)) == 0 ? strlen(prefix) : 0;
    printable(shown, sizeof shown, error, strlen(error)); /* it may quote the client */
    snprintf(
        why.text, sizeof why.text, ": %s. Query buffer during protocol error: '%s'", shown, sent);
    log_disconnect(c, DISCONNECT_PROTOCOL, &why);
}

void
disconnect_idle(struct conn *c, int64_t silent_s, int64_t timeout_s)
{
    struct reason why = {.size = (uint64_t)silent_s, .limit = (uint64_t)timeout_s};
    if (!may_log(c->worker, DISCONNECT_IDLE))
        return;
    snprintf(why.text, sizeof why.text, ": idle for %ld s, and timeout allows %ld", (long)silent_s,
        (long)timeout_s);
    log_disconnect(c, DISCONNECT_IDLE, &why);
}

void
disconnect_short(struct conn *c)
{
    if (may_log(c->worker, DISCONNECT_SHORT))
        log_disconnect(c, DISCONNECT_SHORT, &(struct reason){.size = 0});
}

void
disconnect_asked(struct conn *c)
{
    static const enum disconnect_kind ends[] = {[SESSION_END_MISSES] = DISCONNECT_MISSED,
        [SESSION_END_HTTP] = DISCONNECT_HTTP,
        [SESSION_END_USER] = DISCONNECT_USER,
        [SESSION_END_BEHIND] = DISCONNECT_OUTPUT};
    struct reason why = {.size = 0};
    if (c->session.end == SESSION_END_LOGGED || !may_log(c->worker, ends[c->session.end]))
        return;
    if (c->session.end == SESSION_END_BEHIND)
        snprintf(why.text, sizeof why.text, ": it read MONITOR output too slowly");
    log_disconnect(c, ends[c->session.end], &why);
}

/* ---- lines about refused clients ---- */

void
disconnect_tls(struct conn *c, const char *why)
{
    const struct kind *k = &kinds[DISCONNECT_TLS];
    struct log_record r;
    if (!may_log(c->worker, DISCONNECT_TLS))
        return;
    log_begin(&r, k->level, "%s%s", k->before, why);
    log_put(&r, "addr", "%s", c->session.peer);
    log_end(&r);
}

void
disconnect_too_many(struct worker *w, const char *address, uint64_t reserved)
{
    const struct kind *k = &kinds[DISCONNECT_TOO_MANY];
    int64_t limit = config_number(&w->engine, PARAM_MAXCLIENTS);
    struct log_record r;
    if (!may_log(w, DISCONNECT_TOO_MANY))
        return;
    char kept[64] = "";
    if (reserved > 0)
        snprintf(kept, sizeof kept, " (maxclients-reserved keeps %lu)", (unsigned long)reserved);
    log_begin(&r, k->level,
        "%s%s: max number of clients reached; CONFIG SET maxclients raises it from %ld%s, and "
        "CLIENT LIST shows who they are",
        k->before, address, (long)limit, kept);
    log_put_said(&r, "addr", "%s", address);
    log_put_said(&r, "limit", "%ld", (long)limit);
    log_end(&r);
}

void
disconnect_protected(struct worker *w, const char *address)
{
    const struct kind *k = &kinds[DISCONNECT_PROTECTED];
    struct log_record r;
    if (!may_log(w, DISCONNECT_PROTECTED))
        return;
    log_begin(&r, k->level,
        "%s%s: protected mode; the server has no password, so it serves only clients on its own "
        "machine. "
        "Set requirepass, or protected-mode no if nobody else can reach it",
        k->before, address);
    log_put_said(&r, "addr", "%s", address);
    log_end(&r);
}

/* ---- suppressed lines ---- */

void
disconnect_cron(struct worker *w)
{
    int64_t now = clock_wall_ms();
    for (unsigned i = 0; i < DISCONNECT_KINDS; i++) {
        uint64_t n = log_quota_take_suppressed(&w->disconnects[i], kinds[i].period_ms, now);
        struct log_record r;
        if (n == 0)
            continue;
        log_begin(&r, kinds[i].level, "%lu more clients %s", (unsigned long)n, kinds[i].rest);
        log_put_said(&r, "count", "%lu", (unsigned long)n);
        log_end(&r);
    }
}
