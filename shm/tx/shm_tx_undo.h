/* shm_tx_undo.h - adds spans to a process's journal, and gives them back.
 *
 * A transaction needs them when its undo log outgrows the journal's own room. Only shm_tx.c and
 * shm_tx_undo.c include this file.
 *
 * Process, locks, crash: as in shm_tx_undo.c.
 */
#ifndef KVSTASH_SHM_TX_UNDO_H
#define KVSTASH_SHM_TX_UNDO_H

#include "shm/tx/shm_tx.h"

/* Keeps the compiler from moving stores across it; the processor needs no fence (see the head of
 * shm_tx.c). */
#define SHM_TX_ORDER() atomic_signal_fence(memory_order_seq_cst)

/* Claims a span for the journal, and names it in the link. False: there is none (tx->want). */
bool shm_journal_span_add(struct shm_tx *tx, _Atomic uint64_t *link);
/* Gives the link's span back, and forgets it. */
void shm_journal_span_drop(struct shm_tx *tx, _Atomic uint64_t *link);
/* Gives the undo log's spans back, except for the first `keep`. They must hold no records. */
void shm_tx_undo_trim(struct shm_tx *tx, unsigned keep);

#endif
