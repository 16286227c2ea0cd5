/* type_set_snapshot.c - see type_set_snapshot.h. */
#include "types/set/type_set_snapshot.h"

#include "lib/base/apart.h"
#include "runtime/value/type_leaf.h"
#include "shm/index/shm_delta.h"
#include "types/set/type_set_seq.h"

#define COPY_EVERY 8u           /* additions; so each copies about six members */
#define STEP_MEMBER_BYTES 1024u /* a longer member is the last of its step */

/* ---- writers ---- */

static struct set_member
member_of(const struct shm_region *r, const char *bytes, size_t n)
{
    return (struct set_member){bytes, n, shm_table_field_position(r, bytes, n)};
}

/* A shm_delta_change_fn. */
static bool
toggle_member(const struct shm_seq *delta, void *member)
{
    return type_set_seq_toggle(delta, member);
}

struct leaf_copy {
    const struct type_at *set;
    uint64_t key; /* where it begins; afterwards where the next leaf does, or 0 */
    const struct shm_seq *delta;
    struct buf whole;
};

/* A type_set_fn that never stops the scan; a failure stands in tx->want. */
static bool
toggle_view(void *arg, const struct string_view *view)
{
    struct leaf_copy *c = arg;
    if (c->delta->tx->want != SHM_WANT_NOTHING)
        return true;
    const char *bytes = view->len ? type_string_whole(view, &c->whole) : "";
    if (!bytes) {
        c->delta->tx->want = SHM_WANT_HEAP;
        return true;
    }
    const struct set_member m = member_of(c->delta->region, bytes, view->len);
    (void)type_set_seq_toggle(c->delta, &m);
    return true;
}

/* A shm_delta_change_fn. */
static bool
toggle_leaf(const struct shm_seq *delta, void *arg)
{
    struct leaf_copy *c = arg;
    c->delta = delta;
    c->key = type_set_seq_scan(c->set, c->key, toggle_view, c);
    buf_destroy(&c->whole);
    return delta->tx->want == SHM_WANT_NOTHING;
}

/* Moves copied_to past the set's leaf of this key. */
static bool
copy_leaf(const struct type_at *v, struct shm_keep_sh *k, uint64_t key)
{
    struct leaf_copy c = {.set = v, .key = key};
    return shm_delta_change(v->tx, v->shard, k, toggle_leaf, &c) &&
        shm_tx_set64(v->tx, &k->copied_to, c.key ? c.key : SHM_DELTA_END);
}

/* The member is about to come or go. If the delta has more members than the snapshot needs in all,
 * a copy of those is smaller. Additions make it little by little, and their hashes decide which. */
static bool
note_change(const struct type_at *v, const char *bytes, size_t n, bool comes)
{
    struct shm_keep_sh *k = shm_keep_of(v->region, &type_root(v->region, v->entry)->members);
    struct set_member m = member_of(v->region, bytes, n);
    const uint64_t key = m.hash >> TYPE_SET_KEY_SHIFT, first = shm_delta_first_key(v->region, k);
    if (key < first || type_set_seq_has(v, bytes, n) == comes)
        return true;
    const bool copies = comes && shm_delta_of(k)->count > k->count && m.hash % COPY_EVERY == 0;
    if (copies && !copy_leaf(v, k, first))
        return false;
    return key < k->copied_to || shm_delta_change(v->tx, v->shard, k, toggle_member, &m);
}

APART int
type_set_snapshot_add(struct type_at *v, const char *bytes, size_t n)
{
    return note_change(v, bytes, n, true) ? type_set_seq_add(v, bytes, n) : -1;
}

APART int
type_set_snapshot_remove(struct type_at *v, const char *bytes, size_t n)
{
    return note_change(v, bytes, n, false) ? type_set_seq_remove(v, bytes, n) : -1;
}

/* ---- the walk ---- */

static unsigned
lowest_slot(uint64_t slots)
{
    return (unsigned)__builtin_ctzll(slots);
}

static uint64_t
key_of_slot(const struct type_leaf_step *step, const struct set_leaf_sh *f, unsigned slot)
{
    return type_set_leaf_hash(step->region, f, slot) >> TYPE_SET_KEY_SHIFT;
}

static bool
is_in_step(const struct type_leaf_step *step, uint64_t key)
{
    return key >= step->from && key < step->to;
}

/* Bounds the time under the lock. */
static void
end_behind_long_member(struct type_leaf_step *step, const struct shm_seq_range *range)
{
    const struct set_leaf_sh *f = (const void *)range->leaf;
    struct string_view view;
    if (!f || !f->head.refers)
        return;
    for (uint64_t left = type_set_leaf_members(f); left; left &= left - 1) {
        const unsigned slot = lowest_slot(left);
        type_set_leaf_view(&view, step->region, f, slot);
        if (view.len > STEP_MEMBER_BYTES && is_in_step(step, key_of_slot(step, f, slot)))
            step->to = key_of_slot(step, f, slot) + 1;
    }
}

static struct set_selection
select_for_step(const struct type_leaf_step *step, const struct shm_seq_range *range)
{
    const struct set_leaf_sh *f = (const void *)range->leaf;
    struct set_selection some = {f, f ? type_set_leaf_members(f) : 0};
    if (range->from == step->from && range->to == step->to)
        return some;
    for (uint64_t left = some.slots; left; left &= left - 1)
        if (!is_in_step(step, key_of_slot(step, f, lowest_slot(left))))
            some.slots &= ~(1ull << lowest_slot(left));
    return some;
}

/* A member of both was added after the snapshot point. */
static void
unselect_added(const struct shm_region *r, struct set_selection *set, struct set_selection *delta)
{
    for (uint64_t left = delta->slots; left && set->slots; left &= left - 1) {
        const int same = type_set_leaf_find_same(r, set->leaf, delta->leaf, lowest_slot(left));
        if (same >= 0) {
            set->slots &= ~(1ull << same);
            delta->slots &= ~(1ull << lowest_slot(left));
        }
    }
}

static bool
give_selected(const struct type_leaf_step *step, struct set_selection some)
{
    struct string_view views[TYPE_SET_LEAF_SLOTS];
    unsigned n = 0;
    for (; some.slots; some.slots &= some.slots - 1)
        type_set_leaf_view(&views[n++], step->region, some.leaf, lowest_slot(some.slots));
    return n == 0 || step->give(step->arg, views, n);
}

static bool
is_of_set(const struct shm_seq_range *range)
{
    return !range->leaf || range->leaf->kind == TYPE_LEAF_SET;
}

bool
type_set_snapshot_save(struct type_leaf_step *step)
{
    if (!is_of_set(step->set) || !is_of_set(step->delta))
        return false;
    end_behind_long_member(step, step->set);
    end_behind_long_member(step, step->delta);
    struct set_selection set = select_for_step(step, step->set),
                         delta = select_for_step(step, step->delta);
    unselect_added(step->region, &set, &delta);
    return give_selected(step, set) && give_selected(step, delta);
}
