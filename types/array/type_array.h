/* type_array.h - arrays: strings at indexes from 0 to 2^64 - 2, with any gaps, and a cursor.
 *
 *   TYPE_ARRAY_PACK   the entry has | pack | cursor |               up to 512 bytes, no blob
 *   TYPE_ARRAY_TREE   the entry has | root's offset | cursor |      each leaf is a pack
 *
 * Packs are those of array_pack.h. The tree is a sequence (shm/index/shm_seq.h) with the index as
 * its key, so gaps take neither memory nor time. It counts its elements, so a range is counted or
 * deleted without a walk. Snapshots, defragmentation and freeing treat it as any other sequence.
 *
 * 1. Indexes ascend strictly, inside each pack and from leaf to leaf.
 * 2. A search for an element's index leads to its leaf.
 * 3. No array is empty at a commit: a command that empties one deletes its key.
 * 4. A string has one form: an integer if it is one's text, a blob above TYPE_ELEMENT_MAX bytes.
 *
 * All functions take an absent array (v->entry is NULL) for an empty one.
 *
 * Process: workers, loaders, persister. Locks: the shard's; changes need a transaction. Crash:
 * class T. Fails: false with tx->want; the caller aborts.
 */
#ifndef KVSTASH_TYPES_TYPE_ARRAY_H
#define KVSTASH_TYPES_TYPE_ARRAY_H

#include "lib/format/rdb_array.h"
#include "runtime/value/type_elements.h"
#include "runtime/value/type_row.h"
#include "shm/index/shm_seq.h"
#include "types/array/array_pack.h"

enum type_array_encoding { TYPE_ARRAY_PACK = 1, TYPE_ARRAY_TREE = 2 };

#define TYPE_ARRAY_INDEX_MAX RDB_ARRAY_INDEX_MAX

/* ---- reading ---- */

/* How many elements there are. */
uint64_t type_array_count(const struct type_at *v);
/* The highest index plus one; 0 if there is none. */
uint64_t type_array_length(const struct type_at *v);
/* The index of the next insertion; UINT64_MAX: the last one has been used. */
uint64_t type_array_cursor(const struct type_at *v);
/* How many elements have a lower index than this one, which may be UINT64_MAX. */
uint64_t type_array_rank(const struct type_at *v, uint64_t index);
/* The index of the element with this rank, which is below the count. */
uint64_t type_array_index_at(const struct type_at *v, uint64_t rank);
/* False: the index is empty. Items and views are valid until the array changes. */
bool type_array_get(const struct type_at *v, uint64_t index, struct array_item *item);
/* The item's string. */
void type_array_view(
    struct string_view *view, const struct shm_region *r, const struct array_item *item);

/* The number of an ARRAY_INTEGER. */
static inline int64_t
type_array_integer(const struct array_item *item)
{
    return listpack_little(item->bytes, item->size, true);
}

struct type_array_walk {
    const struct array_pack_sh *pack; /* the current one; NULL: the array is empty */
    unsigned at;                      /* so many of its elements lie before the walk's place */
    bool back;
    uint64_t last;
    struct shm_seq seq; /* seq.sh is NULL if the pack lies in the entry */
    struct shm_path path;
};

/* Begins a walk over the elements from index `first` to `last`, both included; backwards if `last`
 * is the lower one. The array must not change meanwhile. */
void type_array_walk_begin(
    struct type_array_walk *w, const struct type_at *v, uint64_t first, uint64_t last);
/* Moves to the beginning of the next pack, whatever `last` is. False: there is none. */
bool type_array_walk_next_pack(struct type_array_walk *w);

/* False: the walk has ended. */
static inline bool
type_array_walk_next(struct type_array_walk *w, struct array_item *item)
{
    if (!w->pack || (w->at == (w->back ? 0 : w->pack->count) && !type_array_walk_next_pack(w)))
        return false;
    *item = array_pack_item(w->pack, w->back ? --w->at : w->at++);
    return w->back ? item->index >= w->last : item->index <= w->last;
}

/* How many packs there are, and how many inner nodes right below the root. */
void type_array_shape(const struct type_at *v, uint64_t *packs, uint64_t *top_nodes);

/* ---- changing ---- */

/* The array must be there. */
bool type_array_set_cursor(struct type_at *v, uint64_t cursor);
/* Deletes the elements from index `low` to `high`, both included. */
bool type_array_delete(struct type_at *v, uint64_t low, uint64_t high);

/* Gathers neighbouring elements, so that each pack is looked up and changed once for all of them.
 * It owns no memory. */
struct type_array_writer {
    struct type_at *array;
    bool appends;
    unsigned n;
    size_t used; /* of `bytes` */
    struct array_item items[ARRAY_PACK_COUNT_MAX];
    uint8_t bytes[TYPE_ELEMENT_MAX];
};

/* `appends`: the caller promises that each index lies above all that the array has by then. */
void type_array_writer_begin(struct type_array_writer *w, struct type_at *v, bool appends);
/* Sets an element to a copy of the bytes, at the latest in type_array_writer_flush. */
bool type_array_write(struct type_array_writer *w, uint64_t index, const char *bytes, size_t n);
/* The same for the elements of another array from index `low` to `high`; `low` becomes `index`. */
bool type_array_write_range(struct type_array_writer *w, uint64_t index, const struct type_at *from,
    uint64_t low, uint64_t high);
bool type_array_writer_flush(struct type_array_writer *w);

#endif
