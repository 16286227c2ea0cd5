/* search_segments.h - the segments of an index in the region: add, retire, free.
 *
 * Readers use segments without a lock, and a freed block is used again at once. So a reader pins
 * the region's epoch while it copies the manifest, a segment that leaves its index is retired with
 * a later epoch, and it is freed when no earlier pin is left. The epochs of shm_epoch.h do not
 * serve here: a worker stays in one for a whole turn, also while it waits at the closed gate, so a
 * load could not wait for them before it wipes the shards.
 *
 * Process: workers, replicator, indexer. Locks: the home shard, in a transaction for changes,
 * unless a function says otherwise. Crash: class T. Fails: false or NULL with tx.want.
 */
#ifndef KVSTASH_SEARCH_STORE_SEARCH_SEGMENTS_H
#define KVSTASH_SEARCH_STORE_SEARCH_SEGMENTS_H

#include "search/index/ft_segment.h"
#include "search/store/search_shared.h"
#include "shm/tx/shm_apart.h"

/* ---- memory of the home shard ---- */

/* A zeroed block. */
void *search_block_create(struct engine *e, size_t bytes);

/* Bytes on their way into a blob. Large ones are copied before any lock is taken. */
struct search_upload {
    const struct buf *bytes;
    struct shm_apart *apart; /* NULL: they are copied under the lock */
    struct shm_blob_sh blob;
};
/* Call it before the transaction, and search_upload_close afterwards, also after a failure.
 * The caller has a pin, or holds the home shard. */
bool search_upload_open(struct search_upload *u, struct engine *e, const struct buf *bytes);
/* In the transaction: u->blob is the home shard's from now on. */
bool search_upload_join(struct search_upload *u, struct engine *e);
void search_upload_close(struct search_upload *u);

/* ---- readers ---- */

/* The segments that the manifest has now stay readable until search_unpin, which needs no lock. */
void search_pin(struct engine *e);
/* For an indexer: this pin protects only the segments that it has claimed. */
void search_pin_claimed(struct engine *e);
void search_unpin(struct engine *e);
/* Does a process have a pin? Only such a one uploads a segment. The answer "no" holds for as long
 * as the caller holds the home shard. */
bool search_has_readers(const struct engine *e);
/* Waits until no process reads a segment. The caller has closed the gate, and holds no lock. */
void search_await_readers(struct engine *e);

void search_segment_open(
    const struct shm_region *r, const struct shm_search_segment_sh *sh, struct ft_segment *segment);

/* ---- changes ---- */

/* Adds a segment, all of whose documents live. The caller counts them in the manifest. */
struct shm_search_segment_sh *search_segments_add(
    struct engine *e, struct shm_search_index_sh *index, struct search_upload *upload);
/* Counts so many more of its documents as dead. */
bool search_segments_count_dead(struct engine *e, struct shm_search_segment_sh *sh, uint64_t n);
bool search_segments_retire(
    struct engine *e, struct shm_search_index_sh *index, struct shm_search_segment_sh *sh);
bool search_segments_retire_all(struct engine *e, struct shm_search_index_sh *index);
/* Frees the retired segments that nobody reads, and then the root if it holds nothing. */
bool search_segments_free_retired(struct engine *e);

#endif
