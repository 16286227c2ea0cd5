/* type_list_leaf.h - the leaves of a large list: their two forms, and how large they are made.
 *
 *   | head | free .. from | elements | to .. free |
 *
 * A plain leaf holds a run of elements (type_elements.h). In a uniform leaf all elements have the
 * same size, as ids and timestamps do. They need no trailing size there, and an index is found by
 * multiplication. A leaf of either form is wide, 4 or 8 KiB, if its elements are so long that the
 * unused end of a smaller one would matter.
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T; fresh leaves need no notes.
 */
#ifndef KVSTASH_TYPES_TYPE_LIST_LEAF_H
#define KVSTASH_TYPES_TYPE_LIST_LEAF_H

#include "types/list/type_list.h"

struct list_leaf_sh {
    struct shm_leaf_sh head;
    uint16_t from, to; /* where the elements lie in `bytes` */
    uint16_t room;     /* of `bytes` */
    uint16_t stride;   /* bytes of each element of a uniform leaf; 0: it is plain */
    uint8_t bytes[];
};

#define TYPE_LIST_LEAF_ROOM (TYPE_LIST_LEAF_BYTES - sizeof(struct list_leaf_sh))
#define TYPE_LIST_LEAF_ROOM_MAX (SHM_BLOCK_MAX - sizeof(struct list_leaf_sh))
#define TYPE_LIST_LEAF_WIDE_COUNT 144u /* a wide leaf takes no more elements, to keep seeks short */
/* Bytes of any leaf's elements as a plain run. */
#define TYPE_LIST_LEAF_PLAIN_MAX (TYPE_LIST_LEAF_ROOM_MAX + TYPE_LIST_LEAF_WIDE_COUNT)

static inline uint8_t *
type_list_leaf_run(const struct list_leaf_sh *f)
{
    return (uint8_t *)(uintptr_t)f->bytes + f->from;
}

/* Bytes of the run. */
static inline size_t
type_list_leaf_used(const struct list_leaf_sh *f)
{
    return (size_t)(f->to - f->from);
}

/* Bytes of the element at offset `at` of the run. */
static inline size_t
type_list_leaf_step(const struct list_leaf_sh *f, size_t at)
{
    return f->stride ? f->stride : type_elements_size(type_list_leaf_run(f) + at);
}

/* The offset of element i in the run; i may be the count. */
size_t type_list_leaf_seek(const struct list_leaf_sh *f, size_t i);

/* The bytes that e takes in this leaf; 0: the leaf is uniform, and e has another size. */
static inline size_t
type_list_leaf_size_of(const struct list_leaf_sh *f, const struct type_element *e)
{
    if (!f->stride)
        return e->size;
    return e->size == f->stride + 1u && !type_element_is_long(e) ? f->stride : 0;
}

/* Writes these bytes. */
void type_list_leaf_write(const struct list_leaf_sh *f, uint8_t *to, const struct type_element *e);
/* Copies the elements from offset `from` to `end` out as a plain run; returns its end. */
uint8_t *type_list_leaf_unpack(const struct list_leaf_sh *f, size_t from, size_t end, uint8_t *to);

/* The room, in bytes, up to which a leaf grows whose `count` elements take `used` bytes. */
size_t type_list_leaf_limit(size_t used, size_t count);
/* The stride for a uniform leaf of elements of this size, which are no blobs; 0: there can be no such
 * leaf. */
size_t type_list_leaf_stride_for(size_t size);
/* The bytes that stay unused in the smallest leaf that holds `used` bytes. */
size_t type_list_leaf_unused(size_t used);

/* Where more elements are expected. */
enum list_growth { LIST_GROWS_NOT, LIST_GROWS_INSIDE, LIST_GROWS_AT_HEAD, LIST_GROWS_AT_TAIL };

struct list_leaf_plan {
    size_t used, count; /* bytes and number of its elements; neither is 0 */
    size_t stride;
    bool refers; /* an element may be a blob */
    enum list_growth growth;
};

/* Should f, at an end of the list, move to a larger block? Otherwise a new leaf wastes less: the sizes
 * of wide blocks lie up to a quarter apart, which only a long list can afford. */
bool type_list_leaf_should_grow(
    const struct shm_seq *s, const struct list_leaf_sh *f, const struct list_leaf_plan *plan);
/* Is such a leaf with `room` bytes worth copying to a smaller block? */
bool type_list_leaf_is_oversized(
    const struct shm_seq *s, const struct list_leaf_plan *plan, size_t room);

/* A fresh leaf, whose run the caller writes. NULL: tx->want. */
struct list_leaf_sh *type_list_leaf_new(const struct shm_seq *s, struct list_leaf_plan plan);
/* A fresh leaf with the elements of a plain run; uniform if they allow it. NULL: tx->want. */
struct list_leaf_sh *type_list_leaf_pack(
    const struct shm_seq *s, const uint8_t *run, size_t used, size_t count, bool refers);

#endif
