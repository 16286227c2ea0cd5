/* type_copy.c - see type_copy.h.
 *
 * The order of a sorted set refers to its members by their offsets. During the copy, private memory
 * maps old offsets to new ones, with an array for each span of the original that has members. A
 * hash table finds these arrays, so a small value costs little in a large region.
 */
#include "runtime/value/type_copy.h"

#include <stdlib.h>

#include "shm/index/shm_blob.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/index/shm_records.h"
#include "runtime/value/type_hash_timed.h"
#include "runtime/value/type_root.h"

/* ---- entries --------------------------------------------------------------------------------- */

/* Copies a blob; holes stay holes. */
static bool
blob_copy(struct shm_tx *tx, unsigned shard, char *descriptor)
{
    struct shm_blob_sh from, to = {0, 0};
    memcpy(&from, descriptor, sizeof from);
    to.len = from.len;
    for (size_t at = 0, n; at < from.len; at += n) {
        const char *p = shm_blob_at(tx->region, &from, at, &n);
        if (p && !shm_blob_write(tx, shard, &to, at, p, n))
            return false;
    }
    memcpy(descriptor, &to, sizeof to);
    return true;
}

struct shm_entry_sh *
type_copy_shell(struct shm_tx *tx, unsigned shard, const struct shm_entry_sh *e)
{
    size_t n = shm_entry_bytes(e);
    shm_off off = shm_entry_is(e, SHM_TYPE_FIELD) ? shm_alloc_member(tx, shard, n)
                                                  : shm_tx_alloc(tx, shard, n);
    if (!off)
        return NULL;
    struct shm_entry_sh *copy = shm_at(tx->region, off);
    memcpy(copy, e, n);
    if (copy->flags & SHM_ENTRY_KEYBLOB && !blob_copy(tx, shard, shm_entry_key(copy)))
        return NULL;
    return copy;
}

bool
type_copy_own_value(
    struct shm_tx *tx, unsigned shard, const struct shm_entry_sh *e, struct shm_entry_sh *copy)
{
    enum type_body body = type_body(e);
    if (body == TYPE_BODY_CHAIN)
        return type_hash_chain_copy(tx, shard, e, shm_entry_value(copy));
    return body != TYPE_BODY_BLOB || blob_copy(tx, shard, shm_entry_value(copy));
}

/* ---- members, and their new offsets ---------------------------------------------------------- */

struct span_offsets {
    struct span_offsets *next;
    uint64_t span;
    uint64_t to[]; /* by block of the span */
};

struct value_copy {
    struct type_at *to;
    struct span_offsets **of_span; /* by open addressing; NULL: the copy needs no map */
    size_t places;                 /* a power of two, more than the spans that have members */
    struct span_offsets *all;
};

static bool
open_offset_map(struct value_copy *c, uint64_t members)
{
    const uint64_t spans = c->to->region->header->spans;
    for (c->places = 1; c->places < 2 * (members < spans ? members : spans);)
        c->places *= 2;
    c->of_span = calloc(c->places, sizeof(struct span_offsets *));
    if (!c->of_span)
        c->to->tx->want = SHM_WANT_HEAP;
    return c->of_span != NULL;
}

/* Returns the map's word for the member at `from`. NULL: no private memory (tx->want). */
static uint64_t *
new_offset_of(struct value_copy *c, shm_off from)
{
    const struct shm_region *r = c->to->region;
    const uint64_t span = shm_span_of(r, from);
    const uint32_t size = shm_class_size(r->span_metas[span].class); /* of a mixed span: its unit */
    size_t at = span * 0x9E3779B97F4A7C15u >> 32 & (c->places - 1);
    while (c->of_span[at] && c->of_span[at]->span != span)
        at = (at + 1) & (c->places - 1);
    if (!c->of_span[at]) {
        struct span_offsets *m = calloc(1, sizeof *m + SHM_SPAN_BYTES / size * sizeof m->to[0]);
        if (!m) {
            c->to->tx->want = SHM_WANT_HEAP;
            return NULL;
        }
        m->next = c->all;
        m->span = span;
        c->all = c->of_span[at] = m;
    }
    return &c->of_span[at]->to[(uint32_t)(from - shm_span_off(r, span)) / size];
}

static void
free_offset_map(struct value_copy *c)
{
    for (struct span_offsets *m = c->all, *next; m; m = next) {
        next = m->next;
        free(m);
    }
    free(c->of_span);
}

/* A shm_table_copy_fn. */
static shm_off
copy_member(void *arg, const struct shm_entry_sh *e)
{
    struct value_copy *c = arg;
    struct shm_tx *tx = c->to->tx;
    struct shm_entry_sh *copy = type_copy_shell(tx, c->to->shard, e);
    if (!copy || !type_copy_own_value(tx, c->to->shard, e, copy))
        return 0;
    uint64_t now = atomic_load_explicit(&tx->region->header->snapshot_epoch, memory_order_relaxed);
    copy->birth = now & ((1u << SHM_BIRTH_BITS) - 1);
    shm_off off = shm_off_of(tx->region, copy);
    if (!c->of_span)
        return off;
    uint64_t *note = new_offset_of(c, shm_off_of(tx->region, e));
    return note ? *note = off : 0;
}

/* ---- the order ------------------------------------------------------------------------------- */

/* A shm_records_copy_fn: the last word of a record is its member's offset. */
static uint64_t
follow_member(void *arg, uint64_t from)
{
    return *new_offset_of(arg, from); /* it is there: every member was copied */
}

static bool
copy_order(struct value_copy *c, const struct type_root_sh *from, struct type_root_sh *to)
{
    struct shm_records order = {.seq = {.region = c->to->region,
                                    .tx = c->to->tx,
                                    .shard = c->to->shard,
                                    .sh = type_root_sequences(to),
                                    .words = 1},
        .width = 2};
    return shm_records_copy(&order, type_root_sequences(from), follow_member, c);
}

/* ---- the value ------------------------------------------------------------------------------- */

bool
type_copy_due(struct type_at *to, const struct shm_entry_sh *from)
{
    return !(from->flags & SHM_ENTRY_MEMBER_TTL) || to->due(to, shm_entry_due(from));
}

static bool
copy_root(struct value_copy *c, const struct shm_entry_sh *from, struct type_root_sh *root)
{
    struct shm_region *r = c->to->region;
    struct type_root_sh *old = type_root(r, from);
    struct shm_tree source = shm_tree_of_fields(r, 0, &old->members);
    struct shm_tree target = shm_tree_of_fields(r, c->to->shard, &root->members);
    return shm_table_copy(c->to->tx, &target, &source, copy_member, c) &&
        (!c->of_span || copy_order(c, old, root));
}

bool
type_copy_members(struct type_at *to, const struct shm_entry_sh *from)
{
    struct value_copy c = {.to = to};
    unsigned sequences = type_root_sequence_count(from);
    shm_off off = type_root_new(to->tx, to->shard, sequences);
    size_t vlen = shm_entry_vlen(from);
    if (!off || !to->grow(to, shm_entry_encoding(from), vlen) || !type_copy_due(to, from))
        return false;
    char *value = shm_entry_value(to->entry); /* in a fresh block */
    memcpy(value, shm_entry_value(from), vlen);
    memcpy(value, &off, sizeof off);
    memset(value + sizeof off, 0, type_row(from)->blobs * sizeof(struct shm_blob_sh));
    /* The copy may come back under the original's key. A sweep that continued in it would miss the
     * fields that it has removed from the original meanwhile. */
    if (from->flags & SHM_ENTRY_MEMBER_TTL)
        memset(value + offsetof(struct hash_timed_sh, sweep), 0, sizeof(uint64_t));
    if (sequences > 0 && !open_offset_map(&c, type_root(to->region, from)->members.count))
        return false;
    bool ok = copy_root(&c, from, shm_at(to->region, off));
    free_offset_map(&c);
    return ok && (!type_row(from)->rejoin || type_row(from)->rejoin(to));
}
