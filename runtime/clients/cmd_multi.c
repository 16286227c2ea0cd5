/* cmd_multi.c - MULTI, EXEC, DISCARD.
 *
 * EXEC runs the queued commands (multi.h) in one transaction (exec_block.h), except those that may
 * have to wait for other processes or servers: administration, which changes no data, and MIGRATE.
 * These run in their order after the commit, with no lock held. The client gets all replies when
 * the last one is ready.
 *
 * With SESSION_ROLLS_BACK the first error undoes all commands (exec_savepoint.h). The transaction
 * commits all the same, because it also ends the client's WATCH.
 *
 * Process: workers. Locks: the shards of all commands. Crash: the transaction's; a worker that dies
 * after the commit may leave administrative commands undone, but the client has no reply for them.
 */
#include "runtime/clients/cmd_multi.h"

#include <stdio.h>
#include <string.h>

#include "runtime/acl/acl_permit.h"
#include "runtime/acl/acl_users.h"
#include "lib/base/apart.h"
#include "lib/base/ticks.h"
#include "runtime/clients/watch.h"
#include "runtime/exec/account.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/exec_block.h"
#include "runtime/exec/exec_refuse.h"
#include "runtime/exec/exec_savepoint.h"
#include "runtime/exec/exec_slots.h"
#include "runtime/exec/exec_dispatch.h"
#include "runtime/exec/lookup_counts.h"
#include "runtime/exec/multi.h"
#include "runtime/connections/conn_table.h"
#include "runtime/config/redis_version.h"
#include "runtime/long/exec_offload.h"
#include "runtime/long/exec_timer.h"
#include "runtime/server/refusals.h"

#define REFUSAL_MAX 512

/* Ends the client's MULTI and WATCH. */
static void
end_multi_and_watch(struct engine *e, struct session *s)
{
    multi_end(e, s);
    watch_end(e, s);
}

void
cmd_multi(struct cmd *c)
{
    if (c->session->multi)
        cmd_error(c, "ERR MULTI calls can not be nested");
    else if (!multi_begin(c->session))
        cmd_error(c, "ERR out of process memory for a transaction");
    else
        resp_out_ok(c->out);
}

void
cmd_discard(struct cmd *c)
{
    if (!c->session->multi) {
        cmd_error(c, "ERR DISCARD without MULTI");
        return;
    }
    end_multi_and_watch(c->engine, c->session);
    resp_out_ok(c->out);
}

/* ---- inside the transaction --------------------------------------------------------------- */

/* Does something remain to be done for the command when the transaction has committed? */
static bool
has_work_after_commit(const struct command_row *row)
{
    return command_runs_after_commit(row) || row->finish;
}

static bool
expect_all(struct exec_block *b, struct multi *m)
{
    m->parted = false;
    m->failed = 0;
    for (int i = 0; i < m->count; i++) {
        struct multi_command *q = &m->command[i];
        q->behind = has_work_after_commit(q->row);
        m->parted |= q->behind;
        if (!command_runs_after_commit(q->row) && !exec_block_expect(b, q->row, q->argc, q->argv))
            return false;
    }
    return true;
}

/* Where the command's reply goes: to the client, or, if some come later, into the queue. */
static struct resp_out
reply_of(struct cmd *c, struct multi_command *q)
{
    const struct multi *m = c->session->multi;
    struct buf *to = m->parted || m->failed ? &q->reply : c->out->buf;
    return redis_out(c->engine, c->session->resp, to);
}

/* Stops when the transaction cannot continue, or must be rolled back (m->failed). */
static void
run_all(struct exec_block *b, struct multi *m)
{
    struct cmd *outer = b->outer;
    struct exec_timer timer = exec_timer_start(outer->engine->control->ns_per_tick);
    uint64_t from = timer.checked_ticks;
    const bool rolls_back = outer->session->flags & SESSION_ROLLS_BACK;
    for (int i = 0; i < m->count && !m->failed; i++) {
        struct multi_command *q = &m->command[i];
        struct resp_out out = reply_of(outer, q);
        if (command_runs_after_commit(q->row))
            continue;
        if (exec_timer_is_due(&timer, from) && exec_offload_slow(outer, &timer))
            return;
        struct cmd c = {.row = q->row, .argc = q->argc, .argv = q->argv, .out = &out};
        buf_clear(&q->reply, SIZE_MAX);
        q->reply_at = out.buf->len;
        c.session = outer->session;
        c.engine = outer->engine;
        if (acl_permit_queued(&c) && !exec_block_run(b, &c))
            return;
        if (rolls_back && exec_savepoint_is_error(&out, q->reply_at))
            m->failed = i + 1;
        uint64_t now = ticks_now(timer.ns_per_tick);
        q->ns = ticks_to_ns(timer.ns_per_tick, now - from);
        from = now;
        cmd_progress(&c);
    }
    exec_offload_end(outer, &timer);
}

/* Replaces the replies from `mark` on. The failed command's stays in the queue, for the
 * statistics. */
static void
reply_rolled_back(struct cmd *c, struct multi *m, size_t mark)
{
    struct multi_command *q = &m->command[m->failed - 1];
    struct buf *to = c->out->buf;
    if (!m->parted)
        buf_append(&q->reply, to->data + q->reply_at, to->len - q->reply_at);
    for (int i = 0; i < m->failed; i++)
        m->command[i].reply_at = 0;
    buf_truncate(to, mark);
    if (buf_failed(&q->reply)) {
        c->tx->want = SHM_WANT_HEAP;
        return;
    }
    buf_printf(to, "-EXECABORT Transaction rolled back because command %d (%s) failed: ", m->failed,
        q->row->name);
    buf_append(to, q->reply.data + 1, q->reply.len - 1); /* without '-', with its line end */
    c->failed = true;
}

static void
keep_remains(struct cmd *c, const struct multi *m)
{
    struct buf unheard = {0};
    struct resp_out out = redis_out(c->engine, c->session->resp, &unheard);
    for (int i = 0; i < m->count && c->tx->want == SHM_WANT_NOTHING; i++) {
        const struct multi_command *q = &m->command[i];
        if (!q->row->remains)
            continue;
        struct cmd inner = cmd_of(c->engine, c->session, q->row, q->argc, q->argv, &out);
        inner.inside = true;
        q->row->remains(&inner);
        buf_clear(&unheard, SIZE_MAX);
        cmd_progress(c);
    }
    buf_destroy(&unheard);
}

/* Not inlined, because a savepoint is large. The reply begins at `mark`. */
static APART void
run_all_or_none(struct exec_block *b, struct multi *m, size_t mark)
{
    struct cmd *c = b->outer;
    struct exec_savepoint before;
    exec_savepoint_set(&before, c);
    run_all(b, m);
    if (!m->failed || c->tx->want != SHM_WANT_NOTHING)
        return;
    exec_savepoint_rollback(&before, c);
    reply_rolled_back(c, m, mark);
    keep_remains(c, m);
}

/* Each command that ran counts in the statistics as if it had come alone. */
static void
account_all(struct cmd *c, struct multi *m)
{
    const int ran = m->failed ? m->failed : m->count;
    c->engine->exec.rollbacks += m->failed != 0;
    for (int i = 0; i < ran; i++) {
        const struct multi_command *q = &m->command[i];
        struct resp_out out = reply_of(c, &m->command[i]);
        struct buf own = *out.buf;
        if (out.buf == c->out->buf && i + 1 < ran)
            own.len = m->command[i + 1].reply_at;
        out.buf = &own; /* it ends with this reply */
        struct cmd inner = {.row = q->row,
            .argc = q->argc,
            .argv = q->argv,
            .out = &out,
            .session = c->session,
            .engine = c->engine,
            .tx = c->tx};
        if (!command_runs_after_commit(q->row))
            account_inside(c->engine, &inner, q->reply_at, q->ns);
    }
}

/* Takes the shards, and runs all commands unless a watched key has changed. The caller commits or
 * undoes the result. */
static void
run_unless_changed(struct exec_block *b, struct multi *m)
{
    struct cmd *c = b->outer;
    const size_t mark = c->out->buf->len;
    m->unchanged = false;
    if (!exec_block_enter(b) || exec_offload_begin(c))
        return;
    if ((c->session->flags & SESSION_OPEN_SLOT) && !c->engine->exec.cluster->has_keys(c))
        return; /* as the reply says, nothing was run */
    m->unchanged = !c->session->watch || !watch_was_changed(c);
    if (!m->unchanged) {
        resp_out_null_array(c->out);
        return;
    }
    if (!m->parted)
        resp_out_array(c->out, (uint64_t)m->count);
    if (c->session->flags & SESSION_ROLLS_BACK)
        run_all_or_none(b, m, mark);
    else
        run_all(b, m);
}

/* Runs all commands that need the data. False: EXEC must run again, or was refused. */
static bool
run_transaction(struct cmd *c, struct multi *m)
{
    struct session *s = c->session;
    size_t mark = c->out->buf->len;
    unsigned db = s->db;
    int resp = s->resp;
    uint64_t flags = s->flags;
    const struct lookup_counts looks = lookup_counts_save(c->engine);
    struct exec_block b;
    exec_block_init(&b, c);
    if (!expect_all(&b, m)) {
        refusals_count(c->engine->region, REFUSAL_PROCESS);
        resp_out_error(c->out, EXEC_OOM_TEXT);
        return false;
    }
    if (m->parted)
        conn_mark_once();
    struct acl_user *user = acl_users_refer(s->user);
    if (s->watch)
        observing_add_shards(c->engine, s->watch, b.shards);
    run_unless_changed(&b, m);
    cmd_leave_read(c);
    m->moved = s->db != db || s->resp != resp || s->flags != flags || s->user != user;
    if (c->tx->active || c->tx->want != SHM_WANT_NOTHING) /* else none of them needed data */
        exec_dispatch_end(c, mark);
    bool done = c->tx->want == SHM_WANT_NOTHING;
    if (done) {
        watch_done(c->engine, s);
        acl_users_drop(c->engine, user);
        return true;
    }
    c->again = exec_dispatch_must_retry(c->tx);
    lookup_counts_restore(c->engine, &looks);
    s->db = db; /* SELECT, HELLO and AUTH are undone too */
    s->resp = resp;
    acl_users_become(c->engine, s, user);
    return false;
}

/* ---- after the commit ---- */

/* Runs a command that is no part of the transaction, or the rest of one that is. False: it must run
 * again. */
static bool
finish_one(struct cmd *c, struct multi_command *q)
{
    struct resp_out out = reply_of(c, q);
    struct cmd inner = cmd_of(c->engine, c->session, q->row, q->argc, q->argv, &out);
    if (!command_runs_after_commit(q->row)) {
        c->again = !q->row->finish(&inner);
        return !c->again;
    }
    uint64_t ns_per_tick = c->engine->control->ns_per_tick, from = ticks_now(ns_per_tick);
    buf_clear(&q->reply, SIZE_MAX);
    if (!c->session->awaits && !acl_permit_queued(&inner))
        return true;
    q->row->run(&inner);
    if (c->tx->want != SHM_WANT_NOTHING)
        inner.again = exec_dispatch_end(&inner, 0) == EXEC_AGAIN;
    c->tx->want = SHM_WANT_NOTHING;
    c->again = inner.again;
    if (!c->again)
        account_inside(
            c->engine, &inner, 0, ticks_to_ns(ns_per_tick, ticks_now(ns_per_tick) - from));
    return !c->again;
}

/* False: some command waits for another process. */
static bool
finish_all(struct cmd *c, struct multi *m)
{
    for (; m->finished < m->count; m->finished++)
        if (m->command[m->finished].behind && !finish_one(c, &m->command[m->finished]))
            return false;
    return true;
}

static void
reply_all(struct cmd *c, const struct multi *m)
{
    resp_out_array(c->out, (uint64_t)m->count);
    for (int i = 0; i < m->count; i++) {
        const struct buf *reply = &m->command[i].reply;
        c->out->buf->failed |= buf_failed(reply);
        resp_out_raw(c->out, buf_pending(reply) ? buf_head(reply) : "", buf_pending(reply));
    }
}

/* False: EXEC must run again. */
static bool
run_exec(struct cmd *c, struct multi *m)
{
    if (!m->committed) {
        if (!run_transaction(c, m))
            return !c->again;
        m->committed = true;
        m->led = multi_has_data(m) && cmd_needs_others(c) ? c->engine->exec.led : 0;
        if (!m->unchanged)
            return true;
        account_all(c, m);
    }
    if (m->parted && !m->failed) {
        if (!finish_all(c, m))
            return false;
        reply_all(c, m);
    }
    persist_waited(c, m->led);
    return true;
}

void
cmd_exec(struct cmd *c)
{
    struct multi *m = c->session->multi;
    if (!m) {
        cmd_error(c, "ERR EXEC without MULTI");
        return;
    }
    if (m->aborted)
        cmd_error(c, "EXECABORT Transaction discarded because of previous errors.");
    else if (!run_exec(c, m))
        return;
    end_multi_and_watch(c->engine, c->session);
    c->tx->want = SHM_WANT_NOTHING; /* a refusal has its error reply already */
}

/* Does the error send the client to another node of a cluster? Clients act on its first word. */
static bool
is_cluster_redirect(const char *text, size_t n)
{
    static const char *const words[] = {
        "MOVED ", "ASK ", "TRYAGAIN ", "CROSSSLOT ", "CLUSTERDOWN "};
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        if (n > strlen(words[i]) && memcmp(text, words[i], strlen(words[i])) == 0)
            return true;
    return false;
}

void
cmd_exec_refused(struct engine *e, struct session *s, struct resp_out *out, size_t mark)
{
    const char *text = out->buf->data + mark + 1;
    size_t n = out->buf->len - mark - 3; /* without '-' and line end */
    char error[REFUSAL_MAX];
    bool plain = n > 4 && memcmp(text, "ERR ", 4) == 0;
    snprintf(error, sizeof error, "%.*s", (int)(plain ? n - 4 : n), plain ? text + 4 : text);
    if (!is_cluster_redirect(text, n)) {
        buf_truncate(out->buf, mark);
        resp_out_errorf(out, "EXECABORT Transaction discarded because of: %s", error);
    }
    end_multi_and_watch(e, s);
}
