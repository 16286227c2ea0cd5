/* type_rdb.c - values out of RDB's forms (see type_rdb.h).
 *
 * A payload is read twice: once by type_rdb_open, which checks it and counts, and once by type_rdb_build. Without the deep
 * check damage may come to light the second time only; so whoever builds a value in the region must be able to take it back.
 *
 * Process: workers, loaders; fuzz targets. Locks: building needs the shard's. Fails: damaged input and want of memory are
 * returned.
 */
#include "runtime/value/type_rdb.h"

#include <assert.h>
#include <string.h>

#include "lib/base/crc.h"
#include "lib/format/rdb_bitmap.h"
#include "lib/format/rdb_dragonfly.h"
#include "lib/format/rdb_module.h"
#include "lib/format/restore_pieces.h"
#include "runtime/value/type_build.h"
#include "runtime/value/type_flat.h"
#include "runtime/value/type_module.h"

_Static_assert(RESTORE_HOLE_BYTES == SHM_BLOB_LEAF, "a restore leaves out whole leaves of zeros");

#define PROGRESS_BYTES (64u << 10)

/* ---- payloads ------------------------------------------------------------------------------------------------- */

void
type_rdb_save_footer(struct buf *out)
{
    if (buf_failed(out))
        return;
    uint8_t type = out->len > 0 ? (uint8_t)out->data[0] : 0; /* FUNCTION DUMP may have nothing */
    uint16_t version = type == RDB_FORM_HASH_METADATA ? RDB_VERSION_TIMED
        : type == RDB_FORM_SET_METADATA               ? RDB_VERSION_TIMED_SETS
        : type == RDB_FORM_ARRAY                      ? RDB_VERSION_ARRAYS
        : type == RDB_TYPE_HASH_VALKEY                ? RDB_VERSION_VALKEY
                                                      : RDB_VERSION;
    buf_append(out, &version, sizeof version);
    if (buf_failed(out))
        return;
    uint64_t crc = crc64(0, out->data, out->len);
    buf_append(out, &crc, sizeof crc);
}

static unsigned
version_of(const char *payload, size_t n)
{
    uint16_t version;
    memcpy(&version, payload + n - TYPE_RDB_FOOTER, sizeof version);
    return version;
}

bool
type_rdb_verify(const char *payload, size_t n, bool sum)
{
    uint64_t crc;
    if (n < TYPE_RDB_FOOTER)
        return false;
    memcpy(&crc, payload + n - sizeof crc, sizeof crc);
    return !sum || crc == 0 || crc == crc64(0, payload, n - sizeof crc);
}

/* ---- building ------------------------------------------------------------------------------------------------------ */

bool
type_rdb_type(unsigned form, uint64_t module, unsigned *type)
{
    static const uint8_t types[] = {[RDB_STRING] = SHM_TYPE_STRING, [RDB_LIST] = SHM_TYPE_LIST, [RDB_SET] = SHM_TYPE_SET,
        [RDB_ZSET] = SHM_TYPE_ZSET, [RDB_HASH] = SHM_TYPE_HASH, [RDB_STREAM] = SHM_TYPE_STREAM, [RDB_ARRAY] = SHM_TYPE_ARRAY,
        [RDB_MODULE] = SHM_TYPE_MODULE};
    *type = form == RDB_FORM_MODULE_2 ? type_module_of(module) : form == RDB_FORM_DRAGONFLY_JSON ? SHM_TYPE_JSON : types[rdb_form(form)->family];
    const struct type_ops *row = type_row_of(*type);
    if (!row || (*type == SHM_TYPE_STREAM && !row->save)) /* what cannot be saved is not taken */
        return false;
    return true;
}

/* The id in front of a module's value; 0: there is none. */
static uint64_t
module_of(unsigned form, struct rdb_read r)
{
    uint64_t id = 0;
    if (form == RDB_FORM_DRAGONFLY_JSON)
        return rdb_dragonfly_json_id();
    return form == RDB_FORM_MODULE_2 && rdb_read_length(&r, &id) ? id : 0;
}

/* Do the strings of a module's value have SHM_BLOB_MAX bytes or more? The cursor stands behind the id. */
static bool
has_long_strings(struct rdb_read value)
{
    uint64_t n, bytes = 0;
    enum rdb_module_opcode kind;
    while (bytes < SHM_BLOB_MAX && rdb_module_skim(&value, &kind, &n) && kind != RDB_MODULE_EOF)
        bytes += kind == RDB_MODULE_STRING ? n : 0;
    return bytes >= SHM_BLOB_MAX;
}

const char *
type_rdb_exceeds(unsigned form, struct rdb_read value)
{
    uint64_t id;
    if (form == RDB_FORM_BITMAP)
        return rdb_bitmap_exceeds(value);
    if (form != RDB_FORM_MODULE_2 || !rdb_read_length(&value, &id))
        return NULL;
    const struct type_ops *row = type_row_of(type_module_of(id));
    if (row->exceeds)
        return row->exceeds(&value, RDB_MODULE_VERSION(id));
    return has_long_strings(value) ? "a value of this type must be smaller than 512 MiB" : NULL;
}

/* A payload has the limits of a file, and that of type_flat_fits_dump. */
static const char *
payload_exceeds(const struct type_rdb *d)
{
    struct rdb_read value = d->r;
    uint64_t id;
    const char *limit = type_rdb_exceeds(d->form, d->r);
    if (limit || !type_row_of(d->type)->section || !rdb_read_length(&value, &id))
        return limit;
    return has_long_strings(value) ? TYPE_FLAT_NO_DUMP : NULL;
}

/* Is the value one pack, which Redis takes as it is? A zipmap it makes anew. */
static bool
is_packed(unsigned form)
{
    return form == RDB_FORM_HASH_ZIPLIST || form == RDB_FORM_HASH_LISTPACK || form == RDB_FORM_ZSET_ZIPLIST || form == RDB_FORM_ZSET_LISTPACK ||
           form == RDB_FORM_HASH_LISTPACK_EX || form == RDB_FORM_HASH_LISTPACK_EX_PRE_GA;
}

/* How many elements a value in its plain form has; the packed forms are not asked. An index gets its size from the count, so
 * one that the bytes cannot hold counts as unknown. */
static uint64_t
plain_count(unsigned form, struct rdb_read r)
{
    uint64_t count = 0, due;
    bool plain = form == RDB_FORM_LIST || form == RDB_FORM_SET || form == RDB_FORM_ZSET || form == RDB_FORM_ZSET_2 || form == RDB_FORM_HASH ||
                 form == RDB_FORM_HASH_METADATA_PRE_GA || form == RDB_FORM_HASH_VALKEY || form == RDB_FORM_DRAGONFLY_HASH || form == RDB_FORM_DRAGONFLY_SET ||
                 ((form == RDB_FORM_HASH_METADATA || form == RDB_FORM_SET_METADATA) && rdb_read_u64(&r, &due));
    return plain && rdb_read_length(&r, &count) && count <= rdb_read_left(&r) ? count : 0;
}

/* Dragonfly keeps its form for expiries after the last one is gone. A usual set takes less memory, and every Redis reads it. */
static bool
is_timed_set(unsigned form, struct rdb_read r)
{
    uint64_t count, ms = 0;
    if (form != RDB_FORM_DRAGONFLY_SET)
        return form == RDB_FORM_SET_LISTPACK_EX || form == RDB_FORM_SET_METADATA;
    for (bool ok = rdb_read_length(&r, &count); ok && ms == 0 && count > 0; count--)
        ok = rdb_read_skip_string(&r) && rdb_dragonfly_read_expiry(&r, &ms);
    return ms != 0;
}

bool
type_rdb_free_outgrown(struct shm_tx *tx)
{
    enum { OUTGROWN_MAX = 64 };
    uint16_t shards[SHM_LOCKS_MAX];
    unsigned n = tx->nlocked;
    if (!tx->bare || !tx->journal || tx->nfreed < OUTGROWN_MAX)
        return true;
    memcpy(shards, tx->locked, n * sizeof *shards);
    bool ok = shm_tx_commit(tx);
    shm_tx_begin(tx);
    shm_tx_enter(tx, shards, n);
    if (!ok)
        tx->want = SHM_WANT_HEAP;
    return ok;
}

bool
type_rdb_avoids_copy(const struct type_take *t, size_t bytes)
{
    return t->at.tx->bare && t->at.tx->journal && bytes > RESTORE_PIECES_FROM_BYTES && bytes > shm_region_room(t->at.region) / RESTORE_PIECES_PART;
}

struct building {
    struct type_take *take;
    const struct rdb_read *cursor;
    size_t report_at; /* the offset from which the next report is due */
    type_rdb_progress_fn *progress;
    void *arg;
};

static bool
take_piece(void *arg, const struct rdb_piece *p)
{
    struct building *b = arg;
    struct type_take *t = b->take;
    if (b->cursor->at >= b->report_at) {
        b->progress(b->arg, b->cursor->at);
        b->report_at = b->cursor->at + PROGRESS_BYTES;
    }
    return type_row_of(t->at.type)->take(t, p) && type_rdb_free_outgrown(t->at.tx);
}

enum type_rdb_result
type_rdb_build(struct type_take *t, struct rdb_value *v, unsigned form, struct rdb_read *r)
{
    return type_rdb_build_with_progress(t, v, form, r, NULL, NULL);
}

enum type_rdb_result
type_rdb_build_with_progress(struct type_take *t, struct rdb_value *v, unsigned form, struct rdb_read *r, type_rdb_progress_fn *progress,
    void *arg)
{
    static const char *const refused[] = {[SHM_TYPE_SET] = "a member appears twice in a set",
        [SHM_TYPE_ZSET] = "a member appears twice in a sorted set", [SHM_TYPE_HASH] = "a field appears twice in a hash",
        [SHM_TYPE_STREAM] = "a stream's structure is inconsistent", [SHM_TYPE_ARRAY] = "an array is damaged"};
    static_assert(RDB_STRING_MAX <= SHM_BLOB_MAX, "what can be read can be kept");
    xassert_debug(!t->at.entry && t->at.tx->active);
    size_t at = r->at;
    struct building b = {.take = t, .cursor = r, .report_at = progress ? at + PROGRESS_BYTES : SIZE_MAX, .progress = progress, .arg = arg};
    t->version = RDB_MODULE_VERSION(module_of(form, *r));
    t->packed = is_packed(form);
    t->timed = is_timed_set(form, *r);
    t->count = plain_count(form, *r);
    v->fn = take_piece;
    v->arg = &b;
    v->nodes = true;
    bool ok = type_build_end(t, rdb_value_read(v, form, r));
    v->fn = NULL;
    v->arg = NULL;
    if (ok)
        return v->count > 0 || t->at.type == SHM_TYPE_STREAM ? TYPE_RDB_OK : TYPE_RDB_EMPTY; /* streams alone may be empty */
    if (t->at.tx->want != SHM_WANT_NOTHING || r->wrong == rdb_no_memory)
        return TYPE_RDB_NO_MEMORY;
    if (!r->wrong) /* the type refused a piece */
        rdb_read_fail_at(r, at, rdb_form(form)->family == RDB_MODULE ? "a module's value is damaged" : refused[t->at.type]);
    return TYPE_RDB_BAD;
}

/* ---- looking through a payload -------------------------------------------------------------------------------------- */

static enum type_rdb_result
check_lengths(const struct type_rdb *d)
{
    struct rdb_read r = d->r;
    return rdb_form_skip(&r, d->form) ? TYPE_RDB_OK : TYPE_RDB_BAD;
}

/* Its length, if the heads of a pack do not tell it, needs the deep look. */
static enum type_rdb_result
check_value(struct type_rdb *d, bool deep)
{
    struct rdb_read r = d->r;
    d->value.depth = deep ? RDB_DEEP : RDB_HEADS;
    if (!rdb_value_read(&d->value, d->form, &r))
        return r.wrong == rdb_no_memory ? TYPE_RDB_NO_MEMORY : TYPE_RDB_BAD;
    if (d->value.count == UINT64_MAX)
        return check_value(d, true);
    d->count = d->value.count;
    return d->count == 0 && rdb_form(d->form)->family != RDB_STREAM ? TYPE_RDB_EMPTY : TYPE_RDB_OK;
}

enum type_rdb_result
type_rdb_open(struct type_rdb *d, const char *bytes, size_t n, enum type_rdb_check check)
{
    const unsigned version = n >= TYPE_RDB_FOOTER ? version_of(bytes, n) : 0;
    bool valkey = version >= RDB_VERSION_VALKEY;
    *d = (struct type_rdb){.r = rdb_read_of(bytes, 1, n), .form = n > 0 ? rdb_dragonfly_form_of_byte((uint8_t)bytes[0], version, valkey) : RDB_FORMS};
    const struct rdb_form_row *row = rdb_form(d->form);
    bool newer = valkey || version >= RDB_VERSION_MAX;
    if (newer && (d->type_name = rdb_form_unread_name((uint8_t)bytes[0], valkey)))
        return TYPE_RDB_UNKNOWN;
    if (!row || d->form == RDB_FORM_MODULE_1)
        return TYPE_RDB_BAD;
    d->type_name = row->family == RDB_MODULE && !rdb_form_has_module(d->form) ? row->name : rdb_family_name(row->family);
    bool known = type_rdb_type(d->form, module_of(d->form, d->r), &d->type);
    d->limit = known ? payload_exceeds(d) : NULL;
    known = known && !d->limit;
    if (known && check == TYPE_RDB_CHECK_BEFORE_BUILD && (row->family == RDB_LIST || row->family == RDB_STREAM))
        return check_lengths(d);
    enum type_rdb_result got = check_value(d, check == TYPE_RDB_CHECK_DEEP || !known);
    d->value.depth = RDB_HEADS; /* what is built is looked at all the same */
    return got == TYPE_RDB_OK && !known ? TYPE_RDB_UNKNOWN : got;
}

void
type_rdb_close(struct type_rdb *d)
{
    rdb_value_free(&d->value);
}
