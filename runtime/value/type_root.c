/* type_root.c - see type_root.h.
 *
 * A few members are freed at once, and more go to the reclaim list; if a snapshot has a keep of
 * them, they stay until it ends. Sequences that hold the value itself leave their frozen leaves to
 * the keep. Those that only order members are of no use to a snapshot, and are freed at once.
 *
 * Process: all that touch values. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "runtime/value/type_root.h"

#include "shm/shm_keep.h"
#include "shm/alloc/shm_reclaim.h"
#include "shm/index/shm_delta.h"
#include "shm/index/shm_seq.h"

#define SAMPLES 8u      /* members from which a value's size is estimated */
#define INDEX_BYTES 16u /* about what a tree's segments take for each member */

shm_off
type_root_new(struct shm_tx *tx, unsigned shard, unsigned sequences)
{
    size_t n = sizeof(struct type_root_sh) + sequences * sizeof(struct shm_seq_sh);
    shm_off off = shm_tx_alloc(tx, shard, n);
    if (off)
        memset(shm_at(tx->region, off), 0, n);
    return off;
}

/* ---- freeing --------------------------------------------------------------------------------- */

static bool
free_sequences(
    struct shm_tx *tx, unsigned shard, const struct shm_entry_sh *e, struct shm_keep_sh *keep)
{
    if (keep && type_is_in_leaves(e))
        return shm_delta_release_set(tx, shard, keep);
    struct shm_seq_sh *first = type_root_sequences(type_root(tx->region, e));
    for (unsigned i = 0; i < type_root_sequence_count(e); i++) {
        struct shm_seq s = {.region = tx->region, .tx = tx, .shard = shard, .sh = first + i};
        s.keep = keep;
        /* A keep may hold on to the root block of members. Any other value must stay readable: the
         * target of SUNIONSTORE may be one of its sources. */
        if (!(type_has_members(e) ? shm_seq_free(&s) : shm_seq_release(&s)))
            return false;
    }
    return true;
}

static bool
free_blobs(struct shm_tx *tx, unsigned shard, const struct shm_entry_sh *e)
{
    bool ok = true;
    for (unsigned i = 0; ok && i < type_row(e)->blobs; i++) {
        struct shm_blob_sh b = type_root_blob(e, i);
        ok = shm_blob_free(tx, shard, &b);
    }
    return ok;
}

bool
type_root_free_order(struct shm_tx *tx, unsigned shard, const struct shm_entry_sh *e)
{
    return !type_has_members(e) || (free_sequences(tx, shard, e, NULL) && free_blobs(tx, shard, e));
}

static bool
free_tree(struct shm_tx *tx, unsigned shard, const struct shm_entry_sh *e, shm_off tree)
{
    if (shm_reclaim_is_cheap(tx, tree))
        return shm_reclaim_now(tx, shard, tree);
    return shm_reclaim_push(tx, shard, tree) &&
        shm_reclaim_expect(tx, shard, type_root_memory(tx->region, e, SAMPLES));
}

/* The keep of a value that is being freed, or NULL. */
static struct shm_keep_sh *
keep_of_value(const struct shm_region *r, const struct shm_entry_sh *e)
{
    const struct type_root_sh *root = type_root(r, e);
    struct shm_keep_sh *k = shm_keep_of(r, &root->members);
    xassert_debug(!k || (k->home == shm_off_of(r, root) && !k->orphan));
    xassert_debug(!k || k->kind == (type_has_members(e) ? SHM_KEEP_HASH : SHM_KEEP_SEQ));
    return k;
}

static bool
free_members(struct shm_tx *tx, unsigned shard, const struct shm_entry_sh *e)
{
    static const uint8_t orphan = 1;
    const struct type_root_sh *root = type_root(tx->region, e);
    struct shm_keep_sh *keep = keep_of_value(tx->region, e);
    if (!type_root_free_order(tx, shard, e))
        return false;
    if (keep)
        return shm_tx_write(tx, &keep->orphan, &orphan, sizeof orphan) &&
            shm_keep_has_alone(tx, shard, keep, type_root_memory(tx->region, e, SHM_KEEP_SAMPLES));
    if (root->members.root && !free_tree(tx, shard, e, shm_table_off(root->members.root)))
        return false;
    shm_tx_free(tx, shm_off_of(tx->region, root));
    return true;
}

bool
type_root_free(struct shm_tx *tx, unsigned shard, const struct shm_entry_sh *e)
{
    if (type_has_members(e))
        return free_members(tx, shard, e);
    const struct type_root_sh *root = type_root(tx->region, e);
    struct shm_keep_sh *keep = keep_of_value(tx->region, e);
    const struct shm_shard_sh *s = &tx->region->shards[shard];
    uint64_t before = s->reclaim_head, expected = s->unlinked_bytes,
             bytes = keep ? 0 : type_root_memory(tx->region, e, SAMPLES);
    if (!free_sequences(tx, shard, e, keep) || (keep && !shm_tx_set64(tx, &keep->home, 0)))
        return false;
    /* A single leaf is freed at once, and its large blobs have counted themselves. */
    if (s->reclaim_head != before && s->unlinked_bytes == expected &&
        !shm_reclaim_expect(tx, shard, bytes))
        return false;
    shm_tx_free(tx, shm_off_of(tx->region, root));
    return true;
}

/* ---- memory ---------------------------------------------------------------------------------- */

struct memory_sum {
    const struct shm_region *region;
    uint64_t members, bytes;
};

static void
add_member(void *arg, uint64_t position, struct shm_place *place)
{
    struct memory_sum *m = arg;
    const struct shm_entry_sh *e = place->entry;
    (void)position;
    m->members++;
    m->bytes += shm_block_size(m->region, shm_off_of(m->region, e));
    m->bytes += type_string_memory(m->region, e);
    if (e->flags & SHM_ENTRY_KEYBLOB) {
        const struct shm_blob_sh name = shm_entry_key_blob(e);
        m->bytes += shm_blob_memory(m->region, &name);
    }
}

static size_t
members_memory(const struct shm_region *r, struct shm_tree_sh *sh, size_t samples)
{
    /* the handle is not const because changes go through it; a scan changes nothing */
    struct shm_tree t = shm_tree_of_fields((struct shm_region *)(uintptr_t)r, 0, sh);
    struct memory_sum m = {.region = r};
    uint64_t cursor = 0;
    while (shm_table_scan(&t, &cursor, add_member, &m) && (samples == 0 || m.members < samples))
        ;
    return (m.members ? sh->count * m.bytes / m.members : 0) + sh->count * INDEX_BYTES;
}

static size_t
sequence_memory(const struct shm_region *r, const struct shm_seq_sh *sh, size_t samples)
{
    const shm_off root = shm_seq_root(sh);
    return root ? shm_seq_memory(r, root, shm_seq_levels(sh), samples ? samples : UINT64_MAX) : 0;
}

/* The root block and the blobs. */
static size_t
root_own_memory(const struct shm_region *r, const struct shm_entry_sh *e)
{
    size_t sum = shm_block_size(r, shm_off_of(r, type_root(r, e)));
    for (unsigned i = 0; i < type_row(e)->blobs; i++) {
        struct shm_blob_sh b = type_root_blob(e, i);
        sum += shm_blob_memory(r, &b);
    }
    return sum;
}

size_t
type_root_memory(const struct shm_region *r, const struct shm_entry_sh *e, size_t samples)
{
    struct type_root_sh *root = type_root(r, e);
    size_t sum = root_own_memory(r, e);
    if (type_has_members(e))
        sum += members_memory(r, &root->members, samples);
    for (unsigned i = 0; i < type_root_sequence_count(e); i++)
        sum += sequence_memory(r, type_root_sequences(root) + i, samples);
    return sum;
}

/* False: there are no more. */
static bool
measure_members(struct shm_region *r, struct shm_tree_sh *sh, struct type_root_measure *m)
{
    struct shm_tree t = shm_tree_of_fields(r, 0, sh);
    struct memory_sum sum = {.region = r};
    const bool more = shm_table_scan(&t, &m->at, add_member, &sum);
    m->bytes += sum.bytes + sum.members * INDEX_BYTES;
    return more;
}

/* A node counts with its first leaf. The end is fixed, or a list that grows fast would have none. */
static bool
measure_leaf(struct shm_region *r, struct shm_seq_sh *sh, struct type_root_measure *m)
{
    const struct shm_seq s = {.region = r, .sh = sh};
    struct shm_path path;
    m->end = m->end ? m->end : sh->count;
    if (m->at >= m->end || m->at >= sh->count)
        return false;
    const unsigned within = shm_seq_at(&s, m->at, &path);
    xassert(within < path.leaf->count);
    m->at += path.leaf->count - within;
    m->bytes += shm_seq_memory(r, shm_off_of(r, path.leaf), 0, 1);
    for (unsigned level = shm_seq_levels(sh); level > 0 && path.at[level - 1] == 0; level--)
        m->bytes += shm_block_size(r, shm_off_of(r, path.node[level - 1]));
    return true;
}

bool
type_root_measure_step(
    const struct shm_region *r, const struct shm_entry_sh *e, struct type_root_measure *m)
{
    struct shm_region *region = (struct shm_region *)(uintptr_t)r; /* as in members_memory */
    struct type_root_sh *root = type_root(r, e);
    if (m->part > type_root_sequence_count(e)) {
        m->bytes += root_own_memory(r, e);
        return false;
    }
    if (m->part == 0 ? !type_has_members(e) || !measure_members(region, &root->members, m)
                     : !measure_leaf(region, type_root_sequences(root) + m->part - 1, m))
        *m = (struct type_root_measure){.bytes = m->bytes, .part = m->part + 1};
    return true;
}

/* ---- check ----------------------------------------------------------------------------------- */

const char *
type_root_check(const struct shm_region *r, const struct shm_entry_sh *e, bool with_rules,
    shm_ref_fn *fn, void *arg)
{
    uint64_t off;
    unsigned sequences = type_root_sequence_count(e);
    size_t n = sizeof(struct type_root_sh) + sequences * sizeof(struct shm_seq_sh);
    if (shm_entry_vlen(e) < sizeof off + type_row(e)->blobs * sizeof(struct shm_blob_sh))
        return "a large value has no root block";
    memcpy(&off, shm_entry_value(e), sizeof off);
    if (off < r->header->off_extents || off + n > r->bytes)
        return "a large value's root is out of bounds";
    if (!fn(arg, SHM_REF_BLOCK, off, NULL))
        return NULL; /* fn has reported it */
    struct type_root_sh *root = shm_at(r, off);
    bool ok = fn(arg, SHM_REF_TREE, 0, &root->members);
    for (unsigned i = 0; ok && i < sequences; i++)
        ok = fn(arg, SHM_REF_SEQ, 0, type_root_sequences(root) + i);
    for (unsigned i = 0; ok && i < type_row(e)->blobs; i++) {
        struct shm_blob_sh b = type_root_blob(e, i);
        ok = !b.root || fn(arg, SHM_REF_BLOB, b.root, &b);
    }
    if (!ok || !with_rules || !type_row(e)->check_sequences)
        return NULL;
    struct type_at v; /* not const, because changes go through such a handle; a check makes none */
    type_at_open(&v, (struct shm_region *)(uintptr_t)r, 0, (struct shm_entry_sh *)(uintptr_t)e);
    return type_row(e)->check_sequences(&v);
}
