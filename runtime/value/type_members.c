/* type_members.c - see type_members.h. The index is the same kind of tree as a database's, and a
 * member is set like a key.
 *
 * Process: workers, loaders, housekeeper. Locks: the shard's, needed. Crash: class T, undone.
 * Fails: lack of memory is returned. A failed change leaves the handle unusable, because its
 * transaction is aborted.
 */
#include "runtime/value/type_members.h"

#include "runtime/value/type_cold.h"
#include "shm/alloc/shm_alloc.h"
#include "runtime/value/type_field.h"
#include "runtime/value/type_keep.h"
#include "runtime/value/type_root.h"
#include "runtime/value/type_scan.h"

static struct shm_tree
tree_of(const struct type_at *v)
{
    return shm_tree_of_fields(v->region, v->shard, &type_root(v->region, v->entry)->members);
}

bool
type_members_begin(struct type_at *v, unsigned encoding)
{
    shm_off off = type_root_new(v->tx, v->shard, 0);
    if (!off || !v->grow(v, encoding, sizeof off))
        return false;
    memcpy(shm_entry_value(v->entry), &off, sizeof off); /* a fresh block */
    return true;
}

uint64_t
type_members_length(const struct type_at *v)
{
    return type_root(v->region, v->entry)->members.count;
}

/* ---- members --------------------------------------------------------------------------------------------------------------- */

static bool
field_insert(struct shm_tx *tx, const struct shm_tree *t, uint64_t position, const char *field,
    size_t flen, const struct string_plan *plan, int64_t expiry_ms)
{
    struct shm_place place;
    shm_off off = type_field_new_until(tx, t->shard, field, flen, plan, expiry_ms);
    return off && shm_table_insert(tx, t, position, off, &place);
}

static bool
field_update(struct shm_tx *tx, const struct shm_tree *t, uint64_t position,
    struct shm_place *place, const char *field, size_t flen, const struct string_plan *plan,
    int64_t expiry_ms)
{
    struct shm_entry_sh *old = place->entry;
    bool replace = shm_keep_needs(t, position, old) || shm_entry_expiry(old) != expiry_ms;
    switch (replace ? TYPE_REPLACE : type_string_set(tx, t->shard, old, plan)) {
    case TYPE_DONE:
        return true;
    case TYPE_FAILED:
        return false;
    case TYPE_REPLACE:
        break;
    }
    shm_off off = type_field_new_until(tx, t->shard, field, flen, plan, expiry_ms);
    return off && shm_table_replace(tx, place, off) && shm_keep_release(tx, t, position, old);
}

bool
type_members_get(const struct type_at *v, const char *field, size_t flen, struct string_view *value)
{
    struct shm_tree t = tree_of(v);
    struct shm_place place;
    if (!shm_table_find(
            &t, shm_table_field_position(v->region, field, flen), field, flen, &place) ||
        type_members_is_over(v, place.entry))
        return false;
    type_string_view(value, v->region, place.entry);
    return true;
}

int
type_members_set(struct type_at *v, const char *field, size_t flen, const char *value, size_t vlen)
{
    return type_members_set_until(v, field, flen, value, vlen, TYPE_MEMBERS_NO_EXPIRY);
}

int
type_members_set_until(struct type_at *v, const char *field, size_t flen, const char *value,
    size_t vlen, int64_t expiry_ms)
{
    struct shm_tree t = tree_of(v);
    struct string_plan plan;
    struct shm_place place;
    uint64_t position = shm_table_field_position(v->region, field, flen);
    type_string_plan_raw(&plan, value ? value : "", vlen, flen);
    if (v->type == SHM_TYPE_HASH)
        type_cold_plan(&plan, v->tx, flen);
    bool keeps = expiry_ms == TYPE_MEMBERS_KEEP_EXPIRY;
    if (!shm_table_find(&t, position, field, flen, &place)) {
        expiry_ms = keeps ? TYPE_MEMBERS_NO_EXPIRY : expiry_ms;
        return field_insert(v->tx, &t, position, field, flen, &plan, expiry_ms) ? 1 : -1;
    }
    expiry_ms = keeps ? shm_entry_expiry(place.entry) : expiry_ms;
    return !value || field_update(v->tx, &t, position, &place, field, flen, &plan, expiry_ms) ? 0
                                                                                              : -1;
}

int
type_members_remove(struct type_at *v, const char *field, size_t flen)
{
    struct shm_tree t = tree_of(v);
    struct shm_place place;
    uint64_t position = shm_table_field_position(v->region, field, flen);
    if (!shm_table_find(&t, position, field, flen, &place))
        return 0;
    struct shm_entry_sh *old = place.entry;
    return shm_table_remove(v->tx, &t, position, &place) &&
            shm_keep_release(v->tx, &t, position, old)
        ? 1
        : -1;
}

/* ---- a new value ---------------------------------------------------------------------------- */

bool
type_members_build_begin(struct type_at *v, unsigned encoding, uint64_t count)
{
    xassert(!v->entry);
    if (!type_members_begin(v, encoding))
        return false;
    struct shm_tree t = tree_of(v);
    return shm_table_presize(v->tx, &t, count);
}

int
type_members_build_set(
    struct type_at *v, const char *field, size_t flen, const char *value, size_t vlen)
{
    struct shm_tree t = tree_of(v);
    struct string_plan plan;
    struct shm_place place;
    uint64_t position = shm_table_field_position(v->region, field, flen);
    if (shm_table_find(&t, position, field, flen, &place))
        return type_members_set(v, field, flen, value, vlen);
    type_string_plan_raw(&plan, value, vlen, flen);
    type_cold_plan(&plan, v->tx, flen);
    shm_off off = type_field_new(v->tx, v->shard, field, flen, &plan);
    return off && shm_table_insert_unnoted(v->tx, &t, position, off) ? 1 : -1;
}

/* ---- times ---------------------------------------------------------------------------------- */

int64_t
type_members_expiry(const struct type_at *v, const char *name, size_t len)
{
    struct shm_tree t = tree_of(v);
    struct shm_place place;
    uint64_t position = shm_table_field_position(v->region, name, len);
    if (!shm_table_find(&t, position, name, len, &place) || type_members_is_over(v, place.entry))
        return TYPE_MEMBERS_ABSENT;
    return shm_entry_expiry(place.entry);
}

/* Copies the entry to a new block with or without room for an expiry. The new one owns what it
 * refers to. */
static bool
rebuild_with_expiry(
    struct shm_tx *tx, const struct shm_tree *t, struct shm_place *place, int64_t expiry_ms)
{
    struct shm_entry_sh *old = place->entry;
    size_t klen = shm_entry_klen(old), vlen = shm_entry_vlen(old);
    shm_off off = shm_alloc_member(tx, t->shard, shm_entry_size_for(klen, vlen, expiry_ms >= 0));
    if (!off)
        return false;
    char *value = shm_entry_build(shm_at(tx->region, off), SHM_TYPE_FIELD, shm_entry_encoding(old),
        old->flags & (SHM_ENTRY_KEYBLOB | SHM_ENTRY_INCOMPRESSIBLE), (uint32_t)old->birth,
        shm_entry_key(old), klen, vlen, expiry_ms);
    memcpy(value, shm_entry_value(old), vlen);
    if (!shm_table_replace(tx, place, off))
        return false;
    shm_tx_free(tx, shm_off_of(tx->region, old));
    return true;
}

bool
type_members_expire(struct type_at *v, const char *name, size_t len, int64_t expiry_ms)
{
    struct shm_tree t = tree_of(v);
    struct shm_place place;
    uint64_t position = shm_table_field_position(v->region, name, len);
    xassert(shm_table_find(&t, position, name, len, &place));
    int64_t from = shm_entry_expiry(place.entry);
    if (from == expiry_ms)
        return true;
    if (!type_keep_before_change(v->tx, &t, position, place.entry))
        return false;
    if (from == TYPE_MEMBERS_NO_EXPIRY || expiry_ms == TYPE_MEMBERS_NO_EXPIRY)
        return rebuild_with_expiry(v->tx, &t, &place, expiry_ms);
    return shm_tx_write(v->tx, place.entry->rest, &expiry_ms, sizeof expiry_ms) &&
        shm_table_note_expiry(v->tx, &place, expiry_ms);
}

/* ---- walks ----------------------------------------------------------------------------------------------------------------- */

struct tree_walk {
    const struct type_at *value;
    type_members_fn *fn;
    void *arg;
    bool stopped;
};

static void
tree_visit(void *arg, uint64_t position, struct shm_place *place)
{
    struct tree_walk *w = arg;
    struct string_view field, value;
    (void)position;
    if (w->stopped)
        return;
    if (type_members_is_over(w->value, place->entry)) {
        shm_region_rest(w->value->region); /* fn may not be called for a long time */
        return;
    }
    type_string_view_key(&field, w->value->region, place->entry);
    type_string_view(&value, w->value->region, place->entry);
    w->stopped = !w->fn(w->arg, &field, &value);
}

/* Neighbours in a segment lie anywhere, so a walk would wait for each of them in turn. */
static void
segment_prefetch(void *region, struct shm_segment_sh *s)
{
    for (unsigned b = 0; b < s->buckets; b++)
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++)
            __builtin_prefetch(
                ((struct shm_region *)region)->base + (s->bucket[b].slot[i] << 16 >> 16));
}

bool
type_members_each(const struct type_at *v, type_members_fn *fn, void *arg)
{
    struct shm_tree t = tree_of(v);
    struct tree_walk w = {.value = v, .fn = fn, .arg = arg};
    uint64_t cursor = 0, fetched = 0;
    do {
        if (cursor == fetched)
            shm_table_walk(&t, &fetched, segment_prefetch, v->region);
    } while (shm_table_scan(&t, &cursor, tree_visit, &w) && !w.stopped);
    return !w.stopped;
}

static void
segment_visit(void *arg, struct shm_segment_sh *s)
{
    const struct tree_walk *w = arg;
    segment_prefetch(w->value->region, s);
    for (unsigned b = 0; b < s->buckets; b++) {
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
            const shm_off off = s->bucket[b].slot[i] << 16 >> 16;
            if (off)
                tree_visit(arg, 0, &(struct shm_place){.entry = shm_at(w->value->region, off)});
        }
    }
}

bool
type_members_each_unordered(const struct type_at *v, type_members_fn *fn, void *arg)
{
    struct shm_tree t = tree_of(v);
    struct tree_walk w = {.value = v, .fn = fn, .arg = arg};
    uint64_t cursor = 0;
    while (!w.stopped && shm_table_walk(&t, &cursor, segment_visit, &w))
        ;
    return !w.stopped;
}

struct scan_visit {
    type_members_fn *fn;
    void *arg;
};

static bool
scan_visit(void *arg, const struct string_view *field, const struct string_view *value)
{
    struct scan_visit *v = arg;
    v->fn(v->arg, field, value);
    return true;
}

uint64_t
type_members_scan(const struct type_at *v, uint64_t cursor, type_members_fn *fn, void *arg)
{
    struct scan_visit all = {.fn = fn, .arg = arg};
    struct shm_tree t = tree_of(v);
    struct tree_walk w = {.value = v, .fn = scan_visit, .arg = &all};
    return type_scan_step(&t, cursor, tree_visit, &w);
}

bool
type_members_random(const struct type_at *v, const uint64_t random[2], struct string_view *field,
    struct string_view *value)
{
    struct shm_tree t = tree_of(v);
    struct shm_place place;
    xassert(shm_table_random(&t, random, &place));
    type_string_view_key(field, v->region, place.entry);
    type_string_view(value, v->region, place.entry);
    return !type_members_is_over(v, place.entry);
}
