/* footprint.c - see footprint.h. */
#include "runtime/memory/footprint.h"

#include "lib/base/clock.h"
#include "runtime/exec/write_hold.h"
#include "runtime/memory/evict.h"
#include "runtime/memory/evict_policy.h"
#include "runtime/memory/room.h"
#include "runtime/server/control.h"
#include "runtime/server/limit.h"
#include "runtime/server/usage.h"
#include "shm/shm_cut.h"

enum mark { MARK_CHARGE = 1, MARK_COMPACT = 2, MARK_SLOW = 3 }; /* percent above the limit */

#define SLACK_BYTES (2u << 20)
#define GAIN_PART 48u /* a walk visits all keys of a shard, so it must gain this part of it */
#define FAILURES_MAX 16u
#define HOPE_TURNS 500u
#define TURN_NS 1000000
#define REST_NS 10000000        /* for each REST_BYTES of the limit */
#define QUIET_REST_NS 500000000 /* the same while the footprint does not grow */
#define REST_BYTES (256u << 20)

static uint64_t
smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t
less_by(uint64_t a, uint64_t b)
{
    return a - smaller(a, b);
}

static uint64_t
allowance(const struct engine *e, enum mark mark)
{
    return limit_bytes(e) / 100 * mark + SLACK_BYTES;
}

static void
begin_visit(struct footprint *f, struct engine *e)
{
    const struct shm_move *plan = &f->walk.move;
    f->shard = (f->shard + 1) % e->region->nshards;
    f->fruitless++;
    f->failures = 0;
    compact_walk_open(&f->walk, e, f->shard, false);
    uint64_t *residue = &f->residue[f->shard];
    /* Without new idle bytes a walk would only meet the blocks that could not move last time. */
    f->walks = plan->sources > plan->shard_spans / GAIN_PART &&
        plan->idle_bytes > *residue + plan->shard_spans * SHM_SPAN_BYTES / GAIN_PART / 2;
    if (plan->sources <= plan->shard_spans / GAIN_PART || plan->idle_bytes < *residue)
        *residue = plan->idle_bytes;
    if (!f->walks)
        compact_walk_close(&f->walk);
}

/* False: the shard is busy. */
static bool
continue_visit(struct footprint *f, struct engine *e)
{
    const struct shm_move *plan = &f->walk.move;
    const enum compact_walk_result result = compact_walk_step(&f->walk);
    f->failures = result == COMPACT_WALK_LATER ? f->failures + 1 : 0;
    if (result != COMPACT_WALK_DONE && f->failures < FAILURES_MAX)
        return result == COMPACT_WALK_MORE;
    const uint64_t emptied = shm_move_emptied(plan);
    if (emptied > 0) {
        f->fruitless = 0;
        f->hope = HOPE_TURNS;
    }
    /* After a large gain another walk is likely to gain more. */
    if (result == COMPACT_WALK_DONE && !f->walk.incomplete &&
        emptied <= 1 + 4 * plan->shard_spans / GAIN_PART)
        f->residue[f->shard] = less_by(plan->idle_bytes, emptied * SHM_SPAN_BYTES);
    atomic_fetch_add(&e->control->slot[e->slot].defrag_hits, plan->moved);
    compact_walk_close(&f->walk);
    f->walks = false;
    return true;
}

/* After a fruitless round. A plan reads all span words, so a larger server rests longer. */
static bool
is_resting(const struct footprint *f, const struct engine *e, uint64_t above, int64_t now_ns)
{
    const int64_t rest_ns = above > f->rested_above + SLACK_BYTES / 8 ? REST_NS : QUIET_REST_NS;
    return f->rested_ns != 0 &&
        now_ns - f->rested_ns < rest_ns * (int64_t)(1 + limit_bytes(e) / REST_BYTES);
}

static enum room_work
compact_shards(struct footprint *f, struct engine *e, uint64_t above)
{
    const int64_t now_ns = clock_ns();
    do {
        if (f->walks) {
            if (!continue_visit(f, e))
                return ROOM_WORK_SOON;
        } else if (above <= allowance(e, MARK_COMPACT) || is_resting(f, e, above, now_ns)) {
            return ROOM_WORK_NONE;
        } else if (f->fruitless < e->region->nshards) {
            f->rested_ns = 0;
            begin_visit(f, e);
        } else {
            f->fruitless = f->hope = 0;
            f->rested_ns = now_ns;
            f->rested_above = above;
        }
    } while (clock_ns() < now_ns + TURN_NS);
    return ROOM_WORK_NOW;
}

static uint64_t
charge_for(const struct footprint *f, struct engine *e, uint64_t idle)
{
    uint64_t residue = 0;
    for (unsigned i = 0; i < e->region->nshards; i++)
        residue += f->residue[i];
    const uint64_t charge = less_by(smaller(residue, idle), allowance(e, MARK_CHARGE));
    if (charge == 0 || !evict_policy_is_cache(e) || !evict_may(e))
        return 0;
    /* Old versions leave holes and cannot move. That ends with the snapshot, and costs no key. */
    return shm_cut_has_leavings(e->region) ? smaller(charge, room_charged_bytes(e)) : charge;
}

enum room_work
footprint_turn(struct footprint *f, struct engine *e)
{
    uint64_t above = 0, charge = 0, kept = 0;
    enum room_snapshot snapshot = ROOM_SNAPSHOT_AT_EASE;
    if (limit_bytes(e) >= ROOM_SMALL_MAXMEMORY) {
        struct usage_memory m;
        usage_memory(e, &m);
        const uint64_t idle = m.lent - m.allocated;
        above = less_by(idle, less_by(limit_bytes(e), usage_counted(e)));
        charge = charge_for(f, e, idle);
        kept = m.kept;
        if (kept > 0 && !exec_keeps_keys(e))
            snapshot = room_snapshot_pressure(e);
    }
    room_throttle_turn(e, &f->throttle, snapshot == ROOM_SNAPSHOT_BEHIND, kept);
    const enum room_work work = compact_shards(f, e, above);
    const bool slows = above > allowance(e, MARK_SLOW) && f->hope > 0;
    f->hope -= slows;
    room_set_pressure(e, charge, slows);
    return work == ROOM_WORK_NONE && snapshot >= ROOM_SNAPSHOT_HURRIES ? ROOM_WORK_SOON : work;
}
