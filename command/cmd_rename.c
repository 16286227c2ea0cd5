/* cmd_rename.c - values that go to another key or database: RENAME, RENAMENX, COPY, MOVE.
 *
 * Blocks belong to a shard. Within one, a renamed or moved value keeps its blocks and only the entry is made anew, so
 * that costs the same at any size. One for another shard, or for a second key, is copied: if it is large, before the command has its locks
 * for good (carry.h), so it comes again meanwhile.
 *
 * Process: workers. Locks: exec.c took those of both keys. Crash: changes are the transaction's.
 */
#include "command/carry.h"
#include "types/common/cmd_rows.h"
#include "runtime/exec/apart_value.h"
#include "runtime/value/type_value.h"

/* Does the value part fit an entry with any key? That of a string or a sketch may fill its block, so that a
 * longer key needs the value in a blob: then it is copied. All others leave room for the longest key. */
static bool
fits_any_key(const struct key_ref *ref)
{
    const struct shm_entry_sh *e = ref->place.entry;
    return !type_is_flat(e) || type_value_needs_lock(e);
}

static bool
can_share(const struct key_ref *from, const struct key_ref *to)
{
    return from->shard == to->shard && fits_any_key(from);
}

/* To be asked before anything is changed. False: the command comes again, or tx->want. */
static bool
may_copy(struct cmd *c, const struct key_ref *from, const struct key_ref *to, enum carry *carry)
{
    *carry = carry_value(c, from, to);
    return *carry != CARRY_LATER && c->tx->want == SHM_WANT_NOTHING;
}

/* Puts a copy of `from`'s value and expiry in `to`'s place. */
static bool
copy_value(struct cmd *c, const struct key_ref *from, struct key_ref *to, enum carry carry)
{
    struct type_take take = {0};
    const struct shm_entry_sh *e = from->place.entry;
    if (carry == CARRY_DONE) {
        struct shm_entry_sh *copy = carry_take(c);
        if (!copy || !apart_value_share(c, copy, shm_entry_expiry(e), to))
            return false;
        shm_tx_free(c->tx, shm_off_of(c->engine->region, copy));
        return true;
    }
    keyspace_new_value(c, to, shm_entry_type(e), &take.at);
    to->expiry_ms = shm_entry_expiry(e);
    return type_value_copy(&take, e, from->shard);
}

/* To Redis a key that takes another's place is a new one. If there is none, keyspace_put tells it. */
static void
tell_new(struct cmd *c, const struct key_ref *to)
{
    if (keyspace_found(to))
        keyspace_event(c, to, KEYSPACE_NEW, "new");
}

/* `to` gets the value of `from`, which ends. False: tx->want, or the command comes again. */
static bool
move_value(struct cmd *c, struct key_ref *from, struct key_ref *to)
{
    struct key_ref again; /* what was found before is not valid after a change in the shard */
    enum carry carry;
    bool shared = can_share(from, to);
    if (!shared && !may_copy(c, from, to, &carry))
        return false;
    tell_new(c, to);
    const struct shm_entry_sh *e = from->place.entry;
    if (!(shared ? apart_value_share(c, e, shm_entry_expiry(e), to) : copy_value(c, from, to, carry)))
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

/* 1 renamed (or nothing to do), 0 the new name exists and `nx`, -1 an error reply was written or tx->want. */
static int
rename_key(struct cmd *c, bool nx)
{
    struct key_ref from, to;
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
    if (!move_value(c, &from, &to))
        return -1;
    keyspace_changed(c, &from, KEYSPACE_GENERIC, "rename_from", 1);
    keyspace_changed(c, &to, KEYSPACE_GENERIC, "rename_to", 0);
    keyspace_overwritten(c, &to, was, is);
    return 1;
}

void
cmd_rename(struct cmd *c)
{
    if (rename_key(c, false) > 0)
        resp_out_ok(c->out);
    carry_end(c);
}

void
cmd_renamenx(struct cmd *c)
{
    int done = rename_key(c, true);
    if (done >= 0)
        resp_out_int(c->out, done);
    carry_end(c);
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

static void
copy_key(struct cmd *c)
{
    struct key_ref from, to;
    enum carry carry;
    unsigned db;
    bool replace;
    if (!copy_options(c, &db, &replace))
        return;
    if (c->engine->cluster && (c->db != 0 || db != 0)) {
        cmd_error(c, "ERR Copying to another database is not allowed in cluster mode");
        return;
    }
    if (db == c->db && is_same_name(c)) {
        error_same_object(c);
        return;
    }
    if (!keyspace_read(c, 0, &from) || (keyspace_find(c, db, cmd_arg(c, 2), cmd_arg_len(c, 2), true, &to) && !replace)) {
        resp_out_int(c->out, 0);
        return;
    }
    keyspace_peek(c, 0, &from); /* again: an expired `to` may have been deleted */
    unsigned was = keyspace_type(&to), is = keyspace_type(&from);
    if (!may_copy(c, &from, &to, &carry))
        return;
    tell_new(c, &to);
    if (!copy_value(c, &from, &to, carry))
        return;
    keyspace_changed(c, &to, KEYSPACE_GENERIC, "copy_to", 1);
    keyspace_overwritten(c, &to, was, is);
    resp_out_int(c->out, 1);
}

void
cmd_copy(struct cmd *c)
{
    copy_key(c);
    carry_end(c);
}

static void
move_key(struct cmd *c)
{
    struct key_ref from, to;
    unsigned db;
    if (c->engine->cluster) {
        cmd_error(c, "ERR MOVE is not allowed in cluster mode");
        return;
    }
    if (!database_of(c, 2, &db))
        return;
    if (db == c->db) {
        error_same_object(c);
        return;
    }
    if (!keyspace_write(c, 0, &from) || keyspace_find(c, db, cmd_arg(c, 1), cmd_arg_len(c, 1), true, &to)) {
        resp_out_int(c->out, 0);
        return;
    }
    if (!move_value(c, &from, &to))
        return;
    keyspace_changed(c, &from, KEYSPACE_GENERIC, "move_from", 1);
    keyspace_changed(c, &to, KEYSPACE_GENERIC, "move_to", 0);
    resp_out_int(c->out, 1);
}

void
cmd_move(struct cmd *c)
{
    move_key(c);
    carry_end(c);
}
