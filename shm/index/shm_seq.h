/* shm_seq.h - a sequence: a counted tree of ordered elements, which are found by index or by key.
 * Lists, sorted sets and streams use it.
 *
 *   struct shm_seq_sh ── node ─┬─ node ─┬─ leaf        nodes: up to 2 KiB, each child with its count of elements,
 *     root, count              │        ├─ leaf        and with a key of 1 to 3 words where there is an order by key
 *                              ...      ...            leaves: the owner's, known only by their heads
 *
 * The tree finds an index by adding counts, and a key by binary search. It reads only the heads of
 * leaves. Their owner defines what an element is, where it begins, and when a leaf is full
 * (type_list.c, type_stream.c; shm_records.h for elements of one size). So a change has these
 * steps:
 *
 *     unsigned at = shm_seq_at(&s, index, &p);          where it is
 *     shm_seq_own(&s, &p)                               from here on p.leaf may be changed
 *     note, change p.leaf's bytes and its count         by the rules of shm_tx.h
 *     shm_seq_recount(&s, &p)                           the counts above follow
 *
 * If a leaf is full, empty or short, the owner replaces it with shm_seq_splice.
 *
 * A child's key is not above that of its first element, and not below that of the element before
 * it. A node's first child has the node's own key, whatever is stored for it. So only new leaves
 * ever change a key. Several leaves may have elements with the same key; then their first elements
 * decide.
 *
 * Paths. A path is valid until the next splice, cut or free. To find an element again, keep its
 * index or key, never its path.
 *
 * Released bytes. The bytes that a removed element leaves in a block may be written again before
 * the commit. So the owner notes them when it releases them, and bytes outside the used ones need
 * no note later.
 *
 * Snapshots. The value's keep has a copy of the root words (shm_keep.h): the old tree is frozen and
 * nothing of it changes. A writer of the live tree copies the nodes and the leaf on its path if
 * they are older than the snapshot point, and leaves the old ones to the keep. A frozen sequence is
 * read like any other. Sets are not frozen (shm_delta.h).
 *
 * Process: all that touch values. Locks: the shard's; changes in a transaction. Crash: class T.
 * Fails: false with tx->want; the caller must then abort the transaction, because the sequence may
 * be half changed.
 */
#ifndef KVSTASH_SHM_SEQ_H
#define KVSTASH_SHM_SEQ_H

#include "shm/shm_check.h"
#include "shm/shm_keep.h"

#define SHM_SEQ_LEVELS 12u /* nodes above one another; inner ones are a quarter full at least */
#define SHM_SEQ_WORDS 3u   /* of a key, at most */
#ifndef SHM_SEQ_NODE_BYTES /* a test has small ones, so that few elements make many levels */
#define SHM_SEQ_NODE_BYTES 2048u
#endif

/* How every leaf begins. T. */
struct shm_leaf_sh {
    uint32_t birth; /* snapshot epoch in which the block was made */
    uint16_t count; /* elements, at least one */
    uint8_t kind;   /* set by the owner: selects the shm_leaf_ops for this leaf */
    /* 1: an element may refer to blocks of its own, which must be freed with the leaf */
    uint8_t refers;
};

struct shm_seq_node_sh {
    uint32_t magic; /* SHM_SEQ_MAGIC */
    uint32_t birth;
    uint16_t n, room;     /* children; how many fit */
    uint8_t level, words; /* 1: children are leaves; of a key */
    uint16_t unused;
    uint64_t next_reclaim; /* T: used once the tree is detached */
    uint64_t leaves;       /* below it */
    uint64_t word[];       /* child[room], count[room], key[room][words] */
};
static inline uint64_t *
shm_seq_children(const struct shm_seq_node_sh *n)
{
    return (uint64_t *)(uintptr_t)n->word;
}
static inline uint64_t *
shm_seq_counts(const struct shm_seq_node_sh *n)
{
    return (uint64_t *)(uintptr_t)n->word + n->room;
}
static inline uint64_t *
shm_seq_key(const struct shm_seq_node_sh *n, unsigned child)
{
    return (uint64_t *)(uintptr_t)n->word + 2 * (size_t)n->room + (size_t)child * n->words;
}

/* A handle, made on the stack where the value has been looked up. */
struct shm_seq {
    struct shm_region *region;
    struct shm_tx *tx; /* NULL: it is only read */
    unsigned shard;
    struct shm_seq_sh *sh;
    struct shm_keep_sh *keep; /* of the value, if a snapshot has frozen its sequences; else NULL */
    unsigned words;           /* of a key; 0: elements have none */
};

/* The path to a leaf: node[0] is the root. */
struct shm_path {
    struct shm_leaf_sh *leaf;
    struct shm_seq_node_sh *node[SHM_SEQ_LEVELS];
    uint16_t at[SHM_SEQ_LEVELS]; /* which child of the node */
};

/* A leaf of a sequence with keys of one word, and the keys that belong into it. */
struct shm_seq_range {
    const struct shm_leaf_sh *leaf; /* NULL: the sequence is empty */
    uint64_t from, to;              /* `to` belongs into the next leaf; UINT64_MAX: there is none */
};

static inline unsigned
shm_seq_levels(const struct shm_seq_sh *sh)
{
    return (unsigned)(sh->root >> 56);
}
static inline shm_off
shm_seq_root(const struct shm_seq_sh *sh)
{
    return sh->root << 8 >> 8;
}

/* ---- finding ---------------------------------------------------------------------------------------------------- */

/* How many leaves there are. */
uint64_t shm_seq_leaves(const struct shm_region *r, const struct shm_seq_sh *sh);
/* The bytes of a subtree of so many levels (0: a leaf), with its blobs. It reads about `samples`
 * leaves, spread evenly, so it counts a subtree with no more leaves, and estimates a larger one. */
uint64_t shm_seq_memory(const struct shm_region *r, shm_off top, unsigned levels, uint64_t samples);
/* The leaf that has the element of this index (index < count); returns which of the leaf's elements it is. */
unsigned shm_seq_at(const struct shm_seq *s, uint64_t index, struct shm_path *p);
/* Compares a leaf's first element with the sought one, which has the same key; > 0: it comes
 * after. */
typedef int shm_seq_tie_fn(
    const struct shm_seq *s, const struct shm_leaf_sh *leaf, const void *sought);
shm_seq_tie_fn shm_seq_after_all; /* selects the last leaf whose key is not above the sought one */
/* Finds the leaf that has, or would have, an element with this key (s->words words). `tie` decides
 * among elements with the same key. Without it, this finds the leaf in which the smaller keys end,
 * so the first element with the key is in that leaf, or is the next one's first. False: the
 * sequence is empty. */
bool shm_seq_find(const struct shm_seq *s, const uint64_t *key, shm_seq_tie_fn *tie,
    const void *sought, struct shm_path *p);
/* Faster, for keys of one word that no two leaves share: the last leaf whose key is not above this one. False: the
 * sequence is empty, and the path's leaf is NULL. */
bool shm_seq_find_word(const struct shm_seq *s, uint64_t key, struct shm_path *p);
/* Moves to the next or the previous leaf. False: there is none, and the path is unchanged. */
bool shm_seq_next(const struct shm_seq *s, struct shm_path *p);
bool shm_seq_prev(const struct shm_seq *s, struct shm_path *p);
/* How many elements come before the path's leaf. */
uint64_t shm_seq_before(const struct shm_seq *s, const struct shm_path *p);

/* ---- changing ---------------------------------------------------------------------------------------------------- */

/* Allocates a leaf of at least so many bytes, which is not in the tree yet. Its head is filled in
 * (count 0), and the rest is undefined. Its content needs no notes until it is linked in. NULL:
 * tx->want. */
struct shm_leaf_sh *shm_seq_leaf_new(const struct shm_seq *s, size_t bytes, unsigned kind);
/* Makes the path's leaf changeable, with notes: a copy replaces it if a snapshot needs the old
 * one. */
bool shm_seq_own(const struct shm_seq *s, struct shm_path *p);
/* Updates the counts above the path's leaf, which is owned and has a new count of at least 1. */
bool shm_seq_recount(const struct shm_seq *s, const struct shm_path *p);

/* A leaf to be linked in, and where its first element's key lies (NULL without keys). */
struct shm_seq_new {
    struct shm_leaf_sh *leaf;
    const uint64_t *key;
};
#define SHM_SEQ_NEW_MAX 3u
/* Replaces `gone` leaves (1 or 2) by n leaves (0 .. SHM_SEQ_NEW_MAX). The old ones are the path's
 * and the next one under the same node. A leaf that is both old and new stays. Of the others only
 * the blocks are released: the caller must move or release what their elements refer to. In an
 * empty sequence gone is 0, and the path is undefined. */
bool shm_seq_splice(const struct shm_seq *s, struct shm_path *p, unsigned gone,
    const struct shm_seq_new *new, unsigned n);
/* Links a new leaf in after the last one. `key`: as in struct shm_seq_new. */
bool shm_seq_append(const struct shm_seq *s, struct shm_leaf_sh *leaf, const uint64_t *key);
/* For joining short leaves: moves the path to the left one of two neighbours under the same node,
 * of which its leaf is one, and returns the right one. NULL: it has no neighbour there. */
struct shm_leaf_sh *shm_seq_pair(const struct shm_seq *s, struct shm_path *p);
/* Releases all leaves whose elements lie within n from the index on, whole subtrees at a time, with
 * all that they refer to. *left: how many of the n remain, in at most two leaves; they begin at the
 * same index. */
bool shm_seq_cut(const struct shm_seq *s, uint64_t index, uint64_t n, uint64_t *left);
/* Gives an empty sequence a copy of another one, node by node; fn is called with each copied leaf, whose elements still refer to
 * what the original's do. */
typedef void shm_seq_copied_fn(void *arg, struct shm_leaf_sh *leaf);
bool shm_seq_copy(
    const struct shm_seq *s, const struct shm_seq_sh *from, shm_seq_copied_fn *fn, void *arg);
/* Releases the whole sequence. The root words are zeros then. */
bool shm_seq_free(const struct shm_seq *s);
/* The same for root words that are freed too. They stay as they are, so the sequence can be read until the commit. */
bool shm_seq_release(const struct shm_seq *s);
/* Releases a blob that an element referred to, born in this snapshot epoch. */
bool shm_seq_release_blob(const struct shm_seq *s, uint32_t birth, const struct shm_blob_sh *b);

/* ---- what leaves refer to --------------------------------------------------------------------------------------- */

/* `descriptor` is a struct shm_blob_sh in a leaf, of any alignment. */
typedef void shm_leaf_blob_fn(void *arg, void *descriptor);
struct shm_leaf_ops {
    /* Frees what the elements refer to, not the block; it is called only for leaves with `refers`.
     * False: tx->want. */
    bool (*free)(struct shm_tx *tx, unsigned shard, const struct shm_leaf_sh *leaf);
    /* For the region's check: judges a leaf, whose block has `room` bytes, and reports what it refers to (shm_check.h).
     * fn is NULL if the leaf does not say `refers`, and only its head is to be judged. */
    const char *(*check)(const struct shm_region *r, const struct shm_leaf_sh *leaf, size_t room,
        shm_ref_fn *fn, void *arg);
    /* Calls fn for each blob that may be moved. May be NULL. */
    void (*blobs)(struct shm_leaf_sh *leaf, shm_leaf_blob_fn *fn, void *arg);
};
/* For the region's check: is the node's room one that nodes with keys of so many words have? */
bool shm_seq_node_has_shape(const struct shm_seq_node_sh *n);
/* Call it once for each kind (0 .. SHM_LEAF_KINDS - 1), before any process forks. NULL: its leaves
 * refer to nothing. */
#define SHM_LEAF_KINDS 9u
void shm_seq_set_leaf_ops(unsigned kind, const struct shm_leaf_ops *ops);
/* Calls fn for each blob of the leaf that may be moved. */
void shm_seq_leaf_blobs(struct shm_leaf_sh *leaf, shm_leaf_blob_fn *fn, void *arg);
/* Frees a leaf with all that it refers to. */
bool shm_seq_leaf_free(struct shm_tx *tx, unsigned shard, struct shm_leaf_sh *leaf);

/* Returns what is wrong with a leaf, or NULL. */
const char *shm_seq_leaf_check(
    const struct shm_region *r, const struct shm_leaf_sh *leaf, shm_ref_fn *fn, void *arg);

#endif
