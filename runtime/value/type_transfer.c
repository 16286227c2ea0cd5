/* type_transfer.c - see type_transfer.h.
 *
 * One walk serves for counting and for listing. It must meet every block that the region's check
 * meets, and each before the block that refers to it.
 */
#include "runtime/value/type_transfer.h"

#include "runtime/value/type_leaf.h"
#include "runtime/value/type_value.h"
#include "shm/index/shm_blob.h"
#include "shm/index/shm_records.h"

#define LEAST_BYTES (4 * SHM_SPAN_BYTES) /* a smaller value seldom has a span for itself */
#define MOST_COPIES (1u << 20)           /* their notes fill a fifth of the longest journal */
#define SAMPLES 8u                       /* members from which a value's size is estimated */
#define SEGMENT_SLOTS (SHM_SEGMENT_BUCKETS_MAX * SHM_BUCKET_SLOTS)
#define WALKED_BYTES 128u /* of a value; a walk over them takes as long as the copy of one block */
#define MOST_LISTS 3u
#define ORDER_WIDTH 2u /* words of a sorted set's record: score, member */

/* ---- blocks ---- */

static void
count_or_list(struct type_transfer *t, const struct shm_transfer_copy *c)
{
    if (t->lists && shm_transfer_must_copy(&t->blocks, c->block))
        shm_transfer_list(&t->blocks, c);
    else if (!t->lists && c->run_bytes)
        shm_transfer_count_run(&t->blocks, c->block, c->run_bytes);
    else if (!t->lists)
        shm_transfer_count(&t->blocks, c->block);
}

static void
visit_block(struct type_transfer *t, shm_off block, void *ref)
{
    count_or_list(t, &(struct shm_transfer_copy){.block = block, .ref = ref});
}

static void *
block_at(const struct type_transfer *t, shm_off block)
{
    return shm_at(t->blocks.region, block);
}

/* ---- blobs ---- */

static void
walk_index(struct type_transfer *t, struct shm_index_sh *x)
{
    xassert(x->magic == SHM_INDEX_MAGIC && x->level <= 2);
    shm_region_rest(t->blocks.region);
    for (unsigned i = 0, n = shm_index_room(t->blocks.region, x); i < n; i++) {
        if (x->child[i] && x->level > 1)
            walk_index(t, block_at(t, x->child[i]));
        if (x->child[i])
            visit_block(t, x->child[i], &x->child[i]);
    }
}

/* A shm_leaf_blob_fn. */
static void
walk_blob(void *arg, void *descriptor)
{
    struct shm_blob_sh b;
    memcpy(&b, descriptor, sizeof b);
    if (b.root && b.len > SHM_BLOB_LEAF)
        walk_index(arg, block_at(arg, b.root));
    if (b.root)
        visit_block(arg, b.root, (char *)descriptor + offsetof(struct shm_blob_sh, root));
}

/* ---- members ---- */

static void
walk_member_blobs(struct type_transfer *t, struct shm_entry_sh *member)
{
    const bool long_name = member->flags & SHM_ENTRY_KEYBLOB;
    const bool long_value = type_body(member) == TYPE_BODY_BLOB;
    t->member_blobs |= long_name || long_value;
    if (long_name)
        walk_blob(t, shm_entry_key(member));
    if (long_value)
        walk_blob(t, shm_entry_value(member));
}

static shm_off
member_of(const uint64_t *ref)
{
    return *ref << 16 >> 16;
}

/* Nearly all time goes here: each member is a cache miss, so they are fetched together. */
static void
count_members(struct type_transfer *t, uint64_t *const *refs, unsigned n)
{
    char *const base = t->blocks.region->base;
    for (unsigned i = 0; i < n; i++)
        __builtin_prefetch(base + member_of(refs[i]));
    for (unsigned i = 0; i < n; i++)
        shm_transfer_count(&t->blocks, member_of(refs[i]));
    for (unsigned i = 0; i < n; i++) {
        struct shm_entry_sh *member = (void *)(base + member_of(refs[i]));
        if ((member->flags & SHM_ENTRY_KEYBLOB) || member->vlen == sizeof(struct shm_blob_sh))
            walk_member_blobs(t, member);
    }
}

/* The slot of the index that refers to a member. */
static void *
slot_of(const struct type_transfer *t, const struct shm_entry_sh *member)
{
    struct shm_region *r = t->blocks.region;
    const struct shm_tree tree = shm_tree_of_fields(
        r, t->blocks.shard, &type_root(r, t->entry)->members);
    struct shm_place place;
    const bool found = shm_table_find_entry(&tree, tree.position_of(r, member), member, &place);
    xassert(found);
    return (void *)place.slot;
}

/* in_order: the references are those of records, and the index has another one to each member. */
static void
list_members(struct type_transfer *t, uint64_t *const *refs, unsigned n, bool in_order)
{
    for (unsigned i = 0; t->member_blobs && i < n; i++)
        __builtin_prefetch(block_at(t, member_of(refs[i])));
    for (unsigned i = 0; i < n; i++) {
        const shm_off member = member_of(refs[i]);
        if (t->member_blobs)
            walk_member_blobs(t, block_at(t, member));
        if (shm_transfer_must_copy(&t->blocks, member))
            shm_transfer_list(&t->blocks,
                &(struct shm_transfer_copy){.block = member,
                    .ref = refs[i],
                    .second_ref = in_order ? slot_of(t, block_at(t, member)) : NULL});
    }
}

static void
walk_members(struct type_transfer *t, uint64_t *const *refs, unsigned n, bool in_order)
{
    if (t->lists)
        list_members(t, refs, n, in_order);
    else
        count_members(t, refs, n);
}

/* ---- the index of members ---- */

static void
walk_segment(struct type_transfer *t, struct shm_segment_sh *s)
{
    uint64_t *refs[SEGMENT_SLOTS];
    unsigned n = 0;
    xassert(s->magic == SHM_SEGMENT_MAGIC && s->buckets <= SHM_SEGMENT_BUCKETS_MAX);
    for (unsigned b = 0; b < s->buckets; b++)
        for (unsigned i = 0; i < SHM_BUCKET_SLOTS; i++) {
            refs[n] = (uint64_t *)(void *)&s->bucket[b].slot[i];
            n += *refs[n] != 0;
        }
    walk_members(t, refs, n, false);
}

/* Neighbouring children of a node may share a segment: `repeats` words follow with the same one. */
static void
walk_tree(struct type_transfer *t, uint64_t *word, unsigned repeats, bool with_members)
{
    struct shm_transfer_copy c = {
        .block = shm_table_off(*word), .ref = word, .repeats = (uint16_t)repeats};
    shm_region_rest(t->blocks.region);
    if (!shm_table_is_segment(*word)) {
        struct shm_node_sh *node = block_at(t, c.block);
        uint64_t *child = (uint64_t *)(void *)node->child;
        xassert(node->magic == SHM_NODE_MAGIC);
        for (unsigned i = 0, same; i < SHM_NODE_CHILDREN; i += same) {
            for (same = 1; i + same < SHM_NODE_CHILDREN && child[i + same] == child[i]; same++)
                ;
            walk_tree(t, &child[i], same - 1, with_members);
        }
        c.run_bytes = sizeof *node;
    } else if (with_members) {
        walk_segment(t, block_at(t, c.block));
    }
    count_or_list(t, &c);
}

/* ---- sequences ---- */

static void
walk_order(struct type_transfer *t, struct shm_records_leaf_sh *leaf)
{
    uint64_t *refs[SEGMENT_SLOTS];
    const unsigned n = leaf->head.count;
    xassert(leaf->head.kind == TYPE_LEAF_RECORDS && n <= SEGMENT_SLOTS);
    for (unsigned i = 0; i < n; i++)
        refs[i] = &leaf->word[(size_t)(leaf->from + i) * ORDER_WIDTH + 1];
    walk_members(t, refs, n, true);
}

static void
walk_leaf(struct type_transfer *t, struct shm_leaf_sh *leaf)
{
    if (type_has_members(t->entry))
        walk_order(t, (void *)leaf);
    else if (leaf->kind == TYPE_LEAF_STREAM_NAMES) /* pending entries are sorted by their offsets */
        t->is_unfit = true;
    else
        shm_seq_leaf_blobs(leaf, walk_blob, t);
}

static void
walk_sequence(struct type_transfer *t, shm_off top, unsigned levels, uint64_t *ref)
{
    shm_region_rest(t->blocks.region);
    if (levels == 0) {
        walk_leaf(t, block_at(t, top));
    } else {
        struct shm_seq_node_sh *node = block_at(t, top);
        uint64_t *child = shm_seq_children(node);
        xassert(node->magic == SHM_SEQ_MAGIC && node->level == levels);
        for (unsigned i = 0; i < node->n; i++) {
            if (i + 1 < node->n)
                __builtin_prefetch(block_at(t, child[i + 1]));
            walk_sequence(t, child[i], levels - 1, &child[i]);
        }
    }
    visit_block(t, top, ref);
}

/* ---- the value ---- */

/* A sorted set's members come with their records, so before the leaves and the segments. */
static void
walk_root(struct type_transfer *t)
{
    const struct shm_region *r = t->blocks.region;
    struct type_root_sh *root = type_root(r, t->entry);
    const unsigned sequences = type_root_sequence_count(t->entry);
    xassert(!type_has_members(t->entry) || sequences <= 1);
    for (unsigned i = 0; i < sequences; i++) {
        struct shm_seq_sh *s = type_root_sequences(root) + i;
        if (s->root)
            walk_sequence(t, shm_seq_root(s), shm_seq_levels(s), &s->root);
    }
    if (root->members.root)
        walk_tree(t, &root->members.root, 0, sequences == 0);
    visit_block(t, shm_off_of(r, root), shm_entry_value(t->entry));
}

/* False: the plan is of no use. */
static bool
walk_value(struct type_transfer *t)
{
    if (type_body(t->entry) == TYPE_BODY_ROOT)
        walk_root(t);
    else
        walk_blob(t, shm_entry_value(t->entry));
    return !t->is_unfit && !shm_transfer_has_failed(&t->blocks);
}

bool
type_transfer_is_kept(const struct shm_region *r, const struct shm_entry_sh *e)
{
    struct shm_blob_sh b;
    if (type_body(e) == TYPE_BODY_ROOT) /* a member's blob has a keep only while its value has */
        return type_root(r, e)->members.keep != 0;
    if (type_body(e) != TYPE_BODY_BLOB)
        return false;
    memcpy(&b, shm_entry_value(e), sizeof b);
    return b.root && b.len > SHM_BLOB_LEAF &&
        ((const struct shm_index_sh *)shm_at(r, b.root))->keep != 0;
}

static bool
is_worth_a_walk(const struct shm_region *r, const struct shm_entry_sh *e)
{
    const enum type_body body = type_body(e);
    return (body == TYPE_BODY_BLOB || (body == TYPE_BODY_ROOT && type_row(e)->blobs == 0)) &&
        !type_transfer_is_kept(r, e) && type_value_memory(r, e, SAMPLES) >= LEAST_BYTES;
}

static bool
choose_and_list(struct type_transfer *t, uint64_t most_work)
{
    const struct shm_transfer *b = &t->blocks;
    shm_transfer_choose(&t->blocks);
    t->lists = true;
    return shm_transfer_cost(b) < b->bytes && b->copied_blocks <= MOST_COPIES &&
        b->copied_blocks + b->copied_bytes / 1024 <= most_work &&
        (b->copied_blocks == 0 || walk_value(t));
}

/* Others may allocate in the value's spans while it is listed. The transaction would then have to
 * walk over all of it again, which is too much work for a very large value. */
static bool
list_until_current(struct type_transfer *t, uint64_t most_work)
{
    for (unsigned i = 0; i < MOST_LISTS && choose_and_list(t, most_work); i++)
        if (t->blocks.bytes / WALKED_BYTES <= most_work || shm_transfer_is_current(&t->blocks))
            return true;
    return false;
}

bool
type_transfer_plan(struct type_transfer *t, struct shm_region *r, unsigned shard,
    struct shm_entry_sh *e, uint64_t most_work)
{
    *t = (struct type_transfer){.entry = e};
    if (!is_worth_a_walk(r, e) || !shm_transfer_open(&t->blocks, r, shard) || !walk_value(t) ||
        !list_until_current(t, most_work))
        type_transfer_close(t);
    return t->entry != NULL;
}

bool
type_transfer_renew(struct type_transfer *t)
{
    if (!shm_transfer_is_current(&t->blocks) && !choose_and_list(t, TYPE_TRANSFER_ANY_WORK))
        type_transfer_close(t);
    return t->entry != NULL;
}

bool
type_transfer_apply(const struct type_transfer *t, struct shm_tx *tx, unsigned to)
{
    xassert(t->entry && !type_transfer_is_kept(tx->region, t->entry));
    if (shm_transfer_apply(&t->blocks, tx, to))
        return true;
    xassert(tx->want != SHM_WANT_NOTHING); /* half a transfer must be undone */
    if (tx->want == SHM_WANT_LIMIT)
        tx->needed_bytes = shm_transfer_cost(&t->blocks);
    return false;
}

void
type_transfer_close(struct type_transfer *t)
{
    shm_transfer_close(&t->blocks);
    t->entry = NULL;
}
