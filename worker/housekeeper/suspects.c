/* suspects.c - see suspects.h. */
#include "worker/housekeeper/suspects.h"

#include "lib/base/log/log.h"
#include "runtime/value/type_value.h"
#include "shm/shm_check_part.h"
#include "shm/shm_damage.h"

#define SMALL_SHARD_BYTES (2u << 20)

static bool
is_due(const struct shm_region *r, unsigned shard)
{
    const enum shm_suspicion suspicion = shm_damage_suspicion(r, shard);
    return suspicion == SHM_SUSPECT_EVIDENCE ||
        (suspicion == SHM_SUSPECT_CRASH &&
            *(volatile uint64_t *)&r->shards[shard].used_bytes <= SMALL_SHARD_BYTES);
}

/* False: its lock is busy, or private memory is short. */
static bool
check_suspect(struct shm_tx *tx, uint16_t shard)
{
    struct shm_check_part p = {.region = tx->region, .shard = shard, .entry = type_value_check};
    shm_tx_enter_read(tx, &shard, 1);
    const bool is_off = tx->want == SHM_WANT_SHARD;
    const bool done = is_off || (tx->want == SHM_WANT_NOTHING && shm_check_shard(&p));
    if (p.result.faults > 0)
        shm_damage_switch_off(tx->region, shard, SHM_DAMAGE_CHECK);
    if (done)
        shm_damage_checked(tx->region, shard);
    shm_tx_leave_read(tx);
    if (p.result.faults > 0)
        log_warning("the check of a shard found %lu faults; the first: %s",
            (unsigned long)p.result.faults, p.result.first);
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
