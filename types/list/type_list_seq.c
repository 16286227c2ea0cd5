/* type_list_seq.c - large lists: packs in the leaves of a sequence (shm/index/shm_seq.h, type_list_leaf.h).
 *
 * A leaf has room in front of its elements and behind them: what comes and goes at the ends moves nothing, and a change in
 * the middle moves the shorter side. What does not fit is dealt out to fresh leaves, which need no notes. At the list's ends
 * the new element begins a leaf of its own, so what is pushed fills leaves to the brim.
 *
 * Strings of more than TYPE_ELEMENT_MAX bytes are blobs that never change; leaves that were copied for a snapshot name the
 * same ones, so whoever removes an element releases its blob to the sequence, not to the allocator.
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T; bytes outside from .. to need no note, those given up do.
 * Fails: tx->want.
 */
#include "lib/base/apart.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/index/shm_blob.h"
#include "shm/shm_crash.h"
#include "types/list/type_list_leaf.h"
#include "types/list/type_list_parts.h"
#include "runtime/value/type_root.h"
#include "runtime/value/type_run.h"
#include "runtime/value/type_save.h"

#define HEAD sizeof(struct list_leaf_sh)
#define FULL TYPE_LIST_LEAF_ROOM
#define ELEMENT_BYTES_MAX (TYPE_ELEMENT_MAX + 16u)
#define RUN_MAX (TYPE_LIST_LEAF_PLAIN_MAX + ELEMENT_BYTES_MAX)
#define PIECES_MAX SHM_SEQ_NEW_MAX
#define SAVE_BYTES 16384u /* of elements end a snapshot's part: a leaf may name hundreds of blobs */

_Static_assert(HEAD + ELEMENT_BYTES_MAX <= SHM_BLOCK_MAX, "any element fits a leaf");
_Static_assert(RUN_MAX <= 2 * TYPE_LIST_LEAF_ROOM_MAX, "any run can be cut in halves");

static struct list_leaf_sh *
leaf_of(const struct shm_path *p)
{
    return (struct list_leaf_sh *)(void *)p->leaf;
}

static struct shm_seq
seq_of(const struct type_at *v)
{
    struct type_root_sh *root = type_root(v->region, v->entry);
    return (struct shm_seq){.region = v->region,
        .tx = v->tx,
        .shard = v->shard,
        .sh = type_root_sequences(root),
        .keep = shm_keep_of(v->region, &root->members)};
}

struct shm_seq
type_list_seq_of(const struct type_at *v)
{
    return seq_of(v);
}

uint64_t
type_list_seq_length(const struct type_at *v)
{
    return seq_of(v).sh->count;
}

/* ---- walking ----------------------------------------------------------------------------------------- */

static void
walk_leaf(struct type_list_walk *w)
{
    const struct list_leaf_sh *f = leaf_of(&w->path);
    w->stride = f->stride;
    w->at = w->back ? f->bytes + f->to : type_list_leaf_run(f);
    w->end = w->back ? type_list_leaf_run(f) : f->bytes + f->to;
}

void
type_list_seq_walk_begin(struct type_list_walk *w, uint64_t index)
{
    struct shm_seq s = seq_of(w->list);
    unsigned i = shm_seq_at(&s, index, &w->path);
    const struct list_leaf_sh *f = leaf_of(&w->path);
    walk_leaf(w);
    w->at = type_list_leaf_run(f) + type_list_leaf_seek(f, i + w->back);
}

bool
type_list_seq_walk_on(struct type_list_walk *w)
{
    struct shm_seq s = seq_of(w->list);
    if (!(w->back ? shm_seq_prev : shm_seq_next)(&s, &w->path))
        return false;
    walk_leaf(w);
    return true;
}

void
type_list_seq_save(const struct type_at *v, uint64_t *place, struct buf *raw)
{
    struct shm_seq s = seq_of(v);
    struct shm_path p;
    struct string_view view;
    const unsigned first = shm_seq_at(&s, *place, &p);
    const struct list_leaf_sh *f = leaf_of(&p);
    if (*place == 0)
        type_save_length(raw, s.sh->count);
    size_t at = type_list_leaf_seek(f, first), taken = 0;
    for (; at < type_list_leaf_used(f) && taken < SAVE_BYTES; at += type_list_leaf_step(f, at)) {
        type_elements_view(&view, v->region, type_list_leaf_run(f) + at);
        type_save_view(raw, &view);
        taken += view.len;
        ++*place;
    }
    if (*place == s.sh->count)
        *place = TYPE_SAVE_END;
}

/* ---- leaves anew --------------------------------------------------------------------------------------- */

/* How much of a run goes into one leaf: at least one element, at most `most` bytes, and none behind the one that comes to
 * `aim`. */
static size_t
next_piece(const uint8_t *run, size_t used, size_t aim, size_t most, unsigned *count)
{
    size_t at = 0;
    for (*count = 0; at < used && at < aim; ++*count) {
        size_t with = at + type_elements_size(run + at);
        if (*count && with > most)
            break;
        at = with;
    }
    return at;
}

/* Puts a plain run in fresh leaves in the place of `gone` ones from the path's on. What was one leaf and a new element needs no more
 * than PIECES_MAX: halves, where an element may stand alone in the middle; a longer run has one of more than FULL. */
static bool
deal(const struct shm_seq *s, struct shm_path *p, unsigned gone, const uint8_t *run, size_t used,
    size_t elements, bool refers)
{
    struct shm_seq_new new[PIECES_MAX];
    const size_t limit = type_list_leaf_limit(used, elements);
    const size_t most = used > 2 * limit ? TYPE_LIST_LEAF_ROOM_MAX : limit;
    const size_t aim = used > limit && used <= 2 * most ? (used + 1) / 2 : most;
    unsigned n = 0, count;
    for (size_t at = 0, piece; at < used; at += piece) {
        xassert(n < PIECES_MAX);
        piece = next_piece(run + at, used - at, aim, most, &count);
        struct list_leaf_sh *f = type_list_leaf_pack(s, run + at, piece, count, refers);
        if (!f)
            return false;
        new[n++] = (struct shm_seq_new){&f->head, NULL};
    }
    return shm_seq_splice(s, p, gone, new, n);
}

bool
type_list_seq_begin(struct type_at *v)
{
    const struct shm_entry_sh *old = v->entry;
    shm_off off = type_root_new(v->tx, v->shard, 1);
    if (!off || !v->grow(v, TYPE_LIST_SEQ, sizeof off))
        return false;
    memcpy(shm_entry_value(v->entry), &off, sizeof off); /* a fresh block */
    if (!old || shm_entry_vlen(old) == sizeof(uint32_t))
        return true;
    struct shm_seq s = seq_of(v);
    struct shm_path p;
    /* The old entry stays until the commit. */
    return deal(&s, &p, 0, type_run_bytes(old), type_run_used(old), type_run_count(old), false);
}

/* ---- changing a leaf ------------------------------------------------------------------------------------- */

/* Replaces `old` bytes at offset `at` of the run by `new` ones, which the caller writes: *to. The shorter side moves, if there
 * is room on it. False: tx->want, or no room anywhere (then nothing was changed, and *to is NULL). */
static bool
make_gap(const struct shm_seq *s, struct list_leaf_sh *f, size_t at, size_t old, size_t new,
    uint8_t **to)
{
    size_t behind = type_list_leaf_used(f) - at - old, more = new > old ? new - old : 0,
           less = old > new ? old - new : 0;
    bool front = f->from >= more && (at < behind || (size_t)(f->room - f->to) < more);
    uint8_t *run = type_list_leaf_run(f);
    if (old == new) {
        *to = run + at;
        return shm_tx_note(s->tx, f, HEAD) && shm_tx_note(s->tx, *to, old);
    }
    *to = NULL;
    if (!front && (size_t)(f->room - f->to) < more)
        return false;
    if (!shm_tx_note(s->tx, f, HEAD) ||
        !shm_tx_note(s->tx, front ? run : run + at, front ? at + old : old + behind))
        return false;
    if (front) {
        memmove(run + less - more, run, at);
        f->from = (uint16_t)(f->from + less - more);
    } else {
        memmove(run + at + new, run + at + old, behind);
        f->to = (uint16_t)(f->to + more - less);
    }
    SHM_POINT();
    *to = type_list_leaf_run(f) + at;
    return true;
}

static bool
is_end(const struct shm_seq *s, const struct shm_path *p, bool last)
{
    struct shm_path beside = *p;
    return !(last ? shm_seq_next : shm_seq_prev)(s, &beside);
}

/* Begins a leaf with e at an end of the list. It is uniform if its neighbour suggests that. */
static bool
add_leaf(const struct shm_seq *s, struct shm_path *p, const struct type_element *e,
    enum list_growth growth)
{
    const struct list_leaf_sh *f = leaf_of(p);
    const bool alike = type_list_leaf_used(f) == f->head.count * type_list_leaf_size_of(f, e);
    const size_t stride = alike && !type_element_is_long(e) ? type_list_leaf_stride_for(e->size)
                                                            : 0;
    const struct list_leaf_plan plan = {.used = stride ? stride : e->size,
        .count = 1,
        .stride = stride,
        .refers = type_element_is_long(e),
        .growth = growth};
    struct list_leaf_sh *g = type_list_leaf_new(s, plan);
    if (!g)
        return false;
    type_list_leaf_write(g, type_list_leaf_run(g), e);
    const struct shm_seq_new order[] = {{&g->head, NULL}, {p->leaf, NULL}, {&g->head, NULL}};
    return shm_seq_splice(s, p, 1, order + (growth == LIST_GROWS_AT_TAIL), 2);
}

/* Puts a fresh leaf in the place of the path's. One transaction may outgrow many blocks, so they are
 * reused before its commit. */
static bool
replace_leaf(const struct shm_seq *s, struct shm_path *p, struct list_leaf_sh *f)
{
    const size_t freed = s->tx->nfreed;
    return shm_seq_splice(s, p, 1, &(struct shm_seq_new){&f->head, NULL}, 1) &&
        shm_alloc_reuse_fresh(s->tx, freed);
}

/* Writes the leaf's elements as a plain run, with e in the place of `old` bytes at `at`; returns its size. */
static size_t
compose_plain(
    uint8_t *to, const struct list_leaf_sh *f, size_t at, size_t old, const struct type_element *e)
{
    uint8_t *end = type_element_write(type_list_leaf_unpack(f, 0, at, to), e);
    return (size_t)(type_list_leaf_unpack(f, at + old, type_list_leaf_used(f), end) - to);
}

/* What the path's leaf would be after an edit. */
static struct list_leaf_plan
plan_edit(const struct shm_seq *s, const struct shm_path *p, size_t at, size_t old,
    const struct type_element *e)
{
    const struct list_leaf_sh *f = leaf_of(p);
    const size_t size = type_list_leaf_size_of(f, e), count = f->head.count + (old == 0);
    struct list_leaf_plan plan = {.used = size ? type_list_leaf_used(f) - old + size
                                               : (count - 1) * (f->stride + 1u) + e->size,
        .count = count,
        .stride = size ? f->stride : 0,
        .refers = f->head.refers || type_element_is_long(e),
        .growth = LIST_GROWS_INSIDE};
    if (!old && at == type_list_leaf_used(f) && is_end(s, p, true))
        plan.growth = LIST_GROWS_AT_TAIL;
    else if (!old && at == 0 && is_end(s, p, false))
        plan.growth = LIST_GROWS_AT_HEAD;
    return plan;
}

/* The leaf has no room, or the wrong form: makes a change with fresh ones. */
static APART bool
edit_anew(const struct shm_seq *s, struct shm_path *p, size_t at, size_t old,
    const struct type_element *e)
{
    uint8_t all[RUN_MAX];
    const struct list_leaf_sh *f = leaf_of(p);
    struct list_leaf_plan plan = plan_edit(s, p, at, old, e);
    const size_t limit = type_list_leaf_limit(plan.used, plan.count);
    /* A queue's last leaf is not copied for each element that has left it. */
    const bool spent = f->room == limit && plan.stride == f->stride;
    if (plan.growth != LIST_GROWS_INSIDE &&
        (spent || plan.used > limit || !type_list_leaf_should_grow(s, f, &plan)))
        return add_leaf(s, p, e, plan.growth);
    xassert(plan.used + (plan.stride ? plan.count : 0) <= sizeof all);
    if (plan.used > limit)
        return deal(s, p, 1, all, compose_plain(all, f, at, old, e), plan.count, plan.refers);
    struct list_leaf_sh *g = type_list_leaf_new(s, plan);
    if (!g)
        return false;
    uint8_t *to = type_list_leaf_run(g);
    if (g->stride) {
        memcpy(to, type_list_leaf_run(f), at);
        type_list_leaf_write(g, to + at, e);
        memcpy(to + at + g->stride, type_list_leaf_run(f) + at + old,
            type_list_leaf_used(f) - at - old);
    } else {
        compose_plain(to, f, at, old, e);
    }
    return replace_leaf(s, p, g);
}

/* May `new` bytes take the place of `old` ones in this block? A large one is not kept for little. */
static bool
has_room(const struct list_leaf_sh *f, size_t old, size_t new)
{
    const size_t used = type_list_leaf_used(f) - old + new;
    if (used > f->room || f->room <= FULL)
        return used <= f->room;
    if (old)
        return new >= old || used > FULL;
    return f->head.count < TYPE_LIST_LEAF_WIDE_COUNT;
}

static bool
edit(const struct shm_seq *s, struct shm_path *p, size_t at, size_t old,
    const struct type_element *e)
{
    uint8_t *to;
    struct list_leaf_sh *f = leaf_of(p);
    const size_t size = type_list_leaf_size_of(f, e);
    if (size == 0 || !has_room(f, old, size))
        return edit_anew(s, p, at, old, e);
    if (!shm_seq_own(s, p))
        return false;
    f = leaf_of(p);
    if (!make_gap(s, f, at, old, size, &to))
        return s->tx->want == SHM_WANT_NOTHING && edit_anew(s, p, at, old, e);
    type_list_leaf_write(f, to, e);
    f->head.count += !old;
    f->head.refers |= type_element_is_long(e);
    SHM_POINT();
    return shm_seq_recount(s, p);
}

static bool
release(const struct shm_seq *s, const uint8_t *element)
{
    struct type_element_blob_sh b;
    return !type_elements_blob(element, &b) || shm_seq_release_blob(s, (uint32_t)b.birth, &b.blob);
}

bool
type_list_seq_edit(struct type_at *v, uint64_t index, unsigned old, struct type_element *e)
{
    struct shm_seq s = seq_of(v);
    struct shm_path p;
    uint8_t first[ELEMENT_BYTES_MAX];
    if (!type_element_store(v->tx, v->shard, e))
        return false;
    if (s.sh->count == 0) {
        type_element_write(first, e);
        return deal(&s, &p, 0, first, e->size, 1, type_element_is_long(e));
    }
    bool end = index == s.sh->count;
    unsigned i = shm_seq_at(&s, index - end, &p) + end;
    const struct list_leaf_sh *f = leaf_of(&p);
    size_t at = type_list_leaf_seek(f, i), gone = old ? type_list_leaf_step(f, at) : 0;
    return (!old || release(&s, type_list_leaf_run(f) + at)) && edit(&s, &p, at, gone, e);
}

/* ---- removing ------------------------------------------------------------------------------------------------ */

/* Joins a leaf inside the list that has become short with a neighbour, if they fit together. */
static bool
join(const struct shm_seq *s, struct shm_path *p)
{
    uint8_t all[2 * FULL]; /* unpacking doubles a run at most */
    if (type_list_leaf_used(leaf_of(p)) >= FULL / 4 || is_end(s, p, true) || is_end(s, p, false))
        return true;
    const struct list_leaf_sh *right = (const void *)shm_seq_pair(s, p), *left = leaf_of(p);
    if (!right || type_list_leaf_used(left) + type_list_leaf_used(right) > FULL * 3 / 4)
        return true;
    uint8_t *end = type_list_leaf_unpack(left, 0, type_list_leaf_used(left), all);
    end = type_list_leaf_unpack(right, 0, type_list_leaf_used(right), end);
    return deal(s, p, 2, all, (size_t)(end - all), (size_t)left->head.count + right->head.count,
        left->head.refers | right->head.refers);
}

/* Moves a wide leaf that has lost elements to a smaller block. That takes memory until the commit,
 * so a full region leaves it out. */
static APART bool
shrink_wide_leaf(const struct shm_seq *s, struct shm_path *p, bool at_end)
{
    const struct list_leaf_sh *f = leaf_of(p);
    struct list_leaf_plan plan = {.used = type_list_leaf_used(f),
        .count = f->head.count,
        .stride = f->stride,
        .refers = f->head.refers,
        .growth = at_end ? LIST_GROWS_NOT : LIST_GROWS_INSIDE};
    if (!type_list_leaf_is_oversized(s, &plan, f->room) ||
        !shm_headroom_admits(s->region, SHM_RANK_CLIENT))
        return at_end || join(s, p);
    struct list_leaf_sh *g = type_list_leaf_new(s, plan);
    if (!g)
        return false;
    memcpy(type_list_leaf_run(g), type_list_leaf_run(f), plan.used);
    return replace_leaf(s, p, g);
}

/* Removes n elements of the path's leaf from the i-th on; it has more. at_end: of the list. */
static bool
cut_leaf(const struct shm_seq *s, struct shm_path *p, unsigned i, unsigned n, bool at_end)
{
    uint8_t *to;
    const struct list_leaf_sh *f = leaf_of(p);
    size_t at = type_list_leaf_seek(f, i), end = at;
    for (unsigned k = 0; k < n; k++) {
        if (!release(s, type_list_leaf_run(f) + end))
            return false;
        end += type_list_leaf_step(f, end);
    }
    if (!shm_seq_own(s, p) || !make_gap(s, leaf_of(p), at, end - at, 0, &to))
        return false;
    p->leaf->count = (uint16_t)(p->leaf->count - n);
    return shm_seq_recount(s, p) &&
        (leaf_of(p)->room > FULL ? shrink_wide_leaf(s, p, at_end) : join(s, p));
}

bool
type_list_seq_cut(struct type_at *v, uint64_t index, uint64_t n)
{
    struct shm_seq s = seq_of(v);
    while (n > 0) {
        struct shm_path p;
        unsigned i = shm_seq_at(&s, index, &p), here = p.leaf->count - i,
                 m = n < here ? (unsigned)n : here;
        if (m == p.leaf->count) {
            if (!shm_seq_cut(&s, index, n, &n))
                return false;
            continue;
        }
        if (!cut_leaf(&s, &p, i, m, index == 0 || index + n == s.sh->count))
            return false;
        n -= m;
    }
    return true;
}

/* Releases the blobs of n elements from offset `at` on that equal e. */
static bool
release_equal(const struct shm_seq *s, const struct list_leaf_sh *f, size_t at, uint64_t n,
    const struct type_element *e)
{
    if (!type_element_is_long(e))
        return true;
    for (; n > 0; n--) {
        const uint8_t *element = type_list_leaf_run(f) + at;
        if (type_elements_equal(s->region, element, e) && !release(s, element))
            return false;
        at += type_list_leaf_step(f, at);
    }
    return true;
}

/* Removes what equals e from the path's leaf, n elements from the i-th on. However many go, the rest is written once, into a
 * fresh leaf: that many of these must not fill the journal. */
static bool
remove_in_leaf(const struct shm_seq *s, struct shm_path *p, const struct type_element *e,
    unsigned i, unsigned n)
{
    uint8_t without[TYPE_LIST_LEAF_ROOM_MAX];
    const struct list_leaf_sh *old = leaf_of(p);
    uint32_t count = old->head.count;
    size_t at = type_list_leaf_seek(old, i);
    size_t used = type_list_without(s->region, without, type_list_leaf_run(old),
        type_list_leaf_used(old), old->stride, at, n, e, &count);
    if (count == old->head.count)
        return true;
    if (!release_equal(s, old, at, n, e))
        return false;
    if (count == 0)
        return shm_seq_splice(s, p, 1, NULL, 0);
    const struct list_leaf_plan plan = {
        .used = used, .count = count, .stride = old->stride, .refers = old->head.refers};
    struct list_leaf_sh *f = type_list_leaf_new(s, plan);
    if (!f)
        return false;
    memcpy(type_list_leaf_run(f), without, used);
    return replace_leaf(s, p, f);
}

bool
type_list_seq_remove(struct type_at *v, const struct type_element *e, uint64_t from, uint64_t to)
{
    struct shm_seq s = seq_of(v);
    while (from < to) {
        struct shm_path p;
        uint64_t all = s.sh->count;
        unsigned i = shm_seq_at(&s, from, &p), here = p.leaf->count - i,
                 n = to - from < here ? (unsigned)(to - from) : here;
        shm_region_rest(s.region);
        if (!remove_in_leaf(&s, &p, e, i, n))
            return false;
        to -= all - s.sh->count;
        from += n - (all - s.sh->count);
    }
    return true;
}
