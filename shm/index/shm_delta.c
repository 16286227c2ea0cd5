/* shm_delta.c - see shm_delta.h. */
#include "shm/index/shm_delta.h"

#include <sys/param.h>

#include "shm/alloc/shm_account.h"
#include "shm/alloc/shm_span.h"
#include "shm/shm_cut_abort.h"

#define NODE_SPANS 3u /* a removal of leaves may rebuild nodes, which have three sizes */

enum { SET, DELTA }; /* in shm_keep_sh.frozen */

void
shm_delta_begin(struct shm_keep_sh *k)
{
    xassert(k->kind == SHM_KEEP_SEQ && k->frozen[DELTA].root == 0 && k->copied_to == 0);
    if (!k->orphan)
        k->frozen[SET] = (struct shm_seq_sh){0};
}

/* A value's root block has its sequences after the tree that names the keep. */
static struct shm_seq_sh *
set_at_home(const struct shm_region *r, const struct shm_keep_sh *k)
{
    xassert(k->kind == SHM_KEEP_SEQ && k->home != 0);
    return shm_at(r, k->home + sizeof(struct shm_tree_sh));
}

const struct shm_seq_sh *
shm_delta_set(const struct shm_region *r, const struct shm_keep_sh *k)
{
    return k->home ? set_at_home(r, k) : &k->frozen[SET];
}

const struct shm_seq_sh *
shm_delta_of(const struct shm_keep_sh *k)
{
    return &k->frozen[DELTA];
}

uint64_t
shm_delta_first_key(struct shm_region *r, const struct shm_keep_sh *k)
{
    /* A release before 0.10.0 has frozen this set. Its persister is gone, and the successor is
     * about to give the snapshot up. */
    if (k->frozen[SET].root != 0)
        shm_cut_abort_any(r);
    if (k->walked || shm_cut_is_broken(r, k->epoch))
        return SHM_DELTA_END;
    return MAX(k->saved_to, k->copied_to);
}

static enum shm_part
part_kind(const struct shm_seq_sh *sh)
{
    return shm_seq_levels(sh) ? SHM_PART_TREE : SHM_PART_LEAF;
}

/* What the transaction has allocated in the shard, less what is unlinked there, and less the blocks
 * on its list of freed ones from this index on. */
static int64_t
net_bytes(const struct shm_tx *tx, unsigned shard, size_t first_freed)
{
    int64_t bytes = tx->used_delta[shard] - (int64_t)tx->region->shards[shard].unlinked_bytes;
    for (size_t i = first_freed; i < tx->nfreed; i++)
        bytes -= (int64_t)shm_block_size(tx->region, tx->freed[i]);
    return bytes;
}

bool
shm_delta_change(
    struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k, shm_delta_change_fn *fn, void *arg)
{
    const struct shm_seq delta = {
        .region = tx->region, .tx = tx, .shard = shard, .sh = &k->frozen[DELTA], .words = 1};
    const unsigned payer = shm_account_pay(tx, shm_payer_of_remains(k->account));
    const size_t first_freed = tx->nfreed;
    const int64_t before = net_bytes(tx, shard, first_freed);
    xassert((delta.sh->root != 0) == (k->limbo != 0));
    const bool ok = fn(&delta, arg) &&
        shm_keep_set_first_part(tx, shard, k, shm_seq_root(delta.sh), part_kind(delta.sh),
            net_bytes(tx, shard, first_freed) - before);
    shm_account_pay(tx, payer);
    return ok;
}

bool
shm_delta_release_set(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k)
{
    struct shm_seq_sh *sh = set_at_home(tx->region, k);
    if (sh->root == 0 || shm_delta_first_key(tx->region, k) == SHM_DELTA_END)
        return shm_seq_release(
            &(struct shm_seq){.region = tx->region, .tx = tx, .shard = shard, .sh = sh});
    return shm_tx_write(tx, &k->frozen[SET], sh, sizeof *sh) &&
        shm_keep_part(tx, shard, k, shm_seq_root(sh), part_kind(sh));
}

/* A shm_delta_change_fn. The leaf of the key stays, so the delta does not become empty. */
static bool
free_leaf_before(const struct shm_seq *delta, void *key)
{
    struct shm_path path;
    uint64_t left;
    if (!shm_seq_find_word(delta, *(uint64_t *)key, &path) || !shm_seq_prev(delta, &path))
        return true;
    return shm_seq_cut(delta, shm_seq_before(delta, &path), path.leaf->count, &left);
}

bool
shm_delta_free_saved(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k)
{
    return shm_seq_levels(&k->frozen[DELTA]) == 0 ||
        !shm_span_has_more_than(tx->region, NODE_SPANS) ||
        shm_delta_change(tx, shard, k, free_leaf_before, &k->saved_to);
}
