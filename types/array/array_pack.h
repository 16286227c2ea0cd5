/* array_pack.h - up to 256 neighbouring elements of an array in one block: a slotted page.
 *
 *   | head | value 0 | value 1 | ... free ... | slot 1 | slot 0 |
 *
 * Values lie without gaps, in the order of their indexes. A slot has the low bytes of its element's
 * index, and a tag with the value's kind and end. Each part is left out where it says nothing:
 *
 *   a dense pack has consecutive indexes, so it stores only the first one;
 *   a uniform pack has values of one kind and size, so it stores only the first tag.
 *
 * Other packs store so many bytes of each index that the distance to the first one fits them.
 * So the first element can change while the other slots stay as they are.
 *
 * Process: workers, loaders, persister. Locks: the shard's. Crash: class T; free bytes need no
 * note, because array_pack_edit notes bytes when it gives them up.
 */
#ifndef KVSTASH_TYPES_ARRAY_PACK_H
#define KVSTASH_TYPES_ARRAY_PACK_H

#include "shm/tx/shm_tx.h"

#define ARRAY_PACK_COUNT_MAX 256u
#define ARRAY_PACK_BYTES_MAX 2024u /* of values and slots, unless there is only one element */
#define ARRAY_TAG_END_BITS 13u

enum array_kind {
    ARRAY_STRING = 1,
    ARRAY_INTEGER, /* 1 to 8 bytes, little-endian; it stands for its decimal text */
    ARRAY_BLOB,    /* struct type_element_blob_sh */
};

/* An element, inside a pack or on its way there. */
struct array_item {
    uint64_t index;
    const uint8_t *bytes;
    uint16_t size;
    uint8_t kind; /* enum array_kind */
};

/* T. Packed, because it may lie in an entry. */
struct __attribute__((packed, may_alias)) array_pack_sh {
    uint64_t first;       /* the lowest index */
    uint16_t count;       /* elements */
    uint16_t room;        /* the size of `bytes` */
    uint16_t uniform_tag; /* 0: each slot has a tag */
    uint8_t index_bytes;  /* in each slot; 0: the pack is dense */
    uint8_t slot_bytes;
    uint8_t bytes[];
};

/* ---- reading; i is below the count ---- */

static inline const uint8_t *
array_pack_slot_end(const struct array_pack_sh *p, unsigned i)
{
    return p->bytes + p->room - (size_t)i * p->slot_bytes;
}

static inline uint64_t
array_pack_index(const struct array_pack_sh *p, unsigned i)
{
    if (p->index_bytes == 0)
        return p->first + i;
    /* The index ends the slot. The word may begin before the slot, at the furthest in the head. */
    const unsigned unused_bits = 64 - 8u * p->index_bytes;
    uint64_t word;
    memcpy(&word, array_pack_slot_end(p, i) - sizeof word, sizeof word);
    return p->first + ((word - (p->first << unused_bits)) >> unused_bits);
}

static inline uint16_t
array_pack_tag(const struct array_pack_sh *p, unsigned i)
{
    uint16_t tag = p->uniform_tag;
    if (!tag)
        memcpy(&tag, array_pack_slot_end(p, i + 1), sizeof tag);
    return tag;
}

/* Where value i begins in `bytes`. Here i may be the count. */
static inline size_t
array_pack_offset(const struct array_pack_sh *p, unsigned i)
{
    const size_t end = i ? array_pack_tag(p, i - 1) & ((1u << ARRAY_TAG_END_BITS) - 1) : 0;
    return p->uniform_tag ? end * i : end;
}

static inline struct array_item
array_pack_item(const struct array_pack_sh *p, unsigned i)
{
    const size_t at = array_pack_offset(p, i);
    return (struct array_item){.index = array_pack_index(p, i),
        .bytes = p->bytes + at,
        .size = (uint16_t)(array_pack_offset(p, i + 1) - at),
        .kind = (uint8_t)(array_pack_tag(p, i) >> ARRAY_TAG_END_BITS)};
}

/* Bytes of values and slots. */
static inline size_t
array_pack_used(const struct array_pack_sh *p)
{
    return array_pack_offset(p, p->count) + (size_t)p->count * p->slot_bytes;
}

/* How many elements have a lower index. */
unsigned array_pack_rank(const struct array_pack_sh *p, uint64_t index);
/* Writes the elements from `from` to before `to` as items, and returns the end of these. */
struct array_item *array_pack_items(
    const struct array_pack_sh *p, unsigned from, unsigned to, struct array_item *items);
/* Can the functions above read this pack, which may take `size` bytes with its head, and do its
 * indexes ascend? With `head_only`, it checks the head alone. */
bool array_pack_is_sound(const struct array_pack_sh *p, size_t size, bool head_only);

/* ---- new packs ---- */

struct array_plan {
    unsigned count;
    size_t used; /* as array_pack_used */
    uint16_t uniform_tag;
    uint8_t index_bytes, slot_bytes;
};

/* The smallest pack for as many of these n > 0 ascending items as one can hold: at least one. */
struct array_plan array_pack_plan(const struct array_item *items, unsigned n);
/* Writes that pack into a fresh block, with room >= plan->used. */
void array_pack_write(struct array_pack_sh *p, size_t room, const struct array_plan *plan,
    const struct array_item *items);

/* ---- changes in place ---- */

/* n items take the place of the elements from `from` to before `to`. Indexes ascend afterwards. */
struct array_edit {
    unsigned from, to, n;
    const struct array_item *items;
};

struct array_edit_cost {
    size_t used;  /* array_pack_used afterwards */
    size_t moved; /* bytes of other elements that have to move */
};

/* Do the pack's form and room allow the edit? Then *cost is set. */
bool array_pack_allows(
    const struct array_pack_sh *p, const struct array_edit *e, struct array_edit_cost *cost);
/* Makes an edit that the pack allows. False: tx->want. */
bool array_pack_edit(struct shm_tx *tx, struct array_pack_sh *p, const struct array_edit *e);

#endif
