/* cmd_rename.c - values that go to another key or database: RENAME, RENAMENX, COPY, MOVE.
 *
 * Blocks belong to a shard. Within one, a renamed or moved value keeps its blocks and only the entry is made anew, so
 * that costs the same at any size. A large value takes its spans along to another shard (value/type_transfer.h). Where it
 * cannot, and for a second key, it is copied. An offload worker plans or copies before the transaction begins
 * (long/stored.h). MOVE stays in its shard, so it copies only small strings, unless database-limit is set.
 *
 * Process: workers. Locks: exec.c took those of both keys. Crash: changes are the transaction's.
 */
#include "shm/alloc/shm_account.h"
#include "runtime/memory/room_command.h"
#include "shm/shm_keep.h"
#include "types/common/cmd_rows.h"
#include "runtime/long/apart_value.h"
#include "runtime/long/exec_threshold.h"
#include "runtime/long/stored.h"
#include "runtime/value/type_transfer.h"
#include "runtime/value/type_value.h"
#include "types/series/series_links.h"
#include "runtime/exec/replay.h"

#define WORK_UNDER_LOCKS EXEC_THRESHOLD(100000u) /* blocks are copied in some 20 ms */

/* Does the value part fit an entry with any key? That of a string or a sketch may fill its block, so that a
 * longer key needs the value in a blob: then it is copied. So is a packed sorted set that leaves too little room. */
static bool
fits_any_key(const struct key_ref *ref)
{
    const struct shm_entry_sh *e = ref->place.entry;
    if (type_is_flat(e))
        return type_value_needs_lock(e);
    return shm_entry_size_for(SHM_KEY_INLINE_MAX, shm_entry_vlen(e), true) <= SHM_BLOCK_MAX;
}

/* Blocks stay in the account of their database (shm_account.h). */
static bool
can_share(const struct key_ref *from, const struct key_ref *to)
{
    return from->shard == to->shard && fits_any_key(from) &&
        (from->db == to->db || !shm_account_any(from->tree.region, from->shard));
}

/* Does key number 1 have an entry in this database? Only a hint, whether a copy will be needed. */
static bool
has_target(struct cmd *c, unsigned db)
{
    struct key_ref to;
    return keyspace_find_at(c, db, c->keys[1].position, cmd_arg(c, 2), cmd_arg_len(c, 2), &to);
}

/* To Redis a key that takes another's place is a new one. If there is none, keyspace_put tells it. */
static void
tell_new(struct cmd *c, const struct key_ref *to)
{
    if (keyspace_found(to))
        keyspace_event(c, to, KEYSPACE_NEW, "new");
}

/* `to` gets the value of `from`, which ends. shared: its blocks are in the shard and account of `to`. copy: see
 * stored_copy. False: tx->want. */
static bool
move_value(struct cmd *c, bool shared, const struct type_at *copy, struct key_ref *from, struct key_ref *to)
{
    struct key_ref again; /* what was found before is not valid after a change in the shard */
    if (c->tx->want != SHM_WANT_NOTHING)
        return false;
    tell_new(c, to);
    const struct shm_entry_sh *e = from->place.entry;
    if (!(shared ? apart_value_share(c, e, shm_entry_expiry(e), to) : stored_copy(c, copy, from, to)))
        return false;
    xassert(keyspace_find(c, from->db, from->name, from->name_len, true, &again));
    return shared ? keyspace_delete_shell(c, &again) : keyspace_delete(c, &again);
}

static bool
is_same_name(const struct cmd *c)
{
    return cmd_arg_len(c, 1) == cmd_arg_len(c, 2) && memcmp(cmd_arg(c, 1), cmd_arg(c, 2), cmd_arg_len(c, 1)) == 0;
}

static void
error_same_object(struct cmd *c)
{
    cmd_error(c, "ERR source and destination objects are the same");
}

/* A database number; false: error reply. */
static bool
database_of(struct cmd *c, int arg, unsigned *db)
{
    int64_t v;
    if (!cmd_arg_int(c, arg, &v))
        return false;
    if (v < INT32_MIN || v > INT32_MAX) {
        cmd_error(c, "ERR value is out of range, value must between %d and %d", INT32_MIN, INT32_MAX);
        return false;
    }
    if (v < 0 || v >= c->engine->region->databases) {
        cmd_error(c, "ERR DB index is out of range");
        return false;
    }
    *db = (unsigned)v;
    return true;
}

/* ---- RENAME ------------------------------------------------------------------------------------------------------- */

static bool
plan_transfer(struct cmd *c, struct type_transfer *t, const struct key_ref *from, uint64_t most_work)
{
    if (from->shard == c->keys[1].shard || !fits_any_key(from) || !replay_could_copy(c, 0) ||
        !type_transfer_plan(t, c->engine->region, from->shard, from->place.entry, most_work))
        return false;
    if (!replay_could_copy(c, t->blocks.bytes))
        type_transfer_close(t);
    return t->entry != NULL;
}

/* Before the transaction. A copy that is made now keeps no client waiting, so it is better than much work under the
 * locks. False: there is no plan. */
static bool
plan_transfer_ahead(struct cmd *c, struct type_transfer *t)
{
    struct key_ref from;
    return stored_is_ahead(c) && keyspace_peek(c, 0, &from) &&
        !shm_keep_needs(&from.tree, from.position, from.place.entry) &&
        plan_transfer(c, t, &from, WORK_UNDER_LOCKS);
}

/* Takes the value's blocks to the shard of `to`. t: the plan that was made ahead, if any. False: the value has to be
 * copied, or tx->want. */
static bool
transfer_value(struct cmd *c, struct type_transfer *t, const struct key_ref *from, const struct key_ref *to)
{
    if (c->tx->want != SHM_WANT_NOTHING)
        return false;
    xassert(!t->entry || t->entry == from->place.entry);
    if (t->entry && type_transfer_is_kept(c->engine->region, t->entry)) {
        c->tx->want = SHM_WANT_LOCK; /* a snapshot has begun meanwhile; the next try copies ahead */
        return false;
    }
    return (t->entry ? type_transfer_renew(t) : plan_transfer(c, t, from, TYPE_TRANSFER_ANY_WORK)) &&
        type_transfer_apply(t, c->tx, to->shard);
}

/* 1 renamed (or nothing to do), 0 the new name exists and `nx`, -1 an error reply was written or tx->want. */
static int
rename_with(struct cmd *c, bool nx, struct type_transfer *t)
{
    struct key_ref from, to;
    struct type_at copy;
    if (!stored_copy_ahead(c, (!nx || !has_target(c, c->db)) && !plan_transfer_ahead(c, t), &copy))
        return -1;
    if (!keyspace_write(c, 0, &from)) {
        cmd_error_no_such_key(c);
        return -1;
    }
    if (is_same_name(c))
        return !nx;
    if (keyspace_write(c, 1, &to) && nx)
        return 0;
    keyspace_write(c, 0, &from); /* again: an expired `to` may have been deleted */
    unsigned was = keyspace_type(&to), is = keyspace_type(&from);
    if (is == SHM_TYPE_SERIES && !series_links_allow_rename(c, &from, &to))
        return -1;
    const bool shared = can_share(&from, &to) || (!copy.entry && transfer_value(c, t, &from, &to));
    if (!move_value(c, shared, &copy, &from, &to) ||
        (is == SHM_TYPE_SERIES && !series_links_renamed(c, &from, &to)) || !keyspace_loaded(c, &to))
        return -1;
    keyspace_changed(c, &from, KEYSPACE_GENERIC, "rename_from", 1);
    keyspace_changed(c, &to, KEYSPACE_GENERIC, "rename_to", 0);
    keyspace_overwritten(c, &to, was, is);
    return 1;
}

static int
rename_key(struct cmd *c, bool nx)
{
    struct type_transfer t = {0};
    room_command_limit_growth(c);
    const int done = rename_with(c, nx, &t);
    type_transfer_close(&t);
    return done;
}

void
cmd_rename(struct cmd *c)
{
    if (rename_key(c, false) > 0)
        resp_out_ok(c->out);
}

void
cmd_renamenx(struct cmd *c)
{
    int done = rename_key(c, true);
    if (done >= 0)
        resp_out_int(c->out, done);
}

/* ---- COPY and MOVE ---------------------------------------------------------------------------------------------------- */

static bool
copy_options(struct cmd *c, unsigned *db, bool *replace)
{
    *db = c->db;
    *replace = false;
    for (int i = 3; i < c->argc; i++) {
        if (cmd_arg_is(c, i, "replace")) {
            *replace = true;
        } else if (cmd_arg_is(c, i, "db") && i + 1 < c->argc) {
            if (!database_of(c, ++i, db))
                return false;
        } else {
            cmd_error_syntax(c);
            return false;
        }
    }
    return true;
}

void
cmd_copy(struct cmd *c)
{
    struct key_ref from, to;
    struct type_at copy;
    unsigned db;
    bool replace;
    if (!copy_options(c, &db, &replace))
        return;
    if (replay_has_cluster_limits(c) && (c->db != 0 || db != 0)) {
        cmd_error(c, "ERR Copying to another database is not allowed in cluster mode");
        return;
    }
    if (db == c->db && is_same_name(c)) {
        error_same_object(c);
        return;
    }
    if (!stored_copy_ahead(c, replace || !has_target(c, db), &copy))
        return;
    if (!keyspace_read(c, 0, &from) || (keyspace_find(c, db, cmd_arg(c, 2), cmd_arg_len(c, 2), true, &to) && !replace)) {
        resp_out_int(c->out, 0);
        return;
    }
    keyspace_peek(c, 0, &from); /* again: an expired `to` may have been deleted */
    unsigned was = keyspace_type(&to), is = keyspace_type(&from);
    if (c->tx->want != SHM_WANT_NOTHING)
        return;
    tell_new(c, &to);
    if (!stored_copy(c, &copy, &from, &to) || (is == SHM_TYPE_SERIES && !series_links_clear(c, &to)) || !keyspace_loaded(c, &to))
        return;
    keyspace_changed(c, &to, KEYSPACE_GENERIC, "copy_to", 1);
    keyspace_overwritten(c, &to, was, is);
    resp_out_int(c->out, 1);
}

void
cmd_move(struct cmd *c)
{
    struct key_ref from, to;
    unsigned db;
    const bool replace = c->argc > 3;
    if (replace && (c->argc > 4 || !cmd_arg_is(c, 3, "replace"))) {
        cmd_error_arity(c); /* as in Redis, whose MOVE has no option */
        return;
    }
    if (replay_has_cluster_limits(c)) {
        cmd_error(c, "ERR MOVE is not allowed in cluster mode");
        return;
    }
    if (!database_of(c, 2, &db))
        return;
    if (db == c->db) {
        error_same_object(c);
        return;
    }
    room_command_limit_growth(c);
    if (!keyspace_write(c, 0, &from) || (keyspace_find(c, db, cmd_arg(c, 1), cmd_arg_len(c, 1), true, &to) && !replace)) {
        resp_out_int(c->out, 0);
        return;
    }
    const unsigned was = keyspace_type(&to), is = keyspace_type(&from);
    if (!move_value(c, can_share(&from, &to), &(struct type_at){0}, &from, &to) || !keyspace_loaded(c, &to))
        return;
    keyspace_changed(c, &from, KEYSPACE_GENERIC, "move_from", 1);
    keyspace_changed(c, &to, KEYSPACE_GENERIC, "move_to", 0);
    keyspace_overwritten(c, &to, was, is);
    if (was != KEYSPACE_NO_TYPE)
        keyspace_log_delete(c, db, cmd_arg(c, 1), cmd_arg_len(c, 1));
    if (replace) /* Redis and older replicas refuse the option */
        cmd_effectf(c, "MOVE %b %l", cmd_arg(c, 1), cmd_arg_len(c, 1), (int64_t)db);
    resp_out_int(c->out, 1);
}
