/* shm_tx_undo.h - what transactions share of their journals' chains of spans; for shm_tx.c and shm_tx_undo.c alone.
 *
 * Process, locks, crash: as told in shm_tx_undo.c.
 */
#ifndef KVSTASH_SHM_TX_UNDO_H
#define KVSTASH_SHM_TX_UNDO_H

#include "shm/tx/shm_tx.h"

/* The compiler may not move stores across; the processor need not be told (see the head of shm_tx.c). */
#define SHM_TX_ORDER() atomic_signal_fence(memory_order_seq_cst)

/* Claims a span for the journal, and names it in the link. False: there is none (tx->want). */
bool shm_journal_span_add(struct shm_tx *tx, _Atomic uint64_t *link);
/* Gives the link's span back, and forgets it. */
void shm_journal_span_drop(struct shm_tx *tx, _Atomic uint64_t *link);
/* Gives the undo log's spans back, but for the first `keep`. Nothing noted lies in them. */
void shm_tx_undo_trim(struct shm_tx *tx, unsigned keep);

#endif
