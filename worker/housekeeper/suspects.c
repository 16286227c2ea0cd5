/* suspects.c - see suspects.h. */
#include "worker/housekeeper/suspects.h"

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "runtime/value/type_value.h"
#include "shm/shm_check_part.h"
#include "shm/shm_damage.h"

#define SMALL_SHARD_BYTES (2u << 20)
#define TRUST_FACTOR 1000 /* crashes cause no further check for so many times its duration */

static bool
is_small(const struct shm_region *r, unsigned shard)
{
    return *(volatile uint64_t *)&r->shards[shard].used_bytes <= SMALL_SHARD_BYTES;
}

static bool
is_due(const struct shm_region *r, unsigned shard)
{
    const enum shm_suspicion suspicion = shm_damage_suspicion(r, shard);
    return suspicion == SHM_SUSPECT_EVIDENCE ||
        (suspicion == SHM_SUSPECT_CRASH && is_small(r, shard));
}

/* False: its lock is busy, or private memory is short. */
static bool
check_suspect(struct shm_tx *tx, uint16_t shard)
{
    struct shm_check_part p = {.region = tx->region, .shard = shard, .entry = type_value_check};
    shm_tx_enter_read(tx, &shard, 1);
    const int64_t began_ns = clock_ns();
    const bool is_off = tx->want == SHM_WANT_SHARD;
    const bool done = is_off || (tx->want == SHM_WANT_NOTHING && shm_check_shard(&p));
    const int64_t took_ns = clock_ns() - began_ns;
    if (p.result.faults > 0)
        shm_damage_switch_off(tx->region, shard, SHM_DAMAGE_CHECK);
    if (done)
        shm_damage_checked(tx->region, shard, TRUST_FACTOR * took_ns);
    shm_tx_leave_read(tx);
    if (p.result.faults > 0)
        log_warning("the check of a shard found %lu faults; the first: %s",
            (unsigned long)p.result.faults, p.result.first);
    else if (done && !is_off && !is_small(tx->region, shard))
        log_notice("shard %u has passed its check; commands on its keys waited for up to %ld ms",
            shard, (long)(took_ns / 1000000));
    return done;
}

bool
suspects_turn(struct shm_tx *tx)
{
    bool due = false;
    for (unsigned shard = 0; shard < tx->region->nshards; shard++) {
        if (!is_due(tx->region, shard))
            continue;
        due = true;
        if (check_suspect(tx, (uint16_t)shard))
            break;
    }
    return due;
}
