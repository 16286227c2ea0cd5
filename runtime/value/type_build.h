/* type_build.h - builds a whole new value in one pass, for RESTORE, loads, COPY, the STORE
 * commands, and a large new key.
 *
 *     struct type_take t = {.at = the key's new value, .count = elements to come};
 *     ok = `take` (type_row.h) with each piece, or the type's own type_*_build_* with each element
 *     ok = type_build_end(&t, ok);          t.at is the value now
 *
 * Adding elements one by one searches for each place, notes each change, and rebuilds each leaf
 * several times while it grows. A builder writes each leaf once, from left to right
 * (shm_seq_append), and gives an index its size at the start (shm_table_presize). All these blocks
 * are new, so they need no undo records. The result is an ordinary value of its encoding.
 *
 * Sets and sorted sets must sort their members first, in private memory. Beyond TYPE_BUILD_MAX
 * members they add them one by one instead, so a builder never holds more than about 10 MB.
 *
 * Process: workers, loaders. Locks: the shard's, in a transaction; nobody else may read the value
 * before type_build_end. Crash: class T. Fails: false with tx->want; the caller aborts.
 */
#ifndef KVSTASH_TYPES_TYPE_BUILD_H
#define KVSTASH_TYPES_TYPE_BUILD_H

#include "runtime/value/type_row.h"

#define TYPE_BUILD_MIN 128u /* up to this many members, a command gains nothing by a builder */
#define TYPE_BUILD_MAX (1u << 17) /* members that are sorted at most */

/* Completes the value if `ok`, and frees t's private memory in any case. False: `ok` was false, or
 * as the row's `finish`. */
bool type_build_end(struct type_take *t, bool ok);
/* Gives the row's `take` all pieces of a value of the same type. */
bool type_build_from_pieces(struct type_take *t, const struct type_at *from);

/* As buf_reserve, for one of t's buffers. False: tx->want. */
bool type_build_reserve(struct type_take *t, struct buf *b, size_t bytes);

/* ---- sorting ---- */

/* t->table[0] is an array of these. */
struct type_build_item {
    uint64_t key;
    uint64_t ref; /* the type's own: where the member lies */
};

static inline struct type_build_item *
type_build_items(const struct type_take *t)
{
    return (void *)t->table[0].data;
}

static inline size_t
type_build_item_count(const struct type_take *t)
{
    return t->table[0].len / sizeof(struct type_build_item);
}

/* Does member a sort after member b, which has the same key? */
typedef bool type_build_tie_fn(const struct shm_region *r, uint64_t a, uint64_t b);
/* Sorts the items by their keys; the array may move. Without `tie`, items with the same key keep
 * their order. It uses t->table[1], and may release the locks meanwhile (shm_region_rest). */
bool type_build_sort(struct type_take *t, type_build_tie_fn *tie);

#endif
