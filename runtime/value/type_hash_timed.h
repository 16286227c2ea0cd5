/* type_hash_timed.h - hashes whose fields may expire.
 *
 *   encoding     value part of the entry                               OBJECT ENCODING
 *   TIMED_PACK   u32 count | u32 unused | i64 due | pairs              listpackex
 *   TIMED_SMALL  struct hash_timed_sh: a tree within a pack's limits   listpackex
 *   TIMED_TREE   struct hash_timed_sh                                  hashtable
 *
 * In a pack, the field's expiry precedes each value: 8 bytes, 0 for none. In a tree, a field is an
 * entry as a key is, so its expiry is the entry's. `due` stands where every key with
 * SHM_ENTRY_MEMBER_TTL has it (shm_entry.h): no field expires before. A hash gets one of these
 * encodings with its first expiry, and keeps it, as in Redis.
 *
 * Readers see no expired field (type_at.now_ms), but type_hash_length counts them until
 * type_hash_sweep removes them.
 *
 * A set whose members may expire (types/set/type_set.h) is stored as such a hash with empty values,
 * and all functions of hashes work on it. Its encodings are TIMED_TREE and
 * TYPE_HASH_TIMED_SET_PACK.
 *
 * Locks, failures: as in type_hash.h.
 */
#ifndef KVSTASH_TYPES_TYPE_HASH_TIMED_H
#define KVSTASH_TYPES_TYPE_HASH_TIMED_H

#include "runtime/value/type_hash.h"
#include "runtime/value/type_members.h"
#include "runtime/value/type_pack.h"

#define TYPE_HASH_TIMED_HEAD 16u  /* bytes in front of a TIMED_PACK's pairs */
#define TYPE_HASH_TIMED_MAX 4000u /* bytes of pairs; with more it becomes a tree */

/* The number of a set's TIMED_PACK, because sets use 4 and 5 for other encodings. */
#define TYPE_HASH_TIMED_SET_PACK 7u

/* Value part of a timed tree; not aligned. T. */
struct hash_timed_sh {
    uint64_t root; /* offset of the struct type_root_sh */
    int64_t due;
    /* A sweep goes through a large tree in steps, and learns when the next field expires. Meanwhile
     * writers may give fields new times, also in the part that it has passed: */
    int64_t since;  /* the earliest time given since the sweep began */
    uint64_t sweep; /* the sweep's number; if it differs, the key has another value now */
};

static inline bool
type_hash_is_tree(const struct shm_entry_sh *e)
{
    const unsigned trees = 1u << TYPE_HASH_TREE | 1u << TYPE_HASH_TIMED_SMALL |
        1u << TYPE_HASH_TIMED_TREE;
    return trees >> shm_entry_encoding(e) & 1;
}
static inline bool
type_hash_is_timed(const struct shm_entry_sh *e)
{
    return shm_entry_encoding(e) >= TYPE_HASH_TIMED_PACK;
}

/* Does an entry of this type (enum shm_type) and encoding have SHM_ENTRY_MEMBER_TTL? */
static inline bool
type_hash_encoding_is_timed(unsigned type, unsigned encoding)
{
    return __builtin_expect(encoding >= TYPE_HASH_TIMED_PACK, 0) &&
        (type == SHM_TYPE_HASH || (type == SHM_TYPE_SET && encoding >= TYPE_HASH_TIMED_TREE));
}

/* ---- expiries of fields ---------------------------------------------------------------------- */

/* Gives a hash one of these encodings; a handle without an entry gets an empty pack. */
bool type_hash_become_timed(struct type_at *h);
/* As type_hash_set, and the field expires at expiry_ms, never (TYPE_MEMBERS_NO_EXPIRY), or as
 * before (TYPE_MEMBERS_KEEP_EXPIRY). */
enum type_hash_set type_hash_set_until(struct type_at *h, const char *field, size_t flen,
    const char *value, size_t vlen, int64_t expiry_ms);
/* Returns the field's expiry in ms, TYPE_MEMBERS_NO_EXPIRY or TYPE_MEMBERS_ABSENT. */
int64_t type_hash_expiry(const struct type_at *h, const char *field, size_t flen);
/* Sets or removes the expiry of an existing field. */
bool type_hash_expire(struct type_at *h, const char *field, size_t flen, int64_t expiry_ms);
/* May the hash have expired fields that readers do not see? */
static inline bool
type_hash_hides(const struct type_at *h)
{
    return h->entry && shm_entry_due(h->entry) < h->now_ms;
}
/* Counts the fields that readers see. It visits each one if some may have expired. */
uint64_t type_hash_shown(const struct type_at *h);

/* ---- removing what has expired --------------------------------------------------------------- */

/* The position of a sweep over a large hash. It starts as zeros, except for `in_command`. */
struct type_hash_sweep {
    uint64_t cursor, number;
    int64_t first;   /* the earliest expiry of the remaining fields */
    bool in_command; /* its transaction may have removed or prolonged fields before */
};
/* The sweep calls this for each field before it removes it. */
typedef void type_hash_gone_fn(void *arg, const struct string_view *field);
/* Removes fields that expired before this time: all of a pack, some 32 of a tree. *more: call it
 * again with `s`; else the hash has its next expiry. */
bool type_hash_sweep(struct type_at *h, struct type_hash_sweep *s, int64_t before_ms,
    type_hash_gone_fn *gone, void *arg, bool *more);

/* ---- for type_hash.c ------------------------------------------------------------------------- */

/* type_hash_set_until for a hash that has one of these encodings. */
enum type_hash_set type_hash_timed_set(struct type_at *h, const char *field, size_t flen,
    const char *value, size_t vlen, int64_t expiry_ms);
/* Call it when a field of a TIMED_PACK no longer expires at this time. If that was the earliest
 * expiry, it finds the new one. (A tree learns that from its next sweep.) */
bool type_hash_timed_lost(struct type_at *h, int64_t expiry_ms);
/* Takes the expiry off a TIMED_PACK's pair, and returns it. */
static inline int64_t
type_hash_timed_open(struct type_pair *pair)
{
    int64_t expiry_ms;
    memcpy(&expiry_ms, pair->value, sizeof expiry_ms);
    pair->value += sizeof expiry_ms;
    pair->vlen -= sizeof expiry_ms;
    return expiry_ms ? expiry_ms : TYPE_MEMBERS_NO_EXPIRY;
}
/* Reduces a pack's pair to field and value. False: the field has expired. */
static inline bool
type_hash_pack_shows(const struct type_at *h, struct type_pair *pair)
{
    if (__builtin_expect(!type_hash_is_timed(h->entry), 1))
        return true;
    int64_t expiry_ms = type_hash_timed_open(pair);
    return expiry_ms == TYPE_MEMBERS_NO_EXPIRY || expiry_ms >= h->now_ms;
}
/* The row's functions. */
bool type_hash_timed_give(const struct type_at *v, struct type_sink *to);
const char *type_hash_timed_check(const struct shm_entry_sh *e);

#endif
