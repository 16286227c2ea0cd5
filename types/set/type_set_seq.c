/* type_set_seq.c - large sets in packed leaves (see type_set_seq.h).
 *
 * A leaf without room is rebuilt in a block that fits, or split if it has nearly all the members
 * that it may. One that has lost half of its members is rebuilt too, together with a neighbour if
 * both are small.
 *
 * Process: all that touch values. Locks: the shard's. Crash: class T. Fails: tx->want.
 */
#include "types/set/type_set_seq.h"

#include "runtime/value/type_leaf.h"
#include "runtime/value/type_root.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/alloc/shm_headroom.h"
#include "types/set/type_set_leaf.h"

#define KEY_SHIFT TYPE_SET_KEY_SHIFT
#define SPLIT_FROM 58u      /* members; a rebuilt leaf would soon be full again */
#define MERGED_MAX 44u      /* members of two leaves that become one */
#define SAMPLE_EVERY 4u     /* see choose_pivot */
#define REST_EVERY 4u       /* members that a walk passes before others may get its locks */
#define PREFETCH_BYTES 896u /* a usual leaf of short members */
#define CACHE_LINE 64u

static struct shm_seq
set_sequence(const struct type_at *v)
{
    struct type_root_sh *root = type_root(v->region, v->entry);
    return (struct shm_seq){.region = v->region,
        .tx = v->tx,
        .shard = v->shard,
        .sh = type_root_sequences(root),
        .words = 1};
}

static struct set_leaf_sh *
leaf_of(const struct shm_path *p)
{
    return (void *)p->leaf;
}

static struct set_selection
select_all(const struct shm_leaf_sh *leaf)
{
    const struct set_leaf_sh *f = (const void *)leaf;
    return (struct set_selection){f, type_set_leaf_members(f)};
}

static unsigned
first_slot(uint64_t slots)
{
    return (unsigned)__builtin_ctzll(slots);
}

static uint64_t
key_at(const struct shm_seq *s, const struct set_leaf_sh *f, unsigned slot)
{
    return type_set_leaf_hash(s->region, f, slot) >> KEY_SHIFT;
}

/* The lowest key that belongs into the path's leaf. */
static uint64_t
lower_bound(const struct shm_seq *s, const struct shm_path *p)
{
    for (unsigned level = shm_seq_levels(s->sh); level-- > 0;)
        if (p->at[level] > 0)
            return *shm_seq_key(p->node[level], p->at[level]);
    return 0;
}

/* A member, and where it is or belongs. */
struct lookup {
    struct shm_seq seq;
    struct set_member member;
    struct shm_path path; /* its leaf is NULL in an empty set */
};

/* Returns the member's slot, or -1. */
static int
look_up_member(struct lookup *l, const struct type_at *v, const char *bytes, size_t n)
{
    l->seq = set_sequence(v);
    l->member = (struct set_member){bytes, n, shm_table_field_position(v->region, bytes, n)};
    if (!shm_seq_find_word(&l->seq, l->member.hash >> KEY_SHIFT, &l->path))
        return -1;
    /* Otherwise the tag, the offset and the bytes would miss the cache one after the other. */
    for (size_t at = 0; at < PREFETCH_BYTES; at += CACHE_LINE)
        __builtin_prefetch((const char *)l->path.leaf + at);
    return type_set_leaf_find(v->region, leaf_of(&l->path), &l->member);
}

/* ---- changing ---- */

bool
type_set_seq_begin(struct type_at *v)
{
    const shm_off root = type_root_new(v->tx, v->shard, 1);
    if (!root || !v->grow(v, TYPE_SET_SEQ, sizeof root))
        return false;
    memcpy(shm_entry_value(v->entry), &root, sizeof root); /* a fresh block: no notes */
    return true;
}

/* A set that one transaction builds outgrows several times its size in leaves, so their blocks
 * must be reused before the commit. */
static bool
replace_leaves(struct lookup *l, unsigned gone, const struct shm_seq_new *leaves, unsigned n)
{
    const size_t freed = l->seq.tx->nfreed;
    return shm_seq_splice(&l->seq, &l->path, gone, leaves, n) &&
        shm_alloc_reuse_fresh(l->seq.tx, freed);
}

/* A key near the middle, and above the lowest. It is the mean of only a sample, because exact halves
 * would all grow in step, and leave the spans of each block size half empty in turn. */
static uint64_t
choose_pivot(const uint64_t *keys, unsigned n)
{
    uint64_t lowest = UINT64_MAX, sum = 0, samples = 0;
    xassert(n > 0);
    for (unsigned i = 0; i < n; i++)
        lowest = keys[i] < lowest ? keys[i] : lowest;
    for (unsigned i = 0; i < n; i += SAMPLE_EVERY, samples++)
        sum += keys[i];
    return sum / samples > lowest ? sum / samples : lowest + 1;
}

/* Splits the lookup's leaf, and moves its path to the half into which the member belongs. */
static bool
split_set_leaf(struct lookup *l)
{
    const struct shm_seq *s = &l->seq;
    struct set_selection low = select_all(l->path.leaf), high = {low.leaf, 0};
    uint64_t keys[TYPE_SET_LEAF_SLOTS] = {0};
    unsigned n = 0;
    for (uint64_t left = low.slots; left; left &= left - 1)
        keys[n++] = key_at(s, low.leaf, first_slot(left));
    const uint64_t bound = lower_bound(s, &l->path), pivot = choose_pivot(keys, n);
    for (uint64_t left = low.slots, i = 0; left; left &= left - 1, i++)
        high.slots |= (uint64_t)(keys[i] >= pivot) << first_slot(left);
    low.slots &= ~high.slots;
    if (high.slots == 0) { /* all have the same key, which chance does not bring about */
        s->tx->want = SHM_WANT_LIMIT;
        s->tx->too_long = true;
        return false;
    }
    struct set_leaf_sh *first = type_set_leaf_build(s, &low, 1, NULL);
    struct set_leaf_sh *second = first ? type_set_leaf_build(s, &high, 1, NULL) : NULL;
    if (!second)
        return false;
    const struct shm_seq_new halves[] = {{&first->head, &bound}, {&second->head, &pivot}};
    return replace_leaves(l, 1, halves, 2) &&
        shm_seq_find_word(s, l->member.hash >> KEY_SHIFT, &l->path);
}

/* Replaces the lookup's leaf, if there is one, with a new leaf that also has the member. */
static bool
add_to_new_leaf(struct lookup *l)
{
    const unsigned gone = l->path.leaf != NULL;
    const struct set_selection old = gone ? select_all(l->path.leaf) : (struct set_selection){0};
    const uint64_t bound = lower_bound(&l->seq, &l->path);
    struct set_leaf_sh *f = type_set_leaf_build(&l->seq, &old, gone, &l->member);
    return f && type_set_leaf_add(&l->seq, f, &l->member) &&
        replace_leaves(l, gone, &(struct shm_seq_new){&f->head, &bound}, 1);
}

static bool
add_absent_member(struct lookup *l)
{
    struct shm_path *p = &l->path;
    if (!p->leaf)
        return add_to_new_leaf(l);
    while (!type_set_leaf_has_room(leaf_of(p), &l->member)) { /* each split lowers the count */
        if (p->leaf->count < SPLIT_FROM)
            return add_to_new_leaf(l);
        if (!split_set_leaf(l))
            return false;
    }
    return shm_seq_own(&l->seq, p) && type_set_leaf_add(&l->seq, leaf_of(p), &l->member) &&
        shm_seq_recount(&l->seq, p);
}

int
type_set_seq_add(struct type_at *v, const char *bytes, size_t n)
{
    struct lookup l;
    if (look_up_member(&l, v, bytes, n) >= 0)
        return 0;
    return add_absent_member(&l) ? 1 : -1;
}

static bool
shrink_set_leaf(struct lookup *l)
{
    struct shm_path pair = l->path;
    const struct shm_leaf_sh *right = shm_seq_pair(&l->seq, &pair);
    struct set_selection old[2] = {0};
    unsigned gone = 1;
    if (right && (unsigned)pair.leaf->count + right->count <= MERGED_MAX) {
        l->path = pair;
        old[gone++] = select_all(right);
    }
    old[0] = select_all(l->path.leaf);
    const uint64_t bound = lower_bound(&l->seq, &l->path);
    struct set_leaf_sh *f = type_set_leaf_build(&l->seq, old, gone, NULL);
    return f && replace_leaves(l, gone, &(struct shm_seq_new){&f->head, &bound}, 1);
}

/* A smaller leaf takes memory until the commit. In a full region, the journal of a long removal
 * needs that more. */
static bool
may_shrink(const struct shm_tx *tx)
{
    return shm_headroom_admits(
        tx->region, tx->undo_end > SHM_UNDO_FIXED ? SHM_RANK_CLIENT : SHM_RANK_BORROWER);
}

static bool
remove_found_member(struct lookup *l, unsigned slot)
{
    struct shm_path *p = &l->path;
    if (!shm_seq_own(&l->seq, p) || !type_set_leaf_remove(&l->seq, leaf_of(p), slot))
        return false;
    if (p->leaf->count == 0)
        return replace_leaves(l, 1, NULL, 0);
    if (!shm_seq_recount(&l->seq, p))
        return false;
    return 2 * p->leaf->count > leaf_of(p)->slots || !may_shrink(l->seq.tx) || shrink_set_leaf(l);
}

int
type_set_seq_remove(struct type_at *v, const char *bytes, size_t n)
{
    struct lookup l;
    const int slot = look_up_member(&l, v, bytes, n);
    if (slot < 0)
        return 0;
    return remove_found_member(&l, (unsigned)slot) ? 1 : -1;
}

bool
type_set_seq_toggle(const struct shm_seq *s, const struct set_member *m)
{
    struct lookup l = {.seq = *s, .member = *m};
    const bool has_leaf = shm_seq_find_word(s, m->hash >> KEY_SHIFT, &l.path);
    const int slot = has_leaf ? type_set_leaf_find(s->region, leaf_of(&l.path), m) : -1;
    return slot < 0 ? add_absent_member(&l) : remove_found_member(&l, (unsigned)slot);
}

/* ---- whole sets ---- */

size_t
type_set_seq_append(struct type_at *v, const struct set_member *members, size_t least, size_t most)
{
    const struct shm_seq s = set_sequence(v);
    const uint64_t bound = s.sh->count ? members[0].hash >> KEY_SHIFT : 0;
    struct set_leaf_sh *f = type_set_leaf_fill(&s, members, least, most);
    return f && shm_seq_append(&s, &f->head, &bound) ? f->head.count : 0;
}

bool
type_set_seq_has_long_members(const struct type_at *v)
{
    const struct shm_seq s = set_sequence(v);
    struct shm_path p;
    for (bool more = shm_seq_find_word(&s, 0, &p); more; more = shm_seq_next(&s, &p))
        if (p.leaf->refers)
            return true;
    return false;
}

/* The copy has no slots of removed members, and small neighbours become one leaf. */
bool
type_set_seq_copy(struct type_at *to, const struct type_at *from)
{
    struct set_selection some[TYPE_SET_LEAF_SLOTS];
    struct shm_path p;
    if (!type_set_seq_begin(to))
        return false;
    const struct shm_seq source = set_sequence(from), target = set_sequence(to);
    for (bool more = shm_seq_find_word(&source, 0, &p); more;) {
        const uint64_t bound = lower_bound(&source, &p);
        unsigned n = 0, members = 0;
        do {
            xassert(!p.leaf->refers && n < TYPE_SET_LEAF_SLOTS);
            members += p.leaf->count;
            some[n++] = select_all(p.leaf);
            more = shm_seq_next(&source, &p);
        } while (more && members + p.leaf->count <= TYPE_SET_LEAF_SLOTS);
        struct set_leaf_sh *f = type_set_leaf_build(&target, some, n, NULL);
        if (!f || !shm_seq_append(&target, &f->head, &bound))
            return false;
    }
    return true;
}

/* ---- reading ---- */

uint64_t
type_set_seq_length(const struct type_at *v)
{
    return set_sequence(v).sh->count;
}

bool
type_set_seq_has(const struct type_at *v, const char *bytes, size_t n)
{
    struct lookup l;
    return look_up_member(&l, v, bytes, n) >= 0;
}

/* Finds the leaf of the member with this index. Returns its slot and the later ones, as bits. */
static uint64_t
seek_member(const struct shm_seq *s, uint64_t index, struct shm_path *p)
{
    unsigned before = shm_seq_at(s, index, p);
    uint64_t slots = type_set_leaf_members(leaf_of(p));
    for (; before > 0; before--)
        slots &= slots - 1;
    return slots;
}

void
type_set_seq_at(const struct type_at *v, uint64_t index, struct string_view *member)
{
    const struct shm_seq s = set_sequence(v);
    struct shm_path p;
    const uint64_t slots = seek_member(&s, index, &p);
    type_set_leaf_view(member, v->region, leaf_of(&p), first_slot(slots));
}

/* False: fn has stopped it. */
static bool
visit_selected(const struct shm_region *r, struct set_selection some, type_set_fn *fn, void *arg)
{
    struct string_view view;
    for (unsigned n = 1; some.slots; some.slots &= some.slots - 1, n++) {
        type_set_leaf_view(&view, r, some.leaf, first_slot(some.slots));
        if (!fn(arg, &view))
            return false;
        if (n % REST_EVERY == 0)
            shm_region_rest(r);
    }
    return true;
}

bool
type_set_seq_each(const struct type_at *v, type_set_fn *fn, void *arg)
{
    const struct shm_seq s = set_sequence(v);
    struct shm_path p;
    for (bool more = shm_seq_find_word(&s, 0, &p); more; more = shm_seq_next(&s, &p))
        if (!visit_selected(v->region, select_all(p.leaf), fn, arg))
            return false;
    return true;
}

uint64_t
type_set_seq_scan(const struct type_at *v, uint64_t cursor, type_set_fn *fn, void *arg)
{
    const struct shm_seq s = set_sequence(v);
    struct shm_path p;
    if (!shm_seq_find_word(&s, cursor, &p))
        return 0;
    struct set_selection unseen = select_all(p.leaf);
    if (cursor > lower_bound(&s, &p)) /* leaves have merged since the last call */
        for (uint64_t left = unseen.slots; left; left &= left - 1)
            if (key_at(&s, unseen.leaf, first_slot(left)) < cursor)
                unseen.slots &= ~(1ull << first_slot(left));
    visit_selected(v->region, unseen, fn, arg);
    return shm_seq_next(&s, &p) ? lower_bound(&s, &p) : 0;
}

const char *
type_set_seq_check(const struct type_at *v)
{
    if (shm_entry_encoding(v->entry) != TYPE_SET_SEQ)
        return NULL;
    const struct shm_seq s = set_sequence(v);
    struct shm_path p;
    for (bool more = shm_seq_find_word(&s, 0, &p); more;) {
        if (p.leaf->kind != TYPE_LEAF_SET)
            return "a set has a leaf of another type";
        const struct set_selection all = select_all(p.leaf);
        const uint64_t from = lower_bound(&s, &p);
        more = shm_seq_next(&s, &p);
        const uint64_t to = more ? lower_bound(&s, &p) : UINT64_MAX;
        for (uint64_t left = all.slots; left; left &= left - 1) {
            const uint64_t key = key_at(&s, all.leaf, first_slot(left));
            if (key < from || key >= to)
                return "a member of a set is in the wrong leaf";
        }
    }
    return NULL;
}
