/* shm_check_seq.h - the region check's look at sequences: levels, counts, order of keys, every block reached once. */
#ifndef KVSTASH_SHM_CHECK_SEQ_H
#define KVSTASH_SHM_CHECK_SEQ_H

#include "shm/shm_check.h"

/* What the walk over the region does for it. */
struct shm_check_seq {
    const struct shm_region *region;
    struct shm_check_result *result;
    unsigned shard;
    /* Marks a block of at least n bytes as reached; NULL: there is a fault in the reference, which was noted. */
    void *(*reach)(void *arg, shm_off off, size_t n, const char *what);
    bool (*was_reached)(void *arg, shm_off off);
    shm_ref_fn *ref;
    void *arg;
    bool skips_elements; /* of leaves that refer to no blocks */
};

/* A sequence, whose blocks nobody else has. */
void shm_check_seq(const struct shm_check_seq *c, const struct shm_seq_sh *sh);
/* What a sequence has let go of (enum shm_part in shm_keep.h); nodes may be half taken apart. */
void shm_check_seq_part(const struct shm_check_seq *c, shm_off off, unsigned part);
/* A frozen sequence: all its blocks must have been reached as somebody else's. */
void shm_check_seq_frozen(const struct shm_check_seq *c, const struct shm_seq_sh *sh);
/* The nodes on the way to element `index` by one check, and the leaf that begins with it by the other. Returns the leaf's
 * elements. An empty sequence may be asked for element 0. */
uint64_t shm_check_seq_leaf(const struct shm_check_seq *nodes, const struct shm_check_seq *leaves,
    const struct shm_seq_sh *sh, uint64_t index);
/* The same for the leaf of a key, in a sequence with keys of one word. After a fault the result means nothing. */
struct shm_seq_range;
void shm_check_seq_leaf_of_key(const struct shm_check_seq *nodes,
    const struct shm_check_seq *leaves, const struct shm_seq_sh *sh, uint64_t key,
    struct shm_seq_range *found);

#endif
