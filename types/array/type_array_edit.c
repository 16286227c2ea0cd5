/* type_array_edit.c - changes an array (see type_array.h).
 *
 * Each change is an edit of one pack. It happens in place if the pack's form and room allow it.
 * Otherwise the pack's elements go into fresh blocks of about their size, each in its smallest
 * form. So a leaf that is half full wastes no memory.
 */
#include "lib/base/apart.h"
#include "runtime/value/type_leaf.h"
#include "runtime/value/type_root.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/alloc/shm_headroom.h"
#include "types/array/type_array_parts.h"

#define LEAF_HEAD (sizeof(struct shm_leaf_sh) + sizeof(struct array_pack_sh))
#define ENTRY_PACK_MAX 512u /* bytes; readers without a lock copy the whole entry */
#define SPARE_BYTES 64u     /* at most, in a leaf that has grown inside the array */
#define SPARE_PART 16u      /* of that leaf */
#define END_SPARE_PART 8u   /* of the array, in its last pack */
#define SHORT_PART 8u       /* a leaf below this part of both limits looks for a neighbour */
#define CHEAP_MOVE_BYTES 128u

_Static_assert(LEAF_HEAD + TYPE_ELEMENT_MAX <= SHM_BLOCK_MAX, "any element fits a leaf");

/* The pack that is to change, as type_array_find gives it. */
struct place {
    struct type_at *array;
    struct array_pack_sh *pack;
    struct shm_seq seq;
    struct shm_path path;
};

/* Where a rebuilt pack expects more elements. */
enum growth { GROWS_NOT, GROWS_INSIDE, GROWS_AT_END };

static void
find_place(struct place *p, struct type_at *v, uint64_t index)
{
    p->array = v;
    p->pack = type_array_find(v, index, &p->seq, &p->path);
}

/* The lowest index that belongs to a later pack; UINT64_MAX: there is none. */
static uint64_t
next_key(const struct place *p)
{
    for (unsigned level = p->seq.sh ? shm_seq_levels(p->seq.sh) : 0; level-- > 0;)
        if (p->path.at[level] + 1u < p->path.node[level]->n)
            return *shm_seq_key(p->path.node[level], p->path.at[level] + 1u);
    return UINT64_MAX;
}

static bool
has_blob(const struct array_item *items, unsigned n)
{
    for (unsigned i = 0; i < n; i++)
        if (items[i].kind == ARRAY_BLOB)
            return true;
    return false;
}

/* ---- fresh blocks ---- */

/* The room of a new pack, with spare bytes up to `limit`. */
static size_t
room_for(const struct place *p, const struct array_plan *plan, enum growth growth, size_t limit)
{
    size_t spare = 0;
    if (growth == GROWS_AT_END) {
        const uint64_t wanted = type_array_count(p->array) / END_SPARE_PART;
        const unsigned left = ARRAY_PACK_COUNT_MAX - plan->count;
        spare = plan->used * (wanted < left ? wanted : left) / plan->count;
    } else if (growth == GROWS_INSIDE) {
        spare = plan->used / SPARE_PART < SPARE_BYTES ? plan->used / SPARE_PART : SPARE_BYTES;
    }
    if (plan->used >= limit)
        return plan->used;
    return plan->used + spare < limit ? plan->used + spare : limit;
}

/* Gives the array a new entry with the same cursor. Returns the `size` bytes before that, or NULL. */
static void *
renew_entry(struct type_at *v, enum type_array_encoding encoding, size_t size)
{
    const uint64_t cursor = type_array_cursor(v);
    if (!v->grow(v, encoding, size + sizeof cursor))
        return NULL;
    memcpy(type_array_cursor_at(v->entry), &cursor, sizeof cursor);
    return shm_entry_value(v->entry);
}

/* Gives the array an empty tree. The old entry stays readable until the commit. */
static bool
begin_tree(struct place *p)
{
    const shm_off root = type_root_new(p->array->tx, p->array->shard, 1);
    void *value = root ? renew_entry(p->array, TYPE_ARRAY_TREE, sizeof root) : NULL;
    if (!value)
        return false;
    memcpy(value, &root, sizeof root);
    p->seq = type_array_seq(p->array);
    p->pack = NULL;
    return true;
}

static struct shm_leaf_sh *
new_leaf(const struct place *p, const struct array_plan *plan, const struct array_item *items,
    enum growth growth)
{
    const size_t room = room_for(p, plan, growth, ARRAY_PACK_BYTES_MAX);
    const size_t bytes = shm_class_size_for(LEAF_HEAD + room);
    struct shm_leaf_sh *leaf = shm_seq_leaf_new(&p->seq, bytes, TYPE_LEAF_ARRAY);
    if (!leaf)
        return NULL;
    leaf->count = (uint16_t)plan->count;
    leaf->refers = has_blob(items, plan->count);
    array_pack_write(type_array_leaf_pack(leaf), bytes - LEAF_HEAD, plan, items);
    return leaf;
}

/* The first leaf for these items. Inside the array two leaves get half each; otherwise indexes that
 * come in falling order would each split off a leaf of one element. */
static struct array_plan
plan_leaf(const struct array_item *items, unsigned n, enum growth growth)
{
    const struct array_plan full = array_pack_plan(items, n);
    const unsigned half = n / 2;
    const bool halves = growth != GROWS_AT_END && full.count < n && full.count > half &&
        array_pack_plan(items + half, n - half).count == n - half;
    return halves ? array_pack_plan(items, half) : full;
}

/* Puts the items into fresh leaves, in the place of `gone` ones. Three are enough for an edit: its
 * own items fit one, and so do the elements on each side of them. */
static bool
replace_leaves(
    struct place *p, unsigned gone, const struct array_item *items, unsigned n, enum growth growth)
{
    struct shm_seq_new leaves[SHM_SEQ_NEW_MAX];
    unsigned made = 0;
    while (n > 0) {
        const struct array_plan plan = plan_leaf(items, n, growth);
        struct shm_leaf_sh *leaf = new_leaf(p, &plan, items, plan.count < n ? GROWS_NOT : growth);
        if (!leaf)
            return false;
        xassert(made < SHM_SEQ_NEW_MAX);
        leaves[made++] = (struct shm_seq_new){leaf, &items->index};
        items += plan.count;
        n -= plan.count;
    }
    return shm_seq_splice(&p->seq, &p->path, gone, leaves, made);
}

static bool
replace_pack(struct place *p, const struct array_item *items, unsigned n, enum growth growth)
{
    if (p->seq.sh)
        return replace_leaves(p, p->pack != NULL, items, n, growth);
    const struct array_plan plan = array_pack_plan(items, n);
    if (plan.count < n || plan.used > ENTRY_PACK_MAX || has_blob(items, n))
        return begin_tree(p) && replace_leaves(p, 0, items, n, growth);
    const size_t room = room_for(p, &plan, growth, ENTRY_PACK_MAX);
    struct array_pack_sh *pack = renew_entry(p->array, TYPE_ARRAY_PACK, sizeof *pack + room);
    if (pack)
        array_pack_write(pack, room, &plan, items);
    return pack != NULL;
}

static APART bool
edit_anew(struct place *p, const struct array_edit *e)
{
    struct array_item all[2 * ARRAY_PACK_COUNT_MAX];
    struct shm_tx *tx = p->array->tx;
    const unsigned count = p->pack ? p->pack->count : 0;
    const size_t freed = tx->nfreed;
    const bool had_pack = p->pack != NULL;
    xassert(count <= ARRAY_PACK_COUNT_MAX && e->n <= ARRAY_PACK_COUNT_MAX);
    struct array_item *end = array_pack_items(p->pack, 0, e->from, all);
    for (unsigned i = 0; i < e->n; i++)
        *end++ = e->items[i];
    end = array_pack_items(p->pack, e->to, count, end);
    const bool appends = e->from == count && next_key(p) == UINT64_MAX;
    const enum growth growth = e->n == 0 ? GROWS_NOT : appends ? GROWS_AT_END : GROWS_INSIDE;
    /* One transaction may outgrow many blocks, so it reuses them. But the first pack may free the
     * key's former value, which the caller still reads. */
    return replace_pack(p, all, (unsigned)(end - all), growth) &&
        (!had_pack || shm_alloc_reuse_fresh(tx, freed));
}

/* ---- edits ---- */

/* A smaller block takes memory until the commit, so a full region does without it. */
static bool
may_tidy(const struct place *p)
{
    return shm_headroom_admits(p->array->region, SHM_RANK_CLIENT);
}

static bool
should_edit_in_place(const struct place *p, const struct array_edit *e)
{
    const struct shm_tx *tx = p->array->tx;
    struct array_edit_cost cost;
    if (!p->pack || !array_pack_allows(p->pack, e, &cost))
        return false;
    /* Fresh spans need no notes, so the journal does not grow by a leaf for each element. */
    if (cost.moved > CHEAP_MOVE_BYTES && shm_tx_is_long(tx) && !shm_tx_is_fresh(tx, p->pack))
        return false;
    if (!p->seq.sh)
        return !has_blob(e->items, e->n);
    const bool is_oversized = cost.used + cost.used / 2 + SPARE_BYTES < p->pack->room &&
        cost.used < array_pack_used(p->pack);
    return !is_oversized || !may_tidy(p);
}

static bool
release_blobs(const struct place *p, unsigned from, unsigned to)
{
    for (unsigned i = from; i < to && p->path.leaf->refers; i++) {
        const struct array_item item = array_pack_item(p->pack, i);
        if (item.kind != ARRAY_BLOB)
            continue;
        const struct type_element_blob_sh old = type_array_blob(&item);
        if (!shm_seq_release_blob(&p->seq, (uint32_t)old.birth, &old.blob))
            return false;
    }
    return true;
}

static bool
edit_leaf(struct place *p, const struct array_edit *e)
{
    if (!shm_seq_own(&p->seq, &p->path))
        return false;
    struct shm_leaf_sh *leaf = p->path.leaf, head = *leaf;
    struct array_pack_sh *pack = type_array_leaf_pack(leaf);
    xassert(pack->count == leaf->count);
    if (!array_pack_edit(p->seq.tx, pack, e))
        return false;
    head.count = pack->count;
    head.refers |= has_blob(e->items, e->n);
    if (head.count == leaf->count && head.refers == leaf->refers)
        return true;
    return shm_tx_write(p->seq.tx, leaf, &head, sizeof head) && shm_seq_recount(&p->seq, &p->path);
}

/* A leaf must keep an element. The place is outdated afterwards. */
static bool
edit_place(struct place *p, const struct array_edit *e)
{
    if (p->seq.sh && !release_blobs(p, e->from, e->to))
        return false;
    if (!should_edit_in_place(p, e))
        return edit_anew(p, e);
    return p->seq.sh ? edit_leaf(p, e) : array_pack_edit(p->array->tx, p->pack, e);
}

/* An edit that deletes the pack's elements from index `low` to `high`. */
static struct array_edit
edit_of_range(const struct place *p, uint64_t low, uint64_t high)
{
    xassert(low <= high && high <= TYPE_ARRAY_INDEX_MAX);
    if (!p->pack)
        return (struct array_edit){0};
    return (struct array_edit){
        .from = array_pack_rank(p->pack, low), .to = array_pack_rank(p->pack, high + 1)};
}

/* How many of the items one edit of this pack can take. */
static unsigned
items_for_place(const struct place *p, const struct array_item *items, unsigned n)
{
    const uint64_t end = next_key(p);
    n = array_pack_plan(items, n).count;
    while (items[n - 1].index >= end)
        n--;
    return n;
}

bool
type_array_put(struct type_at *v, const struct array_item *items, unsigned n)
{
    while (n > 0) {
        struct place p;
        find_place(&p, v, items->index);
        const unsigned taken = n == 1 ? 1 : items_for_place(&p, items, n);
        struct array_edit e = edit_of_range(&p, items->index, items[taken - 1].index);
        e.items = items;
        e.n = taken;
        if (!edit_place(&p, &e))
            return false;
        items += taken;
        n -= taken;
    }
    return true;
}

bool
type_array_set_cursor(struct type_at *v, uint64_t cursor)
{
    char *at = type_array_cursor_at(v->entry);
    if (!shm_tx_note_value(v->tx, at, sizeof cursor))
        return false;
    memcpy(at, &cursor, sizeof cursor);
    return true;
}

/* ---- deleting ---- */

static bool
is_below_part(size_t count, size_t used, unsigned part)
{
    return count <= ARRAY_PACK_COUNT_MAX / part && used <= ARRAY_PACK_BYTES_MAX / part;
}

/* Joins the leaf of this element with a neighbour, if both are short. */
static APART bool
join_leaves(struct type_at *v, uint64_t index)
{
    struct array_item all[ARRAY_PACK_COUNT_MAX];
    struct place p;
    find_place(&p, v, index);
    if (!is_below_part(p.pack->count, array_pack_used(p.pack), SHORT_PART))
        return true;
    const struct shm_leaf_sh *second = shm_seq_pair(&p.seq, &p.path);
    if (!second)
        return true;
    const struct array_pack_sh *left = type_array_leaf_pack(p.path.leaf);
    const struct array_pack_sh *right = type_array_leaf_pack(second);
    const unsigned n = (unsigned)left->count + right->count;
    if (!is_below_part(n, array_pack_used(left) + array_pack_used(right), 2) || !may_tidy(&p))
        return true;
    array_pack_items(right, 0, right->count, array_pack_items(left, 0, left->count, all));
    return replace_leaves(&p, 2, all, n, GROWS_NOT);
}

/* Deletes the place's whole leaf, and all further ones that end at `high` or before. */
static bool
cut_leaves(struct place *p, uint64_t high)
{
    const uint64_t rank = shm_seq_before(&p->seq, &p->path);
    uint64_t left;
    return shm_seq_cut(&p->seq, rank, type_array_rank(p->array, high + 1) - rank, &left);
}

/* Deletes what the pack of index *low has of the range, and moves *low to the next pack. */
static bool
delete_some(struct type_at *v, uint64_t *low, uint64_t high)
{
    struct place p;
    find_place(&p, v, *low);
    const struct array_edit e = edit_of_range(&p, *low, high);
    *low = next_key(&p);
    if (e.from == e.to)
        return true;
    if (!p.seq.sh)
        return edit_place(&p, &e);
    const unsigned left = p.pack->count - (e.to - e.from);
    if (left == 0)
        return cut_leaves(&p, high);
    const uint64_t kept = array_pack_index(p.pack, e.from > 0 ? 0 : e.to);
    return edit_place(&p, &e) && (!is_below_part(left, 0, SHORT_PART) || join_leaves(v, kept));
}

bool
type_array_delete(struct type_at *v, uint64_t low, uint64_t high)
{
    while (low <= high)
        if (!delete_some(v, &low, high))
            return false;
    return true;
}
