/* rdb_write.c - a walk's findings as RDB records (see rdb_write.h).
 *
 * Measured for keys of 16 and values of 64 bytes: a copy under the lock takes 25 ns, rendering and compressing 150 more; so a
 * step of 16 KiB holds the lock for some 5 us instead of 30.
 */
#include "persist/rdb_write.h"

#include <stdio.h>
#include <string.h>

#include "lib/format/rdb_out.h"
#include "runtime/memory/evict.h"
#include "runtime/memory/reserve.h"
#include "runtime/value/type_cold.h"
#include "runtime/value/type_module.h"
#include "runtime/value/type_save.h"
#include "runtime/value/type_value.h"

/* In front of each copy: an entry as it lies in the region, or parts (type_save.h). */
struct copy {
    uint32_t bytes; /* behind this, without what fills up to the next multiple of 8 */
    bool is_entry, has_clock;
    uint16_t clock; /* access clock, of an entry */
};
_Static_assert(sizeof(struct copy) % 8 == 0, "entries are aligned");

#define PACK_BYTES (64u << 10) /* of a large string compressed at once: at most 0.1 ms */

/* ---- keys ------------------------------------------------------------------------------------------------------------- */

/* Libraries of functions lie in a tree as keys do, but a file has only their texts. */
static bool
is_functions(const struct rdb_write *w, unsigned db)
{
    return db == shm_region_functions(w->region);
}

static bool
is_left_out(const struct rdb_write *w, unsigned db, const struct shm_entry_sh *key)
{
    return w->slots && (is_functions(w, db) || !slot_set_has(w->slots, shm_table_keyslot(shm_table_key_position(w->region, key))));
}

static void
choose_db(struct rdb_write *w, unsigned db)
{
    if (w->now.db == db)
        return;
    w->now.db = db;
    if (is_functions(w, db))
        return;
    if (w->sized[db / 8] >> db % 8 & 1) { /* a second hint would make a loader reserve twice */
        rdb_out_byte(w->out, RDB_OP_SELECTDB);
        rdb_out_length(w->out, db);
    } else {
        rdb_out_database(w->out, db, w->cut->db[db].keys, w->cut->db[db].expires);
    }
}

/* A string that is written at once. */
static void
put_view(struct rdb_write *w, const struct string_view *v)
{
    size_t n;
    const char *p = v->len ? type_string_piece(v, 0, &n) : "";
    if (v->len == 0 || n >= v->len) {
        rdb_out_string(w->out, p, v->len, w->compress);
        return;
    }
    buf_truncate(&w->scratch, 0);
    type_save_view(&w->scratch, v);
    type_save_write(w->out, w->scratch.data, w->scratch.len, w->compress);
    w->out->failed |= buf_failed(&w->scratch);
}

/* When the key was used last, or how often, as far as it is known: -1 is not. */
static void
put_access(const struct rdb_write *w, struct buf *out, unsigned db, int clock)
{
    const struct shm_clock *now = w->engine && clock >= 0 ? evict_saved_clock(w->engine, db) : NULL;
    if (!now)
        return;
    if (now->kind == SHM_CLOCK_HOW_OFTEN) {
        rdb_out_byte(out, RDB_OP_FREQ);
        rdb_out_byte(out, shm_clock_count(now, (uint16_t)clock));
    } else {
        rdb_out_byte(out, RDB_OP_IDLE);
        rdb_out_length(out, shm_clock_idle_s(now, (uint16_t)clock));
    }
}

static void
put_head(struct rdb_write *w, const struct shm_entry_sh *e, bool in_parts, int clock)
{
    struct string_view key;
    if (is_functions(w, w->now.db)) {
        rdb_out_byte(w->out, RDB_OP_FUNCTION2);
        return;
    }
    if (shm_entry_expiry(e) >= 0)
        rdb_out_expiry(w->out, shm_entry_expiry(e));
    put_access(w, w->out, w->now.db, clock);
    rdb_out_byte(w->out, rdb_form_byte(type_save_form(e, in_parts, w->dialect)));
    type_string_view_key(&key, w->region, e);
    put_view(w, &key);
}

/* ---- copies ------------------------------------------------------------------------------------------------------------- */

static struct type_at
value_of(const struct rdb_write *w, const struct shm_entry_sh *e)
{
    struct type_at v;
    type_at_open(&v, (struct shm_region *)(uintptr_t)w->region, 0, (struct shm_entry_sh *)(uintptr_t)e); /* to be read only */
    v.limits.entries = RDB_WRITE_LIST_NODES;
    return v;
}

/* A key whose value lies in its entry. */
static void
render_entry(struct rdb_write *w, const struct shm_entry_sh *e, int clock)
{
    struct string_view value;
    put_head(w, e, false, clock);
    if (shm_entry_type(e) == SHM_TYPE_STRING) {
        type_string_view(&value, w->region, e);
        put_view(w, &value);
        return;
    }
    struct type_at v = value_of(w, e);
    buf_truncate(&w->scratch, 0);
    type_save_value(&w->scratch, &v, w->dialect);
    type_save_write(w->out, w->scratch.data, w->scratch.len, w->compress);
    w->out->failed |= buf_failed(&w->scratch);
}

static void
render_copies(struct rdb_write *w)
{
    if (w->copies.len > 0)
        choose_db(w, w->copies_db);
    for (size_t at = 0; at < w->copies.len && !buf_failed(&w->copies);) {
        const struct copy *c = (const struct copy *)(const void *)(w->copies.data + at);
        if (c->is_entry)
            render_entry(w, (const struct shm_entry_sh *)(const void *)(c + 1), c->has_clock ? c->clock : -1);
        else
            type_save_write(w->out, (const char *)(c + 1), c->bytes, w->compress);
        at += sizeof *c + (c->bytes + 7ul) / 8 * 8;
    }
    buf_truncate(&w->copies, 0);
}

/* Between these two what is appended to `copies` is one copy. */
static size_t
copy_begin(struct rdb_write *w)
{
    static const struct copy empty;
    size_t at = w->copies.len;
    buf_append(&w->copies, &empty, sizeof empty);
    return at;
}

static void
copy_end(struct rdb_write *w, size_t at, bool is_entry)
{
    static const char fill[8];
    size_t n = w->copies.len - at - sizeof(struct copy);
    if (!buf_failed(&w->copies))
        *(struct copy *)(void *)(w->copies.data + at) = (struct copy){
            .bytes = (uint32_t)n, .is_entry = is_entry, .has_clock = w->key_clock >= 0, .clock = (uint16_t)w->key_clock};
    buf_append(&w->copies, fill, -n % 8);
}

static void
take_library(struct rdb_write *w, const struct shm_entry_sh *e)
{
    static const char opcode = (char)RDB_OP_FUNCTION2;
    struct string_view text;
    type_string_view(&text, w->region, e);
    type_save_bytes(&w->copies, &opcode, 1);
    type_save_view(&w->copies, &text);
}

/* A key that refers to blocks outside its entry. */
static void
take_key(struct rdb_write *w, const struct shm_entry_sh *e)
{
    struct buf head; /* of the record */
    struct string_view key;
    struct type_at v = value_of(w, e);
    buf_init(&head);
    if (shm_entry_expiry(e) >= 0)
        rdb_out_expiry(&head, shm_entry_expiry(e));
    put_access(w, &head, w->copies_db, w->key_clock); /* the file selects that database only later */
    rdb_out_byte(&head, rdb_form_byte(type_save_form(e, false, w->dialect)));
    type_save_bytes(&w->copies, buf_head(&head), buf_pending(&head));
    w->copies.failed |= buf_failed(&head);
    buf_destroy(&head);
    type_string_view_key(&key, w->region, e);
    type_save_view(&w->copies, &key);
    type_save_value(&w->copies, &v, w->dialect);
}

/* A save fails rather than contain zeros in the place of a compressed value. */
static bool
was_read(struct rdb_write *w, unsigned db, const struct shm_entry_sh *key)
{
    const enum cold_unpacked result = type_cold_take_failure();
    struct string_view name;
    char shown[65] = "";
    w->copies.failed |= result != COLD_UNPACKED;
    if (result != COLD_DAMAGED)
        return !rdb_write_failed(w);
    type_string_view_key(&name, w->region, key);
    const size_t n = name.len < sizeof shown ? name.len : sizeof shown - 1;
    type_string_copy(&name, 0, shown, n);
    for (size_t i = 0; i < n; i++)
        shown[i] = shown[i] >= ' ' && shown[i] <= '~' ? shown[i] : '?';
    snprintf(w->damage, sizeof w->damage,
        "the compressed value of key \"%s\" in database %u is damaged in memory; delete that key", shown, db);
    return false;
}

static void
sink_clock(void *arg, uint16_t clock)
{
    struct rdb_write *w = arg;
    w->key_clock = clock;
}

static bool
sink_entry(void *arg, unsigned db, const struct shm_entry_sh *e)
{
    struct rdb_write *w = arg;
    if (is_left_out(w, db, e)) {
        w->key_clock = -1;
        return true;
    }
    /* without the lock, a record's dictionary might be gone */
    bool alone = !(e->flags & SHM_ENTRY_KEYBLOB) && !type_value_needs_lock(e) && !type_cold_is(e);
    if (w->copies.len > 0 && db != w->copies_db)
        render_copies(w);
    w->copies_db = db;
    size_t at = copy_begin(w);
    if (alone)
        buf_append(&w->copies, e, shm_entry_bytes(e));
    else if (is_functions(w, db))
        take_library(w, e);
    else
        take_key(w, e);
    copy_end(w, at, alone);
    w->key_clock = -1;
    return was_read(w, db, e);
}

/* ---- large strings ------------------------------------------------------------------------------------------------------ */

/* A string of `n` bytes follows in pieces. */
static void
string_begin(struct rdb_write *w, uint64_t n)
{
    xassert_debug(w->now.string == 0 && w->now.bytes_owed == 0);
    w->now.bytes_owed = n;
    if (w->compress == RDB_PLAIN || n > RDB_WRITE_PACKED_MAX) {
        rdb_out_length(w->out, n);
        return;
    }
    w->now.string = n;
    w->now.gathered = 0;
}

/* The string is not compressed: it is written as it comes. */
static void
write_plainly(struct rdb_write *w)
{
    rdb_out_length(w->out, w->now.string);
    buf_append(w->out, buf_head(&w->pieces), buf_pending(&w->pieces));
    w->now.string = 0;
}

/* Is there memory to compress the whole string? The estimate assumes that it shrinks as its first piece
 * has, and counts the result twice: it will lie in `packed`, and in `out`. */
static bool
has_memory_to_pack(const struct rdb_write *w)
{
    const struct control_sh *c = w->region->shared;
    const uint64_t bytes = 2 * w->now.string * buf_pending(&w->packed) / buf_pending(&w->pieces);
    return !w->obeys_reserve || bytes <= reserve_buffer_bytes(c) || (int64_t)bytes <= reserve_spare(c) - reserve_cushion(c);
}

/* Compresses what came, if it is enough; writes the string if that was all of it. */
static void
pack_pieces(struct rdb_write *w)
{
    bool whole = w->now.gathered == w->now.string;
    if (!whole && buf_pending(&w->pieces) < PACK_BYTES)
        return;
    const bool is_first = buf_pending(&w->packed) == 0;
    if (!rdb_out_compress_piece(&w->packed, buf_head(&w->pieces), buf_pending(&w->pieces), is_first) ||
        (is_first && !has_memory_to_pack(w))) {
        write_plainly(w);
    } else if (whole) {
        rdb_out_compressed(w->out, &w->packed, w->now.string);
        w->now.string = 0;
    }
    w->out->failed |= buf_failed(&w->packed); /* a short last piece would pass for a whole string that does not get shorter */
    buf_truncate(&w->pieces, 0);
    if (w->now.string == 0)
        buf_clear(&w->packed, PACK_BYTES);
}

/* ---- large values of modules -------------------------------------------------------------------------------------------- */

/* The id, and what stands in front of the members; bytes and sequences come by themselves. */
static bool
module_begin(struct rdb_write *w, const struct shm_entry_sh *e, uint64_t count)
{
    const struct type_ops *row = type_row(e);
    struct type_sink to = {.piece = type_module_write_piece, .arg = w->out};
    struct type_at v = value_of(w, e);
    w->now.flat = (struct type_flat_out){0};
    if (!row->save)
        rdb_out_length(w->out, type_module_id(&v));
    bool ok = !row->begin || row->begin(&v, count, &to);
    type_sink_free(&to);
    return ok && !buf_failed(w->out);
}

/* Writes a flat value without sections, if all of it came. */
static void
tell_pieces(struct rdb_write *w)
{
    struct type_sink to = {.piece = type_module_write_piece, .arg = w->out};
    if (w->now.gathered < w->now.string || buf_failed(&w->pieces))
        return;
    w->out->failed |= !w->now.parts_of->parts(buf_head(&w->pieces), buf_pending(&w->pieces), &to);
    type_sink_free(&to);
    w->now.string = 0;
    buf_clear(&w->pieces, PACK_BYTES);
}

static void
module_member(struct rdb_write *w, const struct shm_entry_sh *member)
{
    struct type_sink to = {.piece = type_module_save_piece, .arg = &w->copies};
    struct type_at v = value_of(w, w->now.large);
    w->copies.failed |= !type_row(w->now.large)->member(&v, member, &to);
    type_sink_free(&to);
}

/* ---- large values ------------------------------------------------------------------------------------------------------- */

/* Writes what was taken into the scratch buffer. */
static void
put_scratch(struct rdb_write *w)
{
    type_save_write(w->out, w->scratch.data, w->scratch.len, w->compress);
    w->out->failed |= buf_failed(&w->scratch);
    buf_truncate(&w->scratch, 0);
}

/* The expiry of a field whose value came in pieces, if it stands behind the value. */
static void
pay_expiry(struct rdb_write *w)
{
    if (!w->now.owes_expiry)
        return;
    w->now.owes_expiry = false;
    buf_truncate(&w->scratch, 0); /* put_view may have left the field's name in it */
    type_save_timed_after(&w->scratch, w->now.form, w->now.expiry_ms);
    put_scratch(w);
}

static bool
sink_begin(void *arg, unsigned db, const struct shm_entry_sh *e, uint64_t count)
{
    struct rdb_write *w = arg;
    xassert_debug(!w->now.large);
    w->now.large = e;
    w->now.is_left_out = is_left_out(w, db, e);
    if (w->now.is_left_out)
        return true;
    render_copies(w); /* records do not mix */
    choose_db(w, db);
    put_head(w, e, true, -1);
    w->copies_db = db;
    w->now.members_owed = type_body(e) == TYPE_BODY_ROOT && type_row(e)->has_members ? count : 0;
    w->now.bytes_owed = type_row(e)->module.id && type_body(e) == TYPE_BODY_BLOB ? count : 0;
    w->now.parts_of = type_row(e)->parts ? type_row(e) : NULL;
    if (w->now.parts_of) {
        w->now.string = count;
        w->now.gathered = 0;
    }
    if (type_row(e)->module.id)
        return module_begin(w, e, count);
    w->now.form = type_save_form(e, true, w->dialect);
    w->now.due_ms = shm_entry_due(e);
    buf_truncate(&w->scratch, 0);
    type_save_timed_head(&w->scratch, w->now.form, w->now.due_ms);
    put_scratch(w);
    if (type_body(e) == TYPE_BODY_BLOB)
        string_begin(w, count);
    else if (type_row(e)->has_members)
        rdb_out_length(w->out, count);
    return !buf_failed(w->out);
}

/* The member's name; a hash has a string with it, a sorted set the score as a file has it. */
static bool
sink_member(void *arg, const struct shm_entry_sh *member)
{
    struct rdb_write *w = arg;
    struct string_view name, value;
    unsigned type = shm_entry_type(w->now.large);
    if (w->now.is_left_out)
        return true;
    xassert_debug(w->now.string == 0 && w->now.bytes_owed == 0);
    w->now.members_owed--;
    pay_expiry(w);
    size_t at = copy_begin(w);
    if (type_row(w->now.large)->member) {
        module_member(w, member);
        copy_end(w, at, false);
        return !rdb_write_failed(w);
    }
    type_save_timed_before(&w->copies, w->now.form, w->now.due_ms, shm_entry_expiry(member));
    type_string_view_key(&name, w->region, member);
    type_save_view(&w->copies, &name);
    if (type == SHM_TYPE_HASH) {
        type_string_view(&value, w->region, member);
        type_save_view(&w->copies, &value);
        type_save_timed_after(&w->copies, w->now.form, shm_entry_expiry(member));
    } else if (type == SHM_TYPE_ZSET) {
        type_save_bytes(&w->copies, shm_entry_value(member), sizeof(double));
    }
    copy_end(w, at, false);
    return was_read(w, w->copies_db, w->now.large);
}

static bool
sink_leaf_members(void *arg, const struct string_view *members, unsigned n)
{
    struct rdb_write *w = arg;
    if (w->now.is_left_out)
        return true;
    w->now.members_owed -= n;
    size_t at = copy_begin(w);
    for (unsigned i = 0; i < n; i++)
        type_save_view(&w->copies, &members[i]);
    copy_end(w, at, false);
    return !rdb_write_failed(w);
}

static bool
sink_part(void *arg, const struct type_at *v, uint64_t *place, size_t *bytes)
{
    struct rdb_write *w = arg;
    if (w->now.is_left_out) {
        *place = TYPE_SAVE_END;
        return true;
    }
    size_t at = copy_begin(w);
    type_save_part(&w->copies, v, place);
    *bytes += w->copies.len - at;
    copy_end(w, at, false);
    return !rdb_write_failed(w);
}

static bool
sink_field_begin(void *arg, const struct shm_entry_sh *field, uint64_t bytes)
{
    struct rdb_write *w = arg;
    struct string_view name;
    if (w->now.is_left_out)
        return true;
    w->now.members_owed--;
    pay_expiry(w);
    render_copies(w);
    w->now.expiry_ms = shm_entry_expiry(field);
    w->now.owes_expiry = true;
    buf_truncate(&w->scratch, 0);
    type_save_timed_before(&w->scratch, w->now.form, w->now.due_ms, w->now.expiry_ms);
    put_scratch(w);
    type_string_view_key(&name, w->region, field);
    put_view(w, &name);
    string_begin(w, bytes);
    return !buf_failed(w->out);
}

/* Writes the value's one section as it comes, and gathers its head and the rest (type_flat.h). */
static bool
section_then_parts(struct rdb_write *w, const char *bytes, size_t n)
{
    for (size_t part; n > 0; bytes += part, n -= part, w->now.gathered += part) {
        const bool in_head = w->now.gathered < TYPE_FLAT_HEAD;
        const uint64_t left = in_head ? TYPE_FLAT_HEAD - w->now.gathered : w->now.flat.left;
        part = left > 0 && left < n ? left : n;
        if (left > 0 && !type_flat_write_out(&w->now.flat, w->now.parts_of, bytes, part, w->out))
            return false;
        if (in_head || left == 0)
            buf_append(&w->pieces, bytes, part);
    }
    return !rdb_write_failed(w);
}

static bool
sink_piece(void *arg, const char *bytes, size_t n)
{
    struct rdb_write *w = arg;
    if (w->now.is_left_out)
        return true;
    xassert_debug(n <= w->now.bytes_owed);
    w->now.bytes_owed -= n;
    if (type_row(w->now.large)->section && w->now.parts_of)
        return section_then_parts(w, bytes, n);
    if (type_row(w->now.large)->section)
        return type_flat_write_out(&w->now.flat, type_row(w->now.large), bytes, n, w->out);
    buf_append(w->now.string ? &w->pieces : w->out, bytes, n);
    w->now.gathered += n;
    return !rdb_write_failed(w);
}

static bool
sink_end(void *arg)
{
    struct rdb_write *w = arg;
    const struct type_ops *row = type_row(w->now.large);
    w->now.large = NULL;
    if (w->now.is_left_out)
        return true;
    xassert_debug(w->now.members_owed == 0 && w->now.bytes_owed == 0 && w->now.string == 0);
    pay_expiry(w);
    if (!row->module.id || row->save) /* whose parts end it */
        return !buf_failed(w->out);
    size_t at = copy_begin(w);
    type_save_length(&w->copies, RDB_MODULE_EOF);
    copy_end(w, at, false);
    return !rdb_write_failed(w);
}

/* ---- the whole ------------------------------------------------------------------------------------------------------------ */

enum rdb_dialect
rdb_write_version(struct buf *out, const struct shm_cut *cut, enum rdb_dialect wanted)
{
    if (cut->timed_sets > 0 || cut->arrays > 0) { /* Valkey's files have no form for them */
        rdb_out_header_version(out, cut->timed_sets > 0 ? RDB_VERSION_TIMED_SETS : RDB_VERSION_ARRAYS);
        return RDB_DIALECT_REDIS;
    }
    if (cut->timed > 0)
        rdb_out_header_timed(out, wanted);
    else
        rdb_out_header(out);
    return wanted;
}

void
rdb_write_begin(struct rdb_write *w, struct buf *out, const struct shm_region *r, const struct shm_cut *cut, enum rdb_compress compress)
{
    memset(w, 0, sizeof *w);
    w->out = out;
    w->region = r;
    w->cut = cut;
    w->compress = compress;
    w->now.db = RDB_WRITE_NO_DB;
    w->key_clock = -1;
    w->now.len = out->len;
    w->settled = w->now;
}

void
rdb_write_end(struct rdb_write *w)
{
    buf_destroy(&w->copies);
    buf_destroy(&w->pieces);
    buf_destroy(&w->packed);
    buf_destroy(&w->scratch);
}

struct type_walk_sink
rdb_write_sink(struct rdb_write *w)
{
    return (struct type_walk_sink){.arg = w, .entry = sink_entry, .clock = w->engine ? sink_clock : NULL, .begin = sink_begin, .member = sink_member,
        .leaf_members = sink_leaf_members, .field_begin = sink_field_begin, .piece = sink_piece, .part = sink_part, .end = sink_end};
}

void
rdb_write_settle(struct rdb_write *w)
{
    render_copies(w);
    if (w->now.string && w->now.parts_of)
        tell_pieces(w);
    else if (w->now.string)
        pack_pieces(w);
    if (w->now.db != RDB_WRITE_NO_DB)
        w->sized[w->now.db / 8] |= (uint8_t)(1u << w->now.db % 8);
    w->now.pieces = w->pieces.len;
    w->now.len = w->out->len;
    w->settled = w->now;
}

void
rdb_write_undo(struct rdb_write *w)
{
    buf_truncate(w->out, w->settled.len);
    buf_truncate(&w->copies, 0);
    buf_truncate(&w->pieces, w->settled.pieces);
    w->now = w->settled;
}
