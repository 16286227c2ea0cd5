/* shm_supply.h - spans for a transaction, waited for where that costs less than to begin anew.
 *
 * The housekeeper commits memory ahead (housekeeper/pool.h). Who finds none all the same has two ways: to be undone, drop its locks
 * and run again later, which is right for nearly all commands; or to wait where it stands. A transaction that has done much waits:
 * what it has done would be done again, with the locks held for as long, and the larger it is, the more often it would come to the
 * end of the reserve.
 *
 * The housekeeper must not wait meanwhile for what the transaction holds: its locks (tx->patience_sum_us), and its passing of an
 * epoch (shm_return_cancel).
 */
#ifndef KVSTASH_SHM_SUPPLY_H
#define KVSTASH_SHM_SUPPLY_H

#include "shm/tx/shm_tx.h"

/* Claims a span of the class, for blocks or whole; *word gets its word (shm_span_claim). UINT64_MAX: there is none, and tx->want
 * says why. */
uint64_t shm_supply_span(struct shm_tx *tx, unsigned class, uint64_t *word);

/* While this process loads, it calls `enlarge` before it takes the region for full. True from that: there is room again. NULL ends it. */
void shm_supply_on_full(bool (*enlarge)(void *arg), void *arg);

#endif
