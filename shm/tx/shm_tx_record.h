/* shm_tx_record.h - a transaction's record: what the commit needs of it, and its memory. */
#ifndef KVSTASH_SHM_TX_RECORD_H
#define KVSTASH_SHM_TX_RECORD_H

#include "shm/tx/shm_tx.h"

/* Calls tx->log_hinders. False: nobody reads the log any more, so the transaction has no record from now on. */
bool shm_tx_record_is_needed(struct shm_tx *tx, uint64_t record_bytes);
/* Puts a long record into a chain of spans, before the commit point. False: tx->want. */
bool shm_tx_record_spill(struct shm_tx *tx);
/* Writes the record at a position of the ring that nobody reads yet; tx->spilled names the chain that holds one longer than
 * SHM_RECORD_INLINE. */
void shm_tx_record_write(struct shm_tx *tx, struct shm_ring_sh *ring, uint64_t at, uint64_t ticket, int64_t second);
/* The free bytes that the region needs for a client's record of this length. */
uint64_t shm_tx_record_room(const struct shm_region *r, uint64_t record_bytes);
/* The bytes of this process's long records that wait for the log; up to twice as many as do. */
uint64_t shm_tx_record_spilled_bytes(const struct shm_tx *tx);
/* Between two transactions: frees the private memory in which records are gathered. */
void shm_tx_record_free(struct shm_tx *tx);

#endif
