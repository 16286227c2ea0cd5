/* shm_cut.h - the cut: the moment whose state a snapshot is.
 *
 *     shm_cut_begin        all shard locks at once: the image is the state now; every database gets its keep (shm_keep.h)
 *     type_walk_step ...   (types/type_walk.h) gives the image out, a bounded piece under one shard's lock at a time
 *     shm_cut_abort        (shm_cut_abort.h) gives it up at any time; also what the successor of a dead walker does first
 *
 * One snapshot at a time. Births are stamped with the header's snapshot_epoch under the shard's lock; the cut raises it
 * under all of them, so "born before the epoch" is "was there at the cut". A snapshot that was given up is told by
 * header->cut_broken: writers keep nothing for it any more, and the housekeeper frees in steps what was kept.
 *
 * Process: persister. Crash: a death inside the cut leaves no cut; a dead walker leaves keeps, for which writers go on
 * keeping until somebody gives the snapshot up.
 */
#ifndef KVSTASH_SHM_CUT_H
#define KVSTASH_SHM_CUT_H

#include "shm/shm_keep.h"

struct shm_cut {
    uint64_t epoch;
    uint64_t ticket;  /* the image holds the effects of all tickets before this one, and of none from it on */
    int64_t second;   /* wall clock */
    uint64_t noted[2]; /* what stood then at tx->cut_notes */
    uint64_t timed;    /* keys whose members expire, in all databases */
    uint64_t timed_sets; /* the sets among them */
    uint64_t arrays;     /* keys of that type */
    struct shm_cut_db {
        uint64_t keys, expires;
    } db[SHM_DATABASES_MAX + 1]; /* and function libraries; a cut touches only those that the region has */
};

enum shm_cut_result {
    SHM_CUT_DONE,
    SHM_CUT_BUSY,   /* a lock was not to be had in 100 us, or leavings of the last snapshot are not freed yet: try again */
    SHM_CUT_FAILED, /* tx->want: a shard is switched off, no memory */
};

/* Tries to make a cut; holds nothing if it did not. Waits 100 us for each lock, or, with patience_us, so long for all together
 * (SHM_LOCK_PATIENT: as long as it takes): others wait meanwhile for the locks that it has. Memory that is on its way
 * (SHM_WANT_POOL) is BUSY too. The order with the log: switch it on first, then cut. */
enum shm_cut_result shm_cut_begin(struct shm_tx *tx, uint32_t patience_us, struct shm_cut *cut);
/* The same, and it calls `fn` while it has all locks: for what a snapshot copies at once, and does not walk. After a result other
 * than DONE, the next try calls it again. */
typedef void shm_cut_fn(const struct shm_region *r, void *arg);
enum shm_cut_result shm_cut_begin_with(struct shm_tx *tx, uint32_t patience_us, struct shm_cut *cut, shm_cut_fn *fn, void *arg);
/* Frees a piece of what a given-up snapshot left in a shard, in a transaction of its own. True if more is left. Housekeeper, persister. */
bool shm_cut_clean_step(struct shm_tx *tx, uint16_t shard, unsigned blocks);
/* Does any shard keep anything? Without locks: a running snapshot's end is for its walker to know. */
bool shm_cut_has_leavings(const struct shm_region *r);
/* Enters one shard, also a read-only one, within tx->patience_us. False: tx->want. */
bool shm_cut_enter(struct shm_tx *tx, unsigned shard);

#endif
