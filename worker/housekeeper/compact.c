/* compact.c - paces defragmentation (see compact.h). */
#include "worker/housekeeper/compact.h"

#include "lib/base/clock.h"
#include "runtime/memory/cold.h"
#include "runtime/observe/latency.h"
#include "runtime/server/control.h"
#include "shm/alloc/shm_hollow.h"

#define TURN_NS 500000
#define PAUSE_MIN_NS 1000000000LL
#define PAUSE_MAX_NS (16 * PAUSE_MIN_NS)
#define COLD_IDLE_PART 8u          /* of the data, and */
#define COLD_IDLE_BYTES (2u << 20) /* at least: worth a walk with cold-compression */
#define USE_PART 16u               /* this fraction of the unused bytes makes a walk worthwhile */

struct memory_use {
    uint64_t lent, used, idle; /* bytes */
    uint64_t stuck;            /* extents that are free and cannot go back */
    bool shrinks;              /* the region has more than it may */
};

static struct memory_use
measure_memory(const struct shm_region *r, uint64_t stuck, uint64_t beyond)
{
    uint64_t spans = atomic_load(&r->header->committed_extents) * SHM_SPANS_PER_EXTENT;
    uint64_t free = atomic_load(&r->header->free_spans) + shm_hollow_spans(r->header);
    struct memory_use h = {.lent = free < spans ? (spans - free) * SHM_SPAN_BYTES : 0,
        .stuck = stuck > beyond ? stuck : beyond,
        .shrinks = beyond > 0};
    for (unsigned i = 0; i < r->nshards; i++)
        h.used += *(volatile const uint64_t *)&r->shards[i].used_bytes;
    h.idle = (h.lent > h.used ? h.lent - h.used : 0) + h.stuck * SHM_EXTENT_BYTES;
    return h;
}

/* The share of a core, in percent, that activedefrag gets for these numbers; 0: a walk is not
 * worthwhile. */
static int64_t
defrag_percent(const struct engine *e, uint64_t idle, uint64_t used)
{
    int64_t lower = config_number(e, PARAM_ACTIVE_DEFRAG_THRESHOLD_LOWER);
    int64_t upper = config_number(e, PARAM_ACTIVE_DEFRAG_THRESHOLD_UPPER);
    int64_t least = config_number(e, PARAM_ACTIVE_DEFRAG_CYCLE_MIN);
    int64_t most = config_number(e, PARAM_ACTIVE_DEFRAG_CYCLE_MAX);
    int64_t percent = (int64_t)(100 * idle / (used + 1));
    if (cold_is_on(e) && idle > used / COLD_IDLE_PART && idle > COLD_IDLE_BYTES)
        return most; /* or compression would free blocks, but no memory */
    if (!config_yes(e, PARAM_ACTIVEDEFRAG) || percent < lower ||
        idle < (uint64_t)config_number(e, PARAM_ACTIVE_DEFRAG_IGNORE_BYTES))
        return 0;
    if (percent >= upper || most <= least)
        return most;
    return least + (most - least) * (percent - lower) / (upper - lower);
}

/* How much of a core to take now, in percent. */
static int64_t
effort_percent(const struct engine *e, const struct memory_use *h)
{
    return h->shrinks ? config_number(e, PARAM_ACTIVE_DEFRAG_CYCLE_MAX)
                      : defrag_percent(e, h->idle, h->used);
}

/* Marks the last `extents` extents to be emptied. The mark also holds during pauses, until a
 * process needs them. */
static void
mark_extents_to_vacate(struct shm_region *r, uint64_t extents)
{
    uint64_t have = atomic_load(&r->header->committed_extents);
    atomic_store(&r->header->vacate_from, extents > 0 && extents < have ? have - extents : 0);
}

/* The walk has finished, or is given up. Its use is measured by what it moved, because writers have
 * changed the unused memory meanwhile. One entry may keep many extents from going back. */
static void
end_walk(struct compact *c, const struct memory_use *h, int64_t now_ns)
{
    bool useful = c->bytes > h->idle / USE_PART || c->incomplete || (h->stuck > 0 && c->moved > 0);
    int64_t longer = 2 * c->pause_ns < PAUSE_MAX_NS ? 2 * c->pause_ns : PAUSE_MAX_NS;
    c->pause_ns = useful || longer < PAUSE_MIN_NS ? PAUSE_MIN_NS : longer;
    compact_walk_close(&c->walk);
    c->moved = c->bytes = 0;
    c->incomplete = false;
    c->walks = false;
    c->idle = h->idle;
    c->ended_ns = now_ns;
}

static enum compact_walk_result
next_shard(struct compact *c, struct engine *e)
{
    unsigned next = c->walk.move.shard + 1;
    c->moved += c->walk.move.moved;
    c->bytes += c->walk.move.bytes;
    c->incomplete |= c->walk.incomplete;
    compact_walk_close(&c->walk);
    if (next == e->region->nshards)
        return COMPACT_WALK_DONE;
    compact_walk_open(&c->walk, e, next, true);
    return COMPACT_WALK_MORE;
}

/* Takes steps until the turn's time is over. */
static enum compact_walk_result
walk_until(struct compact *c, struct engine *e, int64_t until_ns)
{
    enum compact_walk_result r = COMPACT_WALK_MORE;
    if (!c->walks)
        compact_walk_open(&c->walk, e, 0, true);
    c->walks = true;
    while (r == COMPACT_WALK_MORE && clock_ns() < until_ns) {
        r = compact_walk_step(&c->walk);
        if (r == COMPACT_WALK_DONE)
            r = next_shard(c, e);
    }
    return r;
}

/* The less the last walks gained, the longer the pause. It ends early when more memory is unused
 * than after the last walk. */
static bool
pause_is_over(const struct compact *c, const struct memory_use *h, int64_t now_ns)
{
    return now_ns >= c->rests_ns ||
        (!c->walks && h->idle > c->idle + c->idle / USE_PART &&
            now_ns > c->ended_ns + PAUSE_MIN_NS);
}

/* For INFO. */
static void
publish_defrag_stats(struct engine *e, int64_t percent, uint64_t moved)
{
    struct control_slot_sh *s = &e->control->slot[e->slot];
    atomic_store_explicit(&s->defrag_running, (uint64_t)percent, memory_order_relaxed);
    atomic_fetch_add_explicit(&s->defrag_hits, moved, memory_order_relaxed);
}

bool
compact_turn(struct compact *c, struct engine *e, uint64_t stuck, uint64_t beyond, int64_t now_ns)
{
    struct memory_use h = measure_memory(e->region, stuck, beyond);
    if (!pause_is_over(c, &h, now_ns))
        return c->walks;
    int64_t percent = effort_percent(e, &h);
    if (percent == 0) {
        if (c->walks)
            end_walk(c, &h, now_ns);
        mark_extents_to_vacate(e->region, 0);
        publish_defrag_stats(e, 0, 0);
        return false;
    }
    uint64_t moved = c->moved;
    mark_extents_to_vacate(e->region, h.stuck);
    enum compact_walk_result r = walk_until(c, e, now_ns + TURN_NS);
    int64_t took_ns = clock_ns() - now_ns;
    latency_add(e, "active-defrag-cycle", (uint64_t)took_ns);
    publish_defrag_stats(e, r == COMPACT_WALK_DONE ? 0 : percent, c->moved - moved);
    if (r == COMPACT_WALK_DONE)
        end_walk(c, &h, now_ns);
    c->rests_ns = now_ns + took_ns +
        (r == COMPACT_WALK_DONE ? c->pause_ns : took_ns * (100 - percent) / percent);
    return c->walks;
}
