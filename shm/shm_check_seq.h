/* shm_check_seq.h - checks sequences for the region check: levels, counts, the order of keys, and
 * that each block is reached once. */
#ifndef KVSTASH_SHM_CHECK_SEQ_H
#define KVSTASH_SHM_CHECK_SEQ_H

#include "shm/shm_check.h"

/* The callbacks and state that the walk over the region provides. */
struct shm_check_seq {
    const struct shm_region *region;
    struct shm_check_result *result;
    unsigned shard;
    /* Marks a block of at least n bytes as reached; NULL: the reference is wrong, and the fault was
     * noted. */
    void *(*reach)(void *arg, shm_off off, size_t n, const char *what);
    bool (*was_reached)(void *arg, shm_off off);
    shm_ref_fn *ref;
    void *arg;
    bool skips_elements; /* of leaves that refer to no blocks */
};

/* Checks a sequence that owns all its blocks. */
void shm_check_seq(const struct shm_check_seq *c, const struct shm_seq_sh *sh);
/* Checks a part that a sequence has released (enum shm_part in shm_keep.h); its nodes may be half
 * freed. */
void shm_check_seq_part(const struct shm_check_seq *c, shm_off off, unsigned part);
/* Checks a frozen sequence: the walk must have reached all its blocks through other owners. */
void shm_check_seq_frozen(const struct shm_check_seq *c, const struct shm_seq_sh *sh);
/* Checks the nodes on the path to element `index` with `nodes`, and the leaf that begins with it
 * with `leaves`. Returns the leaf's elements. An empty sequence may be asked for element 0. */
uint64_t shm_check_seq_leaf(const struct shm_check_seq *nodes, const struct shm_check_seq *leaves,
    const struct shm_seq_sh *sh, uint64_t index);
/* The same for the leaf of a key, in a sequence with keys of one word. After a fault the result means nothing. */
struct shm_seq_range;
void shm_check_seq_leaf_of_key(const struct shm_check_seq *nodes,
    const struct shm_check_seq *leaves, const struct shm_seq_sh *sh, uint64_t key,
    struct shm_seq_range *found);

#endif
