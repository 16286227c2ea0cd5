/* room.c - see room.h. */
#include "runtime/memory/room.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "runtime/server/control.h"
#include "runtime/server/usage.h"
#include "shm/shm_cut.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_span.h"

#define REQUEST_NS 250000000LL     /* a request expires */
#define REPORT_NS 1000000000LL     /* a report does, */
#define REPORT_PART 16u            /* also when this part of the headroom was deleted */
#define STREAM_MIN (1u << 20)      /* bytes of backlog that a full region keeps, at least */
#define STREAM_PART 4u             /* of the region: keys are evicted for no longer a stream */
#define STREAM_WAIT_NS 200000000LL /* well below a group's lease, which the stream carries */
#define STREAM_STEP_NS 500000
#define CHARGE_PART 8u
#define SLOW_NS 200000000  /* an order to slow down expires */
#define PERIOD_NS 50000000 /* slowed writes run once in this time, */
#define WINDOW_NS 2000000  /* for so long */

#define EXTRA_PART 32u       /* of maxmemory: a snapshot may take this on top of it, */
#define EXTRA_MIN (4u << 20) /* or so many bytes */
#define BEHIND_PART 4u       /* of a cache is evicted for old versions before writes slow down */
#define SYNC_PART 2u         /* of a cache is evicted for a full sync's stream, at most */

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
    atomic_fetch_add(&e->region->header->commit_wanted, 1);
    syscall(SYS_futex, &e->region->header->commit_wanted, FUTEX_WAKE, 1, NULL, NULL, 0);
}

uint64_t
room_wanted(const struct control_sh *c)
{
    const struct room_sh *sh = room_shared(c);
    const uint64_t spans = atomic_load(&sh->wanted_spans);
    return spans > 0 && clock_ns() - atomic_load(&sh->wanted_ns) < REQUEST_NS ? spans : 0;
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

bool
room_ask(struct engine *e, uint64_t bytes)
{
    struct room_sh *sh = room_shared(e->control);
    const uint64_t spans = shm_headroom_floor(e->region, SHM_RANK_CLIENT) + bytes / SHM_SPAN_BYTES +
        2;
    if (spans >= room_wanted(e->control)) {
        atomic_store(&sh->wanted_ns, clock_ns());
        atomic_store(&sh->wanted_spans, spans);
    }
    if (!room_is_tended(e) || room_is_exhausted(e))
        return false;
    room_wake(e);
    return true;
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
    atomic_store(&sh->charged_bytes, charged_bytes);
    atomic_store(&sh->slow_until_ns, slows ? clock_ns() + SLOW_NS : 0);
}

/* The reader limits it, because maxmemory may be newer than the charge. */
uint64_t
room_charged_bytes(const struct engine *e)
{
    const uint64_t limit = (uint64_t)config_number(e, PARAM_MAXMEMORY);
    const uint64_t ramp = limit > ROOM_SMALL_MAXMEMORY ? 2 * (limit - ROOM_SMALL_MAXMEMORY) : 0;
    const uint64_t most = (ramp < limit ? ramp : limit) / CHARGE_PART;
    const uint64_t bytes = atomic_load(&room_shared(e->control)->charged_bytes);
    return bytes < most ? bytes : most;
}

bool
room_holds_writes(const struct engine *e)
{
    const int64_t until_ns = atomic_load(&room_shared(e->control)->slow_until_ns);
    if (until_ns == 0 || e->exec.applies)
        return false;
    const int64_t now_ns = clock_ns();
    return now_ns < until_ns && now_ns % PERIOD_NS >= WINDOW_NS;
}

/* ---- snapshots and full syncs near maxmemory ---- */

static uint64_t
extra_bytes(uint64_t limit)
{
    return limit / EXTRA_PART > EXTRA_MIN ? limit / EXTRA_PART : EXTRA_MIN;
}

/* Those of a cancelled snapshot do not count, because the housekeeper is freeing them. */
static uint64_t
old_version_bytes(const struct engine *e)
{
    uint64_t sum = 0;
    if (atomic_load(&e->control->persist.snapshot.keys_total) == 0)
        return 0;
    for (unsigned i = 0; i < e->region->nshards; i++)
        sum += *(const volatile uint64_t *)&e->region->shards[i].kept_bytes;
    return sum;
}

/* Limited, because each evicted key makes the stream longer. */
static uint64_t
full_sync_bytes(const struct engine *e, uint64_t limit)
{
    if (!atomic_load(&room_shared(e->control)->full_sync))
        return 0;
    const uint64_t stream = atomic_load(&e->control->stream_bytes);
    const uint64_t backlog = (uint64_t)config_number(e, PARAM_REPL_BACKLOG_SIZE);
    const uint64_t bytes = stream > backlog ? stream - backlog : 0;
    return bytes < limit / SYNC_PART ? bytes : limit / SYNC_PART;
}

uint64_t
room_snapshot_charge(const struct engine *e)
{
    const uint64_t limit = (uint64_t)config_number(e, PARAM_MAXMEMORY);
    const uint64_t bytes = old_version_bytes(e) + full_sync_bytes(e, limit);
    return bytes > extra_bytes(limit) ? bytes - extra_bytes(limit) : 0;
}

/* The bytes of old versions that do not fit below maxmemory. */
static uint64_t
old_versions_above(const struct engine *e, uint64_t limit)
{
    const uint64_t old = limit > 0 ? old_version_bytes(e) : 0;
    if (old == 0)
        return 0;
    const uint64_t used = usage_counted(e) + room_charged_bytes(e) + full_sync_bytes(e, limit);
    const uint64_t left = limit > used ? limit - used : 0;
    return old > left ? old - left : 0;
}

bool
room_snapshot_is_urgent(const struct engine *e)
{
    const uint64_t limit = (uint64_t)config_number(e, PARAM_MAXMEMORY);
    return old_versions_above(e, limit) > extra_bytes(limit) / 2;
}

bool
room_snapshot_is_behind(const struct engine *e)
{
    const uint64_t limit = (uint64_t)config_number(e, PARAM_MAXMEMORY);
    const uint64_t above = old_versions_above(e, limit);
    return above > 2 * extra_bytes(limit) ||
        (above > 0 && old_version_bytes(e) > limit / BEHIND_PART + extra_bytes(limit));
}

void
room_set_full_sync(struct engine *e, bool runs)
{
    struct room_sh *sh = room_shared(e->control);
    if (atomic_load(&sh->full_sync) != runs) /* every write reads this cache line */
        atomic_store(&sh->full_sync, runs);
}

/* ---- the replication stream ---- */

void
room_for_stream(struct engine *e, uint64_t bytes)
{
    const struct shm_region *r = e->region;
    const uint64_t spans = shm_span_reserve(r) + bytes / SHM_SPAN_BYTES + 1;
    if (bytes < SHM_SPAN_BYTES || shm_span_has_more_than(r, spans))
        return;
    /* A snapshot is this process's work too, and must go on to free its memory. */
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
room_ask_stream(struct engine *e, int64_t waited_ns)
{
    struct room_sh *sh = room_shared(e->control);
    const int64_t cut_ns = atomic_load(&sh->stream_cut_ns);
    if (atomic_load(&e->control->stream_bytes) <= full_backlog(e->region) + 2ull * SHM_SPAN_BYTES)
        return false;
    if (cut_ns != 0)
        return clock_ns() - cut_ns < REPORT_NS; /* later, the stream has no writer */
    if (waited_ns > ROOM_PATIENCE_NS)
        atomic_store(&sh->stream_cut_ns, clock_ns());
    return true;
}
