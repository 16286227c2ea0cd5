/* type_stream_parts.h - what the files of type_stream.h share: the leaves of ENTRIES. */
#ifndef KVSTASH_TYPES_TYPE_STREAM_PARTS_H
#define KVSTASH_TYPES_TYPE_STREAM_PARTS_H

#include "runtime/value/type_leaf.h"
#include "types/stream/type_stream.h"

/* A node. Its id is its first entry's, which is its key in the sequence; it stays when that
 * entry goes. */
struct type_stream_leaf_sh {
    struct shm_leaf_sh head; /* count: entries, deleted ones too */
    uint32_t used;           /* T: bytes of the run */
    uint32_t deleted;        /* T: entries marked so */
    struct rdb_id id;
    uint8_t run[]; /* T up to used; LARGE: a struct type_element_blob_sh, in which the run is */
};
#define TYPE_STREAM_RUN_MAX (SHM_BLOCK_MAX - sizeof(struct type_stream_leaf_sh))

static inline struct type_stream_leaf_sh *
type_stream_leaf(const struct shm_path *p)
{
    return (struct type_stream_leaf_sh *)(void *)p->leaf;
}
static inline bool
type_stream_is_large(const struct type_stream_leaf_sh *leaf)
{
    return leaf->head.kind == TYPE_LEAF_STREAM_LARGE;
}
static inline uint64_t
type_stream_live(const struct type_stream_leaf_sh *leaf)
{
    return leaf->head.count - leaf->deleted;
}
/* The blob of a LARGE one. */
static inline struct type_element_blob_sh
type_stream_blob(const struct type_stream_leaf_sh *leaf)
{
    struct type_element_blob_sh blob;
    memcpy(&blob, leaf->run, sizeof blob);
    return blob;
}

/* ---- between the files ---- */

/* Copies a leaf's run, leaf->used bytes, wherever it lies. */
void type_stream_run_copy(
    const struct type_stream *s, const struct type_stream_leaf_sh *leaf, uint8_t *to);
/* Appends the leaf as redis-server's listpack. */
void type_stream_pack(
    const struct type_stream *s, const struct type_stream_leaf_sh *leaf, struct buf *pack);
/* The row's save (type_row.h). */
void type_stream_save(const struct type_at *at, uint64_t *place, struct buf *raw);

/* A name in NAMES below a parent: its facts, and what it is known by. */
bool type_stream_name_find(const struct type_stream *s, uint64_t parent,
    struct type_stream_word name, uint64_t facts[3], uint64_t *self);
/* Adds one that is not there. */
bool type_stream_name_add(struct type_stream *s, uint64_t parent, struct type_stream_word name,
    const uint64_t facts[3], uint64_t *self);
bool type_stream_name_write(
    struct type_stream *s, uint64_t parent, struct type_stream_word name, const uint64_t facts[3]);
/* Removes it with the names below it, and what it and they have in PENDING and OWNED. */
bool type_stream_name_remove_all(
    struct type_stream *s, uint64_t parent, struct type_stream_word name, uint64_t self);

/* NAMES on its sequence. */
struct shm_records type_stream_names_of(struct shm_seq seq);
extern const struct shm_leaf_ops type_stream_names_ops;
/* Remove all pending entries of a group from PENDING, and of a consumer from OWNED. */
bool type_stream_pending_cut(struct type_stream *s, uint64_t group);
bool type_stream_owned_cut(struct type_stream *s, uint64_t consumer);
/* Hangs a node in behind the last one as it is, if it can lie in a leaf in its one form: 1, 0 if it
 * cannot, -1. Its entries are above facts.last. */
int type_stream_add_node(struct type_stream *s, const struct type_stream_node *node);
/* Hangs in a copy of another stream's leaf, which is not LARGE, in the same way. Of the facts only
 * the length follows. */
bool type_stream_add_copy(struct type_stream *s, const struct type_stream_leaf_sh *leaf);
/* Is this the run of a node with this id, in the one form that type_stream_node.h gives it? */
bool type_stream_node_check(
    struct rdb_id id, const uint8_t *run, size_t used, uint64_t *entries, uint64_t *deleted);

#endif
