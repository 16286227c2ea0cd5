/* shm_move.h - empties the sparsest spans of a shard by moving their blocks.
 *
 * A plan sorts the partly filled spans of each class. The emptiest are sources, as many as the
 * others, the targets, have room for. A block does not know what refers to it, so the caller visits
 * every reference (runtime/memory/compact_walk.h), and the blocks that lie in sources move. One
 * pass empties all sources. Blocks also leave the extents that are to be vacated (shm_span.h),
 * while a quarter of the headroom is free (shm_headroom.h).
 *
 * Mixed spans (shm_mixed.h) are planned like one class, but a block may find no gap, so they can
 * take several passes. If too many classes of a shard each keep a partly filled span, the blocks of
 * these spans move into mixed ones.
 *
 * The plan is private, and only a hint: each target is checked under the lock. If writers fill the
 * targets meanwhile, the fullest sources become targets.
 *
 * Process: housekeeper, loaders. Locks: none for the plan; moves need a transaction that holds the
 * shard, and no snapshot or long read may know the blocks. Crash: class T (shm_layout.h). Fails:
 * tx->want, after which nothing more moves, and the caller aborts.
 */
#ifndef KVSTASH_SHM_MOVE_H
#define KVSTASH_SHM_MOVE_H

#include "shm/index/shm_seq.h"

struct shm_move {
    struct shm_tx *tx;
    unsigned shard;
    uint64_t shard_spans;  /* that the shard had when the plan was made */
    uint64_t idle_bytes;   /* in those spans */
    uint64_t sources;      /* spans that the plan may empty */
    uint64_t moved, bytes; /* blocks so far, and their size; also of aborted transactions */
    /* private */
    bool merges, vacates;
    int64_t budget;              /* bytes that this transaction may still move */
    struct shm_move_span *spans; /* by class, the fullest first */
    uint64_t *is_source;         /* a bit for each span; NULL: none is */
    uint32_t source_words;       /* its length; no later span is a source */
    struct shm_move_class {
        uint32_t target, source, end; /* in `spans`: the next target, the first source */
        bool folds;                   /* its one span with room is emptied into mixed spans */
    } classes[SHM_CLASS_MIXED + 1];
    uint32_t planned;                /* length of `spans` */
    uint32_t passed[SHM_CLASS_KEEP]; /* mixed targets that have no gap for this class */
};

/* Makes a plan, in O(spans of the region); without private memory it is empty. With `merges`,
 * entries also leave a sparse span that is alone in its class, for slightly larger blocks. */
void shm_move_open(struct shm_move *m, struct shm_tx *tx, unsigned shard, bool merges);
/* How many of the plan's spans have gone back to the pool by now. Needs no lock. */
uint64_t shm_move_emptied(const struct shm_move *m);
/* Frees the plan; the counts stay. May be repeated. */
void shm_move_close(struct shm_move *m);

/* The first call in each transaction: renews the budget, and gives back sources that are empty. */
void shm_move_begin(struct shm_move *m);
/* False: the budget is spent, or tx->want is set. The last calls may have left blocks behind, so the
 * next transaction repeats them. */
bool shm_move_may_continue(const struct shm_move *m);

/* Moves a block, if it lies in a source, to one of the same size. `ref` is its offset, of class T
 * and any alignment, and is updated. Returns where the block is now. */
shm_off shm_move_block(struct shm_move *m, void *ref);
/* The same for the entry at a place, which stays valid. Its new block has at least `bytes`. */
void shm_move_entry(struct shm_move *m, struct shm_place *p, size_t bytes);
/* Would shm_move_entry try to move the entry at this offset? */
bool shm_move_wants_entry(const struct shm_move *m, shm_off entry);
/* Moves the blocks of a blob. `descriptor` is its struct shm_blob_sh, of any alignment. */
void shm_move_blob(struct shm_move *m, void *descriptor);
/* Moves the nodes and the segment of a position. Places that were found before are void. */
void shm_move_index(struct shm_move *m, const struct shm_tree *t, uint64_t position);
/* Moves the leaf with element *index of a sequence, its blobs, and the nodes above it. Returns the
 * leaf, and sets *index to the element after it. */
struct shm_leaf_sh *shm_move_leaf(struct shm_move *m, struct shm_seq_sh *sh, uint64_t *index);

#endif
