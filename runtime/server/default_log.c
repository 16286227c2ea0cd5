/* default_log.c - see default_log.h. */
#include "runtime/server/default_log.h"

#include <stddef.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/xassert.h"
#include "runtime/server/engine.h"
#include "runtime/server/part.h"
#include "shm/alloc/shm_headroom.h"
#include "shm/alloc/shm_span.h"
#include "shm/log/shm_ring.h"
#include "shm/tx/shm_tx_record.h"

#define RETRY_NS 1000000 /* a worker tries a parked command again after this time */
#define WAITING_PART 10
#define HURRY_BYTES (1u << 20)
#define LARGE_RECORD_BYTES (256u << 10)
/* The request, the writer's record, the region's spans, and two buffers of the persister. */
#define RECORD_COPIES 5

static const struct {
    const char *name, *text;
} pauses[] = {
    [DEFAULT_LOG_NOT_PAUSED] = {"no", ""},
    [DEFAULT_LOG_SLOW] = {"slow", "clients write faster than the disk takes their changes"},
    [DEFAULT_LOG_NO_MEMORY] = {"memory", "a write needed the memory that the log takes"},
    [DEFAULT_LOG_NO_ROOM] = {"space",
        "the disk has too little space for it beside the snapshots, or is a large tmpfs"},
    [DEFAULT_LOG_FAILED] = {"error", "its files cannot be written"},
};

static struct default_log_patience patience; /* of this process */

const char *
default_log_pause_name(enum default_log_pause why)
{
    xassert(why <= DEFAULT_LOG_FAILED);
    return pauses[why].name;
}

const char *
default_log_pause_text(enum default_log_pause why)
{
    xassert(why <= DEFAULT_LOG_FAILED);
    return pauses[why].text;
}

enum default_log_pause
default_log_paused(const struct control_sh *c)
{
    return config_has_default_log(&c->config.live) ? atomic_load(&c->persist.default_log.pause)
                                                   : DEFAULT_LOG_NOT_PAUSED;
}

static bool
default_log_runs(const struct shm_region *r)
{
    const struct control_sh *c = r->shared;
    return config_value(&c->config.live, PARAM_APPENDONLY) == PARAM_BOOL_AUTO &&
        shm_ring_used_for(r, SHM_RING_FILE);
}

/* It stores the state before it clears the bit, so WAITAOF and a repair never trust a file that
 * lacks a change. */
bool
default_log_pause(struct shm_region *r, enum default_log_pause why)
{
    struct persist_sh *p = &((struct control_sh *)r->shared)->persist;
    if (!default_log_runs(r))
        return false;
    if (why != DEFAULT_LOG_NOT_PAUSED)
        atomic_store(&p->default_log.pause, why);
    atomic_store(&p->aof_state, PERSIST_AOF_OFF);
    shm_ring_stop(r, SHM_RING_FILE);
    return true;
}

bool
default_log_makes_room(struct engine *e)
{
    static uint64_t seen_stops;
    const uint64_t stops = atomic_load(&e->control->persist.default_log.stops);
    const bool has_stopped = stops != seen_stops; /* perhaps while the command ran */
    seen_stops = stops;
    if (!default_log_pause(e->region, DEFAULT_LOG_NO_MEMORY))
        return has_stopped;
    persist_ask(e);
    return true;
}

bool
default_log_may_wait(struct default_log_patience *p, int64_t now_ns, uint64_t commits)
{
    const int64_t passed_ns = now_ns - p->looked_ns;
    const bool stood_still = p->looked_ns != 0 && commits == p->commits;
    p->spent_ns = MAX(p->spent_ns - passed_ns / WAITING_PART, 0) +
        (stood_still ? passed_ns : MIN(passed_ns, RETRY_NS));
    p->looked_ns = now_ns;
    p->commits = commits;
    if (p->spent_ns <= DEFAULT_LOG_WAIT_MS * 1000000LL)
        return true;
    *p = (struct default_log_patience){0};
    return false;
}

/* The persister otherwise looks at long records only ten times a second. */
static void
hurry_persister(struct engine *e)
{
    if (atomic_exchange(&e->control->persist.default_log.hurry, 1) == 0)
        persist_wake(e);
}

static bool
fits_private_memory(const struct control_sh *c, uint64_t record_bytes)
{
    if (record_bytes > UINT32_MAX) /* a record's length has 32 bits */
        return false;
    return record_bytes < LARGE_RECORD_BYTES || atomic_load(&c->budget.limit) == 0 ||
        (int64_t)record_bytes * RECORD_COPIES <= atomic_load(&c->budget.spare);
}

/* Records must not take the spans that writes would then wait for, or evict keys for. */
static bool
fits_region(const struct shm_region *r, uint64_t record_bytes)
{
    const uint64_t spans = shm_tx_record_room(r, record_bytes) / SHM_SPAN_BYTES + 1;
    return shm_span_has_more_than(r, shm_headroom_floor(r, SHM_RANK_CLIENT) + spans);
}

/* Earlier records give their spans back when they are written. */
static bool
awaits_spans(struct engine *e)
{
    if (e->tx.final || !shm_ring_has_records(e->region) ||
        !default_log_may_wait(&patience, clock_ns(), e->tx.commits))
        return false;
    e->tx.want = SHM_WANT_RING;
    return true;
}

static void
default_log_hinders(struct shm_tx *tx, uint64_t record_bytes)
{
    struct engine *e = (struct engine *)((char *)tx - offsetof(struct engine, tx));
    if (tx->want != SHM_WANT_NOTHING || !default_log_runs(e->region))
        return;
    if (record_bytes == 0) {
        if (!default_log_may_wait(&patience, clock_ns(), tx->commits))
            default_log_pause(e->region, DEFAULT_LOG_SLOW);
        return;
    }
    const bool fits = fits_region(e->region, record_bytes);
    if (!fits || shm_tx_record_spilled_bytes(tx) > HURRY_BYTES)
        hurry_persister(e);
    if (!fits_private_memory(e->control, record_bytes) || (!fits && !awaits_spans(e)))
        default_log_pause(e->region, DEFAULT_LOG_NO_MEMORY);
}

static bool
default_log_open(struct engine *e)
{
    e->tx.log_hinders = default_log_hinders;
    return true;
}

const struct part part_default_log = {.name = "default_log", .open = default_log_open};
