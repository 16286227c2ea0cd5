/* type_members.h - stores the members of a large value, such as a hash's fields or a set's members,
 * in an index. Each is an entry of its own (SHM_TYPE_FIELD: the key is the name, the value a
 * string, empty for a set), in the order of their hashes.
 *
 * For values whose body is TYPE_BODY_ROOT and that consist of members alone. Locks: the shard's.
 * Changing calls run inside a transaction. Fails: -1 or false with tx->want; the caller aborts.
 */
#ifndef KVSTASH_TYPES_TYPE_MEMBERS_H
#define KVSTASH_TYPES_TYPE_MEMBERS_H

#include "runtime/value/type_row.h"

/* Replaces the key's value by one without members. The old one stays readable until the commit. */
bool type_members_begin(struct type_at *v, unsigned encoding);
uint64_t type_members_length(const struct type_at *v);
/* The value of a member; false if it is absent. */
bool type_members_get(
    const struct type_at *v, const char *name, size_t len, struct string_view *value);
/* Returns 1 if it has added the member, and 0 if it has replaced its value. With `value` NULL, a
 * new member gets none, and an existing one is unchanged. */
int type_members_set(
    struct type_at *v, const char *name, size_t len, const char *value, size_t vlen);
/* Returns 1 if it has removed the member, and 0 if that was absent. */
int type_members_remove(struct type_at *v, const char *name, size_t len);

/* ---- a new value (type_build.h) ---- */

/* As type_members_begin, for a key without a value, with an index for at least `count` members. */
bool type_members_build_begin(struct type_at *v, unsigned encoding, uint64_t count);
/* As type_members_set, in the command that began the value so. No member may expire yet. */
int type_members_build_set(
    struct type_at *v, const char *name, size_t len, const char *value, size_t vlen);

/* ---- members that expire: only where the encoding allows it (type_hash_timed.h) ---- */

#define TYPE_MEMBERS_NO_EXPIRY (-1)   /* the member does not expire */
#define TYPE_MEMBERS_KEEP_EXPIRY (-2) /* for set: keep the member's expiry */
#define TYPE_MEMBERS_ABSENT (-2)      /* from get: there is no such member */

/* As type_members_set, and the member expires at this time in ms. */
int type_members_set_until(struct type_at *v, const char *name, size_t len, const char *value,
    size_t vlen, int64_t expiry_ms);
/* When the member expires, in ms. */
int64_t type_members_expiry(const struct type_at *v, const char *name, size_t len);
/* Sets or removes the expiry of an existing member. */
bool type_members_expire(struct type_at *v, const char *name, size_t len, int64_t expiry_ms);
/* Has the member expired for the reader of this value? */
static inline bool
type_members_is_over(const struct type_at *v, const struct shm_entry_sh *member)
{
    return __builtin_expect(member->flags & SHM_ENTRY_EXPIRES, 0) &&
        shm_entry_expiry(member) < v->now_ms;
}

/* The callback of walks. It must not change the value, and returns false to stop. */
typedef bool type_members_fn(
    void *arg, const struct string_view *name, const struct string_view *value);
/* False if fn stopped it. */
bool type_members_each(const struct type_at *v, type_members_fn *fn, void *arg);
/* The same in no certain order. It is faster, because it hashes no names. */
bool type_members_each_unordered(const struct type_at *v, type_members_fn *fn, void *arg);
/* Visits some members from the cursor on, and ignores fn's result. Returns the next cursor, which
 * is below 2^53, or 0 at the end. */
uint64_t type_members_scan(
    const struct type_at *v, uint64_t cursor, type_members_fn *fn, void *arg);
/* A random member of a value that has one, each with the same chance. `random`: 128 bits of
 * randomness. False: the one that was drawn has expired. */
bool type_members_random(const struct type_at *v, const uint64_t random[2],
    struct string_view *name, struct string_view *value);

#endif
