/* type_build.c - the code that the builders of all types share (see type_build.h). */
#include "runtime/value/type_build.h"

#define REST_EVERY 4096u /* items */

bool
type_build_end(struct type_take *t, bool ok)
{
    const struct type_ops *row = type_row_of(t->at.type);
    ok = ok && (!row->finish || row->finish(t));
    buf_destroy(&t->gathered);
    buf_destroy(&t->table[0]);
    buf_destroy(&t->table[1]);
    return ok;
}

static bool
take_piece(void *arg, const struct rdb_piece *p)
{
    struct type_take *t = arg;
    return type_row_of(t->at.type)->take(t, p);
}

bool
type_build_from_pieces(struct type_take *t, const struct type_at *from)
{
    struct type_sink to = {.piece = take_piece, .arg = t, .nodes = true};
    const bool ok = type_row_of(from->type)->give(from, &to);
    type_sink_free(&to);
    return ok;
}

bool
type_build_reserve(struct type_take *t, struct buf *b, size_t bytes)
{
    if (buf_reserve(b, bytes))
        return true;
    t->at.tx->want = SHM_WANT_HEAP;
    return false;
}

/* ---- sorting ---- */

/* A merge sort of its own, because sort_steps.h calls a function for each comparison, and so takes
 * longer than all the rest of a build. */
struct item_sort {
    const struct shm_region *region;
    type_build_tie_fn *tie;
};

static inline bool
sorts_after(
    const struct item_sort *s, const struct type_build_item *a, const struct type_build_item *b)
{
    if (__builtin_expect(a->key == b->key, 0))
        return s->tie && s->tie(s->region, a->ref, b->ref);
    return a->key > b->key;
}

/* Merges the sorted runs from[0 .. middle) and from[middle .. n) into `to`. */
static void
merge_items(const struct item_sort *s, const struct type_build_item *from, size_t middle, size_t n,
    struct type_build_item *to)
{
    size_t left = 0, right = middle, done = 0;
    const bool overlap = middle < n && sorts_after(s, &from[middle - 1], &from[middle]);
    while (overlap && left < middle && right < n) {
        const size_t takes_right = sorts_after(s, &from[left], &from[right]);
        to[done++] = from[takes_right ? right : left];
        right += takes_right;
        left += 1 - takes_right;
        if (done % REST_EVERY == 0)
            shm_region_rest(s->region);
    }
    while (left < middle)
        to[done++] = from[left++];
    while (right < n)
        to[done++] = from[right++];
}

/* STORE commands often give their members in order, and DUMP gives them in reverse. */
static bool
is_one_run(const struct item_sort *s, const struct type_build_item *items, size_t n, bool falling)
{
    for (size_t i = 1; i < n; i++) {
        if (sorts_after(s, &items[i - 1], &items[i]) != falling)
            return false;
        if (i % REST_EVERY == 0)
            shm_region_rest(s->region);
    }
    return true;
}

static void
reverse_items(struct type_build_item *items, size_t n)
{
    for (size_t i = 0; i < n / 2; i++) {
        const struct type_build_item first = items[i];
        items[i] = items[n - 1 - i];
        items[n - 1 - i] = first;
    }
}

bool
type_build_sort(struct type_take *t, type_build_tie_fn *tie)
{
    const struct item_sort s = {t->at.region, tie};
    const size_t n = type_build_item_count(t);
    if (is_one_run(&s, type_build_items(t), n, false))
        return true;
    if (is_one_run(&s, type_build_items(t), n, true)) {
        reverse_items(type_build_items(t), n);
        return true;
    }
    t->table[1].len = 0;
    if (!type_build_reserve(t, &t->table[1], t->table[0].len))
        return false;
    t->table[1].len = t->table[0].len;
    for (size_t width = 1; width < n; width *= 2) {
        const struct buf merged = t->table[1];
        struct type_build_item *from = type_build_items(t), *to = (void *)merged.data;
        for (size_t at = 0; at < n; at += 2 * width) {
            const size_t both = n - at < 2 * width ? n - at : 2 * width;
            merge_items(&s, from + at, both < width ? both : width, both, to + at);
            if (at % REST_EVERY == 0)
                shm_region_rest(s.region);
        }
        t->table[1] = t->table[0];
        t->table[0] = merged;
    }
    xassert_debug(is_one_run(&s, type_build_items(t), n, false));
    return true;
}
