/* type_vectors_search.c - who is near (contract: type_vectors.h).
 *
 * The best so far stand in order; the next one whose links are followed is the nearest that was not looked
 * at yet. For each member the processor is told first which words are coming, then which entries: their
 * memory arrives while others are compared.
 *
 * A search that would look at much of the set anyway looks at everybody, which is exact and as fast.
 *
 * Process: workers, loaders. Locks: none. Crash: changes nothing. Fails: private memory.
 */
#include <math.h>
#include <stdlib.h>

#include "types/vector/type_vectors_parts.h"

#define CACHE_LINE 64u
#define NAME_BYTES 16u             /* of a member, about; its links are not compared */
#define SCAN_SHARE 4u              /* of the members that a search of this effort would meet */
#define CROWDED_SHARE 4u           /* of the places, which copies of one vector take */
#define REST_EVERY 4096u           /* members */
#define REST_FILTERED (256u << 10) /* bytes of attributes */

/* A processor follows only some dozen cache lines at once. To fetch all neighbours before the first
 * is compared took a third longer with 784 dimensions. */
#define FETCHED_BYTES 2048u /* of members, ahead of the one that is compared */
#define FETCHED_LINK_BYTES 128u

/* ---- room ------------------------------------------------------------------------------------ */

static bool
make_room(struct type_vectors_search *f, const struct type_vectors *s, uint32_t best)
{
    size_t words = s->words.used / 64 + 1;
    if (best > f->room) {
        struct type_vectors_found *found = realloc(f->found, best * sizeof *found);
        if (!found)
            return false;
        f->found = found;
        f->room = best;
    }
    if (words > f->words) {
        uint64_t *seen = realloc(f->seen, words * sizeof *seen);
        f->seen = seen ? seen : f->seen;
        uint32_t *marked = realloc(f->marked, (words * 64 + 1) * sizeof *marked);
        f->marked = marked ? marked : f->marked;
        if (!seen || !marked)
            return false;
        memset(f->seen + f->words, 0, (words - f->words) * sizeof *seen);
        f->words = words;
    }
    f->best = best;
    f->n = 0;
    return true;
}

/* ---- the best so far ------------------------------------------------------------------------- */

/* Is the member met for the first time? */
static inline bool
mark(struct type_vectors_search *f, uint32_t number)
{
    uint64_t bit = 1ull << number % 64;
    if (number / 64 >= f->words)
        return false;
    const bool is_new = !(f->seen[number / 64] & bit); /* no branch: it could not be predicted */
    f->seen[number / 64] |= bit;
    f->marked[f->nmarked] = number;
    f->nmarked += is_new;
    return is_new;
}

static void
forget_marks(struct type_vectors_search *f)
{
    while (f->nmarked)
        f->seen[f->marked[--f->nmarked] / 64] = 0;
}

/* Returns the place that it got; f->best: it is not among them. */
static inline uint32_t
keep(struct type_vectors_search *f, float near, uint32_t number)
{
    struct type_vectors_found *found = f->found;
    if (f->n == f->best && near <= found[f->n - 1].near)
        return f->best;
    uint32_t at = f->n < f->best ? f->n++ : f->n - 1;
    for (; at > 0 && found[at - 1].near < near; at--)
        found[at] = found[at - 1];
    found[at] = (struct type_vectors_found){.near = near, .number = number & INT32_MAX};
    return at;
}

static int
compare_found(const void *a, const void *b)
{
    const struct type_vectors_found *x = a, *y = b;
    if (x->near != y->near)
        return x->near < y->near ? 1 : -1;
    return (x->number > y->number) - (x->number < y->number);
}

/* ---- the graph ------------------------------------------------------------------------------- */

struct walk {
    struct type_vectors_search *f;
    const struct type_vectors *s;
    const struct type_vectors_sought *q;
    type_vectors_dot_fn *dot;
    bool on_bytes; /* it compares the bytes behind floats */
};

static inline float
near_on_walk(const struct walk *w, const struct view *v)
{
    return w->on_bytes ? near_bytes(w->s, w->dot, w->q, v, w->s->exact)
                       : near_view(w->s, w->dot, w->q, v);
}

/* An entry begins anywhere in a cache line, so it may reach into one more. */
static inline void
fetch_ahead(const char *from, uint32_t bytes)
{
    for (uint32_t at = 0; at < bytes; at += CACHE_LINE)
        __builtin_prefetch(from + at);
    __builtin_prefetch(from + bytes - 1);
}

/* Fetches what the walk will compare of a member, which may have gone (NULL). */
static inline void
fetch_member(const struct walk *w, const struct shm_entry_sh *e)
{
    const struct type_vectors *s = w->s;
    const uint32_t head = sizeof *e + sizeof(struct type_vectors_node_sh);
    const char *at = (const char *)e;
    if (!e)
        return;
    if (s->row >= SHM_BLOCK_MAX) {
        fetch_ahead(at, head + NAME_BYTES);
    } else if (w->on_bytes) {
        fetch_ahead(at, head + NAME_BYTES);
        fetch_ahead(at + head + s->exact, NAME_BYTES + s->row - s->exact);
    } else {
        fetch_ahead(at, head + NAME_BYTES + s->exact);
    }
}

/* How many members the walk fetches before it compares them. */
static inline uint32_t
members_ahead(const struct walk *w)
{
    uint32_t compared = w->on_bytes ? w->s->row - w->s->exact : w->s->exact;
    return 1 + FETCHED_BYTES / (compared + CACHE_LINE);
}

/* Looks at all neighbours that were not met before. Returns the first place that one of them got. */
static uint32_t
look_around(const struct walk *w, uint32_t number, uint32_t level)
{
    uint32_t link[TYPE_VECTORS_LINKS_MAX], who[TYPE_VECTORS_LINKS_MAX], n = 0, first = w->f->best;
    const uint64_t *word[TYPE_VECTORS_LINKS_MAX];
    const struct shm_entry_sh *e[TYPE_VECTORS_LINKS_MAX];
    struct view v;
    if (!view_number(w->s, number, &v))
        return first;
    uint32_t links = links_of(&v, level, link), ahead = members_ahead(w), unseen = 0;
    for (uint32_t i = 0; i < links; i++) {
        link[unseen] = link[i];
        unseen += mark(w->f, link[i]);
    }
    for (uint32_t i = 0; i < unseen; i++)
        if ((word[n] = word_of(w->s, link[i]))) {
            __builtin_prefetch(word[n]);
            who[n++] = link[i];
        }
    for (uint32_t i = 0; i < n; i++) {
        e[i] = entry_at(w->s, word[i]);
        if (i < ahead)
            fetch_member(w, e[i]);
        else
            __builtin_prefetch(e[i]);
    }
    for (uint32_t i = 0; i < n; i++) {
        if (i + ahead < n)
            fetch_member(w, e[i + ahead]);
        if (!view_entry(w->s, e[i], &v) || v.node.level < level)
            continue;
        uint32_t place = keep(w->f, near_on_walk(w, &v), who[i]);
        if (place < w->f->best) /* its links are likely to be followed */
            fetch_ahead(v.at + v.links, FETCHED_LINK_BYTES);
        first = place < first ? place : first;
    }
    return first;
}

static void
search_level(const struct walk *w, uint32_t level)
{
    struct type_vectors_search *f = w->f;
    for (uint32_t i = 0; i < f->n; i++)
        f->found[i].done = 0;
    for (uint32_t at = 0, looked = 0; at < f->n;) {
        if (f->found[at].done) {
            at++;
            continue;
        }
        f->found[at].done = 1;
        uint32_t first = look_around(w, f->found[at].number, level);
        at = first <= at ? first : at + 1;
        if (f->rest && ++looked % (REST_EVERY / 16) == 0)
            f->rest(f->arg);
    }
}

/* From the set's entry down to above this level, always to the nearest. */
static bool
descend(const struct walk *w, uint32_t level)
{
    struct type_vectors_search *f = w->f;
    uint32_t best = f->best, number = w->s->words.entry;
    struct view v;
    if (!view_number(w->s, number, &v))
        return false;
    float near = near_on_walk(w, &v);
    for (uint32_t l = w->s->words.levels; l > level; l--) {
        f->best = 1;
        f->n = 0;
        mark(f, number);
        keep(f, near, number);
        search_level(w, l);
        near = f->found[0].near;
        number = f->found[0].number;
        forget_marks(f);
    }
    f->best = best;
    f->n = 0;
    mark(f, number);
    keep(f, near, number);
    return true;
}

/* Fills f->found with the nearest of a level. */
static void
search_graph(const struct walk *w, uint32_t level)
{
    if (descend(w, level))
        search_level(w, level);
    forget_marks(w->f);
}

/* Orders what a walk on bytes has found by floats. False: the errors of the bytes were too large
 * for the distances between these members, so the walk may have missed nearer ones. */
static bool
order_by_floats(const struct walk *w)
{
    struct type_vectors_search *f = w->f;
    const uint32_t n = f->n;
    float least = INFINITY, most = -INFINITY; /* of the errors */
    f->n = 0;
    for (uint32_t i = 0; i < n; i++) { /* keep writes no further than place i */
        const struct type_vectors_found rough = f->found[i];
        struct view v;
        if (i + 1 < n)
            fetch_member(w, entry_at(w->s, word_of(w->s, f->found[i + 1].number)));
        if (!view_number(w->s, rough.number, &v))
            continue;
        float near = near_on_walk(w, &v), error = near - rough.near;
        least = error < least ? error : least;
        most = error > most ? error : most;
        keep(f, near, rough.number);
    }
    return f->n > 0 && 4 * (most - least) < f->found[0].near - f->found[f->n - 1].near;
}

/* Fills f->found with the nearest members, and their exact distances. */
static void
search_nearest(const struct walk *w)
{
    if (w->s->words.has_bytes) {
        struct walk rough = *w;
        rough.on_bytes = true;
        search_graph(&rough, 0);
        if (order_by_floats(w))
            return;
    }
    search_graph(w, 0);
}

bool
type_vectors_are_copies(const struct type_vectors *s, const struct type_vectors_found *a,
    const struct type_vectors_found *b)
{
    struct type_vectors_sought q;
    struct view one, other;
    if (a->near != b->near || !view_number(s, a->number, &one) ||
        !view_number(s, b->number, &other))
        return false;
    type_vectors_dot_fn *dot = type_vectors_dot_bytes();
    type_vectors_seek_view(s, &one, &q);
    return near_view(s, dot, &q, &one) == near_view(s, dot, &q, &other);
}

/* Copies of one vector that fill the last places may have ended the walk before it found a way out
 * of them. Returns the width of the walk that is to follow then, else 0. */
static uint32_t
next_width(const struct type_vectors_search *f, const struct type_vectors *s)
{
    const uint32_t n = f->n;
    if (n < f->best || n < CROWDED_SHARE || n >= SORTED_MAX ||
        !type_vectors_are_copies(s, &f->found[n - 1 - n / CROWDED_SHARE], &f->found[n - 1]))
        return 0;
    return 4 * n < SORTED_MAX ? 4 * n : SORTED_MAX;
}

/* ---- everybody ------------------------------------------------------------------------------- */

static bool
is_wanted(struct type_vectors_search *f, const struct type_vectors *s, const struct view *v)
{
    if (!f->wants)
        return true;
    uint32_t n = v->len - v->attributes;
    if (n == 0 || n > sizeof f->attributes)
        return false;
    view_copy(s, v, v->attributes, n, f->attributes); /* it may change meanwhile */
    f->filtered += n;
    return f->wants(f->arg, f->attributes, n);
}

/* Between two members, when the caller has no view. */
static void
rest_if_due(struct type_vectors_search *f, bool is_due)
{
    if (f->rest && (is_due || f->filtered >= REST_FILTERED)) {
        f->filtered = 0;
        f->rest(f->arg);
    }
}

/* Many are not kept in order, but sorted in the end. */
static void
scan(const struct walk *w)
{
    struct type_vectors_search *f = w->f;
    bool sorts = f->best > SORTED_MAX;
    bool was_large = false; /* such a member takes as long as hundreds of usual ones */
    for (uint32_t number = 0; number < w->s->words.used; number++) {
        struct view v;
        rest_if_due(f, number % REST_EVERY == REST_EVERY - 1 || was_large);
        bool is_member = view_number(w->s, number, &v);
        was_large = is_member && v.blob;
        if (!is_member || !is_wanted(f, w->s, &v))
            continue;
        float near = near_view(w->s, w->dot, w->q, &v);
        if (!sorts)
            keep(f, near, number);
        else if (f->n < f->best)
            f->found[f->n++] = (struct type_vectors_found){
                .near = near, .number = number & INT32_MAX};
    }
    if (sorts)
        qsort(f->found, f->n, sizeof *f->found, compare_found);
}

static struct walk
walk_of(struct type_vectors_search *f, const struct type_vectors *s,
    const struct type_vectors_sought *q)
{
    return (struct walk){.f = f, .s = s, .q = q, .dot = type_vectors_dot_bytes()};
}

/* ---- what is asked for ----------------------------------------------------------------------- */

static bool
scan_all(struct type_vectors_search *f, const struct type_vectors *s,
    const struct type_vectors_sought *q, uint32_t best)
{
    uint32_t room = best > SORTED_MAX ? s->words.used : best; /* sorted: all of them */
    if (!make_room(f, s, room ? room : 1))
        return false;
    struct walk w = walk_of(f, s, q);
    scan(&w);
    f->n = f->n < best ? f->n : best;
    return true;
}

bool
type_vectors_search_level(struct type_vectors_search *f, const struct type_vectors *s,
    const struct type_vectors_sought *q, uint32_t best, uint32_t level)
{
    struct walk w = walk_of(f, s, q);
    for (uint32_t width = best; width > 0; width = next_width(f, s)) {
        if (!make_room(f, s, width))
            return false;
        search_graph(&w, level);
    }
    return true;
}

static bool
walk_graph(struct type_vectors_search *f, const struct type_vectors *s,
    const struct type_vectors_sought *q, uint32_t best)
{
    /* Bytes put some of the nearest behind the last place, so such a walk keeps more. */
    uint32_t width = s->words.has_bytes ? best + best / 4 + 1 : best;
    struct walk w = walk_of(f, s, q);
    for (; width > 0; width = next_width(f, s)) {
        if (!make_room(f, s, width))
            return false;
        search_nearest(&w);
    }
    f->n = f->n < best ? f->n : best;
    return true;
}

bool
type_vectors_search(struct type_vectors_search *f, const struct type_vectors *s,
    const struct type_vectors_sought *q, uint32_t best, bool exact)
{
    f->wants = NULL;
    if (exact || best > SORTED_MAX || best >= s->words.used / SCAN_SHARE)
        return scan_all(f, s, q, best);
    return walk_graph(f, s, q, best);
}

/* Leaves those in f->found that are wanted. */
static void
sift(struct type_vectors_search *f, const struct type_vectors *s)
{
    uint32_t n = 0;
    struct view v;
    for (uint32_t i = 0; i < f->n; i++) {
        rest_if_due(f, false);
        if (view_number(s, f->found[i].number, &v) && is_wanted(f, s, &v))
            f->found[n++] = f->found[i];
    }
    f->n = n;
}

bool
type_vectors_search_wanted(struct type_vectors_search *f, const struct type_vectors *s,
    const struct type_vectors_sought *q, uint32_t best, uint64_t effort, bool exact)
{
    for (uint64_t wide = best;; wide *= 4) { /* wider while too few are wanted */
        wide = wide < effort ? wide : effort > best ? effort : best;
        if (exact || wide > SORTED_MAX || wide >= s->words.used / SCAN_SHARE)
            return scan_all(f, s, q, best);
        if (!walk_graph(f, s, q, (uint32_t)wide))
            return false;
        sift(f, s);
        if (f->n >= best || wide >= effort) {
            f->n = f->n < best ? f->n : best;
            return true;
        }
    }
}

/* A member that has another vector by now may have any distance, so all are sorted again. */
void
type_vectors_search_renew(struct type_vectors_search *f, const struct type_vectors *s,
    const struct type_vectors_sought *q, uint64_t count)
{
    uint32_t n = 0, same = 0, i = 0;
    for (; i < f->n && same < count; i++) {
        const struct shm_entry_sh *e = type_vectors_member(s, f->found[i].number);
        if (!e)
            continue;
        struct type_vectors_found now = f->found[i];
        now.near = type_vectors_near(s, q, e);
        same += now.near == f->found[i].near;
        f->found[n++] = now;
    }
    f->n = n;
    if (same < n)
        qsort(f->found, n, sizeof *f->found, compare_found);
}
