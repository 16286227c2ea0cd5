/* room_make.c - see room_make.h. */
#include "runtime/memory/room_make.h"

#include <time.h>

#include "lib/base/clock.h"
#include "runtime/memory/evict.h"
#include "runtime/memory/room.h"
#include "runtime/server/control.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/tx/shm_mode.h"
#include "shm/alloc/shm_reclaim.h"
#include "shm/alloc/shm_span.h"
#include "shm/log/shm_spill.h"
#include "shm/shm_cut.h"
#include "shm/shm_keep.h"

#define TURN_NS 1000000
#define REST_NS 100000000
#define PINNED_NS 60000000000LL
#define SPARE_PATIENCE_US 200u
#define FAILURES_MAX 16u /* then another shard has its turn: a script may hold this one */
/* A walk visits all keys of a shard, so it must gain at least this part of its spans: */
#define GAIN_PART 16u
#define GAIN_PART_PRESSED 128u
/* This part of an average shard is evicted before a walk: */
#define BATCH_PART_MIN 64u
#define BATCH_PART_MAX 8u
#define RECLAIM_BLOCKS 512u
#define LOOKS_PER_HEADROOM 256u /* checks by a loader, while it stores the headroom's size */
#define GAP_PART 4u             /* of the region's reserve is stored between two compactions */
#define GAP_TIMES 2u            /* or this many reserves, while the load borrows */
#define QUARANTINE_WAITS 1000u  /* of a loader, a millisecond each */

/* With no more free spans than this, compaction begins. */
static uint64_t
tight_spans(const struct shm_region *r)
{
    return shm_headroom_floor(r, SHM_RANK_CLIENT) + shm_headroom_spans(r);
}

/* ---- the housekeeper ---- */

static uint64_t
spans_short_of(const struct engine *e, uint64_t wanted)
{
    const uint64_t least = shm_headroom_floor(e->region, SHM_RANK_CLIENT);
    const uint64_t goal = wanted > least ? wanted : least;
    const uint64_t spans = shm_span_available(e->region);
    return goal > spans ? goal - spans : 0;
}

static uint64_t
lacking_spans(const struct engine *e)
{
    return spans_short_of(e, room_wanted(e->control));
}

/* Old versions keep their spans in use, so a region that shrank during a snapshot would evict far
 * more keys than it has to. */
static bool
puts_off_shrinking(const struct shm_region *r)
{
    return shm_headroom_floor(r, SHM_RANK_CLIENT) > shm_span_reserve(r) + shm_headroom_spans(r) &&
        shm_cut_has_leavings(r);
}

static uint64_t
spans_to_evict_for(struct engine *e)
{
    const uint64_t wanted = room_wanted_by_eviction(e->control);
    if (wanted == 0 && puts_off_shrinking(e->region))
        return 0;
    const uint64_t spans = spans_short_of(e, wanted);
    return spans > 0 && evict_may(e) ? spans : 0;
}

/* Spans that become free without help. Most claimed ones are journals of running transactions, but
 * some stay, so they do not count while a process waits. Nor do long records of the log, if the
 * persister may be the one that waits. */
static uint64_t
returning_spans(const struct shm_region *r, bool claimed, bool logged)
{
    const uint64_t end = atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT;
    uint64_t n = shm_reclaim_expected(r) / SHM_SPAN_BYTES;
    for (uint64_t span = 0; span < end; span++) {
        const uint64_t word = atomic_load_explicit(&r->span_words[span], memory_order_relaxed);
        const unsigned state = shm_span_word_state(word);
        n += state == SHM_SPAN_QUARANTINE || (claimed && state == SHM_SPAN_CLAIMED) ||
            (logged && state == SHM_SPAN_USED && shm_span_word_owner(word) == SHM_SPILL_OWNER);
    }
    return n;
}

/* The bytes to evict at the visit of one shard. A snapshot frees its old versions by itself. */
static uint64_t
batch_bytes(struct engine *e)
{
    const struct shm_region *r = e->region;
    const bool nobody_waits = room_wanted_by_eviction(e->control) == 0;
    if (spans_to_evict_for(e) == 0)
        return 0;
    shm_alloc_give_all_spare(&e->tx, SPARE_PATIENCE_US);
    const uint64_t returning = returning_spans(r, nobody_waits, nobody_waits) +
        shm_keep_bytes(r) / SHM_SPAN_BYTES;
    const uint64_t lacking = spans_to_evict_for(e), shard = room_used_bytes(r) / r->nshards;
    if (lacking <= returning)
        return 0;
    const uint64_t bytes = (lacking - returning) * SHM_SPAN_BYTES / r->nshards;
    const uint64_t least = shard / BATCH_PART_MIN + SHM_BLOCK_MAX, most = shard / BATCH_PART_MAX;
    return bytes < least || most < least ? least : bytes < most ? bytes : most;
}

/* Begins a walk if it gains more than this part of the shard. */
static bool
begin_walk(struct room_maker *m, struct engine *e, uint64_t part)
{
    const struct shm_move *plan = &m->walk.move;
    uint64_t *pinned = &m->pinned[m->shard];
    /* A primary that packed as tightly as it can would hold more than its replica. */
    compact_walk_open(&m->walk, e, m->shard,
        shm_mode_role(e->region) == SHM_ROLE_REPLICA && room_wanted(e->control) > 0);
    if (*pinned > plan->sources)
        *pinned = plan->sources;
    if (plan->sources - *pinned <= plan->shard_spans / part) {
        compact_walk_close(&m->walk);
        return false;
    }
    m->phase = ROOM_COMPACTS;
    m->failures = 0;
    return true;
}

static void
note_gain(struct room_maker *m, struct engine *e)
{
    m->fruitless = 0;
    room_set_exhausted(e, false);
}

static enum room_work
end_round(struct room_maker *m, struct engine *e)
{
    const bool later = m->blocked || spans_to_evict_for(e) > 0 ||
        returning_spans(e->region, false, true) > shm_headroom_spans(e->region) / GAIN_PART;
    m->fruitless = 0;
    m->blocked = false;
    if (later && m->pressed)
        return ROOM_WORK_SOON;
    if (m->pressed)
        room_set_exhausted(e, true);
    m->rests_ns = clock_ns() + REST_NS;
    return ROOM_WORK_NONE;
}

static void
begin_eviction(struct room_maker *m, struct engine *e)
{
    m->to_evict = batch_bytes(e);
    m->has_evicted = true;
    if (m->to_evict > 0)
        m->phase = ROOM_EVICTS;
}

static enum room_work
choose_shard(struct room_maker *m, struct engine *e)
{
    const struct shm_region *r = e->region;
    const bool is_wanted = room_wanted(e->control) > 0;
    if (!is_wanted && shm_span_has_more_than(r, tight_spans(r)))
        return ROOM_WORK_NONE;
    const bool lacks = lacking_spans(e) > 0;
    const bool pressed = lacks && (is_wanted || !shm_headroom_admits(r, SHM_RANK_BORROWER));
    if (clock_ns() < m->rests_ns && !(pressed && !room_is_exhausted(e)) &&
        spans_to_evict_for(e) == 0)
        return ROOM_WORK_NONE;
    if (pressed != m->pressed)
        m->fruitless = 0;
    m->pressed = pressed;
    if (m->fruitless++ == r->nshards)
        return end_round(m, e);
    m->shard = (m->shard + 1) % r->nshards;
    m->has_evicted = false;
    if (!begin_walk(m, e, GAIN_PART))
        begin_eviction(m, e);
    if (m->phase == ROOM_CHOOSES && pressed)
        begin_walk(m, e, GAIN_PART_PRESSED);
    return ROOM_WORK_NOW;
}

static void
evict_batch(struct room_maker *m, struct engine *e, int64_t until_ns)
{
    const uint64_t freed = spans_to_evict_for(e) > 0 ? evict_for_region(e, m->to_evict, until_ns)
                                                     : 0;
    if (freed > 0)
        note_gain(m, e);
    m->to_evict -= freed > 0 && freed < m->to_evict ? freed : m->to_evict;
    if (m->to_evict == 0 && !begin_walk(m, e, GAIN_PART_PRESSED))
        m->phase = ROOM_CHOOSES;
}

static enum room_work
compact_shard(struct room_maker *m, struct engine *e)
{
    const enum compact_walk_result result = compact_walk_step(&m->walk);
    const uint64_t moved = m->walk.move.moved;
    m->failures = result == COMPACT_WALK_LATER ? m->failures + 1 : 0;
    if (result != COMPACT_WALK_DONE && m->failures < FAILURES_MAX)
        return result == COMPACT_WALK_MORE ? ROOM_WORK_NOW : ROOM_WORK_SOON;
    atomic_fetch_add_explicit(&e->control->slot[e->slot].defrag_hits, moved, memory_order_relaxed);
    const bool gained = result == COMPACT_WALK_DONE && moved > 0 &&
        shm_move_emptied(&m->walk.move) > 0;
    if (gained) {
        m->pinned[m->shard] = 0;
        note_gain(m, e);
    } else if (result == COMPACT_WALK_LATER || m->walk.incomplete) {
        m->blocked = true;
    } else { /* planned again, because the walk may have given back empty spans */
        compact_walk_close(&m->walk);
        compact_walk_open(&m->walk, e, m->shard, false);
        m->pinned[m->shard] = m->walk.move.sources;
    }
    compact_walk_close(&m->walk);
    m->phase = ROOM_CHOOSES;
    if (!gained && m->walk.incomplete && !m->has_evicted) /* the next walk would fare no better */
        begin_eviction(m, e);
    return ROOM_WORK_NOW;
}

enum room_work
room_make_turn(struct room_maker *m, struct engine *e)
{
    const int64_t until_ns = clock_ns() + TURN_NS;
    enum room_work work = ROOM_WORK_NOW;
    if (until_ns > m->forgets_ns) {
        memset(m->pinned, 0, sizeof m->pinned);
        m->forgets_ns = until_ns + PINNED_NS;
    }
    do {
        if (m->phase == ROOM_EVICTS)
            evict_batch(m, e, until_ns);
        else
            work = m->phase == ROOM_CHOOSES ? choose_shard(m, e) : compact_shard(m, e);
    } while (work == ROOM_WORK_NOW && clock_ns() < until_ns);
    return work == ROOM_WORK_NOW && lacking_spans(e) == 0 ? ROOM_WORK_SOON : work;
}

/* ---- loaders ---- */

static bool
free_unlinked(struct shm_tx *tx, uint16_t shard, bool with_spare)
{
    for (bool more = true; more;) {
        shm_tx_begin(tx);
        shm_tx_enter(tx, &shard, 1);
        if (with_spare)
            shm_alloc_give_spare(tx, shard);
        more = shm_reclaim_step(tx, shard, RECLAIM_BLOCKS);
        if (!shm_tx_commit(tx))
            return false;
        shm_region_progress(tx->region);
    }
    return true;
}

bool
room_make_tidy(struct engine *e, uint16_t shard)
{
    struct compact_walk walk;
    enum compact_walk_result result = COMPACT_WALK_MORE;
    if (!free_unlinked(&e->tx, shard, true))
        return false;
    compact_walk_open(&walk, e, shard, shm_span_is_scarce(e->region));
    while (walk.move.sources > walk.move.shard_spans / GAIN_PART_PRESSED &&
        result == COMPACT_WALK_MORE)
        result = compact_walk_step(&walk);
    compact_walk_close(&walk);
    return result != COMPACT_WALK_LATER;
}

/* The index of the data that this load replaces may still be in quarantine. */
static void
await_quarantine(struct engine *e, uint64_t spans)
{
    const struct shm_region *r = e->region;
    for (unsigned i = 0; i < QUARANTINE_WAITS && !shm_span_has_more_than(r, spans) &&
         !shm_reclaim_has_unlinked(r) && returning_spans(r, false, false) > 0;
         i++) {
        room_wake(e);
        shm_region_progress(r);
        nanosleep(&(struct timespec){.tv_nsec = TURN_NS}, NULL);
    }
}

/* Was much deleted? A short command may then have filled that room, as COPY does. */
static bool
has_shrunk(struct room_loader *l, uint64_t used, uint64_t much_bytes)
{
    const bool shrunk = used + much_bytes < l->used_peak;
    if (shrunk || used > l->used_peak)
        l->used_peak = used;
    return shrunk;
}

/* The bytes that a loader stores between two compactions, at least. A compaction visits all data, and
 * always frees a few spans that the next writes open again. That is worth while for the last spans of
 * the region, but not for those of each step in which the load borrows. */
static uint64_t
compaction_gap(const struct room_loader *l, const struct engine *e)
{
    const uint64_t wanted = atomic_load(&e->control->region_extents);
    const bool borrows = wanted != 0 && atomic_load(&e->region->header->allowed_extents) > wanted;
    const uint64_t bytes = shm_span_reserve(e->region) * SHM_SPAN_BYTES / l->step;
    return borrows ? bytes * GAP_TIMES : bytes / GAP_PART;
}

bool
room_make_for_loader(struct room_loader *l, struct engine *e, uint64_t bytes)
{
    const struct shm_region *r = e->region;
    const uint64_t headroom_bytes = shm_headroom_spans(r) * SHM_SPAN_BYTES;
    const uint64_t needed = 4 * bytes / SHM_SPAN_BYTES; /* short elements take more than in files */
    xassert(e->tx.bare && !e->tx.active && l->step > 0);
    uint64_t used = 0;
    /* A short command may need all that the last one has unlinked, and it cannot run again. */
    for (unsigned shard = l->first; shard < r->nshards; shard += l->step) {
        if (r->shards[shard].reclaim_head != 0 && !free_unlinked(&e->tx, (uint16_t)shard, false))
            return false;
        used += r->shards[shard].used_bytes;
    }
    if (!has_shrunk(l, used, headroom_bytes / 2) ||
        shm_span_has_more_than(r, shm_headroom_region_spans(r) / 2)) {
        if (e->tx.grown - l->grown + bytes < headroom_bytes / LOOKS_PER_HEADROOM)
            return true;
        l->grown = e->tx.grown;
        const uint64_t spans = shm_span_available(r);
        if (l->free_peak != 0 && l->free_peak <= spans)
            l->free_peak = spans + 1;
        /* Data that really fill the region are compacted a logarithmic number of times. */
        if (spans > tight_spans(r) + needed ||
            (l->free_peak != 0 && spans > l->free_peak * 3 / 4 + needed))
            return true;
        if (l->free_peak != 0 && e->tx.grown - l->compacted + 4 * bytes < compaction_gap(l, e))
            return true;
    }
    for (unsigned shard = l->first; shard < r->nshards; shard += l->step)
        if (!room_make_tidy(e, (uint16_t)shard))
            return false;
    await_quarantine(e, shm_span_reserve(r) + needed);
    l->free_peak = shm_span_available(r) + 1;
    l->compacted = e->tx.grown;
    return true;
}
