/* shm_reclaim.h - freeing big things in steps: detached trees, blobs and whole databases.
 *
 * A command that unlinks something big pushes it on its shard's reclaim list (class T: undone if the command is); the
 * housekeeper frees a bounded number of blocks per transaction. used_bytes falls as the blocks are freed. The link
 * is kept inside the thing (segments, nodes and blob indexes have a word for it), so unlinking never needs memory.
 */
#ifndef KVSTASH_SHM_RECLAIM_H
#define KVSTASH_SHM_RECLAIM_H

#include "shm/index/shm_entry.h"
#include "shm/tx/shm_tx.h"

/* An item's next_reclaim has the next item's offset, and in its upper 16 bits the number of the
 * item's own account (shm_account.h). */
#define SHM_RECLAIM_ACCOUNT_SHIFT 48
static inline shm_off
shm_reclaim_next(const struct shm_reclaimable_sh *item)
{
    return item->next_reclaim & ((1ull << SHM_RECLAIM_ACCOUNT_SHIFT) - 1);
}
static inline unsigned
shm_reclaim_account(const struct shm_reclaimable_sh *item)
{
    return (unsigned)(item->next_reclaim >> SHM_RECLAIM_ACCOUNT_SHIFT);
}

/* Hands a segment, node, blob index or sequence's node over. False: tx->want. */
bool shm_reclaim_push(struct shm_tx *tx, unsigned shard, shm_off thing);
/* Is the detached tree with this root better freed at once, by shm_reclaim_now? That is cheaper for
 * a few entries, and the next write reuses their blocks. A transaction that has already freed much
 * gets false, so that its time and its journal stay small. */
bool shm_reclaim_is_cheap(const struct shm_tx *tx, shm_off root);
/* Frees such a tree and its entries in the running transaction. False: tx->want. */
bool shm_reclaim_now(struct shm_tx *tx, unsigned shard, shm_off root);
/* A pushed thing takes about so many bytes. They count as free from now on where memory is limited. */
bool shm_reclaim_expect(struct shm_tx *tx, unsigned shard, uint64_t bytes);
/* How many bytes count so, of all shards. Without locks. */
uint64_t shm_reclaim_expected(const struct shm_region *r);
/* Is memory on its way that nobody uses any more: on a reclaim list? There, or in quarantine? Without locks. */
bool shm_reclaim_has_unlinked(const struct shm_region *r);
bool shm_reclaim_is_under_way(const struct shm_region *r);
/* Frees about `blocks` blocks of the shard's list in the running transaction (shard entered). True if more is left. */
bool shm_reclaim_step(struct shm_tx *tx, unsigned shard, unsigned blocks);
/* Between two commands of a transaction with tx->recycles, when nobody refers to what they have freed or unlinked: takes apart what
 * the transaction has made itself (shm_own.h), and frees the blocks that no undo needs (shm_alloc_reuse_fresh). False: tx->want. */
bool shm_reclaim_recycle(struct shm_tx *tx);

/* How entries free what their value refers to (never the entry's own block); set once before any process forks. */
typedef bool shm_entry_free_fn(struct shm_tx *tx, unsigned shard, struct shm_entry_sh *e);
void shm_reclaim_set_entry_free(shm_entry_free_fn *fn);
/* Frees an entry: what it refers to, its key's blob, and its block. False: tx->want. */
bool shm_entry_free(struct shm_tx *tx, unsigned shard, struct shm_entry_sh *e);
/* The same, but for what its value refers to: that belongs to another entry by now. */
bool shm_entry_free_shell(struct shm_tx *tx, unsigned shard, struct shm_entry_sh *e);

#endif
