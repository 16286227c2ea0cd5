/* type_set_leaf.c - the leaves of large sets (see type_set_leaf.h).
 *
 * Process: all that touch values. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "types/set/type_set_leaf.h"

#include "runtime/value/type_leaf.h"
#include "shm/index/shm_blob.h"
#include "shm/shm_crash.h"

#define HEAD sizeof(struct set_leaf_sh)
#define SLOT_BYTES (sizeof(uint8_t) + sizeof(uint16_t))
#define BLOCK_MIN 256u

enum { TAG_REMOVED, TAG_LONG, TAG_SHORT_FIRST };

/* Stands in a leaf for the bytes of a long member; not aligned. */
struct long_member_sh {
    struct shm_blob_sh blob;
    uint64_t hash;  /* so that a split need not read the blob */
    uint64_t birth; /* the snapshot epoch in which the blob was made; earlier releases read it */
};

_Static_assert(HEAD + TYPE_SET_LEAF_SLOTS * (SLOT_BYTES + TYPE_SET_SHORT_MAX) <= SHM_BLOCK_MAX,
    "a full leaf fits a block");

/* ---- slots ---- */

static uint16_t *
ends_of(const struct set_leaf_sh *f)
{
    return (uint16_t *)(uintptr_t)(f->tag + f->capacity);
}

static size_t
offset_of(const struct set_leaf_sh *f, unsigned slot)
{
    return slot > 0 ? ends_of(f)[slot - 1] : 0;
}

static char *
slot_bytes(const struct set_leaf_sh *f, unsigned slot)
{
    return (char *)(ends_of(f) + f->capacity) + offset_of(f, slot);
}

static size_t
slot_size(const struct set_leaf_sh *f, unsigned slot)
{
    return ends_of(f)[slot] - offset_of(f, slot);
}

static struct long_member_sh
long_member_at(const struct set_leaf_sh *f, unsigned slot)
{
    struct long_member_sh stored;
    memcpy(&stored, slot_bytes(f, slot), sizeof stored);
    return stored;
}

static uint8_t
tag_for(size_t len, uint64_t hash)
{
    const uint8_t tag = (uint8_t)hash;
    if (len > TYPE_SET_SHORT_MAX)
        return TAG_LONG;
    return tag < TAG_SHORT_FIRST ? (uint8_t)(tag + TAG_SHORT_FIRST) : tag;
}

static size_t
stored_size(const struct set_member *m)
{
    return m->len > TYPE_SET_SHORT_MAX ? sizeof(struct long_member_sh) : m->len;
}

static uint64_t
taken_slots(const struct set_leaf_sh *f)
{
    return f->slots < TYPE_SET_LEAF_SLOTS ? (1ull << f->slots) - 1 : UINT64_MAX;
}

/* ---- reading ---- */

uint64_t
type_set_leaf_members(const struct set_leaf_sh *f)
{
    uint64_t members = 0;
    if (f->head.count == f->slots)
        return taken_slots(f);
    for (unsigned i = f->slots; i-- > 0;)
        members = 2 * members + (f->tag[i] != TAG_REMOVED);
    return members;
}

void
type_set_leaf_view(
    struct string_view *v, const struct shm_region *r, const struct set_leaf_sh *f, unsigned slot)
{
    const size_t size = slot_size(f, slot);
    if (f->tag[slot] == TAG_LONG) {
        const struct shm_blob_sh blob = long_member_at(f, slot).blob;
        *v = (struct string_view){.len = blob.len, .region = r, .blob = blob};
    } else {
        /* drawn.h tells members apart by address, which the empty one shares with the next. */
        type_string_view_bytes(v, size > 0 ? slot_bytes(f, slot) : "", size);
    }
}

uint64_t
type_set_leaf_hash(const struct shm_region *r, const struct set_leaf_sh *f, unsigned slot)
{
    if (f->tag[slot] == TAG_LONG)
        return long_member_at(f, slot).hash;
    return shm_table_field_position(r, slot_bytes(f, slot), slot_size(f, slot));
}

static bool
slot_holds(const struct shm_region *r, const struct set_leaf_sh *f, unsigned slot,
    const struct set_member *m)
{
    struct string_view view;
    if (f->tag[slot] != TAG_LONG)
        return slot_size(f, slot) == m->len && bytes_equal(slot_bytes(f, slot), m->bytes, m->len);
    if (long_member_at(f, slot).hash != m->hash)
        return false;
    type_set_leaf_view(&view, r, f, slot);
    return type_string_compare(&view, m->bytes, m->len) == 0;
}

int
type_set_leaf_find(
    const struct shm_region *r, const struct set_leaf_sh *f, const struct set_member *m)
{
    const uint8_t tag = tag_for(m->len, m->hash), *end = f->tag + f->slots;
    for (const uint8_t *p = f->tag; (p = memchr(p, tag, (size_t)(end - p))) != NULL; p++)
        if (slot_holds(r, f, (unsigned)(p - f->tag), m))
            return (int)(p - f->tag);
    return -1;
}

static bool
long_members_are_equal(const struct shm_region *r, struct long_member_sh a, struct long_member_sh b)
{
    const struct string_view one = {.len = a.blob.len, .region = r, .blob = a.blob},
                             other = {.len = b.blob.len, .region = r, .blob = b.blob};
    if (a.hash != b.hash || one.len != other.len)
        return false;
    for (size_t at = 0, n, m; at < one.len; at += n) {
        const char *p = type_string_piece(&one, at, &n), *q = type_string_piece(&other, at, &m);
        n = n < m ? n : m;
        if (memcmp(p, q, n) != 0)
            return false;
    }
    return true;
}

int
type_set_leaf_find_same(const struct shm_region *r, const struct set_leaf_sh *f,
    const struct set_leaf_sh *other, unsigned slot)
{
    if (other->tag[slot] != TAG_LONG) {
        const struct set_member m = {
            slot_bytes(other, slot), slot_size(other, slot), type_set_leaf_hash(r, other, slot)};
        return type_set_leaf_find(r, f, &m);
    }
    for (unsigned i = 0; i < f->slots; i++)
        if (f->tag[i] == TAG_LONG &&
            long_members_are_equal(r, long_member_at(f, i), long_member_at(other, slot)))
            return (int)i;
    return -1;
}

/* ---- changing ---- */

bool
type_set_leaf_has_room(const struct set_leaf_sh *f, const struct set_member *m)
{
    return f->slots < f->capacity && offset_of(f, f->slots) + stored_size(m) <= f->room;
}

/* Changes only the head and undefined bytes. */
static inline void
append_slot(struct set_leaf_sh *f, uint8_t tag, const void *bytes, size_t size)
{
    const unsigned slot = f->slots;
    const size_t end = offset_of(f, slot) + size;
    xassert(slot < f->capacity && end <= f->room);
    if (size > 0)
        memcpy(slot_bytes(f, slot), bytes, size);
    ends_of(f)[slot] = (uint16_t)end;
    f->tag[slot] = tag;
    f->slots++;
    f->head.count++;
    f->head.refers |= tag == TAG_LONG;
}

bool
type_set_leaf_add(const struct shm_seq *s, struct set_leaf_sh *f, const struct set_member *m)
{
    const uint8_t tag = tag_for(m->len, m->hash);
    if (!shm_tx_note(s->tx, f, HEAD))
        return false;
    if (tag == TAG_LONG) {
        struct long_member_sh stored = {
            .hash = m->hash, .birth = atomic_load(&s->region->header->snapshot_epoch)};
        if (!shm_blob_create(s->tx, s->shard, &stored.blob, m->bytes, m->len))
            return false;
        append_slot(f, tag, &stored, sizeof stored);
        f->head.birth = (uint32_t)stored.birth; /* for find_set_leaf in type_walk.c */
    } else {
        append_slot(f, tag, m->bytes, m->len);
    }
    SHM_POINT();
    return true;
}

bool
type_set_leaf_remove(const struct shm_seq *s, struct set_leaf_sh *f, unsigned slot)
{
    const uint8_t removed = TAG_REMOVED;
    xassert(slot < f->slots && f->tag[slot] != TAG_REMOVED);
    if (f->tag[slot] == TAG_LONG) {
        const struct long_member_sh stored = long_member_at(f, slot);
        if (!shm_blob_free(s->tx, s->shard, &stored.blob))
            return false;
    }
    return shm_tx_write(s->tx, &f->tag[slot], &removed, sizeof removed) &&
        shm_tx_set16(s->tx, &f->head.count, (uint16_t)(f->head.count - 1));
}

/* ---- building ---- */

/* Four sizes for each doubling leave about a twelfth unused. More sizes would need more copies,
 * and more partly filled spans. */
static size_t
block_size_for(size_t bytes)
{
    size_t step = BLOCK_MIN / 4;
    while (8 * step < bytes)
        step *= 2;
    const size_t size = bytes < BLOCK_MIN ? BLOCK_MIN : (bytes + step - 1) & ~(step - 1);
    return shm_class_size_for(size < SHM_BLOCK_MAX ? size : SHM_BLOCK_MAX);
}

/* What `count` members that have `bytes` together take behind a leaf's head. */
static size_t
space_for(size_t count, size_t bytes)
{
    return (count + count % 2) * SLOT_BYTES + bytes;
}

/* An empty leaf of `block` bytes for such members. The rest of the block is divided into slots and
 * bytes for more members of their average size. */
static struct set_leaf_sh *
allocate_leaf(const struct shm_seq *s, size_t count, size_t bytes, size_t block)
{
    const size_t slots = count + count % 2, need = space_for(count, bytes), space = block - HEAD;
    xassert(count >= 1 && count <= TYPE_SET_LEAF_SLOTS && need <= space);
    const size_t capacity = slots + (space - need) * count / need / 2 * 2;
    struct set_leaf_sh *f = (void *)shm_seq_leaf_new(s, block, TYPE_LEAF_SET);
    if (!f)
        return NULL;
    f->slots = 0;
    f->capacity = (uint8_t)(capacity < TYPE_SET_LEAF_SLOTS ? capacity : TYPE_SET_LEAF_SLOTS);
    f->room = (uint16_t)(space - f->capacity * SLOT_BYTES);
    xassert(f->room >= bytes);
    return f;
}

static size_t
selected_bytes(const struct set_selection *from)
{
    size_t bytes = offset_of(from->leaf, from->leaf->slots);
    for (uint64_t others = taken_slots(from->leaf) & ~from->slots; others; others &= others - 1)
        bytes -= slot_size(from->leaf, (unsigned)__builtin_ctzll(others));
    return bytes;
}

static void
append_selected(struct set_leaf_sh *to, const struct set_selection *from)
{
    const struct set_leaf_sh *f = from->leaf;
    if (to->slots == 0 && from->slots == taken_slots(f)) { /* a leaf that only grows */
        memcpy(to->tag, f->tag, f->slots);
        memcpy(ends_of(to), ends_of(f), f->slots * sizeof(uint16_t));
        memcpy(slot_bytes(to, 0), slot_bytes(f, 0), offset_of(f, f->slots));
        to->head.count = to->slots = f->slots;
        to->head.refers = f->head.refers;
        return;
    }
    for (uint64_t left = from->slots; left; left &= left - 1) {
        const unsigned slot = (unsigned)__builtin_ctzll(left);
        append_slot(to, f->tag[slot], slot_bytes(f, slot), slot_size(f, slot));
    }
}

struct set_leaf_sh *
type_set_leaf_build(const struct shm_seq *s, const struct set_selection *from, unsigned n,
    const struct set_member *next)
{
    size_t count = next != NULL, bytes = next ? stored_size(next) : 0;
    bool had_removals = false;
    for (unsigned i = 0; i < n; i++) {
        count += (size_t)__builtin_popcountll(from[i].slots);
        bytes += selected_bytes(&from[i]);
        had_removals |= from[i].leaf->head.count < from[i].leaf->slots;
    }
    /* Without slack, adding and removing in turn could rebuild the leaf each time. */
    const size_t need = space_for(count, bytes), slack = next && had_removals ? need / 8 : 0;
    struct set_leaf_sh *f = allocate_leaf(s, count, bytes, block_size_for(HEAD + need + slack));
    for (unsigned i = 0; f && i < n; i++)
        append_selected(f, &from[i]);
    return f;
}

struct set_leaf_sh *
type_set_leaf_fill(
    const struct shm_seq *s, const struct set_member *members, size_t least, size_t most)
{
    size_t n = 0, bytes = 0;
    xassert(least >= 1 && least <= most && most <= TYPE_SET_LEAF_SLOTS);
    while (n < least)
        bytes += members[n++].len;
    const size_t block = block_size_for(HEAD + space_for(n, bytes));
    while (n < most && HEAD + space_for(n + 1, bytes + members[n].len) <= block)
        bytes += members[n++].len;
    struct set_leaf_sh *f = allocate_leaf(s, n, bytes, block);
    for (const struct set_member *m = members; f && m < members + n; m++) {
        xassert(m->len <= TYPE_SET_SHORT_MAX);
        append_slot(f, tag_for(m->len, m->hash), m->bytes, m->len);
    }
    return f;
}

/* ---- for shm_seq.h ---- */

static bool
free_long_members(struct shm_tx *tx, unsigned shard, const struct shm_leaf_sh *leaf)
{
    const struct set_leaf_sh *f = (const void *)leaf;
    for (unsigned i = 0; i < f->slots; i++) {
        if (f->tag[i] != TAG_LONG)
            continue;
        const struct long_member_sh stored = long_member_at(f, i);
        if (!shm_blob_free(tx, shard, &stored.blob))
            return false;
    }
    return true;
}

static void
each_long_member(struct shm_leaf_sh *leaf, shm_leaf_blob_fn *fn, void *arg)
{
    const struct set_leaf_sh *f = (const void *)leaf;
    for (unsigned i = 0; i < f->slots; i++)
        if (f->tag[i] == TAG_LONG)
            fn(arg, slot_bytes(f, i) + offsetof(struct long_member_sh, blob));
}

static bool
check_slot(const struct shm_region *r, const struct set_leaf_sh *f, unsigned slot, shm_ref_fn *fn,
    void *arg)
{
    if (ends_of(f)[slot] < offset_of(f, slot) || ends_of(f)[slot] > f->room)
        return false;
    if (f->tag[slot] != TAG_LONG)
        return f->tag[slot] == TAG_REMOVED ||
            f->tag[slot] == tag_for(slot_size(f, slot), type_set_leaf_hash(r, f, slot));
    if (!f->head.refers || slot_size(f, slot) != sizeof(struct long_member_sh))
        return false;
    struct long_member_sh stored = long_member_at(f, slot);
    if (stored.blob.len <= TYPE_SET_SHORT_MAX || stored.blob.len > SHM_BLOB_MAX)
        return false;
    if (stored.blob.root)
        fn(arg, SHM_REF_BLOB, stored.blob.root, &stored.blob);
    return true;
}

static const char *
check_set_leaf(const struct shm_region *r, const struct shm_leaf_sh *leaf, size_t room,
    shm_ref_fn *fn, void *arg)
{
    const struct set_leaf_sh *f = (const void *)leaf;
    unsigned count = 0;
    if (f->slots > f->capacity || f->capacity > TYPE_SET_LEAF_SLOTS || f->capacity % 2 ||
        HEAD + f->capacity * SLOT_BYTES + f->room > room)
        return "a leaf of a set has invalid bounds";
    if (!fn)
        return NULL;
    for (unsigned i = 0; i < f->slots; i++) {
        if (!check_slot(r, f, i, fn, arg))
            return "a member of a set is damaged";
        count += f->tag[i] != TAG_REMOVED;
    }
    return count == leaf->count ? NULL : "a leaf of a set has a wrong member count";
}

void
type_set_init(void)
{
    static const struct shm_leaf_ops ops = {
        .free = free_long_members, .check = check_set_leaf, .blobs = each_long_member};
    shm_seq_set_leaf_ops(TYPE_LEAF_SET, &ops);
}
