/* type_array_row.c - arrays for generic code: files, copies, freeing and the region's check.
 *
 * Process: all that touch values. Locks: the shard's. Crash: class T. Fails: see type_row.h.
 */
#include "runtime/value/type_build.h"
#include "runtime/value/type_leaf.h"
#include "runtime/value/type_save.h"
#include "types/array/type_array_parts.h"

#define SAVE_STEP_BYTES 8192u

/* ---- out ---- */

static bool
give_array(const struct type_at *v, struct type_sink *to)
{
    struct rdb_piece piece = {.kind = RDB_PIECE_CURSOR, .count = type_array_cursor(v)};
    struct type_array_walk walk;
    struct array_item item;
    struct string_view view;
    bool ok = to->piece(to->arg, &piece);
    piece.kind = RDB_PIECE_INDEXED;
    type_array_walk_begin(&walk, v, 0, TYPE_ARRAY_INDEX_MAX);
    while (ok && type_array_walk_next(&walk, &item)) {
        piece.count = item.index;
        type_array_view(&view, v->region, &item);
        ok = type_sink_string(to, 0, &piece.value, &view) && to->piece(to->arg, &piece);
    }
    return ok;
}

/* *place is the index at which the step begins. */
static void
save_array(const struct type_at *v, uint64_t *place, struct buf *raw)
{
    char bytes[SAVE_STEP_BYTES + 2 * RDB_ARRAY_OUT_MAX];
    struct buf rendered = {.data = bytes, .cap = sizeof bytes}; /* it never has to grow */
    struct type_array_walk walk;
    struct array_item item;
    struct string_view view;
    const size_t end = raw->len + SAVE_STEP_BYTES;
    if (*place == 0)
        rdb_array_out_head(&rendered, type_array_count(v), type_array_cursor(v));
    type_array_walk_begin(&walk, v, *place, TYPE_ARRAY_INDEX_MAX);
    bool more;
    while ((more = type_array_walk_next(&walk, &item)) && raw->len + rendered.len < end) {
        type_array_view(&view, v->region, &item);
        const char *text = item.kind == ARRAY_INTEGER ? view.digits : view.bytes;
        if (rdb_array_out_element(&rendered, item.index, text, view.len))
            continue;
        type_save_bytes(raw, bytes, rendered.len);
        type_save_view(raw, &view);
        rendered.len = 0;
    }
    type_save_bytes(raw, bytes, rendered.len);
    *place = more ? item.index : TYPE_SAVE_END;
}

/* ---- in: t->gathered holds a writer, and t->state[0] the cursor ---- */

static struct type_array_writer *
writer_of(const struct type_take *t)
{
    return (void *)t->gathered.data;
}

static bool
begin_array(struct type_take *t, uint64_t cursor)
{
    if (!type_build_reserve(t, &t->gathered, sizeof(struct type_array_writer)))
        return false;
    type_array_writer_begin(writer_of(t), &t->at, true);
    t->state[0] = cursor;
    return true;
}

static bool
take_array(struct type_take *t, const struct rdb_piece *p)
{
    if (p->kind == RDB_PIECE_CURSOR)
        return begin_array(t, p->count);
    return type_array_write(writer_of(t), p->count, rdb_string_bytes(&p->value), p->value.len);
}

static bool
copy_array(struct type_take *t, const struct type_at *from)
{
    return begin_array(t, type_array_cursor(from)) &&
        type_array_write_range(writer_of(t), 0, from, 0, TYPE_ARRAY_INDEX_MAX);
}

static bool
finish_array(struct type_take *t)
{
    return type_array_writer_flush(writer_of(t)) &&
        (!t->at.entry || type_array_set_cursor(&t->at, t->state[0]));
}

/* ---- blobs ---- */

static bool
free_leaf_blobs(struct shm_tx *tx, unsigned shard, const struct shm_leaf_sh *leaf)
{
    for (unsigned i = 0; i < leaf->count; i++) {
        const struct array_item item = array_pack_item(type_array_leaf_pack(leaf), i);
        if (item.kind != ARRAY_BLOB)
            continue;
        const struct shm_blob_sh blob = type_array_blob(&item).blob;
        if (!shm_blob_free(tx, shard, &blob))
            return false;
    }
    return true;
}

static void
each_leaf_blob(struct shm_leaf_sh *leaf, shm_leaf_blob_fn *fn, void *arg)
{
    struct array_pack_sh *pack = type_array_leaf_pack(leaf);
    for (unsigned i = 0; i < leaf->count; i++)
        if (array_pack_item(pack, i).kind == ARRAY_BLOB)
            fn(arg, pack->bytes + array_pack_offset(pack, i));
}

/* ---- checks ---- */

/* Reports the blobs of a sound pack. Without fn it must have none. */
static const char *
check_blobs(const struct array_pack_sh *pack, shm_ref_fn *fn, void *arg)
{
    for (unsigned i = 0; i < pack->count; i++) {
        const struct array_item item = array_pack_item(pack, i);
        if (item.kind != ARRAY_BLOB)
            continue;
        const struct shm_blob_sh blob = type_array_blob(&item).blob;
        if (!fn || blob.len <= TYPE_ELEMENT_MAX || blob.len > SHM_BLOB_MAX)
            return "a long element of an array is damaged";
        fn(arg, SHM_REF_BLOB, blob.root, &blob);
    }
    return NULL;
}

static const char *
check_array_leaf(const struct shm_region *r, const struct shm_leaf_sh *leaf, size_t room,
    shm_ref_fn *fn, void *arg)
{
    const struct array_pack_sh *pack = type_array_leaf_pack(leaf);
    (void)r;
    if (!array_pack_is_sound(pack, room - sizeof *leaf, !fn) || pack->count != leaf->count)
        return "a leaf of an array is damaged";
    return fn ? check_blobs(pack, leaf->refers ? fn : NULL, arg) : NULL;
}

static const char *
check_array_entry(const struct shm_entry_sh *e)
{
    const struct array_pack_sh *pack = (const struct array_pack_sh *)shm_entry_value(e);
    const size_t least = sizeof(shm_off) + TYPE_ARRAY_CURSOR_BYTES, size = shm_entry_vlen(e);
    if (size < least || shm_entry_encoding(e) == TYPE_ARRAY_TREE)
        return size == least ? NULL : "an array's entry has a wrong size";
    if (!array_pack_is_sound(pack, size - TYPE_ARRAY_CURSOR_BYTES, false))
        return "a small array is damaged";
    return check_blobs(pack, NULL, NULL);
}

/* Rules 1 to 3 of type_array.h. The tree's keys ascend, so the second one implies the first. */
static const char *
check_array_tree(const struct type_at *v)
{
    struct type_array_walk walk;
    struct shm_seq seq;
    struct shm_path path;
    type_array_walk_begin(&walk, v, 0, TYPE_ARRAY_INDEX_MAX);
    if (!walk.pack)
        return "an array is empty";
    do {
        if (walk.path.leaf->kind != TYPE_LEAF_ARRAY)
            return "an array has a leaf of another type";
        const uint64_t last = array_pack_index(walk.pack, walk.pack->count - 1u);
        if (type_array_find(v, walk.pack->first, &seq, &path) != walk.pack ||
            type_array_find(v, last, &seq, &path) != walk.pack)
            return "an element of an array lies in the wrong leaf";
    } while (type_array_walk_next_pack(&walk));
    return NULL;
}

void
type_array_init(void)
{
    static const struct shm_leaf_ops ops = {
        .free = free_leaf_blobs, .check = check_array_leaf, .blobs = each_leaf_blob};
    shm_seq_set_leaf_ops(TYPE_LEAF_ARRAY, &ops);
}

const struct type_ops type_array_ops = {
    .name = "array",
    .sequences = 1,
    .encoding = {[TYPE_ARRAY_PACK] = {"sliced-array", TYPE_BODY_INLINE},
        [TYPE_ARRAY_TREE] = {"sliced-array", TYPE_BODY_ROOT}},
    .length = type_array_count,
    .give = give_array,
    .take = take_array,
    .finish = finish_array,
    .copy = copy_array,
    .save = save_array,
    .check = check_array_entry,
    .check_sequences = check_array_tree,
};
