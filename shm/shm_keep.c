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

static struct shm_keep_sh *
keep_at(const struct shm_region *r, shm_off off)
{
    if (!off)
        return NULL;
    struct shm_keep_sh *k = shm_at(r, off);
    xassert(k->magic == SHM_KEEP_MAGIC);
    return k;
}

APART bool
shm_keep_needs_slowly(const struct shm_keep_sh *k, const struct shm_region *r, uint64_t position, const struct shm_entry_sh *e)
{
    return shm_entry_age(e, k->epoch) > 0 && position >= k->saved_to && !k->walked && !shm_cut_is_broken(r, k->epoch);
}

/* ---- old versions --------------------------------------------------------------------------------------------- */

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

/* What a list holds becomes more or less by one old entry, or part. Counted so that nobody takes it for the data's memory; about right
 * is enough, and when all that the shard's keeps had is freed the count begins anew. */
static bool
count_kept(struct shm_tx *tx, unsigned shard, const struct shm_keep_sh *k, uint64_t word, bool more)
{
    const void *block = shm_at(tx->region, word & ~7ull);
    uint64_t bytes = k->kind == SHM_KEEP_SEQ || !entry_memory ? shm_block_size(tx->region, word & ~7ull) : entry_memory(tx->region, block);
    return change_kept(tx, shard, more ? bytes : 0, more ? 0 : bytes);
}

bool
shm_keep_has_alone(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k, uint64_t bytes)
{
    return shm_tx_set64(tx, &k->alone, k->alone + bytes) && change_kept(tx, shard, bytes, 0);
}

static bool
list_old(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k, shm_off entry)
{
    struct shm_limbo_sh *l = k->limbo ? shm_at(tx->region, k->limbo) : NULL;
    if (!count_kept(tx, shard, k, entry, true))
        return false;
    if (l && l->count < SHM_LIMBO_ENTRIES) {
        l->entry[l->count] = entry; /* of no value until it is counted */
        return shm_tx_set64(tx, &l->count, l->count + 1);
    }
    shm_off off = shm_tx_alloc_keep(tx, shard, sizeof *l);
    if (!off || !shm_account_leave(tx, shard, sizeof *l))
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
    return list_old(tx, t->shard, shm_keep_of(tx->region, t->sh), shm_off_of(tx->region, e));
}

bool
shm_keep_release(struct shm_tx *tx, const struct shm_tree *t, uint64_t position, struct shm_entry_sh *e)
{
    return shm_keep_needs(t, position, e) ? shm_keep_old(tx, t, e) : shm_entry_free(tx, t->shard, e);
}

/* Takes the last one off a list that is not empty. 0: tx->want. */
static uint64_t
take_last(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k)
{
    shm_off block = k->limbo;
    struct shm_limbo_sh *l = shm_at(tx->region, block);
    xassert(l->count >= 1 && l->count <= SHM_LIMBO_ENTRIES);
    uint64_t last = l->entry[l->count - 1];
    if (!count_kept(tx, shard, k, last, false))
        return 0;
    if (l->count > 1)
        return shm_tx_set64(tx, &l->count, l->count - 1) ? last : 0;
    if (!shm_tx_set64(tx, &k->limbo, l->next))
        return 0;
    shm_tx_free(tx, block);
    return last;
}

struct shm_entry_sh *
shm_keep_take_old(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k)
{
    xassert(k->kind != SHM_KEEP_SEQ);
    shm_off entry = take_last(tx, shard, k);
    return entry ? shm_at(tx->region, entry) : NULL;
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
    return list_old(tx, shard, k, off | what);
}

bool
shm_keep_drop_part(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k)
{
    xassert(k->kind == SHM_KEEP_SEQ);
    uint64_t part = take_last(tx, shard, k);
    shm_off off = part & ~7ull;
    if (!part)
        return false;
    if ((part & 7) == SHM_PART_TREE)
        return shm_reclaim_push(tx, shard, off);
    if ((part & 7) == SHM_PART_LEAF)
        return shm_seq_leaf_free(tx, shard, shm_at(tx->region, off));
    shm_tx_free(tx, off);
    return true;
}

/* ---- keeps ----------------------------------------------------------------------------------------------------- */

struct shm_keep_sh *
shm_keep_add(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *parent, enum shm_keep_kind kind)
{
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

/* About what a tree has of the shard's memory: by its share of the keys. */
static uint64_t
tree_bytes(const struct shm_region *r, unsigned shard, const struct shm_tree_sh *tree)
{
    const struct shm_shard_sh *s = &r->shards[shard];
    uint64_t others = s->kept_bytes + s->unlinked_bytes, data = s->used_bytes > others ? s->used_bytes - others : 0, keys = 0;
    for (unsigned db = 0; db < r->trees; db++)
        keys += shm_region_dbroot(r, shard, db)->tree.count;
    return keys ? (uint64_t)((double)data * (double)tree->count / (double)keys) : 0;
}

bool
shm_keep_flush(struct shm_tx *tx, unsigned shard, struct shm_dbroot_sh *root, bool *taken)
{
    struct shm_keep_sh *k = shm_keep_of(tx->region, &root->tree);
    *taken = k != NULL;
    return !k || (shm_keep_has_alone(tx, shard, k, tree_bytes(tx->region, shard, &root->tree)) &&
        shm_tx_write(tx, &k->own, &root->tree, sizeof k->own) && shm_tx_set64(tx, &k->home, shm_off_of(tx->region, &k->own)) &&
        shm_tx_set64(tx, &root->tree.root, 0) && shm_tx_set64(tx, &root->tree.count, 0) && shm_tx_set64(tx, &root->tree.keep, 0));
}

bool
shm_keep_moved(struct shm_tx *tx, struct shm_dbroot_sh *to)
{
    struct shm_keep_sh *k = shm_keep_of(tx->region, &to->tree);
    return !k || shm_tx_set64(tx, &k->home, shm_off_of(tx->region, &to->tree));
}

struct shm_keep_work
shm_keep_work(const struct shm_region *r, unsigned shard)
{
    struct shm_keep_work w = {.keep = keep_at(r, r->shards[shard].keeps)};
    while (w.keep && w.keep->large) {
        w.parent = w.keep;
        w.keep = keep_at(r, w.keep->large);
    }
    return w;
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
    if (!shm_tx_set64(tx, head, k->next) || !end[k->kind](tx, shard, k))
        return false;
    const struct shm_shard_sh *s = &tx->region->shards[shard];
    if (s->keeps == 0 && s->reclaim_head == 0 && !change_kept(tx, shard, 0, UINT64_MAX))
        return false; /* else that is done when all is freed: shm_reclaim_step */
    if (k->shell && !shm_entry_free_shell(tx, shard, shm_at(tx->region, k->shell)))
        return false;
    shm_tx_free(tx, shm_off_of(tx->region, k));
    return true;
}

bool
shm_keep_drop_step(struct shm_tx *tx, unsigned shard, unsigned blocks)
{
    struct shm_keep_work w = shm_keep_work(tx->region, shard);
    for (; w.keep && blocks > 0; blocks--) {
        shm_account_pay(tx, shm_payer_of_remains(w.keep->account));
        if (w.keep->limbo && w.keep->kind == SHM_KEEP_SEQ) {
            if (!shm_keep_drop_part(tx, shard, w.keep))
                return true;
        } else if (w.keep->limbo) {
            struct shm_entry_sh *e = shm_keep_take_old(tx, shard, w.keep);
            if (!e || !shm_entry_free(tx, shard, e))
                return true;
        } else {
            if (!shm_keep_end(tx, shard, &w))
                return true;
            w = shm_keep_work(tx->region, shard);
        }
    }
    return w.keep != NULL;
}
