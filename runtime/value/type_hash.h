/* type_hash.h - hash values: a pack of pairs in order while small, a tree of field entries when large.
 *
 *   encoding  value part of the entry                          OBJECT ENCODING
 *   PACK      struct hash_count_sh, then the pairs             listpack
 *   CHAIN     struct hash_chain_sh: pack blocks in order       listpack
 *   TREE      u64 offset of a struct type_root_sh block        hashtable
 *   TIMED_PACK, TIMED_SMALL, TIMED_TREE: see type_hash_timed.h listpackex, listpackex, hashtable
 *
 * A pair is field and value, each a length and bytes (type_pack.h). Pairs stand in Redis's order:
 * an update keeps the place, a removal closes up, a new one goes to the end. A pack of more than TYPE_HASH_INLINE_MAX
 * bytes becomes a chain of blocks, so that a change copies little. Beyond the limits (512 pairs; field or value over 64
 * bytes) it becomes a tree, and never goes back. A tree's fields are entries of their own (SHM_TYPE_FIELD: key = field,
 * value = string), in order of hash. Once a field has got an expiry, the hash is one of the last three; the others cost
 * nothing for what they cannot do.
 *
 * Locks: the shard's; reading a PACK works on a private copy of the entry as well (tx NULL). Changing calls run inside
 * a transaction. Fails: tx->want; the caller aborts.
 */
#ifndef KVSTASH_TYPES_TYPE_HASH_H
#define KVSTASH_TYPES_TYPE_HASH_H

#include "shm/shm_check.h"
#include "runtime/value/type_row.h"

enum type_hash_encoding {
    TYPE_HASH_PACK = 1,
    TYPE_HASH_CHAIN = 2,
    TYPE_HASH_TREE = 3,
    TYPE_HASH_TIMED_PACK = 4, /* from here on fields may expire */
    TYPE_HASH_TIMED_SMALL = 5, /* a tree, but for Redis still a pack */
    TYPE_HASH_TIMED_TREE = 6,
};

#define TYPE_HASH_INLINE_MAX 1024u /* bytes of pairs in an entry; more become a chain */
#define TYPE_HASH_BLOCK 1024u      /* bytes of pairs in a chain's block, unless one pair needs more */
#define TYPE_HASH_PAIR_MAX 8000u   /* a pair of more makes a tree, whatever the limits say */

/* How the value part of a pack or a chain begins; not aligned. T. */
struct hash_count_sh {
    uint32_t pairs : 31;
    /* The form of its packs (type_pack.h). Set in hashes created since core 14;
     * never in a TIMED_PACK. */
    uint32_t integers : 1;
};

/* Value part of a CHAIN; not aligned. T. */
struct hash_chain_sh {
    struct hash_count_sh count; /* of all blocks */
    uint32_t blocks;
    uint64_t head, tail; /* offsets of struct hash_block_sh */
};
struct hash_block_sh {
    uint64_t next, prev; /* T: offsets, 0 at the ends */
    uint32_t count;      /* T: pairs */
    uint32_t used;       /* T: bytes of pairs */
    uint8_t pairs[];     /* T up to used, of no value behind */
};
enum type_hash_set { TYPE_HASH_FAILED = -1, TYPE_HASH_UPDATED = 0, TYPE_HASH_CREATED = 1 };

uint64_t type_hash_length(const struct type_at *h);
/* The value of a field; false if absent. */
bool type_hash_get(const struct type_at *h, const char *field, size_t flen, struct string_view *value);
/* Sets a field, converting to a tree when a limit is passed. */
enum type_hash_set type_hash_set(struct type_at *h, const char *field, size_t flen, const char *value, size_t vlen);
/* Announces a pair that type_hash_set will add, so that the next new block has room for it. */
void type_hash_expect(struct type_at *h, const char *field, size_t flen, const char *value, size_t vlen);
/* Removes a field: 1, 0 if it was absent, -1 failed. An empty hash is the caller's to delete. */
int type_hash_delete(struct type_at *h, const char *field, size_t flen);

/* Walks. fn must not change the hash; it returns false to stop. */
typedef bool type_hash_fn(void *arg, const struct string_view *field, const struct string_view *value);
/* All pairs, in the order that HGETALL shows. False if fn stopped it. */
bool type_hash_each(const struct type_at *h, type_hash_fn *fn, void *arg);
/* HSCAN: some pairs from the cursor on (a pack: all at once); returns the next cursor, 0 when done. Cursors are below
 * 2^53. fn's answer is not looked at. */
uint64_t type_hash_scan(const struct type_at *h, uint64_t cursor, type_hash_fn *fn, void *arg);
/* A random pair of a hash that is not empty. `random`: 128 bits of randomness. False: the field that was drawn has expired, and
 * is not given out. */
bool type_hash_random(const struct type_at *h, const uint64_t random[2], struct string_view *field, struct string_view *value);

/* ---- chains, as bodies (type_row.h) ---- */

void type_hash_chain_free(struct shm_tx *tx, const struct shm_entry_sh *e);
/* Bytes of the blocks outside the entry. */
size_t type_hash_chain_memory(const struct shm_region *r, const struct shm_entry_sh *e);
/* Fills the value part of a fresh entry of `shard` with a copy of e's chain. */
bool type_hash_chain_copy(struct shm_tx *tx, unsigned shard, const struct shm_entry_sh *e, char *value);
const char *type_hash_chain_check(const struct shm_region *r, const struct shm_entry_sh *e, shm_ref_fn *fn, void *arg);

#endif
