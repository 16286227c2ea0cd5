/* type_flat.c - see type_flat.h.
 *
 * Process: all that touch values. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "runtime/value/type_flat.h"

#include "lib/base/bytes.h"
#include "lib/format/rdb_module.h"
#include "lib/format/rdb_out.h"
#include "runtime/value/type_module.h"
#include "runtime/value/type_string.h"

/* ---- changes --------------------------------------------------------------------------------- */

/* Moves an inline value into a blob, or creates the value as a blob. */
static bool
make_blob(struct type_at *v, const struct string_view *old, size_t len, uint64_t max)
{
    struct shm_blob_sh b = {0, 0};
    if ((old->len && !shm_blob_write(v->tx, v->shard, &b, 0, old->bytes, old->len)) ||
        !shm_blob_resize_within(v->tx, v->shard, &b, len, max) ||
        !v->grow(v, TYPE_STRING_BLOB, sizeof b))
        return false;
    memcpy(shm_entry_value(v->entry), &b, sizeof b); /* a fresh block */
    return true;
}

static bool
resize_blob(struct type_at *v, size_t len, uint64_t max)
{
    struct shm_blob_sh b;
    memcpy(&b, shm_entry_value(v->entry), sizeof b);
    return shm_blob_resize_within(v->tx, v->shard, &b, len, max) &&
        shm_tx_write(v->tx, shm_entry_value(v->entry), &b, sizeof b);
}

static bool
resize_flat(struct type_at *v, size_t len, uint64_t max)
{
    struct string_view old;
    struct string_plan plan;
    if (v->entry && shm_entry_encoding(v->entry) == TYPE_STRING_BLOB)
        return resize_blob(v, len, max);
    type_string_view_bytes(&old, "", 0);
    if (v->entry)
        type_string_view(&old, v->region, v->entry);
    type_string_plan_raw(&plan, NULL, len, v->klen);
    if (plan.encoding == TYPE_STRING_BLOB)
        return make_blob(v, &old, len, max);
    if (!v->grow(v, TYPE_STRING_RAW, len)) /* the old entry stays readable until the commit */
        return false;
    char *to = shm_entry_value(v->entry);
    size_t kept = old.len < len ? old.len : len;
    memcpy(to, old.bytes, kept);
    memset(to + kept, 0, len - kept);
    return true;
}

bool
type_flat_resize(struct type_at *v, size_t len)
{
    return resize_flat(v, len, SHM_BLOB_MAX);
}

bool
type_flat_add(struct type_at *v, const char head[TYPE_FLAT_HEAD], const char *bytes, size_t n)
{
    struct string_view old = {.len = 0};
    if (v->entry)
        type_string_view(&old, v->region, v->entry);
    return resize_flat(v, old.len + TYPE_FLAT_HEAD + n, TYPE_FLAT_SECTIONS_MAX) &&
        type_flat_write(v, old.len, head, TYPE_FLAT_HEAD) &&
        (!bytes || n == 0 || type_flat_write(v, old.len + TYPE_FLAT_HEAD, bytes, n));
}

static bool
is_hole(const struct type_at *v, size_t at)
{
    struct shm_blob_sh b;
    size_t n;
    if (shm_entry_encoding(v->entry) != TYPE_STRING_BLOB)
        return false;
    memcpy(&b, shm_entry_value(v->entry), sizeof b);
    return !shm_blob_at(v->region, &b, at, &n);
}

/* It writes leaf by leaf. A hole that gets only zeros stays a hole, so that a filter takes no more
 * memory after a load than before. */
bool
type_flat_write(struct type_at *v, size_t at, const void *bytes, size_t n)
{
    const char *from = bytes;
    for (size_t part; n > 0; at += part, from += part, n -= part) {
        part = SHM_BLOB_LEAF - at % SHM_BLOB_LEAF;
        part = part < n ? part : n;
        shm_region_progress(v->region); /* a loader writes gigabytes in one call */
        if (bytes_are_zeros(from, part) && is_hole(v, at))
            continue;
        enum type_change done = type_string_write(v->tx, v->shard, v->entry, at, from, part);
        xassert(done != TYPE_REPLACE); /* it does not grow */
        if (done != TYPE_DONE)
            return false;
    }
    return true;
}

/* ---- cells ----------------------------------------------------------------------------------- */

void
type_flat_open(struct type_flat_cells *f, const struct type_at *v)
{
    f->at = (struct type_at *)(uintptr_t)v;
    f->leaves_known = 0;
    f->is_shared = false;
    type_string_view(&f->value, v->region, v->entry);
    if (!f->value.region || f->value.len <= SHM_BLOB_LEAF || !f->value.blob.root)
        return;
    const struct shm_index_sh *root = shm_at(v->region, f->value.blob.root);
    f->is_shared = root->keep != 0;
    f->leaves = root->child;
    f->leaves_known = root->level == 1 ? shm_index_room(v->region, root) : 0;
}

/* Returns where n bytes may be overwritten after an undo record. NULL: they need a new block, or
 * lie in two. */
static char *
writable_place(const struct type_flat_cells *f, size_t at, size_t n)
{
    size_t leaf = at / SHM_BLOB_LEAF, run;
    if (!f->value.region)
        return shm_entry_value(f->at->entry) + at;
    if (f->is_shared || at % SHM_BLOB_LEAF + n > SHM_BLOB_LEAF)
        return NULL;
    if (leaf < f->leaves_known && f->leaves[leaf])
        return (char *)shm_at(f->at->region, f->leaves[leaf]) + at % SHM_BLOB_LEAF;
    return (char *)(uintptr_t)shm_blob_at(f->at->region, &f->value.blob, at, &run);
}

bool
type_flat_set(struct type_flat_cells *f, size_t at, const void *bytes, size_t n)
{
    xassert(at <= f->value.len && n <= f->value.len - at);
    char *to = n > 0 ? writable_place(f, at, n) : NULL;
    if (!to) {
        bool ok = type_flat_write(f->at, at, bytes, n);
        if (ok)
            type_flat_open(f, f->at);
        return ok;
    }
    if (!(f->value.region ? shm_tx_note : shm_tx_note_value)(f->at->tx, to, n))
        return false;
    memcpy(to, bytes, n);
    return true;
}

/* ---- limits ---------------------------------------------------------------------------------- */

const char *
type_flat_exceeds(struct rdb_read *r, unsigned version)
{
    uint64_t n, bytes = TYPE_FLAT_HEAD;
    enum rdb_module_opcode kind;
    (void)version;
    _Static_assert(RDB_FILTER_STRING_MAX >= TYPE_FLAT_SECTIONS_MAX, "what is saved can be read");
    while (
        bytes <= TYPE_FLAT_SECTIONS_MAX && rdb_module_skim(r, &kind, &n) && kind != RDB_MODULE_EOF)
        bytes += kind == RDB_MODULE_STRING ? TYPE_FLAT_HEAD + n : 0;
    return bytes > TYPE_FLAT_SECTIONS_MAX ? "a filter must be smaller than 2 GiB" : NULL;
}

bool
type_flat_fits_dump(const struct type_at *v)
{
    struct string_view value;
    if (!type_row(v->entry)->section)
        return true;
    type_string_view(&value, v->region, v->entry);
    return value.len <= SHM_BLOB_MAX;
}

/* ---- output ---------------------------------------------------------------------------------- */

/* Outputs the section's bytes as one string. */
static bool
give_bytes(const struct string_view *v, size_t at, size_t n, struct type_sink *to)
{
    size_t run;
    const char *bytes = type_string_piece(v, at, &run);
    if (run < n) {
        struct buf *whole = &to->whole[0];
        buf_truncate(whole, 0);
        if (!buf_reserve(whole, n))
            return false;
        type_string_copy(v, at, whole->data, n);
        bytes = whole->data;
    }
    return type_module_give_string(to, bytes, n);
}

/* Outputs the first head, and all that follows its section, which ends at `at`. */
static bool
give_rest(const struct string_view *v, size_t at, const struct type_ops *row, struct type_sink *to)
{
    struct buf *rest = &to->whole[0];
    const size_t n = v->len - at;
    buf_truncate(rest, 0);
    if (!buf_reserve(rest, TYPE_FLAT_HEAD + n))
        return false;
    type_string_copy(v, 0, rest->data, TYPE_FLAT_HEAD);
    type_string_copy(v, at, rest->data + TYPE_FLAT_HEAD, n);
    return row->parts(rest->data, TYPE_FLAT_HEAD + n, to);
}

uint64_t
type_flat_length(const struct type_at *v)
{
    (void)v;
    return 1;
}

bool
type_flat_give(const struct type_at *v, struct type_sink *to)
{
    const struct type_ops *row = type_row(v->entry);
    struct string_view value;
    type_string_view(&value, v->region, v->entry);
    if (!row->section) {
        const char *bytes = type_string_whole(&value, &to->whole[0]);
        return bytes && row->parts(bytes, value.len, to);
    }
    for (size_t at = 0; at + TYPE_FLAT_HEAD <= value.len;) {
        char head[TYPE_FLAT_HEAD];
        uint64_t n = 0;
        type_string_copy(&value, at, head, sizeof head);
        at += sizeof head;
        if (!row->section(head, TYPE_FLAT_BEFORE, to, &n))
            return false;
        xassert(n <= value.len - at);
        if ((n && !give_bytes(&value, at, n, to)) || !row->section(head, TYPE_FLAT_AFTER, to, &n))
            return false;
        at += n;
        if (row->parts)
            return give_rest(&value, at, row, to);
    }
    return true;
}

/* Starts a section whose head is complete. */
static bool
begin_section(struct type_flat_out *f, const struct type_ops *row, struct buf *out)
{
    struct type_sink to = {.piece = type_module_write_piece, .arg = out};
    uint64_t n = 0;
    if (!row->section(f->head, TYPE_FLAT_BEFORE, &to, &n))
        return false;
    f->left = n;
    if (n > 0) {
        rdb_out_length(out, RDB_MODULE_STRING);
        rdb_out_length(out, n);
        return true;
    }
    f->got = 0;
    return row->section(f->head, TYPE_FLAT_AFTER, &to, &n);
}

bool
type_flat_write_out(struct type_flat_out *f, const struct type_ops *row, const char *bytes,
    size_t n, struct buf *out)
{
    struct type_sink to = {.piece = type_module_write_piece, .arg = out};
    for (size_t part; n > 0; bytes += part, n -= part) {
        uint64_t all = 0;
        if (f->left == 0) {
            part = n < TYPE_FLAT_HEAD - f->got ? n : TYPE_FLAT_HEAD - f->got;
            memcpy(f->head + f->got, bytes, part);
            f->got += (uint32_t)part;
            if (f->got == TYPE_FLAT_HEAD && !begin_section(f, row, out))
                return false;
            continue;
        }
        part = n < f->left ? n : f->left;
        buf_append(out, bytes, part);
        f->left -= part;
        if (f->left > 0)
            continue;
        f->got = 0;
        if (!row->section(f->head, TYPE_FLAT_AFTER, &to, &all))
            return false;
    }
    return !buf_failed(out);
}
