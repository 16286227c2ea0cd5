/* type_transfer.h - moves a large value to another shard without copying it (shm_transfer.h).
 *
 * Planning reads every reference of the value, but allocates and changes nothing. There is no plan,
 * and the caller copies the value as a whole, if
 *   - it is small, or shares so many of its spans that a copy takes less memory;
 *   - it is very large, and others keep allocating in its spans;
 *   - a snapshot has a keep of it, because keeps belong to the shard;
 *   - it has blocks that cannot move: the members of a vector set, the names of a stream's groups.
 *
 * Process: workers, replicator, loaders. Locks: the value's shard, which a long command may release
 * while it plans (long_read.h); both shards to apply. Crash: the transaction's. Fails: tx->want.
 */
#ifndef KVSTASH_TYPES_TYPE_TRANSFER_H
#define KVSTASH_TYPES_TYPE_TRANSFER_H

#include "shm/alloc/shm_transfer.h"
#include "shm/index/shm_entry.h"

/* Zeros: there is no plan. */
struct type_transfer {
    struct shm_transfer blocks;
    struct shm_entry_sh *entry; /* of the key that has the value; NULL: there is no plan */
    /* private */
    bool lists;        /* the second walk is under way */
    bool member_blobs; /* some member refers to a blob */
    bool is_unfit;
};

#define TYPE_TRANSFER_ANY_WORK UINT64_MAX

/* Plans for the value of a key's entry in this shard. most_work: there is no plan if the
 * transaction would have to copy more blocks than this; each KiB of them counts as one more.
 * False: there is no plan. */
bool type_transfer_plan(struct type_transfer *t, struct shm_region *r, unsigned shard,
    struct shm_entry_sh *e, uint64_t most_work);
/* Does a snapshot share the value's blocks? Then no plan is valid. */
bool type_transfer_is_kept(const struct shm_region *r, const struct shm_entry_sh *e);
/* Updates a plan after the shard was released. False: there is no plan any more. */
bool type_transfer_renew(struct type_transfer *t);
/* Assigns all blocks of the value to the shard `to`. The entry stays in its own shard, and refers
 * to them: the caller gives its value part to an entry in `to`, and frees it as a shell, in the
 * same transaction. False: tx->want. */
bool type_transfer_apply(const struct type_transfer *t, struct shm_tx *tx, unsigned to);
/* Frees the plan, if there is one. */
void type_transfer_close(struct type_transfer *t);

#endif
