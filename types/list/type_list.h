/* type_list.h - lists: a run of elements in the entry while small, a sequence of packs when large.
 *
 *   encoding  value part of the entry                               body
 *   PACK      u32 count, then the elements (type_elements.h)         INLINE
 *   SEQ       u64 offset of a root block (type_row.h)               ROOT
 *
 * OBJECT ENCODING shows both as quicklist. A list becomes a sequence when it outgrows the entry, or gets an element that is
 * too long for a pack; it stays one until its last element goes. Indices count from 0 at the head; what is below 0 or behind
 * the end is for commands to judge, not for here.
 *
 * Locks: the shard's; reading a PACK works on a private copy of the entry as well. Changing calls run inside a transaction.
 * Fails: false with tx->want; the caller aborts. A list without elements is the caller's to delete.
 */
#ifndef KVSTASH_TYPES_TYPE_LIST_H
#define KVSTASH_TYPES_TYPE_LIST_H

#include "shm/index/shm_seq.h"
#include "runtime/value/type_leaf.h"
#include "runtime/value/type_elements.h"
#include "runtime/value/type_row.h"

enum type_list_encoding { TYPE_LIST_PACK = 1, TYPE_LIST_SEQ = 2 };

#define TYPE_LIST_LEAF 1u          /* the kind of its leaves (shm_seq_set_leaf_ops) */
#define TYPE_LIST_LEAF_BYTES 2048u /* of a leaf's block, unless its elements are long */

uint64_t type_list_length(const struct type_at *v);

/* Steps from element to element, from `index` (below the length) on, to the end or back to the head. The list must not
 * change meanwhile. Elements are read by type_elements_view and type_elements_equal. */
struct type_list_walk {
    const struct type_at *list;
    const uint8_t *at, *end; /* of what is left of this run */
    size_t stride;           /* bytes of each element there; 0: they tell their own sizes */
    bool back;
    struct shm_path path;
};
void type_list_walk_begin(
    struct type_list_walk *w, const struct type_at *v, uint64_t index, bool back);
/* The next element, which may lack its trailing size; NULL: there is none. */
const uint8_t *type_list_walk_next(struct type_list_walk *w);

/* Puts a string in front of the element at `index`; at the end if that is the length. */
bool type_list_insert(struct type_at *v, uint64_t index, const char *bytes, size_t n);
/* Appends a string to a list that is being built (type_build.h). */
bool type_list_build_add(struct type_take *t, const char *bytes, size_t n);
/* Replaces an element. */
bool type_list_set(struct type_at *v, uint64_t index, const char *bytes, size_t n);
/* Removes n elements from the index on. */
bool type_list_cut(struct type_at *v, uint64_t index, uint64_t n);
/* Removes the elements equal to e from index `from` to before `to`. */
bool type_list_remove(struct type_at *v, const struct type_element *e, uint64_t from, uint64_t to);

#endif
