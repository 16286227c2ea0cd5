/* shm_keep.c - lists of old versions, keeps of large values, and their end (see shm_keep.h for the idea).
 *
 * Everything here is words and blocks of class T, so that a death leaves the old state or the new one. Who owns what: an
 * entry on a list of old versions has all that it refers to for itself; a shell owns its block and its key's blob; the root
 * that a HASH or BLOB keep shares with a living key is the key's, until that lets go of it and makes it an orphan. A SEQ keep
 * shares blocks: what living sequences let go of is on its list, the rest theirs; a key that goes puts all of it there.
 *
 * Process: writers (keep), persister and housekeeper (take, end, drop). Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "shm/shm_keep.h"

#include "lib/base/apart.h"
#include "shm/alloc/shm_account.h"
#include "shm/index/shm_blob.h"
#include "shm/shm_cut_abort.h"
#include "shm/index/shm_seq.h"

#define TREE_SAMPLE_BYTES (64u << 10) /* of a flushed database that are counted in each shard */

static struct shm_keep_sh *
keep_at(const struct shm_region *r, shm_off off)
{
    if (!off)
        return NULL;
    struct shm_keep_sh *k = shm_at(r, off);
    xassert(k->magic == SHM_KEEP_MAGIC);
    return k;
}

/* ---- what checking builds assert --------------------------------------------------------------------------------- */

static bool
lies_in_shard(const struct shm_tx *tx, unsigned shard, shm_off block)
{
    return shm_tx_holds(tx, shard) && tx->region->span_metas[shm_span_of(tx->region, block)].owner == shard;
}

/* No cut is made while a keep exists, so each belongs to the newest snapshot. */
static bool
is_keep_of_shard(const struct shm_tx *tx, unsigned shard, const struct shm_keep_sh *k)
{
    return k->magic == SHM_KEEP_MAGIC && lies_in_shard(tx, shard, shm_off_of(tx->region, k)) &&
        k->epoch == (uint32_t)atomic_load(&tx->region->header->snapshot_epoch);
}

/* Has the walker given out all of the keep's tree, sequences or bytes, or is the snapshot given up? */
static bool
is_spent(const struct shm_region *r, const struct shm_keep_sh *k)
{
    return (k->kind == SHM_KEEP_BLOB ? k->saved_to == k->count : k->walked) || shm_cut_is_broken(r, k->epoch);
}

/* Does the root at the keep's home name the keep? */
static bool
is_at_home(const struct shm_region *r, const struct shm_keep_sh *k)
{
    const void *root = shm_at(r, k->home);
    return shm_off_of(r, k) ==
        (k->kind == SHM_KEEP_BLOB ? ((const struct shm_index_sh *)root)->keep : ((const struct shm_tree_sh *)root)->keep);
}

/* ---- old versions --------------------------------------------------------------------------------------------- */

APART bool
shm_keep_needs_slowly(const struct shm_keep_sh *k, const struct shm_region *r, uint64_t position, const struct shm_entry_sh *e)
{
    return shm_entry_age(e, k->epoch) > 0 && position >= k->saved_to && !k->walked && !shm_cut_is_broken(r, k->epoch);
}

static shm_entry_memory_fn *entry_memory;

void
shm_keep_set_entry_memory(shm_entry_memory_fn *fn)
{
    entry_memory = fn;
}

/* The shard's kept_bytes become more, and then less, but not less than nothing. */
static bool
change_kept(struct shm_tx *tx, unsigned shard, uint64_t more, uint64_t less)
{
    uint64_t *kept = &tx->region->shards[shard].kept_bytes, sum = *kept + more;
    return shm_tx_set64(tx, kept, sum - (sum < less ? sum : less)) && (more == 0 || shm_account_leave(tx, shard, more));
}

uint64_t
shm_keep_bytes(const struct shm_region *r)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < r->nshards; i++) {
        const volatile struct shm_shard_sh *s = &r->shards[i];
        const uint64_t kept = s->kept_bytes, used = s->used_bytes;
        sum += kept < used ? kept : used; /* an estimate may be too high */
    }
    return sum;
}

/* The bytes of an entry or part on a keep's list. They do not change while it is listed. */
static uint64_t
old_bytes(const struct shm_region *r, const struct shm_keep_sh *k, uint64_t word)
{
    const shm_off off = word & ~7ull;
    if (k->kind != SHM_KEEP_SEQ && entry_memory)
        return entry_memory(r, shm_at(r, off));
    if ((word & 7) == SHM_PART_BLOCK)
        return shm_block_size(r, off);
    if ((word & 7) == SHM_PART_LEAF)
        return shm_seq_memory(r, off, 0, 1);
    const struct shm_seq_node_sh *node = shm_at(r, off);
    return node->magic == SHM_SEQ_MAGIC ? shm_seq_memory(r, off, node->level, SHM_KEEP_SAMPLES) : shm_blob_index_memory(r, off);
}

bool
shm_keep_has_alone(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k, uint64_t bytes)
{
    xassert_debug(is_keep_of_shard(tx, shard, k));
    return shm_tx_set64(tx, &k->alone, k->alone + bytes) && change_kept(tx, shard, bytes, 0);
}

static bool
list_old(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k, shm_off entry)
{
    struct shm_limbo_sh *l = k->limbo ? shm_at(tx->region, k->limbo) : NULL;
    xassert_debug(is_keep_of_shard(tx, shard, k) && lies_in_shard(tx, shard, entry));
    xassert_debug(!k->walked && !k->orphan); /* only a living key changes, and only ahead of the walker */
    if (!change_kept(tx, shard, old_bytes(tx->region, k, entry), 0))
        return false;
    if (l && l->count < SHM_LIMBO_ENTRIES) {
        l->entry[l->count] = entry; /* of no value until it is counted */
        return shm_tx_set64(tx, &l->count, l->count + 1);
    }
    shm_off off = shm_tx_alloc_keep(tx, shard, sizeof *l);
    if (!off || !change_kept(tx, shard, sizeof *l, 0))
        return false;
    l = shm_at(tx->region, off);
    l->next = k->limbo;
    l->count = 1;
    l->entry[0] = entry;
    return shm_tx_set64(tx, &k->limbo, off);
}

bool
shm_keep_old(struct shm_tx *tx, const struct shm_tree *t, struct shm_entry_sh *e)
{
    struct shm_keep_sh *k = shm_keep_of(tx->region, t->sh);
    xassert_debug(k->kind == (shm_entry_is(e, SHM_TYPE_FIELD) ? SHM_KEEP_HASH : SHM_KEEP_DB));
    xassert_debug(k->home == shm_off_of(tx->region, t->sh) && shm_entry_age(e, k->epoch) > 0);
    return list_old(tx, t->shard, k, shm_off_of(tx->region, e));
}

bool
shm_keep_release(struct shm_tx *tx, const struct shm_tree *t, uint64_t position, struct shm_entry_sh *e)
{
    return shm_keep_needs(t, position, e) ? shm_keep_old(tx, t, e) : shm_entry_free(tx, t->shard, e);
}

static uint64_t
last_listed(const struct shm_region *r, const struct shm_keep_sh *k)
{
    const struct shm_limbo_sh *l = shm_at(r, k->limbo);
    xassert(l->count >= 1 && l->count <= SHM_LIMBO_ENTRIES);
    return l->entry[l->count - 1];
}

/* Takes the last one off a list that is not empty, and `bytes` off kept_bytes. */
static bool
take_last(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k, uint64_t bytes)
{
    shm_off block = k->limbo;
    struct shm_limbo_sh *l = shm_at(tx->region, block);
    if (l->count > 1)
        return change_kept(tx, shard, 0, bytes) && shm_tx_set64(tx, &l->count, l->count - 1);
    if (!change_kept(tx, shard, 0, bytes + sizeof *l) || !shm_tx_set64(tx, &k->limbo, l->next))
        return false;
    shm_tx_free(tx, block);
    return true;
}

struct shm_entry_sh *
shm_keep_last_old(const struct shm_region *r, const struct shm_keep_sh *k)
{
    xassert(k->kind != SHM_KEEP_SEQ);
    return shm_at(r, last_listed(r, k));
}

bool
shm_keep_take_old(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k, bool stays_kept)
{
    return take_last(tx, shard, k, stays_kept ? 0 : old_bytes(tx->region, k, last_listed(tx->region, k)));
}

/* ---- sequences -------------------------------------------------------------------------------------------------- */

bool
shm_keep_freeze(struct shm_tx *tx, struct shm_keep_sh *k, struct shm_tree_sh *home, const struct shm_seq_sh *sequences, unsigned n)
{
    xassert(k->kind == SHM_KEEP_SEQ && n <= SHM_KEEP_SEQUENCES && home->keep == 0);
    memcpy(k->frozen, sequences, n * sizeof *sequences); /* a fresh block: no notes */
    k->count = sequences[0].count;
    k->home = shm_off_of(tx->region, home);
    return shm_tx_set64(tx, &home->keep, shm_off_of(tx->region, k));
}

bool
shm_keep_part(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k, shm_off off, enum shm_part what)
{
    xassert_debug(k->kind == SHM_KEEP_SEQ && off % 8 == 0);
    return list_old(tx, shard, k, off | what);
}

bool
shm_keep_set_first_part(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k, shm_off off, enum shm_part what, int64_t grown)
{
    if (!k->limbo)
        return !off || shm_keep_part(tx, shard, k, off, what);
    struct shm_limbo_sh *l = shm_at(tx->region, k->limbo);
    xassert(l->next == 0 && l->count <= (off ? 2u : 1u));
    if (grown != 0 && !change_kept(tx, shard, grown > 0 ? (uint64_t)grown : 0, grown < 0 ? (uint64_t)-grown : 0))
        return false;
    if (!off)
        return take_last(tx, shard, k, 0);
    return l->entry[0] == (off | what) || shm_tx_set64(tx, &l->entry[0], off | what);
}

bool
shm_keep_drop_part(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k)
{
    xassert(k->kind == SHM_KEEP_SEQ);
    xassert_debug(is_spent(tx->region, k)); /* until then the frozen sequences refer to the part */
    const uint64_t part = last_listed(tx->region, k), bytes = old_bytes(tx->region, k, part);
    shm_off off = part & ~7ull;
    if ((part & 7) == SHM_PART_TREE)
        return shm_reclaim_push(tx, shard, off) && shm_reclaim_expect(tx, shard, bytes) && take_last(tx, shard, k, bytes);
    if (!take_last(tx, shard, k, bytes))
        return false;
    if ((part & 7) == SHM_PART_LEAF)
        return shm_seq_leaf_free(tx, shard, shm_at(tx->region, off));
    shm_tx_free(tx, off);
    return true;
}

/* ---- keeps ----------------------------------------------------------------------------------------------------- */

struct shm_keep_sh *
shm_keep_add(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *parent, enum shm_keep_kind kind)
{
    xassert_debug(parent->kind == SHM_KEEP_DB || (parent->kind == SHM_KEEP_HASH && kind == SHM_KEEP_BLOB));
    xassert_debug(is_keep_of_shard(tx, shard, parent) && !parent->walked);
    shm_off off = shm_tx_alloc_keep(tx, shard, sizeof(struct shm_keep_sh));
    if (!off)
        return NULL;
    struct shm_keep_sh *k = shm_at(tx->region, off), *head = keep_at(tx->region, parent->large);
    *k = (struct shm_keep_sh){.magic = SHM_KEEP_MAGIC, .kind = (uint8_t)kind, .epoch = parent->epoch, .db = parent->db,
        .account = parent->account};
    if (head)
        k->next = head->next;
    return shm_tx_set64(tx, head ? &head->next : &parent->large, off) ? k : NULL;
}

struct tree_sample {
    const struct shm_region *region;
    uint64_t keys, bytes;
};

static void
sample_entry(void *arg, uint64_t position, struct shm_place *p)
{
    struct tree_sample *t = arg;
    (void)position;
    t->keys++;
    t->bytes += entry_memory(t->region, p->entry) + 2 * sizeof(struct shm_bucket_sh) / SHM_BUCKET_SLOTS; /* in a half-full index */
}

/* The bytes of a database in a shard: all data, unless other databases have keys there. Then it samples its keys. */
static uint64_t
tree_bytes(struct shm_region *r, unsigned shard, const struct shm_dbroot_sh *root)
{
    const struct shm_shard_sh *s = &r->shards[shard];
    uint64_t others = s->kept_bytes + s->unlinked_bytes, data = s->used_bytes > others ? s->used_bytes - others : 0, keys = 0;
    for (unsigned db = 0; db < r->trees; db++)
        keys += shm_region_dbroot(r, shard, db)->tree.count;
    if (root->tree.count == 0)
        return 0;
    if (root->tree.count == keys || !entry_memory)
        return data;
    const struct shm_tree tree = shm_tree_of_db(r, shard, (unsigned)(root - shm_region_dbroot(r, shard, 0)));
    struct tree_sample t = {.region = r};
    uint64_t cursor = (uint64_t)shard << 1 << (63 - r->shard_bits);
    while (shm_table_scan(&tree, &cursor, sample_entry, &t) && t.bytes < TREE_SAMPLE_BYTES)
        ;
    xassert(t.keys > 0);
    const double bytes = (double)t.bytes * (double)root->tree.count / (double)t.keys;
    return bytes < (double)data ? (uint64_t)bytes : data;
}

bool
shm_keep_flush(struct shm_tx *tx, unsigned shard, struct shm_dbroot_sh *root, bool *taken)
{
    struct shm_keep_sh *k = shm_keep_of(tx->region, &root->tree);
    xassert_debug(!k || (k->kind == SHM_KEEP_DB && k->home == shm_off_of(tx->region, &root->tree)));
    *taken = k != NULL;
    return !k || (shm_keep_has_alone(tx, shard, k, tree_bytes(tx->region, shard, root)) &&
        shm_tx_write(tx, &k->own, &root->tree, sizeof k->own) && shm_tx_set64(tx, &k->home, shm_off_of(tx->region, &k->own)) &&
        shm_tx_set64(tx, &root->tree.root, 0) && shm_tx_set64(tx, &root->tree.count, 0) && shm_tx_set64(tx, &root->tree.keep, 0));
}

bool
shm_keep_moved(struct shm_tx *tx, struct shm_dbroot_sh *to)
{
    struct shm_keep_sh *k = shm_keep_of(tx->region, &to->tree);
    xassert_debug(!k || (k->kind == SHM_KEEP_DB && k->home != shm_off_of(tx->region, &k->own)));
    return !k || shm_tx_set64(tx, &k->home, shm_off_of(tx->region, &to->tree));
}

static struct shm_keep_work
deepest_head(const struct shm_region *r, struct shm_keep_sh *of_db)
{
    struct shm_keep_work w = {.keep = of_db};
    while (w.keep && w.keep->large) {
        w.parent = w.keep;
        w.keep = keep_at(r, w.keep->large);
    }
    return w;
}

struct shm_keep_work
shm_keep_work(const struct shm_region *r, unsigned shard)
{
    return deepest_head(r, keep_at(r, r->shards[shard].keeps));
}

struct shm_keep_work
shm_keep_work_in(const struct shm_region *r, unsigned shard, unsigned db)
{
    struct shm_keep_sh *k = keep_at(r, r->shards[shard].keeps);
    while (k && k->db < db)
        k = keep_at(r, k->next);
    if (!k || k->db != db)
        return (struct shm_keep_work){0};
    /* A writer may have given a large field its keep already, but a file has the head of the hash first. */
    struct shm_keep_sh *value = keep_at(r, k->large);
    return value && !value->begun ? (struct shm_keep_work){.keep = value, .parent = k} : deepest_head(r, k);
}

const struct shm_keep_sh *
shm_keep_with_old(const struct shm_region *r, unsigned shard)
{
    const struct shm_keep_sh *k = keep_at(r, r->shards[shard].keeps);
    while (k && !k->limbo && !k->large)
        k = keep_at(r, k->next);
    return k && k->db < r->databases ? k : NULL;
}

/* ---- the end of a keep ------------------------------------------------------------------------------------------- */


/* The tree goes on without the keep, or ends with it. */
static bool
end_tree(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k)
{
    struct shm_tree_sh *t = shm_at(tx->region, k->home);
    bool flushed = t == &k->own;
    if (!shm_tx_set64(tx, &t->keep, 0))
        return false;
    if (!flushed && !k->orphan)
        return true;
    if (t->root && !shm_reclaim_push(tx, shard, shm_table_off(t->root)))
        return false;
    if (!flushed)
        shm_tx_free(tx, k->home); /* a hash's root: the tree is the block's first part */
    return true;
}

static bool
end_blob(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k)
{
    struct shm_blob_sh overlay = k->overlay, blob = k->blob;
    if (k->home && !shm_tx_set64(tx, &((struct shm_index_sh *)shm_at(tx->region, k->home))->keep, 0))
        return false;
    return shm_blob_free(tx, shard, &overlay) && (!k->orphan || shm_blob_free(tx, shard, &blob));
}

/* What living sequences share with the frozen ones is theirs. An orphan's were never changed: it has them whole. */
static bool
end_sequences(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k)
{
    if (!k->orphan)
        return !k->home || shm_tx_set64(tx, &((struct shm_tree_sh *)shm_at(tx->region, k->home))->keep, 0);
    for (unsigned i = 0; i < SHM_KEEP_SEQUENCES; i++) {
        struct shm_seq s = {.region = tx->region, .tx = tx, .shard = shard, .sh = &k->frozen[i]};
        if (!shm_seq_free(&s))
            return false;
    }
    shm_tx_free(tx, k->home);
    return true;
}

bool
shm_keep_end(struct shm_tx *tx, unsigned shard, const struct shm_keep_work *w)
{
    static bool (*const end[])(struct shm_tx *, unsigned, struct shm_keep_sh *) = {[SHM_KEEP_DB] = end_tree, [SHM_KEEP_HASH] = end_tree,
        [SHM_KEEP_BLOB] = end_blob, [SHM_KEEP_SEQ] = end_sequences};
    struct shm_keep_sh *k = w->keep;
    uint64_t *head = w->parent ? &w->parent->large : &tx->region->shards[shard].keeps;
    xassert(k->limbo == 0 && k->large == 0 && *head == shm_off_of(tx->region, k));
    xassert_debug(is_keep_of_shard(tx, shard, k) && is_spent(tx->region, k));
    xassert_debug(k->home == 0 || is_at_home(tx->region, k));
    struct shm_shard_sh *s = &tx->region->shards[shard];
    const uint64_t reclaim_head = s->reclaim_head, unlinked = s->unlinked_bytes;
    if (!shm_tx_set64(tx, head, k->next) || !end[k->kind](tx, shard, k))
        return false;
    /* The bytes that the keep had alone are freed now, or on the reclaim list. */
    if ((s->reclaim_head != reclaim_head && !shm_tx_set64(tx, &s->unlinked_bytes, unlinked + k->alone)) ||
        !change_kept(tx, shard, 0, s->keeps ? k->alone : UINT64_MAX))
        return false;
    if (k->shell && !shm_entry_free_shell(tx, shard, shm_at(tx->region, k->shell)))
        return false;
    shm_tx_free(tx, shm_off_of(tx->region, k));
    return true;
}

bool
shm_keep_drop_step(struct shm_tx *tx, unsigned shard, unsigned blocks)
{
    struct shm_keep_work w = shm_keep_work(tx->region, shard);
    xassert_debug(!w.keep || shm_cut_is_broken(tx->region, w.keep->epoch));
    for (; w.keep && blocks > 0; blocks--) {
        shm_account_pay(tx, shm_payer_of_remains(w.keep->account));
        if (w.keep->limbo && w.keep->kind == SHM_KEEP_SEQ) {
            if (!shm_keep_drop_part(tx, shard, w.keep))
                return true;
        } else if (w.keep->limbo) {
            struct shm_entry_sh *e = shm_keep_last_old(tx->region, w.keep);
            if (!shm_keep_take_old(tx, shard, w.keep, false) || !shm_entry_free(tx, shard, e))
                return true;
        } else {
            if (!shm_keep_end(tx, shard, &w))
                return true;
            w = shm_keep_work(tx->region, shard);
        }
    }
    return w.keep != NULL;
}
