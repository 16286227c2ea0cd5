/* shm_labels.h - stores a shard's index of the labels of time series.
 *
 *   shard.series_labels ── a word for each database ── struct shm_seq_sh ── records
 *
 * A shard gets these blocks with its first labelled series, so most shards have none. The records
 * are described in types/series/series_index.h. They are in no file: a load builds them again.
 *
 * Process: all that change keys. Locks: the shard's. Crash: class T. Fails: with tx->want.
 */
#ifndef KVSTASH_SHM_SHM_LABELS_H
#define KVSTASH_SHM_SHM_LABELS_H

#include "shm/tx/shm_tx.h"

/* The index of a database in a shard. NULL: it has none, which is the same as an empty one. */
struct shm_seq_sh *shm_labels_of(const struct shm_region *r, unsigned shard, unsigned db);
/* The same, but an index that is missing is made. NULL: tx->want. */
struct shm_seq_sh *shm_labels_make(struct shm_tx *tx, unsigned shard, unsigned db);
/* Frees the index of a database. */
bool shm_labels_drop(struct shm_tx *tx, unsigned shard, unsigned db);
/* Exchanges the indexes of two databases. */
bool shm_labels_swap(struct shm_tx *tx, unsigned shard, unsigned a, unsigned b);

#endif
