/* shm_check.h - walks the whole region: every reference, counter, free list and owner tag.
 *
 * Reachable blocks are marked in private memory and compared with the bitmaps, so a leak and a double use both show; each key is
 * looked for where a lookup would, so a changed one shows too. Changed bytes of values do not: they have no checksums.
 * The caller holds all shard locks, the common one's too (or is alone with the region). Cost: O(region). Follows no offset unchecked.
 */
#ifndef KVSTASH_SHM_CHECK_H
#define KVSTASH_SHM_CHECK_H

#include "shm/index/shm_entry.h"

/* What an entry refers to, one call each. */
enum shm_ref {
    SHM_REF_BLOCK, /* a plain block of the entry's shard */
    SHM_REF_BLOB,  /* what: struct shm_blob_sh, its root not 0 */
    SHM_REF_TREE,  /* what: struct shm_tree_sh of entries of SHM_TYPE_FIELD; also an empty one that has the value's keep */
    SHM_REF_SEQ,   /* what: struct shm_seq_sh */
};
/* False: there is a fault in it, which was noted; it must not be followed. */
typedef bool shm_ref_fn(void *arg, enum shm_ref kind, shm_off block, const void *what);

/* Judges an entry (its block has `room` bytes) and reports what it refers to; returns NULL or what is wrong. */
typedef const char *shm_check_entry_fn(
    const struct shm_region *r, const struct shm_entry_sh *e, size_t room, shm_ref_fn *fn, void *arg);

struct shm_check_result {
    uint64_t faults;
    char first[256]; /* the first fault found */
    uint64_t keys, blocks, bytes;
};

/* One more fault; the first one's text is kept. */
__attribute__((format(printf, 2, 3))) void shm_check_fault(struct shm_check_result *result, const char *format, ...);

/* True if nothing is wrong. False too if private memory is short (said in `first`). */
bool shm_check_region(struct shm_region *r, shm_check_entry_fn *entry, struct shm_check_result *result);
/* The same in a running server: spans that a dead process's successor has yet to recover are no fault. */
bool shm_check_region_online(struct shm_region *r, shm_check_entry_fn *entry, struct shm_check_result *result);

/* The bytes of a database's tree in a shard, with all that its keys refer to. It needs only that shard's lock, and no private
 * memory. Cost: O(blocks of the tree). */
uint64_t shm_check_db_bytes(struct shm_region *r, unsigned shard, unsigned db, shm_check_entry_fn *entry);

#endif
