/* shm_ring_back.h - gives a log ring memory only for the part that its writer uses.
 *
 * Each process that writes has a ring of 4 MiB, and most of them write little. So the writer backs a
 * window ahead of its ring's head, and when it is slow it frees what the reader has released. Only
 * the writer frees pages of its ring, so it needs no agreement with others.
 *
 * If the file system is nearly full, all rings are backed whole, before the data or another program
 * can take that memory. If that comes too late, a writer trades released pages for the next ones,
 * and waits if another program takes them first.
 *
 * If the memory limit has no room for whole rings, a writer frees released pages as it goes, and fills
 * only about 1 MiB. That costs a page fault for each page.
 *
 * Process: see each. Locks: none. Crash: only private memory records what is backed; a successor
 * backs its window again.
 */
#ifndef KVSTASH_SHM_RING_BACK_H
#define KVSTASH_SHM_RING_BACK_H

#include "shm/tx/shm_tx.h"

/* The housekeeper sets how many bytes the memory limit leaves for all rings together. */
void shm_ring_back_limit(const struct shm_region *r, int64_t bytes);
/* The bytes of the rings' pages that hold records or did so. Takes time for each of these pages. */
uint64_t shm_ring_back_bytes(const struct shm_region *r);
/* Notes for all processes whether the file system is nearly full. */
void shm_ring_back_watch(const struct shm_region *r, unsigned slots);
/* May rings have holes? If not, they must be backed whole. */
bool shm_ring_back_is_sparse(const struct shm_region *r);
/* Backs the rings of the first slots: whole if they must be and there is room, else the head and a
 * first window of each new one. Any process. False, and errno: the file system has no room for
 * that. */
bool shm_ring_back_all(const struct shm_region *r, unsigned slots);
/* The bytes that this takes at least. */
uint64_t shm_ring_back_least_bytes(unsigned slots);
/* Frees the pages that sparse rings do not need, because the ring of a slot that stays vacant has
 * no writer to do that. The master calls it while no other process runs. */
void shm_ring_back_trim_alone(const struct shm_region *r);
/* For the writer: moves tx->ring.end far enough for the longest record. False: there is no memory
 * until the reader has released some. */
bool shm_ring_back_ahead(struct shm_tx *tx);
/* The writer's regular work, between transactions: frees the pages that it does not need at its
 * present rate. */
void shm_ring_back_rest(struct shm_tx *tx, int64_t now_ns);

#endif
