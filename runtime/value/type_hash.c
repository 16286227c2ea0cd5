/* type_hash.c - hash values: which of the encodings a hash has, and when it passes from one to the next.
 *
 * Small hashes are packs in order, in the entry or in a chain of blocks (type_hash_pack.c); beyond the limits a hash is a tree
 * of field entries (type_members.h), and never goes back. Hashes whose fields may expire have encodings of their own
 * (type_hash_timed.h). Here each call finds the encoding and hands over.
 *
 * Process: workers, housekeeper. Locks: the shard's, needed. Crash: class T, undone. Fails: want of memory is returned; a
 * change that failed leaves the handle unusable, as its transaction is aborted.
 */
#include "runtime/value/type_hash.h"

#include "runtime/value/type_build.h"
#include "runtime/value/type_hash_parts.h"
#include "runtime/value/type_hash_timed.h"
#include "runtime/value/type_members.h"

static bool
is_tree(const struct shm_entry_sh *e)
{
    return type_hash_is_tree(e);
}

uint64_t
type_hash_length(const struct type_at *h)
{
    if (!h->entry)
        return 0;
    return is_tree(h->entry) ? type_members_length(h) : type_hash_pack_length(h->entry);
}

/* ---- get, set, delete ------------------------------------------------------------------------------------------------------ */

bool
type_hash_get(const struct type_at *h, const char *field, size_t flen, struct string_view *value)
{
    struct type_hash_spot s;
    if (!h->entry)
        return false;
    if (is_tree(h->entry))
        return type_members_get(h, field, flen, value);
    if (!type_hash_pack_find(h, field, flen, &s) || !type_hash_pack_shows(h, &s.pair))
        return false;
    type_pack_view(&s.pair, NULL, value);
    return true;
}

/* Does the hash have to be a tree to take this pair, whose longer string has `longest` bytes? */
static bool
needs_tree(const struct type_at *h, const struct type_pair *pair, size_t longest, bool created)
{
    return (int64_t)longest > h->limits.value || pair->size > TYPE_HASH_PAIR_MAX ||
           (int64_t)type_hash_length(h) + created > h->limits.entries;
}

/* Makes a pack, a chain or a missing entry a tree. The old entry and its blocks stay readable until the commit. */
static bool
tree_begin(struct type_at *h)
{
    const struct shm_entry_sh *old = h->entry;
    struct type_hash_walk w;
    struct type_pair pair;
    struct type_pair_buffer buffer;
    if (!type_members_begin(h, TYPE_HASH_TREE))
        return false;
    if (!old)
        return true;
    type_hash_walk_begin(&w, h->region, old);
    while (type_hash_walk_next(&w, &pair)) {
        type_pack_decode(&pair, &buffer);
        if (type_members_set(h, pair.field, pair.flen, pair.value, pair.vlen) < 0)
            return false;
    }
    if (shm_entry_encoding(old) == TYPE_HASH_CHAIN)
        type_hash_chain_free(h->tx, old);
    return true;
}

void
type_hash_expect(struct type_at *h, const char *field, size_t flen, const char *value, size_t vlen)
{
    struct type_pair pair = {.field = field, .value = value, .flen = flen, .vlen = vlen};
    struct type_pair_buffer buffer;
    type_pack_encode(&pair, type_hash_pack_has_integers(h), &buffer);
    h->expect += pair.size;
}

enum type_hash_set
type_hash_set(struct type_at *h, const char *field, size_t flen, const char *value, size_t vlen)
{
    struct type_pair pair = {.field = field, .value = value, .flen = flen, .vlen = vlen};
    struct type_pair_buffer buffer;
    struct type_hash_spot s = {0};
    if (h->entry && __builtin_expect(type_hash_is_timed(h->entry), 0))
        return type_hash_timed_set(h, field, flen, value, vlen, TYPE_MEMBERS_NO_EXPIRY);
    if (h->entry && is_tree(h->entry))
        return (enum type_hash_set)type_members_set(h, field, flen, value, vlen);
    type_pack_encode(&pair, type_hash_pack_has_integers(h), &buffer);
    h->expect -= pair.size < h->expect ? pair.size : h->expect;
    bool found = h->entry && type_hash_pack_find(h, field, flen, &s);
    if (needs_tree(h, &pair, flen > vlen ? flen : vlen, !found))
        return tree_begin(h) ? (enum type_hash_set)type_members_set(h, field, flen, value, vlen) : TYPE_HASH_FAILED;
    if (!type_hash_pack_put(h, &s, &pair))
        return TYPE_HASH_FAILED;
    return found ? TYPE_HASH_UPDATED : TYPE_HASH_CREATED;
}

int
type_hash_delete(struct type_at *h, const char *field, size_t flen)
{
    struct type_hash_spot s;
    if (!h->entry)
        return 0;
    if (is_tree(h->entry))
        return type_members_remove(h, field, flen);
    if (!type_hash_pack_find(h, field, flen, &s))
        return 0;
    struct type_pair old = s.pair;
    int64_t expiry_ms = type_hash_is_timed(h->entry) ? type_hash_timed_open(&old) : TYPE_MEMBERS_NO_EXPIRY;
    return type_hash_pack_remove(h, &s) && type_hash_timed_lost(h, expiry_ms) ? 1 : -1;
}

/* ---- walks ----------------------------------------------------------------------------------------------------------------- */

static bool
pack_each(const struct type_at *h, type_hash_fn *fn, void *arg)
{
    struct type_hash_walk w;
    struct type_pair pair;
    type_hash_walk_begin(&w, h->region, h->entry);
    while (type_hash_walk_next(&w, &pair)) {
        struct string_view field, value;
        if (!type_hash_pack_shows(h, &pair))
            continue;
        type_pack_view(&pair, &field, &value);
        if (!fn(arg, &field, &value))
            return false;
    }
    return true;
}

bool
type_hash_each(const struct type_at *h, type_hash_fn *fn, void *arg)
{
    if (!h->entry)
        return true;
    return is_tree(h->entry) ? type_members_each(h, fn, arg) : pack_each(h, fn, arg);
}

struct whole_scan {
    type_hash_fn *fn;
    void *arg;
};

/* A pack is scanned as a whole, whatever fn answers. */
static bool
whole_visit(void *arg, const struct string_view *field, const struct string_view *value)
{
    struct whole_scan *v = arg;
    v->fn(v->arg, field, value);
    return true;
}

uint64_t
type_hash_scan(const struct type_at *h, uint64_t cursor, type_hash_fn *fn, void *arg)
{
    struct whole_scan all = {.fn = fn, .arg = arg};
    if (h->entry && is_tree(h->entry))
        return type_members_scan(h, cursor, fn, arg);
    type_hash_each(h, whole_visit, &all);
    return 0;
}

bool
type_hash_random(const struct type_at *h, const uint64_t random[2], struct string_view *field, struct string_view *value)
{
    xassert(type_hash_length(h) > 0);
    if (is_tree(h->entry))
        return type_members_random(h, random, field, value);
    struct type_hash_walk w;
    struct type_pair pair;
    uint64_t skip = random[0] % type_hash_length(h);
    type_hash_walk_begin(&w, h->region, h->entry);
    do
        xassert(type_hash_walk_next(&w, &pair));
    while (skip-- > 0);
    bool shown = type_hash_pack_shows(h, &pair);
    type_pack_view(&pair, field, value);
    return shown;
}

/* ---- the row --------------------------------------------------------------------------------------------------------------- */

static bool
give_pair(void *arg, const struct string_view *field, const struct string_view *value)
{
    struct type_sink *to = arg;
    struct rdb_piece p = {.kind = RDB_PIECE_FIELD, .expires_ms = -1};
    return type_sink_string(to, 0, &p.name, field) && type_sink_string(to, 1, &p.value, value) && to->piece(to->arg, &p);
}

static bool
give(const struct type_at *v, struct type_sink *to)
{
    return type_hash_is_timed(v->entry) ? type_hash_timed_give(v, to) : type_hash_each(v, give_pair, to);
}

enum { PRESIZED }; /* in struct type_take's state */

static bool
take(struct type_take *t, const struct rdb_piece *p)
{
    const char *field = rdb_string_bytes(&p->name), *value = rdb_string_bytes(&p->value);
    if (!t->at.entry) {
        type_take_limits(t);
        const bool is_long = (int64_t)p->name.len > t->at.limits.value || (int64_t)p->value.len > t->at.limits.value;
        t->state[PRESIZED] = t->count > 0 && (t->at.limits.entries == 0 || is_long) && p->expires_ms < 0;
        if (t->state[PRESIZED] && !type_members_build_begin(&t->at, TYPE_HASH_TREE, t->count))
            return false;
    }
    if (t->state[PRESIZED] && p->expires_ms < 0 && !type_hash_is_timed(t->at.entry))
        return type_members_build_set(&t->at, field, p->name.len, value, p->value.len) == TYPE_HASH_CREATED;
    return type_hash_set_until(&t->at, field, p->name.len, value, p->value.len, p->expires_ms) == TYPE_HASH_CREATED;
}

const struct type_ops type_hash_ops = {
    .name = "hash",
    .has_members = true,
    .encoding = {[TYPE_HASH_PACK] = {"listpack", TYPE_BODY_INLINE}, [TYPE_HASH_CHAIN] = {"listpack", TYPE_BODY_CHAIN},
        [TYPE_HASH_TREE] = {"hashtable", TYPE_BODY_ROOT}, [TYPE_HASH_TIMED_PACK] = {"listpackex", TYPE_BODY_INLINE},
        [TYPE_HASH_TIMED_SMALL] = {"listpackex", TYPE_BODY_ROOT}, [TYPE_HASH_TIMED_TREE] = {"hashtable", TYPE_BODY_ROOT}},
    .length = type_hash_length,
    .give = give,
    .take = take,
    .check = type_hash_timed_check,
};
