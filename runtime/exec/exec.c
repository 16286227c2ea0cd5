/* exec.c - takes a parsed request through its steps to the reply (see exec.h).
 *
 * Each step is a module: prefetching (exec_ahead.h), the checks (exec_refuse.h), finding the keys
 * (exec_keys.h), and locking and running (exec_dispatch.h). This file calls them in order. It
 * records statistics for a client's request, but not for a replayed command.
 *
 * Process: workers, loaders. Locks: holds none before and after.
 */
#include "runtime/exec/exec.h"

#include "lib/base/apart.h"
#include "lib/base/probes.h"
#include "runtime/call/command_table.h"
#include "runtime/connections/conn_mark.h"
#include "runtime/exec/account.h"
#include "runtime/exec/exec_ahead.h"
#include "runtime/exec/exec_keys.h"
#include "runtime/exec/exec_refuse.h"
#include "runtime/exec/exec_slots.h"
#include "runtime/exec/exec_dispatch.h"
#include "runtime/exec/after_read.h"
#include "runtime/exec/multi.h"
#include "runtime/exec/replay.h"
#include "runtime/exec/sampling.h"
#include "runtime/long/long_queue.h"
#include "runtime/memory/room_command.h"
#include "runtime/observe/admin_log.h"
#include "runtime/observe/monitor.h"
#include "runtime/server/part.h"
#include "runtime/server/refusals.h"
#include "runtime/server/wait_event.h"
#include "runtime/watch/cached.h"

static APART enum exec_result
run_tracked_or_moving(struct cmd *c)
{
    struct session *s = c->session;
    if (s->flags & SESSION_TRACKING)
        cached_note(c);
    if (!(s->flags & SESSION_OPEN_SLOT))
        return exec_dispatch(c);
    enum exec_result result = exec_slots_run(c);
    s->flags &= ~(uint64_t)SESSION_OPEN_SLOT;
    return result;
}

static enum exec_result
find_keys_and_run(struct cmd *c)
{
    c->tx->urgent = !(c->row->flags & CMD_DENYOOM);
    if (exec_find_keys(c, c->ahead ? c->ahead->position : 0)) {
        if (__builtin_expect(c->session->flags & (SESSION_TRACKING | SESSION_OPEN_SLOT), 0))
            return run_tracked_or_moving(c);
        return exec_dispatch(c);
    }
    refusals_count(c->engine->region, REFUSAL_PROCESS);
    resp_out_error(c->out, EXEC_OOM_TEXT);
    return EXEC_DONE;
}

/* Is it an EXEC whose commands touch no data? redis-sentinel changes roles in a transaction, whose
 * reply must not wait for replicas that connect only after it. */
static APART bool
only_administers(const struct session *s, const struct command_row *row)
{
    return row->in_multi == IN_MULTI_EXEC && s->multi && !multi_has_data(s->multi);
}

/* DBSIZE, EXEC and scripts read data without naming keys. */
static APART bool
looks_at_data(const struct cmd *c)
{
    return c->nkeys > 0 ||
        (c->row->flags & (CMD_WRITE | CMD_READONLY | CMD_IN_TX | CMD_SEES_MORE)) ||
        c->row->in_multi == IN_MULTI_EXEC;
}

APART void
exec_note_ticket(const struct cmd *c)
{
    struct session *s = c->session;
    uint64_t ticket = persist_ticket(c);
    if (c->engine->exec.log_always) {
        s->durable = ticket > s->durable ? ticket : s->durable;
        s->wrote |= (c->row->flags & CMD_WRITE) || c->dirty > 0;
    }
    if (cmd_needs_others(c) && looks_at_data(c))
        session_await_quorum(s, ticket);
    if (c->row->flags & CMD_MAY_REPLICATE) /* PUBLISH has no keys */
        ticket = atomic_load(&c->engine->region->header->ticket) - 1;
    s->written = ticket > s->written ? ticket : s->written;
}

/* Makes the reply wait until the disk or the replicas have what it shows. If the client has gone by
 * then, the worker puts back what the command popped (worker/hold.c), unless other replies were
 * pending too. */
static APART void
delay_reply(const struct cmd *c, size_t mark)
{
    struct session *s = c->session;
    exec_note_ticket(c);
    bool only = buf_pending(c->out->buf) == c->out->buf->len - mark;
    s->popped = s->confirmed != 0 && only ? c->popped : CMD_POPPED_NOTHING;
    s->popped_db = s->db;
}

/* Names the wait event of a command that must run again. It follows from tx->want, unless other
 * code has named one. */
static APART void
name_wait_event(struct engine *e)
{
    static const unsigned char event_of[] = {[SHM_WANT_POOL] = WAIT_ALLOCATION,
        [SHM_WANT_RING] = WAIT_LOG,
        [SHM_WANT_MODE] = WAIT_LOCK,
        [SHM_WANT_LOCK] = WAIT_LOCK,
        [SHM_WANT_MAIL] = WAIT_MAILBOX,
        [SHM_WANT_SHARDS] = WAIT_LOCK,
        [SHM_WANT_OFFLOAD] = WAIT_OFFLOAD};
    if (e->exec.wait == WAIT_NONE)
        e->exec.wait = exec_dispatch_must_retry(&e->tx) ? event_of[e->tx.want] : WAIT_COMMAND;
}

static enum exec_result
run_request(struct engine *e, struct session *s, int argc, const struct resp_arg *argv,
    struct resp_out *out)
{
    struct exec_state *x = &e->exec;
    const struct exec_ahead *ahead = exec_ahead_noted(x, argv);
    const struct command_row *row = ahead ? ahead->row : command_find(argv[0].data, argv[0].len);
    size_t mark = out->buf->len;
    enum exec_result result;
    if (!exec_is_as_passed(x, row, s, argc, ahead) &&
        !exec_may_run(e, s, &row, argc, argv, out, &result)) {
        conn_mark.changed = true; /* it may have ended MULTI, or have run during a script */
        return result;
    }
    struct cmd c = cmd_of(e, s, row, argc, argv, out);
    c.ahead = ahead ? &ahead->key : NULL;
    bool notes = __builtin_expect(x->notes_tickets, 0) && !only_administers(s, row);
    account_begin(e, row);
    /* the crash report names the command */
    atomic_store_explicit(e->doing, row->name, memory_order_relaxed);
    result = find_keys_and_run(&c);
    atomic_store_explicit(e->doing, NULL, memory_order_relaxed);
    if (buf_failed(out->buf))
        return EXEC_CLOSE;
    if (result == EXEC_AGAIN) {
        name_wait_event(e);
        admin_log_drop(e);
        account_rest(e); /* the wait is not the command's time */
        return result;
    }
    x->commands++;
    PROBE_1(command__done, row->name);
    if (after_read_is_pending(e))
        after_read_run(e);
    if (__builtin_expect(s->flags & SESSION_CACHING, 0))
        cached_end_command(&c);
    if (__builtin_expect(notes, 0))
        delay_reply(&c, mark);
    account_end(e, &c, mark, ahead && ahead->alike);
    if (__builtin_expect(admin_log_wants(&c), 0))
        admin_log(&c, mark);
    if (__builtin_expect(
            atomic_load_explicit(&monitor_shared(e->control)->watching, memory_order_relaxed) != 0,
            0))
        monitor_show(e, &c);
    return result;
}

/* Frees what the session has kept between the tries of a request, once the request has ended. */
static void
end_try(struct engine *e, struct session *s, enum exec_result result)
{
    if (s->ticket)
        long_queue_end_try(e, s, result == EXEC_AGAIN);
    if (result == EXEC_AGAIN)
        return;
    if (s->returns) {
        s->returns = false;
        parts_request_end(e, s); /* some part may keep something for the next request, too */
    }
    s->awaits = 0;
    if (s->short_ns)
        room_command_end(e, s);
}

enum exec_result
exec_run(struct engine *e, struct session *s, int argc, const struct resp_arg *argv,
    struct resp_out *out)
{
    struct request_state *q = &e->exec.request;
    size_t mark = out->buf->len;
    q->now.session = s;
    PROBE(command__start);
    if (__builtin_expect(--q->left == 0 || (s->flags & SESSION_NOTED), 0))
        sampling_begin(e, s);
    enum exec_result result = run_request(e, s, argc, argv, out);
    if (__builtin_expect(s->awaits | (uint64_t)s->short_ns | s->returns | (uintptr_t)s->ticket, 0))
        end_try(e, s, result);
    if (__builtin_expect(q->now.notes != 0, 0))
        sampling_end(e, s, argc, argv, out, mark, result == EXEC_AGAIN);
    q->now.session = NULL;
    return result;
}

/* ---- replaying ------------------------------------------------------------------------ */

enum exec_replay
exec_replay_open(struct cmd *c, struct engine *e, struct session *s, int argc,
    const struct resp_arg *argv, struct resp_out *out)
{
    const struct exec_ahead *ahead = exec_ahead_noted(&e->exec, argv);
    const struct command_row *row = ahead ? ahead->row : command_find(argv[0].data, argv[0].len);
    /* the server logs its own writes under the original name, even if the command is renamed */
    if (!row)
        row = replay_find_row(argv[0].data, argv[0].len);
    if (row && row->subs && argc > 1)
        row = command_find_sub(row, argv[1].data, argv[1].len);
    if (!row)
        return EXEC_REPLAY_UNKNOWN;
    if (!command_takes(row, argc))
        return EXEC_REPLAY_ARITY;
    *c = cmd_of(e, s, row, argc, argv, out);
    bool found = exec_find_keys(c, ahead ? ahead->key.position : 0);
    return found ? EXEC_REPLAY_READY : EXEC_REPLAY_NO_MEMORY;
}

/* A loader's transaction cannot be undone to ask for another shard, so the command gets all at once. They cost no locks. */
static APART enum exec_result
load_with_all_shards(struct cmd *c)
{
    struct exec_state *x = &c->engine->exec;
    for (unsigned shard = 0; shard < c->engine->region->nshards; shard++)
        x->more_shards[shard / 64] |= 1ull << (shard % 64);
    x->needs_more = true;
    enum exec_result result = exec_dispatch(c);
    memset(x->more_shards, 0, sizeof x->more_shards);
    x->needs_more = false;
    return result;
}

enum exec_result
exec_replay(struct cmd *c)
{
    enum exec_result result = (c->row->flags & (CMD_FOLLOWS_LINKS | CMD_NO_MANDATORY_KEYS)) &&
            c->tx->bare
        ? load_with_all_shards(c)
        : exec_dispatch(c);
    if (c->session->short_ns && result != EXEC_AGAIN)
        room_command_end(c->engine, c->session);
    /* a primary's stream keeps its ticket for the next command (applier_yield) */
    if (c->session->ticket && !(result == EXEC_DONE && c->engine->exec.note))
        long_queue_end_try(c->engine, c->session, result == EXEC_AGAIN);
    return result;
}
