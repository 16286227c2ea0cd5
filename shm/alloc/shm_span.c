/* shm_span.c - the pool of spans (see shm_span.h for the states and who changes them).
 *
 * Truth is the array of span words alone. The per-extent hints say about how many of an extent's spans are free, so
 * that a search skips full extents; a death between a swap and its hint leaves a hint wrong by one, the audit repairs.
 * Above them, at most GROUPS sums say the same for groups of neighbouring extents. So a count reads a few cache lines, and a
 * search the hints of one group.
 *
 * Process: all that change the region. Locks: none. Crash: a claim is swept; a half-kept hint is repaired.
 */
#include "shm/alloc/shm_span.h"

#include <linux/futex.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "shm/alloc/shm_class.h"
#include "shm/shm_crash.h"
#include "shm/shm_damage.h"
#include "shm/alloc/shm_hollow.h"

#define RESERVE_SPANS 32u /* beside one for each shard, which a snapshot begins with */
#define WAKE_SPANS 16u    /* one claim in so many wakes the housekeeper */
#define WAKE_NS 1000000   /* but no more often: each SET of 1 MiB claims 32 spans */
#define PEAK_NS 500000000 /* a peak counts for less time than the pool keeps its surplus */
#define RESERVE_PART 8u   /* no more than this part of a small region */
#define RESERVE_PART_MOST 4u

/* The sums lie in the header's page. Older programs ignore them, so each start counts them again. */
#define GROUPS 112u
#define GROUP_EXTENTS_MIN 64u
#define GROUPS_OFF (SHM_HOLLOW_OFF - GROUPS * sizeof(int32_t))
_Static_assert(SHM_DAMAGE_AT + sizeof(struct shm_damage_sh) <= GROUPS_OFF, "the sums have room");

static uint64_t
group_extents(const struct shm_region *r)
{
    uint64_t extents = r->header->extents / GROUPS + 1;
    return extents > GROUP_EXTENTS_MIN ? extents : GROUP_EXTENTS_MIN;
}

static _Atomic int32_t *
group_sums(const struct shm_region *r)
{
    return (_Atomic int32_t *)(void *)(r->base + GROUPS_OFF);
}

static uint64_t
free_in_group(const struct shm_region *r, uint64_t group)
{
    int32_t sum = atomic_load_explicit(&group_sums(r)[group], memory_order_relaxed);
    return sum > 0 ? (uint64_t)sum : 0;
}

static uint64_t
free_in_extents(const struct shm_region *r, uint64_t extents)
{
    uint64_t sum = 0, each = group_extents(r);
    for (uint64_t group = 0; group * each < extents; group++)
        sum += free_in_group(r, group);
    return sum;
}

static void
add_to_group(struct shm_region *r, uint64_t extent, int32_t spans)
{
    atomic_fetch_add_explicit(&group_sums(r)[extent / group_extents(r)], spans, memory_order_relaxed);
}

void
shm_span_add_extent(struct shm_region *r, uint64_t extent)
{
    add_to_group(r, extent, SHM_SPANS_PER_EXTENT);
}

/* Keeps the hints after a span word went from one state to another. */
static void
keep_hints(struct shm_region *r, uint64_t span, bool was_free, bool is_free)
{
    uint64_t extent = span / SHM_SPANS_PER_EXTENT;
    if (was_free == is_free)
        return;
    atomic_fetch_add_explicit(&r->extent_hints[extent], is_free ? 1 : (uint32_t)-1, memory_order_relaxed);
    add_to_group(r, extent, is_free ? 1 : -1);
}

bool
shm_span_swap(struct shm_region *r, uint64_t span, uint64_t from, uint64_t to)
{
    xassert(span < r->header->spans);
    SHM_POINT();
    if (!atomic_compare_exchange_strong(&r->span_words[span], &from, to))
        return false;
    SHM_POINT();
    keep_hints(r, span, shm_span_word_state(from) == SHM_SPAN_FREE, shm_span_word_state(to) == SHM_SPAN_FREE);
    return true;
}

static uint64_t
claim_in_extent(struct shm_region *r, unsigned slot, unsigned class, uint64_t extent, uint64_t *word)
{
    uint64_t first = extent * SHM_SPANS_PER_EXTENT;
    for (uint64_t s = first; s < first + SHM_SPANS_PER_EXTENT; s++) {
        uint64_t seen = atomic_load_explicit(&r->span_words[s], memory_order_relaxed);
        if (shm_span_word_state(seen) != SHM_SPAN_FREE)
            continue;
        *word = shm_span_word(shm_span_word_generation(seen) + 1, (uint16_t)slot, (uint8_t)class, SHM_SPAN_CLAIMED);
        if (shm_span_swap(r, s, seen, *word))
            return s;
    }
    return UINT64_MAX;
}

/* Claims the first free span in the extents from .. to - 1. */
static uint64_t
claim_among(struct shm_region *r, unsigned slot, unsigned class, uint64_t from, uint64_t to, uint64_t *word)
{
    uint64_t span = UINT64_MAX;
    for (uint64_t extent = from; extent < to && span == UINT64_MAX; extent++)
        if (atomic_load_explicit(&r->extent_hints[extent], memory_order_relaxed) != 0)
            span = claim_in_extent(r, slot, class, extent, word);
    return span;
}

/* Where the last search ended, then from the front: so the last extents are those that fall empty and can be given back. */
static uint64_t
claim_first(struct shm_region *r, unsigned slot, unsigned class, uint64_t rover, uint64_t *word)
{
    uint64_t extents = atomic_load(&r->header->committed_extents), each = group_extents(r), span = UINT64_MAX;
    if (rover < extents && !shm_span_is_to_vacate(r, rover * SHM_SPANS_PER_EXTENT))
        span = claim_among(r, slot, class, rover, rover + 1, word);
    for (uint64_t group = 0, from = 0; from < extents && span == UINT64_MAX; group++, from += each)
        if (free_in_group(r, group) > 0)
            span = claim_among(r, slot, class, from, from + each < extents ? from + each : extents, word);
    if (span == UINT64_MAX && extents > 0) /* the sums learn of a new extent a moment after it is committed */
        span = claim_among(r, slot, class, extents - 1, extents, word);
    return span;
}

void
shm_span_wake_housekeeper(struct shm_region *r)
{
    syscall(SYS_futex, &r->header->commit_wanted, FUTEX_WAKE, 1, NULL, NULL, 0);
}

void
shm_span_want_more(struct shm_region *r)
{
    atomic_fetch_add(&r->header->commit_wanted, 1);
    shm_span_wake_housekeeper(r);
}

/* The housekeeper sleeps for long where nothing happens, and keeps little ahead there: now and then a claim has it look.
 * Large values and their log records take and return spans all the time, so only a new peak of the spans in use is growth. */
static void
tell_growth(struct shm_region *r, uint64_t span)
{
    static _Thread_local int64_t told_ns, peak;
    if (span % WAKE_SPANS != 0)
        return;
    const int64_t now_ns = clock_ns();
    if (now_ns - told_ns < WAKE_NS)
        return;
    const uint64_t extents = atomic_load(&r->header->committed_extents);
    const int64_t used = (int64_t)(extents * SHM_SPANS_PER_EXTENT - shm_hollow_spans(r->header) - free_in_extents(r, extents));
    if (used <= peak && now_ns - told_ns < PEAK_NS)
        return;
    peak = used;
    told_ns = now_ns;
    shm_span_wake_housekeeper(r);
}

uint64_t
shm_span_claim(struct shm_region *r, unsigned slot, unsigned class, uint64_t *rover, uint64_t *word)
{
    uint64_t s = SHM_FAILS() ? UINT64_MAX : claim_first(r, slot, class, *rover, word);
    if (s != UINT64_MAX) {
        *rover = s / SHM_SPANS_PER_EXTENT;
        if (shm_span_is_to_vacate(r, s)) /* all others are in use: these are needed */
            atomic_store(&r->header->vacate_from, 0);
        tell_growth(r, s);
        return s;
    }
    shm_span_want_more(r);
    return UINT64_MAX;
}

void
shm_span_unclaim(struct shm_region *r, uint64_t span, uint64_t word)
{
    uint64_t free_word = shm_span_word(shm_span_word_generation(word) + 1, 0, 0, SHM_SPAN_FREE);
    bool swapped = shm_span_swap(r, span, word, free_word);
    xassert(swapped);
}

uint64_t
shm_span_sweep(struct shm_region *r, unsigned slot)
{
    uint64_t end = atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT;
    uint64_t swept = 0;
    for (uint64_t s = 0; s < end; s++) {
        uint64_t word = atomic_load_explicit(&r->span_words[s], memory_order_relaxed);
        if (shm_span_word_state(word) != SHM_SPAN_CLAIMED || (slot != SHM_SPAN_SWEEP_ALL && shm_span_word_owner(word) != slot))
            continue;
        swept += shm_span_swap(r, s, word, shm_span_word(shm_span_word_generation(word) + 1, 0, 0, SHM_SPAN_FREE));
    }
    return swept;
}

bool
shm_span_is_trimmed(const struct shm_region *r, uint64_t span)
{
    const struct shm_span_meta_sh *m = &r->span_metas[span];
    return m->blocks < shm_class_blocks(m->class);
}

bool
shm_span_needs_quarantine(const struct shm_region *r, uint64_t span, uint64_t word)
{
    unsigned class = shm_span_word_class(word);
    return class < SHM_CLASS_TINY && (class >= SHM_CLASS_TABLE || shm_span_is_trimmed(r, span));
}

void
shm_span_retire(struct shm_region *r, uint64_t span)
{
    uint64_t epoch = atomic_load(&r->header->epoch);
    r->span_metas[span].unused[0] = epoch;
    atomic_store(&r->header->quarantined, epoch);
}

/* Frees a span of the quarantine once no reader can be inside it; the epoch it was retired at stands in its meta. */
static void
audit_quarantined(struct shm_region *r, uint64_t span, uint64_t word, uint64_t passed_epoch)
{
    if (r->span_metas[span].unused[0] >= passed_epoch)
        return;
    if (shm_span_is_trimmed(r, span))
        shm_hollow_take(r, span, word);
    else
        shm_span_swap(r, span, word, shm_span_word(shm_span_word_generation(word) + 1, 0, 0, SHM_SPAN_FREE));
}

/* A hint that was repaired between a swap and its own change is off by one: below 0, or above what an extent has. */
static uint32_t
hint_of(const struct shm_region *r, uint64_t extent)
{
    uint32_t hint = atomic_load_explicit(&r->extent_hints[extent], memory_order_relaxed);
    if (hint > UINT32_MAX / 2)
        return 0;
    return hint < SHM_SPANS_PER_EXTENT ? hint : SHM_SPANS_PER_EXTENT;
}

/* Leaves a sum alone that changes meanwhile: the next round of the audit looks again. */
static void
recount_group(struct shm_region *r, uint64_t group)
{
    uint64_t extents = atomic_load(&r->header->committed_extents), each = group_extents(r);
    int32_t before = atomic_load(&group_sums(r)[group]), sum = 0;
    for (uint64_t i = group * each; i < (group + 1) * each && i < extents; i++)
        sum += (int32_t)hint_of(r, i);
    if (sum != before)
        atomic_compare_exchange_strong(&group_sums(r)[group], &before, sum);
}

void
shm_span_recount(struct shm_region *r)
{
    for (uint64_t group = 0; group < GROUPS; group++)
        recount_group(r, group);
}

uint64_t
shm_span_reserve(const struct shm_region *r)
{
    const uint64_t spans = atomic_load(&r->header->committed_limit) * SHM_SPANS_PER_EXTENT;
    /* A region that has many shards for its size must be able to save, too. */
    const uint64_t most = MAX(spans / RESERVE_PART, MIN(2ull * r->nshards, spans / RESERVE_PART_MOST));
    return MIN(r->nshards + RESERVE_SPANS, most);
}

/* Stops counting when it has more than `enough`. */
static uint64_t
count_available(const struct shm_region *r, uint64_t enough)
{
    uint64_t have = atomic_load(&r->header->committed_extents), limit = atomic_load(&r->header->committed_limit);
    uint64_t sum = limit > have ? (limit - have) * SHM_SPANS_PER_EXTENT : 0;
    sum += shm_hollow_room(r->header);
    return sum > enough ? sum : sum + free_in_extents(r, have);
}

uint64_t
shm_span_available(const struct shm_region *r)
{
    return count_available(r, UINT64_MAX);
}

bool
shm_span_has_more_than(const struct shm_region *r, uint64_t spans)
{
    return count_available(r, spans) > spans;
}

bool
shm_span_is_scarce(const struct shm_region *r)
{
    return !shm_span_has_more_than(r, shm_span_reserve(r));
}

uint64_t
shm_span_count_free(struct shm_region *r)
{
    uint64_t sum = free_in_extents(r, atomic_load(&r->header->committed_extents));
    atomic_store_explicit(&r->header->free_spans, sum, memory_order_relaxed);
    return sum;
}

void
shm_span_audit(struct shm_region *r, uint64_t *cursor, uint64_t n, uint64_t passed_epoch)
{
    uint64_t extents = atomic_load(&r->header->committed_extents);
    uint64_t steps = n / SHM_SPANS_PER_EXTENT + 1;
    /* The rest of this round and a whole new one are enough. */
    for (uint64_t i = 0; i < steps && i < 2 * extents; i++) {
        if (*cursor == 0 || *cursor >= extents) { /* a new round; some extents may have gone back in the midst of the last one */
            *cursor = 0;
            atomic_store(&r->header->auditing, passed_epoch);
        }
        uint64_t extent = *cursor, first = extent * SHM_SPANS_PER_EXTENT;
        uint32_t before = atomic_load(&r->extent_hints[extent]), count = 0;
        for (uint64_t s = first; s < first + SHM_SPANS_PER_EXTENT; s++) {
            uint64_t word = atomic_load(&r->span_words[s]);
            if (shm_span_word_state(word) == SHM_SPAN_QUARANTINE)
                audit_quarantined(r, s, word, passed_epoch);
            count += shm_span_word_state(atomic_load(&r->span_words[s])) == SHM_SPAN_FREE;
        }
        /* only if nobody changed it meanwhile: else the next round looks again */
        bool repaired = before != count && atomic_compare_exchange_strong(&r->extent_hints[extent], &before, count);
        if (repaired || extent % group_extents(r) == 0)
            recount_group(r, extent / group_extents(r));
        if (++*cursor < extents)
            continue;
        *cursor = 0;
        atomic_store(&r->header->audited, atomic_load(&r->header->auditing));
    }
}
