/* shm_supply.h - gets spans for a transaction, and waits for one if that costs less than running
 * again.
 *
 * The housekeeper commits memory ahead (housekeeper/pool.h). A transaction that still finds no span
 * either rolls back, drops its locks and runs again later, which is right for nearly all commands,
 * or waits with its locks held. One that has done much work waits: a second run would repeat that
 * work and hold the locks as long again, and the larger the transaction, the more often it would
 * exhaust the committed spans.
 *
 * Meanwhile the housekeeper must not wait for that transaction: neither for its locks
 * (tx->patience_sum_us), nor for it to pass an epoch (shm_return_cancel).
 */
#ifndef KVSTASH_SHM_SUPPLY_H
#define KVSTASH_SHM_SUPPLY_H

#include "shm/tx/shm_tx.h"

/* Claims a span of the class, for blocks or whole; *word gets its word (shm_span_claim). UINT64_MAX: there is none, and tx->want
 * says why. */
uint64_t shm_supply_span(struct shm_tx *tx, unsigned class, uint64_t *word);

/* While this process loads, it calls `enlarge` before it considers the region full. That function
 * returns true if there is room again. NULL removes it. */
void shm_supply_on_full(bool (*enlarge)(void *arg), void *arg);

#endif
