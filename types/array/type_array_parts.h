/* type_array_parts.h - what the files type_array*.c share; nobody else includes it. */
#ifndef KVSTASH_TYPES_TYPE_ARRAY_PARTS_H
#define KVSTASH_TYPES_TYPE_ARRAY_PARTS_H

#include "types/array/type_array.h"

#define TYPE_ARRAY_CURSOR_BYTES sizeof(uint64_t)

static inline bool
type_array_is_tree(const struct type_at *v)
{
    return v->entry && shm_entry_encoding(v->entry) == TYPE_ARRAY_TREE;
}

static inline char *
type_array_cursor_at(const struct shm_entry_sh *e)
{
    return shm_entry_value(e) + shm_entry_vlen(e) - TYPE_ARRAY_CURSOR_BYTES;
}

static inline struct array_pack_sh *
type_array_leaf_pack(const struct shm_leaf_sh *leaf)
{
    return (struct array_pack_sh *)(uintptr_t)(leaf + 1);
}

/* The blob of an ARRAY_BLOB. */
static inline struct type_element_blob_sh
type_array_blob(const struct array_item *item)
{
    struct type_element_blob_sh blob;
    memcpy(&blob, item->bytes, sizeof blob);
    return blob;
}

/* The sequence of a tree. */
struct shm_seq type_array_seq(const struct type_at *v);
/* The pack to which an index belongs; NULL: there is none yet. For a tree it sets *seq and *path,
 * otherwise seq->sh is NULL. */
struct array_pack_sh *type_array_find(
    const struct type_at *v, uint64_t index, struct shm_seq *seq, struct shm_path *path);
/* Stores n ascending items in the place of all elements from the first item's index to the last
 * one's. Their blobs pass to the array. False: tx->want. */
bool type_array_put(struct type_at *v, const struct array_item *items, unsigned n);

#endif
