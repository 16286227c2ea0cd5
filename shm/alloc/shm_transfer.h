/* shm_transfer.h - takes the blocks of one value to another shard, mostly by giving it their spans.
 *
 * A span in which the value has every block in use changes its owner, and those blocks stay where
 * they are. Only the value's blocks in other spans are copied. So blocks always belong to the shard
 * of their key, and nothing else in the region knows of transfers.
 *
 * A block does not know what refers to it, so the caller walks over the value twice:
 *
 *     shm_transfer_open
 *       shm_transfer_count     each block
 *     shm_transfer_choose      decides which spans go
 *       shm_transfer_list      each block that shm_transfer_must_copy, children before their parent
 *     shm_transfer_apply       in a transaction
 *
 * All but the last call only read. Others may lock the shard between two of them, if they leave the
 * value alone. They may allocate in a span that was to go: shm_transfer_is_current detects that.
 *
 * Process: workers, replicator, loaders. Locks: the value's shard; both shards to apply. Crash: the
 * spans' metadata and the references are class T; the spans' words change by redo items. Fails:
 * tx->want.
 */
#ifndef KVSTASH_SHM_TRANSFER_H
#define KVSTASH_SHM_TRANSFER_H

#include "lib/base/buf.h"
#include "shm/tx/shm_tx.h"

/* The value's share of one span. */
struct shm_transfer_share {
    uint16_t blocks;
    uint16_t units, bytes; /* only in a mixed span */
    bool is_mixed;
    bool stays; /* the span remains in its shard */
};

struct shm_transfer {
    struct shm_region *region;
    unsigned shard;
    /* shm_transfer_choose sets these three */
    uint64_t bytes; /* of all blocks */
    uint64_t copied_blocks, copied_bytes;
    /* private */
    struct shm_transfer_share *share; /* by span; NULL: the transfer is not open */
    uint64_t spans;                   /* its length */
    struct buf touched;               /* uint32_t: the spans that have a share */
    struct buf copies;                /* struct shm_transfer_copy */
};

/* A block to be copied, and the words that refer to it. Each word has the offset in its lower 48
 * bits; the others stay as they are. */
struct shm_transfer_copy {
    shm_off block;
    void *ref;          /* class T, any alignment */
    void *second_ref;   /* NULL: none */
    uint16_t repeats;   /* so many more such words follow `ref` */
    uint16_t run_bytes; /* of a block from shm_tx_alloc_run; else 0 */
};

/* False: no private memory; *t is closed then. */
bool shm_transfer_open(struct shm_transfer *t, struct shm_region *r, unsigned shard);
/* May be repeated, and called for a struct of zeros. */
void shm_transfer_close(struct shm_transfer *t);

/* Counts a block of the value. */
void shm_transfer_count(struct shm_transfer *t, shm_off block);
/* The same for each block of a run. */
void shm_transfer_count_run(struct shm_transfer *t, shm_off run, size_t bytes);

/* Decides which spans go, and empties the list of copies. */
void shm_transfer_choose(struct shm_transfer *t);
/* About the bytes of the region that shm_transfer_apply needs: for copies, and for the journal. */
uint64_t shm_transfer_cost(const struct shm_transfer *t);
static inline bool
shm_transfer_must_copy(const struct shm_transfer *t, shm_off block)
{
    return t->share[shm_span_of(t->region, block)].stays;
}
void shm_transfer_list(struct shm_transfer *t, const struct shm_transfer_copy *copy);
/* Has a call lacked private memory? Then the transfer can only be closed. */
bool shm_transfer_has_failed(const struct shm_transfer *t);

/* Does the value still have the chosen spans for itself? If not, choose and list again. */
bool shm_transfer_is_current(const struct shm_transfer *t);
/* Makes all blocks those of the shard `to`, for the present payer. The transfer is current, and no
 * snapshot or long read knows the blocks. False: tx->want. */
bool shm_transfer_apply(const struct shm_transfer *t, struct shm_tx *tx, unsigned to);

#endif
