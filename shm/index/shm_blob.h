/* shm_blob.h - byte strings in blocks: large values, long keys, large fields. At most 512 MiB, and filters 2 GiB.
 *
 * A blob is {len, root}. Up to 8 KiB: root is one block. Above: root is an index of up to 512 offsets, over leaves of 8 KiB
 * (4 MiB a level-1 index) or over further indexes; offset 0, or one that the index has no room for, is a hole that reads as zeros. The last leaf is a block
 * of fitting size. Writing a range touches the leaves of that range only.
 *
 * Locks: the shard's; changes inside a transaction. Crash: class T, undone with it.
 */
#ifndef KVSTASH_SHM_BLOB_H
#define KVSTASH_SHM_BLOB_H

#include "shm/index/shm_entry.h"
#include "shm/alloc/shm_reclaim.h"
#include "shm/tx/shm_tx.h"

#define SHM_BLOB_LEAF 8192u
#define SHM_BLOB_FANOUT 512u

struct shm_index_sh {
    uint32_t magic;        /* SHM_INDEX_MAGIC */
    uint32_t level;        /* 1: children are leaves, 2: indexes of level 1 */
    uint64_t keep;         /* T: of a root: the snapshot's struct shm_keep_sh, 0: none */
    uint64_t next_reclaim; /* T: used once the blob is detached */
    uint64_t child[SHM_BLOB_FANOUT]; /* T: 0 = hole. As many as the block has room for */
};
/* Bytes of an index with so many children, and how many one has room for. */
static inline size_t
shm_index_bytes(size_t children)
{
    return offsetof(struct shm_index_sh, child) + children * sizeof(uint64_t);
}
static inline unsigned
shm_index_room(const struct shm_region *r, const struct shm_index_sh *x)
{
    size_t n = (shm_block_size(r, shm_off_of(r, x)) - shm_index_bytes(0)) / sizeof(uint64_t);
    return n < SHM_BLOB_FANOUT ? (unsigned)n : SHM_BLOB_FANOUT;
}
#define SHM_BLOB_MAX (512ull << 20)
/* What two levels of indexes can hold. Only shm_blob_resize_within takes a blob beyond SHM_BLOB_MAX. */
#define SHM_BLOB_CAPACITY ((uint64_t)SHM_BLOB_LEAF * SHM_BLOB_FANOUT * SHM_BLOB_FANOUT)

/* Builds a blob from bytes into *b (private or a noted T place of the caller's). False: tx->want. */
bool shm_blob_create(struct shm_tx *tx, unsigned shard, struct shm_blob_sh *b, const char *bytes, size_t n);
/* Overwrites [at, at + n), growing (zero-filled) as needed. b is a private copy of the descriptor that the caller
 * stores back; old leaves shared with it are changed in place under note, or replaced. False: tx->want. */
bool shm_blob_write(struct shm_tx *tx, unsigned shard, struct shm_blob_sh *b, size_t at, const char *bytes, size_t n);
/* Gives a blob that this transaction builds the leaf that begins at `at`, where it has a hole. The caller writes all its *n
 * bytes, without notes. NULL: tx->want. */
char *shm_blob_add_leaf(struct shm_tx *tx, unsigned shard, struct shm_blob_sh *b, size_t at, size_t *n);
/* Sets the length; growth reads as zeros. */
bool shm_blob_resize(struct shm_tx *tx, unsigned shard, struct shm_blob_sh *b, size_t len);
/* The same with another limit than SHM_BLOB_MAX; max <= SHM_BLOB_CAPACITY. */
bool shm_blob_resize_within(struct shm_tx *tx, unsigned shard, struct shm_blob_sh *b, size_t len, uint64_t max);
/* Pushes the blob's memory on the shard's reclaim list, or frees it at once if small. */
bool shm_blob_free(struct shm_tx *tx, unsigned shard, const struct shm_blob_sh *b);
/* The contiguous bytes at position `at`: pointer and how many; NULL for a hole (zeros). Needs the lock. */
const char *shm_blob_at(const struct shm_region *r, const struct shm_blob_sh *b, size_t at, size_t *n);
/* Copies [at, at + n) out. */
void shm_blob_read(const struct shm_region *r, const struct shm_blob_sh *b, size_t at, char *out, size_t n);
/* Bytes of region memory in use. */
size_t shm_blob_memory(const struct shm_region *r, const struct shm_blob_sh *b);
/* The same for an index with all below it. */
size_t shm_blob_index_memory(const struct shm_region *r, shm_off index);

#endif
