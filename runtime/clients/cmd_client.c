/* cmd_client.c - CLIENT ID, SETNAME, LIST, KILL, PAUSE, UNBLOCK and their kin, over the clients of
 * all workers.
 *
 * Process: workers. Locks: none; other workers' clients are read and marked through
 * clients/clients.h.
 */
#include "runtime/clients/cmd_client.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/decimal.h"
#include "runtime/clients/client_filter.h"
#include "runtime/clients/moving_clients.h"
#include "runtime/clients/waiting.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/observe/admin_log.h"
#include "runtime/server/control.h"

void
cmd_client_id(struct cmd *c)
{
    resp_out_int(c->out, (int64_t)c->session->id);
}

/* ---- names ----------------------------------------------------------------------------------- */

void
cmd_client_getname(struct cmd *c)
{
    if (c->session->name)
        resp_out_bulk_str(c->out, c->session->name);
    else
        resp_out_null(c->out);
}

bool
cmd_client_set_name(struct cmd *c, const struct resp_arg *name)
{
    for (size_t i = 0; i < name->len; i++) {
        if (name->data[i] < '!' || name->data[i] > '~') {
            cmd_error(c, "ERR Client names cannot contain spaces, newlines or special characters.");
            return false;
        }
    }
    char *copy = name->len ? strndup(name->data, name->len) : NULL;
    if (name->len && !copy) {
        cmd_error(c, "ERR out of process memory for the name");
        return false;
    }
    free(c->session->name);
    c->session->name = copy;
    clients_update(c->engine, c->session);
    return true;
}

void
cmd_client_setname(struct cmd *c)
{
    if (cmd_client_set_name(c, &c->argv[2]))
        resp_out_ok(c->out);
}

/* ---- LIST, INFO ------------------------------------------------------------------------------ */

/* The size of the request, which Redis counts as pending input until the reply is written. */
static uint64_t
request_bytes(const struct cmd *c)
{
    char digits[DECIMAL_DIGITS];
    uint64_t n = 3 + decimal_write(c->argc, digits); /* "*2", line end */
    for (int i = 0; i < c->argc; i++)                /* "$6", line end, bytes, line end */
        n += 5 + decimal_write((int64_t)cmd_arg_len(c, i), digits) + cmd_arg_len(c, i);
    return n;
}

/* Destroys the text. */
static void
reply_lines(struct cmd *c, struct buf *text)
{
    if (buf_failed(text))
        cmd_error(c, "ERR out of process memory for the list of clients");
    else
        resp_out_verbatim(
            c->out, "txt", buf_pending(text) ? buf_head(text) : "", buf_pending(text));
    buf_destroy(text);
}

static void
list_clients(struct cmd *c, const struct client_filter *f)
{
    struct buf text;
    size_t n = 0;
    c->session->in_bytes = request_bytes(c);
    clients_update(c->engine, c->session);
    struct client_view *all = moving_clients_and_all(c->engine, &n);
    int64_t now = clock_wall_ms();
    buf_init(&text);
    text.failed = !all;
    for (size_t i = 0; all && i < n; i++) {
        if (!client_filter_fits(f, &all[i]))
            continue;
        clients_line(c->engine, &text, &all[i], now);
        buf_append_str(&text, "\n");
    }
    reply_lines(c, &text);
    free(all);
}

void
cmd_client_list(struct cmd *c)
{
    struct client_filter f = {0};
    if (client_filter_read(c, 2, &f))
        list_clients(c, &f);
    client_filter_free(&f);
}

void
cmd_client_info(struct cmd *c)
{
    struct buf text;
    buf_init(&text);
    c->session->in_bytes = request_bytes(c);
    clients_describe(c->engine, c->session, &text);
    buf_append_str(&text, "\n");
    reply_lines(c, &text);
}

/* ---- KILL ------------------------------------------------------------------------------------ */

/* Closes a client other than the caller, on any worker. */
static bool
kill_one(struct cmd *c, const struct client_view *v)
{
    struct buf line;
    if (!clients_kill(c->engine, v))
        return false;
    if (!log_wants(LOG_LEVEL_VERBOSE))
        return true;
    buf_init(&line);
    clients_line(c->engine, &line, v, clock_wall_ms());
    buf_append(&line, "", 1);
    admin_log_kill(c, buf_failed(&line) ? "" : buf_head(&line), v->copy.peer);
    buf_destroy(&line);
    return true;
}

/* Closes the clients that fit the filter; if that is NULL, the one with this address. */
static int64_t
kill_matching(struct cmd *c, const struct client_filter *f, const struct resp_arg *addr)
{
    size_t n = 0;
    int64_t killed = 0;
    struct client_view *all = moving_clients_and_all(c->engine, &n);
    for (size_t i = 0; all && i < n; i++) {
        const char *peer = all[i].copy.peer;
        if (f ? !client_filter_fits(f, &all[i])
              : strlen(peer) != addr->len || memcmp(peer, addr->data, addr->len) != 0)
            continue;
        if (all[i].copy.id == c->session->id) {
            c->session->flags |= SESSION_CLOSE_AFTER_REPLY;
            killed++;
        } else {
            killed += kill_one(c, &all[i]);
        }
    }
    free(all);
    return killed;
}

/* Replies once no command of a killed client runs any more. A batch checks the kill marks before
 * each command. */
static void
reply_killed(struct cmd *c)
{
    if (c->session->awaits_reply > 0 && !cmd_await_others(c))
        return;
    if (c->argc > 3)
        resp_out_int(c->out, c->session->awaits_reply);
    else if (c->session->awaits_reply > 0)
        resp_out_ok(c->out);
    else
        cmd_error(c, "ERR No such client");
}

void
cmd_client_kill(struct cmd *c)
{
    struct client_filter f = {.skip_me = true};
    bool acts = !c->session->awaits, by_address = c->argc == 3;
    bool understood = !acts || by_address || client_filter_read(c, 2, &f);
    if (acts && understood)
        c->session->awaits_reply = kill_matching(c, by_address ? NULL : &f, &c->argv[2]);
    client_filter_free(&f);
    if (understood)
        reply_killed(c);
}

/* ---- the rest -------------------------------------------------------------------------------- */

void
cmd_client_reply(struct cmd *c)
{
    uint64_t *flags = &c->session->flags;
    if (cmd_arg_is(c, 2, "on")) {
        *flags &= ~(uint64_t)(SESSION_REPLY_OFF | SESSION_REPLY_SKIP | SESSION_REPLY_SKIP_NEXT);
        resp_out_ok(c->out);
    } else if (cmd_arg_is(c, 2, "off")) {
        *flags |= SESSION_REPLY_OFF;
    } else if (cmd_arg_is(c, 2, "skip")) {
        if (!(*flags & SESSION_REPLY_OFF))
            *flags |= SESSION_REPLY_SKIP_NEXT;
    } else {
        cmd_error_syntax(c);
    }
}

void
cmd_client_no_evict(struct cmd *c)
{
    if (cmd_arg_is(c, 2, "on"))
        c->session->flags |= SESSION_NO_EVICT;
    else if (cmd_arg_is(c, 2, "off"))
        c->session->flags &= ~(uint64_t)SESSION_NO_EVICT;
    else {
        cmd_error_syntax(c);
        return;
    }
    clients_update(c->engine, c->session); /* so that client eviction sees it at once */
    resp_out_ok(c->out);
}

void
cmd_client_pause(struct cmd *c)
{
    int64_t ms;
    bool all = true;
    if (c->session->awaits) {
        if (cmd_await_others(c))
            resp_out_ok(c->out);
        return;
    }
    if (c->argc > 4) {
        cmd_error_subcommand(c);
        return;
    }
    if (c->argc == 4) {
        if (cmd_arg_is(c, 3, "write"))
            all = false;
        else if (!cmd_arg_is(c, 3, "all")) {
            cmd_error(c, "ERR CLIENT PAUSE mode must be WRITE or ALL");
            return;
        }
    }
    if (!cmd_arg_timeout_ms(c, 2, &ms) || !cmd_others_answer(c))
        return;
    int64_t until;
    if (__builtin_add_overflow(
            clock_wall_ms(), ms, &until)) /* in Redis the sum wraps: the end has passed */
        until = 0;
    struct control_sh *control = c->engine->control;
    int64_t running = atomic_load(&control->pause_until_ms);
    atomic_store(&control->pause_all, all);
    atomic_store(
        &control->pause_until_ms, running > until ? running : until); /* a longer pause stays */
    if (cmd_await_others(c))
        resp_out_ok(c->out);
}

void
cmd_client_unpause(struct cmd *c)
{
    atomic_store(&c->engine->control->pause_until_ms, 0);
    resp_out_ok(c->out);
}

/* Unblocks the client with this id, on any worker. False: it is not blocked, or does not exist. */
static bool
unblock(struct cmd *c, uint64_t id, bool error)
{
    size_t n = 0;
    bool found = false;
    struct client_view *all = clients_all(c->engine, &n);
    for (size_t i = 0; all && i < n && !found; i++) {
        uint64_t wait = atomic_load(&all[i].copy.waits);
        if (all[i].copy.id == id && wait)
            found = waiting_unblock(c, all[i].worker, wait, error);
    }
    free(all);
    return found;
}

void
cmd_client_unblock(struct cmd *c)
{
    int64_t id;
    bool error = c->argc == 4 && cmd_arg_is(c, 3, "error");
    if (c->argc > 4)
        cmd_error_subcommand(c);
    else if (c->argc == 4 && !error && !cmd_arg_is(c, 3, "timeout"))
        cmd_error(c, "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
    else if (cmd_arg_int(c, 2, &id))
        resp_out_int(c->out, unblock(c, (uint64_t)id, error));
}
