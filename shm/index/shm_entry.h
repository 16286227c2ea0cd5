/* shm_entry.h - one key (or field) with its value: a single block.
 *
 *   | type:4 enc:4 flags:8 klen:11 vlen:13 birth:24 | [expiry:64] | key | value |
 *
 * The header is one word whatever the lengths: 32 entries with a value of 1000 bytes and a key of 16 fill a span. EXPIRES adds the
 * absolute time in ms. A key longer than SHM_KEY_INLINE_MAX stands as a struct shm_blob_sh in the key's place (KEYBLOB),
 * a value that does not fit the block likewise (by its encoding; types/ knows). Key and value are not aligned.
 *
 * In the four bits of the type, 15 means "a further type": one of 16 to 23, and three bits of the flags say which. So the
 * header alone tells the type, and the value part lies as that of any other type does.
 *
 * The birth is the snapshot epoch's lower 24 bits, so it is compared by distance: right while no entry is 2^23 snapshots old. Each
 * snapshot's walk meets every entry, and gives those that are half as old a new birth (type_walk.c).
 *
 * Class T: changed under the shard's lock and noted; what a running snapshot needs is kept for it before it
 * changes (shm_keep.h).
 */
#ifndef KVSTASH_SHM_ENTRY_H
#define KVSTASH_SHM_ENTRY_H

#include <stdbool.h>
#include <stddef.h>
#include <string.h>

#include "lib/base/bytes.h"
#include "shm/shm_region.h"

/* Types as RDB and TYPE know them; encodings are the types' own (types/). */
enum shm_type {
    SHM_TYPE_STRING = 0,
    SHM_TYPE_LIST = 1,
    SHM_TYPE_SET = 2,
    SHM_TYPE_ZSET = 3,
    SHM_TYPE_HASH = 4,
    SHM_TYPE_MODULE = 5,
    SHM_TYPE_STREAM = 6,
    SHM_TYPE_FIELD = 7, /* field of a hash: the value is a string */
    SHM_TYPE_JSON = 8,  /* from here on values of Redis's modules (types/type_module.h) */
    SHM_TYPE_VECTORS = 9,
    SHM_TYPE_BLOOM = 10,
    SHM_TYPE_CUCKOO = 11,
    SHM_TYPE_COUNT_MIN = 12,
    SHM_TYPE_TOP_K = 13,
    SHM_TYPE_T_DIGEST = 14,
    SHM_TYPE_FURTHER = 15, /* no type: an entry has it in the place of those that follow */
    SHM_TYPE_FURTHER_FIRST = 16,
    SHM_TYPE_SERIES = 16,
    SHM_TYPE_ARRAY = 17, /* since SHM_CORE_ARRAYS */
    SHM_TYPES = 24,
};

enum {
    SHM_ENTRY_EXPIRES = 1,
    SHM_ENTRY_OWN = 2, /* a follower's own client gave it its expiry: no leader deletes it */
    SHM_ENTRY_KEYBLOB = 4,
    SHM_ENTRY_FURTHER = 8 | 16 | 32, /* of a further type: its number less SHM_TYPE_FURTHER_FIRST */
    SHM_ENTRY_MEMBER_TTL = 64, /* its members may have expiries of their own: see shm_entry_due */
    SHM_ENTRY_INCOMPRESSIBLE = 128, /* the cooler has tried its string; since SHM_CORE_COLD */
};

#define SHM_ENTRY_FURTHER_SHIFT 3
_Static_assert((SHM_TYPES - 1 - SHM_TYPE_FURTHER_FIRST) << SHM_ENTRY_FURTHER_SHIFT == SHM_ENTRY_FURTHER,
    "each further type has a number");

#define SHM_KEY_INLINE_MAX 2047u
#define SHM_BIRTH_BITS 24u

struct shm_entry_sh {
    uint64_t type : 4, encoding : 4, flags : 8;
    uint64_t klen : 11, vlen : 13;   /* bytes in the block */
    uint64_t birth : SHM_BIRTH_BITS; /* of the snapshot epoch */
    uint8_t rest[];
};
_Static_assert(sizeof(struct shm_entry_sh) == 8, "header of an entry");
_Static_assert(SHM_KEY_INLINE_MAX < 1 << 11 && SHM_BLOCK_MAX - sizeof(struct shm_entry_sh) < 1 << 13, "lengths have room");

static inline unsigned
shm_entry_type(const struct shm_entry_sh *e)
{
    if (__builtin_expect(e->type != SHM_TYPE_FURTHER, 1))
        return e->type;
    return SHM_TYPE_FURTHER_FIRST + ((e->flags & SHM_ENTRY_FURTHER) >> SHM_ENTRY_FURTHER_SHIFT);
}
/* The same as a comparison with shm_entry_type, in fewer instructions. */
static inline bool
shm_entry_is(const struct shm_entry_sh *e, unsigned type)
{
    return __builtin_expect(e->type == type, 1) || (type > SHM_TYPE_FURTHER && shm_entry_type(e) == type);
}
static inline unsigned
shm_entry_encoding(const struct shm_entry_sh *e)
{
    return e->encoding;
}
/* Bytes of the key in the block (16 for a KEYBLOB). */
static inline size_t
shm_entry_klen(const struct shm_entry_sh *e)
{
    return e->klen;
}
/* Bytes of the value in the block. */
static inline size_t
shm_entry_vlen(const struct shm_entry_sh *e)
{
    return e->vlen;
}
static inline size_t
shm_entry_head(unsigned flags)
{
    return sizeof(struct shm_entry_sh) + (flags & SHM_ENTRY_EXPIRES ? 8 : 0);
}
static inline char *
shm_entry_key(const struct shm_entry_sh *e)
{
    return (char *)(uintptr_t)e + shm_entry_head(e->flags);
}
static inline char *
shm_entry_value(const struct shm_entry_sh *e)
{
    return shm_entry_key(e) + shm_entry_klen(e);
}
/* Bytes of the block in use. */
static inline size_t
shm_entry_bytes(const struct shm_entry_sh *e)
{
    return shm_entry_head(e->flags) + shm_entry_klen(e) + shm_entry_vlen(e);
}
/* Expiry in ms since 1970, or -1. */
static inline int64_t
shm_entry_expiry(const struct shm_entry_sh *e)
{
    int64_t v = -1;
    if (e->flags & SHM_ENTRY_EXPIRES)
        memcpy(&v, e->rest, sizeof v);
    return v;
}
/* The value part of a key with SHM_ENTRY_MEMBER_TTL begins with 8 bytes of its type's; the next 8 are a time in ms before which
 * none of its members expires, SHM_ENTRY_NEVER if none does. */
#define SHM_ENTRY_DUE_AT 8u
#define SHM_ENTRY_NEVER INT64_MAX
static inline int64_t
shm_entry_due(const struct shm_entry_sh *e)
{
    int64_t v = SHM_ENTRY_NEVER;
    if (e->flags & SHM_ENTRY_MEMBER_TTL)
        memcpy(&v, shm_entry_value(e) + SHM_ENTRY_DUE_AT, sizeof v);
    return v;
}
/* Nothing of the entry expires before this time in ms, neither itself nor a member; -1: nothing does. */
static inline int64_t
shm_entry_earliest(const struct shm_entry_sh *e)
{
    int64_t own = shm_entry_expiry(e), due;
    if (__builtin_expect(!(e->flags & SHM_ENTRY_MEMBER_TTL), 1))
        return own;
    due = shm_entry_due(e);
    return due == SHM_ENTRY_NEVER || (own >= 0 && own < due) ? own : due;
}
/* How many snapshots before this one it was born: 0 or less, if after its cut. */
static inline int32_t
shm_entry_age(const struct shm_entry_sh *e, uint32_t epoch)
{
    return (int32_t)((epoch - (uint32_t)e->birth) << (32 - SHM_BIRTH_BITS)) >> (32 - SHM_BIRTH_BITS);
}

/* Bytes a block needs for an entry with key and value parts of these sizes. */
size_t shm_entry_size_for(size_t klen, size_t vlen, bool expires);
/* Writes header, key (klen bytes or a blob's 16) and expiry (-1 none) into a fresh block; returns where the value goes.
 * keep_flags: OWN, KEYBLOB, MEMBER_TTL. */
char *shm_entry_build(struct shm_entry_sh *e, unsigned type, unsigned encoding, unsigned keep_flags, uint32_t birth, const char *key,
    size_t klen, size_t vlen, int64_t expiry_ms);
/* A KEYBLOB's key. */
struct shm_blob_sh shm_entry_key_blob(const struct shm_entry_sh *e);
/* Compares a KEYBLOB's key through its chunks. */
bool shm_entry_key_blob_equal(const struct shm_region *r, const struct shm_entry_sh *e, const char *key, size_t klen);
/* Compares the key, whatever it is. */
static inline bool
shm_entry_key_equal(const struct shm_region *r, const struct shm_entry_sh *e, const char *key, size_t klen)
{
    if (e->flags & SHM_ENTRY_KEYBLOB)
        return shm_entry_key_blob_equal(r, e, key, klen);
    return shm_entry_klen(e) == klen && bytes_equal(shm_entry_key(e), key, klen);
}
/* Length of the real key. */
size_t shm_entry_key_length(const struct shm_entry_sh *e);

#endif
