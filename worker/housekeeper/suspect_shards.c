/* suspect_shards.c - checks one suspect shard at a time (see suspect_shards.h). */
#include "worker/housekeeper/suspect_shards.h"

#include <time.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "runtime/value/type_value.h"
#include "shm/shm_check_part.h"
#include "shm/shm_damage.h"

#define HOLD_NS 200000  /* a check that yields keeps the lock so long, */
#define YIELD_NS 100000 /* and then leaves it to others so long */

/* One check. */
struct attempt {
    struct shm_tx *tx;
    uint16_t shard;
    uint64_t sequence, wanted; /* the shard's, and commit_wanted, when it began */
    int64_t locked_ns;
    bool gave_up;
};

/* Gives up if the shard has changed, or if writers elsewhere wait for the housekeeper. */
static bool
yield_lock(void *arg)
{
    struct attempt *a = arg;
    const struct shm_region *r = a->tx->region;
    if (clock_ns() - a->locked_ns < HOLD_NS)
        return true;
    shm_tx_leave_read(a->tx);
    nanosleep(&(struct timespec){.tv_nsec = YIELD_NS}, NULL);
    const uint32_t patience_sum_us = a->tx->patience_sum_us; /* each wait gets the full patience */
    shm_tx_enter_read(a->tx, &a->shard, 1);
    a->tx->patience_sum_us = patience_sum_us;
    a->locked_ns = clock_ns();
    a->gave_up = a->tx->want != SHM_WANT_NOTHING ||
        atomic_load(&r->locks[a->shard].seq) != a->sequence ||
        atomic_load(&r->header->commit_wanted) != a->wanted;
    return !a->gave_up;
}

static bool
may_yield(const struct suspect_shards *s, const struct shm_region *r, unsigned shard)
{
    return shm_damage_suspicion(r, shard) == SHM_SUSPECT_CRASH &&
        s->tries[shard] < SUSPECT_SHARDS_TRIES;
}

static void
log_check(const struct shm_check_part *p, bool done, int64_t took_ns)
{
    if (p->result.faults > 0)
        log_warning("the check of a shard found %lu faults; the first: %s",
            (unsigned long)p->result.faults, p->result.first);
    else if (!done)
        log_notice(
            "shard %u is not checked after this crash, so that writers need not wait", p->shard);
    else if (p->goes_on)
        log_notice("shard %u has passed its check", p->shard);
    else if (p->region->shards[p->shard].used_bytes > SHM_CHECK_SMALL_BYTES)
        log_notice("shard %u has passed its check; commands on its keys waited for up to %ld ms",
            p->shard, (long)(took_ns / 1000000));
}

/* False: its lock is busy, or private memory is short. */
static bool
check_suspect(struct suspect_shards *s, struct shm_tx *tx, uint16_t shard)
{
    struct shm_region *r = tx->region;
    struct attempt a = {.tx = tx, .shard = shard, .wanted = atomic_load(&r->header->commit_wanted)};
    struct shm_check_part p = {.region = r, .shard = shard, .entry = type_value_check, .arg = &a};
    p.goes_on = may_yield(s, r, shard) ? yield_lock : NULL;
    shm_tx_enter_read(tx, &shard, 1);
    const int64_t began_ns = a.locked_ns = clock_ns();
    a.sequence = atomic_load(&r->locks[shard].seq);
    const bool is_off = tx->want == SHM_WANT_SHARD;
    const bool done = is_off || (tx->want == SHM_WANT_NOTHING && shm_check_shard(&p));
    if (done && p.result.faults > 0)
        shm_damage_switch_off(r, shard, SHM_DAMAGE_CHECK);
    if (done)
        shm_damage_checked(r, shard);
    else if (p.result.faults > 0) /* it may not have the lock, so the next check decides */
        shm_damage_suspect(r, shard, SHM_SUSPECT_EVIDENCE);
    else if (a.gave_up)
        shm_damage_forget_crash(r, shard);
    shm_tx_leave_read(tx);
    if (!done && !a.gave_up)
        return false;
    s->tries[shard] = done ? 0 : s->tries[shard] + 1;
    if (!is_off)
        log_check(&p, done, clock_ns() - began_ns);
    return true;
}

bool
suspect_shards_turn(struct suspect_shards *s, struct shm_tx *tx)
{
    bool due = false;
    for (unsigned shard = 0; shard < tx->region->nshards; shard++) {
        if (shm_damage_suspicion(tx->region, shard) == SHM_SUSPECT_NOT)
            continue;
        due = true;
        if (check_suspect(s, tx, (uint16_t)shard))
            break;
    }
    return due;
}
