/* type_set.h - sets: integers or a run of strings in the entry while small, a tree when large.
 *
 *   encoding  value part of the entry                             OBJECT ENCODING
 *   INTS      u8 width, then the integers, ascending              intset
 *   RUN       u32 count, then the members (type_run.h)            hashtable
 *   SEQ       u64 offset of a root block: type_set_seq.h          hashtable
 *   TREE      u64 offset of a root block: members (type_row.h)    hashtable
 *   TREE_INTS the same, all of them integers                      intset
 *
 * A set shows intset until it gets a member that is none, or more of them than
 * set-max-intset-entries; then it is a hashtable for good. Integers that outgrow the entry below
 * that limit become members. Clients do not see whether a hashtable is RUN, SEQ or TREE. A set that
 * outgrows its entry becomes SEQ, or TREE if its members are long or the region's format is older
 * than 14. It keeps that encoding.
 *
 * Locks: the shard's; INTS and RUN may be read on a private copy of the entry as well. Changing
 * calls run inside a transaction. Fails: -1 with tx->want; the caller aborts. A set without members
 * is the caller's to delete.
 */
#ifndef KVSTASH_TYPES_TYPE_SET_H
#define KVSTASH_TYPES_TYPE_SET_H

#include "lib/base/rand.h"
#include "runtime/value/type_row.h"

enum type_set_encoding {
    TYPE_SET_INTS = 1,
    TYPE_SET_RUN = 2,
    TYPE_SET_TREE = 3,
    TYPE_SET_TREE_INTS = 4,
    TYPE_SET_SEQ = 5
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
/* 1 added, 0 it was there. */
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
 * the set does not change. */
void type_set_random(const struct type_at *v, struct rand *r, struct string_view *member);

#endif
