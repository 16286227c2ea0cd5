/* type_list_seq.c - large lists: packs in the leaves of a sequence (shm/shm_seq.h).
 *
 * A leaf has room in front of its elements and behind them: what comes and goes at the ends moves nothing, and a change in
 * the middle moves the shorter side. What does not fit is dealt out to fresh leaves, which need no notes. At the list's ends
 * the new element begins a leaf of its own, so what is pushed fills leaves to the brim.
 *
 *   | head | free .. from | elements | to .. free |
 *
 * Strings of more than TYPE_ELEMENT_MAX bytes are blobs that never change; leaves that were copied for a snapshot name the
 * same ones, so whoever removes an element releases its blob to the sequence, not to the allocator.
 *
 * Process: workers, loaders. Locks: the shard's. Crash: class T; bytes outside from .. to need no note, those given up do.
 * Fails: tx->want.
 */
#include "shm/shm_blob.h"
#include "shm/shm_crash.h"
#include "types/list/type_list_parts.h"
#include "runtime/value/type_root.h"
#include "runtime/value/type_save.h"

struct leaf_sh {
    struct shm_leaf_sh head;
    uint16_t from, to; /* where the elements lie in `bytes` */
    uint16_t room;     /* of `bytes` */
    uint16_t unused;
    uint8_t bytes[];
};

#define HEAD sizeof(struct leaf_sh)
#define FULL (TYPE_LIST_LEAF_BYTES - HEAD) /* bytes of elements, unless there is but one */
#define ELEMENT_BYTES_MAX (TYPE_ELEMENT_MAX + 16u)
#define PIECES_MAX SHM_SEQ_NEW_MAX

_Static_assert(HEAD + ELEMENT_BYTES_MAX <= SHM_BLOCK_MAX, "any element fits a leaf");

static struct leaf_sh *
leaf_of(const struct shm_path *p)
{
    return (struct leaf_sh *)(void *)p->leaf;
}

static uint8_t *
run_of(const struct leaf_sh *f)
{
    return (uint8_t *)(uintptr_t)f->bytes + f->from;
}

static size_t
used_of(const struct leaf_sh *f)
{
    return (size_t)(f->to - f->from);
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

uint64_t
type_list_seq_length(const struct type_at *v)
{
    return seq_of(v).sh->count;
}

/* ---- walking ----------------------------------------------------------------------------------------- */

static void
walk_leaf(struct type_list_walk *w)
{
    const struct leaf_sh *f = leaf_of(&w->path);
    w->at = w->back ? f->bytes + f->to : run_of(f);
    w->end = w->back ? run_of(f) : f->bytes + f->to;
}

void
type_list_seq_walk_begin(struct type_list_walk *w, uint64_t index)
{
    struct shm_seq s = seq_of(w->list);
    unsigned i = shm_seq_at(&s, index, &w->path);
    const struct leaf_sh *f = leaf_of(&w->path);
    walk_leaf(w);
    w->at = run_of(f) + type_elements_seek(run_of(f), used_of(f), f->head.count, i + w->back);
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
    shm_seq_at(&s, *place, &p);
    const struct leaf_sh *f = leaf_of(&p);
    if (*place == 0)
        type_save_length(raw, s.sh->count);
    for (size_t at = f->from; at < f->to; at += type_elements_size(f->bytes + at)) {
        type_elements_view(&view, v->region, f->bytes + at);
        type_save_view(raw, &view);
    }
    *place += f->head.count;
    if (*place == s.sh->count)
        *place = TYPE_SAVE_END;
}

/* ---- leaves anew --------------------------------------------------------------------------------------- */

/* A fresh leaf with this run, of so many elements. `front`: what is expected comes in front. NULL: tx->want. */
static struct leaf_sh *
leaf_new(const struct shm_seq *s, const uint8_t *run, size_t used, unsigned count, bool refers,
    bool front)
{
    static const size_t sizes[] = {
        TYPE_LIST_LEAF_BYTES / 8, TYPE_LIST_LEAF_BYTES * 3 / 4, TYPE_LIST_LEAF_BYTES};
    size_t bytes = HEAD + used;
    for (unsigned i = 0; i < 3; i++) {
        if (bytes <= sizes[i]) {
            bytes = sizes[i];
            break;
        }
    }
    struct leaf_sh *f = (void *)shm_seq_leaf_new(s, bytes, TYPE_LIST_LEAF);
    if (!f)
        return NULL;
    f->room = (uint16_t)(bytes - HEAD);
    f->from = front ? (uint16_t)(f->room - used) : 0;
    f->to = (uint16_t)(f->from + used);
    f->unused = 0;
    f->head.count = (uint16_t)count;
    f->head.refers = refers;
    memcpy(run_of(f), run, used);
    return f;
}

/* How much of a run goes into one leaf: at least one element, at most FULL bytes, and none behind the one that comes to
 * `aim`. */
static size_t
next_piece(const uint8_t *run, size_t used, size_t aim, unsigned *count)
{
    size_t at = 0;
    for (*count = 0; at < used && at < aim; ++*count) {
        size_t with = at + type_elements_size(run + at);
        if (*count && with > FULL)
            break;
        at = with;
    }
    return at;
}

/* Puts a run in fresh leaves in the place of `gone` ones from the path's on. What was one leaf and a new element needs no more
 * than PIECES_MAX: halves, where an element may stand alone in the middle; a longer run has one of more than FULL. */
static bool
deal(const struct shm_seq *s, struct shm_path *p, unsigned gone, const uint8_t *run, size_t used,
    bool refers, bool front)
{
    struct shm_seq_new new[PIECES_MAX];
    size_t aim = used > FULL && used <= 2 * FULL ? (used + 1) / 2 : FULL;
    unsigned n = 0, count;
    for (size_t at = 0, piece; at < used; at += piece) {
        xassert(n < PIECES_MAX);
        piece = next_piece(run + at, used - at, aim, &count);
        struct leaf_sh *f = leaf_new(s, run + at, piece, count, refers, front);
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
    const uint8_t *run = (const uint8_t *)shm_entry_value(old) +
        sizeof(uint32_t); /* stays until the commit */
    return deal(&s, &p, 0, run, shm_entry_vlen(old) - sizeof(uint32_t), false, false);
}

/* ---- changing a leaf ------------------------------------------------------------------------------------- */

/* Replaces `old` bytes at offset `at` of the run by `new` ones, which the caller writes: *to. The shorter side moves, if there
 * is room on it. False: tx->want, or no room anywhere (then nothing was changed, and *to is NULL). */
static bool
make_gap(
    const struct shm_seq *s, struct leaf_sh *f, size_t at, size_t old, size_t new, uint8_t **to)
{
    size_t behind = used_of(f) - at - old, more = new > old ? new - old : 0,
           less = old > new ? old - new : 0;
    bool front = f->from >= more && (at < behind || (size_t)(f->room - f->to) < more);
    uint8_t *run = run_of(f);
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
    *to = run_of(f) + at;
    return true;
}

static bool
is_end(const struct shm_seq *s, const struct shm_path *p, bool last)
{
    struct shm_path beside = *p;
    return !(last ? shm_seq_next : shm_seq_prev)(s, &beside);
}

/* There is no room in the leaf: makes a change with fresh ones. */
static bool
edit_anew(const struct shm_seq *s, struct shm_path *p, size_t at, size_t old,
    const struct type_element *e)
{
    uint8_t all[FULL + 2 * ELEMENT_BYTES_MAX];
    const struct leaf_sh *f = leaf_of(p);
    bool refers = f->head.refers | type_element_is_long(e),
         full = f->room >= FULL || used_of(f) + e->size > FULL;
    bool last = !old && at == used_of(f), first = !old && at == 0;
    if (full && ((last && is_end(s, p, true)) || (first && is_end(s, p, false)))) {
        type_element_write(all, e);
        struct leaf_sh *g = leaf_new(s, all, e->size, 1, type_element_is_long(e), !last);
        const struct shm_seq_new one = {g ? &g->head : NULL, NULL}, same = {p->leaf, NULL};
        return g &&
            shm_seq_splice(s, p, 1,
                last ? (struct shm_seq_new[]){same, one} : (struct shm_seq_new[]){one, same}, 2);
    }
    size_t used = type_elements_compose(all, run_of(f), used_of(f), at, old, e, 1);
    return deal(s, p, 1, all, used, refers, first);
}

/* May the leaf have so many bytes of elements? A block of more than FULL is for one long element alone. */
static bool
has_room(const struct leaf_sh *f, size_t used, unsigned count)
{
    return used <= f->room && (used > FULL ? count == 1 : f->room <= FULL);
}

static bool
edit(const struct shm_seq *s, struct shm_path *p, size_t at, size_t old,
    const struct type_element *e)
{
    uint8_t *to;
    struct leaf_sh *f = leaf_of(p);
    if (!has_room(f, used_of(f) - old + e->size, f->head.count + (old == 0)))
        return edit_anew(s, p, at, old, e);
    if (!shm_seq_own(s, p))
        return false;
    f = leaf_of(p);
    if (!make_gap(s, f, at, old, e->size, &to))
        return s->tx->want == SHM_WANT_NOTHING && edit_anew(s, p, at, old, e);
    type_element_write(to, e);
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
        return deal(&s, &p, 0, first, e->size, type_element_is_long(e), index == 0);
    }
    bool end = index == s.sh->count;
    unsigned i = shm_seq_at(&s, index - end, &p) + end;
    const struct leaf_sh *f = leaf_of(&p);
    size_t at = type_elements_seek(run_of(f), used_of(f), f->head.count, i),
           gone = old ? type_elements_size(run_of(f) + at) : 0;
    return (!old || release(&s, run_of(f) + at)) && edit(&s, &p, at, gone, e);
}

/* ---- removing ------------------------------------------------------------------------------------------------ */

/* Joins a leaf inside the list that has become short with a neighbour, if they fit together. */
static bool
join(const struct shm_seq *s, struct shm_path *p)
{
    uint8_t all[FULL];
    if (used_of(leaf_of(p)) >= FULL / 4 || is_end(s, p, true) || is_end(s, p, false))
        return true;
    const struct leaf_sh *right = (const void *)shm_seq_pair(s, p), *left = leaf_of(p);
    if (!right || used_of(left) + used_of(right) > FULL * 3 / 4)
        return true;
    size_t used = used_of(left);
    memcpy(all, run_of(left), used);
    memcpy(all + used, run_of(right), used_of(right));
    return deal(s, p, 2, all, used + used_of(right), left->head.refers | right->head.refers, false);
}

/* Removes n elements of the path's leaf from the i-th on; it has more. */
static bool
cut_leaf(const struct shm_seq *s, struct shm_path *p, unsigned i, unsigned n)
{
    uint8_t *to;
    const struct leaf_sh *f = leaf_of(p);
    size_t at = type_elements_seek(run_of(f), used_of(f), f->head.count, i), end = at;
    for (unsigned k = 0; k < n; k++) {
        if (!release(s, run_of(f) + end))
            return false;
        end += type_elements_size(run_of(f) + end);
    }
    if (!shm_seq_own(s, p) || !make_gap(s, leaf_of(p), at, end - at, 0, &to))
        return false;
    p->leaf->count = (uint16_t)(p->leaf->count - n);
    return shm_seq_recount(s, p) && join(s, p);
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
        if (!cut_leaf(&s, &p, i, m))
            return false;
        n -= m;
    }
    return true;
}

/* Releases the blobs of n elements from offset `at` on that equal e. */
static bool
release_equal(const struct shm_seq *s, const struct leaf_sh *f, size_t at, uint64_t n,
    const struct type_element *e)
{
    if (!type_element_is_long(e))
        return true;
    for (; n > 0; n--) {
        const uint8_t *element = run_of(f) + at;
        if (type_elements_equal(s->region, element, e) && !release(s, element))
            return false;
        at += type_elements_size(element);
    }
    return true;
}

/* Removes what equals e from the path's leaf, n elements from the i-th on. However many go, the rest is written once, into a
 * fresh leaf: that many of these must not fill the journal. */
static bool
remove_in_leaf(const struct shm_seq *s, struct shm_path *p, const struct type_element *e,
    unsigned i, unsigned n)
{
    uint8_t without[FULL > ELEMENT_BYTES_MAX ? FULL : ELEMENT_BYTES_MAX];
    const struct leaf_sh *old = leaf_of(p);
    uint32_t count = old->head.count;
    size_t at = type_elements_seek(run_of(old), used_of(old), count, i);
    size_t used = type_list_without(
        s->region, without, run_of(old), used_of(old), at, n, e, &count);
    if (count == old->head.count)
        return true;
    if (!release_equal(s, old, at, n, e))
        return false;
    if (count == 0)
        return shm_seq_splice(s, p, 1, NULL, 0);
    return deal(s, p, 1, without, used, old->head.refers, false);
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

/* ---- what leaves refer to ---------------------------------------------------------------------------------------- */

static bool
free_blobs(struct shm_tx *tx, unsigned shard, const struct shm_leaf_sh *leaf)
{
    const struct leaf_sh *f = (const void *)leaf;
    struct type_element_blob_sh b;
    for (const uint8_t *p = run_of(f), *end = f->bytes + f->to; p < end; p += type_elements_size(p))
        if (type_elements_blob(p, &b) && !shm_blob_free(tx, shard, &b.blob))
            return false;
    return true;
}

static void
each_blob(struct shm_leaf_sh *leaf, shm_leaf_blob_fn *fn, void *arg)
{
    struct leaf_sh *f = (void *)leaf;
    for (uint8_t *p = f->bytes + f->from; p < f->bytes + f->to; p += type_elements_size(p))
        if (p[0] == TYPE_ELEMENT_BLOB)
            fn(arg, p + 1);
}

static const char *
check_leaf(const struct shm_region *r, const struct shm_leaf_sh *leaf, size_t room, shm_ref_fn *fn,
    void *arg)
{
    const struct leaf_sh *f = (const void *)leaf;
    struct type_element_blob_sh b;
    unsigned count = 0;
    (void)r;
    if (f->from > f->to || f->to > f->room || HEAD + f->room > room ||
        (f->room > FULL && leaf->count != 1))
        return "a leaf of a list has invalid bounds";
    for (size_t at = f->from, n; at < f->to; at += n, count++) {
        if (!(n = type_elements_check(f->bytes + at, f->to - at)))
            return "an element of a list is damaged";
        if (!type_elements_blob(f->bytes + at, &b))
            continue;
        if (!f->head.refers || b.blob.len <= TYPE_ELEMENT_MAX || b.blob.len > SHM_BLOB_MAX)
            return "a long element of a list is damaged";
        fn(arg, SHM_REF_BLOB, b.blob.root, &b.blob);
    }
    return count == leaf->count ? NULL : "a leaf of a list has a wrong element count";
}

void
type_list_init(void)
{
    static const struct shm_leaf_ops ops = {
        .free = free_blobs, .check = check_leaf, .blobs = each_blob};
    shm_seq_set_leaf_ops(TYPE_LIST_LEAF, &ops);
}
