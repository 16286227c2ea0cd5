/* shm_apart.h - builds a large value without its shard's lock.
 *
 * Blocks lie in spans. While a process has claimed a span, nobody else uses it. So the process can
 * build a value in claimed spans without the shard's lock, and without notes for an undo, and give
 * them to the shard when the value is complete:
 *
 *     shm_apart_open(&a, r, slot, shard, rest, arg)
 *     ... build with a.tx, as in a transaction that holds the shard ...
 *     shm_apart_join(&a, tx)        in a transaction that does hold it
 *     shm_apart_close(&a)           gives back what has not joined
 *
 * A shard lists its spans with room in its head. Here a private copy of the head has these lists.
 * Each time a span is full, `rest` is called: there the builder can drop locks for a moment.
 *
 * Process: workers. Locks: as described above. Crash: the spans of a dead process are swept. Fails:
 * a.tx.want.
 */
#ifndef KVSTASH_SHM_APART_H
#define KVSTASH_SHM_APART_H

#include "shm/tx/shm_tx.h"

struct shm_apart {
    struct shm_tx tx;
    struct shm_region region; /* the process's, except for `shards` */
    unsigned shard;
};

/* If `rest` returns false, the building fails. False: no private memory. */
bool shm_apart_open(struct shm_apart *a, const struct shm_region *r, unsigned slot, unsigned shard,
    shm_tx_rest *rest, void *arg);
/* Gives the shard, which tx holds, all that was built. An abort gives it back to the pool. False:
 * tx->want. */
bool shm_apart_join(struct shm_apart *a, struct shm_tx *tx);
void shm_apart_close(struct shm_apart *a);

#endif
