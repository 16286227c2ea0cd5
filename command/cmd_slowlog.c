/* cmd_slowlog.c - SLOWLOG: the commands that took longer than slowlog-log-slower-than, of all workers; COMMANDLOG, which has
 * those with large requests and replies too.
 *
 * Process: workers. Locks: the slow log's, inside observe/slowlog.c.
 */
#include <stdio.h>
#include <stdlib.h>

#include "types/common/cmd_rows.h"
#include "runtime/call/cmd.h"
#include "runtime/observe/slowlog.h"

#define COUNT_DEFAULT 10

void
cmd_slowlog_len(struct cmd *c)
{
    resp_out_int(c->out, (int64_t)slowlog_length(c->engine, SLOWLOG_SLOW));
}

void
cmd_slowlog_reset(struct cmd *c)
{
    slowlog_reset(c->engine, SLOWLOG_SLOW);
    resp_out_ok(c->out);
}

static const char *
reply_text(struct cmd *c, const char *at, uint32_t len)
{
    resp_out_bulk(c->out, at, len);
    return at + len;
}

/* What SLOWLOG GET count TRACE tells beyond Redis: the request's number, and its trace or an empty text. */
static void
reply_trace(struct cmd *c, const struct slowlog_entry *e)
{
    char id[TRACEPARENT_ID_TEXT];
    snprintf(id, sizeof id, "%016lx", (unsigned long)e->request);
    resp_out_bulk_str(c->out, id);
    traceparent_id_text(&e->trace, id);
    resp_out_bulk_str(c->out, traceparent_is(&e->trace) ? id : "");
}

static void
reply_entry(struct cmd *c, const char *at, bool traced)
{
    struct slowlog_entry e;
    memcpy(&e, at, sizeof e);
    const char *peer = at + sizeof e, *name = peer + e.peer_len, *arg = name + e.name_len;
    resp_out_array(c->out, traced ? 8 : 6);
    resp_out_int(c->out, (int64_t)e.id);
    resp_out_int(c->out, e.time_s);
    resp_out_int(c->out, e.amount);
    resp_out_array(c->out, e.argc);
    for (uint32_t i = 0; i < e.argc; i++) {
        uint32_t len;
        memcpy(&len, arg, sizeof len);
        arg = reply_text(c, arg + sizeof len, len);
    }
    reply_text(c, peer, e.peer_len);
    reply_text(c, name, e.name_len);
    if (traced)
        reply_trace(c, &e);
}

/* The newest first, so the places of all come first. */
static void
reply_newest(struct cmd *c, const char *all, size_t n, size_t want, bool traced)
{
    const char **at = malloc(n * sizeof *at + 1);
    if (!at) {
        cmd_error(c, "ERR out of process memory for the entries");
        return;
    }
    for (size_t i = 0; i < n; i++) {
        struct slowlog_entry e;
        at[i] = all;
        memcpy(&e, all, sizeof e);
        all += e.bytes;
    }
    resp_out_array(c->out, want < n ? want : n);
    for (size_t i = n; i > 0 && n - i < want; i--)
        reply_entry(c, at[i - 1], traced);
    free(at);
}

static void
reply_log(struct cmd *c, enum slowlog_kind kind, int64_t want, bool traced)
{
    size_t n = 0;
    char *all = slowlog_copy(c->engine, kind, &n);
    if (all)
        reply_newest(c, all, n, want < 0 ? n : (size_t)want, traced);
    else
        cmd_error(c, "ERR out of process memory for the entries");
    free(all);
}

/* The count at argument 2; -1: all. */
static bool
read_count(struct cmd *c, int64_t *want)
{
    return cmd_arg_int_range(c, 2, -1, INT64_MAX, want, "ERR count should be greater than or equal to -1");
}

void
cmd_slowlog_get(struct cmd *c)
{
    int64_t want = COUNT_DEFAULT;
    if (c->argc > 4 || (c->argc == 4 && !cmd_arg_is(c, 3, "trace"))) {
        cmd_error(c, "ERR unknown subcommand or wrong number of arguments for '%.*s'. Try SLOWLOG HELP.", (int)cmd_arg_len(c, 1),
            cmd_arg(c, 1));
        return;
    }
    if (c->argc < 3 || read_count(c, &want))
        reply_log(c, SLOWLOG_SLOW, want, c->argc > 3);
}

/* ---- COMMANDLOG ---- */

/* The log that argument i names. */
static bool
read_kind(struct cmd *c, int i, enum slowlog_kind *kind)
{
    static const char *const words[SLOWLOG_KINDS] = {
        [SLOWLOG_SLOW] = "slow", [SLOWLOG_LARGE_REQUEST] = "large-request", [SLOWLOG_LARGE_REPLY] = "large-reply"};
    for (*kind = 0; *kind < SLOWLOG_KINDS; ++*kind)
        if (cmd_arg_is(c, i, words[*kind]))
            return true;
    cmd_error(c, "ERR type should be one of the following: slow, large-request, large-reply");
    return false;
}

void
cmd_commandlog_get(struct cmd *c)
{
    enum slowlog_kind kind;
    int64_t want;
    if (read_count(c, &want) && read_kind(c, 3, &kind))
        reply_log(c, kind, want, false);
}

void
cmd_commandlog_len(struct cmd *c)
{
    enum slowlog_kind kind;
    if (read_kind(c, 2, &kind))
        resp_out_int(c->out, (int64_t)slowlog_length(c->engine, kind));
}

void
cmd_commandlog_reset(struct cmd *c)
{
    enum slowlog_kind kind;
    if (!read_kind(c, 2, &kind))
        return;
    slowlog_reset(c->engine, kind);
    resp_out_ok(c->out);
}
