/* type_hash_timed.c - hashes whose fields may expire (see type_hash_timed.h).
 *
 * Process: workers, loaders, housekeeper. Locks: the shard's, needed. Crash: class T, undone.
 * Fails: lack of memory is returned. A failed change leaves the handle unusable, because its
 * transaction is aborted.
 */
#include "runtime/value/type_hash_timed.h"

#include "runtime/value/type_entry.h"
#include "runtime/value/type_hash_parts.h"
#include "runtime/value/type_root.h"

#define EXPIRY_BYTES sizeof(int64_t)

_Static_assert(offsetof(struct hash_timed_sh, due) == SHM_ENTRY_DUE_AT, "as for every key");
_Static_assert(TYPE_HASH_TIMED_HEAD == SHM_ENTRY_DUE_AT + EXPIRY_BYTES, "pairs begin behind it");
_Static_assert(
    TYPE_HASH_TIMED_HEAD + TYPE_HASH_TIMED_MAX + SHM_KEY_INLINE_MAX + 64 <= SHM_BLOCK_MAX,
    "a pack fits any entry");

static char *
value_bytes_at(const struct type_at *h, size_t offset)
{
    return shm_entry_value(h->entry) + offset;
}

/* Records a field's expiry for later sweeps. */
static bool
note_expiry(struct type_at *h, int64_t expiry_ms)
{
    int64_t since;
    if (expiry_ms < 0)
        return true;
    if (type_hash_is_tree(h->entry)) {
        char *at = value_bytes_at(h, offsetof(struct hash_timed_sh, since));
        memcpy(&since, at, sizeof since);
        if (expiry_ms < since && !shm_tx_write(h->tx, at, &expiry_ms, sizeof expiry_ms))
            return false;
    }
    return expiry_ms >= shm_entry_due(h->entry) || h->due(h, expiry_ms);
}

bool
type_hash_timed_lost(struct type_at *h, int64_t expiry_ms)
{
    int64_t first = SHM_ENTRY_NEVER;
    struct type_hash_walk w;
    struct type_pair pair;
    if (expiry_ms < 0 || expiry_ms > shm_entry_due(h->entry))
        return true;
    type_hash_walk_begin(&w, h->region, h->entry);
    while (type_hash_walk_next(&w, &pair)) {
        int64_t next_ms = type_hash_timed_open(&pair);
        if (next_ms >= 0 && next_ms < first)
            first = next_ms;
    }
    return h->due(h, first);
}

/* ---- conversion to a timed encoding ---------------------------------------------------------- */

/* Returns TIMED_SMALL if Redis would keep `count` fields, none longer than `longest`, in a
 * listpack. */
static unsigned
tree_encoding(const struct type_at *h, uint64_t count, size_t longest)
{
    bool small = (int64_t)count <= h->limits.entries && (int64_t)longest <= h->limits.value;
    return small ? TYPE_HASH_TIMED_SMALL : TYPE_HASH_TIMED_TREE;
}

/* Puts a tree's root into a new entry of the hash. */
static bool
put_root(struct type_at *h, unsigned encoding, uint64_t root)
{
    struct hash_timed_sh t = {.root = root, .since = SHM_ENTRY_NEVER};
    if (!root || !h->grow(h, encoding, sizeof t))
        return false;
    t.due = shm_entry_due(h->entry);                 /* grow has taken it over */
    memcpy(shm_entry_value(h->entry), &t, sizeof t); /* a fresh block */
    return true;
}

/* A pack's next pair, with its expiry. */
static bool
next_pair(struct type_hash_walk *w, bool timed, struct type_pair *pair, int64_t *expiry_ms)
{
    *expiry_ms = TYPE_MEMBERS_NO_EXPIRY;
    if (!type_hash_walk_next(w, pair))
        return false;
    if (timed)
        *expiry_ms = type_hash_timed_open(pair);
    return true;
}

/* Makes a pack, a chain or a missing entry a timed tree. */
static bool
become_tree(struct type_at *h, unsigned encoding)
{
    const struct shm_entry_sh *old = h->entry;
    struct type_hash_walk w;
    struct type_pair pair;
    int64_t expiry_ms;
    struct type_pair_buffer buffer;
    if (h->type == SHM_TYPE_SET) /* which has no TIMED_SMALL */
        encoding = TYPE_HASH_TIMED_TREE;
    if (!put_root(h, encoding, type_root_new(h->tx, h->shard, 0)))
        return false;
    if (!old)
        return true;
    type_hash_walk_begin(&w, h->region, old);
    while (next_pair(&w, type_hash_is_timed(old), &pair, &expiry_ms)) {
        type_pack_decode(&pair, &buffer);
        if (type_members_set_until(h, pair.field, pair.flen, pair.value, pair.vlen, expiry_ms) < 0)
            return false;
    }
    if (shm_entry_encoding(old) == TYPE_HASH_CHAIN)
        type_hash_chain_free(h->tx, old);
    return true;
}

/* Appends a pair to `raw` in the form of a TIMED_PACK. False: it does not fit. */
static bool
append_timed_pair(
    uint8_t raw[TYPE_HASH_TIMED_MAX], size_t *used, const struct type_pair *pair, int64_t expiry_ms)
{
    char value[TYPE_HASH_TIMED_MAX];
    int64_t written = expiry_ms < 0 ? 0 : expiry_ms;
    if (pair->vlen > sizeof value - EXPIRY_BYTES ||
        type_pack_size(pair->flen, pair->vlen + EXPIRY_BYTES) > TYPE_HASH_TIMED_MAX - *used)
        return false;
    memcpy(value, &written, EXPIRY_BYTES);
    memcpy(value + EXPIRY_BYTES, pair->value, pair->vlen);
    struct type_pair with = {.field = pair->field,
        .flen = pair->flen,
        .value = value,
        .vlen = pair->vlen + EXPIRY_BYTES};
    *used += type_pack_write(raw + *used, &with);
    return true;
}

/* Gives a pack's or chain's fields room for expiries. */
static bool
become_timed_pack(struct type_at *h)
{
    const struct shm_entry_sh *old = h->entry;
    uint8_t raw[TYPE_HASH_TIMED_MAX];
    uint32_t head[2] = {old ? (uint32_t)type_hash_pack_length(old) : 0, 0};
    size_t used = 0;
    struct type_hash_walk w;
    struct type_pair pair;
    struct type_pair_buffer buffer;
    bool fits = true;
    if (old)
        type_hash_walk_begin(&w, h->region, old);
    while (old && fits && type_hash_walk_next(&w, &pair)) {
        type_pack_decode(&pair, &buffer);
        fits = append_timed_pair(raw, &used, &pair, TYPE_MEMBERS_NO_EXPIRY);
    }
    if (!fits)
        return become_tree(h, TYPE_HASH_TIMED_SMALL);
    const unsigned encoding = h->type == SHM_TYPE_SET ? TYPE_HASH_TIMED_SET_PACK
                                                      : TYPE_HASH_TIMED_PACK;
    size_t room = used + (h->expect < TYPE_HASH_TIMED_MAX - used ? h->expect : 0);
    if (!h->grow(h, encoding, TYPE_HASH_TIMED_HEAD + room))
        return false;
    memcpy(shm_entry_value(h->entry), head, sizeof head); /* a fresh block */
    memcpy(value_bytes_at(h, TYPE_HASH_TIMED_HEAD), raw, used);
    if (!type_entry_set_shape(h->tx, h->entry, encoding, TYPE_HASH_TIMED_HEAD + used))
        return false;
    if (old && shm_entry_encoding(old) == TYPE_HASH_CHAIN)
        type_hash_chain_free(h->tx, old);
    return true;
}

bool
type_hash_become_timed(struct type_at *h)
{
    uint64_t root;
    if (h->entry && type_hash_is_timed(h->entry))
        return true;
    if (!h->entry || !type_hash_is_tree(h->entry))
        return become_timed_pack(h);
    memcpy(&root, shm_entry_value(h->entry), sizeof root);
    return put_root(h, TYPE_HASH_TIMED_TREE, root);
}

/* ---- set, get -------------------------------------------------------------------------------- */

static enum type_hash_set
set_in_tree(struct type_at *h, const struct type_pair *pair, int64_t expiry_ms)
{
    int done = type_members_set_until(
        h, pair->field, pair->flen, pair->value, pair->vlen, expiry_ms);
    size_t longest = pair->flen > pair->vlen ? pair->flen : pair->vlen;
    if (done < 0)
        return TYPE_HASH_FAILED;
    if (shm_entry_encoding(h->entry) == TYPE_HASH_TIMED_SMALL &&
        tree_encoding(h, type_members_length(h), longest) == TYPE_HASH_TIMED_TREE &&
        !type_entry_set_shape(h->tx, h->entry, TYPE_HASH_TIMED_TREE, sizeof(struct hash_timed_sh)))
        return TYPE_HASH_FAILED;
    return note_expiry(h, expiry_ms) ? (enum type_hash_set)done : TYPE_HASH_FAILED;
}

enum type_hash_set
type_hash_timed_set(struct type_at *h, const char *field, size_t flen, const char *value,
    size_t vlen, int64_t expiry_ms)
{
    struct type_pair pair = {.field = field, .flen = flen, .value = value, .vlen = vlen}, raw_pair;
    struct type_hash_spot s = {0};
    uint8_t raw[TYPE_HASH_TIMED_MAX];
    size_t size = 0, longest = flen > vlen ? flen : vlen;
    if (type_hash_is_tree(h->entry))
        return set_in_tree(h, &pair, expiry_ms);
    bool found = type_hash_pack_find(h, field, flen, &s);
    uint64_t count = type_hash_pack_length(h->entry) + !found;
    struct type_pair old = s.pair;
    int64_t before_ms = found ? type_hash_timed_open(&old) : TYPE_MEMBERS_NO_EXPIRY;
    if (expiry_ms == TYPE_MEMBERS_KEEP_EXPIRY)
        expiry_ms = before_ms;
    unsigned tree = tree_encoding(h, count, longest);
    if (tree == TYPE_HASH_TIMED_TREE || !append_timed_pair(raw, &size, &pair, expiry_ms) ||
        s.used - s.pair.size + size > TYPE_HASH_TIMED_MAX)
        return become_tree(h, tree) ? set_in_tree(h, &pair, expiry_ms) : TYPE_HASH_FAILED;
    type_pack_read(raw, false, &raw_pair);
    if (!type_hash_pack_put(h, &s, &raw_pair) || !note_expiry(h, expiry_ms) ||
        (expiry_ms != before_ms && !type_hash_timed_lost(h, before_ms)))
        return TYPE_HASH_FAILED;
    return found ? TYPE_HASH_UPDATED : TYPE_HASH_CREATED;
}

enum type_hash_set
type_hash_set_until(struct type_at *h, const char *field, size_t flen, const char *value,
    size_t vlen, int64_t expiry_ms)
{
    if (expiry_ms < 0 && !(h->entry && type_hash_is_timed(h->entry)))
        return type_hash_set(h, field, flen, value, vlen);
    if (!h->entry) /* its first block is to fit the field */
        h->expect += type_pack_size(flen, vlen + EXPIRY_BYTES);
    return type_hash_become_timed(h) ? type_hash_timed_set(h, field, flen, value, vlen, expiry_ms)
                                     : TYPE_HASH_FAILED;
}

int64_t
type_hash_expiry(const struct type_at *h, const char *field, size_t flen)
{
    struct type_hash_spot s;
    if (!h->entry)
        return TYPE_MEMBERS_ABSENT;
    if (type_hash_is_tree(h->entry))
        return type_members_expiry(h, field, flen);
    if (!type_hash_pack_find(h, field, flen, &s))
        return TYPE_MEMBERS_ABSENT;
    if (!type_hash_is_timed(h->entry))
        return TYPE_MEMBERS_NO_EXPIRY;
    int64_t expiry_ms = type_hash_timed_open(&s.pair);
    return expiry_ms >= 0 && expiry_ms < h->now_ms ? TYPE_MEMBERS_ABSENT : expiry_ms;
}

bool
type_hash_expire(struct type_at *h, const char *field, size_t flen, int64_t expiry_ms)
{
    struct type_hash_spot s;
    int64_t written = expiry_ms < 0 ? 0 : expiry_ms;
    if (expiry_ms < 0 && !type_hash_is_timed(h->entry))
        return true;
    if (!type_hash_become_timed(h))
        return false;
    if (type_hash_is_tree(h->entry))
        return type_members_expire(h, field, flen, expiry_ms) && note_expiry(h, expiry_ms);
    xassert(type_hash_pack_find(h, field, flen, &s));
    struct type_pair old = s.pair;
    int64_t before_ms = type_hash_timed_open(&old);
    return shm_tx_write(h->tx, (char *)(uintptr_t)s.pair.value, &written, sizeof written) &&
        note_expiry(h, expiry_ms) && type_hash_timed_lost(h, before_ms);
}

static bool
count_shown(void *arg, const struct string_view *field, const struct string_view *value)
{
    uint64_t *n = arg;
    (void)field;
    (void)value;
    ++*n;
    return true;
}

uint64_t
type_hash_shown(const struct type_at *h)
{
    uint64_t n = 0;
    if (!type_hash_hides(h))
        return type_hash_length(h);
    type_hash_each(h, count_shown, &n);
    return n;
}

/* ---- the row --------------------------------------------------------------------------------- */

struct giver {
    struct type_sink *to;
    const struct shm_region *region;
    bool stopped;
};

static bool
give_field(struct type_sink *to, const struct string_view *field, const struct string_view *value,
    int64_t expiry_ms)
{
    struct rdb_piece p = {.kind = RDB_PIECE_FIELD, .expires_ms = expiry_ms};
    return type_sink_string(to, 0, &p.name, field) && type_sink_string(to, 1, &p.value, value) &&
        to->piece(to->arg, &p);
}

static void
give_member(void *arg, uint64_t position, struct shm_place *place)
{
    struct giver *g = arg;
    struct string_view field, value;
    (void)position;
    if (g->stopped)
        return;
    type_string_view_key(&field, g->region, place->entry);
    type_string_view(&value, g->region, place->entry);
    g->stopped = !give_field(g->to, &field, &value, shm_entry_expiry(place->entry));
}

static bool
give_tree(const struct type_at *v, struct type_sink *to)
{
    struct shm_tree t = shm_tree_of_fields(
        v->region, v->shard, &type_root(v->region, v->entry)->members);
    struct giver g = {.to = to, .region = v->region};
    uint64_t cursor = 0;
    while (!g.stopped && shm_table_scan(&t, &cursor, give_member, &g))
        ;
    return !g.stopped;
}

/* It outputs expired fields too; the server that gets them removes them. */
bool
type_hash_timed_give(const struct type_at *v, struct type_sink *to)
{
    struct type_hash_walk w;
    struct type_pair pair;
    int64_t expiry_ms;
    if (type_hash_is_tree(v->entry))
        return give_tree(v, to);
    type_hash_walk_begin(&w, v->region, v->entry);
    while (next_pair(&w, true, &pair, &expiry_ms)) {
        struct string_view field, value;
        type_string_view_bytes(&field, pair.field, pair.flen);
        type_string_view_bytes(&value, pair.value, pair.vlen);
        if (!give_field(to, &field, &value, expiry_ms))
            return false;
    }
    return true;
}

const char *
type_hash_timed_check(const struct shm_entry_sh *e)
{
    size_t least = type_hash_is_tree(e) ? sizeof(struct hash_timed_sh) : TYPE_HASH_TIMED_HEAD;
    if (type_hash_is_timed(e) != ((e->flags & SHM_ENTRY_MEMBER_TTL) != 0))
        return "a hash's encoding and its field expiry flag disagree";
    return type_hash_is_timed(e) && shm_entry_vlen(e) < least ? "a hash's value part is too short"
                                                              : NULL;
}
