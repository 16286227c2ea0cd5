/* type_list.c - the choice between a list's two forms, and the smaller one (see type_list.h; type_list_seq.c has the other).
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "types/list/type_list.h"

#include "runtime/value/type_entry.h"
#include "runtime/value/type_run.h"
#include "types/list/type_list_parts.h"

#define COUNT_BYTES TYPE_RUN_HEAD

/* ---- a run in the entry --------------------------------------------------------------------------- */

struct pack {
    uint8_t *run;
    size_t used;
    uint32_t count;
};

static bool
is_pack(const struct type_at *v)
{
    return !v->entry || shm_entry_encoding(v->entry) == TYPE_LIST_PACK;
}

static struct pack
pack_of(const struct type_at *v)
{
    struct pack p = {0};
    if (!v->entry)
        return p;
    p.run = (uint8_t *)shm_entry_value(v->entry) + COUNT_BYTES;
    p.used = shm_entry_vlen(v->entry) - COUNT_BYTES;
    memcpy(&p.count, shm_entry_value(v->entry), COUNT_BYTES);
    return p;
}

/* ---- reading ---------------------------------------------------------------------------------------- */

uint64_t
type_list_length(const struct type_at *v)
{
    return is_pack(v) ? pack_of(v).count : type_list_seq_length(v);
}

void
type_list_walk_begin(struct type_list_walk *w, const struct type_at *v, uint64_t index, bool back)
{
    w->list = v;
    w->back = back;
    w->stride = 0;
    if (!is_pack(v)) {
        type_list_seq_walk_begin(w, index);
        return;
    }
    struct pack p = pack_of(v);
    w->at = p.run + type_elements_seek(p.run, p.used, p.count, index + back);
    w->end = back ? p.run : p.run + p.used;
}

const uint8_t *
type_list_walk_next(struct type_list_walk *w)
{
    if (w->at == w->end && (is_pack(w->list) || !type_list_seq_walk_on(w)))
        return NULL;
    if (w->back)
        return w->at -= w->stride ? w->stride : type_elements_size_before(w->at);
    const uint8_t *p = w->at;
    w->at += w->stride ? w->stride : type_elements_size(p);
    return p;
}

/* ---- changing ---------------------------------------------------------------------------------------- */

static bool
edit(struct type_at *v, uint64_t index, unsigned old, const char *bytes, size_t n)
{
    struct type_element e;
    type_element_of(&e, bytes, n);
    if (is_pack(v)) {
        struct pack p = pack_of(v);
        xassert(old == 0 || index < p.count);
        size_t at = type_elements_seek(p.run, p.used, p.count, index),
               gone = old ? type_elements_size(p.run + at) : 0;
        if (!type_element_is_long(&e) && p.used - gone + e.size <= TYPE_ELEMENTS_ENTRY_MAX)
            return type_run_edit(v, TYPE_LIST_PACK, p.count + !old, at, gone, &e, 1);
        if (!type_list_seq_begin(v))
            return false;
    }
    return type_list_seq_edit(v, index, old, &e);
}

bool
type_list_insert(struct type_at *v, uint64_t index, const char *bytes, size_t n)
{
    return edit(v, index, 0, bytes, n);
}

bool
type_list_set(struct type_at *v, uint64_t index, const char *bytes, size_t n)
{
    return edit(v, index, 1, bytes, n);
}

bool
type_list_cut(struct type_at *v, uint64_t index, uint64_t n)
{
    if (!is_pack(v))
        return type_list_seq_cut(v, index, n);
    struct pack p = pack_of(v);
    size_t at = type_elements_seek(p.run, p.used, p.count, index),
           end = type_elements_seek(p.run, p.used, p.count, index + n);
    return type_run_edit(v, TYPE_LIST_PACK, p.count - (uint32_t)n, at, end - at, NULL, 0);
}

size_t
type_list_without(const struct shm_region *r, uint8_t *to, const uint8_t *run, size_t used,
    size_t stride, size_t at, uint64_t n, const struct type_element *e, uint32_t *count)
{
    size_t size = at, from = at;
    xassert(to && run); /* there are elements to leave out */
    memcpy(to, run, at);
    for (; n > 0; n--) {
        size_t element = stride ? stride : type_elements_size(run + at);
        if (type_elements_equal(r, run + at, e)) {
            memcpy(to + size, run + from, at - from);
            size += at - from;
            from = at + element;
            --*count;
        }
        at += element;
    }
    memcpy(to + size, run + from, used - from);
    return size + used - from;
}

bool
type_list_remove(struct type_at *v, const struct type_element *e, uint64_t from, uint64_t to)
{
    uint8_t without[TYPE_ELEMENTS_ENTRY_MAX];
    if (!is_pack(v))
        return type_list_seq_remove(v, e, from, to);
    struct pack p = pack_of(v);
    size_t at = type_elements_seek(p.run, p.used, p.count, from), used;
    used = type_list_without(v->region, without, p.run, p.used, 0, at, to - from, e, &p.count);
    char *value = shm_entry_value(v->entry);
    if (!shm_tx_note_value(v->tx, value, COUNT_BYTES + p.used) ||
        !type_entry_set_shape(v->tx, v->entry, TYPE_LIST_PACK, COUNT_BYTES + used))
        return false;
    memcpy(value, &p.count, COUNT_BYTES);
    memcpy(p.run, without, used);
    return true;
}

/* ---- the row ---------------------------------------------------------------------------------------------- */

static bool
give(const struct type_at *v, struct type_sink *to)
{
    struct rdb_piece p = {.kind = RDB_PIECE_ELEMENT};
    struct type_list_walk w;
    struct string_view view;
    if (type_list_length(v) == 0)
        return true;
    type_list_walk_begin(&w, v, 0, false);
    for (const uint8_t *e = type_list_walk_next(&w); e; e = type_list_walk_next(&w)) {
        type_elements_view(&view, v->region, e);
        if (!type_sink_string(to, 0, &p.value, &view) || !to->piece(to->arg, &p))
            return false;
    }
    return true;
}

static bool
take(struct type_take *t, const struct rdb_piece *p)
{
    return type_list_build_add(t, rdb_string_bytes(&p->value), p->value.len);
}

static const char *
check(const struct shm_entry_sh *e)
{
    const struct type_at v = {.entry = (struct shm_entry_sh *)(uintptr_t)e};
    if (shm_entry_encoding(e) != TYPE_LIST_PACK)
        return NULL;
    if (shm_entry_vlen(e) < COUNT_BYTES)
        return "a list has no element count";
    struct pack p = pack_of(&v);
    for (size_t at = 0, n; at < p.used; at += n, p.count--)
        if (!(n = type_elements_check(p.run + at, p.used - at)) || p.run[at] == TYPE_ELEMENT_BLOB)
            return "an element of a list is damaged";
    return p.count ? "a list has fewer elements than its stored count" : NULL;
}

const struct type_ops type_list_ops = {
    .name = "list",
    .sequences = 1,
    .encoding = {[TYPE_LIST_PACK] = {"quicklist", TYPE_BODY_INLINE},
        [TYPE_LIST_SEQ] = {"quicklist", TYPE_BODY_ROOT}},
    .length = type_list_length,
    .give = give,
    .take = take,
    .finish = type_list_build_finish,
    .copy = type_list_build_copy,
    .save = type_list_seq_save,
    .check = check,
};
