/* shm_own.h - tracks which parts of large values a transaction has created itself.
 *
 * A transaction of many commands takes its own values apart when it deletes or replaces them, so
 * that later commands can use their memory (shm_reclaim_recycle). Older values stay on the reclaim
 * list, because the transaction has not paid for their size. A part is what that list takes: a
 * segment, a node or a blob's index. It is the transaction's own if it lies in a claimed span, or
 * if this module has seen it being made in an older one.
 *
 * These are hints in private memory: a wrong answer costs memory or time, never data. The module
 * records nothing unless tx->recycles is set.
 *
 * Process: workers, replicator. Locks: the shard's. Crash: nothing is shared. Fails: without
 * private memory a part counts as old.
 */
#ifndef KVSTASH_SHM_OWN_H
#define KVSTASH_SHM_OWN_H

#include "shm/tx/shm_tx.h"

void shm_own_add(struct shm_tx *tx, shm_off part);
/* The transaction has allocated this part. */
static inline void
shm_own_made(struct shm_tx *tx, shm_off part)
{
    if (__builtin_expect(tx->recycles, 0))
        shm_own_add(tx, part);
}
bool shm_own_is(struct shm_tx *tx, shm_off part);

/* The part has joined the shard's reclaim list. Counts it if it is the transaction's own. */
void shm_own_count_unlinked(struct shm_tx *tx, unsigned shard, shm_off part);
/* Does any shard have such a count? */
bool shm_own_has_unlinked(struct shm_tx *tx);
/* Takes one off the shard's count. False: it was 0. */
bool shm_own_take_unlinked(struct shm_tx *tx, unsigned shard);
/* Sets all counts to 0, after a rollback has changed the lists. */
void shm_own_forget_unlinked(struct shm_tx *tx);

void shm_own_close(struct shm_tx *tx);

#endif
