/* admin_log.c - formats the lines about administrative commands (see admin_log.h). */
#include "runtime/observe/admin_log.h"

#include <string.h>

#include "lib/acl/acl_user.h"
#include "lib/base/clock.h"
#include "lib/base/printable.h"
#include "runtime/call/session.h"
#include "runtime/observe/request_log.h"
#include "runtime/server/part.h"

const struct part part_admin_log = {.name = "admin_log", .regular = admin_log_cron};

#define LINES 10u /* in a period */
#define PERIOD_MS 1000

/* ACL SETUSER's rules without passwords: request_log_words would show none of them. */
static void
rules_text(const struct cmd *c, char *text, size_t room)
{
    size_t n = 0;
    for (int i = 0; i < c->argc && n + 16 < room; i++) {
        const struct resp_arg *a = &c->argv[i];
        bool secret = i > 2 && a->len > 0 && a->data[0] && strchr("><#!", a->data[0]);
        if (i > 0)
            text[n++] = ' ';
        n += printable(text + n, room - n - 12, a->data, secret ? 1 : a->len);
        if (secret)
            n += printable(text + n, room - n, "(hidden)", strlen("(hidden)"));
    }
}

static void
words_text(const struct cmd *c, char text[ADMIN_WORDS_MAX])
{
    if (strcmp(c->row->name, "acl|setuser") == 0)
        rules_text(c, text, ADMIN_WORDS_MAX);
    else
        request_log_words(text, ADMIN_WORDS_MAX, c->row, c->argc, c->argv);
}

static bool
may_log(struct log_quota *q, enum log_level level)
{
    return log_wants(level) && log_quota_take(q, LINES, PERIOD_MS, clock_wall_ms());
}

static void
put_client_fields(struct log_record *r, const struct session *s)
{
    char name[LOG_VALUE_MAX];
    const char *user = s->user ? s->user->name : ACL_DEFAULT;
    log_put(r, "client", "%lu", (unsigned long)s->id);
    log_put(r, "addr", "%s", s->peer);
    printable(name, sizeof name, user, strlen(user));
    log_put(r, "user", "%s", name);
    if (s->name) {
        printable(name, sizeof name, s->name, strlen(s->name));
        log_put(r, "name", "%s", name);
    }
}

static void
log_command(struct engine *e, const struct session *s, enum log_level level, const char *text,
    const char *words)
{
    struct log_record r;
    if (!may_log(&e->admin.quota, level))
        return;
    log_begin(&r, level, "%s: %s", text, words);
    put_client_fields(&r, s);
    log_end(&r);
}

void
admin_log(const struct cmd *c, size_t mark)
{
    struct admin_log *a = &c->engine->admin;
    const struct buf *b = c->out->buf;
    char words[ADMIN_WORDS_MAX];
    for (unsigned i = 0; i < a->noted; i++)
        log_command(c->engine, c->session, LOG_LEVEL_NOTICE, "admin command, called by a script",
            a->words[i]);
    a->noted = 0;
    if (!(c->row->flags & CMD_LOGGED) || (b->len > mark && b->data[mark] == '-'))
        return;
    words_text(c, words);
    log_command(c->engine, c->session, LOG_LEVEL_NOTICE, "admin command", words);
}

void
admin_log_called(const struct cmd *called)
{
    struct admin_log *a = &called->engine->admin;
    if ((called->row->flags & CMD_LOGGED) && a->noted < ADMIN_NOTES_MAX)
        words_text(called, a->words[a->noted++]);
}

void
admin_log_drop(struct engine *e)
{
    e->admin.noted = 0;
}

void
admin_log_before(const struct cmd *c, enum log_level level, const char *text)
{
    char words[ADMIN_WORDS_MAX];
    words_text(c, words);
    log_command(c->engine, c->session, level, text, words);
}

void
admin_log_kill(const struct cmd *c, const char *victim, const char *address)
{
    struct log_record r;
    if (!may_log(&c->engine->admin.kills, LOG_LEVEL_VERBOSE))
        return;
    log_begin(&r, LOG_LEVEL_VERBOSE, "Client %s closed by CLIENT KILL of client %lu at %s", victim,
        (unsigned long)c->session->id, c->session->peer);
    log_put_said(&r, "killed", "%s", address);
    put_client_fields(&r, c->session);
    log_end(&r);
}

void
admin_log_cron(struct engine *e)
{
    int64_t now = clock_wall_ms();
    uint64_t rest = log_quota_take_suppressed(&e->admin.quota, PERIOD_MS, now);
    uint64_t kills = log_quota_take_suppressed(&e->admin.kills, PERIOD_MS, now);
    if (rest > 0)
        log_notice("%lu more admin commands within a second", (unsigned long)rest);
    if (kills > 0)
        log_verbose("%lu more clients were closed by CLIENT KILL", (unsigned long)kills);
}
