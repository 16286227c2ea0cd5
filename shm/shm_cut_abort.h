/* shm_cut_abort.h - aborts a snapshot (shm_cut.h). Any process may do that, by raising one word of
 * the header.
 *
 * Process: any. Locks: none. Crash: one store.
 */
#ifndef KVSTASH_SHM_CUT_ABORT_H
#define KVSTASH_SHM_CUT_ABORT_H

#include "shm/shm_region.h"

/* Aborts the snapshot of this epoch, or, with shm_cut_abort_any, the one that runs. May be
 * repeated. */
void shm_cut_abort(struct shm_region *r, uint64_t epoch);
void shm_cut_abort_any(struct shm_region *r);
/* Was this snapshot aborted, perhaps by a writer that lacked memory? */
bool shm_cut_is_broken(const struct shm_region *r, uint64_t epoch);

#endif
