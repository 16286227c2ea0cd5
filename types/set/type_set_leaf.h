/* type_set_leaf.h - a leaf of a large set: up to 64 members, packed into one block.
 *
 *   | head | u8 tag[capacity] | u16 end[capacity] | the members' bytes |
 *
 * Each member has a slot: a tag, which is a byte of its hash, and the offset at which its bytes
 * end. A search compares only the members whose tag matches. A new member takes the next slot, and
 * a removal only clears the tag, so neither moves bytes or needs more than a few words of journal.
 * The space of removed members returns when the leaf is rebuilt.
 *
 * A member of more than TYPE_SET_SHORT_MAX bytes lies in a blob, and the leaf refers to it.
 *
 * Locks: the shard's; changes need a transaction. Fails: false or NULL with tx->want.
 */
#ifndef KVSTASH_TYPES_TYPE_SET_LEAF_H
#define KVSTASH_TYPES_TYPE_SET_LEAF_H

#include "runtime/value/type_string.h"
#include "shm/index/shm_seq.h"

#define TYPE_SET_LEAF_SLOTS 64u
#define TYPE_SET_SHORT_MAX 120u

/* Class T. Slots from `slots` on, and their bytes, are undefined. */
struct set_leaf_sh {
    struct shm_leaf_sh head;
    uint8_t slots;    /* taken, also by removed members; never falls */
    uint8_t capacity; /* slots that fit; even, so that the offsets are aligned */
    uint16_t room;    /* bytes of members that fit */
    uint8_t tag[];    /* 0: removed */
};

/* A string that is looked for or added. The bytes stay the caller's. */
struct set_member {
    const char *bytes;
    size_t len;
    uint64_t hash; /* shm_table_field_position */
};

/* Some members of a leaf: bit i stands for slot i. */
struct set_selection {
    const struct set_leaf_sh *leaf;
    uint64_t slots;
};

/* The member's slot, or -1. */
int type_set_leaf_find(
    const struct shm_region *r, const struct set_leaf_sh *f, const struct set_member *m);
/* The same for the member in a slot of another leaf. */
int type_set_leaf_find_same(const struct shm_region *r, const struct set_leaf_sh *f,
    const struct set_leaf_sh *other, unsigned slot);
/* The slots that hold members, as bits. */
uint64_t type_set_leaf_members(const struct set_leaf_sh *f);
/* The member in a slot. The view is valid until the set changes. */
void type_set_leaf_view(
    struct string_view *v, const struct shm_region *r, const struct set_leaf_sh *f, unsigned slot);
/* The hash of the member in a slot. */
uint64_t type_set_leaf_hash(const struct shm_region *r, const struct set_leaf_sh *f, unsigned slot);

/* A new leaf with the members of n selections, and with room for `next` unless that is NULL; at
 * most TYPE_SET_LEAF_SLOTS in all. It takes over their blobs. The caller links it into s. */
struct set_leaf_sh *type_set_leaf_build(const struct shm_seq *s, const struct set_selection *from,
    unsigned n, const struct set_member *next);
/* A new leaf with the first `least` of some short members, and with as many more as its block has
 * room for, up to `most` in all. The caller links it into s. */
struct set_leaf_sh *type_set_leaf_fill(
    const struct shm_seq *s, const struct set_member *members, size_t least, size_t most);
bool type_set_leaf_has_room(const struct set_leaf_sh *f, const struct set_member *m);
/* These two change a leaf that is new or owned (shm_seq_own). The caller updates the counts above
 * it. An added member must be absent, and must have room. */
bool type_set_leaf_add(const struct shm_seq *s, struct set_leaf_sh *f, const struct set_member *m);
bool type_set_leaf_remove(const struct shm_seq *s, struct set_leaf_sh *f, unsigned slot);

#endif
