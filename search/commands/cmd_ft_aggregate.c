/* cmd_ft_aggregate.c - FT.AGGREGATE, FT.CURSOR and FT.HYBRID.
 *
 * All rows are computed at once. A cursor stores those that the first reply does not have, already
 * in RESP, so reading it is copying.
 *
 * If a row's key has changed since the view, a short query runs again, as FT.SEARCH does. A long
 * one keeps its renewed rows (ft_renew.h), because its third try would stop all writers.
 *
 * Process: workers. Locks: one key's shard at a time while rows are loaded, or all in a third try;
 * the home shard, in a transaction, for a cursor. Crash: the transaction's.
 */
#include "lib/base/clock.h"
#include "lib/base/decimal.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/long/exec_threshold.h"
#include "search/aggregate/ft_aggregate.h"
#include "search/aggregate/ft_aggregate_parts.h"
#include "search/commands/cmd_ft.h"
#include "search/commands/search_call.h"
#include "search/commands/search_fanout.h"
#include "search/store/search_cursors.h"
#include "shm/alloc/shm_headroom.h"

#define CURSOR_COUNT 1000u /* rows in one reply, unless COUNT says otherwise */

/* ---- rows ---- */

/* The recursion ends at FT_LIST_DEPTH_MAX. */
static void
reply_value(struct resp_out *out, const struct ft_value *v)
{
    char digits[FT_NUMBER_CHARS];
    if (v->kind == FT_NUMBER) {
        resp_out_bulk(out, digits, ft_number_write(v->number, digits));
    } else if (v->kind == FT_STRING) {
        resp_out_bulk(out, v->text.bytes, v->text.len);
    } else if (v->kind == FT_LIST) {
        resp_out_array(out, v->count);
        for (size_t i = 0; i < v->count; i++)
            reply_value(out, &v->items[i]);
    } else {
        resp_out_null(out);
    }
}

/* Rows may share a long value, so a reply can be far larger than its table. It began at `mark`. */
static bool
reply_cells(struct search_call *call, struct resp_out *out, const struct ft_row *row, size_t mark)
{
    const size_t before = out->buf->len;
    resp_out_map(out, row->count);
    for (const struct ft_cell *cell = row->cells; cell < row->cells + row->count; cell++) {
        resp_out_bulk(out, cell->name.bytes, cell->name.len);
        reply_value(out, &cell->value);
        if (out->buf->len - mark > FT_MEMORY_MAX - FT_LEAF)
            return ft_fail(&call->work, "The rows of one query are limited to 512 MiB: use LIMIT");
    }
    return ft_step(&call->work, 10 + (out->buf->len - before) / 16);
}

static bool
reply_row(struct search_call *call, struct resp_out *out, const struct ft_row *row, size_t mark)
{
    if (out->version == 2)
        return reply_cells(call, out, row, mark);
    resp_out_map(out, 2);
    resp_out_simple(out, "extra_attributes");
    const bool ok = reply_cells(call, out, row, mark);
    resp_out_simple(out, "values");
    resp_out_array(out, 0);
    return ok;
}

static bool
reply_rows(struct search_call *call, const struct ft_table *table, size_t n)
{
    struct resp_out *out = call->cmd->out;
    const size_t mark = out->buf->len;
    search_call_reply_head(out, table->total, n, n);
    for (size_t i = 0; i < n; i++)
        if (!reply_row(call, out, &table->rows[i], mark))
            return false;
    search_call_reply_tail(out, table->total);
    return true;
}

/* ---- FT.AGGREGATE ---- */

/* As struct shm_search_cursor_sh has them. */
static bool
write_rest(struct search_call *call, const struct ft_table *table, size_t first, struct buf *rows)
{
    struct resp_out out = *call->cmd->out;
    out.buf = rows;
    for (size_t i = first; i < table->count; i++) {
        const size_t at = rows->len;
        uint64_t len = 0;
        buf_append(rows, &len, sizeof len);
        if (!reply_row(call, &out, &table->rows[i], 0))
            return false;
        if (buf_failed(rows))
            return ft_fail_memory(&call->work);
        len = rows->len - at - sizeof len;
        memcpy(rows->data + at, &len, sizeof len);
    }
    return true;
}

/* The caller holds the home shard. */
static bool
check_budget(struct search_call *call, size_t bytes)
{
    return search_cursors_fit_budget(call->cmd->engine, bytes) ||
        ft_fail(&call->work,
            "OOM all cursors together are limited to 1/%u of maxmemory or of the region: load "
            "fewer fields, use LIMIT, or delete cursors",
            SEARCH_CURSORS_SHARE);
}

/* Before the upload, which would have keys evicted if it found the region full. */
static bool
check_room(struct search_call *call, size_t bytes)
{
    bool taken;
    if (!search_call_lock(call, SEARCH_HOME_ONLY, &taken))
        return false;
    const bool ok = check_budget(call, bytes);
    const bool fits = search_cursors_fit_region(call->cmd->engine, bytes);
    if (!call->view.pinned) { /* the upload needs a pin, and a cluster's coordinator has no view */
        search_view_open(
            &call->view, call->cmd->engine, call->index, cmd_now(call->cmd), &call->work);
        search_view_pin(&call->view);
    }
    search_call_unlock(call, taken);
    if (ok && !fits)
        return ft_fail(&call->work,
            "OOM the region is too full for a cursor of this size: use LIMIT, delete cursors, or "
            "set maxmemory well below region-size");
    return ok;
}

/* Replies with the cursor's id. */
static bool
store_cursor(struct search_call *call, struct search_upload *rows, size_t bytes,
    struct shm_search_cursor_sh made)
{
    struct engine *e = call->cmd->engine;
    const int64_t now_ms = search_cursors_now_ms();
    if (!search_call_begin(call, false) || !search_cursors_expire(e, call->index->sh, now_ms))
        return false;
    if (search_cursors_count(e->region, call->index->sh) >= SEARCH_CURSORS_MAX)
        return ft_fail(&call->work, "Too many cursors allocated for index: the limit is %u",
            SEARCH_CURSORS_MAX);
    if (!check_budget(call, bytes))
        return false;
    struct shm_search_cursor_sh *cursor = search_cursors_add(e, call->index->sh, rows);
    if (!cursor)
        return false;
    cursor->total = made.total;
    cursor->count = made.count;
    cursor->protocol = (uint64_t)call->cmd->out->version;
    cursor->idle_ms = made.idle_ms;
    cursor->deadline_ms = (uint64_t)now_ms + made.idle_ms;
    resp_out_int(call->cmd->out, (int64_t)cursor->id);
    return true;
}

static bool
reply_with_cursor(struct search_call *call, const struct ft_aggregate *a, const struct ft_table *t)
{
    const bool shorter = a->cursor_idle_ms != 0 && a->cursor_idle_ms < SEARCH_CURSOR_IDLE_MS;
    const struct shm_search_cursor_sh made = {.total = t->total,
        .count = a->cursor_count ? a->cursor_count : CURSOR_COUNT,
        .idle_ms = shorter ? a->cursor_idle_ms : SEARCH_CURSOR_IDLE_MS};
    const size_t first = t->count < made.count ? t->count : made.count;
    struct buf rows = {0};
    struct search_upload upload = {0};
    resp_out_array(call->cmd->out, 2);
    if (!reply_rows(call, t, first))
        return false;
    if (first == t->count) {
        resp_out_int(call->cmd->out, 0);
        return true;
    }
    cmd_leave_read(call->cmd); /* a third try holds all shards, but a cursor needs a transaction */
    /* In a full region check_room admits only what the headroom can spare. */
    const enum shm_rank rank = shm_headroom_set_rank(SHM_RANK_BORROWER);
    const bool ok = write_rest(call, t, first, &rows) && check_room(call, rows.len) &&
        search_upload_open(&upload, call->cmd->engine, &rows) &&
        store_cursor(call, &upload, rows.len, made);
    search_upload_close(&upload);
    shm_headroom_set_rank(rank);
    buf_destroy(&rows);
    return ok;
}

typedef bool plan_read_fn(struct ft_aggregate *a, const struct ft_schema *schema,
    const struct resp_arg *words, size_t n, struct ft_settings settings, struct ft_work *w);

/* A part packs its rows instead, and leaves the table empty. */
static bool
compute_table(
    struct search_call *call, plan_read_fn *read, struct ft_aggregate *a, struct ft_table *table)
{
    struct ft_work *w = &call->work;
    *table = (struct ft_table){0};
    if (!read(a, call->index->schema, call->words, call->word_count, search_call_settings(call), w))
        return false;
    if (search_fanout_coordinates(call)) {
        const struct fanout_request all = {.timeout_ms = a->request.timeout_ms};
        struct fanout_parts parts;
        return search_fanout_gather(call, all, ft_aggregate_parts_need_scores(a), &parts) &&
            ft_aggregate_parts_merge(a, parts.all, parts.count, table, w);
    }
    if (!search_call_view(call, NULL, a->request.timeout_ms))
        return false;
    if (call->part && call->asked.only_counts)
        return search_fanout_count(call, a->request.query);
    if (!(call->part ? ft_aggregate_parts_pack(a, &call->view.ft, &call->part->out, w)
                     : ft_aggregate_run(a, &call->view.ft, table, w)))
        return false;
    call->keys_changed = call->has_renewed && call->cmd->steps < EXEC_LONG_ELEMENTS;
    return !call->keys_changed;
}

bool
cmd_ft_aggregate_answer(struct search_call *call)
{
    struct ft_aggregate a;
    struct ft_table table;
    if (!compute_table(call, ft_aggregate_read, &a, &table))
        return false;
    if (a.with_cursor && call->profile)
        return ft_fail_unsupported(&call->work, "WITHCURSOR in FT.PROFILE");
    return a.with_cursor ? reply_with_cursor(call, &a, &table)
                         : reply_rows(call, &table, table.count);
}

static const struct search_target to_aggregate = {.arg = 1, .missing = SEARCH_NO_SUCH_INDEX};

void
cmd_ft_aggregate(struct cmd *c)
{
    search_call_run(c, &to_aggregate, cmd_ft_aggregate_answer);
}

/* ---- FT.HYBRID ---- */

static bool
hybrid(struct search_call *call)
{
    struct resp_out *out = call->cmd->out;
    const size_t mark = out->buf->len;
    struct ft_aggregate a;
    struct ft_table table;
    if (!compute_table(call, ft_hybrid_read, &a, &table))
        return false;
    if (a.with_cursor)
        return ft_fail(&call->work, "WITHCURSOR is not supported in FT.HYBRID");
    resp_out_map(out, 4);
    resp_out_bulk_str(out, "total_results");
    resp_out_int(out, (int64_t)table.total);
    resp_out_bulk_str(out, "results");
    resp_out_array(out, table.count);
    for (size_t i = 0; i < table.count; i++)
        if (!reply_cells(call, out, &table.rows[i], mark))
            return false;
    resp_out_bulk_str(out, "warnings");
    resp_out_array(out, 0);
    resp_out_bulk_str(out, "execution_time");
    resp_out_double(out, (double)(clock_ns() - call->began_ns) / 1e6);
    return true;
}

void
cmd_ft_hybrid(struct cmd *c)
{
    search_call_run(c, &to_aggregate, hybrid);
}

/* ---- FT.CURSOR ---- */

static bool
read_number(const struct resp_arg *word, int64_t *number)
{
    return decimal_read(word->data, word->len, number) && *number >= 0;
}

/* The length of the row that begins at *at, which it moves to the row's reply. */
static uint64_t
read_length(const struct shm_region *r, const struct shm_search_cursor_sh *cursor, uint64_t *at)
{
    uint64_t len;
    shm_blob_read(r, &cursor->rows, *at, (char *)&len, sizeof len);
    *at += sizeof len;
    return len;
}

static bool
reply_stored(struct search_call *call, const struct shm_search_cursor_sh *cursor, uint64_t count,
    uint64_t *end)
{
    const struct shm_region *r = call->cmd->engine->region;
    struct resp_out *out = call->cmd->out;
    size_t n = 0;
    for (*end = cursor->start; n < count && *end < cursor->rows.len; n++) {
        const uint64_t len = read_length(r, cursor, end);
        *end += len;
        if (!cmd_step(call->cmd, 1 + len / 1024))
            return false;
    }
    search_call_reply_head(out, cursor->total, n, n);
    for (uint64_t at = cursor->start; at < *end;) {
        const uint64_t len = read_length(r, cursor, &at);
        char *to = resp_out_room(out, len);
        if (!to)
            return ft_fail_memory(&call->work);
        shm_blob_read(r, &cursor->rows, at, to, len);
        out->buf->len += len;
        at += len;
    }
    search_call_reply_tail(out, cursor->total);
    return true;
}

static bool
read_cursor(struct search_call *call, struct shm_search_cursor_sh *cursor, int64_t count)
{
    struct cmd *c = call->cmd;
    uint64_t end;
    if (cursor->protocol != (uint64_t)c->out->version)
        return ft_fail(&call->work,
            "The cursor was created in RESP%d and must be read with the same protocol",
            (int)cursor->protocol);
    resp_out_array(c->out, 2);
    if (!reply_stored(call, cursor, count ? (uint64_t)count : cursor->count, &end))
        return false;
    resp_out_int(c->out, end < cursor->rows.len ? (int64_t)cursor->id : 0);
    if (end == cursor->rows.len)
        return search_cursors_remove(c->engine, call->index->sh, cursor);
    return shm_tx_set64(c->tx, &cursor->start, end) &&
        shm_tx_set64(
            c->tx, &cursor->deadline_ms, (uint64_t)search_cursors_now_ms() + cursor->idle_ms);
}

/* Sets *found, and then replies. */
static bool
use_own_cursor(struct search_call *call, uint64_t id, int64_t count, bool *found)
{
    struct cmd *c = call->cmd;
    bool taken;
    /* Looks without a transaction first, because the command may have to wait for other nodes. */
    if (!search_call_lock(call, SEARCH_HOME_ONLY, &taken))
        return false;
    *found = search_cursors_find(c->engine->region, call->index->sh, id) != NULL;
    search_call_unlock(call, taken);
    if (!*found || !search_call_begin(call, false))
        return !*found;
    struct shm_search_cursor_sh *cursor = search_cursors_find(
        c->engine->region, call->index->sh, id);
    if (!cursor) {
        c->tx->want = SHM_WANT_LOCK; /* it has just gone: the command runs again */
        return false;
    }
    if (cmd_arg_is(c, 1, "read"))
        return read_cursor(call, cursor, count);
    resp_out_ok(c->out);
    return search_cursors_remove(c->engine, call->index->sh, cursor);
}

/* The same with the nodes that the id fits. The part of the one that has the cursor is its reply. */
static bool
use_remote_cursor(struct search_call *call, uint64_t id, bool *found)
{
    const struct fanout_request request = {
        .kind = FANOUT_NODES, .prefix = id % (1u << FANOUT_PREFIX_BITS), .timeout_ms = -1};
    struct fanout_parts parts;
    if (!search_fanout_gather(call, request, false, &parts))
        return false;
    for (size_t i = 0; i < parts.count && !*found; i++)
        if ((*found = parts.all[i].left > 0))
            resp_out_raw(call->cmd->out, parts.all[i].at, parts.all[i].left);
    return true;
}

static bool
use_cursor(struct search_call *call)
{
    struct cmd *c = call->cmd;
    int64_t id, count = 0;
    bool found;
    if (c->argc != 4 &&
        !(c->argc == 6 && cmd_arg_is(c, 4, "count") && read_number(&c->argv[5], &count)))
        return ft_fail(&call->work, "Bad arguments: only COUNT and a number may follow the cursor");
    if (!read_number(&call->words[0], &id))
        return ft_fail(&call->work, "Bad cursor ID");
    if (call->part && call->part->has_leaving) /* it names no slots */
        return ft_fail(&call->work, FANOUT_DAMAGED);
    if (!use_own_cursor(call, (uint64_t)id, count, &found) ||
        (!found && search_fanout_coordinates(call) &&
            !use_remote_cursor(call, (uint64_t)id, &found)))
        return false;
    if (found && call->part)
        buf_append(&call->part->out, c->out->buf->data, c->out->buf->len);
    if (found || call->part)
        return true;
    return cmd_arg_is(c, 1, "read")
        ? ft_fail(&call->work, "Cursor not found, id: %.*s", FT_SHOW(search_text(call->words)))
        : ft_fail(&call->work, "Cursor does not exist");
}

void
cmd_ft_cursor(struct cmd *c)
{
    static const struct search_target target = {.arg = 2, .missing = SEARCH_NO_SUCH_INDEX};
    if (cmd_arg_is(c, 1, "read") || (cmd_arg_is(c, 1, "del") && c->argc == 4))
        search_call_run(c, &target, use_cursor);
    else if (cmd_arg_is(c, 1, "gc") || cmd_arg_is(c, 1, "profile"))
        cmd_error(c, "FT.CURSOR %s is not supported by kv-stash",
            cmd_arg_is(c, 1, "gc") ? "GC" : "PROFILE");
    else
        cmd_error(
            c, "Unknown subcommand: FT.CURSOR takes READ index id [COUNT n], or DEL index id");
}
