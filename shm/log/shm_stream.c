/* shm_stream.c - see shm_stream.h.
 *
 * A span is claimed, filled in part, made USED, and named by the table, in this order; it is taken
 * out of the table before it is freed. So whatever a dead writer leaves is either swept with its
 * slot's claims, or a USED span of the stream's that no entry names, which the next writer finds.
 */
#include "shm/log/shm_stream.h"

#include <string.h>
#include <time.h>

#include "shm/alloc/shm_alloc.h"
#include "shm/shm_crash.h"
#include "shm/alloc/shm_span.h"

#define POOL_TRIES 500u /* for a span that is being committed */
#define POOL_TRY_NS 100000

struct shm_stream_place
shm_stream_place(const struct shm_stream_sh *sh)
{
    for (;;) { /* the place that counts is written again only behind the next one */
        uint64_t now = atomic_load_explicit(&sh->now, memory_order_acquire);
        struct shm_stream_place p = {.end = atomic_load(&sh->place[now % 2].end),
            .mark = atomic_load(&sh->place[now % 2].mark)};
        if (atomic_load(&sh->now) == now)
            return p;
    }
}

static void
show(struct shm_stream_sh *sh, uint64_t end, uint64_t mark)
{
    uint64_t next = atomic_load(&sh->now) + 1;
    atomic_store(&sh->place[next % 2].end, end);
    SHM_POINT();
    atomic_store(&sh->place[next % 2].mark, mark);
    SHM_POINT();
    atomic_store(&sh->now, next); /* pairs with shm_stream_place */
    SHM_POINT();
}

static _Atomic uint64_t *
entry(const struct shm_stream_sh *sh, uint64_t at)
{
    return (_Atomic uint64_t *)(uintptr_t)&sh->span[at / SHM_SPAN_BYTES % SHM_STREAM_SPANS];
}

/* ---- spans ----------------------------------------------------------------------------------- */

/* Is the span in use, and the stream's? */
static bool
is_ours(const struct shm_region *r, uint64_t span)
{
    uint64_t word = atomic_load(&r->span_words[span]);
    return shm_span_word_state(word) == SHM_SPAN_USED &&
        shm_span_word_owner(word) == SHM_STREAM_OWNER;
}

static void
free_span(struct shm_region *r, uint64_t span)
{
    uint64_t word = atomic_load(&r->span_words[span]);
    if (is_ours(r, span))
        shm_span_swap(
            r, span, word, shm_span_word(shm_span_word_generation(word) + 1, 0, 0, SHM_SPAN_FREE));
}

/* Frees the span of a place, if there is one. Readers who copy from it look at `first` behind that. */
static void
drop(struct shm_stream *s, uint64_t at)
{
    uint64_t named = atomic_exchange(entry(s->sh, at), 0);
    SHM_POINT();
    if (named != 0)
        free_span(s->region, named - 1);
    SHM_POINT();
}

/* Waits for a moment for memory that the housekeeper is committing: the oldest bytes need not go
 * for that. */
static uint64_t
claim_soon(struct shm_stream *s, uint64_t *word)
{
    for (unsigned tries = 0;; tries++) {
        uint64_t span = shm_span_claim(s->region, s->slot, SHM_CLASS_WHOLE, &s->rover, word);
        if (span != UINT64_MAX || tries == POOL_TRIES || shm_alloc_want(s->region) != SHM_WANT_POOL)
            return span;
        nanosleep(&(struct timespec){.tv_nsec = POOL_TRY_NS}, NULL);
    }
}

/* A span that the pool can spare. False: there is none. */
static bool
claim(struct shm_stream *s, uint64_t at)
{
    uint64_t word, span = shm_span_is_scarce(s->region) ? UINT64_MAX : claim_soon(s, &word);
    if (span == UINT64_MAX)
        return false;
    s->region->span_metas[span].unused[0] = at / SHM_SPAN_BYTES;
    shm_span_swap(s->region, span, word,
        shm_span_word(
            shm_span_word_generation(word) + 1, SHM_STREAM_OWNER, SHM_CLASS_WHOLE, SHM_SPAN_USED));
    SHM_POINT();
    atomic_store(entry(s->sh, at), span + 1);
    SHM_POINT();
    return true;
}

/* The span of the oldest bytes, for the newest. False: those are in the same one. */
static bool
reuse(struct shm_stream *s, uint64_t at)
{
    uint64_t first = atomic_load(&s->sh->first);
    uint64_t next = (first / SHM_SPAN_BYTES + 1) * SHM_SPAN_BYTES;
    if (next > at)
        return false;
    atomic_store(&s->sh->first, next);
    SHM_POINT();
    uint64_t named = atomic_exchange(entry(s->sh, first), 0);
    SHM_POINT();
    if (named == 0)
        return false;
    s->region->span_metas[named - 1].unused[0] = at / SHM_SPAN_BYTES;
    atomic_store(entry(s->sh, at), named);
    SHM_POINT();
    return true;
}

/* The span of the oldest bytes goes. */
static void
drop_oldest(struct shm_stream *s)
{
    uint64_t first = atomic_load(&s->sh->first);
    atomic_store(&s->sh->first, /* before the span can be another's; pairs with shm_stream_read */
        (first / SHM_SPAN_BYTES + 1) * SHM_SPAN_BYTES);
    SHM_POINT();
    drop(s, first);
}

/* Does the table have an entry for the span of the next byte? Else the oldest bytes still have it. */
static bool
has_entry(const struct shm_stream *s)
{
    return s->at / SHM_SPAN_BYTES - atomic_load(&s->sh->first) / SHM_SPAN_BYTES < SHM_STREAM_SPANS;
}

/* ---- writing --------------------------------------------------------------------------------- */

/* Does the span hold bytes that are kept? Its meta tells which. Then the table names it, also one
 * that has lost its entries because another program has made it (server/control_lasts.h). */
static bool
is_kept(const struct shm_stream *s, uint64_t span, uint64_t first, uint64_t end)
{
    uint64_t at = s->region->span_metas[span].unused[0] * SHM_SPAN_BYTES, none = 0;
    if (at + SHM_SPAN_BYTES <= first || at >= end)
        return false;
    return atomic_compare_exchange_strong(entry(s->sh, at), &none, span + 1) || none == span + 1;
}

void
shm_stream_begin(struct shm_stream_sh *sh, uint64_t at, uint64_t mark)
{
    show(sh, at, mark);
    atomic_store(&sh->first, at);
}

void
shm_stream_take(struct shm_stream *s, struct shm_region *r, struct shm_stream_sh *sh, unsigned slot)
{
    uint64_t committed = atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT;
    uint64_t first = atomic_load(&sh->first), end = shm_stream_place(sh).end;
    *s = (struct shm_stream){.region = r, .sh = sh, .slot = slot, .at = end};
    if (first > end) /* its writer died while it began anew */
        atomic_store(&sh->first, first = end);
    for (uint64_t i = 0; i < SHM_STREAM_SPANS; i++) {
        uint64_t named = atomic_load(&sh->span[i]);
        if (named != 0 && !(is_ours(r, named - 1) && is_kept(s, named - 1, first, end)))
            atomic_store(&sh->span[i], 0);
    }
    for (uint64_t span = 0; span < committed; span++)
        if (is_ours(r, span) && !is_kept(s, span, first, end))
            free_span(r, span);
}

bool
shm_stream_append(struct shm_stream *s, const char *bytes, size_t n)
{
    uint64_t behind = s->at + n;
    while (n > 0) {
        size_t in = s->at % SHM_SPAN_BYTES, k = SHM_SPAN_BYTES - in;
        k = k < n ? k : n;
        while (!has_entry(s))
            drop_oldest(s);
        if (atomic_load(entry(s->sh, s->at)) == 0 && !claim(s, s->at) && !reuse(s, s->at)) {
            shm_stream_reset(s, behind, shm_stream_place(s->sh).mark);
            return false;
        }
        uint64_t span = atomic_load(entry(s->sh, s->at)) - 1;
        memcpy((char *)shm_at(s->region, shm_span_off(s->region, span)) + in, bytes, k);
        bytes += k;
        s->at += k;
        n -= k;
    }
    return true;
}

void
shm_stream_show(struct shm_stream *s, uint64_t mark)
{
    SHM_POINT();
    show(s->sh, s->at, mark);
}

void
shm_stream_trim(struct shm_stream *s, uint64_t from)
{
    uint64_t end = shm_stream_place(s->sh).end;
    if (from > end)
        from = end;
    while (atomic_load(&s->sh->first) / SHM_SPAN_BYTES < from / SHM_SPAN_BYTES)
        drop_oldest(s);
}

void
shm_stream_reset(struct shm_stream *s, uint64_t at, uint64_t mark)
{
    atomic_store(&s->sh->first, UINT64_MAX); /* nobody reads on */
    SHM_POINT();
    for (uint64_t i = 0; i < SHM_STREAM_SPANS; i++)
        if (atomic_load(&s->sh->span[i]) != 0)
            drop(s, i * SHM_SPAN_BYTES);
    s->at = at;
    show(s->sh, at, mark);
    atomic_store(&s->sh->first, at);
}

/* ---- reading --------------------------------------------------------------------------------- */

size_t
shm_stream_read(
    const struct shm_region *r, const struct shm_stream_sh *sh, uint64_t at, char *to, size_t n)
{
    size_t done = 0;
    uint64_t end = shm_stream_place(sh).end;
    if (at < atomic_load(&sh->first))
        return SIZE_MAX;
    while (done < n && at + done < end) {
        uint64_t from = at + done, named = atomic_load(entry(sh, from));
        size_t in = from % SHM_SPAN_BYTES, k = SHM_SPAN_BYTES - in;
        k = k < n - done ? k : n - done;
        k = k < end - from ? k : (size_t)(end - from);
        if (named == 0)
            return SIZE_MAX;
        memcpy(to + done, (const char *)shm_at(r, shm_span_off(r, named - 1)) + in, k);
        done += k;
    }
    /* the copy, then the look whether it was still there */
    atomic_thread_fence(memory_order_acquire);
    return at < atomic_load(&sh->first) ? SIZE_MAX : done;
}

uint64_t
shm_stream_memory(const struct shm_stream_sh *sh)
{
    uint64_t first = atomic_load(&sh->first), end = shm_stream_place(sh).end;
    if (first >= end)
        return 0;
    return ((end - 1) / SHM_SPAN_BYTES - first / SHM_SPAN_BYTES + 1) * SHM_SPAN_BYTES;
}
