/* room.c - see room.h. */
#include "runtime/memory/room.h"

#include <time.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "runtime/memory/evict_policy.h"
#include "runtime/server/control.h"
#include "runtime/server/limit.h"
#include "runtime/server/restoring.h"
#include "runtime/server/usage.h"
#include "shm/shm_cut.h"
#include "shm/shm_cut_abort.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_span.h"

#define REQUEST_NS 250000000LL     /* a request expires */
#define REPORT_NS 1000000000LL     /* a report expires */
#define REPORT_PART 16u            /* it also expires when this part of the headroom was deleted */
#define STREAM_MIN (1u << 20)      /* bytes of backlog that a full region keeps, at least */
#define STREAM_PART 4u             /* of the region: no keys are evicted for a longer stream */
#define STREAM_WAIT_NS 200000000LL /* well below a group's lease, which the stream carries */
#define STREAM_STEP_NS 500000
#define CHARGE_PART 8u
#define SLOW_NS 200000000 /* an order to slow down expires */
/* a slowed client may store PERIOD_BYTES in this time */
#define PERIOD_NS (WAIT_DEFRAG_LIMIT_MS * 1000000LL)
#define PERIOD_BYTES (128u << 10)

#define EXTRA_PART 16u       /* of maxmemory: old versions may take this on top of it */
#define EXTRA_MIN (8u << 20) /* but at least this many bytes */
#define FULL_PART 16u        /* of maxmemory: a cache that has less left counts as full */
#define ASKED_NS 50000000    /* a write that still waits has asked again by then */

static struct room_sh *
room_shared(const struct control_sh *c)
{
    return part_shared(c, PART_evict);
}

uint64_t
room_used_bytes(const struct shm_region *r)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < r->nshards; i++)
        sum += *(const volatile uint64_t *)&r->shards[i].used_bytes;
    return sum;
}

bool
room_is_tended(const struct engine *e)
{
    return e->control->first_slot[SHM_PROC_HOUSEKEEPER] != 0;
}

void
room_wake(const struct engine *e)
{
    shm_span_want_more(e->region);
}

uint64_t
room_wanted(const struct control_sh *c)
{
    const struct room_sh *sh = room_shared(c);
    const uint64_t spans = atomic_load(&sh->wanted_spans);
    return spans > 0 && clock_ns() - atomic_load(&sh->wanted_ns) < REQUEST_NS ? spans : 0;
}

uint64_t
room_wanted_by_eviction(const struct control_sh *c)
{
    const uint64_t spans = room_wanted(c);
    return atomic_load(&room_shared(c)->spares_keys) || spans != room_wanted(c) ? 0 : spans;
}

void
room_set_exhausted(struct engine *e, bool exhausted)
{
    struct room_sh *sh = room_shared(e->control);
    if (exhausted)
        atomic_store(&sh->exhausted_bytes, room_used_bytes(e->region));
    atomic_store(&sh->exhausted_ns, exhausted ? clock_ns() : 0);
}

bool
room_is_exhausted(const struct engine *e)
{
    const struct room_sh *sh = room_shared(e->control);
    const uint64_t slack = shm_headroom_spans(e->region) * SHM_SPAN_BYTES / REPORT_PART;
    const int64_t reported_ns = atomic_load(&sh->exhausted_ns);
    return reported_ns != 0 && clock_ns() - reported_ns < REPORT_NS &&
        room_used_bytes(e->region) + slack >= atomic_load(&sh->exhausted_bytes);
}

bool
room_stream_is_too_long(const struct engine *e)
{
    const uint64_t stream_spans = atomic_load(&e->control->stream_bytes) / SHM_SPAN_BYTES;
    return stream_spans > shm_headroom_region_spans(e->region) / STREAM_PART;
}

static bool
room_request(struct engine *e, uint64_t bytes, bool spares_keys)
{
    struct room_sh *sh = room_shared(e->control);
    const uint64_t spans = shm_headroom_floor(e->region, SHM_RANK_CLIENT) + bytes / SHM_SPAN_BYTES +
        2;
    if (spans >= room_wanted(e->control)) {
        atomic_store(&sh->spares_keys, spares_keys);
        atomic_store(&sh->wanted_spans, spans);
        atomic_store(&sh->wanted_ns, clock_ns());
    }
    const bool may_borrow = restoring_is_marked(e->control) && !atomic_load(&sh->borrow.is_spent);
    if (!room_is_tended(e) || (room_is_exhausted(e) && !may_borrow))
        return false;
    room_wake(e);
    return true;
}

bool
room_ask(struct engine *e, uint64_t bytes)
{
    return room_request(e, bytes, false);
}

bool
room_ask_sparing_keys(struct engine *e, uint64_t bytes)
{
    return room_request(e, bytes, true);
}

void
room_withdraw(struct engine *e)
{
    atomic_store(&room_shared(e->control)->wanted_spans, 0);
}

/* ---- fragmentation near maxmemory ---- */

void
room_set_pressure(struct engine *e, uint64_t charged_bytes, bool slows)
{
    struct room_sh *sh = room_shared(e->control);
    if (atomic_load(&sh->charged_bytes) != charged_bytes) /* every write reads this cache line */
        atomic_store(&sh->charged_bytes, charged_bytes);
    if (slows || atomic_load(&sh->slow_until_ns) != 0)
        atomic_store(&sh->slow_until_ns, slows ? clock_ns() + SLOW_NS : 0);
}

/* The reader limits it, because the limit may be newer than the charge. */
uint64_t
room_charged_bytes(const struct engine *e)
{
    const uint64_t limit = limit_bytes(e);
    const uint64_t ramp = limit > ROOM_SMALL_MAXMEMORY ? 2 * (limit - ROOM_SMALL_MAXMEMORY) : 0;
    const uint64_t most = (ramp < limit ? ramp : limit) / CHARGE_PART;
    const uint64_t bytes = atomic_load(&room_shared(e->control)->charged_bytes);
    return bytes < most ? bytes : most;
}

static bool
compaction_holds_write(const struct engine *e, struct session_room *client)
{
    const int64_t until_ns = atomic_load(&room_shared(e->control)->slow_until_ns);
    if (until_ns == 0 || e->exec.applies)
        return false;
    const int64_t now_ns = clock_ns();
    const uint32_t period = (uint32_t)(now_ns / PERIOD_NS);
    if (client->slow_period != period) {
        client->slow_period = period;
        client->slow_stored = e->tx.grown;
    }
    return now_ns < until_ns && e->tx.grown - client->slow_stored > PERIOD_BYTES;
}

static bool
is_throttled(const struct engine *e)
{
    const int64_t until_ns = atomic_load(&room_shared(e->control)->throttle_until_ns);
    return until_ns != 0 && !e->exec.applies && clock_ns() < until_ns;
}

enum wait_event
room_holds_write(const struct engine *e, struct session_room *client, uint64_t bytes)
{
    struct room_sh *sh = room_shared(e->control);
    if ((atomic_load(&sh->throttle_until_ns) | atomic_load(&sh->slow_until_ns)) == 0)
        return WAIT_NONE; /* as nearly always */
    if (!is_throttled(e))
        return compaction_holds_write(e, client) ? WAIT_DEFRAG : WAIT_NONE;
    const int64_t waited_ms = client->waits ? clock_wall_ms() - client->since_ms : 0;
    const bool holds = waited_ms >= 0 && /* else the clock was set back */
        waited_ms < throttle_wait_ms(atomic_load(&sh->tokens[throttle_bucket_of(bytes)]), bytes);
    if (holds && !client->waits)
        atomic_fetch_add(&sh->throttled_writes, 1);
    return holds ? WAIT_SNAPSHOT : WAIT_NONE;
}

uint64_t
room_throttled_writes(const struct control_sh *c)
{
    return atomic_load(&room_shared(c)->throttled_writes);
}

void
room_charge_write(const struct engine *e, uint64_t bytes)
{
    if (is_throttled(e))
        atomic_fetch_sub(
            &room_shared(e->control)->tokens[throttle_bucket_of(bytes)], (int64_t)bytes);
}

/* ---- snapshots near a limit ---- */

void
room_throttle_turn(struct engine *e, struct throttle *t, bool is_behind, uint64_t old_bytes)
{
    struct room_sh *sh = room_shared(e->control);
    const int64_t now_ns = clock_ns();
    int64_t left[THROTTLE_BUCKETS], next[THROTTLE_BUCKETS];
    for (unsigned i = 0; i < THROTTLE_BUCKETS; i++)
        next[i] = left[i] = atomic_load(&sh->tokens[i]);
    throttle_turn(t, is_behind, old_bytes, next, now_ns);
    for (unsigned i = 0; i < THROTTLE_BUCKETS; i++)
        if (next[i] != left[i]) /* every write reads this cache line */
            atomic_fetch_add(&sh->tokens[i], next[i] - left[i]);
    if (t->is_on || atomic_load(&sh->throttle_until_ns) != 0)
        atomic_store(&sh->throttle_until_ns, t->is_on ? now_ns + SLOW_NS : 0);
}

enum room_snapshot
room_snapshot_pressure(struct engine *e)
{
    const struct shm_region *r = e->region;
    if (atomic_load(&e->control->persist.snapshot.keys_total) == 0)
        return ROOM_SNAPSHOT_AT_EASE;
    const uint64_t limit = limit_bytes(e);
    const uint64_t extra = limit / EXTRA_PART > EXTRA_MIN ? limit / EXTRA_PART : EXTRA_MIN;
    const uint64_t old = shm_keep_bytes(r);
    const uint64_t data = old > 0 ? usage_counted(e) + room_charged_bytes(e) : 0;
    const uint64_t all = old + (data < limit ? data : limit);
    const uint64_t tight_spans = shm_headroom_floor(r, SHM_RANK_CLIENT) + shm_headroom_spans(r);
    const bool is_tight = !shm_span_has_more_than(r, tight_spans);
    /* A full cache keeps its memory near maxmemory. Other servers use the room that they have. */
    const bool is_short = is_tight ||
        (data + limit / FULL_PART >= limit && evict_policy_is_cache(e));
    if (is_short && all > limit + extra)
        return ROOM_SNAPSHOT_BEHIND;
    if ((is_short && all > limit + extra / 4) || room_wanted(e->control) > 0)
        return ROOM_SNAPSHOT_HURRIES;
    const bool is_near = is_tight || (old > 0 && all + extra > limit);
    return is_near ? ROOM_SNAPSHOT_OLD_FIRST : ROOM_SNAPSHOT_AT_EASE;
}

void
room_note_snapshot_progress(const struct engine *e, int64_t patience_ns, bool is_full_sync)
{
    struct room_sh *sh = room_shared(e->control);
    const int64_t hangs_ns = clock_ns() + patience_ns;
    atomic_store(&sh->snapshot_hangs_ns, hangs_ns);
    if (is_full_sync)
        atomic_store(&sh->full_sync_hangs_ns, hangs_ns);
}

/* The persister notes progress before it raises the epoch, so the time is of no earlier snapshot. */
bool
room_ask_snapshot(const struct engine *e)
{
    const uint64_t epoch = atomic_load(&e->region->header->snapshot_epoch);
    const int64_t now_ns = clock_ns();
    if (shm_cut_is_broken(e->region, epoch))
        return false;
    atomic_store(&room_shared(e->control)->snapshot_asked_ns, now_ns);
    if (now_ns < atomic_load(&room_shared(e->control)->snapshot_hangs_ns))
        return true;
    shm_cut_abort(e->region, epoch);
    log_warning("the snapshot makes no progress and writes need its memory, so it is given up; "
                "check the disk");
    return false;
}

bool
room_snapshot_delays_writes(const struct engine *e)
{
    const int64_t asked_ns = atomic_load(&room_shared(e->control)->snapshot_asked_ns);
    return clock_ns() - asked_ns < ASKED_NS || is_throttled(e);
}

/* ---- the replication stream ---- */

void
room_for_stream(struct engine *e, uint64_t bytes)
{
    const struct shm_region *r = e->region;
    const uint64_t spans = shm_span_reserve(r) + bytes / SHM_SPAN_BYTES + 1;
    if (bytes < SHM_SPAN_BYTES || shm_span_has_more_than(r, spans))
        return;
    /* This process also runs the snapshot, which must continue to free its memory. */
    const int64_t until_ns = shm_cut_has_leavings(r) ? 0 : clock_ns() + STREAM_WAIT_NS;
    while (!shm_span_has_more_than(r, spans) && room_ask(e, bytes) && clock_ns() < until_ns) {
        shm_region_progress(r);
        nanosleep(&(struct timespec){.tv_nsec = STREAM_STEP_NS}, NULL);
    }
    room_withdraw(e);
}

static uint64_t
full_backlog(const struct shm_region *r)
{
    const uint64_t share = shm_headroom_spans(r) * SHM_SPAN_BYTES / 4;
    return share > STREAM_MIN ? share : STREAM_MIN;
}

uint64_t
room_stream_keeps(const struct shm_region *r, uint64_t backlog, uint64_t needed)
{
    struct room_sh *sh = room_shared(r->shared);
    const uint64_t least = full_backlog(r);
    const bool cut = atomic_load(&sh->stream_cut_ns) && atomic_exchange(&sh->stream_cut_ns, 0);
    if (cut && needed > least)
        needed = least;
    if (backlog > least && (room_wanted(r->shared) || !shm_headroom_admits(r, SHM_RANK_CLIENT)))
        backlog = least;
    return backlog > needed ? backlog : needed;
}

bool
room_spares_stream(const struct engine *e)
{
    return clock_ns() < atomic_load(&room_shared(e->control)->full_sync_hangs_ns) &&
        !room_stream_is_too_long(e);
}

bool
room_ask_stream(struct engine *e, int64_t waited_ns)
{
    struct room_sh *sh = room_shared(e->control);
    const int64_t cut_ns = atomic_load(&sh->stream_cut_ns);
    if (atomic_load(&e->control->stream_bytes) <= full_backlog(e->region) + 2ull * SHM_SPAN_BYTES)
        return false;
    if (cut_ns != 0)
        return clock_ns() - cut_ns < REPORT_NS; /* later, the stream has no writer */
    if (waited_ns > ROOM_PATIENCE_NS && !room_spares_stream(e))
        atomic_store(&sh->stream_cut_ns, clock_ns());
    return true;
}
