/* exec_refuse.c - runs the table of checks for a request (see exec_refuse.h).
 *
 * The request either runs, is refused with the error that Redis gives, or waits and runs again. The
 * subsystems decide that through the table (server/check.h). This file only checks that the command
 * exists, and acts on the result.
 *
 * Process: workers. Locks: none. Fails: error replies.
 */
#include "runtime/call/command_absent.h"
#include "runtime/exec/exec_refuse.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "runtime/acl/acl_users.h"
#include "lib/base/clock.h"
#include "runtime/call/command_table.h"
#include "runtime/exec/account.h"
#include "runtime/exec/exec_during_script.h"
#include "runtime/exec/multi.h"
#include "runtime/exec/write_hold.h"
#include "runtime/server/check.h"
#include "runtime/server/control.h"
#include "runtime/server/limit.h"
#include "runtime/server/moving.h"
#include "runtime/server/refusals.h"
#include "runtime/server/restoring.h"
#include "runtime/server/wait_event.h"
#include "shm/tx/shm_mode.h"

#define UNKNOWN_ARGS_MAX 128

/* Returns how many bytes of an argument an error shows: up to a NUL, and at most `max`. */
static int
shown_length(const struct resp_arg *a, size_t max)
{
    return (int)strnlen(a->data, a->len < max ? a->len : max);
}

static void
reply_unknown_command(struct resp_out *out, int argc, const struct resp_arg *argv)
{
    char args[UNKNOWN_ARGS_MAX + 8];
    size_t n = 0;
    for (int i = 1; i < argc && n < UNKNOWN_ARGS_MAX; i++)
        n += (size_t)snprintf(args + n, sizeof args - n, "'%.*s' ",
            shown_length(&argv[i], UNKNOWN_ARGS_MAX - n), argv[i].data);
    resp_out_errorf(out, "ERR unknown command '%.*s', with args beginning with: %.*s",
        shown_length(&argv[0], UNKNOWN_ARGS_MAX), argv[0].data, (int)n, args);
}

static bool
is_absent_subcommand(const struct command_row *row, const struct resp_arg *sub)
{
    char name[UNKNOWN_ARGS_MAX];
    int n = snprintf(
        name, sizeof name, "%s|%.*s", row->name, shown_length(sub, sizeof name), sub->data);
    return (size_t)n < sizeof name && command_absent_is(name, (size_t)n);
}

static void
reply_unknown_subcommand(
    struct resp_out *out, const struct command_row *row, const struct resp_arg *argv)
{
    if (is_absent_subcommand(row, &argv[1])) {
        resp_out_errorf(out, "ERR unknown subcommand '%.*s': it is not supported by kv-stash",
            shown_length(&argv[1], UNKNOWN_ARGS_MAX), argv[1].data);
        return;
    }
    char container[UNKNOWN_ARGS_MAX];
    int n = shown_length(&argv[0], sizeof container);
    for (int i = 0; i < n; i++)
        container[i] = (char)toupper((unsigned char)argv[0].data[i]);
    resp_out_errorf(out, "ERR unknown subcommand '%.*s'. Try %.*s HELP.",
        shown_length(&argv[1], UNKNOWN_ARGS_MAX), argv[1].data, n, container);
}

/* Is it an HTTP request? A web page may have made a browser send it, so nothing after this line may
 * run. */
static bool
is_http(const struct resp_arg *a)
{
    return (a->len == 4 && strncasecmp(a->data, "post", 4) == 0) ||
        (a->len == 5 && strncasecmp(a->data, "host:", 5) == 0);
}

/* Returns the row of the command or subcommand. NULL: an error was replied, or the connection will
 * be closed. */
static const struct command_row *
resolve_row(const struct command_row *row, int argc, const struct resp_arg *argv, struct session *s,
    struct resp_out *out)
{
    if (!row && is_http(&argv[0])) {
        s->end = SESSION_END_HTTP;
        s->flags |= SESSION_CLOSE_NOW; /* the reply to its first line is not sent either */
    } else if (!row && command_absent_is(argv[0].data, argv[0].len)) {
        /* clients match the first words */
        resp_out_errorf(out, "ERR unknown command '%.*s': it is not supported by kv-stash",
            (int)argv[0].len, argv[0].data);
    } else if (!row) {
        reply_unknown_command(out, argc, argv);
    } else if (row->subs && argc > 1) {
        const struct command_row *sub = command_find_sub(row, argv[1].data, argv[1].len);
        if (!sub)
            reply_unknown_subcommand(out, row, argv);
        row = sub;
    }
    return row;
}

/* Is the request refused? Then its error was replied. *each: the next request like it must be
 * checked too. */
static bool
is_refused(const struct check_request *q, bool *each)
{
    if (!command_takes(q->row, q->argc)) {
        resp_out_errorf(q->out, "ERR wrong number of arguments for '%s' command", q->row->name);
        return true;
    }
#define CHECK(name, when)                                                                          \
    if ((when) && check_##name(q))                                                                 \
        return true;
#define CHECK_EACH(name, when)                                                                     \
    if (when) {                                                                                    \
        *each = true;                                                                              \
        if (check_##name(q))                                                                       \
            return true;                                                                           \
    }
#include "runtime/server/tbl_checks.h"
    return false;
}

/* ---- delayed requests ------------------------------------------------------------------------ */

/* Must the request wait, and run again later? */
static bool
is_held(const struct check_request *q)
{
#define HOLD(event, when)                                                                          \
    if (when) {                                                                                    \
        q->engine->exec.wait = (event);                                                            \
        return true;                                                                               \
    }
#include "runtime/server/tbl_checks.h"
    return false;
}

/* ---- between MULTI and EXEC ------------------------------------------------------------- */

void
exec_note_refusal(struct engine *e, struct session *s, const struct command_row *row,
    struct resp_out *out, size_t mark)
{
    if (row && row->refused)
        row->refused(e, s, out, mark);
    else if (s->multi)
        s->multi->aborted = true;
}

/* Queues the request for EXEC, and replies. */
static void
queue_in_multi(const struct check_request *q)
{
    struct multi *m = q->session->multi;
    if (multi_add(m, q->row, q->argc, q->argv)) {
        resp_out_simple(q->out, "QUEUED");
        return;
    }
    refusals_count(q->engine->region, REFUSAL_PROCESS);
    resp_out_error(q->out, EXEC_OOM_TEXT);
    m->aborted = true;
}

/* ---- the decision ---------------------------------------------------------------------------- */

/* The request's error stands in `out` from `mark` on. If there is none, the connection will be
 * closed. */
static enum exec_result
finish_refusal(const struct check_request *q, size_t mark)
{
    q->session->room.waits = false;
    q->engine->exec.wait = WAIT_NONE;
    if (!buf_failed(q->out->buf) && q->out->buf->len > mark)
        exec_note_refusal(q->engine, q->session, q->row, q->out, mark);
    account_refused(q->engine, q->row, q->out, mark);
    return buf_failed(q->out->buf) ? EXEC_CLOSE : EXEC_DONE;
}

bool
exec_may_run(struct engine *e, struct session *s, const struct command_row **row, int argc,
    const struct resp_arg *argv, struct resp_out *out, enum exec_result *result)
{
    struct exec_state *x = &e->exec;
    struct check_request q = {.engine = e, .session = s, .argc = argc, .argv = argv, .out = out};
    size_t mark = out->buf->len;
    bool each = false;
    x->passed = NULL;
    q.row = *row = resolve_row(*row, argc, argv, s, out);
    s->last_command = q.row ? q.row->name : NULL;
    /* the command has acted and only waits, so it is too late to refuse it */
    if (s->awaits || (s->multi && s->multi->committed)) {
        *result = EXEC_AGAIN;
        if (x->busy)
            x->wait = WAIT_COMMAND;
        return !x->busy;
    }
    q.flags = q.row ? multi_flags(s, q.row) : 0;
    q.db = s->multi ? multi_database(s, e->region->databases) : s->db;
    x->no_room = false;
    if (!q.row || is_refused(&q, &each)) {
        *result = finish_refusal(&q, mark);
    } else if (is_held(&q)) {
        *result = EXEC_AGAIN;
    } else if (multi_queues(s, q.row)) {
        queue_in_multi(&q);
        *result = buf_failed(out->buf) ? EXEC_CLOSE : EXEC_DONE;
    } else if (x->busy) {
        *result = exec_during_script(&q);
        x->wait = *result == EXEC_AGAIN ? WAIT_LOCK : WAIT_NONE; /* for the script's end */
    } else {
        if ((q.row->flags & (CMD_WRITE | CMD_READONLY | CMD_REPLIES_ONLY)) && !each) {
            x->passed = q.row;
            x->passed_session = s;
            x->passed_argc = argc;
        }
        return true;
    }
    return false;
}
