/* shm_stream.c - see shm_stream.h.
 *
 * A span is claimed, filled in part, made USED, and named by the table, in this order; it is taken
 * out of the table before it is freed. So whatever a dead writer leaves is either swept with its
 * slot's claims, or a USED span of the stream that no entry names, which the next writer finds.
 *
 * The spans of a bucket form a list through their metas, newest first. So a reader passes only
 * spans that outlive the one that it looks for, and its final check of `first` covers them too.
 */
#include "shm/log/shm_stream.h"

#include <string.h>
#include <time.h>

#include "shm/alloc/shm_alloc.h"
#include "shm/shm_crash.h"
#include "shm/alloc/shm_span.h"

#define POOL_TRIES 50000u    /* for a span that is being committed: at least 5 s, */
#define POOL_TRIES_LATE 500u /* or 50 ms after a wait in vain */
#define POOL_TRY_NS 100000

struct shm_stream_place
shm_stream_place(const struct shm_stream_sh *sh)
{
    for (;;) { /* a place is rewritten only after the next one counts */
        uint64_t now = atomic_load_explicit(&sh->now, memory_order_acquire);
        struct shm_stream_place p = {.end = atomic_load(&sh->place[now % 2].end),
            .mark = atomic_load(&sh->place[now % 2].mark)};
        if (atomic_load(&sh->now) == now)
            return p;
    }
}

static void
publish_end(struct shm_stream_sh *sh, uint64_t end, uint64_t mark)
{
    uint64_t next = atomic_load(&sh->now) + 1;
    atomic_store(&sh->place[next % 2].end, end);
    SHM_POINT();
    atomic_store(&sh->place[next % 2].mark, mark);
    SHM_POINT();
    atomic_store(&sh->now, next); /* pairs with shm_stream_place */
    SHM_POINT();
}

/* ---- the table ------------------------------------------------------------------------------- */

/* The span holds the bytes from this number times SHM_SPAN_BYTES on. */
static _Atomic uint64_t *
number_of(const struct shm_region *r, uint64_t span)
{
    return (_Atomic uint64_t *)&r->span_metas[span].unused[0];
}

/* 1 + the next span of its bucket; 0: none. */
static _Atomic uint64_t *
older_than(const struct shm_region *r, uint64_t span)
{
    return (_Atomic uint64_t *)&r->span_metas[span].unused[1];
}

struct table_entry {
    _Atomic uint64_t *link; /* the word that names the span, or would */
    uint64_t named;         /* 1 + the span; 0: there is none */
};

/* Numbers must fall on the way, which ends the walk of a reader whose spans were used again. */
static struct table_entry
find_span(const struct shm_region *r, const struct shm_stream_sh *sh, uint64_t at)
{
    const uint64_t wanted = at / SHM_SPAN_BYTES;
    _Atomic uint64_t *link = (_Atomic uint64_t *)(uintptr_t)&sh->span[wanted % SHM_STREAM_SPANS];
    for (uint64_t named, newer = UINT64_MAX; (named = atomic_load(link)) != 0;) {
        const uint64_t number = atomic_load(number_of(r, named - 1));
        if (number == wanted)
            return (struct table_entry){link, named};
        if (number < wanted || number >= newer)
            break;
        newer = number;
        link = older_than(r, named - 1);
    }
    return (struct table_entry){link, 0};
}

/* Adds a span that has its number. False: another one has that place. */
static bool
insert_span(struct shm_stream *s, uint64_t span)
{
    const uint64_t at = atomic_load(number_of(s->region, span)) * SHM_SPAN_BYTES;
    const struct table_entry f = find_span(s->region, s->sh, at);
    if (f.named != 0)
        return f.named == span + 1;
    atomic_store(older_than(s->region, span), atomic_load(f.link));
    SHM_POINT();
    atomic_store(f.link, span + 1); /* pairs with the loads of find_span */
    SHM_POINT();
    return true;
}

/* Takes the span that the link names out of the table, and returns it. */
static uint64_t
unlink_span(struct shm_stream *s, _Atomic uint64_t *link)
{
    const uint64_t span = atomic_load(link) - 1;
    atomic_store(link, atomic_load(older_than(s->region, span)));
    SHM_POINT();
    return span;
}

/* ---- spans ----------------------------------------------------------------------------------- */

/* Is the span in use, and the stream's? */
static bool
is_stream_span(const struct shm_region *r, uint64_t span)
{
    uint64_t word = atomic_load(&r->span_words[span]);
    return shm_span_word_state(word) == SHM_SPAN_USED &&
        shm_span_word_owner(word) == SHM_STREAM_OWNER;
}

static void
free_span(struct shm_region *r, uint64_t span)
{
    uint64_t word = atomic_load(&r->span_words[span]);
    if (is_stream_span(r, span))
        shm_span_swap(
            r, span, word, shm_span_word(shm_span_word_generation(word) + 1, 0, 0, SHM_SPAN_FREE));
}

/* Frees the span of a position, if there is one. A reader that copies from it checks `first`
 * afterwards. */
static void
drop_span(struct shm_stream *s, uint64_t at)
{
    const struct table_entry f = find_span(s->region, s->sh, at);
    if (f.named != 0)
        free_span(s->region, unlink_span(s, f.link));
    SHM_POINT();
}

/* Waits for memory that the housekeeper is committing, which can take seconds on a busy machine.
 * Giving up the oldest bytes instead would cost a replica that lags a full sync. */
static uint64_t
claim_or_wait(struct shm_stream *s, uint64_t *word)
{
    static bool is_late; /* a process writes at most one stream */
    const unsigned most = is_late ? POOL_TRIES_LATE : POOL_TRIES;
    for (unsigned tries = 0;; tries++) {
        const bool was_full = shm_alloc_want(s->region) != SHM_WANT_POOL; /* as in shm_supply.c */
        uint64_t span = shm_span_claim(s->region, s->slot, SHM_CLASS_WHOLE, &s->rover, word);
        is_late = span == UINT64_MAX && tries == most;
        if (span != UINT64_MAX || is_late ||
            (was_full && shm_alloc_want(s->region) != SHM_WANT_POOL))
            return span;
        shm_region_progress(s->region);
        nanosleep(&(struct timespec){.tv_nsec = POOL_TRY_NS}, NULL);
    }
}

/* Adds a span that the pool can spare. False: there is none. */
static bool
add_new_span(struct shm_stream *s, uint64_t at, bool waits)
{
    if (shm_span_is_scarce(s->region))
        return false;
    uint64_t word;
    const uint64_t span = waits
        ? claim_or_wait(s, &word)
        : shm_span_claim(s->region, s->slot, SHM_CLASS_WHOLE, &s->rover, &word);
    if (span == UINT64_MAX)
        return false;
    atomic_store(number_of(s->region, span), at / SHM_SPAN_BYTES);
    shm_span_swap(s->region, span, word,
        shm_span_word(
            shm_span_word_generation(word) + 1, SHM_STREAM_OWNER, SHM_CLASS_WHOLE, SHM_SPAN_USED));
    SHM_POINT();
    return insert_span(s, span);
}

/* Reuses the span of the oldest bytes for the newest. False: both are in the same span. */
static bool
reuse_oldest_span(struct shm_stream *s, uint64_t at)
{
    uint64_t first = atomic_load(&s->sh->first);
    uint64_t next = (first / SHM_SPAN_BYTES + 1) * SHM_SPAN_BYTES;
    if (next > at)
        return false;
    atomic_store(&s->sh->first, next);
    SHM_POINT();
    const struct table_entry f = find_span(s->region, s->sh, first);
    if (f.named == 0)
        return false;
    const uint64_t span = unlink_span(s, f.link);
    atomic_store(number_of(s->region, span), at / SHM_SPAN_BYTES);
    return insert_span(s, span);
}

/* Frees the span of the oldest bytes. */
static void
drop_oldest(struct shm_stream *s)
{
    uint64_t first = atomic_load(&s->sh->first);
    atomic_store(&s->sh->first, /* before the span is reused; pairs with shm_stream_read */
        (first / SHM_SPAN_BYTES + 1) * SHM_SPAN_BYTES);
    SHM_POINT();
    drop_span(s, first);
}

/* ---- writing --------------------------------------------------------------------------------- */

/* Does the span hold bytes that are kept? */
static bool
is_kept(const struct shm_stream *s, uint64_t span, uint64_t first, uint64_t end)
{
    uint64_t at = atomic_load(number_of(s->region, span)) * SHM_SPAN_BYTES;
    return at + SHM_SPAN_BYTES > first && at < end;
}

/* Leaves only kept spans in a bucket. */
static void
prune_bucket(struct shm_stream *s, _Atomic uint64_t *link, uint64_t first, uint64_t end)
{
    for (uint64_t named; (named = atomic_load(link)) != 0;) {
        if (!is_stream_span(s->region, named - 1))
            atomic_store(link, 0);
        else if (is_kept(s, named - 1, first, end))
            link = older_than(s->region, named - 1);
        else
            unlink_span(s, link);
    }
}

void
shm_stream_begin(struct shm_stream_sh *sh, uint64_t at, uint64_t mark)
{
    publish_end(sh, at, mark);
    atomic_store(&sh->first, at);
}

void
shm_stream_take_over(
    struct shm_stream *s, struct shm_region *r, struct shm_stream_sh *sh, unsigned slot)
{
    uint64_t committed = atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT;
    uint64_t first = atomic_load(&sh->first), end = shm_stream_place(sh).end;
    *s = (struct shm_stream){.region = r, .sh = sh, .slot = slot, .at = end};
    if (first > end) /* its writer died during a reset */
        atomic_store(&sh->first, first = end);
    for (uint64_t i = 0; i < SHM_STREAM_SPANS; i++)
        prune_bucket(s, &sh->span[i], first, end);
    /* After an upgrade the table is empty (server/control_carryover.h), and this fills it. */
    for (uint64_t span = 0; span < committed; span++)
        if (is_stream_span(r, span) && !(is_kept(s, span, first, end) && insert_span(s, span)))
            free_span(r, span);
}

bool
shm_stream_append(struct shm_stream *s, const char *bytes, size_t n)
{
    uint64_t behind = s->at + n;
    while (n > 0) {
        size_t in = s->at % SHM_SPAN_BYTES, k = SHM_SPAN_BYTES - in;
        k = k < n ? k : n;
        const uint64_t named = find_span(s->region, s->sh, s->at).named;
        if (named == 0) {
            if (add_new_span(s, s->at, true) || reuse_oldest_span(s, s->at))
                continue;
            shm_stream_reset(s, behind, shm_stream_place(s->sh).mark);
            return false;
        }
        memcpy((char *)shm_at(s->region, shm_span_off(s->region, named - 1)) + in, bytes, k);
        bytes += k;
        s->at += k;
        n -= k;
    }
    return true;
}

bool
shm_stream_reserve(struct shm_stream *s, size_t n)
{
    const uint64_t end = s->at + n;
    if (n == 0 || find_span(s->region, s->sh, end - 1).named != 0) /* spans come in order */
        return true;
    for (uint64_t at = s->at; at < end; at += SHM_SPAN_BYTES - at % SHM_SPAN_BYTES)
        if (find_span(s->region, s->sh, at).named == 0 && !add_new_span(s, at, false))
            return false;
    return true;
}

void
shm_stream_publish(struct shm_stream *s, uint64_t mark)
{
    SHM_POINT();
    publish_end(s->sh, s->at, mark);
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
    atomic_store(&s->sh->first, UINT64_MAX); /* stops all readers */
    SHM_POINT();
    for (uint64_t i = 0; i < SHM_STREAM_SPANS; i++)
        while (atomic_load(&s->sh->span[i]) != 0)
            free_span(s->region, unlink_span(s, &s->sh->span[i]));
    s->at = at;
    publish_end(s->sh, at, mark);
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
        uint64_t from = at + done, named = find_span(r, sh, from).named;
        size_t in = from % SHM_SPAN_BYTES, k = SHM_SPAN_BYTES - in;
        k = k < n - done ? k : n - done;
        k = k < end - from ? k : (size_t)(end - from);
        if (named == 0)
            return SIZE_MAX;
        memcpy(to + done, (const char *)shm_at(r, shm_span_off(r, named - 1)) + in, k);
        done += k;
    }
    /* first the copy, then the check that its bytes were still kept */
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
