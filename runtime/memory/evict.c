/* evict.c - measures the memory against a limit, and frees what its account demands (see evict.h).
 *
 * A group stands for a limit here: that of its database, or the server's for the first group.
 */
#include "runtime/memory/evict.h"

#include "lib/base/clock.h"
#include "runtime/exec/events.h"
#include "runtime/exec/write_hold.h"
#include "runtime/memory/cold.h"
#include "runtime/memory/db_usage.h"
#include "runtime/memory/evict_keys.h"
#include "runtime/memory/evict_sample.h"
#include "runtime/memory/evict_survey.h"
#include "runtime/memory/expire.h"
#include "runtime/memory/lrfu.h"
#include "runtime/memory/room.h"
#include "runtime/server/control.h"
#include "runtime/server/limit.h"
#include "runtime/server/part.h"
#include "runtime/server/restoring.h"
#include "runtime/server/usage.h"
#include "shm/alloc/shm_account.h"
#include "shm/alloc/shm_reclaim.h"

const struct part part_evict = {.name = "evict",
    .shared = sizeof(struct room_sh),
    .close = evict_close};

#define ROUND_BYTES (64u << 10) /* freed between two measurements */
#define MISSES_MAX 64u          /* batches in a row that free nothing, as when shards are busy */
#define LATE_ROUNDS 64u         /* for what a write owes, after the turn's time is over */
#define AHEAD_NS 1000000        /* of the housekeeper's turn */
#define COPY_STEP_PART 16u      /* of the limit: a move's copy may grow by this between surveys */

/* ---- measuring ---- */

static uint64_t
limit_of(const struct engine *e, const struct evict_group *g)
{
    return g->of ? g->of->bytes : limit_bytes(e);
}

static uint64_t
stored_in(const struct engine *e, const struct evict_group *g)
{
    return g->of ? e->tx.live_grown : e->tx.grown;
}

/* The group's limit, as cold.h numbers them. */
static unsigned
cold_limit_of(const struct engine *e, const struct evict_group *g)
{
    return g->of ? COLD_LIMIT_DATABASES + (unsigned)(g->of - e->exec.limits.at)
                 : COLD_LIMIT_MAXMEMORY;
}

static bool
has_policy(struct engine *e, const struct evict_group *g)
{
    return g->of ? g->policy->by != BY_NOTHING : evict_has_policy(e);
}

static _Atomic bool *
refuses_flag(const struct engine *e, const struct evict_group *g)
{
    struct room_sh *sh = part_shared(e->control, PART_evict);
    return &sh->refuses[g - e->evict->groups];
}

static void
set_refuses(const struct engine *e, const struct evict_group *g, bool refuses)
{
    if (atomic_load(refuses_flag(e, g)) != refuses) /* every write reads this cache line */
        atomic_store(refuses_flag(e, g), refuses);
}

static bool
has_credit(const struct engine *e, const struct evict_group *g, uint64_t bytes)
{
    return evict_account_covers(&g->account, limit_of(e, g), stored_in(e, g), bytes) &&
        !atomic_load_explicit(refuses_flag(e, g), memory_order_relaxed);
}

static uint64_t
large_requests(const struct engine *e)
{
    uint64_t sum = 0;
    for (unsigned i = 0; i < e->region->nslots; i++)
        if (atomic_load(&e->region->header->private_bytes[i]) > 0)
            sum += atomic_load(&e->control->slot[i].large_requests);
    return sum;
}

/* A request may come or go while the memory is summed, so the larger count is taken. */
static uint64_t
used_without_large_requests(const struct engine *e)
{
    const uint64_t before = large_requests(e), all = usage_buffers(e), after = large_requests(e);
    const uint64_t requests = before > after ? before : after;
    return usage_stored(e) + limit_counted_buffers(e, all > requests ? all - requests : 0);
}

static struct evict_usage
measure_limit(struct engine *e, const struct evict_group *g)
{
    struct evict_usage u = {.limit = limit_of(e, g), .writers = e->control->workers + 1u};
    if (u.limit == 0) { /* another process has just removed the database's */
        u.limit = INT64_MAX;
    } else if (g->of) {
        u.used = shm_account_live(e->region, g->of->db);
        u.is_cache = has_policy(e, g) && !g->policy->volatile_only;
    } else {
        u.used = has_policy(e, g) ? used_without_large_requests(e) : usage_counted(e);
        u.fragmentation = room_charged_bytes(e);
        u.unlinked = shm_reclaim_expected(e->region);
        u.is_cache = evict_policy_is_cache(e);
    }
    return u;
}

/* ---- freeing ---- */

struct evict_job {
    struct evict_group *group;
    struct evict_usage usage; /* the last measurement */
    uint64_t room;            /* bytes of the limit that are to be left */
    uint64_t owed;            /* bytes that it frees even after until_ns */
    int64_t until_ns;
    uint64_t freed; /* bytes, about */
    unsigned misses;
    bool has_evicted;
    bool is_ahead; /* the housekeeper's, for which no client waits */
};

/* Frees about `bytes` more: expired keys if there are any, else by the policy. False: no key can be
 * evicted. */
static bool
free_keys(struct engine *e, struct evict_job *j, uint64_t bytes)
{
    struct evict_group *g = j->group;
    const uint64_t expired = expire_for_room(e, g->of ? g->of->db : EXPIRE_ANY_DB, bytes);
    j->freed += expired;
    if (expired > 0 || !has_policy(e, g))
        return expired > 0;
    j->usage = measure_limit(e, g); /* another process may have just deleted the expired keys */
    const bool for_region = e->evict->reason == EVICT_FOR_REGION; /* whatever maxmemory allows */
    const uint64_t needed = for_region ? bytes : evict_account_goal(&j->usage, j->room);
    const uint64_t goal = j->freed + (needed < bytes ? needed : bytes);
    if (needed == 0)
        return true;
    events_refresh(e); /* who is to be notified of evicted keys */
    do {
        const uint64_t before = j->freed;
        e->evict->group = g;
        if (!(g->of ? evict_keys_of_group : evict_keys)(e, goal, &j->freed))
            return false;
        if (g->of && g->policy->clock == SHM_CLOCK_BOTH) /* it turns over faster than the server */
            lrfu_advance(e, j->freed - before, g->of->bytes);
        j->has_evicted |= j->freed > before;
        j->misses = j->freed > before ? 0 : j->misses + 1;
    } while (j->freed < goal && j->misses < MISSES_MAX && !evict_is_late(e, j->until_ns));
    return true;
}

/* The size of an unlinked value is an estimate, so no key is evicted until that value is freed. A
 * write to a database does not wait for that, because the value may be another database's. */
static bool
free_round(struct engine *e, struct evict_job *j, uint64_t bytes)
{
    const struct evict_usage *u = &j->usage;
    const bool has_unlinked = evict_reclaim(e);
    if (has_unlinked && (!j->group->of || j->is_ahead)) {
        j->freed += u->is_cache ? bytes : 0;
        return true;
    }
    if (j->group->of)
        e->evict->reason = EVICT_FOR_DATABASE;
    else if (u->used + j->room > u->limit)
        e->evict->reason = EVICT_FOR_MAXMEMORY;
    else
        e->evict->reason = EVICT_FOR_FRAGMENTATION;
    return free_keys(e, j, bytes) || (has_unlinked && !evict_is_late(e, j->until_ns));
}

/* Frees and measures in turns. EVICT_LATER: the time is over. */
static enum evict_result
run_eviction(struct engine *e, struct evict_job *j)
{
    struct evict_group *g = j->group;
    bool any = true, has_time = true;
    uint64_t goal;
    for (unsigned late = 0; (goal = evict_account_goal(&j->usage, j->room)) > 0;) {
        if (!any) {
            set_refuses(e, g, j->usage.used > j->usage.limit);
            return EVICT_NOTHING;
        }
        if (!has_time || j->misses >= MISSES_MAX)
            return EVICT_LATER;
        any = free_round(e, j, goal < ROUND_BYTES ? goal : ROUND_BYTES);
        has_time = !evict_is_late(e, j->until_ns) || (j->freed < j->owed && ++late < LATE_ROUNDS);
        j->usage = measure_limit(e, g);
    }
    evict_account_grant(&g->account, &j->usage, stored_in(e, g), j->has_evicted);
    set_refuses(e, g, false);
    return EVICT_ENOUGH;
}

/* A worker's jobs share the time of its turn. */
static enum evict_result
run_eviction_in_turn(struct engine *e, struct evict_job *j)
{
    const int64_t begin_ns = clock_ns();
    j->until_ns = begin_ns + evict_turn_ns(e) - e->evict->spent_ns;
    const enum evict_result result = run_eviction(e, j);
    e->evict->spent_ns += clock_ns() - begin_ns;
    return result;
}

/* ---- writes ---- */

static void
begin_wait(struct session *s)
{
    if (s->room.waits)
        return;
    s->room.owed_bytes = 0;
    if (s->short_ns == 0) { /* else it waits for a full region too */
        s->room.since_ms = clock_wall_ms();
        s->room.survey = (struct evict_survey){0};
    }
}

static uint64_t
excess_of(const struct evict_job *j)
{
    const uint64_t needed = j->usage.used + j->room;
    return needed > j->usage.limit ? needed - j->usage.limit : 0;
}

/* A cache may take over all slots of a full one. It evicts their keys once it owns them. */
static bool
may_exceed_limit(const struct evict_job *j, const struct session *s)
{
    return (s->flags & SESSION_FILLS) && (j->usage.is_cache || excess_of(j) <= s->room.copy_excess);
}

/* A volatile policy never evicts keys without a time to live, so the copy may grow by one more step
 * only if they leave room for that. It sums these and not the others, because a sum from samples is
 * often too low: then the move continues, as in Redis. */
static enum evict_result
allow_excess(struct engine *e, const struct evict_job *j, struct session *s)
{
    const uint64_t step = j->usage.limit / COPY_STEP_PART;
    const enum evict_survey_result lasting = evict_survey_lasting(
        e, &s->room.copy_survey, j->usage.limit - step);
    if (lasting == EVICT_SURVEY_LATER)
        return EVICT_LATER;
    if (lasting == EVICT_SURVEY_ENOUGH) /* the sum stays, so the next write is refused at once */
        return EVICT_NOTHING;
    s->room.copy_survey = (struct evict_survey){0};
    s->room.copy_excess = excess_of(j) + step;
    return EVICT_ENOUGH;
}

/* Eviction cannot help. No write is refused for expired keys, fragmentation or a snapshot. */
static enum evict_result
refuse_unless_freed(struct engine *e, const struct evict_job *j, struct session *s)
{
    if (may_exceed_limit(j, s))
        return EVICT_ENOUGH;
    if ((s->flags & SESSION_FILLS) && has_policy(e, j->group)) {
        const enum evict_result result = allow_excess(e, j, s);
        if (result != EVICT_NOTHING)
            return result;
    }
    const bool swept = expire_before_refusal(e, s->room.since_ms);
    const struct evict_usage u = measure_limit(e, j->group);
    if (u.used + j->room <= u.limit)
        return EVICT_ENOUGH;
    return swept ? EVICT_NOTHING : EVICT_LATER;
}

static enum evict_result
pay_for_write(struct engine *e, struct evict_job *j, uint64_t bytes, struct session *s)
{
    struct evict_group *g = j->group;
    uint64_t *owed = &s->room.owed_bytes;
    if (*owed == 0)
        *owed = evict_account_charge(&g->account, j->usage.limit, stored_in(e, g), bytes);
    j->owed = bytes <= EVICT_DEBT_MAX ? *owed : 0;
    enum evict_result result = run_eviction_in_turn(e, j);
    *owed -= j->freed < *owed ? j->freed : *owed;
    if (result == EVICT_NOTHING)
        result = refuse_unless_freed(e, j, s);
    else if (result == EVICT_LATER &&
        (*owed == 0 || (has_policy(e, g) && evict_account_carry(&g->account, *owed))))
        result = EVICT_ENOUGH;
    if (result != EVICT_LATER)
        *owed = 0;
    return result;
}

static bool
write_awaits_cooler(struct engine *e, const struct evict_group *g, const struct session *s)
{
    const unsigned limit = cold_limit_of(e, g);
    if (!cold_is_asked(e->control) || (g->of ? evict_sample_any(e, g) : evict_may(e)))
        return false;
    return cold_holds_write(e, limit, clock_wall_ms() - s->room.since_ms, !s->room.waits);
}

/* Decides about a write that the credit does not cover. */
static enum evict_result
admit_write(struct engine *e, struct evict_group *g, uint64_t bytes, struct session *s)
{
    const bool is_large = bytes > EVICT_LARGE_REQUEST && !g->of && has_policy(e, g);
    struct evict_job j = {.group = g, .usage = measure_limit(e, g), .room = is_large ? bytes : 0};
    const struct evict_usage *u = &j.usage;
    if (evict_account_goal(u, j.room) == 0) {
        if (u->used + u->unlinked > u->limit) /* it fills deleted memory, so it frees some */
            evict_reclaim(e);
        return run_eviction(e, &j);
    }
    if (atomic_load(refuses_flag(e, g)) && may_exceed_limit(&j, s)) {
        g->account = (struct evict_account){0}; /* else the next client would pay for the copy */
        return EVICT_ENOUGH;
    }
    begin_wait(s);
    if (j.room <= u->limit && write_awaits_cooler(e, g, s)) {
        e->exec.wait = WAIT_COMPRESSION;
        return EVICT_LATER;
    }
    const enum evict_survey_result survey = is_large && u->used + bytes > u->limit
        ? evict_survey(e, &s->room.survey, u->used + bytes - u->limit)
        : EVICT_SURVEY_ENOUGH;
    if (survey == EVICT_SURVEY_TOO_LITTLE || j.room > u->limit)
        return refuse_unless_freed(e, &j, s);
    return survey == EVICT_SURVEY_LATER ? EVICT_LATER : pay_for_write(e, &j, bytes, s);
}

enum evict_result
evict_make_room(struct engine *e, uint64_t bytes, struct session *s)
{
    enum evict_result result = EVICT_ENOUGH;
    const enum wait_event event = room_holds_write(e, &s->room, bytes);
    if (event != WAIT_NONE) {
        begin_wait(s);
        e->exec.wait = event;
        result = EVICT_LATER;
    } else if (!(e->evict && has_credit(e, e->evict->groups, bytes)) && !exec_keeps_keys(e)) {
        result = evict_state_open(e) ? admit_write(e, e->evict->groups, bytes, s) : EVICT_NOTHING;
    }
    if (result == EVICT_ENOUGH)
        room_charge_write(e, bytes);
    s->room.waits = result == EVICT_LATER;
    return result;
}

static bool
has_evictable_key(const struct engine *e)
{
    bool any = false;
    for (unsigned i = 0; i < e->evict->ngroups && !any; i++)
        any = evict_sample_any(e, &e->evict->groups[i]);
    return any;
}

bool
evict_lacks_room(struct engine *e, uint64_t bytes)
{
    if (exec_keeps_all(e) || !evict_state_open(e))
        return false;
    const struct evict_usage u = measure_limit(e, e->evict->groups);
    return u.used + bytes > u.limit && !has_evictable_key(e);
}

void
evict_for_buffers(struct engine *e, uint64_t bytes)
{
    /* Buffers count only for maxmemory. busy: the transaction is a script's. */
    if (config_number(e, PARAM_MAXMEMORY) == 0 || e->exec.busy || !evict_state_open(e))
        return;
    struct evict *v = e->evict;
    if (bytes < v->buffer_bytes)
        v->buffer_bytes = bytes;
    if (has_credit(e, v->groups, bytes - v->buffer_bytes) || exec_keeps_keys(e))
        return;
    v->buffer_bytes = bytes;
    struct evict_job j = {.group = v->groups, .usage = measure_limit(e, v->groups)};
    run_eviction_in_turn(e, &j);
}

/* ---- databases ---- */

/* The group of a database whose limit is in force; else NULL. */
static struct evict_group *
limited_group(struct engine *e, unsigned db)
{
    const struct database_limit *own = evict_state_open(e) ? database_limit_of(&e->exec.limits, db)
                                                           : NULL;
    if (!own || own->bytes == 0 || exec_keeps_keys(e))
        return NULL;
    return &e->evict->groups[1 + (own - e->exec.limits.at)];
}

/* A limit that was just set applies to all that the database has. So its writers help to count
 * that, within the turn's time, and wait until it is done. */
static bool
is_counted(struct engine *e)
{
    struct evict *v = e->evict;
    if (v->counted || db_usage_uncounted(e) == 0)
        return v->counted = true;
    int64_t begin_ns = clock_ns();
    if (v->spent_ns > evict_turn_ns(e))
        return false;
    v->counted = !db_usage_count(e, begin_ns + evict_turn_ns(e));
    v->spent_ns += clock_ns() - begin_ns;
    return v->counted;
}

enum evict_result
evict_make_room_in(struct engine *e, unsigned db, uint64_t bytes, struct session *s)
{
    struct evict_group *g = limited_group(e, db);
    if (!g || has_credit(e, g, bytes))
        return EVICT_ENOUGH;
    if (bytes > g->of->bytes && has_policy(e, g)) /* it would evict all keys, and then itself */
        return EVICT_NOTHING;
    begin_wait(s);
    const enum evict_result result = is_counted(e) ? admit_write(e, g, bytes, s) : EVICT_LATER;
    s->room.waits |= result == EVICT_LATER;
    return result;
}

bool
evict_is_stuck(struct engine *e, unsigned db)
{
    struct evict_group *g = limited_group(e, db);
    if (!g || has_credit(e, g, 0))
        return false;
    const struct evict_usage u = measure_limit(e, g);
    if (u.used <= u.limit)
        evict_account_grant(&g->account, &u, stored_in(e, g), false);
    return u.used > u.limit && !evict_sample_any(e, g);
}

/* ---- a full region, and the housekeeper ---- */

static bool
may_evict(struct engine *e)
{
    return evict_has_policy(e) && !exec_keeps_keys(e) && !restoring_is_on(e->control) &&
        evict_state_open(e);
}

bool
evict_may(struct engine *e)
{
    return may_evict(e) && !room_stream_is_too_long(e) && has_evictable_key(e);
}

uint64_t
evict_for_region(struct engine *e, uint64_t bytes, int64_t until_ns)
{
    if (!may_evict(e))
        return 0;
    struct evict_job j = {.group = e->evict->groups, .until_ns = until_ns};
    e->evict->reason = EVICT_FOR_REGION;
    free_keys(e, &j, bytes);
    return j.freed;
}

bool
evict_ahead(struct engine *e)
{
    bool more = db_usage_count(e, clock_ns() + AHEAD_NS);
    if (exec_keeps_keys(e) || !evict_state_open(e))
        return more;
    for (unsigned i = e->evict->ngroups; i-- > 0;) { /* maxmemory last: the others help it */
        struct evict_job j = {
            .group = &e->evict->groups[i], .until_ns = clock_ns() + AHEAD_NS, .is_ahead = true};
        if (limit_of(e, j.group) == 0)
            continue;
        j.usage = measure_limit(e, j.group);
        j.room = evict_account_reserve(&j.usage);
        more |= run_eviction(e, &j) == EVICT_LATER;
    }
    return more;
}
