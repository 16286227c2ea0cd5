/* shm_check_part.h - runs the region check (shm_check.h) on one shard, or on a part of one.
 *
 * The housekeeper checks suspect shards with it after a crash (suspect_shards.h), and
 * persist/salvage.c finds the keys that are still intact.
 *
 * Process: any. Locks: the shard's, needed. Crash: reads only. Fails: in `result`.
 */
#ifndef KVSTASH_SHM_CHECK_PART_H
#define KVSTASH_SHM_CHECK_PART_H

#include "shm/index/shm_table.h"
#include "shm/shm_check.h"

/* The check of a shard with at most so many bytes of keys and structures takes about as long as
 * the recovery from a crash, so it may keep the lock throughout. */
#define SHM_CHECK_SMALL_BYTES (2u << 20)

struct shm_check_part {
    struct shm_region *region;
    unsigned shard;
    shm_check_entry_fn *entry;
    /* shm_check_shard reads no elements of leaves that refer to no blocks, and looks no key up: for
     * a snapshot, which has done both piece by piece. */
    bool is_brief;
    /* Gets each block that a checked value refers to, but no entry and no node. May be NULL. */
    void (*reached)(void *arg, shm_off block);
    /* shm_check_shard calls it after each few blocks. It may drop the lock and take it again. False
     * ends the check, and is the only answer if the shard has changed. May be NULL. */
    bool (*goes_on)(void *arg);
    void *arg;
    struct shm_check_result result; /* the caller zeroes it; the functions add to it */
};

/* ---- a shard ---- */

/* Looks for faults that endanger the shard's keys; the caller has no transaction. It ignores leaked
 * blocks, counts of bytes, and search indexes. Cost: O(shard). False: no private memory, or
 * goes_on has ended it; it may have found faults all the same. */
bool shm_check_shard(struct shm_check_part *p);

/* Do two references lead to one block? Then a key may have the bytes of another one. Without
 * private memory the answer is no. */
bool shm_check_has_shared_block(struct shm_check_part *p);

/* Calls fn for each key of the database whose references lead to blocks in use, of the right shape
 * and with as many elements as it counts. It ignores the check's other rules. False: the keys'
 * expiry times do not have the sum that the database has noted. */
typedef void shm_check_key_fn(void *arg, const struct shm_entry_sh *key);
bool shm_check_readable_keys(struct shm_check_part *p, unsigned db, shm_check_key_fn *fn);

/* ---- pieces, for a snapshot's steps: no private memory, and true if p->result has no fault ---- */

/* An entry and what it refers to, except for the members and sequences of a large value. */
bool shm_check_entry(struct shm_check_part *p, const struct shm_entry_sh *e);
/* The indexes and leaves of a blob. Cost: O(leaves). */
bool shm_check_blob(struct shm_check_part *p, const struct shm_blob_sh *b);
/* The nodes on the way to this position, and the head of its segment. */
bool shm_check_segment(struct shm_check_part *p, const struct shm_tree *t, uint64_t position);
/* The leaf that begins with element *index, and the nodes above it. *index moves past the leaf. */
bool shm_check_leaf(struct shm_check_part *p, const struct shm_seq_sh *sh, uint64_t *index);
/* The same for the leaf of a key, in a sequence with keys of one word (shm_seq.h). */
struct shm_seq_range;
bool shm_check_leaf_of_key(struct shm_check_part *p, const struct shm_seq_sh *sh, uint64_t key,
    struct shm_seq_range *found);

/* Does a lookup of the key at `position` reach this slot of a bucket, and no other slot with that
 * key? The segment's head is sound. */
bool shm_check_is_found(const struct shm_region *r, const struct shm_segment_sh *s, unsigned bucket,
    uint64_t slot, uint64_t position);

#endif
