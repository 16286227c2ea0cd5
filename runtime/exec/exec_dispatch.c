/* exec_dispatch.c - chooses how a command runs, and handles its commit or retry (see
 * exec_dispatch.h).
 *
 * A command with keys runs on private copies of its keys' entries without any lock (exec_copy.h), under
 * the locks of its shards for reading, or in a transaction. One without keys runs without locks and takes
 * those it needs. A transaction's reply stays in the buffer only if it committed.
 *
 * Process: workers, loaders. Locks: takes and drops the shards' locks. Crash: what was changed is
 * the transaction's.
 */
#include "runtime/exec/exec_dispatch.h"

#include <string.h>

#include "lib/base/apart.h"
#include "runtime/exec/change_events.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/memory/cold.h"
#include "runtime/memory/room_command.h"
#include "runtime/exec/exec_copy.h"
#include "runtime/exec/exec_keys.h"
#include "runtime/long/exec_offload.h"
#include "runtime/exec/exec_refuse.h"
#include "runtime/exec/exec_tx.h"
#include "runtime/exec/after_read.h"
#include "runtime/long/long_queue.h"
#include "runtime/long/long_read.h"
#include "runtime/exec/lookup_counts.h"
#include "runtime/exec/multi.h"
#include "runtime/exec/ttl_rule.h"
#include "runtime/exec/write_hold.h"
#include "runtime/long/prepared.h"
#include "runtime/long/rerun.h"
#include "runtime/long/script_busy.h"
#include "runtime/value/type_cold.h"
#include "runtime/watch/serve.h"
#include "runtime/long/stored.h"
#include "runtime/observe/monitor.h"
#include "runtime/observe/trace.h"
#include "runtime/pubsub/channels.h"
#include "runtime/connections/conn_table.h"
#include "runtime/server/default_log.h"
#include "runtime/server/part.h"
#include "runtime/server/refusals.h"
#include "runtime/server/wait_event.h"
#include "shm/shm_crash.h"
#include "shm/tx/shm_lock.h"
#include "shm/index/shm_read.h"
#include "runtime/value/type_value.h"
#include "shm/alloc/shm_headroom.h"

#define LARGE_BLOCK_SPANS 128u /* 4 MiB; if a smaller block fails, the region is simply full */

/* Replies the error for a shard that was disabled after repeated crashes in it. The other shards
 * still serve. */
static void
refuse_shard(struct cmd *c, unsigned shard)
{
    bool off = atomic_load(&c->engine->region->locks[shard].state) >= SHM_SHARD_OFF;
    cmd_error(c, "ERR shard %u is %s. Other shards are not affected; this one %s.", shard,
        off ? "switched off: its data are damaged"
            : "read-only: processes crashed in it repeatedly",
        off ? "is unavailable until the data is reloaded: see region_damage in INFO"
            : "accepts writes again after a restart");
}

/* It is not inlined, because its array would give every command with one key a stack protector. */
static APART void
enter_many(struct cmd *c)
{
    uint16_t ids[SHM_SHARDS_MAX];
    uint64_t set[EXEC_SHARD_WORDS] = {0};
    exec_add_shards(c, set);
    exec_tx_enter(c->engine, ids, exec_list_shards(set, c->engine->exec.more_shards, ids));
}

static void
enter_key_shards(struct cmd *c)
{
    if (c->nkeys == 1 && !c->engine->exec.needs_more)
        exec_tx_enter(c->engine, &c->keys[0].shard, 1);
    else
        enter_many(c);
}

static void
read_under_locks(struct cmd *c)
{
    const struct lookup_counts looks = lookup_counts_save(c->engine);
    enter_key_shards(c);
    if (c->tx->want == SHM_WANT_SHARD)
        refuse_shard(c, c->tx->refused);
    else if (c->tx->want == SHM_WANT_NOTHING && !exec_offload(c))
        c->row->run(c);
    cmd_leave_read(c);
    if (__builtin_expect(c->tx->want != SHM_WANT_NOTHING, 0))
        lookup_counts_restore(c->engine, &looks);
}

/* The command has read compressed values, and has no transaction. */
static APART void
end_cold_read(struct cmd *c, size_t mark)
{
    cold_after_read(c);
    if (!type_cold_has_failed())
        return;
    c->changes_after_all = false;
    cold_refuse(c, mark);
}

static enum exec_result
run_reading(struct cmd *c)
{
    size_t mark = c->out->buf->len;
    if ((c->row->flags & CMD_COPY_OK) && exec_copy(c)) {
        c->tx->want = SHM_WANT_NOTHING;
        c->row->run(c);
    } else {
        read_under_locks(c);
    }
    if (__builtin_expect(type_cold.news, 0))
        end_cold_read(c, mark);
    if (c->tx->want != SHM_WANT_LOCK && c->tx->want != SHM_WANT_SHARDS &&
        c->tx->want != SHM_WANT_OFFLOAD)
        return EXEC_DONE;
    buf_truncate(c->out->buf, mark);
    return EXEC_AGAIN;
}

bool
exec_dispatch_must_retry(const struct shm_tx *tx)
{
    switch (tx->want) {
    case SHM_WANT_POOL:
    case SHM_WANT_RING:
    case SHM_WANT_MODE:
    case SHM_WANT_LOCK:
    case SHM_WANT_MAIL:
    case SHM_WANT_SHARDS:
    case SHM_WANT_OFFLOAD:
        return true;
    default:
        return false;
    }
}

void
exec_dispatch_reply_oom(struct engine *e, struct resp_out *out)
{
    refusals_count(e->region, refusals_of(&e->tx));
    resp_out_error(out, EXEC_OOM_TEXT);
}

/* The region was full. Frees memory or waits for it, as long as that may help. The command then
 * gets SHM_WANT_POOL, as when the housekeeper is late, so callers treat both cases alike. */
static void
ask_for_room(struct cmd *c)
{
    if (c->tx->want != SHM_WANT_LIMIT || c->tx->too_long)
        return;
    enum room_answer room = room_command_ask(c);
    if (room == ROOM_REFUSE && default_log_makes_room(c->engine))
        room = ROOM_LATER;
    c->engine->exec.has_room = room == ROOM_NOW;
    c->tx->want = room == ROOM_REFUSE ? SHM_WANT_LIMIT : SHM_WANT_POOL;
}

static void
refuse_journal(struct cmd *c)
{
    refusals_count(c->engine->region, refusals_of(c->tx));
    cmd_error(c,
        "OOM the region is too full to make a change of this size atomically: delete or change "
        "fewer keys or elements at once");
}

/* It begins with the usual text, by which clients know a full server. */
static void
refuse_large_block(struct cmd *c, uint64_t spans)
{
    refusals_count(c->engine->region, refusals_of(c->tx));
    cmd_error(c,
        "%s The transaction or script does not fit in the region: it was undone after it had "
        "taken %lu MB. Split it, delete keys or raise region-size.",
        EXEC_OOM_TEXT, (unsigned long)(spans * SHM_SPAN_BYTES >> 20));
}

/* The command cannot run again, whatever the transaction lacked. */
static enum exec_result
refuse_final(struct cmd *c)
{
    c->tx->final = false;
    c->tx->want = SHM_WANT_HEAP;
    cmd_error(c, "%s", EXEC_FINAL_TEXT);
    return EXEC_DONE;
}

/* Handles a command whose transaction did not commit: closes its connection, runs it again later,
 * or refuses it. */
static APART enum exec_result
handle_failed_commit(struct cmd *c, size_t mark)
{
    struct shm_tx *tx = c->tx;
    c->engine->exec.ready_count = 0;
    monitor_drop_called(c->engine);
    parts_undone(c);
    if (type_cold_has_failed()) {
        tx->final = false;
        tx->want = SHM_WANT_HEAP; /* it does not run again */
        c->again = false;
        cold_refuse(c, mark);
        return EXEC_DONE;
    }
    if (buf_failed(c->out->buf))
        return EXEC_CLOSE;
    buf_truncate(c->out->buf, mark);
    if (tx->final)
        return refuse_final(c);
    bool long_journal = tx->want == SHM_WANT_LIMIT && tx->undo_end > SHM_TX_LONG_UNDO &&
        (c->row->flags & (CMD_WRITE | CMD_DENYOOM)) == CMD_WRITE;
    uint64_t block_spans = tx->want == SHM_WANT_LIMIT && c->runs_others ? tx->aborted_spans : 0;
    ask_for_room(c);
    if (exec_dispatch_must_retry(tx))
        return EXEC_AGAIN;
    if (tx->want == SHM_WANT_SHARD)
        refuse_shard(c, tx->refused);
    else if (tx->too_long)
        cmd_error(c, "%s", EXEC_TOO_LONG_TEXT);
    else if (long_journal)
        refuse_journal(c);
    else if (block_spans >= LARGE_BLOCK_SPANS)
        refuse_large_block(c, block_spans);
    else
        exec_dispatch_reply_oom(c->engine, c->out);
    c->failed = true;
    return EXEC_DONE;
}

static bool
commit_noted(const struct cmd *c)
{
    struct engine *e = c->engine;
    struct commit_note *n = e->exec.note;
    if (!n->may(n->arg)) {
        e->tx.final = true;
        shm_tx_abort(&e->tx);
        return false;
    }
    n->value[1] = c->session->db; /* EXEC may have selected another one */
    /* CHANNELS: words of the control page need a registry's lock, and it is the lowest */
    if (!channels_enter(e) || !shm_tx_note_value(&e->tx, n->words, sizeof n->value)) {
        shm_tx_abort(&e->tx);
        return false;
    }
    memcpy(n->words, n->value, sizeof n->value);
    n->stored = trace_commit(e);
    return n->stored;
}

/* ---- notes for a worker's successor ---------------------------------------------------------- */

/* A successor that finds the transaction committed learns from this note that the request has run,
 * and where its reply ends. The other note stays: it counts if this transaction is undone. */
static inline void
write_note(const struct cmd *c, struct conn_mark *m, size_t replies)
{
    struct shm_journal_sh *j = c->tx->journal;
    struct shm_note_sh *n = &j->note[m->note ^= 1];
    uint64_t place = (uint64_t)(m->base + (uint32_t)replies) << 32 | m->done;
    atomic_store_explicit(&n->conn, 0, memory_order_relaxed);
    SHM_POINT();
    atomic_store_explicit(&n->place, place, memory_order_release);
    SHM_POINT();
    atomic_store_explicit(&n->conn, j->transactions << 32 | (m->fd + 1), memory_order_release);
    SHM_POINT();
}

static APART void
note_special_request(const struct cmd *c, struct conn_mark *m, size_t mark)
{
    const struct multi *multi = c->runs_others ? c->session->multi : NULL;
    if (c->session_only)
        return;
    /* the request does more than this transaction */
    if (c->again || (multi && (multi->parted || multi->moved))) {
        conn_mark_once();
        return;
    }
    if (c->session->waiting) /* it has no reply: it has run when the worker has saved its wait */
        return;
    if (!m->out->lent) /* the replies no longer fit into the shared buffer */
        atomic_store_explicit(&m->conn->out, 0, memory_order_release);
    write_note(c, m, m->quiet ? mark : m->out->len);
}

static inline void
note_request(const struct cmd *c, size_t mark)
{
    struct conn_mark *m = &conn_mark;
    if (m->out != c->out->buf) /* no client's request, or a part of another command */
        return;
    bool unusual = c->again | c->runs_others | c->session_only | m->quiet | !m->out->lent;
    if (__builtin_expect(unusual || c->session->waiting, 0))
        note_special_request(c, m, mark);
    else
        write_note(c, m, m->out->len);
}

/* Removes the note of an undone transaction, because the journal tells only of the last one whether
 * it committed. The next note is written in this one's place: the other one still counts. */
static APART void
forget_note(const struct cmd *c)
{
    struct shm_journal_sh *j = c->tx->journal;
    struct shm_note_sh *n = &j->note[conn_mark.note];
    if (atomic_load(&n->conn) >> 32 != (uint32_t)j->transactions)
        return;
    atomic_store(&n->conn, 0);
    conn_mark.note ^= 1;
}

/* A served client may write keys, and an expiry may cause an entry in a change stream. */
static APART void
follow_changes(struct cmd *c)
{
    serve_waiting(c);
    ttl_rule_finish(c);
    change_events_write(c, true);
}

/* False: the transaction was undone, and tx->want says why. */
static bool
commit_command(struct cmd *c, size_t mark)
{
    const struct exec_state *x = &c->engine->exec;
    struct shm_tx *tx = c->tx;
    bool ok = tx->want == SHM_WANT_NOTHING && !buf_failed(c->out->buf) && !type_cold_has_failed();
    if (ok) {
        exec_tx_effect(c);
        /* One branch for all three, since most writes need none. */
        if (__builtin_expect((x->ready_count | x->ttl.list.len | tx->deferred_len) != 0, 0))
            follow_changes(c);
        ok = tx->want == SHM_WANT_NOTHING;
    }
    if (!tx->active) {
        ok = false;
    } else if (ok) {
        write_hold_assert_commit(c);
        note_request(c, mark);
        ok = __builtin_expect(!c->engine->exec.note, 1) ? trace_commit(c->engine) : commit_noted(c);
        if (!ok)
            forget_note(c);
    } else {
        shm_tx_abort(tx);
    }
    if (ok) {
        c->engine->exec.changes += c->dirty;
        c->engine->exec.freed_lazily += c->freed_lazily;
    }
    return ok;
}

enum exec_result
exec_dispatch_end(struct cmd *c, size_t mark)
{
    if (!commit_command(c, mark))
        return handle_failed_commit(c, mark);
    c->tx->final = false;
    return EXEC_DONE;
}

static enum exec_result run_writing(struct cmd *c);

/* Runs a storing command under its locks after all. One of its keys has expired; or it must block,
 * which takes a transaction; or memory is short, and running in place may even free some. */
static enum exec_result
run_in_place(struct cmd *c, size_t mark)
{
    if (c->tx->active)
        shm_tx_abort(c->tx);
    c->tx->want = SHM_WANT_NOTHING;
    buf_truncate(c->out->buf, mark);
    stored_leave(c);
    c->time_ms = cmd_read_clock(c->engine); /* others may have seen its keys expire */
    stored_stay_in_place(true);
    enum exec_result result = run_writing(c);
    stored_stay_in_place(false);
    return result;
}

/* Starts the command again, and begins its transaction only when its value is built (stored.h). */
static APART enum exec_result
run_storing(struct cmd *c, size_t mark)
{
    struct shm_tx *tx = c->tx;
    const struct lookup_counts looks = lookup_counts_save(c->engine);
    shm_tx_abort(tx); /* it has changed nothing, or little (XREADGROUP) */
    buf_truncate(c->out->buf, mark);
    c->stores_apart = false;
    c->dirty = 0;
    enter_key_shards(c);
    /* others have had the locks */
    bool expired = tx->want == SHM_WANT_NOTHING && stored_has_expired(c);
    if (tx->want == SHM_WANT_NOTHING && !expired && stored_enter(c))
        c->row->run(c);
    stored_built(c->engine);
    /* another try might be outdated again, as long as somebody renews the key */
    expired |= tx->want == SHM_WANT_LOCK && long_read_is_outdated(c->engine);
    cmd_leave_read(c);
    bool unchanged = !tx->active && tx->want == SHM_WANT_NOTHING && !type_cold_has_failed();
    bool must_wait = unchanged && c->out->buf->len == mark; /* others have taken all elements */
    if (must_wait || tx->want != SHM_WANT_NOTHING)
        lookup_counts_restore(c->engine, &looks);
    if (expired || must_wait || tx->want == SHM_WANT_POOL || tx->want == SHM_WANT_LIMIT)
        return run_in_place(c, mark);
    enum exec_result result = unchanged ? EXEC_DONE : exec_dispatch_end(c, mark);
    stored_leave(c);
    return result;
}

static enum exec_result
run_writing(struct cmd *c)
{
    size_t mark = c->out->buf->len;
    if (!exec_tx_begin(c->engine))
        return EXEC_AGAIN;
    const struct lookup_counts looks = lookup_counts_save(c->engine);
    enter_key_shards(c);
    if (c->tx->want == SHM_WANT_NOTHING && !exec_offload(c))
        c->row->run(c);
    if (__builtin_expect(c->tx->want != SHM_WANT_NOTHING, 0))
        lookup_counts_restore(c->engine, &looks);
    if (__builtin_expect(c->stores_apart, 0))
        return run_storing(c, mark);
    enum exec_result result = exec_dispatch_end(c, mark);
    if (__builtin_expect(!c->again, 1) || result != EXEC_DONE)
        return result;
    buf_truncate(c->out->buf, mark);
    return EXEC_AGAIN;
}

/* Must the command never run twice, even if its first run was interrupted? Most such commands act
 * outside one transaction: on parameters, other processes or subscribers. (Subscribing twice is
 * harmless.) */
static bool
must_not_run_twice(const struct command_row *row)
{
    return (row->flags & (CMD_ADMIN | CMD_WRITE | CMD_MAY_REPLICATE)) &&
        !(row->flags & (CMD_IN_TX | CMD_RESUMES)) && !row->only_asks;
}

static enum exec_result
run_without_keys(struct cmd *c)
{
    size_t mark = c->out->buf->len;
    bool once = must_not_run_twice(c->row);
    /* it would commit a script's transaction (exec_during_script.h) */
    xassert(!c->engine->exec.busy);
    conn_mark.changed |= once || !(c->row->flags & CMD_REPLIES_ONLY);
    if (once) /* after the command the worker notes that it has run */
        conn_mark_once();
    c->tx->want = SHM_WANT_NOTHING;
    if (exec_offload(c))
        return EXEC_AGAIN;
    c->row->run(c);
    if (c->tx->active || c->tx->want != SHM_WANT_NOTHING || type_cold_has_failed())
        return exec_dispatch_end(c, mark);
    if (c->again)
        buf_truncate(c->out->buf, mark);
    return c->again ? EXEC_AGAIN : EXEC_DONE;
}

/* In an offload worker a script takes its locks itself: it may do without a transaction. But if its
 * slot moves key by key, exec takes the locks, to check under them that the keys are here. */
static bool
takes_own_locks(const struct cmd *c)
{
    return c->engine->exec.reads_long && (c->row->acl & ACL_SCRIPTING) &&
        (c->row->flags & CMD_IN_TX) && !(c->session->flags & SESSION_OPEN_SLOT);
}

static enum exec_result
run_once(struct cmd *c)
{
    if (c->nkeys == 0 || __builtin_expect(takes_own_locks(c), 0))
        return run_without_keys(c);
    if (!(c->row->flags & (CMD_WRITE | CMD_IN_TX)) || c->reads_only ||
        (c->row->flags & CMD_READS_FIRST)) {
        enum exec_result result = run_reading(c);
        if (!c->changes_after_all)
            return result;
    }
    return run_writing(c);
}

/* Other processes have had the locks since the last try, so this one reads the clock again. */
static enum exec_result
run_again(struct cmd *c)
{
    rerun_undone(c);
    c->dirty = c->freed_lazily = 0;
    c->steps = 0;
    c->effect_given = c->failed = c->again = false;
    c->time_ms = c->engine->exec.wall_ms = 0;
    return run_once(c);
}

/* Runs the command again with the further shards that it needs. The loop ends because each run adds
 * at least one. */
static APART enum exec_result
run_with_more_shards(struct cmd *c)
{
    struct exec_state *x = &c->engine->exec;
    enum exec_result result = EXEC_AGAIN;
    while (result == EXEC_AGAIN && c->tx->want == SHM_WANT_SHARDS) {
        x->restarts++;
        if (c->runs_others)
            rerun_missed(c->engine);
        result = run_again(c);
    }
    return result;
}

/* Runs the command again after eviction has made room in a full region. The loop ends because
 * room_command_ask allows only a few immediate tries. */
static APART enum exec_result
run_with_room(struct cmd *c)
{
    enum exec_result result = EXEC_AGAIN;
    while (result == EXEC_AGAIN && c->engine->exec.has_room) {
        c->engine->exec.has_room = false;
        const enum shm_rank rank = room_command_rank(c->engine);
        const bool borrows = rank != SHM_RANK_CLIENT;
        if (borrows)
            shm_headroom_set_rank(rank);
        result = run_again(c);
        if (result == EXEC_AGAIN && c->tx->want == SHM_WANT_SHARDS)
            result = run_with_more_shards(c);
        if (borrows)
            shm_headroom_set_rank(SHM_RANK_CLIENT);
    }
    return result;
}

/* The command has called cmd_prepare and returned, so its locks are free now. */
static APART enum exec_result
run_prepared(struct cmd *c)
{
    c->tx->want = SHM_WANT_NOTHING;
    if (prepared_make(c))
        return run_once(c);
    return exec_dispatch_must_retry(c->tx) ? EXEC_AGAIN : EXEC_DONE;
}

/* Continues a try after its first run, with any further runs that can follow at once. */
static APART enum exec_result
finish_try(struct cmd *c, enum exec_result result)
{
    if (result == EXEC_AGAIN && c->prepared == CMD_PREPARED_WANTED)
        result = run_prepared(c);
    if (result == EXEC_AGAIN && c->tx->want == SHM_WANT_SHARDS)
        result = run_with_more_shards(c);
    if (result == EXEC_AGAIN && c->engine->exec.has_room)
        result = run_with_room(c);
    /* Long commands must not queue behind a write that waits for another node. */
    bool waits_for_lock = result == EXEC_AGAIN && c->tx->want == SHM_WANT_LOCK &&
        c->engine->exec.wait != WAIT_SLOT_MOVE;
    /* A replicated write waits for a script of any length: BUSY would cost a full sync. */
    const char *busy = waits_for_lock && !c->engine->exec.applies ? script_busy_answer(c) : NULL;
    if (result == EXEC_AGAIN)
        rerun_undone(c);
    memset(c->engine->exec.more_shards, 0, sizeof c->engine->exec.more_shards);
    c->engine->exec.needs_more = false;
    if (result != EXEC_AGAIN)
        return result;
    if (!busy) {
        prepared_keep(c);
        if (waits_for_lock)
            long_queue_wait(c, long_read_any(c->engine));
        return result;
    }
    size_t mark = c->out->buf->len;
    cmd_error(c, "%s", busy);
    exec_note_refusal(c->engine, c->session, c->row, c->out, mark);
    return EXEC_DONE;
}

enum exec_result
exec_dispatch(struct cmd *c)
{
    const bool has_past = __builtin_expect(c->session->ticket != NULL, 0);
    if (has_past)
        rerun_recall(c);
    enum exec_result result = run_once(c);
    return __builtin_expect(result == EXEC_AGAIN || has_past, 0) ? finish_try(c, result) : result;
}
