/* type_set.h - sets: integers or a run of strings in the entry while small, a tree when large.
 *
 *   encoding  value part of the entry                             OBJECT ENCODING
 *   INTS      u8 width, then the integers, ascending              intset
 *   RUN       u32 count, then the members (type_run.h)            hashtable
 *   SEQ       u64 offset of a root block: type_set_seq.h          hashtable
 *   TREE      u64 offset of a root block: members (type_row.h)    hashtable
 *   TREE_INTS the same, all of them integers                      intset
 *   TIMED_PACK, TIMED_TREE: as a hash's, with empty values        listpackex, hashtable
 *
 * A set shows intset until it gets a member that is none, or more of them than
 * set-max-intset-entries; then it is a hashtable for good. Integers that outgrow the entry below
 * that limit become members. Clients do not see whether a hashtable is RUN, SEQ or TREE. A set that
 * outgrows its entry becomes SEQ, or TREE if its members are long or the region's format is older
 * than 14. It keeps that encoding.
 *
 * Members may expire, as fields of a hash do and by the same code (type_hash_timed.h). Invariants:
 *  1. Only a set that has got an expiry is TIMED. It stays so, and its region has format 16.
 *  2. No member expires before the entry's due time. A TIMED set is saved in a form of RDB version
 *     17, also without any expiry, so that it is TIMED after a load too.
 *  3. No function here shows a member that expired before v->now_ms, but type_set_length counts it.
 *  4. The log and replicas see all members. So a command removes an expired member, and logs that,
 *     before it logs anything whose effect depends on that member (memory/expire_fields.h).
 *
 * Locks: the shard's; INTS and RUN may be read on a private copy of the entry as well. Changing
 * calls run inside a transaction. Fails: -1 with tx->want; the caller aborts. A set without members
 * is the caller's to delete.
 */
#ifndef KVSTASH_TYPES_TYPE_SET_H
#define KVSTASH_TYPES_TYPE_SET_H

#include "lib/base/rand.h"
#include "runtime/value/type_hash_timed.h"

enum type_set_encoding {
    TYPE_SET_INTS = 1,
    TYPE_SET_RUN = 2,
    TYPE_SET_TREE = 3,
    TYPE_SET_TREE_INTS = 4,
    TYPE_SET_SEQ = 5,
    TYPE_SET_TIMED_TREE = TYPE_HASH_TIMED_TREE,
    TYPE_SET_TIMED_PACK = TYPE_HASH_TIMED_SET_PACK,
};

#define TYPE_SET_INTS_MAX 4096u /* bytes of integers in an entry */
#define TYPE_SET_RUN_MAX 128u   /* members of a run: looking for one compares them all */

/* The bytes that an integer needs in the encoding INTS. */
static inline unsigned
type_set_int_width(int64_t number)
{
    return number == (int16_t)number ? 2 : number == (int32_t)number ? 4 : 8;
}

uint64_t type_set_length(const struct type_at *v);
bool type_set_has(const struct type_at *v, const char *bytes, size_t n);
/* 1 added, 0 it was there, and keeps its expiry. */
int type_set_add(struct type_at *v, const char *bytes, size_t n);
/* The same for a caller that will add `more` members next: a set of integers gets room for them. */
int type_set_add_expecting(struct type_at *v, const char *bytes, size_t n, size_t more);
/* Adds a member to a set that is being built (type_build.h); it may have come before. */
bool type_set_build_add(struct type_take *t, const char *bytes, size_t n);
/* The row's `finish`, without the check for repeated members. */
bool type_set_build_finish(struct type_take *t);
/* 1 removed, 0 it was not there. */
int type_set_remove(struct type_at *v, const char *bytes, size_t n);

/* Walks. fn must not change the set; it returns false to stop. */
typedef bool type_set_fn(void *arg, const struct string_view *member);
/* All members, integers in order. False if fn stopped it. */
bool type_set_each(const struct type_at *v, type_set_fn *fn, void *arg);
/* SSCAN: some members from the cursor on (what lies in an entry: all at once); returns the next
 * cursor, 0 when done. Cursors are below 2^53. fn's answer is not looked at. */
uint64_t type_set_scan(const struct type_at *v, uint64_t cursor, type_set_fn *fn, void *arg);
/* A random member of a set that is not empty, each with the same chance. The view stays good while
 * the set does not change. False: the one that was drawn has expired. */
bool type_set_random(const struct type_at *v, struct rand *r, struct string_view *member);

/* ---- members that expire ---- */

static inline bool
type_set_is_timed(const struct type_at *v)
{
    return v->entry && __builtin_expect(v->entry->flags & SHM_ENTRY_MEMBER_TTL, 0);
}
/* May a member be there that has expired? Only a TIMED set has v->now_ms. */
static inline bool
type_set_hides(const struct type_at *v)
{
    return __builtin_expect(v->now_ms != 0, 0) && type_hash_hides(v);
}
/* When the member expires, in ms; TYPE_MEMBERS_NO_EXPIRY, TYPE_MEMBERS_ABSENT. */
int64_t type_set_expiry(const struct type_at *v, const char *bytes, size_t n);
/* As type_set_add, and the member expires at this time in ms, never (TYPE_MEMBERS_NO_EXPIRY), or
 * when it did before (TYPE_MEMBERS_KEEP_EXPIRY). For a time the set must be TIMED. */
int type_set_add_until(struct type_at *v, const char *bytes, size_t n, int64_t expiry_ms);
/* Makes a tree, or a handle without an entry, TIMED. It takes constant time. */
bool type_set_become_timed(struct type_at *v);
/* Gives a handle without an entry a TIMED set with the members of `from`, which is not TIMED. */
bool type_set_copy_timed(struct type_at *to, const struct type_at *from);
/* Bytes that each member of a large set takes more in such a copy. */
#define TYPE_SET_TIMED_EXTRA 20u

#endif
