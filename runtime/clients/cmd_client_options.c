/* cmd_client_options.c - the options that a client sets for its own connection: its library (CLIENT
 * SETINFO), that its reads do not count as use (CLIENT NO-TOUCH), that it follows redirects (CLIENT
 * CAPA), that an error undoes its transactions and scripts (CLIENT ROLLBACK-ON-ERROR), and how many
 * servers must have a change before it gets a reply (CLIENT WRITE-QUORUM, replica/quorum.h).
 *
 * Process: workers. Locks: none. Crash: private memory.
 */
#include "runtime/clients/cmd_client_options.h"

#include <stdio.h>
#include <string.h>

#include "runtime/clients/clients.h"
#include "lib/resp/resp_parse.h"
#include "runtime/call/cmd.h"
#include "runtime/clients/watch.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"

#define SERVERS_MAX 65 /* as for write-quorum */

struct client_options {
    char library[CLIENTS_LIB_NAME_MAX], version[CLIENTS_LIB_VER_MAX];
    bool redirected; /* a replica must redirect it to its primary */
};

_Static_assert(
    sizeof " lib-name= lib-ver= capa=r" + CLIENTS_LIB_NAME_MAX + CLIENTS_LIB_VER_MAX - 2 <=
        CLIENTS_MORE_MAX,
    "the client's record holds all of it");

/* Libraries that build on each other join their names, so a long one is cut, and not refused. */
static void
set_info(struct client_options *self, bool is_library, const struct resp_arg *value)
{
    char *to = is_library ? self->library : self->version;
    size_t room = is_library ? sizeof self->library : sizeof self->version;
    size_t n = value->len < room ? value->len : room - 1;
    memcpy(to, value->data, n);
    to[n] = '\0';
}

/* Each SUBSCRIBE comes here, so it avoids snprintf. */
static size_t
format_options(const struct client_options *self, char *to, size_t room)
{
    const char *const texts[] = {
        " lib-name=", self->library, " lib-ver=", self->version, self->redirected ? " capa=r" : ""};
    size_t n = 0;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        for (const char *c = texts[i]; *c && n + 1 < room; c++)
            to[n++] = *c;
    to[n] = '\0';
    return n;
}

static size_t
describe_session(const struct session *s, char *to, size_t room)
{
    static const struct client_options nothing;
    const struct client_options *self = part_session_peek(s, PART_self);
    return format_options(self ? self : &nothing, to, room);
}

static void
choose_quorum(struct engine *e, struct session *s, unsigned servers)
{
    e->exec.own_quorums += (unsigned)(servers > 1) - (unsigned)(s->quorum > 1);
    e->exec.notes_tickets |= servers > 1; /* also for what was sent together with the command */
    if (s->confirmed != 0 && s->quorum > s->quorum_before)
        s->quorum_before = s->quorum;
    s->quorum = servers;
}

void
cmd_client_options_await_replicas(struct cmd *c)
{
    choose_quorum(c->engine, c->session, QUORUM_SHARD);
}

static void
save_setinfo(struct resp_out *out, const char *what, const char *value)
{
    if (!value[0])
        return;
    resp_out_array(out, 4);
    resp_out_bulk_str(out, "CLIENT");
    resp_out_bulk_str(out, "SETINFO");
    resp_out_bulk_str(out, what);
    resp_out_bulk_str(out, value);
}

void
cmd_client_options_save(const struct session *s, struct resp_out *out)
{
    const struct client_options *self = part_session_peek(s, PART_self);
    if (self) {
        save_setinfo(out, "LIB-NAME", self->library);
        save_setinfo(out, "LIB-VER", self->version);
    }
    if (self && self->redirected) {
        resp_out_array(out, 3);
        resp_out_bulk_str(out, "CLIENT");
        resp_out_bulk_str(out, "CAPA");
        resp_out_bulk_str(out, "redirect");
    }
    if (s->quorum == 0)
        return;
    resp_out_array(out, 3);
    resp_out_bulk_str(out, "CLIENT");
    resp_out_bulk_str(out, "WRITE-QUORUM");
    if (s->quorum >= QUORUM_SHARD) /* the next key of a MIGRATE sets QUORUM_SHARD again */
        resp_out_bulk_str(out, "CONNECTED");
    else
        resp_out_bulk_int(out, s->quorum);
}

static bool
arg_equals(const struct resp_request *r, int i, const char *word)
{
    return i < r->argc && r->argv[i].len == strlen(word) &&
        memcmp(r->argv[i].data, word, r->argv[i].len) == 0;
}

bool
cmd_client_options_describe_saved(const char *requests, size_t n, char *to, size_t room)
{
    const struct resp_limits limits = {.bulk_max = INT64_MAX};
    struct client_options self = {0};
    struct resp_parser parser;
    struct resp_request r = {0};
    struct buf b;
    bool only = true;
    buf_init(&b);
    buf_append(&b, requests, n);
    resp_parser_init(&parser);
    while (only && resp_parse(&parser, &b, &limits, &r) == RESP_PARSE_REQUEST &&
        !arg_equals(&r, 0, "MULTI")) {
        only = arg_equals(&r, 0, "CLIENT") || arg_equals(&r, 0, WATCH_SAVED);
        self.redirected |= arg_equals(&r, 1, "CAPA");
        if (arg_equals(&r, 1, "SETINFO") && r.argc == 4)
            set_info(&self, arg_equals(&r, 2, "LIB-NAME"), &r.argv[3]);
        resp_parser_release(&parser, &b);
    }
    only = only && !buf_failed(&b);
    resp_parser_destroy(&parser);
    buf_destroy(&b);
    format_options(&self, to, room);
    return only;
}

static void
end_session(struct engine *e, struct session *s)
{
    e->exec.redirected -= cmd_client_options_is_redirected(s);
    choose_quorum(e, s, 0);
}

uint32_t
cmd_client_options_initial_flags(const struct engine *e)
{
    return config_yes(e, PARAM_ROLLBACK_ON_ERROR) ? SESSION_ROLLS_BACK : 0;
}

static void
reset_session(struct engine *e, struct session *s)
{
    s->flags &= ~(SESSION_NO_TOUCH | SESSION_ROLLS_BACK);
    s->flags |= cmd_client_options_initial_flags(e);
    choose_quorum(e, s, 0);
}

const struct part part_self = {.name = "self",
    .session = sizeof(struct client_options),
    .session_describe = describe_session,
    .session_end = end_session,
    .session_reset = reset_session};

bool
cmd_client_options_is_redirected(const struct session *s)
{
    const struct client_options *self = part_session_peek(s, PART_self);
    return self && self->redirected;
}

/* It ignores unknown words, which newer clients may send. RESET keeps the setting, as in Valkey. */
void
cmd_client_capa(struct cmd *c)
{
    struct client_options *self = part_session(c->session, PART_self);
    if (!self) {
        cmd_error(c, "ERR out of process memory");
        return;
    }
    for (int i = 2; i < c->argc; i++) {
        if (!self->redirected && cmd_arg_is(c, i, "redirect")) {
            self->redirected = true;
            c->engine->exec.redirected++;
        }
    }
    clients_update(c->engine, c->session);
    resp_out_ok(c->out);
}

/* CLIENT LIST prints the text unescaped. */
static bool
is_plain(const char *text, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (text[i] < '!' || text[i] > '~')
            return false;
    return true;
}

void
cmd_client_setinfo(struct cmd *c)
{
    bool library = cmd_arg_is(c, 2, "lib-name");
    size_t n = cmd_arg_len(c, 3);
    struct client_options *self = part_session(c->session, PART_self);
    if (!library && !cmd_arg_is(c, 2, "lib-ver")) {
        cmd_error(c, "ERR Unrecognized option '%.*s'", (int)cmd_arg_len(c, 2), cmd_arg(c, 2));
    } else if (!is_plain(cmd_arg(c, 3), n)) {
        cmd_error(c, "ERR %s cannot contain spaces, newlines or special characters.",
            library ? "lib-name" : "lib-ver");
    } else if (!self) {
        cmd_error(c, "ERR out of process memory");
    } else {
        set_info(self, library, &c->argv[3]);
        clients_update(c->engine, c->session);
        resp_out_ok(c->out);
    }
}

/* The argument is ON or OFF. */
static void
switch_flag(struct cmd *c, uint64_t flag)
{
    bool on = cmd_arg_is(c, 2, "on");
    if (!on && !cmd_arg_is(c, 2, "off")) {
        cmd_error_syntax(c);
        return;
    }
    c->session->flags &= ~flag;
    c->session->flags |= on ? flag : 0;
    clients_update(c->engine, c->session);
    resp_out_ok(c->out);
}

void
cmd_client_no_touch(struct cmd *c)
{
    switch_flag(c, SESSION_NO_TOUCH);
}

void
cmd_client_rollback_on_error(struct cmd *c)
{
    switch_flag(c, SESSION_ROLLS_BACK);
}

void
cmd_client_write_quorum(struct cmd *c)
{
    int64_t servers = QUORUM_CONNECTED;
    if (!cmd_arg_is(c, 2, "connected") &&
        !cmd_arg_int_range(c, 2, 0, SERVERS_MAX, &servers,
            "ERR CLIENT WRITE-QUORUM takes the number of servers that must have a write before it "
            "is acknowledged, 1 to 65, CONNECTED, or 0 to use the write-quorum setting"))
        return;
    choose_quorum(c->engine, c->session, (unsigned)servers);
    resp_out_ok(c->out);
}
