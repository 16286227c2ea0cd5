/* type_set_timed.c - sets whose members may expire (see type_set.h). They lie as hashes with empty
 * values do, so this file only converts sets and hands over to type_hash_timed.h.
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T, undone. Fails: tx->want.
 */
#include "runtime/value/type_entry.h"
#include "runtime/value/type_value.h"
#include "types/set/type_set.h"

#define PACK_MEMBER_MAX_BYTES 64

_Static_assert((int)TYPE_SET_TREE == (int)TYPE_HASH_TREE, "a hash's code converts such a set");

int64_t
type_set_expiry(const struct type_at *v, const char *bytes, size_t n)
{
    if (type_set_is_timed(v))
        return type_hash_expiry(v, bytes, n);
    return type_set_has(v, bytes, n) ? TYPE_MEMBERS_NO_EXPIRY : TYPE_MEMBERS_ABSENT;
}

int
type_set_add_until(struct type_at *v, const char *bytes, size_t n, int64_t expiry_ms)
{
    if (!type_set_is_timed(v)) {
        xassert(expiry_ms < 0);
        return type_set_add(v, bytes, n);
    }
    /* The limits of an intset no longer matter. These are Redis's defaults for a listpack. */
    v->limits = (struct type_limits){.entries = TYPE_SET_RUN_MAX, .value = PACK_MEMBER_MAX_BYTES};
    v->expect = 0;
    return type_hash_timed_set(v, bytes, n, "", 0, expiry_ms);
}

bool
type_set_become_timed(struct type_at *v)
{
    if (type_set_is_timed(v))
        return true;
    xassert(!v->entry || shm_entry_encoding(v->entry) == TYPE_SET_TREE ||
        shm_entry_encoding(v->entry) == TYPE_SET_TREE_INTS);
    if (v->entry && !type_entry_set_shape(v->tx, v->entry, TYPE_SET_TREE, shm_entry_vlen(v->entry)))
        return false;
    return type_hash_become_timed(v);
}

struct timed_copy {
    struct type_at *to;
    struct buf whole;
};

static bool
copy_member(void *arg, const struct string_view *member)
{
    struct timed_copy *copy = arg;
    const char *bytes = member->len ? type_string_whole(member, &copy->whole) : "";
    if (!bytes) {
        copy->to->tx->want = SHM_WANT_HEAP;
        return false;
    }
    shm_region_rest(copy->to->region);
    if (type_set_is_timed(copy->to))
        return type_set_add_until(copy->to, bytes, member->len, TYPE_MEMBERS_NO_EXPIRY) >= 0;
    return type_members_build_set(copy->to, bytes, member->len, "", 0) >= 0;
}

bool
type_set_copy_timed(struct type_at *to, const struct type_at *from)
{
    const uint64_t count = type_set_length(from);
    struct timed_copy copy = {.to = to};
    xassert(!to->entry && !type_set_is_timed(from));
    const bool begun = count > TYPE_SET_RUN_MAX ? type_members_build_begin(to, TYPE_SET_TREE, count)
                                                : type_set_become_timed(to);
    const bool ok = begun && type_set_each(from, copy_member, &copy) && type_set_become_timed(to);
    buf_destroy(&copy.whole);
    /* A cache must not evict for a copy that can never fit beside the set. */
    if (!ok && to->tx->want == SHM_WANT_LIMIT)
        to->tx->needed_bytes = 2 * type_value_memory(from->region, from->entry, 0) +
            count * TYPE_SET_TIMED_EXTRA;
    return ok;
}
