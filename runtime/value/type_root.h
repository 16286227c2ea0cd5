/* type_root.h - creates, frees, measures and checks the root block of a large value of any type,
 * with its members and sequences (type_row.h).
 *
 * Locks: the shard's, in a transaction for changes. Fails: false or 0 with tx->want.
 */
#ifndef KVSTASH_TYPES_TYPE_ROOT_H
#define KVSTASH_TYPES_TYPE_ROOT_H

#include "shm/shm_check.h"
#include "runtime/value/type_row.h"

/* Creates an empty root block for a type with this many sequences. 0: tx->want. */
shm_off type_root_new(struct shm_tx *tx, unsigned shard, unsigned sequences);
/* Frees all of an entry's value. What a snapshot still needs goes to the snapshot's keep
 * (shm_keep.h). */
bool type_root_free(struct shm_tx *tx, unsigned shard, const struct shm_entry_sh *e);
/* Frees the sequences that only order the members. */
bool type_root_free_order(struct shm_tx *tx, unsigned shard, const struct shm_entry_sh *e);
/* Bytes outside the entry's block, estimated from about `samples` members or leaves (0: all). */
size_t type_root_memory(const struct shm_region *r, const struct shm_entry_sh *e, size_t samples);

/* The position of a measurement in steps; all zero at first. */
struct type_root_measure {
    uint64_t bytes; /* so far, outside the entry's block */
    unsigned part;  /* 0: members; from 1 on: a sequence */
    uint64_t at;    /* position of the next member, or index of the next element */
    uint64_t end;   /* elements of that sequence when its turn began; 0: not read yet */
};
/* Adds one bucket group of members, or one leaf. False: `bytes` is complete, and equals
 * type_root_memory with 0 samples unless the value has changed meanwhile. The caller may drop the
 * lock between two steps, and then pass whichever such value the key has. */
bool type_root_measure_step(
    const struct shm_region *r, const struct shm_entry_sh *e, struct type_root_measure *m);

/* For the region's check: reports block, members and sequences. Returns what is wrong, or NULL.
 * with_rules: it also calls the type's check_sequences. */
const char *type_root_check(const struct shm_region *r, const struct shm_entry_sh *e,
    bool with_rules, shm_ref_fn *fn, void *arg);

#endif
