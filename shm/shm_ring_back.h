/* shm_ring_back.h - a log ring has memory only for the part that its writer uses.
 *
 * Each process that writes has a ring of 4 MiB, and most of them write little. So the writer backs a
 * window ahead of its ring's head, and when it is slow it frees what the reader has released. Only
 * the writer frees pages of its ring, so it needs no agreement with others.
 *
 * Near the region's limit all rings are backed whole, before the data can take that memory. If
 * another program fills the file system, a writer trades released pages for the next ones.
 *
 * Process: see each. Locks: none. Crash: what is backed is known in private memory only; a
 * successor backs its window again.
 */
#ifndef KVSTASH_SHM_RING_BACK_H
#define KVSTASH_SHM_RING_BACK_H

#include "shm/shm_tx.h"

/* May so many rings have holes? If not, they are to be backed whole. */
bool shm_ring_back_is_sparse(const struct shm_region *r, unsigned slots);
/* Backs the rings of the first slots: whole, or if they may have holes their heads and a first
 * window. Any process. False, and errno: the file system has no room. */
bool shm_ring_back_all(const struct shm_region *r, unsigned slots);
/* The writer: moves tx->ring.end far enough for the longest record. False: there is no memory until
 * the reader has released some. */
bool shm_ring_back_ahead(struct shm_tx *tx);
/* The writer's regular work, between transactions: frees what it does not need at its pace. */
void shm_ring_back_rest(struct shm_tx *tx, int64_t now_ns);

#endif
