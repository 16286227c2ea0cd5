/* cmd_bitmap.c - the bitmap commands: SETBIT, GETBIT, BITCOUNT, BITPOS, BITOP, BITFIELD, BITFIELD_RO.
 *
 * The bit work is type_bitmap.h's; here arguments are read in Redis 7.0.15's order and results stored. A change
 * touches the bytes it changes only, whatever the string's size; BITOP goes through its sources piece by piece.
 *
 * Process: workers. Locks: exec.c took those of the keys. Crash: changes are the transaction's.
 */
#include <stdlib.h>

#include "lib/base/decimal.h"
#include "types/common/cmd_rows.h"
#include "types/string/cmd_string.h"
#include "types/common/reply_limit.h"
#include "runtime/exec/replay.h"
#include "runtime/long/stored.h"
#include "runtime/config/redis_version.h"
#include "types/bitmap/type_bitmap.h"

#define PROGRESS_EVERY 65536u /* bits */

/* ---- arguments -------------------------------------------------------------------------------------------------- */

/* The bit offset in argument i. `field_bits` not 0: "#n" stands for the n-th field of so many bits. */
static bool
bit_offset(struct cmd *c, int i, unsigned field_bits, uint64_t *offset)
{
    const struct resp_arg *a = &c->argv[i];
    bool by_field = field_bits && a->len > 0 && a->data[0] == '#';
    int64_t v;
    if (decimal_read(a->data + by_field, a->len - by_field, &v)) {
        if (by_field)
            v = (int64_t)((uint64_t)v * field_bits); /* wraps, as in Redis */
        if (v >= 0 && (uint64_t)v >> 3 < replay_string_max(c)) {
            *offset = (uint64_t)v;
            return true;
        }
    }
    cmd_error(c, "ERR bit offset is not an integer or out of range");
    return false;
}

/* first and last, which may count from the end, within 0 .. total - 1. False: nothing lies between them. */
static bool
clamp_range(int64_t *first, int64_t *last, int64_t total)
{
    if (*first < 0)
        *first += total;
    if (*last < 0)
        *last += total;
    if (*first < 0)
        *first = 0;
    if (*last < 0)
        *last = 0;
    if (*last >= total)
        *last = total - 1;
    return *first <= *last;
}

/* Is argument i BIT (*is_bit) or BYTE? Else the error reply. */
static bool
range_unit(struct cmd *c, int i, bool *is_bit)
{
    *is_bit = cmd_arg_is(c, i, "bit");
    if (*is_bit || cmd_arg_is(c, i, "byte"))
        return true;
    cmd_error_syntax(c);
    return false;
}

/* ---- single bits --------------------------------------------------------------------------------------------------- */

/* Makes a present or absent string at least `len` bytes long, and raw whatever it was (as Redis does before it changes
 * bits). *grew: it was shorter. False: tx->want. */
static bool
make_room(struct cmd *c, struct key_ref *ref, size_t len, bool *grew)
{
    struct string_view v;
    cmd_string_view(c, ref, &v);
    *grew = v.len < len;
    if (*grew)
        return cmd_string_write(c, ref, len - 1, "", 1);
    unsigned encoding = shm_entry_encoding(ref->place.entry);
    if (encoding == TYPE_STRING_RAW || encoding == TYPE_STRING_BLOB)
        return true;
    char same = *type_string_piece(&v, 0, &(size_t){0});
    return cmd_string_write(c, ref, 0, &same, 1);
}

void
cmd_setbit(struct cmd *c)
{
    struct key_ref ref;
    struct string_view v;
    uint64_t offset;
    int64_t on;
    bool grew;
    if (!bit_offset(c, 2, 0, &offset) || !cmd_arg_int_range(c, 3, 0, 1, &on, "ERR bit is not an integer or out of range"))
        return;
    keyspace_write(c, 0, &ref);
    if (!keyspace_type_ok(c, &ref, SHM_TYPE_STRING) || !make_room(c, &ref, offset / 8 + 1, &grew))
        return;
    cmd_string_view(c, &ref, &v);
    bool was = type_bitmap_get(&v, offset);
    if (was != (bool)on) {
        char byte = (char)(*type_string_piece(&v, offset / 8, &(size_t){0}) ^ 1 << (7 - offset % 8));
        if (!cmd_string_write(c, &ref, offset / 8, &byte, 1))
            return;
    }
    if (grew || was != (bool)on)
        keyspace_changed(c, &ref, KEYSPACE_STRING, "setbit", 1);
    resp_out_int(c->out, was);
}

void
cmd_getbit(struct cmd *c)
{
    struct key_ref ref;
    struct string_view v;
    uint64_t offset;
    if (!bit_offset(c, 2, 0, &offset))
        return;
    keyspace_read(c, 0, &ref);
    if (!keyspace_type_ok(c, &ref, SHM_TYPE_STRING))
        return;
    cmd_string_view(c, &ref, &v);
    resp_out_int(c->out, type_bitmap_get(&v, offset));
}

/* ---- counting and searching ------------------------------------------------------------------------------------------- */

void
cmd_bitcount(struct cmd *c)
{
    struct key_ref ref;
    struct string_view v;
    int64_t first = 0, last = -1;
    bool is_bit = false;
    if (!keyspace_read(c, 0, &ref)) {
        resp_out_int(c->out, 0);
        return;
    }
    if (!keyspace_type_ok(c, &ref, SHM_TYPE_STRING))
        return;
    cmd_string_view(c, &ref, &v);
    if ((c->argc == 3 && !redis_is(c->engine, REDIS_7_2)) || c->argc > 5) { /* Valkey does without the end */
        cmd_error_syntax(c);
        return;
    }
    if ((c->argc > 2 && !cmd_arg_int(c, 2, &first)) || (c->argc > 3 && !cmd_arg_int(c, 3, &last)))
        return;
    bool none = first < 0 && last < 0 && first > last;
    if (none && c->argc > 3) {
        resp_out_int(c->out, 0);
        return;
    }
    if (c->argc == 5 && !range_unit(c, 4, &is_bit))
        return;
    if (!clamp_range(&first, &last, (int64_t)v.len * (is_bit ? 8 : 1)))
        resp_out_int(c->out, 0);
    else if (is_bit)
        resp_out_int(c->out, (int64_t)type_bitmap_count(&v, (uint64_t)first, (uint64_t)last));
    else
        resp_out_int(c->out, (int64_t)type_bitmap_count(&v, (uint64_t)first * 8, (uint64_t)last * 8 + 7));
}

void
cmd_bitpos(struct cmd *c)
{
    struct key_ref ref;
    struct string_view v;
    int64_t bit, first = 0, last = -1;
    bool is_bit = false;
    if (!cmd_arg_int(c, 2, &bit))
        return;
    if (bit != 0 && bit != 1) {
        cmd_error(c, "ERR The bit argument must be 1 or 0.");
        return;
    }
    if (!keyspace_read(c, 0, &ref)) {
        resp_out_int(c->out, bit ? -1 : 0);
        return;
    }
    if (!keyspace_type_ok(c, &ref, SHM_TYPE_STRING))
        return;
    cmd_string_view(c, &ref, &v);
    if (c->argc > 6) {
        cmd_error_syntax(c);
        return;
    }
    if ((c->argc > 3 && !cmd_arg_int(c, 3, &first)) || (c->argc == 6 && !range_unit(c, 5, &is_bit)) ||
        (c->argc > 4 && !cmd_arg_int(c, 4, &last)))
        return;
    if (!clamp_range(&first, &last, (int64_t)v.len * (is_bit ? 8 : 1))) {
        resp_out_int(c->out, -1);
        return;
    }
    uint64_t from = (uint64_t)first * (is_bit ? 1 : 8), to = is_bit ? (uint64_t)last : (uint64_t)last * 8 + 7;
    int64_t at = type_bitmap_find(&v, bit, from, to);
    /* without an end the string goes on with zeros */
    resp_out_int(c->out, at < 0 && bit == 0 && c->argc < 5 ? (int64_t)v.len * 8 : at);
}

/* ---- BITRANGEINTARRAY ---- */

struct bit_range {
    int64_t first, last, limit; /* limit 0: none */
    bool is_bit, zeros;
};

static bool
bit_range_options(struct cmd *c, struct bit_range *r)
{
    *r = (struct bit_range){0};
    if (!cmd_arg_int(c, 2, &r->first) || !cmd_arg_int(c, 3, &r->last))
        return false;
    for (int i = 4; i < c->argc; i++) {
        if (cmd_arg_is(c, i, "zeros")) {
            r->zeros = true;
        } else if (i + 1 < c->argc && cmd_arg_is(c, i, "limit")) {
            if (!cmd_arg_int_range(c, ++i, 0, INT64_MAX, &r->limit, "ERR LIMIT can't be negative"))
                return false;
        } else if (!range_unit(c, i, &r->is_bit)) {
            return false;
        }
    }
    return true;
}

/* The places of set or clear bits. A range in bytes ends with a whole one, so LIMIT may be exceeded by seven. */
void
cmd_bitrangeintarray(struct cmd *c)
{
    struct key_ref ref;
    struct string_view v;
    struct bit_range r;
    size_t n = 0;
    if (!bit_range_options(c, &r))
        return;
    keyspace_read(c, 0, &ref);
    if (!keyspace_type_ok(c, &ref, SHM_TYPE_STRING))
        return;
    cmd_string_view(c, &ref, &v);
    bool any = v.len > 0 && clamp_range(&r.first, &r.last, (int64_t)v.len * (r.is_bit ? 8 : 1));
    uint64_t at = (uint64_t)r.first * (r.is_bit ? 1 : 8), end = r.is_bit ? (uint64_t)r.last : (uint64_t)r.last * 8 + 7;
    struct resp_deferred place = resp_out_deferred_begin(c->out);
    while (any && at <= end && reply_may_grow(c->out->buf)) {
        int64_t bit = type_bitmap_find(&v, !r.zeros, at, end);
        bool enough = r.limit && n >= (size_t)r.limit;
        if (bit < 0 || (enough && (r.is_bit || (uint64_t)bit / 8 != (at - 1) / 8)))
            break;
        resp_out_int(c->out, bit);
        at = (uint64_t)bit + 1;
        if (++n % PROGRESS_EVERY == 0)
            cmd_progress(c);
    }
    resp_out_deferred_array(c->out, place, n);
}

/* ---- BITOP -------------------------------------------------------------------------------------------------------------- */

static bool
operation_of(struct cmd *c, enum type_bitmap_op *op)
{
    static const struct {
        const char *word, *shown; /* shown: it needs two sources */
    } names[TYPE_BITMAP_OPS] = {[TYPE_BITMAP_AND] = {"and", NULL}, [TYPE_BITMAP_OR] = {"or", NULL}, [TYPE_BITMAP_XOR] = {"xor", NULL},
        [TYPE_BITMAP_NOT] = {"not", NULL}, [TYPE_BITMAP_DIFF] = {"diff", "DIFF"}, [TYPE_BITMAP_DIFF1] = {"diff1", "DIFF1"},
        [TYPE_BITMAP_ANDOR] = {"andor", "ANDOR"}, [TYPE_BITMAP_ONE] = {"one", NULL}};
    unsigned i = 0;
    while (i < TYPE_BITMAP_OPS && !cmd_arg_is(c, 1, names[i].word))
        i++;
    if (i == TYPE_BITMAP_OPS) {
        cmd_error_syntax(c);
        return false;
    }
    *op = (enum type_bitmap_op)i;
    if (names[i].shown && c->nkeys < 3) {
        cmd_error(c, "ERR BITOP %s must be called with at least two source keys.", names[i].shown);
        return false;
    }
    if (*op != TYPE_BITMAP_NOT || c->nkeys == 2)
        return true;
    cmd_error(c, "ERR BITOP NOT must be called with a single source key.");
    return false;
}

/* The strings to combine, and the length of the longest. NULL: an error reply was written. Owned by the caller. */
static struct string_view *
open_sources(struct cmd *c, size_t *longest)
{
    struct string_view *sources = malloc((c->nkeys - 1) * sizeof *sources);
    if (!sources) {
        c->tx->want = SHM_WANT_HEAP;
        return NULL;
    }
    *longest = 0;
    for (unsigned k = 1; k < c->nkeys; k++) {
        struct key_ref ref;
        keyspace_count(c, keyspace_write(c, k, &ref));
        if (!keyspace_type_ok(c, &ref, SHM_TYPE_STRING)) {
            free(sources);
            return NULL;
        }
        cmd_string_view(c, &ref, &sources[k - 1]);
        if (sources[k - 1].len > *longest)
            *longest = sources[k - 1].len;
    }
    return sources;
}

struct unpacked {
    struct unpacked *next;
    const struct shm_entry_sh *entry;
    char bytes[];
};

/* Gives long compressed sources plain copies, one for each key: they would be unpacked again for
 * each leaf of the result. False: no private memory. */
static bool
unpack_sources(struct cmd *c, struct string_view *sources, struct unpacked **copies)
{
    for (struct string_view *v = sources; v < sources + c->nkeys - 1; v++) {
        struct unpacked *copy = *copies;
        if (!type_string_view_is_cold(v) || v->len <= SHM_BLOB_LEAF)
            continue;
        while (copy && copy->entry != v->cold.entry)
            copy = copy->next;
        if (!copy) {
            if (!(copy = malloc(sizeof *copy + v->len))) {
                c->tx->want = SHM_WANT_HEAP;
                return false;
            }
            *copy = (struct unpacked){.next = *copies, .entry = v->cold.entry};
            *copies = copy;
            type_string_copy(v, 0, copy->bytes, v->len);
        }
        type_string_view_bytes(v, copy->bytes, v->len);
    }
    return true;
}

/* A result that does not fit an entry: leaf after leaf into a blob. */
static bool
make_large(struct cmd *c, struct type_at *v, enum type_bitmap_op op, const struct string_view *sources, size_t len)
{
    struct shm_blob_sh b = {0, 0};
    if (!shm_blob_resize(v->tx, v->shard, &b, len))
        return false;
    for (size_t at = 0, n; at < len; at += n) {
        char *leaf = shm_blob_add_leaf(v->tx, v->shard, &b, at, &n);
        if (!leaf) {
            v->tx->needed_bytes = len;
            return false;
        }
        type_bitmap_combine(op, sources, c->nkeys - 1, at, leaf, n);
    }
    struct shm_entry_sh *e = v->grow(v, TYPE_STRING_BLOB, sizeof b);
    if (e)
        memcpy(shm_entry_value(e), &b, sizeof b);
    return e != NULL;
}

static bool
make_small(struct cmd *c, struct type_at *v, enum type_bitmap_op op, const struct string_view *sources, size_t len)
{
    struct string_plan plan;
    char bytes[SHM_BLOB_LEAF];
    type_bitmap_combine(op, sources, c->nkeys - 1, 0, bytes, len);
    type_string_plan_raw(&plan, bytes, len, v->klen);
    struct shm_entry_sh *e = v->grow(v, plan.encoding, plan.vlen);
    return e && type_string_plan_write(v->tx, v->shard, &plan, shm_entry_value(e));
}

static bool
store_result(struct cmd *c, enum type_bitmap_op op, const struct string_view *sources, size_t len)
{
    struct stored s;
    stored_begin(&s, c, 0, SHM_TYPE_STRING);
    if (c->tx->want != SHM_WANT_NOTHING)
        return false;
    return (len == 0 || (len <= SHM_BLOB_LEAF ? make_small : make_large)(c, &s.value, op, sources, len)) &&
        stored_end(&s, len, KEYSPACE_STRING, "set", 1);
}

/* Replicas before Redis 8.2 lack DIFF, DIFF1, ANDOR and ONE, so the log gets what these have stored. */
static void
log_result(struct cmd *c)
{
    struct key_ref ref;
    struct string_view result;
    struct buf whole = {0};
    if (!keyspace_write(c, 0, &ref)) {
        cmd_effectf(c, "DEL %b", ref.name, ref.name_len);
        return;
    }
    cmd_string_view(c, &ref, &result);
    const char *bytes = type_string_whole(&result, &whole);
    if (bytes)
        cmd_effectf(c, "SET %b %b", ref.name, ref.name_len, bytes, result.len);
    else
        c->tx->log_failed = true;
    buf_destroy(&whole);
}

void
cmd_bitop(struct cmd *c)
{
    enum type_bitmap_op op;
    size_t len;
    struct string_view *sources = operation_of(c, &op) ? open_sources(c, &len) : NULL;
    struct unpacked *copies = NULL;
    if (sources && unpack_sources(c, sources, &copies) && store_result(c, op, sources, len)) {
        bool is_old = op == TYPE_BITMAP_AND || op == TYPE_BITMAP_OR || op == TYPE_BITMAP_XOR || op == TYPE_BITMAP_NOT;
        if (!is_old && c->dirty > 0 && shm_tx_logging(c->tx))
            log_result(c);
        resp_out_int(c->out, (int64_t)len);
    }
    for (struct unpacked *next; copies; copies = next) {
        next = copies->next;
        free(copies);
    }
    free(sources);
}

/* ---- BITFIELD ------------------------------------------------------------------------------------------------- */

enum field_verb { FIELD_GET, FIELD_SET, FIELD_INCRBY };

struct field_op {
    enum field_verb verb;
    enum type_bitmap_overflow overflow;
    struct bitmap_field field;
    int64_t number;
};

/* Walks over the operations in the arguments. */
struct field_ops {
    int at; /* next argument */
    enum type_bitmap_overflow overflow;
};

static bool
field_type(struct cmd *c, int i, struct bitmap_field *f)
{
    const struct resp_arg *a = &c->argv[i];
    int64_t bits;
    f->is_signed = a->len > 0 && a->data[0] == 'i';
    if (a->len > 0 && (f->is_signed || a->data[0] == 'u') && decimal_read(a->data + 1, a->len - 1, &bits) && bits >= 1 &&
        bits <= (f->is_signed ? 64 : 63)) {
        f->bits = (unsigned)bits;
        return true;
    }
    cmd_error(c, "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is.");
    return false;
}

static bool
overflow_of(struct cmd *c, int i, enum type_bitmap_overflow *overflow)
{
    if (cmd_arg_is(c, i, "wrap"))
        *overflow = TYPE_BITMAP_WRAP;
    else if (cmd_arg_is(c, i, "sat"))
        *overflow = TYPE_BITMAP_SAT;
    else if (cmd_arg_is(c, i, "fail"))
        *overflow = TYPE_BITMAP_FAIL;
    else {
        cmd_error(c, "ERR Invalid OVERFLOW type specified");
        return false;
    }
    return true;
}

/* The next operation: 1, 0 at the end, -1 after an error reply. */
static int
next_op(struct cmd *c, struct field_ops *ops, struct field_op *op)
{
    for (; ops->at < c->argc; ops->at += 2) {
        int i = ops->at, more = c->argc - i - 1;
        if (cmd_arg_is(c, i, "overflow") && more >= 1) {
            if (!overflow_of(c, i + 1, &ops->overflow))
                return -1;
            continue;
        }
        if (cmd_arg_is(c, i, "get") && more >= 2)
            op->verb = FIELD_GET;
        else if (cmd_arg_is(c, i, "set") && more >= 3)
            op->verb = FIELD_SET;
        else if (cmd_arg_is(c, i, "incrby") && more >= 3)
            op->verb = FIELD_INCRBY;
        else {
            cmd_error_syntax(c);
            return -1;
        }
        op->overflow = ops->overflow;
        if (!field_type(c, i + 1, &op->field) || !bit_offset(c, i + 2, op->field.bits, &op->field.offset) ||
            (op->verb != FIELD_GET && !cmd_arg_int(c, i + 3, &op->number)))
            return -1;
        ops->at = i + (op->verb == FIELD_GET ? 3 : 4);
        return 1;
    }
    return 0;
}

/* Reads all arguments once: how many operations, and the highest bit that they may write. False: error reply. */
static bool
survey_ops(struct cmd *c, size_t *count, bool *writes, uint64_t *highest)
{
    struct field_ops ops = {.at = 2};
    struct field_op op;
    int got;
    *count = 0;
    *writes = false;
    *highest = 0;
    while ((got = next_op(c, &ops, &op)) > 0) {
        ++*count;
        if (op.verb == FIELD_GET)
            continue;
        *writes = true;
        if (op.field.offset + op.field.bits - 1 > *highest)
            *highest = op.field.offset + op.field.bits - 1;
    }
    return got == 0;
}

/* One operation with its reply. grew: the command has made the string longer, so each write counts as a change. False: tx->want. */
static bool
run_op(struct cmd *c, struct key_ref *ref, const struct field_op *op, bool grew)
{
    struct string_view v;
    char bytes[TYPE_BITMAP_FIELD_BYTES];
    size_t n;
    int64_t new;
    cmd_string_view(c, ref, &v);
    size_t at = type_bitmap_field_bytes(&v, &op->field, bytes, &n);
    int64_t old = type_bitmap_field_get(&op->field, bytes);
    if (op->verb == FIELD_GET) {
        resp_out_int(c->out, old);
        return true;
    }
    bool set = op->verb == FIELD_SET;
    if (!type_bitmap_field_add(&op->field, op->overflow, set ? op->number : old, set ? 0 : op->number, &new)) {
        resp_out_null(c->out);
        return true;
    }
    resp_out_int(c->out, set ? old : new);
    c->dirty += grew || new != old;
    if (new == old)
        return true;
    type_bitmap_field_put(&op->field, bytes, new);
    return cmd_string_write(c, ref, at, bytes, n);
}

static void
bitfield(struct cmd *c, bool read_only)
{
    struct field_ops ops = {.at = 2};
    struct field_op op;
    struct key_ref ref;
    size_t count;
    uint64_t highest;
    bool writes, grew = false;
    if (!survey_ops(c, &count, &writes, &highest))
        return;
    if (writes && read_only) {
        cmd_error(c, "ERR BITFIELD_RO only supports the GET subcommand");
        return;
    }
    if (writes)
        keyspace_write(c, 0, &ref);
    else
        keyspace_read(c, 0, &ref);
    if (!keyspace_type_ok(c, &ref, SHM_TYPE_STRING) || (writes && !make_room(c, &ref, highest / 8 + 1, &grew)))
        return;
    resp_out_array(c->out, count);
    while (next_op(c, &ops, &op) > 0)
        if (!run_op(c, &ref, &op, grew))
            return;
    if (c->dirty > 0)
        keyspace_changed(c, &ref, KEYSPACE_STRING, "setbit", 0);
    else if (grew) /* every write failed: the longer string is a change all the same, though Redis tells nobody */
        keyspace_changed(c, &ref, KEYSPACE_STRING, NULL, 1);
}

void cmd_bitfield(struct cmd *c) { bitfield(c, false); }
void cmd_bitfield_ro(struct cmd *c) { bitfield(c, true); }
