/* evict.c - decides how much to evict for maxmemory and for a full region (see evict.h). */
#include "runtime/memory/evict.h"

#include "lib/base/clock.h"
#include "runtime/exec/events.h"
#include "runtime/exec/write_hold.h"
#include "runtime/memory/db_usage.h"
#include "runtime/memory/evict_database.h"
#include "runtime/memory/evict_keys.h"
#include "runtime/memory/evict_sample.h"
#include "runtime/memory/room.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"
#include "runtime/server/usage.h"
#include "shm/shm_cut.h"
#include "shm/alloc/shm_reclaim.h"

const struct part part_evict = {.name = "evict",
    .shared = sizeof(struct room_sh),
    .close = evict_close};

#define SMALL_MAX (16u << 10) /* bytes of a command that need not wait for its room */
#define SLACK_MAX (32u << 10) /* bytes; see slack_bytes */
#define CHOICE_MIN 32u        /* keys of a shard; among fewer, the worst may be a good one */
#define UNCHARGED_NS 10000000 /* between two searches in vain for keys that no snapshot needs */

/* ---- making room -------------------------------------------------------------------------- */

static uint64_t
snapshot_charge(struct engine *e)
{
    const uint64_t bytes = room_snapshot_charge(e);
    if (bytes == 0 || !evict_policy_is_cache(e))
        return 0;
    return e->evict && clock_ns() < e->evict->uncharged_ns ? 0 : bytes;
}

/* Bytes in use beyond the limit, and beyond what is to stay free of it; 0: none. What was unlinked
 * counts as free. *left: bytes below the limit if it did not; 0 if it is what exceeds the limit. */
static uint64_t
excess_and_left(struct engine *e, uint64_t free, uint64_t *left)
{
    uint64_t limit = (uint64_t)config_number(e, PARAM_MAXMEMORY), used, all;
    *left = UINT64_MAX;
    if (limit == 0)
        return 0;
    used = usage_counted(e) + room_charged_bytes(e) + snapshot_charge(e) + free;
    all = used + shm_reclaim_expected(e->region);
    *left = all < limit ? limit - all : 0;
    return used > limit ? used - limit : 0;
}

static uint64_t
excess_of(struct engine *e, uint64_t free)
{
    uint64_t left;
    return excess_and_left(e, free, &left);
}

/* To add up what is in use reads a line of each shard, which other processes write all the time. So one
 * look is good for a part of what was left, until the batch ends, and as long as the limit is the same.
 * Each process counts what its own transactions take, not what they free: others may have taken that.
 * All of them together get less than EVICT_SURE_PART of what is left, so they cannot pass the limit before
 * they look again, except by slack_bytes. */
static bool
is_sure(const struct engine *e, uint64_t bytes)
{
    const struct exec_state *x = &e->exec;
    int64_t takes = e->tx.grown + (int64_t)bytes;
    return takes < x->sure_bytes && x->sure_limit == config_number(e, PARAM_MAXMEMORY);
}

/* A full cache has next to nothing left, so every write would sum all shards and evict one key.
 * Instead a worker evicts this much more than it needs, and may fill as much of what is left
 * without another look. Workers that count on the same bytes pass the limit briefly, together by
 * less than the housekeeper keeps free. */
static uint64_t
slack_bytes(const struct engine *e)
{
    if (config_number(e, PARAM_MAXMEMORY_POLICY) == EVICT_NEVER)
        return 0;
    uint64_t limit = (uint64_t)config_number(e, PARAM_MAXMEMORY);
    uint64_t slack = limit / EVICT_LIMIT_PART / (e->control->workers + 1u);
    return slack < SLACK_MAX ? slack : SLACK_MAX;
}

static void
note_sure(struct engine *e, uint64_t left)
{
    uint64_t part = left / EVICT_SURE_PART / (e->control->workers + 1u), slack = slack_bytes(e);
    if (part < slack)
        part = left < slack ? left : slack;
    e->exec.sure_limit = config_number(e, PARAM_MAXMEMORY);
    e->exec.sure_bytes = part < INT64_MAX ? (int64_t)part : INT64_MAX;
    e->exec.grown_before += e->tx.grown;
    e->tx.grown = 0;
}

/* As evict_keys. While old versions count, it gains nothing to turn keys into more of them. */
static bool
evict_for_limit(struct engine *e, bool charged, uint64_t goal, uint64_t *freed)
{
    e->evict->spare = charged ? SPARE_KEYS : SPARE_NONE;
    const bool any = evict_keys(e, goal, freed);
    e->evict->spare = SPARE_NONE;
    if (!any && charged)
        e->evict->uncharged_ns = clock_ns() + UNCHARGED_NS;
    return any;
}

/* Lets keys go until `free` bytes of the limit are. What was let go is freed before more goes, and
 * then it is looked again how much is in use. It ends when nothing goes for a while: others hold the
 * shards, or have mail to read first. */
static enum evict_worked
work(struct engine *e, uint64_t free, int64_t until_ns, uint64_t *freed)
{
    uint64_t excess;
    unsigned misses = 0;
    while ((excess = excess_of(e, free)) > 0) {
        excess += free == 0 ? slack_bytes(e) : 0;
        uint64_t now = 0, most = excess < EVICT_BETWEEN_LOOKS ? excess : EVICT_BETWEEN_LOOKS;
        const bool charged = snapshot_charge(e) > 0;
        if (evict_reclaim(e))
            now = most;
        while (now < most) {
            uint64_t before = now;
            const bool any = evict_for_limit(e, charged, most, &now);
            if (!any && !charged)
                return excess_of(e, free) > 0 ? WORKED_OUT : WORKED_ENOUGH;
            misses = now > before ? 0 : misses + 1;
            if (!any || misses > EVICT_MISSES_MAX || evict_is_late(e, until_ns))
                break;
        }
        *freed += now;
        if (misses > EVICT_MISSES_MAX || evict_is_late(e, until_ns))
            return WORKED_SOME;
    }
    return WORKED_ENOUGH;
}

/* Makes room within the turn's time; `own` bytes of it in any case, if a few steps free them. */
static enum evict_worked
work_for(struct engine *e, uint64_t own, uint64_t *freed)
{
    int64_t begin_ns = clock_ns(), left_ns = evict_turn_ns(e) - e->evict->spent_ns;
    enum evict_worked worked = WORKED_SOME;
    if (left_ns > 0)
        worked = work(e, 0, begin_ns + left_ns, freed);
    for (unsigned i = 0; i < EVICT_OWN_STEPS && worked == WORKED_SOME && *freed < own; i++) {
        uint64_t before = *freed;
        worked = work(e, 0, 0, freed);
        if (*freed == before)
            break;
    }
    e->evict->spent_ns += clock_ns() - begin_ns;
    return worked;
}

/* A short request may take much memory, as BF.RESERVE and SETRANGE do. So above the limit a command
 * makes room for its own bytes, and for what this process's commands before it took beyond theirs.
 * What they took under another limit does not count. */
static int64_t
room_to_make(struct engine *e, uint64_t bytes)
{
    bool same_limit = e->exec.sure_limit == config_number(e, PARAM_MAXMEMORY);
    int64_t debt = same_limit ? e->tx.grown - e->evict->prepaid : 0;
    note_sure(e, 0);
    e->evict->prepaid = (int64_t)bytes;
    return (int64_t)bytes + (debt > 0 ? debt : 0);
}

enum evict_result
evict_make_room(struct engine *e, uint64_t bytes, int64_t *owed)
{
    int64_t owes = *owed;
    uint64_t freed = 0, left;
    if (*owed == 0 && is_sure(e, bytes))
        return EVICT_ENOUGH;
    *owed = 0;
    if (excess_and_left(e, 0, &left) == 0 || exec_keeps_all(e)) {
        note_sure(e, left);
        if (left == 0 && !exec_keeps_all(e))
            /* who fills what was deleted frees as much: it cannot grow without end */
            evict_reclaim(e);
        return EVICT_ENOUGH;
    }
    enum evict_worked worked = WORKED_OUT;
    if (evict_has_policy(e) && evict_state_open(e)) {
        owes = owes ? owes : room_to_make(e, bytes);
        worked = work_for(e, bytes <= SMALL_MAX ? (uint64_t)owes : 0, &freed);
    }
    /* No write is refused for fragmentation or for a snapshot. */
    if (worked == WORKED_OUT && usage_counted(e) <= (uint64_t)config_number(e, PARAM_MAXMEMORY))
        return EVICT_ENOUGH;
    if (worked == WORKED_OUT && evict_reclaim(e)) { /* more of it than was counted */
        *owed = 1;
        return EVICT_LATER;
    }
    if (worked == WORKED_OUT) /* what a snapshot keeps is not counted everywhere: it gives way */
        return shm_cut_make_room(e->region) ? EVICT_ENOUGH : EVICT_NOTHING;
    owes -= (int64_t)freed;
    if (worked == WORKED_ENOUGH || owes <= 0)
        return EVICT_ENOUGH;
    if (bytes <= SMALL_MAX && owes <= SMALL_MAX) {
        e->tx.grown += owes; /* the next command makes the rest */
        e->exec.grown_before -= owes;
        return EVICT_ENOUGH;
    }
    *owed = owes;
    return EVICT_LATER;
}

/* May any key go now? */
static bool
may_evict(struct engine *e)
{
    return evict_has_policy(e) && !exec_keeps_all(e) && evict_state_open(e);
}

void
evict_excess(struct engine *e)
{
    uint64_t freed = 0;
    if (e->exec.busy || excess_of(e, 0) == 0 ||
        !may_evict(e)) /* busy: the transaction is a script's */
        return;
    events_look(e);
    work_for(e, 0, &freed);
}

/* ---- a full region -------------------------------------------------------------------------- */

bool
evict_may(struct engine *e)
{
    bool any = false;
    if (!may_evict(e) || room_stream_is_too_long(e))
        return false;
    for (unsigned i = 0; i < e->evict->ngroups && !any; i++)
        any = evict_sample_any(e, &e->evict->groups[i]);
    return any;
}

static bool
has_wide_choice(const struct engine *e, unsigned shard)
{
    uint64_t keys = 0;
    for (unsigned i = 0; i < e->evict->ngroups && shard < e->region->nshards; i++)
        keys += evict_sample_count(e, &e->evict->groups[i], shard);
    return keys >= CHOICE_MIN;
}

uint64_t
evict_of(struct engine *e, unsigned shard, uint64_t bytes, int64_t until_ns)
{
    uint64_t freed = 0;
    if (!may_evict(e))
        return 0;
    events_look(e); /* who is to know of the keys that go */
    bool in_shard = has_wide_choice(e, shard);
    e->evict->spare = SPARE_TREES;
    for (unsigned misses = 0; freed < bytes && misses < EVICT_MISSES_MAX;) {
        uint64_t before = freed;
        if (!(in_shard ? evict_keys_of_shard(e, (uint16_t)shard, bytes, &freed)
                       : evict_keys(e, bytes, &freed)))
            break;
        misses = freed > before ? 0 : misses + 1;
        if (evict_is_late(e, until_ns))
            break;
    }
    e->evict->spare = SPARE_NONE;
    return freed;
}

bool
evict_ahead(struct engine *e)
{
    uint64_t freed = 0, free = (uint64_t)config_number(e, PARAM_MAXMEMORY) / EVICT_LIMIT_PART;
    bool more = db_usage_count(e, clock_ns() + EVICT_AHEAD_NS);
    more |= evict_database_ahead(e);
    if (excess_of(e, free) == 0 || !may_evict(e))
        return more;
    events_look(e); /* who is to know of the keys that go */
    return work(e, free, clock_ns() + EVICT_AHEAD_NS, &freed) == WORKED_SOME || more;
}
