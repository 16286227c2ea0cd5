/* shm_return.c - giving extents back (see shm_return.h for the steps and why they are two). */
#include "shm/alloc/shm_return.h"

#include <fcntl.h>

#include "shm/shm_crash.h"
#include "shm/alloc/shm_epoch.h"
#include "shm/alloc/shm_hollow.h"
#include "shm/alloc/shm_span.h"

static bool
is_hollow(const struct shm_region *r, uint64_t span)
{
    return shm_span_word_state(atomic_load(&r->span_words[span])) == SHM_SPAN_UNCOMMITTED;
}

/* Claims all spans of an extent that have memory. False, and none is claimed, if one is not free. */
static bool
claim_extent(struct shm_region *r, unsigned slot, uint64_t extent)
{
    uint64_t first = extent * SHM_SPANS_PER_EXTENT, words[SHM_SPANS_PER_EXTENT];
    for (unsigned i = 0; i < SHM_SPANS_PER_EXTENT; i++) {
        uint64_t seen = atomic_load(&r->span_words[first + i]);
        if (is_hollow(r, first + i))
            continue;
        words[i] = shm_span_word(shm_span_word_generation(seen) + 1, (uint16_t)slot, SHM_CLASS_WHOLE, SHM_SPAN_CLAIMED);
        if (shm_span_word_state(seen) == SHM_SPAN_FREE && shm_span_swap(r, first + i, seen, words[i]))
            continue;
        while (i-- > 0)
            if (!is_hollow(r, first + i))
                shm_span_unclaim(r, first + i, words[i]);
        return false;
    }
    return true;
}

/* Tells the region's check that this slot's claims among the committed extents are no leak. */
static void
set_taker(struct shm_region *r, unsigned slot, bool takes)
{
    atomic_store(&shm_hollow_of(r->header)->taker, takes ? slot + 1 : 0);
}

unsigned
shm_return_begin(struct shm_region *r, unsigned slot, struct shm_return *t, unsigned n)
{
    xassert(t->n == 0 && n <= SHM_RETURN_EXTENTS_MAX);
    uint64_t committed = atomic_load(&r->header->committed_extents);
    t->slot = slot;
    set_taker(r, slot, true);
    while (t->n < n && t->n < committed && claim_extent(r, slot, committed - t->n - 1))
        t->n++;
    if (t->n == 0) {
        set_taker(r, slot, false);
        return 0;
    }
    t->first = committed - t->n;
    SHM_POINT();
    atomic_store(&r->header->committed_extents, t->first); /* from now on nobody begins to look there */
    set_taker(r, slot, false);
    SHM_POINT();
    t->epoch = shm_epoch_raise(r);
    return t->n;
}

/* A death in the middle leaves claims among the committed extents, which are swept. */
void
shm_return_cancel(struct shm_region *r, struct shm_return *t)
{
    uint64_t from = t->first * SHM_SPANS_PER_EXTENT, to = (t->first + t->n) * SHM_SPANS_PER_EXTENT;
    set_taker(r, t->slot, true);
    atomic_store(&r->header->committed_extents, t->first + t->n);
    for (uint64_t s = from; s < to; s++)
        if (!is_hollow(r, s))
            shm_span_unclaim(r, s, atomic_load(&r->span_words[s]));
    set_taker(r, t->slot, false);
    t->n = 0;
}

bool
shm_return_finish(struct shm_region *r, unsigned slot, struct shm_return *t)
{
    if (t->n == 0)
        return true;
    if (!shm_epoch_passed(r, t->epoch, slot))
        return false;
    uint64_t from = t->first * SHM_SPANS_PER_EXTENT, to = (t->first + t->n) * SHM_SPANS_PER_EXTENT;
    for (uint64_t s = from; s < to; s++) {
        uint64_t word = atomic_load(&r->span_words[s]);
        if (is_hollow(r, s)) { /* it is beyond the committed extents now */
            atomic_fetch_sub(&shm_hollow_of(r->header)->spans, 1);
            continue;
        }
        xassert(shm_span_word_state(word) == SHM_SPAN_CLAIMED && shm_span_word_owner(word) == slot);
        atomic_store(&r->span_words[s], shm_span_word(shm_span_word_generation(word) + 1, 0, 0, SHM_SPAN_UNCOMMITTED));
        SHM_POINT();
    }
    /* refused: the pages stay, and are found there when the extents are committed again */
    fallocate(r->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)(r->header->off_extents + t->first * SHM_EXTENT_BYTES),
        (off_t)t->n * SHM_EXTENT_BYTES);
    t->n = 0;
    return true;
}
