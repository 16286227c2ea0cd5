/* type_zset_pack.c - small sorted sets: pairs of member and score, in order, in the key's entry.
 *
 * Scores are written as Redis's listpacks have them: a whole number as an integer, another as its text. So
 * there is no -0 here. Everything goes from pair to pair; there are a few hundred at most.
 *
 * Process: workers, loaders. Locks: the shard's; reading works on a private copy too. Crash: class T. Fails:
 * tx->want.
 */
#include "lib/base/real.h"
#include "runtime/value/type_build.h"
#include "runtime/value/type_run.h"
#include "types/zset/type_zset_parts.h"

#define SKIPPED_PAIRS 7u /* between two scores that a search reads; skipping costs much less */

/* ---- scores ----------------------------------------------------------------------------------------- */

/* Makes the element of a score; its text lies in `text`. */
static void
score_element(struct type_element *e, double score, char text[REAL_CHARS])
{
    type_element_of(e, text, real_write_packed(score, text));
}

static double
score_at(const uint8_t *p)
{
    int64_t whole;
    struct string_view v;
    double score = 0;
    if (type_elements_int(p, &whole))
        return (double)whole;
    type_elements_view(&v, NULL, p);
    xassert(v.bytes && real_read(v.bytes, v.len, &score));
    return score;
}

/* ---- pairs ------------------------------------------------------------------------------------------ */

struct run {
    const uint8_t *bytes;
    size_t used;
};

static struct run
run_of(const struct type_at *z)
{
    if (!z->entry)
        return (struct run){(const uint8_t *)"", 0};
    return (struct run){type_run_bytes(z->entry), type_run_used(z->entry)};
}

static uint32_t
count_of(const struct type_at *z)
{
    return z->entry ? type_run_count(z->entry) : 0;
}

static size_t
score_offset(const struct run *r, size_t pair)
{
    return pair + type_elements_size(r->bytes + pair);
}

static inline size_t
next_pair(const struct run *r, size_t pair)
{
    size_t score = score_offset(r, pair);
    return score + type_elements_size(r->bytes + score);
}

static size_t
pair_before(const struct run *r, size_t pair)
{
    for (unsigned i = 0; i < 2 && pair > 0; i++)
        pair -= type_elements_size_before(r->bytes + pair);
    return pair;
}

/* The pair of a rank, which may be the end. */
static size_t
pair_at(const struct type_at *z, const struct run *r, uint64_t rank)
{
    return type_elements_seek(r->bytes, r->used, 2 * (uint64_t)count_of(z), 2 * rank);
}

bool
type_zset_pack_find(const struct type_at *z, struct type_zset_spot *s)
{
    struct type_element name;
    struct run r = run_of(z);
    type_element_of(&name, s->name, s->len);
    s->at = type_elements_find(z->region, r.bytes, r.used, 0, 2, &name);
    s->found = s->at < r.used;
    if (s->found)
        s->score = score_at(r.bytes + score_offset(&r, s->at));
    return s->found;
}

uint64_t
type_zset_pack_rank(const struct type_at *z, const struct type_zset_spot *s)
{
    struct run r = run_of(z);
    uint64_t rank = 0;
    for (size_t at = 0; at < s->at; at = next_pair(&r, at))
        rank++;
    return rank;
}

/* ---- changes ---------------------------------------------------------------------------------------- */

size_t
type_zset_pack_size_with(const struct type_at *z, const struct type_zset_spot *s, double score)
{
    struct type_element name, number;
    char text[REAL_CHARS];
    struct run r = run_of(z);
    type_element_of(&name, s->name, s->len);
    score_element(&number, score, text);
    size_t old = s->found ? next_pair(&r, s->at) - s->at : 0;
    return r.used - old + name.size + number.size;
}

/* Does a member with this score belong in front of a pair? */
static bool
is_in_front(const struct type_at *z, const struct run *r, size_t pair,
    const struct type_zset_spot *s, double score)
{
    double other = score_at(r->bytes + score_offset(r, pair));
    return other > score ||
        (other == score && type_elements_compare(z->region, r->bytes + pair, s->name, s->len) > 0);
}

/* Where a member with this score belongs; what comes in order goes to the end. */
static size_t
place_of(const struct type_at *z, const struct type_zset_spot *s, double score)
{
    struct run r = run_of(z);
    size_t at = 0;
    if (r.used == 0 || !is_in_front(z, &r, pair_before(&r, r.used), s, score))
        return r.used;
    for (size_t ahead = 0; ahead < r.used && !is_in_front(z, &r, ahead, s, score);) {
        at = ahead = next_pair(&r, ahead);
        for (unsigned i = 0; i < SKIPPED_PAIRS && ahead < r.used; i++)
            ahead = next_pair(&r, ahead);
    }
    while (!is_in_front(z, &r, at, s, score))
        at = next_pair(&r, at);
    return at;
}

/* Removes the pairs between two offsets. */
static bool
cut(struct type_at *z, size_t from, size_t to, uint32_t pairs)
{
    return type_run_edit(z, TYPE_ZSET_PACK, count_of(z) - pairs, from, to - from, NULL, 0);
}

bool
type_zset_pack_remove(struct type_at *z, const struct type_zset_spot *s)
{
    struct run r = run_of(z);
    return cut(z, s->at, next_pair(&r, s->at), 1);
}

bool
type_zset_pack_put(struct type_at *z, const struct type_zset_spot *s, double score)
{
    struct type_element pair[2];
    char text[REAL_CHARS];
    if (s->found && !type_zset_pack_remove(z, s))
        return false;
    type_element_of(&pair[0], s->name, s->len);
    score_element(&pair[1], score, text);
    return type_run_edit(z, TYPE_ZSET_PACK, count_of(z) + 1, place_of(z, s, score), 0, pair, 2);
}

bool
type_zset_pack_remove_ranks(struct type_at *z, struct type_zset_ranks ranks)
{
    struct run r = run_of(z);
    size_t from = pair_at(z, &r, ranks.from), to = pair_at(z, &r, ranks.from + ranks.count);
    return cut(z, from, to, (uint32_t)ranks.count);
}

/* ---- a new run ---------------------------------------------------------------------------------------- */

bool
type_zset_pack_gather(struct type_take *t, const char *name, size_t len, double score)
{
    const struct type_at *z = &t->at;
    const struct type_zset_spot s = {.name = name, .len = len};
    struct type_element pair[2];
    char text[REAL_CHARS];
    if (len > TYPE_ELEMENTS_ENTRY_MAX)
        return false;
    type_element_of(&pair[0], name, len);
    score_element(&pair[1], score, text);
    const size_t size = pair[0].size + pair[1].size;
    if (t->gathered.len + size > type_run_limit(z))
        return false;
    if (!type_build_reserve(t, &t->gathered, size))
        return false;
    uint8_t *bytes = (uint8_t *)t->gathered.data;
    const struct run r = {bytes, t->gathered.len};
    if (r.used > 0 &&
        (is_in_front(z, &r, pair_before(&r, r.used), &s, score) ||
            type_elements_find(z->region, r.bytes, r.used, 0, 2, &pair[0]) < r.used))
        return false;
    type_element_write(type_element_write(bytes + r.used, &pair[0]), &pair[1]);
    t->gathered.len += size;
    return true;
}

/* ---- ranges ----------------------------------------------------------------------------------------- */

struct type_zset_ranks
type_zset_pack_by_score(const struct type_at *z, const struct type_zset_scores *range)
{
    struct run r = run_of(z);
    struct type_zset_ranks ranks = {0, 0};
    for (size_t at = 0; at < r.used; at = next_pair(&r, at)) {
        double score = score_at(r.bytes + score_offset(&r, at));
        if (type_zset_is_above(score, range))
            break;
        if (type_zset_is_below(score, range))
            ranks.from++;
        else
            ranks.count++;
    }
    return ranks;
}

/* Does the member at p come before the lower end of a range of names, behind the higher one? */
static bool
is_name_below(const struct type_at *z, const uint8_t *p, const struct type_zset_name *min)
{
    if (min->kind != TYPE_ZSET_NAME)
        return min->kind == TYPE_ZSET_HIGHEST;
    int order = type_elements_compare(z->region, p, min->name, min->len);
    return min->open ? order <= 0 : order < 0;
}

static bool
is_name_above(const struct type_at *z, const uint8_t *p, const struct type_zset_name *max)
{
    if (max->kind != TYPE_ZSET_NAME)
        return max->kind == TYPE_ZSET_LOWEST;
    int order = type_elements_compare(z->region, p, max->name, max->len);
    return max->open ? order >= 0 : order > 0;
}

/* The range is looked for from one end: over the members in front of it and those to be skipped, then up to the first one
 * behind it. So with names that are out of order the same is found as in Redis, which first looks whether the last and the
 * first member allow any. */
struct type_zset_ranks
type_zset_pack_by_name(
    const struct type_at *z, const struct type_zset_names *range, bool reverse, uint64_t skip)
{
    struct run r = run_of(z);
    uint64_t n = count_of(z), front = 0, count = 0;
    size_t last = pair_at(z, &r, n - 1), at = reverse ? last : 0;
    bool begun = false;
    if (is_name_below(z, r.bytes + last, &range->min) || is_name_above(z, r.bytes, &range->max))
        return (struct type_zset_ranks){0, 0};
    for (; front + count < n; at = reverse ? pair_before(&r, at) : next_pair(&r, at)) {
        bool below = is_name_below(z, r.bytes + at, &range->min);
        bool above = is_name_above(z, r.bytes + at, &range->max);
        if (!begun && (reverse ? above : below)) {
            front++;
            continue;
        }
        if ((reverse ? below : above) && (!begun || skip == 0))
            break;
        begun = true;
        if (skip > 0) {
            front++;
            skip--;
        } else {
            count++;
        }
    }
    return (struct type_zset_ranks){reverse ? n - front - count : front, count};
}

/* ---- walks ------------------------------------------------------------------------------------------ */

void
type_zset_pack_walk_begin(struct type_zset_walk *w, uint64_t rank)
{
    struct run r = run_of(w->z);
    w->run = r.bytes;
    w->used = r.used;
    w->at = pair_at(w->z, &r, w->reverse ? rank + 1 : rank); /* reverse: it goes before it gives */
}

bool
type_zset_pack_walk_next(struct type_zset_walk *w)
{
    struct run r = {w->run, w->used};
    if (w->at == (w->reverse ? 0 : w->used))
        return false;
    if (w->reverse)
        w->at = pair_before(&r, w->at);
    size_t score = score_offset(&r, w->at);
    type_elements_view(&w->name, w->z->region, w->run + w->at);
    w->score = score_at(w->run + score);
    if (!w->reverse)
        w->at = next_pair(&r, w->at);
    return true;
}
