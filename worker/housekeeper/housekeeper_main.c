/* housekeeper_main.c - the housekeeper's process commits memory ahead of the writers, frees what is on the reclaim lists,
 * sweeps expired keys, and repairs the hints of the span pool.
 *
 * Each turn does a bounded piece of everything, then sleeps: not at all while memory is short, a little while things
 * change, longer when idle. Who finds the pool empty wakes it through the futex word commit_wanted.
 *
 * Process: housekeeper, one. Locks: one shard at a time, in short transactions. Crash: each piece is a transaction or a
 * compare-and-swap; its successor goes on from the region's state.
 */
#include <linux/futex.h>
#include <sys/param.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/fallback.h"
#include "lib/base/slice.h"
#include "runtime/memory/borrow.h"
#include "runtime/memory/cold.h"
#include "runtime/memory/cold_share.h"
#include "runtime/memory/evict.h"
#include "runtime/exec/exec_refuse.h"
#include "runtime/lua/users_library.h"
#include "runtime/memory/expire.h"
#include "runtime/memory/footprint.h"
#include "runtime/memory/reserve.h"
#include "runtime/memory/room.h"
#include "worker/housekeeper/clock_aging.h"
#include "worker/housekeeper/compact.h"
#include "worker/housekeeper/pool.h"
#include "worker/housekeeper/refusal_log.h"
#include "worker/housekeeper/region_size.h"
#include "worker/housekeeper/reload_apply.h"
#include "worker/housekeeper/stream_ids.h"
#include "worker/housekeeper/suspect_shards.h"
#include "worker/housekeeper/users_file.h"
#include "runtime/observe/latency.h"
#include "runtime/server/control.h"
#include "runtime/server/doze.h"
#include "runtime/server/limit.h"
#include "runtime/server/process.h"
#include "runtime/server/usage.h"
#include "shm/alloc/shm_alloc.h"
#include "shm/tx/shm_awaited.h"
#include "shm/shm_cut.h"
#include "shm/alloc/shm_epoch.h"
#include "shm/tx/shm_gate.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_mixed.h"
#include "shm/index/shm_observe.h"
#include "shm/alloc/shm_reclaim.h"
#include "shm/log/shm_ring_back.h"
#include "shm/alloc/shm_span.h"
#include "shm/alloc/shm_trim.h"

#define RECLAIM_BLOCKS 128u    /* freed in one transaction */
#define RECLAIM_STEPS 64u      /* transactions a turn */
#define EXPIRE_STEPS 64u       /* steps of the sweep a turn, at active-expire-effort 1 */
#define AUDIT_SPANS 4096u      /* looked at in one turn */
#define LOCKS_US 1000u         /* waited for in one turn: who holds them may wait for the memory that is committed here */
#define WATCHERS_NS 60000000000LL /* the period of age_watchers */
#define SPARE_NS 1000000000     /* from one look for spans that are kept in vain to the next */
#define USAGE_NS 250000000
#define AHEAD_CUSHIONS 3        /* stay spare: memory that was committed ahead comes back only slowly */
#define RINGS_NS 1000000000     /* from one count of the log rings' pages to the next */
#define BUSY_SLEEP_NS 1000000
#define WAY_NS 50000           /* for processes that slept while the housekeeper had their lock */
#define IDLE_SLEEP_NS 500000000 /* a second's half over hz */

struct housekeeper {
    struct engine engine;
    struct pool pool;
    struct expire_sweep sweep;
    struct room_maker room;
    struct footprint footprint;
    struct compact compact;
    struct shm_trim trim;
    struct clock_aging age;
    struct stream_ids stream_ids;
    struct refusal_log refusals;
    struct suspect_shards suspects;
    struct users_file users_file;
    int copy_fd;               /* heritage.copy_memory */
    uint64_t audit;            /* next span to audit */
    unsigned reclaim_shard;
    long batched;              /* turns since the last idle sleep */
    uint64_t owners;           /* generations of all process slots, when dead clients' observers were last removed */
    uint32_t spared[SHM_SLOTS_MAX]; /* watchers of these generations and later ones stay (shm_observe_sweep) */
    uint32_t noted[SHM_SLOTS_MAX];  /* the generations at noted_ns, which are the next `spared` */
    int64_t noted_ns;
    int64_t spare_ns;          /* last look for spans that shards keep in vain */
    int64_t usage_ns;          /* last look at processor time and memory */
    int64_t rings_ns;
    int64_t swept_ns;          /* when the sweep last came round and found nothing */
    uint64_t swept_wanted;     /* commit_wanted at that time */
    int64_t way_ns;            /* what this turn of the sweep slept for others */
};

static void
sleep_ns(struct shm_region *r, uint64_t seen, long ns)
{
    struct timespec t = {.tv_nsec = ns};
    /* the low half of the counter is the futex word (little-endian) */
    syscall(SYS_futex, &r->header->commit_wanted, FUTEX_WAIT, (uint32_t)seen, &t, NULL, 0);
}

/* Frees a piece of one shard's list. False: not now, as the lock is busy, for example. */
static bool
reclaim_shard(struct housekeeper *k, uint16_t shard, uint64_t wanted)
{
    struct shm_tx *tx = &k->engine.tx;
    if (!shm_tx_begin(tx))
        return false;
    shm_tx_enter(tx, &shard, 1);
    if (tx->want == SHM_WANT_NOTHING)
        shm_reclaim_step(tx, shard, RECLAIM_BLOCKS);
    if (tx->want != SHM_WANT_NOTHING) {
        shm_tx_abort(tx);
        return false;
    }
    bool awaited = shm_lock_is_awaited(tx->region, shard), done = shm_tx_commit(tx);
    if (awaited)
        sleep_ns(tx->region, wanted, WAY_NS);
    return done;
}

/* Frees a piece of what a given-up snapshot left, of every shard; true if more is left. */
static bool
clean_turn(struct housekeeper *k)
{
    bool more = false;
    for (uint16_t shard = 0; shard < k->engine.region->nshards; shard++)
        more |= shm_cut_clean_step(&k->engine.tx, shard, RECLAIM_BLOCKS);
    return more;
}

/* Goes round the shards, so one that has all there is to free gets all steps: a large value lies in
 * one shard. True if more is left. It ends early if a process wants memory, as expire_turn does. */
static bool
reclaim_turn(struct housekeeper *k, uint64_t wanted)
{
    struct shm_region *r = k->engine.region;
    unsigned shards = shm_region_common(r) + 1, steps = 0;
    for (unsigned in_vain = 0; in_vain < shards && steps < RECLAIM_STEPS;) {
        uint16_t shard = (uint16_t)(k->reclaim_shard++ % shards);
        bool done = *(volatile uint64_t *)&r->shards[shard].reclaim_head != 0 &&
            reclaim_shard(k, shard, wanted);
        steps += done;
        in_vain = done ? 0 : in_vain + 1;
        if (done && atomic_load(&r->header->commit_wanted) != wanted)
            break;
    }
    return shm_reclaim_has_unlinked(r);
}

/* Has the shards give back the empty spans that they keep against claiming them again and again: once a second that costs nothing,
 * and what a shard needs no more is the others'. */
static void
spare_turn(struct housekeeper *k)
{
    if (clock_ns() - k->spare_ns < SPARE_NS || !shm_gate_is_open(k->engine.region))
        return;
    k->spare_ns = clock_ns();
    shm_alloc_give_all_spare(&k->engine.tx, LOCKS_US);
}

/* Frees one shard of what clients of dead workers watched or waited for. False: not done, try again. */
static bool
forget_dead_observers(struct shm_tx *tx, uint16_t shard, const uint32_t *spared)
{
    for (bool more = true; more;) { /* ends: each round removes some */
        if (!shm_tx_begin(tx))
            return false;
        shm_tx_enter(tx, &shard, 1);
        more = tx->want == SHM_WANT_NOTHING && shm_observe_sweep(tx, shard, spared);
        if (tx->want != SHM_WANT_NOTHING) {
            shm_tx_abort(tx);
            return false;
        }
        if (!shm_tx_commit(tx))
            return false;
    }
    return true;
}

/* The clients of a dead worker may go on with its watchers (clients/watch.h), for one to two periods. */
static void
age_watchers(struct housekeeper *k)
{
    const struct shm_region *r = k->engine.region;
    const int64_t now_ns = clock_ns();
    if (k->noted_ns != 0 && now_ns - k->noted_ns < WATCHERS_NS)
        return;
    k->noted_ns = now_ns;
    for (unsigned i = 0; i < r->nslots; i++) {
        if (k->spared[i] != k->noted[i])
            k->owners = 0;
        k->spared[i] = k->noted[i];
        k->noted[i] = atomic_load_explicit(&r->slots[i].generation, memory_order_relaxed);
    }
}

/* There is something to do only when a process slot has got a new owner, or its watchers' time is over. */
static void
observers_turn(struct housekeeper *k)
{
    struct shm_region *r = k->engine.region;
    uint64_t owners = 0;
    bool done = shm_gate_is_open(r);
    age_watchers(k);
    for (unsigned i = 0; i < r->nslots; i++)
        owners += atomic_load_explicit(&r->slots[i].generation, memory_order_relaxed);
    if (owners == k->owners)
        return;
    for (uint16_t shard = 0; shard < r->nshards && done; shard++)
        if (shm_observe_any(r, shard))
            done = forget_dead_observers(&k->engine.tx, shard, k->spared);
    if (done)
        k->owners = owners;
}

/* True if the sweep has yet to come round, or expired keys are left over. It ends early if a process wants memory:
 * then the region's count of such wishes is no longer `wanted`. */
static bool
expire_turn(struct housekeeper *k, uint64_t wanted)
{
    if (!expire_begin(&k->engine, &k->sweep, EXPIRE_REGULAR, clock_wall_ms()))
        return false;
    for (int64_t i = 0; i < EXPIRE_STEPS * config_number(&k->engine, PARAM_ACTIVE_EXPIRE_EFFORT); i++) {
        if (!expire_step(&k->engine, &k->sweep))
            return false;
        if (atomic_load(&k->engine.region->header->commit_wanted) != wanted)
            return true;
        if (k->sweep.awaited) {
            int64_t from = clock_ns();
            sleep_ns(k->engine.region, wanted, WAY_NS);
            k->way_ns += clock_ns() - from;
        }
    }
    return true;
}

static long
idle_sleep_ns(const struct housekeeper *k)
{
    return IDLE_SLEEP_NS / config_number(&k->engine, PARAM_HZ);
}

/* Other work can bring a turn every millisecond. A sweep that found nothing is not repeated that
 * often, unless a process wants memory. */
static bool
expire_timed(struct housekeeper *k, uint64_t wanted)
{
    int64_t from = clock_ns();
    if (from - k->swept_ns < idle_sleep_ns(k) / 2 && wanted == k->swept_wanted)
        return false;
    k->way_ns = 0;
    bool more = expire_turn(k, wanted);
    if (!more) {
        k->swept_ns = from;
        k->swept_wanted = wanted;
    }
    uint64_t took = (uint64_t)(clock_ns() - from - k->way_ns);
    latency_add(&k->engine, "expire-cycle", took);
    atomic_fetch_add_explicit(&k->engine.control->slot[k->engine.slot].expire_ns, took, memory_order_relaxed);
    return more;
}

/* Measures the memory, and tells those below this layer what they may take. */
static void
reserve_turn(struct housekeeper *k)
{
    const struct shm_region *r = k->engine.region;
    struct control_budget_sh *b = &k->engine.control->budget;
    if (clock_ns() - k->rings_ns > RINGS_NS) {
        k->rings_ns = clock_ns();
        atomic_store(&b->rings, shm_ring_back_bytes(r));
    }
    const int64_t spare = reserve_measure(&k->engine);
    shm_ring_back_limit(r, spare + (int64_t)atomic_load(&b->rings));
    const int64_t for_region = atomic_load(&b->counts_region) ? spare : RESERVE_UNLIMITED;
    k->pool.ahead_bytes = for_region - AHEAD_CUSHIONS * reserve_cushion(k->engine.control);
}

/* In a doze it wakes with the other processes, or when the next key expires. */
static long
rest_ns(const struct housekeeper *k)
{
    if (!doze_is_on(k->engine.control))
        return idle_sleep_ns(k);
    const int64_t now_ms = clock_wall_ms();
    const int64_t due_ms = MIN(MAX(expire_next_ms(&k->engine), now_ms) - now_ms, DOZE_MS) + 1;
    return MAX(idle_sleep_ns(k), MIN(due_ms * 1000000, doze_sleep_ns(k->engine.control, clock_ns())));
}

/* Before a long sleep it does the turns that short ones would have allowed. */
static void
rest(struct housekeeper *k, uint64_t wanted)
{
    const long ns = rest_ns(k);
    if (++k->batched < howmany(ns, idle_sleep_ns(k)))
        return;
    k->batched = 0;
    sleep_ns(k->engine.region, wanted, ns);
}

static void
turn(struct housekeeper *k)
{
    struct shm_region *r = k->engine.region;
    uint64_t wanted = atomic_load(&r->header->commit_wanted);
    struct shm_slot_sh *slot = &r->slots[k->engine.slot];
    k->engine.tx.patience_sum_us = LOCKS_US;
    k->pool.limit = limit_bytes(&k->engine);
    shm_mixed_set_limit(r, k->pool.limit);
    borrow_turn(&k->engine, k->copy_fd);
    reserve_turn(k);
    bool checks = shm_gate_is_open(r) && suspect_shards_turn(&k->suspects, &k->engine.tx); /* first: all that follows may crash on the damage */
    bool reclaiming = shm_gate_is_open(r) && (clean_turn(k) | reclaim_turn(k, wanted)), hungry = pool_step(&k->pool, clock_ns(), reclaiming);
    spare_turn(k);
    observers_turn(k);
    bool busy = checks | reclaiming | (shm_gate_is_open(r) && expire_timed(k, wanted));
    evict_refresh(&k->engine, (uint32_t)(clock_wall_ms() / 1000));
    busy |= shm_gate_is_open(r) && evict_ahead(&k->engine);
    /* Spans on their way back to the system do not count as free, so an empty region would be reported as exhausted. A request for
     * room takes them back. */
    bool gives_back = k->pool.hollow.n > 0;
    enum room_work room = shm_gate_is_open(r) && !gives_back ? room_make_turn(&k->room, &k->engine) : ROOM_WORK_NONE;
    enum room_work footprint = shm_gate_is_open(r) ? footprint_turn(&k->footprint, &k->engine) : ROOM_WORK_NONE;
    busy |= room == ROOM_WORK_SOON || footprint == ROOM_WORK_SOON;
    hungry |= room == ROOM_WORK_NOW || footprint == ROOM_WORK_NOW;
    clock_aging_turn(&k->age, &k->engine, clock_ns());
    busy |= shm_gate_is_open(r) && stream_ids_turn(&k->stream_ids, &k->engine, clock_ns());
    uint64_t beyond = region_size_turn(r, k->engine.control);
    k->pool.beyond = beyond;
    if (beyond > 0) /* a region that must shrink keeps nothing for later */
        k->pool.churn = (struct churn){0};
    busy |= shm_gate_is_open(r) && compact_turn(&k->compact, &k->engine, k->pool.stuck, beyond, clock_ns());
    busy |= shm_gate_is_open(r) && shm_trim_step(&k->trim, &k->engine.tx, !pool_grows(&k->pool, clock_ns()), clock_ns());
    shm_span_audit(r, &k->audit, AUDIT_SPANS, shm_epoch_advance(r));
    users_file_turn(&k->users_file, &k->engine); /* sees the users before a list replaces them */
    users_library_turn(&k->engine, LOCKS_US);
    users_file_turn(&k->users_file, &k->engine);
    process_turned(slot);
    engine_publish(&k->engine);
    reload_apply_turn(&k->engine);
    if (clock_ns() - k->usage_ns > USAGE_NS) {
        k->usage_ns = clock_ns();
        usage_publish(&k->engine);
        shm_ring_back_rest(&k->engine.tx, k->usage_ns);
        refusal_log_check(&k->refusals, &k->engine);
        cold_collect(&k->engine);
        cold_share_log(&k->engine);
    }
    if (!hungry && busy)
        sleep_ns(r, wanted, BUSY_SLEEP_NS);
    else if (!hungry)
        rest(k, wanted);
}

bool
housekeeper_main(const struct heritage *h, unsigned slot)
{
    static struct housekeeper k; /* the process's only one; too large for the stack */
    if (!process_take(h, slot))
        return false;
    if (!engine_open(&k.engine, h->region, slot))
        never_reached("out of memory for the command context of a new process");
    k.engine.tx.gate = SHM_TX_TURNS_BACK; /* who closed the gate may wait for memory */
    shm_headroom_set_rank(SHM_RANK_SERVER);
    k.copy_fd = h->copy_memory;
    k.sweep.is_housekeeper = true;
    k.engine.tx.urgent = true; /* what it does makes room */
    config_settle(&k.engine);
    pool_init(&k.pool, h->region, slot);
    process_up(h, slot);
    if (!slice_set(SLICE_LONG)) /* makes way at once for a worker that wakes on its core */
        fallback_use(FALLBACK_TIME_SLICES, "the kernel ignores or refuses the request");
    while (process_orders(h) == PROCESS_GO_ON)
        turn(&k);
    users_file_close(&k.users_file, &k.engine);
    engine_close(&k.engine);
    process_end(h, slot);
}
