/* shm_hollow.c - see shm_hollow.h. */
#include "shm/alloc/shm_hollow.h"

#include <fcntl.h>
#include <unistd.h>

#include "shm/alloc/shm_back.h"
#include "shm/shm_crash.h"
#include "shm/alloc/shm_epoch.h"
#include "shm/alloc/shm_span.h"

#define LARGE_EXTENTS 128u /* a region with so many */
#define MOST_OF_EXTENT (SHM_SPANS_PER_EXTENT / 2)

static void
add_hollow_count(struct shm_region *r, uint64_t spans)
{
    atomic_fetch_add(&shm_hollow_of(r->header)->spans, spans);
}

static bool
is_hollow(const struct shm_region *r, uint64_t span)
{
    return shm_span_word_state(atomic_load(&r->span_words[span])) == SHM_SPAN_UNCOMMITTED;
}

void
shm_hollow_count(struct shm_region *r)
{
    uint64_t n = 0, end = atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT;
    for (uint64_t s = 0; s < end; s++)
        n += is_hollow(r, s);
    atomic_store(&shm_hollow_of(r->header)->spans, n);
    atomic_store(&shm_hollow_of(r->header)->refused, 0);
    atomic_store(&shm_hollow_of(r->header)->taker, 0);
}

/* ---- releasing memory ------------------------------------------------------------------------ */

static void
claim_free_spans(
    struct shm_region *r, unsigned slot, uint64_t extent, struct shm_hollow *t, unsigned n)
{
    uint64_t first = extent * SHM_SPANS_PER_EXTENT;
    for (uint64_t s = first; s < first + SHM_SPANS_PER_EXTENT && t->n < n; s++) {
        uint64_t seen = atomic_load(&r->span_words[s]);
        uint64_t word = shm_span_word(
            shm_span_word_generation(seen) + 1, (uint16_t)slot, SHM_CLASS_WHOLE, SHM_SPAN_CLAIMED);
        if (shm_span_word_state(seen) != SHM_SPAN_FREE || !shm_span_swap(r, s, seen, word))
            continue;
        t->span[t->n] = s;
        t->word[t->n++] = word;
    }
}

unsigned
shm_hollow_begin(struct shm_region *r, unsigned slot, struct shm_hollow *t, unsigned n)
{
    uint64_t extents = atomic_load(&r->header->committed_extents);
    uint32_t least = extents >= LARGE_EXTENTS ? MOST_OF_EXTENT : 1;
    xassert(t->n == 0 && n <= SHM_HOLLOW_MAX);
    if (r->header->page_kind == SHM_PAGES_HUGETLB) /* huge pages cannot be freed in part */
        return 0;
    atomic_store(&shm_hollow_of(r->header)->taker, slot + 1);
    for (uint64_t i = extents; i-- > 0 && t->n < n;)
        if (atomic_load_explicit(&r->extent_hints[i], memory_order_relaxed) >= least)
            claim_free_spans(r, slot, i, t, n);
    if (t->n > 0)
        t->epoch = shm_epoch_raise(r);
    else
        atomic_store(&shm_hollow_of(r->header)->taker, 0);
    return t->n;
}

void
shm_hollow_cancel(struct shm_region *r, struct shm_hollow *t)
{
    while (t->n > 0) {
        t->n--;
        shm_span_unclaim(r, t->span[t->n], t->word[t->n]);
    }
    atomic_store(&shm_hollow_of(r->header)->taker, 0);
}

/* If the system refuses, the pages stay, and the span still has them when it is filled. A page of
 * 64 KiB has two spans, and goes only if one hole covers both. Nobody else fills hollow spans
 * meanwhile. */
static void
punch_spans(const struct shm_region *r, uint64_t first, uint64_t end)
{
    const uint64_t page = (uint64_t)sysconf(_SC_PAGESIZE);
    while (shm_span_off(r, first) % page != 0 && is_hollow(r, first - 1))
        first--;
    while (shm_span_off(r, end) % page != 0 && is_hollow(r, end))
        end++;
    fallocate(r->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)shm_span_off(r, first),
        (off_t)((end - first) * SHM_SPAN_BYTES));
}

bool
shm_hollow_finish(struct shm_region *r, unsigned slot, struct shm_hollow *t)
{
    if (t->n == 0)
        return true;
    if (!shm_epoch_passed(r, t->epoch, slot))
        return false;
    for (unsigned i = 0, from = 0; i < t->n; i++) {
        uint64_t word = shm_span_word(
            shm_span_word_generation(t->word[i]) + 1, 0, 0, SHM_SPAN_UNCOMMITTED);
        bool swapped = shm_span_swap(r, t->span[i], t->word[i], word);
        xassert(swapped);
        if (i + 1 < t->n && t->span[i + 1] == t->span[i] + 1)
            continue;
        SHM_POINT();
        punch_spans(r, t->span[from], t->span[i] + 1); /* neighbours at once */
        from = i + 1;
    }
    add_hollow_count(r, t->n);
    atomic_store(&shm_hollow_of(r->header)->taker, 0);
    t->n = 0;
    t->filled = 0; /* the first extents are filled first */
    return true;
}

void
shm_hollow_take(struct shm_region *r, uint64_t span, uint64_t word)
{
    _Atomic uint64_t *tails = &shm_hollow_of(r->header)->tail_bytes;
    uint64_t hollow = shm_span_word(shm_span_word_generation(word) + 1, 0, 0, SHM_SPAN_UNCOMMITTED);
    if (!shm_span_swap(r, span, word, hollow))
        return;
    punch_spans(r, span, span + 1);
    add_hollow_count(r, 1);
    if (atomic_load(tails) > SHM_SPAN_BYTES) /* about right until the next survey counts */
        atomic_fetch_sub(tails, SHM_SPAN_BYTES);
}

/* ---- backing spans again --------------------------------------------------------------------- */

/* Backs the hollow spans alone, neighbours at once: trimmed ones between them keep their holes. */
static bool
back_hollow_spans(struct shm_region *r, uint64_t extent)
{
    uint64_t from = extent * SHM_SPANS_PER_EXTENT, end = from + SHM_SPANS_PER_EXTENT;
    bool ok = !SHM_FAILS() && shm_region_has_room(r);
    for (uint64_t s = from; s <= end && ok; s++) {
        if (s < end && is_hollow(r, s))
            continue;
        ok = s == from || shm_back(r, r->base + shm_span_off(r, from), (s - from) * SHM_SPAN_BYTES);
        from = s + 1;
    }
    return ok;
}

static bool
has_hollow(const struct shm_region *r, uint64_t extent)
{
    uint64_t first = extent * SHM_SPANS_PER_EXTENT, s = first;
    while (s < first + SHM_SPANS_PER_EXTENT && !is_hollow(r, s))
        s++;
    return s < first + SHM_SPANS_PER_EXTENT;
}

/* The next extent that has hollow spans, from where the last one was; UINT64_MAX: none has. */
static uint64_t
find_hollow_extent(const struct shm_region *r, const struct shm_hollow *t)
{
    uint64_t extents = atomic_load(&r->header->committed_extents);
    for (uint64_t i = 0; i < extents; i++)
        if (has_hollow(r, (t->filled + i) % extents))
            return (t->filled + i) % extents;
    return UINT64_MAX;
}

bool
shm_hollow_fill(struct shm_region *r, struct shm_hollow *t)
{
    uint64_t extent = shm_hollow_spans(r->header) > 0 ? find_hollow_extent(r, t) : UINT64_MAX;
    uint64_t filled = 0;
    if (extent == UINT64_MAX)
        return false;
    t->filled = extent;
    bool ok = back_hollow_spans(r, extent);
    atomic_store(&shm_hollow_of(r->header)->refused, !ok);
    uint64_t first = extent * SHM_SPANS_PER_EXTENT;
    for (uint64_t s = first; s < first + SHM_SPANS_PER_EXTENT && ok; s++) {
        uint64_t word = atomic_load(&r->span_words[s]);
        if (shm_span_word_state(word) == SHM_SPAN_UNCOMMITTED)
            filled += shm_span_swap(
                r, s, word, shm_span_word(shm_span_word_generation(word) + 1, 0, 0, SHM_SPAN_FREE));
    }
    add_hollow_count(r, -filled);
    return ok;
}
