/* type_hash_parts.h - what type_hash.c and the files of its encodings share; nobody else includes it.
 *
 * type_hash_pack.c has the packs (PACK and CHAIN); trees are members (type_members.h). Each function works on a hash of its own
 * encodings and leaves the choice between them to type_hash.c. Locks, failures: as in type_hash.h.
 */
#ifndef KVSTASH_TYPES_TYPE_HASH_PARTS_H
#define KVSTASH_TYPES_TYPE_HASH_PARTS_H

#include "runtime/value/type_hash.h"
#include "runtime/value/type_pack.h"

/* ---- packs and chains: type_hash_pack.c ----------------------------------------------------------------------------------- */

/* Where a pair stands, or (size 0) where a new one goes: the end of the last pack. Zeroed for a hash without an entry. */
struct type_hash_spot {
    struct hash_block_sh *block; /* NULL: in the entry */
    uint8_t *pairs;
    size_t used, at;
    struct type_pair pair; /* size 0: the field is absent */
};

/* A walk over all pairs in order. */
struct type_hash_walk {
    const struct shm_region *region;
    const uint8_t *pairs;
    size_t used, at;
    shm_off next;
    bool integers;
};

uint64_t type_hash_pack_length(const struct shm_entry_sh *e);
/* The form in which pairs are to be encoded for this hash, which may have no entry yet. */
bool type_hash_pack_has_integers(const struct type_at *h);
bool type_hash_pack_find(const struct type_at *h, const char *field, size_t flen, struct type_hash_spot *s);
/* Sets an encoded pair at the spot; a PACK may become a CHAIN. The entry may be missing. Of a TIMED_PACK pairs go in and out with their
 * expiry in front of the value (type_hash_timed.h), and the caller sees that they fit. */
bool type_hash_pack_put(struct type_at *h, const struct type_hash_spot *s, const struct type_pair *pair);
/* Removes the pair at the spot. */
bool type_hash_pack_remove(struct type_at *h, const struct type_hash_spot *s);
void type_hash_walk_begin(struct type_hash_walk *w, const struct shm_region *r, const struct shm_entry_sh *e);
bool type_hash_walk_next(struct type_hash_walk *w, struct type_pair *pair);

#endif
