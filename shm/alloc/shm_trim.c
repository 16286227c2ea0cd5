/* shm_trim.c - see shm_trim.h. */
#include "shm/alloc/shm_trim.h"

#include "shm/alloc/shm_alloc.h"
#include "shm/alloc/shm_back.h"
#include "shm/shm_crash.h"
#include "shm/alloc/shm_epoch.h"
#include "shm/alloc/shm_hollow.h"
#include "shm/alloc/shm_span.h"

#define PAGE 4096u
#define ROUND_NS 1000000000
#define SMALL_SPANS 8192u      /* lent at most; more than one for each class in 64 shards */
#define WORTH_BYTES (8u << 20) /* a smaller gain is not worth the loss of huge pages, */
#define WORTH_PART 32u         /* unless it is this part of at least that much data */
#define STEP_SPANS 64u         /* resized or punched in one step */

/* A span of blocks, as it was at one moment. */
struct span_view {
    uint64_t span, word;
    uint32_t size;   /* of a block */
    uint32_t blocks; /* it has so many, */
    uint32_t whole;  /* and so many if it is not trimmed */
    uint32_t least;  /* those in use, a free one, and what else fits into their pages */
    bool is_full;
};

static uint32_t
pages_up(uint32_t bytes)
{
    return (bytes + PAGE - 1) / PAGE * PAGE;
}

/* Bytes of whole pages after so many blocks. */
static uint32_t
tail_bytes(const struct span_view *s, uint32_t blocks)
{
    return blocks >= s->whole ? 0 : SHM_SPAN_BYTES - pages_up(blocks * s->size);
}

/* The number of the last block in use, plus 1. */
static uint32_t
end_of_used(const volatile struct shm_span_meta_sh *m, uint32_t blocks)
{
    for (uint32_t w = (blocks + 63) / 64; w-- > 0;) {
        uint32_t valid = blocks - w * 64;
        uint64_t bits = m->bitmap[w] & (valid < 64 ? (1ull << valid) - 1 : UINT64_MAX);
        if (bits)
            return w * 64 + 64 - (uint32_t)__builtin_clzll(bits);
    }
    return 0;
}

/* False: no shard has blocks there. Without the shard's lock `least` and `is_full` are hints;
 * `blocks` is exact, because only this process changes it while the span's word stays the same. */
static bool
read_span(const struct shm_region *r, uint64_t span, struct span_view *s)
{
    const volatile struct shm_span_meta_sh *m = &r->span_metas[span];
    uint64_t word = atomic_load(&r->span_words[span]);
    unsigned class = shm_span_word_class(word);
    if (shm_span_word_state(word) != SHM_SPAN_USED || class >= SHM_CLASS_TINY ||
        shm_span_word_owner(word) > shm_region_common(r))
        return false;
    *s = (struct span_view){.span = span,
        .word = word,
        .size = shm_class_size(class),
        .blocks = m->blocks,
        .whole = shm_class_blocks(class)};
    if (s->blocks > s->whole)
        return false; /* the span has just gone to another class */
    uint32_t used = m->used, end = end_of_used(m, s->blocks);
    uint32_t least = pages_up((end > used ? end : used + 1) * s->size) / s->size;
    s->least = least < s->whole ? least : s->whole;
    s->is_full = used == s->blocks;
    atomic_thread_fence(memory_order_acquire); /* the meta first, then the word again */
    return atomic_load(&r->span_words[span]) == word;
}

static uint64_t
committed_spans(const struct shm_region *r)
{
    return atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT;
}

/* A trimmed span still takes its addresses, so the region must be far from its limit too. */
static bool
is_small_server(const struct shm_region *r)
{
    const struct shm_header_sh *h = r->header;
    uint64_t all = committed_spans(r), free = atomic_load(&h->free_spans) + shm_hollow_spans(h);
    uint64_t lent = all > free ? all - free : 0;
    return h->page_kind != SHM_PAGES_HUGETLB && lent <= SMALL_SPANS &&
        2 * lent <= atomic_load(&h->committed_limit) * SHM_SPANS_PER_EXTENT;
}

/* How many blocks the span is to have after this round. */
static uint32_t
wanted_blocks(const struct shm_trim *t, const struct span_view *s)
{
    if (t->restores || s->is_full)
        return s->whole;
    return t->shrinks && s->least < s->blocks ? s->least : s->blocks;
}

static bool
is_worth_trimming(const struct shm_region *r, uint64_t gain)
{
    uint64_t used = 0;
    for (unsigned i = 0; i < r->nshards; i++)
        used += *(const volatile uint64_t *)&r->shards[i].used_bytes;
    return gain >= WORTH_BYTES || (used >= WORTH_BYTES && gain >= used / WORTH_PART);
}

static void
survey_spans(struct shm_trim *t, struct shm_region *r, bool rests)
{
    uint64_t trimmed = 0, gain = 0;
    bool small = is_small_server(r), any_full = false;
    struct span_view s;
    if (!small && t->has_surveyed && shm_hollow_tail_bytes(r->header) == 0)
        return;
    for (uint64_t span = 0, end = committed_spans(r); span < end; span++) {
        if (!read_span(r, span, &s))
            continue;
        trimmed += tail_bytes(&s, s.blocks);
        any_full |= s.is_full && s.blocks < s.whole;
        if (s.least < s.blocks)
            gain += tail_bytes(&s, s.least) - tail_bytes(&s, s.blocks);
    }
    atomic_store(&shm_hollow_of(r->header)->tail_bytes, trimmed);
    t->restores = !small && trimmed > 0;
    t->shrinks = small && rests && is_worth_trimming(r, gain);
    t->punches = t->shrinks || (!t->has_surveyed && trimmed > 0);
    t->has_surveyed = true;
    if (t->restores || t->punches || any_full)
        t->pass = SHM_TRIM_RESIZE;
}

static char *
tail_of(const struct shm_region *r, const struct span_view *s)
{
    return r->base + shm_span_off(r, s->span) + SHM_SPAN_BYTES - tail_bytes(s, s->blocks);
}

/* The tail alone: a refused fallocate also frees the pages in its range that nobody has touched. */
static bool
back_tail(const struct shm_region *r, const struct span_view *s)
{
    uint32_t tail = tail_bytes(s, s->blocks);
    return tail == 0 || shm_back(r, tail_of(r, s), tail);
}

static void
resize_span(const struct shm_trim *t, struct shm_tx *tx, const struct span_view *before)
{
    struct shm_region *r = tx->region;
    uint16_t shard = shm_span_word_owner(before->word);
    bool grows = wanted_blocks(t, before) > before->blocks;
    struct span_view s;
    if ((grows && !back_tail(r, before)) || !shm_tx_begin(tx))
        return;
    shm_tx_enter(tx, &shard, 1);
    bool ok = tx->want == SHM_WANT_NOTHING && read_span(r, before->span, &s) &&
        s.word == before->word && (grows || wanted_blocks(t, &s) < s.blocks) &&
        shm_alloc_resize_span(tx, s.span, grows ? s.whole : s.least);
    if (ok)
        shm_tx_commit(tx); /* refused: the next round tries again */
    else
        shm_tx_abort(tx);
}

static void
punch_tail(const struct shm_region *r, const struct span_view *s)
{
    SHM_POINT();
    shm_back_later(r, tail_of(r, s), tail_bytes(s, s->blocks));
}

/* Continues the resize or the punch pass. True: the pass is over. */
static bool
continue_pass(struct shm_trim *t, struct shm_tx *tx)
{
    uint64_t end = committed_spans(tx->region);
    struct span_view s;
    for (unsigned done = 0; t->next < end && done < STEP_SPANS; t->next++) {
        if (!read_span(tx->region, t->next, &s))
            continue;
        if (t->pass == SHM_TRIM_RESIZE && wanted_blocks(t, &s) != s.blocks)
            resize_span(t, tx, &s);
        else if (t->pass == SHM_TRIM_PUNCH && s.blocks < s.whole)
            punch_tail(tx->region, &s);
        else
            continue;
        done++;
    }
    if (t->next < end)
        return false;
    t->next = 0;
    return true;
}

bool
shm_trim_step(struct shm_trim *t, struct shm_tx *tx, bool rests, int64_t now_ns)
{
    struct shm_region *r = tx->region;
    switch (t->pass) {
    case SHM_TRIM_SURVEY:
        if (now_ns - t->surveyed_ns < ROUND_NS)
            break;
        t->surveyed_ns = now_ns;
        survey_spans(t, r, rests);
        break;
    case SHM_TRIM_RESIZE:
        if (!continue_pass(t, tx))
            break;
        t->epoch = shm_epoch_raise(r);
        t->pass = t->punches ? SHM_TRIM_PUNCH : SHM_TRIM_SURVEY;
        break;
    case SHM_TRIM_PUNCH:
        if (!shm_epoch_passed(r, t->epoch, tx->slot))
            return false; /* a reader may take long */
        if (continue_pass(t, tx))
            t->pass = SHM_TRIM_SURVEY;
        break;
    }
    return t->pass != SHM_TRIM_SURVEY;
}
