/* cmd_dump.c - DUMP and RESTORE: a key's value as bytes, and back (runtime/value/type_rdb.h).
 *
 * DUMP holds the lock while it takes the value, and compresses strings after it let go. RESTORE checks the
 * payload before it changes anything, as deeply as sanitize-dump-payload wants; the value is built in a transaction, and what
 * is noticed only then (a field that stands twice, damage inside a pack) rolls it back.
 *
 * Process: workers. Locks: exec.c took the key's. Crash: changes are the transaction's.
 */
#include "lib/base/keyslot.h"
#include "lib/format/rdb_dragonfly.h"
#include "replication/cluster/in_doubt.h"
#include "runtime/value/type_append.h"
#include "runtime/value/type_cold.h"
#include "types/common/cmd_rows.h"
#include "types/common/touches.h"
#include "runtime/clients/cmd_client_options.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/departure.h"
#include "runtime/memory/evict.h"
#include "runtime/exec/keyspace.h"
#include "runtime/exec/replay.h"
#include "runtime/server/control.h"
#include "runtime/server/refusals.h"
#include "lib/topology/key_rules.h"
#include "runtime/value/type_flat.h"
#include "runtime/value/type_rdb.h"
#include "runtime/value/type_save.h"
#include "command/cmd_dump.h"
#include "runtime/server/received.h"

#define SANITIZE_NO 0 /* the first of sanitize-dump-payload's words */
#define RESTORE_ARGS_MAX 8 /* of a logged RESTORE */

static void
error_bad_format(struct cmd *c)
{
    cmd_error(c, "ERR Bad data format");
}

/* ---- DUMP ------------------------------------------------------------------------------------------------------- */

/* Makes a value's payload; if `leaves`, it drops the lock before it compresses. False: out of process memory. */
static bool
make_payload(struct cmd *c, const struct type_at *v, bool leaves, struct buf *payload)
{
    struct buf raw = {0};
    enum rdb_dialect dialect = (enum rdb_dialect)config_number(c->engine, PARAM_RDB_DIALECT);
    rdb_out_byte(payload, rdb_form_byte(type_save_form(v->entry, false, dialect)));
    type_save_value(&raw, v, dialect);
    if (leaves)
        cmd_leave_read(c);
    type_save_write_watched(payload, raw.data, raw.len,
        config_yes(c->engine, PARAM_RDBCOMPRESSION), c->engine->region);
    type_rdb_save_footer(payload);
    const bool ok = !buf_failed(payload) && !buf_failed(&raw);
    buf_destroy(&raw);
    return ok;
}

void
cmd_dump_reply(struct cmd *c, bool with_links)
{
    struct key_ref ref;
    struct type_at v;
    struct buf payload = {0};
    if (!keyspace_read(c, 0, &ref)) {
        resp_out_null(c->out);
        return;
    }
    keyspace_value(c, &ref, shm_entry_type(ref.place.entry), &v);
    if (!type_flat_fits_dump(&v)) {
        cmd_error(c, "ERR " TYPE_FLAT_NO_DUMP);
        return;
    }
    v.alone = !with_links;
    const bool is_made = make_payload(c, &v, true, &payload);
    if (type_cold_has_failed()) { /* MIGRATE in a script would send the payload at once */
        cmd_error(c, "IOERR a compressed value cannot be read");
    } else if (!is_made) {
        refusals_count(c->engine->region, REFUSAL_PROCESS);
        cmd_error(c, "OOM command not allowed when used memory > 'maxmemory'.");
    } else {
        resp_out_bulk(c->out, buf_head(&payload), buf_pending(&payload));
    }
    buf_destroy(&payload);
}

void
cmd_dump(struct cmd *c)
{
    cmd_dump_reply(c, false);
}

/* ---- RESTORE: arguments --------------------------------------------------------------------------------------------- */

struct restore {
    struct cmd *c;
    struct key_ref ref;
    bool replace, absttl;
    int64_t idle_s; /* -1: not told */
    int64_t freq;   /* -1: not told */
    int64_t when_ms; /* -1: no expiry */
    bool is_expired; /* that time has passed, so RESTORE builds no value */
};

static bool
number_option(struct cmd *c, int i, int64_t max, const char *error, int64_t *v)
{
    if (!cmd_arg_int(c, i, v))
        return false;
    if (*v >= 0 && *v <= max)
        return true;
    cmd_error(c, "%s", error);
    return false;
}

static bool
restore_options(struct restore *r)
{
    struct cmd *c = r->c;
    for (int i = 4; i < c->argc; i++) {
        bool has_value = i + 1 < c->argc;
        if (cmd_arg_is(c, i, "replace")) {
            r->replace = true;
        } else if (cmd_arg_is(c, i, "absttl")) {
            r->absttl = true;
        } else if (cmd_arg_is(c, i, "idletime") && has_value && r->freq == -1) {
            if (!number_option(c, ++i, INT64_MAX, "ERR Invalid IDLETIME value, must be >= 0", &r->idle_s))
                return false;
        } else if (cmd_arg_is(c, i, "freq") && has_value && r->idle_s == -1) {
            if (!number_option(c, ++i, UINT8_MAX, "ERR Invalid FREQ value, must be >= 0 and <= 255", &r->freq))
                return false;
        } else {
            cmd_error_syntax(c);
            return false;
        }
    }
    return true;
}

static bool
restore_ttl(struct restore *r)
{
    struct cmd *c = r->c;
    int64_t ttl;
    if (!number_option(c, 2, INT64_MAX, "ERR Invalid TTL value, must be >= 0", &ttl))
        return false;
    if (ttl > 0 && !r->absttl)
        ttl = ttl > INT64_MAX - cmd_now(c) ? INT64_MAX : ttl + cmd_now(c); /* an overflow would delete the key */
    r->when_ms = ttl ? ttl : -1;
    r->is_expired = ttl && cmd_is_over(c, ttl);
    return true;
}

/* ---- RESTORE: building -------------------------------------------------------------------------------------------------- */

/* Numbers, and values that may be compressed, can take less than their length. */
static bool
add_needed_bytes(void *arg, const struct rdb_piece *p)
{
    struct shm_tx *tx = arg;
    const bool is_field = p->kind == RDB_PIECE_FIELD;
    const bool is_plain = is_field
        ? !shm_upgrade_allows_cold(tx->region)
        : p->kind == RDB_PIECE_ELEMENT || p->kind == RDB_PIECE_SCORED || p->kind == RDB_PIECE_NODE || p->kind == RDB_PIECE_INDEXED;
    if (is_field && p->name.bytes)
        tx->needed_bytes += p->name.len;
    if (is_plain && p->value.bytes)
        tx->needed_bytes += p->value.len;
    return true;
}

/* The region is full. A payload is compressed, so its length does not tell whether eviction helps.
 * False: the payload is damaged, so it must evict nothing. */
static bool
note_needed_bytes(struct shm_tx *tx, unsigned form, struct rdb_read payload)
{
    struct rdb_value value = {.fn = add_needed_bytes, .arg = tx, .nodes = true};
    const uint64_t last_piece = tx->needed_bytes;
    tx->needed_bytes = 0;
    const bool is_read = rdb_value_read(&value, form, &payload);
    if (!is_read || tx->needed_bytes < last_piece)
        tx->needed_bytes = last_piece;
    rdb_value_free(&value);
    return is_read || payload.wrong == rdb_no_memory;
}

/* 1 done, 0 the value is wrong, -1 tx->want. */
static int
build_value(struct restore *r, struct type_rdb *d)
{
    struct cmd *c = r->c;
    struct type_take take = {0};
    const struct rdb_read payload = d->r;
    keyspace_new_value(c, &r->ref, d->type, &take.at);
    r->ref.expiry_ms = r->when_ms;
    switch (type_rdb_build(&take, &d->value, d->form, &d->r)) {
    case TYPE_RDB_OK:
        return 1;
    case TYPE_RDB_NO_MEMORY:
        if (c->tx->want == SHM_WANT_NOTHING)
            c->tx->want = SHM_WANT_HEAP;
        if (c->tx->want == SHM_WANT_LIMIT && !note_needed_bytes(c->tx, d->form, payload))
            return 0;
        return -1;
    default:
        return 0;
    }
}

/* RESTORE with an absolute time, and with what its options came to, however often each was said. */
static void
restore_effect(struct restore *r, struct shm_effect_arg payload)
{
    struct cmd *c = r->c;
    struct shm_effect_arg args[RESTORE_ARGS_MAX] = {{"RESTORE", 7}};
    char when[TYPE_STRING_DIGITS], used[TYPE_STRING_DIGITS];
    int n = 4;
    args[1] = (struct shm_effect_arg){cmd_arg(c, 1), cmd_arg_len(c, 1)};
    args[2] = (struct shm_effect_arg){when, type_string_render_int(r->when_ms == -1 ? 0 : r->when_ms, when)};
    args[3] = payload;
    if (r->replace)
        args[n++] = (struct shm_effect_arg){"REPLACE", 7};
    if (r->idle_s >= 0 || r->freq >= 0) { /* one rules the other out */
        args[n++] = r->idle_s >= 0 ? (struct shm_effect_arg){"IDLETIME", 8} : (struct shm_effect_arg){"FREQ", 4};
        args[n++] = (struct shm_effect_arg){used, type_string_render_int(r->idle_s >= 0 ? r->idle_s : r->freq, used)};
    }
    args[n++] = (struct shm_effect_arg){"ABSTTL", 6}; /* behind the others, as Redis writes it */
    cmd_effect(c, n, args);
}

/* Logs the restored value as DUMP gives it. A Redis replica would drop a payload of Dragonfly, and stay online without the key. */
static void
restore_effect_as_dumped(struct restore *r, unsigned type)
{
    struct type_at v;
    struct buf payload = {0};
    keyspace_value(r->c, &r->ref, type, &v);
    if (make_payload(r->c, &v, false, &payload))
        restore_effect(r, (struct shm_effect_arg){payload.data, payload.len});
    else
        r->c->tx->want = SHM_WANT_HEAP;
    buf_destroy(&payload);
}

/* A few bytes of a roaring bitmap can stand for a string of 512 MiB. False: see cmd_step. */
static bool
count_expansion(struct cmd *c, const struct type_rdb *d)
{
    struct rdb_read value = d->r;
    uint64_t bytes = 0;
    return d->form != RDB_FORM_BITMAP || !rdb_read_length(&value, &bytes) ||
        cmd_step(c, bytes / TOUCHES_ELEMENT_BYTES);
}

/* Puts the value that was read in the key's place. */
static void
restore_value(struct restore *r, struct type_rdb *d)
{
    struct cmd *c = r->c;
    struct shm_savepoint before;
    bool found = keyspace_write(c, 0, &r->ref);
    if (r->is_expired) {
        if (found) {
            if (!keyspace_delete(c, &r->ref))
                return;
            keyspace_changed(c, &r->ref, KEYSPACE_GENERIC, "del", 1);
            cmd_effectf(c, "DEL %b", r->ref.name, r->ref.name_len);
        }
        resp_out_ok(c->out);
        return;
    }
    unsigned was = keyspace_type(&r->ref);
    shm_tx_savepoint(c->tx, &before);
    int done = build_value(r, d);
    if (done < 0)
        return;
    if (done == 0)
        shm_tx_rollback_to(c->tx, &before);
    shm_tx_release(c->tx, &before);
    if (done == 0) {
        error_bad_format(c);
        return;
    }
    evict_restore(c->engine, r->ref.db, r->ref.place.clock, r->idle_s, r->freq);
    if (!keyspace_loaded(c, &r->ref))
        return;
    keyspace_changed(c, &r->ref, KEYSPACE_GENERIC, "restore", 1);
    keyspace_overwritten(c, &r->ref, was, d->type);
    if (rdb_dragonfly_is(d->form) && shm_tx_logging(c->tx))
        restore_effect_as_dumped(r, d->type);
    else if (r->when_ms != -1 && !r->absttl)
        restore_effect(r, (struct shm_effect_arg){cmd_arg(c, 3), cmd_arg_len(c, 3)});
    resp_out_ok(c->out);
}

/* Another node of the cluster sends a copy of the key, and deletes its own then. True: it has been answered. */
static bool
is_answered(struct restore *r)
{
    struct cmd *c = r->c;
    const struct cluster_map_sh *m = c->engine->map;
    if (!(c->row->flags & CMD_ASKING) || !m)
        return false;
    bool found = keyspace_write(c, 0, &r->ref);
    if (!key_may_arrive(departure_has(c->engine, r->ref.position)))
        cmd_error(c, "TRYAGAIN This key is being migrated to another node");
    else if (!replay_is(c) && in_doubt_is_late_copy(c))
        cmd_error(c, "TRYAGAIN This copy may be outdated: send the key on a new connection");
    else if (cluster_is_migrating(m, keyslot_of(cmd_arg(c, 1), cmd_arg_len(c, 1))) && key_is_outdated(found))
        resp_out_ok(c->out);
    else
        return false;
    return true;
}

/* ---- RESTORE ... APPEND (lib/format/restore_pieces.h) ------------------------------------------------------------------- */

static bool
append_records(struct cmd *c, struct key_ref *ref)
{
    static type_append_fn *const appenders[] = {[SHM_TYPE_STREAM] = type_stream_append_record, [SHM_TYPE_JSON] = type_json_append_record,
        [SHM_TYPE_VECTORS] = type_vectors_append_record, [SHM_TYPE_SERIES] = type_series_append_record,
        [SHM_TYPE_COUNT_MIN] = type_count_min_append_record, [SHM_TYPE_TOP_K] = type_top_k_append_record};
    const unsigned type = shm_entry_type(ref->place.entry);
    struct type_append in = {.r = rdb_read_of(cmd_arg(c, 3), 0, cmd_arg_len(c, 3))};
    struct type_at v;
    bool ok = type < sizeof appenders / sizeof *appenders && appenders[type];
    keyspace_value(c, ref, type, &v);
    while (ok && rdb_read_left(&in.r) > 0) {
        shm_region_progress(c->engine->region);
        ok = appenders[type](&v, &in);
    }
    if (in.r.wrong == rdb_no_memory)
        c->tx->want = SHM_WANT_HEAP;
    for (unsigned i = 0; i < TYPE_APPEND_STRINGS; i++)
        rdb_scratch_free(&in.scratch[i]);
    return ok;
}

static void
restore_append(struct cmd *c)
{
    struct shm_savepoint before;
    struct key_ref ref;
    if (!keyspace_write(c, 0, &ref)) {
        cmd_error(c, "ERR no such key");
        return;
    }
    shm_tx_savepoint(c->tx, &before);
    const bool ok = append_records(c, &ref);
    if (c->tx->want != SHM_WANT_NOTHING)
        return;
    if (!ok)
        shm_tx_rollback_to(c->tx, &before);
    shm_tx_release(c->tx, &before);
    if (!ok) {
        error_bad_format(c);
        return;
    }
    keyspace_changed(c, &ref, KEYSPACE_GENERIC, "restore", 1);
    resp_out_ok(c->out);
}

/* ---- RESTORE ------------------------------------------------------------------------------------------------------------ */

bool
cmd_dump_checks_deeply(const struct engine *e)
{
    return config_number(e, PARAM_SANITIZE_DUMP_PAYLOAD) != SANITIZE_NO;
}

/* RESTORE leaves checks to the builder only if that will run, and only for clients: a loader cannot undo its work. */
static enum type_rdb_check
restore_check(const struct restore *r)
{
    if (cmd_dump_checks_deeply(r->c->engine))
        return TYPE_RDB_CHECK_DEEP;
    return r->is_expired || replay_is(r->c) ? TYPE_RDB_CHECK_HEADS : TYPE_RDB_CHECK_BEFORE_BUILD;
}

void
cmd_restore(struct cmd *c)
{
    struct restore r = {.c = c, .idle_s = -1, .freq = -1};
    struct type_rdb d;
    if (c->argc == 5 && cmd_arg_is(c, 4, "append")) {
        restore_append(c);
        return;
    }
    if (!restore_options(&r))
        return;
    if ((c->row->flags & CMD_ASKING) && c->engine->cluster && !replay_is(c)) {
        cmd_client_options_await_replicas(c);
        received_ask_save(c->engine->control);
    }
    if (is_answered(&r))
        return;
    if (!r.replace && keyspace_write(c, 0, &r.ref)) {
        cmd_error(c, "BUSYKEY Target key name already exists.");
        return;
    }
    if (!restore_ttl(&r))
        return;
    if (!type_rdb_verify(cmd_arg(c, 3), cmd_arg_len(c, 3), !atomic_load(&c->engine->control->sums_off))) {
        cmd_error(c, "ERR DUMP payload version or checksum are wrong");
        return;
    }
    switch (type_rdb_open(&d, cmd_arg(c, 3), cmd_arg_len(c, 3), restore_check(&r))) {
    case TYPE_RDB_OK:
        if (count_expansion(c, &d))
            restore_value(&r, &d);
        break;
    case TYPE_RDB_EMPTY:
    case TYPE_RDB_BAD:
        error_bad_format(c);
        break;
    case TYPE_RDB_NO_MEMORY:
        c->tx->want = SHM_WANT_HEAP;
        break;
    case TYPE_RDB_UNKNOWN:
        if (d.limit)
            cmd_error(c, "ERR the value exceeds a limit: %s", d.limit);
        else
            cmd_error(c, "ERR the value is valid, but type '%s' is not supported yet", d.type_name);
        break;
    }
    type_rdb_close(&d);
}
