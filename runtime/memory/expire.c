/* expire.c - see expire.h. */
#include "runtime/memory/expire.h"

#include "lib/base/clock.h"
#include "runtime/call/cmd.h"
#include "runtime/exec/events.h"
#include "runtime/exec/exec_cluster.h"
#include "runtime/exec/write_hold.h"
#include "runtime/memory/expire_keys.h"
#include "runtime/memory/room.h"
#include "runtime/server/part.h"
#include "runtime/server/restoring.h"
#include "shm/index/shm_timed.h"
#include "shm/tx/shm_awaited.h"
#include "shm/tx/shm_mode.h"

#define STEP_SEGMENTS 64u /* whose heads a step reads */
#define STEP_ENTRIES 512u /* and buckets that it reads; most are not in the processor's cache */
#define ROUND_STEPS 128u  /* of a worker, before it serves its clients again */
#define PASS_EVERY_MS 10000
#define REST_NS 50000 /* for each segment of the server: some 300 times the cost of its head */
#define REST_MAX_NS 2000000000
#define EVICTION_REST_PART 50
#define WORTH_A_SEGMENT 8u /* this many deleted keys cancel the rest for one segment */
#define LATE_MS 100        /* workers help with a shard that has been due this long */
#define HELP_CHANGES 256u  /* they check one shard after this many changes */
#define HELP_STEPS 1024u   /* after one turn, at most */
#define REFUSAL_WAIT_MS 1000

/* C. Processes change it under the shard's lock. They read the rest's times without it. */
struct expire_pass_sh {
    int64_t began_ms; /* 0: no pass is under way */
    uint64_t db, cursor;
    bool rereads;            /* the last step has read the segment at the cursor */
    uint64_t segments, keys; /* visited and found */
    _Atomic int64_t ended_ns, rest_ns;
};

struct expire_sh {
    struct shm_due_sh due[SHM_SHARDS_MAX];
    struct expire_pass_sh pass[SHM_SHARDS_MAX];
};

static struct expire_sh *
expire_shared(const struct engine *e)
{
    return part_shared(e->control, PART_expire);
}

static bool
expire_open(struct engine *e)
{
    e->region->due = expire_shared(e)->due;
    return true;
}

/* Keys may move to a database that the pass has left. */
static bool
expire_swapped(struct cmd *c, unsigned shard, unsigned a, unsigned b)
{
    (void)a;
    (void)b;
    shm_table_lower_due(&expire_shared(c->engine)->due[shard], 0);
    return true;
}

const struct part part_expire = {.name = "expire",
    .shared = sizeof(struct expire_sh),
    .open = expire_open,
    .dbs_swapped = expire_swapped};

/* ---- a shard's pass; all under its lock ---- */

/* Goes to the first database from `db` on in which anything expires. */
static void
seek_database(const struct shm_region *r, unsigned shard, struct expire_pass_sh *pass, unsigned db)
{
    while (db < r->databases && shm_region_dbroot(r, shard, db)->expires == 0 &&
        shm_timed_count(r, shard, db) == 0)
        db++;
    pass->cursor = (uint64_t)shard << 1 << (63 - r->shard_bits);
    pass->db = db;
}

static void
begin_pass(const struct engine *e, unsigned shard, int64_t now_ms)
{
    struct expire_pass_sh *pass = &expire_shared(e)->pass[shard];
    atomic_store(&expire_shared(e)->due[shard].next_ms, now_ms + PASS_EVERY_MS);
    atomic_store(&pass->rest_ns, 0);
    pass->segments = pass->keys = 0;
    seek_database(e->region, shard, pass, 0);
    atomic_signal_fence(memory_order_release); /* a death leaves no pass without a cursor */
    pass->began_ms = now_ms;
}

static void
end_pass(const struct engine *e, unsigned shard)
{
    struct shm_due_sh *due = &expire_shared(e)->due[shard];
    struct expire_pass_sh *pass = &expire_shared(e)->pass[shard];
    const int64_t in_vain = (int64_t)pass->segments - (int64_t)(pass->keys / WORTH_A_SEGMENT);
    const int64_t rest_ns = in_vain * e->region->nshards * REST_NS /
        config_number(e, PARAM_ACTIVE_EXPIRE_EFFORT);
    const int64_t next_ms = atomic_load(&due->next_ms);
    /* Keys that expired before the pass began are deleted, or have to stay for now. */
    atomic_store(&due->first_ms, next_ms > pass->began_ms ? next_ms : pass->began_ms);
    atomic_store(&pass->ended_ns, clock_ns());
    atomic_store(&pass->rest_ns, rest_ns < REST_MAX_NS ? rest_ns : REST_MAX_NS);
    pass->began_ms = 0;
}

/* Fills the batch from the cursor on. False: only the housekeeper may sweep the next segment. */
static bool
continue_pass(struct engine *e, const struct expire_sweep *sweep, struct expire_batch *b)
{
    struct expire_pass_sh *pass = &expire_shared(e)->pass[sweep->shard];
    int64_t first_ms = SHM_NEVER;
    b->db = (unsigned)pass->db;
    const struct shm_tree tree = shm_tree_of_db(e->region, sweep->shard, b->db);
    for (unsigned i = 0; i < STEP_SEGMENTS && pass->db == b->db && b->looked < STEP_ENTRIES; i++) {
        uint64_t next = pass->cursor;
        const unsigned noted = b->n;
        const bool more = shm_table_walk(&tree, &next, expire_keys_note, b);
        if (b->full || (b->has_large_hash && !sweep->is_housekeeper))
            break;
        /* The segment learns its next expiry only once these keys are gone. That second read is
         * cheap while its entries are in the processor's cache. */
        pass->rereads = b->n > noted && !pass->rereads;
        if (pass->rereads)
            break;
        first_ms = b->min_expiry < first_ms ? b->min_expiry : first_ms;
        pass->segments++;
        if (more)
            pass->cursor = next;
        else
            seek_database(e->region, sweep->shard, pass, b->db + 1);
    }
    pass->keys += b->n;
    shm_table_lower_due(&expire_shared(e)->due[sweep->shard], first_ms);
    return !b->has_large_hash || sweep->is_housekeeper;
}

/* ---- a round ---- */

/* False: this process cannot continue in the shard now. */
static bool
fill_batch(struct engine *e, struct expire_sweep *sweep, struct expire_batch *b)
{
    const struct expire_pass_sh *pass = &expire_shared(e)->pass[sweep->shard];
    const uint16_t shard = (uint16_t)sweep->shard;
    e->tx.patience_us = expire_patience_us(sweep);
    shm_tx_enter_read(&e->tx, &shard, 1);
    e->tx.patience_us = SHM_LOCK_PATIENT;
    bool goes_on = e->tx.want == SHM_WANT_NOTHING;
    if (goes_on) {
        if (pass->began_ms == 0 || pass->began_ms > clock_wall_ms()) /* the clock was set back */
            begin_pass(e, shard, b->now);
        goes_on = pass->db == e->region->databases || continue_pass(e, sweep, b);
        if (pass->db == e->region->databases)
            end_pass(e, shard);
        sweep->awaited |= shm_lock_is_awaited(e->region, shard);
    }
    shm_tx_leave_read(&e->tx);
    return goes_on;
}

static bool
delete_batch(struct engine *e, struct expire_sweep *sweep, struct expire_batch *b)
{
    /* DEBUG SET-ACTIVE-EXPIRE 0 also ends a round that is under way. */
    const bool is_on = !atomic_load(&e->control->active_expire_off);
    bool deleted = is_on && expire_keys_delete(e, sweep, b);
    if (is_on && !deleted && sweep->starved && !b->keys_only) { /* keys must not wait for fields */
        b->keys_only = true;
        deleted = expire_keys_delete(e, sweep, b);
    }
    if (!deleted) /* the cursor may have passed these keys */
        shm_table_lower_due(&expire_shared(e)->due[sweep->shard], 0);
    sweep->db = b->db;
    sweep->freed_bytes = deleted ? b->bytes : 0;
    return deleted;
}

/* False: this process cannot continue in the shard now. */
static bool
sweep_shard(struct engine *e, struct expire_sweep *sweep)
{
    struct expire_batch b = {.engine = e,
        .r = e->region,
        .now = clock_wall_ms(),
        .min_expiry = SHM_NEVER,
        .own = shm_mode_role(e->region) == SHM_ROLE_REPLICA,
        .keys_only = sweep->starved};
    events_refresh(e);
    bool goes_on = fill_batch(e, sweep, &b);
    goes_on &= b.n == 0 || delete_batch(e, sweep, &b);
    buf_destroy(&b.names);
    return goes_on;
}

static bool
shard_is_due(const struct engine *e, const struct expire_sweep *sweep)
{
    const struct expire_pass_sh *pass = &expire_shared(e)->pass[sweep->shard];
    if (atomic_load(&expire_shared(e)->due[sweep->shard].first_ms) >= sweep->before_ms)
        return false;
    const int64_t rested_ns = clock_ns() - atomic_load(&pass->ended_ns);
    const int64_t rest_ns = atomic_load(&pass->rest_ns);
    const bool is_urgent = sweep->urgency == EXPIRE_BEFORE_REFUSAL ||
        (sweep->urgency != EXPIRE_REGULAR && rested_ns >= rest_ns / EVICTION_REST_PART);
    /* Expired keys of other nodes' slots stay, so each write would wait for a pass in vain. */
    return rested_ns >= rest_ns ||
        (is_urgent && exec_cluster_count_elsewhere_in(e, sweep->shard) == 0);
}

static void
leave_shard(const struct engine *e, struct expire_sweep *sweep)
{
    sweep->shard = (sweep->shard + 1) & (e->region->nshards - 1);
    sweep->shards_done++;
}

bool
expire_begin(
    struct engine *e, struct expire_sweep *sweep, enum expire_urgency urgency, int64_t before_ms)
{
    const struct control_sh *c = e->control;
    leave_shard(e, sweep); /* a shard that is always due must not keep the sweep from the others */
    sweep->urgency = urgency;
    sweep->before_ms = before_ms;
    sweep->shards_done = 0;
    sweep->skipped = sweep->starved = false;
    if (atomic_load(&c->active_expire_off) || e->exec.applies || e->exec.busy || e->exec.gated ||
        restoring_is_marked(c))
        return false;
    return atomic_load(&c->expires_own) ? !exec_rests(e) : !exec_keeps_keys(e);
}

bool
expire_step(struct engine *e, struct expire_sweep *sweep)
{
    sweep->awaited = false;
    sweep->freed_bytes = 0;
    if (sweep->fields.any)
        expire_keys_large_step(e, sweep);
    while (sweep->shards_done < e->region->nshards && !shard_is_due(e, sweep))
        leave_shard(e, sweep);
    if (sweep->shards_done == e->region->nshards)
        return sweep->fields.any;
    if (!sweep_shard(e, sweep)) {
        sweep->skipped |= e->tx.want != SHM_WANT_SHARD; /* a shard that is off stays so */
        leave_shard(e, sweep);
    }
    return true;
}

int64_t
expire_next_ms(const struct engine *e)
{
    int64_t next_ms = SHM_NEVER;
    for (unsigned shard = 0; shard < e->region->nshards; shard++) {
        const int64_t first_ms = atomic_load(&expire_shared(e)->due[shard].first_ms);
        next_ms = first_ms < next_ms ? first_ms : next_ms;
    }
    return next_ms;
}

/* ---- writers ---- */

/* It starts at a random shard, so that writers rarely meet. */
static bool
begin_own_round(
    struct engine *e, struct expire_sweep *sweep, enum expire_urgency urgency, int64_t before_ms)
{
    *sweep = (struct expire_sweep){
        .shard = (unsigned)rand_below(&e->exec.random, e->region->nshards)};
    return expire_begin(e, sweep, urgency, before_ms);
}

void
expire_help(struct engine *e)
{
    static uint64_t checked; /* this slot's changes at the last check */
    struct expire_sweep sweep;
    const uint64_t changes = atomic_load(&e->control->slot[e->slot].changes) - checked;
    if (changes < HELP_CHANGES)
        return;
    /* Enough for twice as many keys as it may have added. */
    uint64_t steps = 2 * changes / EXPIRE_BATCH_KEYS;
    checked += changes;
    if (!begin_own_round(e, &sweep, EXPIRE_REGULAR, clock_wall_ms() - LATE_MS) ||
        !shard_is_due(e, &sweep))
        return;
    for (steps = steps < HELP_STEPS ? steps : HELP_STEPS; steps > 0; steps--)
        if (!expire_step(e, &sweep))
            break;
}

uint64_t
expire_for_room(struct engine *e, unsigned db, uint64_t goal)
{
    struct expire_sweep sweep;
    uint64_t freed = 0;
    if (!begin_own_round(e, &sweep, EXPIRE_BEFORE_EVICTION, clock_wall_ms()))
        return 0;
    for (unsigned i = 0; i < ROUND_STEPS && freed < goal && expire_step(e, &sweep); i++)
        freed += db == EXPIRE_ANY_DB || db == sweep.db ? sweep.freed_bytes : 0;
    return freed;
}

bool
expire_before_refusal(struct engine *e, int64_t since_ms)
{
    struct expire_sweep sweep;
    const int64_t waited_ms = clock_wall_ms() - since_ms;
    if (waited_ms < 0 || waited_ms > REFUSAL_WAIT_MS ||
        !begin_own_round(e, &sweep, EXPIRE_BEFORE_REFUSAL, since_ms))
        return true;
    for (unsigned i = 0; i < ROUND_STEPS && expire_step(e, &sweep); i++)
        ;
    if (sweep.shards_done == e->region->nshards && !sweep.skipped)
        return true;
    room_wake(e);
    return false;
}
