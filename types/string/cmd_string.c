/* cmd_string.c - the string commands: SET and its relatives, several keys, ranges (counters: cmd_incr.c; LCS: cmd_lcs.c).
 *
 * Each function is one row of the table (command_table.c); what a value looks like in the region is runtime/value/type_string.h's
 * business. Options are parsed, and errors answered, in Redis 7.0.15's order.
 *
 * Process: workers. Locks: exec.c took those of the keys. Crash: changes are the transaction's.
 */
#include "runtime/value/type_cold.h"
#include "runtime/memory/room_command.h"
#include "types/common/cmd_rows.h"
#include "types/string/cmd_string.h"
#include "types/string/string_options.h"
#include "types/common/touches.h"
#include "runtime/long/exec_offload.h"
#include "runtime/exec/keyspace.h"
#include "runtime/exec/replay.h"
#include "runtime/long/stored.h"

/* ---- storing ---------------------------------------------------------------------------------------------- */

/* What the key takes in an entry, as the plans want to know it. */
static size_t
key_part(const struct key_ref *ref)
{
    return type_string_key_part(ref->name_len);
}

bool
cmd_string_store(struct cmd *c, struct key_ref *ref, const struct string_plan *plan, int64_t expiry_ms)
{
    struct shm_entry_sh *e = ref->place.entry;
    bool same_shape = e != NULL && shm_entry_is(e, SHM_TYPE_STRING) && (shm_entry_expiry(e) != -1) == (expiry_ms != -1);
    if (same_shape)
        switch (type_string_set(c->tx, ref->shard, e, plan)) {
        case TYPE_DONE:
            return expiry_ms == -1 || keyspace_set_expiry(c, ref, expiry_ms);
        case TYPE_FAILED:
            return false;
        case TYPE_REPLACE:
            break;
        }
    return keyspace_put_string(c, ref, plan, expiry_ms);
}

bool
cmd_string_store_bytes(struct cmd *c, struct key_ref *ref, const struct resp_arg *value, int64_t expiry_ms)
{
    struct string_plan plan;
    type_string_plan_set(&plan, value->data, value->len, key_part(ref));
    type_cold_plan(&plan, c->tx, key_part(ref));
    keyspace_overwritten(c, ref, keyspace_type(ref), SHM_TYPE_STRING);
    return cmd_string_store(c, ref, &plan, expiry_ms);
}

int64_t
cmd_string_expiry(const struct key_ref *ref)
{
    return ref->place.entry ? shm_entry_expiry(ref->place.entry) : -1;
}

/* Overwrites and extends the value from `at` on; makes raw. */
bool
cmd_string_write(struct cmd *c, struct key_ref *ref, size_t at, const char *bytes, size_t n)
{
    struct string_view old;
    struct string_plan plan;
    struct shm_entry_sh *e = ref->place.entry;
    if (e != NULL && n > 0)
        switch (type_string_write(c->tx, ref->shard, e, at, bytes, n)) {
        case TYPE_DONE:
            return true;
        case TYPE_FAILED:
            return false;
        case TYPE_REPLACE:
            break;
        }
    cmd_string_view(c, ref, &old);
    type_string_plan_splice(&plan, &old, at, bytes, n, key_part(ref));
    return keyspace_put_string(c, ref, &plan, cmd_string_expiry(ref));
}

void
cmd_string_view(const struct cmd *c, const struct key_ref *ref, struct string_view *v)
{
    if (ref->place.entry)
        type_string_view(v, c->engine->region, ref->place.entry);
    else
        type_string_view_bytes(v, "", 0);
}

/* ---- SET and its short forms --------------------------------------------------------------------------------- */

/* Answers with the key's string, by `write`, or null; false after -WRONGTYPE. */
static inline bool
reply_string(struct cmd *c, const struct key_ref *ref,
    void (*write)(struct cmd *c, const struct string_view *v))
{
    if (!keyspace_found(ref)) {
        resp_out_null(c->out);
        return true;
    }
    if (!keyspace_type_ok(c, ref, SHM_TYPE_STRING))
        return false;
    struct string_view v;
    type_string_view(&v, c->engine->region, ref->place.entry);
    write(c, &v);
    return true;
}

/* For a command that reads the key's whole string before it changes the key. With a long string it
 * does so before its transaction, which stored_changed begins (long/stored.h). False: it is to
 * return, and comes again. */
static bool
may_read_old(struct cmd *c, const struct key_ref *ref)
{
    struct string_view v;
    if (!keyspace_found(ref) || !shm_entry_is(ref->place.entry, SHM_TYPE_STRING))
        return true;
    cmd_string_view(c, ref, &v);
    return !exec_offload_large(c, v.len / TOUCHES_ELEMENT_BYTES);
}

/* Looks the key up for such a command, and counts a hit or a miss. False: it comes again. */
static bool
open_old(struct cmd *c, struct key_ref *ref)
{
    bool found = keyspace_write(c, 0, ref);
    if (!may_read_old(c, ref))
        return false;
    keyspace_count(c, found);
    return true;
}

static bool
reply_old(struct cmd *c, const struct key_ref *ref)
{
    return reply_string(c, ref, cmd_out_view);
}

/* Others get what came of the options: their clock, or their old value, may differ. */
static void
set_effect(struct cmd *c, const struct key_ref *ref, const struct resp_arg *value, const struct string_options *o, int64_t expiry_ms)
{
    if (o->time)
        cmd_effectf(c, "SET %b %b PXAT %l", ref->name, ref->name_len, value->data, value->len, expiry_ms);
    else if (o->flags & (STRING_GET | STRING_COMPARES))
        cmd_effectf(c, o->flags & STRING_KEEPTTL ? "SET %b %b KEEPTTL" : "SET %b %b", ref->name, ref->name_len, value->data,
            value->len);
}

/* SET with options; `value` stands at argument val. */
static void
set_general(struct cmd *c, const struct string_options *o, int val, void (*reply)(struct cmd *c, bool stored))
{
    struct key_ref ref;
    int64_t when_ms;
    if (!string_options_time(c, o, &when_ms))
        return;
    bool found = keyspace_write(c, 0, &ref);
    bool reads_old = o->flags & (STRING_GET | STRING_IFDEQ | STRING_IFDNE);
    if (reads_old && !may_read_old(c, &ref))
        return;
    if ((o->flags & STRING_COMPARES) && !keyspace_type_ok(c, &ref, SHM_TYPE_STRING))
        return;
    bool holds = string_holds(c, o, &ref);
    if (o->flags & STRING_GET) {
        keyspace_count(c, found);
        if (!reply_old(c, &ref))
            return;
    }
    if (!holds) {
        if (!(o->flags & STRING_GET))
            reply(c, false);
        return;
    }
    if (reads_old && !stored_changed(c, &ref, NULL))
        return;
    if (o->flags & STRING_KEEPTTL)
        when_ms = cmd_string_expiry(&ref);
    if (!cmd_string_store_bytes(c, &ref, &c->argv[val], when_ms))
        return;
    keyspace_changed(c, &ref, KEYSPACE_STRING, "set", 1);
    if (o->time)
        keyspace_changed(c, &ref, KEYSPACE_GENERIC, "expire", 0);
    set_effect(c, &ref, &c->argv[val], o, when_ms);
    if (!(o->flags & STRING_GET))
        reply(c, true);
}

static void
reply_ok_or_null(struct cmd *c, bool stored)
{
    if (stored)
        resp_out_ok(c->out);
    else
        resp_out_null(c->out);
}

static void
reply_one_or_zero(struct cmd *c, bool stored)
{
    resp_out_int(c->out, stored);
}

void
cmd_set(struct cmd *c)
{
    if (c->argc > 3) {
        struct string_options o;
        if (string_options_read(c, 3, STRING_OF_SET, &o))
            set_general(c, &o, 2, reply_ok_or_null);
        return;
    }
    struct key_ref ref;
    keyspace_write(c, 0, &ref);
    if (!cmd_string_store_bytes(c, &ref, &c->argv[2], -1))
        return;
    keyspace_changed(c, &ref, KEYSPACE_STRING, "set", 1);
    resp_out_ok(c->out);
}

void
cmd_setnx(struct cmd *c)
{
    set_general(c, &(struct string_options){.flags = STRING_NX}, 2, reply_one_or_zero);
}

void
cmd_setex(struct cmd *c)
{
    set_general(c, &(struct string_options){.flags = STRING_EX, .time = 2}, 3, reply_ok_or_null);
}

void
cmd_psetex(struct cmd *c)
{
    set_general(c, &(struct string_options){.flags = STRING_PX, .time = 2}, 3, reply_ok_or_null);
}

void
cmd_getset(struct cmd *c)
{
    struct key_ref ref;
    if (!open_old(c, &ref) || !reply_old(c, &ref) || !stored_changed(c, &ref, NULL) ||
        !cmd_string_store_bytes(c, &ref, &c->argv[2], -1))
        return;
    keyspace_changed(c, &ref, KEYSPACE_STRING, "set", 1);
    cmd_effectf(c, "SET %b %b", ref.name, ref.name_len, c->argv[2].data, c->argv[2].len);
}

/* ---- reading ----------------------------------------------------------------------------------------------------- */

void
cmd_get(struct cmd *c)
{
    struct key_ref ref;
    keyspace_read(c, 0, &ref);
    reply_string(c, &ref, cmd_reply_view);
}

void
cmd_getdel(struct cmd *c)
{
    struct key_ref ref;
    if (!open_old(c, &ref) || !reply_old(c, &ref) || !keyspace_found(&ref) ||
        !stored_changed(c, &ref, NULL) || !keyspace_delete(c, &ref))
        return;
    keyspace_changed(c, &ref, KEYSPACE_GENERIC, "del", 1);
    cmd_effectf(c, "DEL %b", ref.name, ref.name_len);
}

/* What GETEX's options do to the key that was found. */
static void
getex_apply(struct cmd *c, struct key_ref *ref, const struct string_options *o, int64_t when_ms)
{
    if ((o->flags & (STRING_EXAT | STRING_PXAT)) && cmd_is_over(c, when_ms)) {
        if (!keyspace_delete(c, ref))
            return;
        cmd_effectf(c, "DEL %b", ref->name, ref->name_len);
        keyspace_changed(c, ref, KEYSPACE_GENERIC, "del", 1);
    } else if (o->time) {
        if (cmd_string_expiry(ref) == -1)
            room_command_limit_growth(c);
        if (!keyspace_set_expiry(c, ref, when_ms))
            return;
        cmd_effectf(c, "PEXPIREAT %b %l", ref->name, ref->name_len, when_ms);
        keyspace_changed(c, ref, KEYSPACE_GENERIC, "expire", 1);
    } else {
        if (!(o->flags & STRING_PERSIST) || cmd_string_expiry(ref) == -1 || !keyspace_set_expiry(c, ref, -1))
            return;
        cmd_effectf(c, "PERSIST %b", ref->name, ref->name_len);
        keyspace_changed(c, ref, KEYSPACE_GENERIC, "persist", 1);
    }
}

void
cmd_getex(struct cmd *c)
{
    struct string_options o;
    struct key_ref ref;
    int64_t when_ms;
    if (!string_options_read(c, 2, STRING_OF_GETEX, &o) || !open_old(c, &ref))
        return;
    if (!keyspace_found(&ref)) {
        resp_out_null(c->out);
        return;
    }
    if (!keyspace_type_ok(c, &ref, SHM_TYPE_STRING) || !string_options_time(c, &o, &when_ms))
        return;
    reply_old(c, &ref);
    if (stored_changed(c, &ref, NULL))
        getex_apply(c, &ref, &o, when_ms);
}

void
cmd_strlen(struct cmd *c)
{
    struct key_ref ref;
    struct string_view v;
    keyspace_read(c, 0, &ref);
    if (!keyspace_type_ok(c, &ref, SHM_TYPE_STRING))
        return;
    cmd_string_view(c, &ref, &v);
    resp_out_int(c->out, (int64_t)v.len);
}

void
cmd_getrange(struct cmd *c)
{
    struct key_ref ref;
    struct string_view v;
    int64_t start, end;
    if (!cmd_arg_int(c, 2, &start) || !cmd_arg_int(c, 3, &end))
        return;
    keyspace_read(c, 0, &ref);
    if (!keyspace_type_ok(c, &ref, SHM_TYPE_STRING))
        return;
    cmd_string_view(c, &ref, &v);
    int64_t len = (int64_t)v.len;
    bool none = start < 0 && end < 0 && start > end;
    if (start < 0)
        start = start < -len ? 0 : len + start;
    if (end < 0)
        end = end < -len ? 0 : len + end;
    if (end >= len)
        end = len - 1;
    if (none || start > end || len == 0)
        resp_out_bulk(c->out, "", 0);
    else if (!exec_offload_large(c, (uint64_t)(end - start + 1) / TOUCHES_ELEMENT_BYTES))
        cmd_out_view_range(c, &v, (size_t)start, (size_t)(end - start + 1));
}

void
cmd_mget(struct cmd *c)
{
    uint64_t bytes = 0;
    resp_out_array(c->out, c->nkeys);
    for (unsigned k = 0; k < c->nkeys; k++) {
        struct key_ref ref;
        struct string_view v;
        if (!keyspace_read(c, k, &ref) || !shm_entry_is(ref.place.entry, SHM_TYPE_STRING)) {
            resp_out_null(c->out);
            continue;
        }
        type_string_view(&v, c->engine->region, ref.place.entry);
        bytes += v.len;
        if (exec_offload_large(c, bytes / TOUCHES_ELEMENT_BYTES))
            return;
        cmd_out_view(c, &v);
    }
}

/* ---- several keys -------------------------------------------------------------------------------------------------- */

static bool
store_pairs(struct cmd *c)
{
    for (unsigned k = 0; k < c->nkeys; k++) {
        struct key_ref ref;
        keyspace_write(c, k, &ref);
        if (!cmd_string_store_bytes(c, &ref, &c->argv[c->keys[k].arg + 1], -1))
            return false;
        keyspace_changed(c, &ref, KEYSPACE_STRING, "set", 1);
    }
    return true;
}

static bool
pairs_ok(struct cmd *c)
{
    if (c->argc % 2 == 1)
        return true;
    cmd_error(c, "ERR wrong number of arguments for '%s' command", c->row->name);
    return false;
}

void
cmd_mset(struct cmd *c)
{
    if (pairs_ok(c) && store_pairs(c))
        resp_out_ok(c->out);
}

void
cmd_msetnx(struct cmd *c)
{
    if (!pairs_ok(c))
        return;
    for (unsigned k = 0; k < c->nkeys; k++) {
        struct key_ref ref;
        if (keyspace_write(c, k, &ref)) {
            resp_out_int(c->out, 0);
            return;
        }
    }
    if (store_pairs(c))
        resp_out_int(c->out, 1);
}

/* ---- changing a part --------------------------------------------------------------------------------------------------- */

bool
cmd_string_length_ok(struct cmd *c, size_t at, size_t n)
{
    size_t total;
    if (!__builtin_add_overflow(at, n, &total) && total <= replay_string_max(c))
        return true;
    cmd_error(c, "ERR string exceeds maximum allowed size (proto-max-bulk-len)");
    return false;
}

void
cmd_append(struct cmd *c)
{
    struct key_ref ref;
    struct string_view old;
    const struct resp_arg *more = &c->argv[2];
    bool found = keyspace_write(c, 0, &ref);
    if (!keyspace_type_ok(c, &ref, SHM_TYPE_STRING))
        return;
    cmd_string_view(c, &ref, &old);
    size_t len = old.len;
    if (found && !cmd_string_length_ok(c, len, more->len))
        return;
    if (!(found ? cmd_string_write(c, &ref, len, more->data, more->len) : cmd_string_store_bytes(c, &ref, more, -1)))
        return;
    keyspace_changed(c, &ref, KEYSPACE_STRING, "append", 1);
    resp_out_int(c->out, (int64_t)(len + more->len));
}

void
cmd_setrange(struct cmd *c)
{
    struct key_ref ref;
    struct string_view old;
    int64_t at;
    const struct resp_arg *bytes = &c->argv[3];
    if (!cmd_arg_int(c, 2, &at))
        return;
    if (at < 0) {
        cmd_error(c, "ERR offset is out of range");
        return;
    }
    keyspace_write(c, 0, &ref);
    if (!keyspace_type_ok(c, &ref, SHM_TYPE_STRING))
        return;
    cmd_string_view(c, &ref, &old);
    size_t len = old.len, end = (size_t)at + bytes->len;
    if (bytes->len == 0) {
        resp_out_int(c->out, (int64_t)len);
        return;
    }
    if (!cmd_string_length_ok(c, (size_t)at, bytes->len) || !cmd_string_write(c, &ref, (size_t)at, bytes->data, bytes->len))
        return;
    keyspace_changed(c, &ref, KEYSPACE_STRING, "setrange", 1);
    resp_out_int(c->out, (int64_t)(end > len ? end : len));
}
