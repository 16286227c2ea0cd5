/* shm_delta.h - lets a snapshot read a set that writers change in place.
 *
 * A set's leaves are ordered by hash, so a few changes of a frozen set (shm_seq.h) would copy all
 * of it. Instead the set's keep (shm_keep.h) has a second set, the delta, in frozen[1]. Both are
 * sequences with keys of one word, and the walk goes by key.
 *
 * The invariant. After each commit, these are the members that the set had at the snapshot point:
 *
 *     keys below saved_to           those that the walk has given out
 *     from there, below copied_to   those in the delta
 *     all higher keys               those in the set or in the delta, but not in both
 *
 * So a writer that adds or removes a member in the last range toggles it in the delta, in the same
 * transaction. It may also toggle all of the set's members at the start of that range, and move
 * copied_to past them. That bounds the delta of a set that grows a lot.
 *
 * The keep reads the set through its `home`. When the key goes, frozen[0] takes the set over. The
 * delta's root is the first part on the keep's list, and such a set is the second. So code that
 * checks or frees a keep need not know of deltas, in earlier releases either.
 *
 * Process: writers, persister. Locks: the shard's; changes need a transaction. Crash: class T.
 * Fails: false with tx->want.
 */
#ifndef KVSTASH_SHM_DELTA_H
#define KVSTASH_SHM_DELTA_H

#include "shm/index/shm_seq.h"

#define SHM_DELTA_END UINT64_MAX /* above all keys */

/* Turns a keep that this transaction has made and frozen into one with an empty delta. */
void shm_delta_begin(struct shm_keep_sh *k);
/* The two sequences of the invariant. */
const struct shm_seq_sh *shm_delta_set(const struct shm_region *r, const struct shm_keep_sh *k);
const struct shm_seq_sh *shm_delta_of(const struct shm_keep_sh *k);

/* ---- writers ---- */

/* The first key of the last range; SHM_DELTA_END: the snapshot needs nothing more of the set. */
uint64_t shm_delta_first_key(struct shm_region *r, const struct shm_keep_sh *k);
/* Lets fn change the delta, and counts the memory as the snapshot's. */
typedef bool shm_delta_change_fn(const struct shm_seq *delta, void *arg);
bool shm_delta_change(
    struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k, shm_delta_change_fn *fn, void *arg);
/* The key goes: frees its set, or leaves it to the keep. The caller then clears k->home. */
bool shm_delta_release_set(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k);

/* ---- the walk ---- */

/* Frees a leaf of the delta whose keys are all below saved_to, unless the region has no span left. */
bool shm_delta_free_saved(struct shm_tx *tx, unsigned shard, struct shm_keep_sh *k);

#endif
