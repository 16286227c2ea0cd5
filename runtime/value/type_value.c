/* type_value.c - any value, by its body (see type_value.h).
 *
 * Process: all that touch values. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "runtime/value/type_value.h"

#include "shm/shm_false_alarm.h"
#include "shm/alloc/shm_class.h"
#include "shm/shm_keep.h"
#include "runtime/value/type_build.h"
#include "runtime/value/type_copy.h"
#include "runtime/value/type_hash.h"
#include "runtime/value/type_leaf.h"
#include "runtime/value/type_root.h"

/* A shm_entry_memory_fn. */
static size_t
memory_about(const struct shm_region *r, const struct shm_entry_sh *e)
{
    return type_value_memory(r, e, SHM_KEEP_SAMPLES);
}

void
type_value_init(void)
{
    shm_reclaim_set_entry_free(type_value_free);
    shm_keep_set_entry_memory(memory_about);
    type_json_init();
    type_list_init();
    type_set_init();
    type_stream_init();
    type_series_init();
    type_array_init();
}

bool
type_value_free(struct shm_tx *tx, unsigned shard, struct shm_entry_sh *e)
{
    switch (type_body(e)) {
    case TYPE_BODY_BLOB:
        return type_string_free(tx, shard, e);
    case TYPE_BODY_ROOT:
        return type_root_free(tx, shard, e);
    case TYPE_BODY_CHAIN:
        type_hash_chain_free(tx, e);
        return true;
    default:
        return true;
    }
}

bool
type_value_needs_lock(const struct shm_entry_sh *e)
{
    return type_body(e) != TYPE_BODY_INLINE;
}

const char *
type_value_name(const struct shm_entry_sh *e)
{
    return type_row(e)->name;
}

const char *
type_value_encoding_name(const struct shm_entry_sh *e)
{
    return type_row(e)->encoding[shm_entry_encoding(e)].shown;
}

static size_t
outside(const struct shm_region *r, const struct shm_entry_sh *e, size_t samples)
{
    switch (type_body(e)) {
    case TYPE_BODY_BLOB:
        return type_string_memory(r, e);
    case TYPE_BODY_ROOT:
        return type_root_memory(r, e, samples);
    case TYPE_BODY_CHAIN:
        return type_hash_chain_memory(r, e);
    default:
        return 0;
    }
}

size_t
type_value_entry_memory(const struct shm_region *r, const struct shm_entry_sh *e)
{
    size_t own = shm_block_size(r, shm_off_of(r, e));
    if (e->flags & SHM_ENTRY_KEYBLOB) {
        struct shm_blob_sh key = shm_entry_key_blob(e);
        own += shm_blob_memory(r, &key);
    }
    return own;
}

size_t
type_value_memory(const struct shm_region *r, const struct shm_entry_sh *e, size_t samples)
{
    return type_value_entry_memory(r, e) + outside(r, e, samples);
}

/* ---- copies ------------------------------------------------------------------------------------------------- */

/* What fits an entry depends on the length of its key. */
static bool
copy_string(struct type_at *to, const struct shm_entry_sh *from)
{
    struct string_plan plan;
    type_string_plan_copy(&plan, to->region, from, to->klen);
    return to->grow(to, plan.encoding, plan.vlen) &&
           type_string_plan_write(to->tx, to->shard, &plan, shm_entry_value(to->entry));
}

static bool
build_copy(struct type_take *t, const struct shm_entry_sh *from, unsigned from_shard)
{
    const struct type_ops *row = type_row(from);
    struct type_at v;
    type_at_open(&v, t->at.region, from_shard, (struct shm_entry_sh *)(uintptr_t)from); /* to be read only */
    t->count = row->length(&v);
    if (t->at.type == SHM_TYPE_SET)
        t->at.limits.entries = 0; /* the copy of a hashtable does not become an intset */
    t->version = row->module.writes;
    const bool by_leaves = row->copy && type_body(from) == TYPE_BODY_ROOT;
    const bool ok = type_build_end(t, by_leaves ? row->copy(t, &v) : type_build_from_pieces(t, &v));
    if (!ok && t->at.tx->want == SHM_WANT_NOTHING) /* no private memory */
        t->at.tx->want = SHM_WANT_HEAP;
    return ok;
}

static bool
copy_value(struct type_take *t, const struct shm_entry_sh *from, unsigned from_shard)
{
    enum type_body body = type_body(from);
    size_t vlen = shm_entry_vlen(from);
    if (type_is_flat(from))
        return copy_string(&t->at, from);
    if (body == TYPE_BODY_ROOT && type_has_members(from))
        return type_copy_members(&t->at, from);
    if (body == TYPE_BODY_ROOT || shm_entry_size_for(t->at.klen, vlen, true) > SHM_BLOCK_MAX)
        return build_copy(t, from, from_shard);
    if (!t->at.grow(&t->at, shm_entry_encoding(from), vlen) || !type_copy_due(&t->at, from))
        return false;
    char *value = shm_entry_value(t->at.entry);
    if (body == TYPE_BODY_CHAIN)
        return type_hash_chain_copy(t->at.tx, t->at.shard, from, value);
    memcpy(value, shm_entry_value(from), vlen);
    return true;
}

bool
type_value_copy(struct type_take *t, const struct shm_entry_sh *from, unsigned from_shard)
{
    struct shm_tx *tx = t->at.tx;
    if (copy_value(t, from, from_shard))
        return true;
    if (tx->want == SHM_WANT_LIMIT)
        tx->needed_bytes = type_value_memory(tx->region, from, SHM_KEEP_SAMPLES);
    return false;
}

/* ---- check ------------------------------------------------------------------------------------------------- */

static const char *
check_blob(const char *at, size_t len, uint64_t max, shm_ref_fn *fn, void *arg)
{
    struct shm_blob_sh b;
    if (len != sizeof b)
        return "a blob's descriptor has a wrong length";
    memcpy(&b, at, sizeof b);
    if (b.len > max)
        return "a blob exceeds the maximum length";
    if (b.root)
        fn(arg, SHM_REF_BLOB, b.root, &b);
    return NULL;
}

static const char *
check_body(const struct shm_region *r, const struct shm_entry_sh *e, bool with_rules, shm_ref_fn *fn, void *arg)
{
    switch (type_body(e)) {
    case TYPE_BODY_INLINE:
        return NULL;
    case TYPE_BODY_BLOB:
        return check_blob(shm_entry_value(e), shm_entry_vlen(e), type_row(e)->section ? SHM_BLOB_CAPACITY : SHM_BLOB_MAX, fn, arg);
    case TYPE_BODY_ROOT:
        return type_root_check(r, e, with_rules, fn, arg);
    case TYPE_BODY_CHAIN:
        return type_hash_chain_check(r, e, fn, arg);
    case TYPE_BODY_NONE:
        break;
    }
    return "an unknown encoding, or a type without commands";
}

static const char *
check_parts(const struct shm_region *r, const struct shm_entry_sh *e, size_t room, bool with_rules, shm_ref_fn *fn, void *arg)
{
    const char *wrong = NULL;
    if (shm_entry_bytes(e) > room)
        return "it is longer than its block";
    if (e->flags & SHM_ENTRY_KEYBLOB)
        wrong = check_blob(shm_entry_key(e), shm_entry_klen(e), SHM_BLOB_MAX, fn, arg);
    return wrong ? wrong : check_body(r, e, with_rules, fn, arg);
}

const char *
type_value_check_references(const struct shm_region *r, const struct shm_entry_sh *e, size_t room, shm_ref_fn *fn, void *arg)
{
    return check_parts(r, e, room, false, fn, arg);
}

const char *
type_value_check(const struct shm_region *r, const struct shm_entry_sh *e, size_t room, shm_ref_fn *fn, void *arg)
{
    const char *wrong = shm_false_alarm("value") ? SHM_FALSE_ALARM : check_parts(r, e, room, true, fn, arg);
    if (!wrong && type_row(e)->check)
        wrong = type_row(e)->check(e);
    return wrong;
}
