/* shm_alloc.c - taking and giving back blocks (see shm_alloc.h).
 *
 * Each shard keeps, by class, a list of its spans with room. Allocation looks at the list's first span only, and takes
 * the first zero bit from the hint on. A span that fills up leaves the list; one that gets room again joins it at
 * the front (behind the first one, if it is to be vacated); one that becomes empty while the class has other room goes back to the pool. As the class's only room it stays, until
 * the housekeeper takes it: a growing hash passes through a dozen classes, and would claim a span for each of its steps.
 * A class without room may use a mixed span instead of claiming its own (shm_mixed.h).
 *
 * Process: all that change the region. Locks: the shard's. Crash: class T, undone with the transaction; claimed spans
 * are swept. Fails: tx->want.
 */
#include "shm/alloc/shm_alloc.h"

#include <stdlib.h>

#include "lib/base/apart.h"
#include "lib/base/large.h"
#include "shm/alloc/shm_account.h"
#include "shm/alloc/shm_bitmap.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_hollow.h"
#include "shm/tx/shm_lock.h"
#include "shm/alloc/shm_mixed.h"
#include "shm/alloc/shm_span_list.h"
#include "shm/alloc/shm_supply.h"
#include "shm/alloc/shm_waste.h"

#define CACHE_LINE 64u
#define PREFETCH_BYTES 256u
#define NEAR_PART 8u    /* an entry may lie in a block larger by this part than its class's */
#define DENSER_PART 4u  /* the same when it is moved */
#define FRESH_FROM_BYTES (4 * (int64_t)SHM_SPAN_BYTES)
#define TINY_FROM_BYTES (8 * (int64_t)SHM_SPAN_BYTES) /* in a smaller shard another span costs more than it saves */
#define KEPT_TABLE_CLASSES 3u /* segments of up to 512 bytes */
#define DENSER_SPANS 4u /* looked at for each class */

enum shm_want
shm_alloc_want(const struct shm_region *r)
{
    uint64_t have = atomic_load(&r->header->committed_extents);
    uint64_t limit = atomic_load(&r->header->committed_limit);
    bool full = have >= limit || have >= r->header->extents;
    return full && shm_hollow_room(r->header) == 0 ? SHM_WANT_LIMIT : SHM_WANT_POOL;
}

/* Room for one more element in a growing private array. */
static bool
grow(struct shm_tx *tx, void **array, size_t n, size_t *cap, size_t size)
{
    if (n < *cap)
        return true;
    size_t more = *cap ? *cap * 2 : 64;
    void *p = large_realloc(*array, more * size);
    if (!p) {
        tx->want = SHM_WANT_HEAP;
        return false;
    }
    *array = p;
    *cap = more;
    return true;
}

bool
shm_alloc_claimed(struct shm_tx *tx, uint64_t span, uint64_t word, uint16_t owner, uint8_t class)
{
    void *claims = tx->claims;
    bool ok = grow(tx, &claims, tx->nclaims, &tx->claims_cap, sizeof *tx->claims);
    tx->claims = claims;
    if (!ok) {
        shm_span_unclaim(tx->region, span, word);
        return false;
    }
    tx->claims[tx->nclaims++] = (struct shm_claim){.span = span, .word = word, .owner = owner, .class = class};
    return true;
}

void
shm_alloc_release_claims(struct shm_tx *tx, size_t keep)
{
    while (tx->nclaims > keep) {
        const struct shm_claim *c = &tx->claims[--tx->nclaims];
        shm_span_unclaim(tx->region, c->span, c->word);
    }
}

static bool
is_to_vacate(const struct shm_tx *tx, uint32_t number)
{
    return shm_span_is_to_vacate(tx->region, number - 1);
}

/* ---- a fresh span ----------------------------------------------------------------------------------------- */

/* The bits of a bitmap's word that stand for the blocks from this number on. */
static uint64_t
bits_from(uint32_t word, uint32_t block)
{
    return block <= word * 64 ? UINT64_MAX : block >= word * 64 + 64 ? 0 : UINT64_MAX << block % 64;
}

/* The meta of a claimed span: all blocks free; bits behind the last block are set for good. */
static void
meta_init(struct shm_region *r, uint64_t span, unsigned shard, unsigned class)
{
    struct shm_span_meta_sh *m = &r->span_metas[span];
    memset(m, 0, sizeof *m);
    m->blocks = shm_class_blocks(class);
    m->class = class;
    m->owner = shard;
    m->hint = class == SHM_CLASS_MIXED ? SHM_MIXED_UNITS : 0;
    for (uint32_t w = 0; w < shm_bitmap_words(m); w++)
        *shm_bitmap_word(r, span, w) = bits_from(w, m->blocks);
}

bool
shm_alloc_resize_span(struct shm_tx *tx, uint64_t span, uint32_t blocks)
{
    struct shm_span_meta_sh *m = shm_span_list_meta(tx, (uint32_t)span + 1);
    xassert(shm_tx_holds(tx, m->owner) && blocks > m->used && blocks <= shm_class_blocks(m->class) && !shm_class_is_tiny(m->class));
    for (uint32_t w = 0; w < SHM_BITMAP_META_WORDS; w++) {
        uint64_t used = m->bitmap[w] & ~bits_from(w, m->blocks), bits = used | bits_from(w, blocks);
        xassert((used & bits_from(w, blocks)) == 0);
        if (bits != m->bitmap[w] && !shm_tx_set64(tx, &m->bitmap[w], bits))
            return false;
    }
    return shm_tx_set32(tx, &m->blocks, blocks) &&
        (m->listed || shm_span_list_push(tx, &tx->region->shards[m->owner].room[m->class], (uint32_t)span + 1));
}

static bool
add_span(struct shm_tx *tx, unsigned shard, unsigned class)
{
    struct shm_region *r = tx->region;
    uint64_t word, span = shm_supply_span(tx, class, &word);
    if (span == UINT64_MAX || !shm_alloc_claimed(tx, span, word, (uint16_t)shard, (uint8_t)class))
        return false;
    meta_init(r, span, shard, class);
    r->span_metas[span].claim = tx->nclaims - 1;
    return shm_span_list_push(tx, &r->shards[shard].room[class], (uint32_t)span + 1);
}

/* ---- blocks -------------------------------------------------------------------------------------------------- */

/* Sets the first zero bit at or behind the hint; the span has room. Returns the block's number, UINT32_MAX: tx->want. */
static uint32_t
take_bit(struct shm_tx *tx, uint64_t span, struct shm_span_meta_sh *m)
{
    uint32_t w = m->hint;
    uint64_t *bits;
    while (*(bits = shm_bitmap_word(tx->region, span, w)) == UINT64_MAX)
        w = w + 1 < shm_bitmap_words(m) ? w + 1 : 0;
    uint32_t bit = (uint32_t)__builtin_ctzll(~*bits);
    if (!shm_tx_set64(tx, bits, *bits | 1ull << bit) || !shm_tx_set32(tx, &m->used, m->used + 1))
        return UINT32_MAX;
    m->hint = w; /* only a hint: needs no note */
    return w * 64 + bit;
}

static bool
has_taken_much(const struct shm_tx *tx, unsigned shard)
{
    return shm_tx_is_long(tx) && tx->used_delta[shard] >= FRESH_FROM_BYTES;
}

/* Is a fresh span worth having although there is room in others? Where that is to be vacated; and in a transaction with a long undo
 * log, because fresh spans need no notes: so a collection of any size can be copied. But only in a shard in which it has taken much:
 * a long script that writes many small keys would leave an almost empty span for each size in each shard. */
static bool
prefers_fresh(const struct shm_tx *tx, unsigned shard, uint32_t room)
{
    return is_to_vacate(tx, room) ||
        (has_taken_much(tx, shard) && !shm_tx_is_fresh(tx, shm_span_list_meta(tx, room)));
}

/* Adds a span to a class that has room, if a fresh one is preferred. */
static bool
freshen_room(struct shm_tx *tx, unsigned shard, unsigned class)
{
    const struct shm_shard_sh *s = &tx->region->shards[shard];
    if (!prefers_fresh(tx, shard, s->room[class]))
        return true;
    if (add_span(tx, shard, class))
        return true;
    if (tx->want != SHM_WANT_LIMIT)
        return false;
    tx->want = SHM_WANT_NOTHING; /* there is no more memory, but this room */
    return true;
}

/* Fetches the block behind the one that is given out: most likely the next one of its class, and nobody knows better where new
 * entries will be written. With a hundred shards' spans being filled at once the processor does not see the pattern by itself. */
static void
prefetch_next(const struct shm_region *r, shm_off off, uint32_t size)
{
    uint32_t n = size < PREFETCH_BYTES ? size : PREFETCH_BYTES;
    for (uint32_t at = 0; at < n; at += CACHE_LINE)
        __builtin_prefetch(r->base + off + at, 1); /* behind the region's end: nothing happens */
}

/* So many bytes more of the shard are in use, in a span from which its last free block may just have been taken. */
static bool
taken(struct shm_tx *tx, unsigned shard, struct shm_span_meta_sh *m, uint32_t number, uint32_t bytes)
{
    if (m->used == m->blocks && !shm_span_list_remove(tx, &tx->region->shards[shard].room[m->class], number))
        return false;
    tx->used_delta[shard] += bytes;
    tx->resized = true;
    return true;
}

/* A block of a span with room. */
static shm_off
alloc_in(struct shm_tx *tx, unsigned shard, uint32_t number)
{
    struct shm_span_meta_sh *m = shm_span_list_meta(tx, number);
    xassert(m->used < m->blocks && m->owner == shard);
    uint32_t block = take_bit(tx, number - 1, m), size = shm_class_size(m->class);
    if (block == UINT32_MAX || !taken(tx, shard, m, number, size))
        return 0;
    shm_off off = shm_span_off(tx->region, number - 1) + (shm_off)block * size;
    prefetch_next(tx->region, off + size, size);
    return off;
}

shm_off
shm_alloc_in_span(struct shm_tx *tx, uint64_t span, size_t size)
{
    const struct shm_span_meta_sh *m = shm_span_list_meta(tx, (uint32_t)span + 1);
    xassert(tx->active && shm_tx_holds(tx, m->owner));
    if (m->class != SHM_CLASS_MIXED)
        return alloc_in(tx, m->owner, (uint32_t)span + 1);
    tx->used_delta[m->owner] += (int64_t)size;
    tx->resized = true;
    return shm_mixed_take(tx, span, (uint32_t)size);
}

/* As add_span, but a failed claim leaves tx->want as it was. */
static bool
try_add_span(struct shm_tx *tx, unsigned shard, unsigned class)
{
    size_t claimed = tx->nclaims;
    if (add_span(tx, shard, class))
        return true;
    if (tx->nclaims == claimed)
        tx->want = SHM_WANT_NOTHING;
    return false;
}

shm_off
shm_alloc_mixed(struct shm_tx *tx, unsigned shard, size_t size)
{
    uint32_t number = shm_mixed_find(tx->region, shard, (uint32_t)size);
    xassert(tx->want == SHM_WANT_NOTHING && tx->region->header->core_version >= SHM_CORE_MIXED);
    if (number == 0 && try_add_span(tx, shard, SHM_CLASS_MIXED))
        number = tx->region->shards[shard].room[SHM_CLASS_MIXED];
    return number ? shm_alloc_in_span(tx, number - 1, size) : 0;
}

/* For a class without room: a gap of a mixed span, or a new span of either kind. A value that is built apart has no journal, and
 * takes no mixed spans, because it cannot see those of its shard. */
static APART shm_off
alloc_without_room(struct shm_tx *tx, unsigned shard, unsigned class)
{
    const struct shm_region *r = tx->region;
    const uint32_t *room = r->shards[shard].room, size = shm_class_size(class);
    const bool may_mix = shm_mixed_takes(class) && tx->journal != NULL, is_bulk = has_taken_much(tx, shard);
    uint32_t number = may_mix ? shm_mixed_find(r, shard, size) : 0;
    if (number == 0) {
        if (may_mix && !is_bulk && size < SHM_BLOCK_MAX && shm_mixed_is_due(r, shard, 0))
            class = SHM_CLASS_MIXED;
        number = add_span(tx, shard, class) ? room[class] : 0;
    } else if ((is_bulk || shm_mixed_is_common(r, number - 1, size)) && try_add_span(tx, shard, class)) {
        number = room[class];
    }
    return number && tx->want == SHM_WANT_NOTHING ? shm_alloc_in_span(tx, number - 1, size) : 0;
}

static shm_off
alloc_class(struct shm_tx *tx, unsigned shard, unsigned class)
{
    xassert(tx->active && shm_tx_holds(tx, shard));
    shm_region_small_progress(tx->region);
    if (tx->want != SHM_WANT_NOTHING) /* what failed first says what becomes of the transaction */
        return 0;
    if (__builtin_expect(tx->region->shards[shard].room[class] == 0, 0))
        return alloc_without_room(tx, shard, class);
    if (!freshen_room(tx, shard, class))
        return 0;
    uint32_t number = tx->region->shards[shard].room[class];
    xassert(shm_span_list_meta(tx, number)->class == class);
    return alloc_in(tx, shard, number);
}

shm_off
shm_tx_alloc(struct shm_tx *tx, unsigned shard, size_t n)
{
    xassert(n >= 1 && n <= SHM_BLOCK_MAX);
    return alloc_class(tx, shard, shm_class_of((uint32_t)n));
}

/* ---- entries: blocks that may be a little larger than they need be ------------------------------------------------------- */

/* The last class whose blocks are no more than this part larger than those of the class. */
static unsigned
last_near(unsigned class, unsigned part)
{
    uint32_t size = shm_class_size(class), most = size + size / part;
    while (class + 1 < SHM_CLASS_KEEP && shm_class_size(class + 1) <= most)
        class++;
    return class;
}

/* A shard has a span for each size of its entries, filled half on average: where there are many sizes and few entries, that is more
 * than what lies in them. So before a class claims another span, room in those of its neighbours is used up. */
shm_off
shm_alloc_entry(struct shm_tx *tx, unsigned shard, size_t n)
{
    xassert(n >= 1 && n <= SHM_BLOCK_MAX);
    const uint32_t *room = tx->region->shards[shard].room;
    unsigned class = shm_class_of((uint32_t)n), other = class;
    if (__builtin_expect(room[class] == 0, 0) && !shm_tx_is_long(tx)) {
        unsigned last = last_near(class, NEAR_PART);
        while (room[other] == 0 && other < last)
            other++;
        if (tx->bare && tx->journal && room[other] && !shm_waste_allow(shard, class, other))
            other = class;
    }
    return alloc_class(tx, shard, room[other] ? other : class);
}

/* Finds or claims a span for tiny blocks. */
static bool
open_tiny(struct shm_tx *tx, unsigned shard, unsigned class)
{
    const struct shm_shard_sh *s = &tx->region->shards[shard];
    if (s->room[class])
        return true;
    if (tx->want != SHM_WANT_NOTHING || (int64_t)s->used_bytes + tx->used_delta[shard] < TINY_FROM_BYTES)
        return false;
    size_t claimed = tx->nclaims;
    if (add_span(tx, shard, class))
        return true;
    if (tx->want == SHM_WANT_LIMIT && tx->nclaims == claimed)
        tx->want = SHM_WANT_NOTHING; /* a full region may still have a larger block */
    return false;
}

shm_off
shm_alloc_member(struct shm_tx *tx, unsigned shard, size_t n)
{
    if (n <= SHM_TINY_BYTES && open_tiny(tx, shard, shm_class_of_tiny((uint32_t)n)))
        return alloc_class(tx, shard, shm_class_of_tiny((uint32_t)n));
    return shm_alloc_entry(tx, shard, n);
}

shm_off
shm_alloc_like(struct shm_tx *tx, unsigned shard, shm_off old)
{
    size_t size = shm_block_size(tx->region, old);
    return size <= SHM_TINY_BYTES ? alloc_class(tx, shard, shm_class_of_tiny((uint32_t)size)) : shm_tx_alloc(tx, shard, size);
}

static bool
is_denser(const struct shm_span_meta_sh *m, const struct shm_span_meta_sh *than)
{
    return m != than && (uint64_t)m->used * than->blocks >= (uint64_t)than->used * m->blocks;
}

shm_off
shm_alloc_denser(struct shm_tx *tx, unsigned shard, shm_off old, size_t n)
{
    uint32_t own = (uint32_t)shm_span_of(tx->region, old) + 1, found = 0;
    const struct shm_span_meta_sh *best = is_to_vacate(tx, own) ? NULL : shm_span_list_meta(tx, own);
    unsigned class = shm_class_of((uint32_t)n), last = last_near(class, DENSER_PART);
    xassert(tx->active && shm_tx_holds(tx, shard) && shm_span_list_meta(tx, own)->owner == shard);
    if (best && best->class == SHM_CLASS_MIXED)
        return 0;
    if (n <= SHM_TINY_BYTES && shm_class_is_tiny(shm_span_list_meta(tx, own)->class))
        class = last = shm_class_of_tiny((uint32_t)n);
    const unsigned first = class;
    for (; class <= last && (!best || best->listed); class++) {
        uint32_t number = tx->region->shards[shard].room[class];
        for (unsigned i = 0; i < DENSER_SPANS && number; i++, number = shm_span_list_meta(tx, number)->next)
            if (!is_to_vacate(tx, number) && (!best || is_denser(shm_span_list_meta(tx, number), best))) {
                best = shm_span_list_meta(tx, number);
                found = number;
            }
    }
    if (tx->want != SHM_WANT_NOTHING)
        return 0;
    return found ? alloc_in(tx, shard, found) : best ? 0 : alloc_class(tx, shard, first);
}

shm_off
shm_tx_alloc_table(struct shm_tx *tx, unsigned shard, size_t n)
{
    return alloc_class(tx, shard, shm_class_of_table((uint32_t)n));
}

shm_off
shm_tx_try_alloc_table(struct shm_tx *tx, unsigned shard, size_t n)
{
    unsigned class = shm_class_of_table((uint32_t)n);
    bool claims = tx->region->shards[shard].room[class] == 0;
    uint64_t noted = tx->undo_end;
    size_t claimed = tx->nclaims;
    if (tx->want != SHM_WANT_NOTHING)
        return 0;
    if (claims && tx->undo_end > SHM_UNDO_FIXED && !shm_headroom_admits(tx->region, SHM_RANK_CLIENT))
        return 0; /* the journal of a long deletion needs the headroom more */
    shm_off off = alloc_class(tx, shard, class);
    if (!off && claims && tx->undo_end == noted && tx->nclaims == claimed)
        tx->want = SHM_WANT_NOTHING; /* the claim failed; what comes behind it leaves a note or a claim */
    return off;
}

shm_off
shm_tx_alloc_keep(struct shm_tx *tx, unsigned shard, size_t n)
{
    xassert(n <= SHM_KEEP_BYTES);
    return alloc_class(tx, shard, SHM_CLASS_KEEP);
}

/* ---- runs: neighbouring blocks in the place of one larger one ------------------------------------------------------ */

/* The first of n neighbouring free blocks of a span; UINT32_MAX: it has no such. */
static uint32_t
find_run(const struct shm_span_meta_sh *m, uint32_t n)
{
    uint32_t free = 0;
    for (uint32_t b = 0; b < m->blocks; b++) {
        free = m->bitmap[b / 64] >> (b % 64) & 1 ? 0 : free + 1;
        if (free == n)
            return b + 1 - n;
    }
    return UINT32_MAX;
}

/* A run in the class's first span with room, if others use that too and half of the run at least will be used. 0: there is none, or
 * tx->want. */
static shm_off
run_of_class(struct shm_tx *tx, unsigned shard, unsigned class, uint32_t bytes)
{
    uint32_t number = tx->region->shards[shard].room[class], size = shm_class_size(class), n = (bytes + size - 1) / size;
    struct shm_span_meta_sh *m = number ? shm_span_list_meta(tx, number) : NULL;
    if (!m || m->used == 0 || n * size > 2 * bytes || is_to_vacate(tx, number))
        return 0;
    uint32_t first = find_run(m, n);
    if (first == UINT32_MAX)
        return 0;
    for (uint32_t b = first; b < first + n; b++)
        if (!shm_tx_set64(tx, &m->bitmap[b / 64], m->bitmap[b / 64] | 1ull << (b % 64)))
            return 0;
    if (!shm_tx_set32(tx, &m->used, m->used + n) || !taken(tx, shard, m, number, n * size))
        return 0;
    return shm_span_off(tx->region, number - 1) + (shm_off)first * size;
}

shm_off
shm_tx_alloc_run(struct shm_tx *tx, unsigned shard, size_t n)
{
    const struct shm_shard_sh *s = &tx->region->shards[shard];
    unsigned own = shm_class_of((uint32_t)n);
    shm_off off = 0;
    xassert(tx->active && shm_tx_holds(tx, shard));
    for (unsigned class = 0; class < SHM_CLASS_KEEP && !off && tx->want == SHM_WANT_NOTHING && !s->room[own]; class++)
        off = run_of_class(tx, shard, class, (uint32_t)n);
    return off ? off : alloc_class(tx, shard, own);
}

void
shm_tx_free_run(struct shm_tx *tx, shm_off run, size_t n)
{
    size_t size = shm_block_size(tx->region, run);
    for (size_t at = 0; at < n; at += size)
        shm_tx_free(tx, run + at);
}

void
shm_tx_free(struct shm_tx *tx, shm_off block)
{
    void *freed = tx->freed;
    xassert(tx->active && block >= tx->region->header->off_extents && block < tx->region->bytes);
    if (grow(tx, &freed, tx->nfreed, &tx->freed_cap, sizeof *tx->freed)) /* else the commit refuses */
        ((shm_off *)freed)[tx->nfreed++] = block;
    tx->freed = freed;
}

size_t
shm_block_size(const struct shm_region *r, shm_off block)
{
    unsigned class = shm_span_word_class(atomic_load_explicit(&r->span_words[shm_span_of(r, block)], memory_order_relaxed));
    return class == SHM_CLASS_MIXED ? shm_mixed_size(r, block) : shm_class_size(class);
}

size_t
shm_class_size_for(size_t n)
{
    return shm_class_size(shm_class_of((uint32_t)n));
}

/* ---- settling before the commit --------------------------------------------------------------------------------- */

/* Is a span with no block in use worth keeping? As its class's only room. Spans of larger segments go back all the same: all segments of
 * a shard are of about one size at a time. So do those of snapshots, which are rare. Small segments come and go with each job of a queue. */
static bool
is_kept(const struct shm_shard_sh *s, uint64_t span, const struct shm_span_meta_sh *m)
{
    bool small_segments = m->class >= SHM_CLASS_TABLE && m->class < SHM_CLASS_TABLE + KEPT_TABLE_CLASSES;
    return (shm_class_holds_data(m->class) || small_segments) && s->room[m->class] == span + 1 && m->next == 0;
}

/* The commit is to make the span's word say what its meta says by then. */
static bool
note_changed_span(struct shm_tx *tx, uint64_t span)
{
    void *spans = tx->emptied;
    bool ok = grow(tx, &spans, tx->nemptied, &tx->emptied_cap, sizeof *tx->emptied);
    tx->emptied = spans;
    if (ok)
        tx->emptied[tx->nemptied++] = span;
    return ok;
}

/* Gives a span with no block in use back to the pool. */
static bool
give_back(struct shm_tx *tx, struct shm_shard_sh *s, uint64_t span, struct shm_span_meta_sh *m)
{
    uint64_t word = atomic_load_explicit(&tx->region->span_words[span], memory_order_relaxed);
    if (shm_span_word_state(word) != SHM_SPAN_USED)
        return true; /* claimed by this very transaction */
    if (!shm_span_list_remove(tx, &s->room[m->class], (uint32_t)span + 1) || !note_changed_span(tx, span))
        return false;
    if (!shm_span_needs_quarantine(tx->region, span, word))
        return true;
    /* The odd sequence, then the look at the epoch: who begins a later one sees that the shard changes; pairs with the fence in shm_epoch_enter. */
    atomic_thread_fence(memory_order_seq_cst);
    uint64_t epoch = atomic_load_explicit(&tx->region->header->epoch, memory_order_relaxed);
    atomic_store(&tx->region->header->quarantined, epoch);
    return shm_tx_set64(tx, &m->unused[0], epoch); /* read by the audit */
}

bool
shm_alloc_give_span(struct shm_tx *tx, uint64_t span)
{
    struct shm_span_meta_sh *m = shm_span_list_meta(tx, (uint32_t)span + 1);
    xassert(tx->active && shm_tx_holds(tx, m->owner) && m->used == 0);
    return give_back(tx, &tx->region->shards[m->owner], span, m);
}

/* The head of the list on which a span with room belongs in this shard. */
static uint32_t *
room_list(struct shm_region *r, unsigned shard, const struct shm_span_meta_sh *m)
{
    struct shm_shard_sh *s = &r->shards[shard];
    return m->class == SHM_CLASS_MIXED ? shm_mixed_head(s, shm_mixed_list_of(m->hint)) : &s->room[m->class];
}

bool
shm_alloc_transfer_span(struct shm_tx *tx, uint64_t span, unsigned to, uint32_t bytes)
{
    struct shm_region *r = tx->region;
    const uint32_t number = (uint32_t)span + 1;
    struct shm_span_meta_sh *m = shm_span_list_meta(tx, number);
    const unsigned from = m->owner;
    xassert(tx->active && to < r->nshards && shm_tx_holds(tx, from) && shm_tx_holds(tx, to) && m->used > 0);
    if (m->listed && !(shm_span_list_remove(tx, room_list(r, from, m), number) && shm_span_list_push(tx, room_list(r, to, m), number)))
        return false;
    if (!shm_tx_set32(tx, &m->owner, to))
        return false;
    tx->used_delta[from] -= bytes;
    tx->used_delta[to] += bytes;
    tx->resized = true;
    const uint64_t word = atomic_load_explicit(&r->span_words[span], memory_order_relaxed);
    if (shm_span_word_state(word) != SHM_SPAN_USED)
        return true; /* the commit takes a claim's owner from the meta */
    if (!tx->bare)
        return note_changed_span(tx, span);
    const bool swapped = shm_span_swap(
        r, span, word, shm_span_word(shm_span_word_generation(word) + 1, (uint16_t)to, (uint8_t)m->class, SHM_SPAN_USED));
    xassert(swapped);
    return true;
}

/* Frees a block in a span of its own class, and returns its size. 0: tx->want. */
static uint32_t
clear_bit(struct shm_tx *tx, uint64_t span, shm_off block)
{
    struct shm_region *r = tx->region;
    struct shm_span_meta_sh *m = &r->span_metas[span];
    uint32_t size = shm_class_size(m->class), at = (uint32_t)((block - shm_span_off(r, span)) / size);
    uint64_t *bits = shm_bitmap_word(r, span, at / 64);
    xassert(shm_span_off(r, span) + (shm_off)at * size == block && *bits >> (at % 64) & 1);
    if (!shm_tx_set64(tx, bits, *bits & ~(1ull << (at % 64))) ||
        !shm_tx_set32(tx, &m->used, m->used - 1))
        return 0;
    m->hint = at / 64;
    return m->listed || shm_span_list_push(tx, &r->shards[m->owner].room[m->class], (uint32_t)span + 1) ? size : 0;
}

static bool
free_block(struct shm_tx *tx, shm_off block)
{
    struct shm_region *r = tx->region;
    uint64_t span = shm_span_of(r, block);
    struct shm_span_meta_sh *m = &r->span_metas[span];
    struct shm_shard_sh *s = &r->shards[m->owner];
    xassert(m->owner <= shm_region_common(r) && shm_tx_holds(tx, m->owner));
    uint32_t size = m->class == SHM_CLASS_MIXED ? shm_mixed_free(tx, block) : clear_bit(tx, span, block);
    if (size == 0)
        return false;
    shm_region_small_progress(r); /* a transaction may free millions, one after the other */
    tx->used_delta[m->owner] -= size;
    tx->resized = true;
    return m->used > 0 || is_kept(s, span, m) || give_back(tx, s, span, m);
}

/* Gives an empty fresh span back at once, for any shard and class. No undo record refers to it. */
static bool
unclaim_fresh(struct shm_tx *tx, uint64_t span)
{
    struct shm_region *r = tx->region;
    struct shm_span_meta_sh *m = &r->span_metas[span];
    const size_t i = m->claim;
    xassert(i >= tx->nclaims_noted && i < tx->nclaims && tx->claims[i].span == span);
    if (!shm_span_list_remove(tx, &r->shards[m->owner].room[m->class], (uint32_t)span + 1))
        return false;
    const uint64_t word = tx->claims[i].word;
    tx->claims[i] = tx->claims[--tx->nclaims];
    r->span_metas[tx->claims[i].span].claim = i;
    shm_span_unclaim(r, span, word);
    return true;
}

/* is_marked: the accounts have counted the block as freed already (shm_account.c). */
static bool
free_fresh(struct shm_tx *tx, shm_off block, bool is_marked)
{
    const struct shm_region *r = tx->region;
    const uint64_t span = shm_span_of(r, block);
    const struct shm_span_meta_sh *m = &r->span_metas[span];
    if (is_marked && shm_account_any(r, m->owner))
        tx->marks[m->owner].freed -= (int64_t)shm_block_size(r, block);
    return free_block(tx, block) && (m->used > 0 || is_kept(&r->shards[m->owner], span, m) || unclaim_fresh(tx, span));
}

bool
shm_alloc_reuse_fresh(struct shm_tx *tx, size_t since)
{
    const size_t marked = tx->nfreed_marked;
    size_t kept = since;
    for (size_t i = since; i < tx->nfreed; i++) {
        const shm_off block = tx->freed[i];
        if (tx->want != SHM_WANT_NOTHING || !shm_tx_is_fresh(tx, shm_at(tx->region, block))) {
            tx->freed[kept++] = block;
            continue;
        }
        tx->nfreed_marked -= i < marked;
        (void)free_fresh(tx, block, i < marked); /* a failure stands in tx->want */
    }
    tx->nfreed = kept;
    return tx->want == SHM_WANT_NOTHING;
}

/* The number + 1 of a class's first span with room, if no block of it is in use; else 0. Without the shard's lock only a hint: the
 * meta of what was ever in a list has memory. */
static uint32_t
spare_of(const struct shm_region *r, unsigned shard, unsigned class)
{
    uint32_t number = *(const volatile uint32_t *)&r->shards[shard].room[class];
    if (number == 0 || number > r->header->spans)
        return 0;
    return *(const volatile uint32_t *)&r->span_metas[number - 1].used == 0 ? number : 0;
}

bool
shm_alloc_has_spare(const struct shm_region *r, unsigned shard)
{
    for (unsigned class = 0; class <= SHM_CLASS_MIXED; class++)
        if (spare_of(r, shard, class))
            return true;
    return false;
}

bool
shm_alloc_give_spare(struct shm_tx *tx, unsigned shard)
{
    xassert(tx->active && shm_tx_holds(tx, shard));
    for (unsigned class = 0; class <= SHM_CLASS_MIXED; class++) {
        uint32_t number = spare_of(tx->region, shard, class);
        if (number && !give_back(tx, &tx->region->shards[shard], number - 1, shm_span_list_meta(tx, number)))
            return false;
    }
    return true;
}

bool
shm_alloc_give_all_spare(struct shm_tx *tx, uint32_t patience_us)
{
    bool gave = false;
    for (uint16_t shard = 0; shard <= shm_region_common(tx->region); shard++) {
        if (!shm_alloc_has_spare(tx->region, shard) || !shm_tx_begin(tx))
            continue;
        tx->patience_us = patience_us;
        shm_tx_enter(tx, &shard, 1);
        tx->patience_us = SHM_LOCK_PATIENT;
        if (tx->want == SHM_WANT_NOTHING && shm_alloc_give_spare(tx, shard))
            gave |= shm_tx_commit(tx);
        else
            shm_tx_abort(tx);
    }
    return gave;
}

bool
shm_alloc_settle_blocks(struct shm_tx *tx)
{
    for (size_t i = 0; i < tx->nfreed; i++)
        if (!free_block(tx, tx->freed[i]))
            return false;
    for (unsigned i = 0; i < tx->nlocked && tx->locked[i] <= shm_region_common(tx->region); i++) {
        unsigned shard = tx->locked[i];
        struct shm_shard_sh *s = &tx->region->shards[shard];
        int64_t delta = tx->used_delta[shard];
        if (delta && !shm_tx_set64(tx, &s->used_bytes, s->used_bytes + (uint64_t)delta))
            return false;
        tx->grown += delta > 0 ? (uint64_t)delta : 0;
        if (__builtin_expect(s->db_bytes != 0, 0) && !shm_account_commit(tx, shard))
            return false;
    }
    return true;
}

/* ---- what was built apart ----------------------------------------------------------------------------------------- */

/* Takes the claims with blocks in use; the others stay, and are given back with the rest of `from`. */
static bool
adopt_claims(struct shm_tx *tx, struct shm_tx *from)
{
    size_t kept = 0;
    bool ok = true;
    for (size_t i = 0; i < from->nclaims; i++) {
        const struct shm_claim c = from->claims[i];
        void *claims = tx->claims;
        bool used = ok && tx->region->span_metas[c.span].used > 0;
        ok = !used || grow(tx, &claims, tx->nclaims, &tx->claims_cap, sizeof *tx->claims);
        tx->claims = claims;
        struct shm_tx *owner = used && ok ? tx : from;
        size_t *count = owner == tx ? &tx->nclaims : &kept;
        tx->region->span_metas[c.span].claim = *count;
        owner->claims[(*count)++] = c;
    }
    from->nclaims = kept;
    return ok;
}

bool
shm_alloc_settle_apart(struct shm_tx *apart, bool rests)
{
    while (apart->nfreed > 0) {
        if (!free_block(apart, apart->freed[--apart->nfreed]))
            return false;
        if (rests)
            shm_region_rest(apart->region);
    }
    return true;
}

bool
shm_alloc_adopt(struct shm_tx *tx, struct shm_tx *from, unsigned shard)
{
    xassert(tx->active && shm_tx_holds(tx, shard));
    if (!shm_alloc_settle_apart(from, false) || !adopt_claims(tx, from))
        return false;
    tx->used_delta[shard] += from->used_delta[shard];
    tx->resized = true;
    for (unsigned class = 0; class < SHM_CLASSES; class++)
        for (uint32_t number = from->region->shards[shard].room[class], next; number; number = next) {
            next = shm_span_list_meta(tx, number)->next;
            if (shm_span_list_meta(tx, number)->used > 0 && !shm_span_list_push(tx, &tx->region->shards[shard].room[class], number))
                return false;
        }
    return true;
}
