/* shm_timed.c - see shm_timed.h. */
#include "shm/index/shm_timed.h"

#include <string.h>

#include "shm/alloc/shm_account.h"

_Static_assert(SHM_DATABASES_MAX * sizeof(uint64_t) <= SHM_BLOCK_MAX, "a count for each database");

static bool
make_counts(struct shm_tx *tx, unsigned shard)
{
    size_t n = tx->region->databases * sizeof(uint64_t);
    unsigned payer = shm_account_pay(tx, SHM_PAYER_NONE);
    shm_off off = shm_tx_alloc(tx, shard, n);
    shm_account_pay(tx, payer);
    if (!off)
        return false;
    memset(shm_at(tx->region, off), 0, n); /* a fresh block */
    return shm_tx_set64(tx, &tx->region->shards[shard].timed, off);
}

bool
shm_timed_set(struct shm_tx *tx, unsigned shard, unsigned db, uint64_t count)
{
    if (count == shm_timed_count(tx->region, shard, db))
        return true;
    if (!tx->region->shards[shard].timed && !make_counts(tx, shard))
        return false;
    uint64_t *counts = shm_at(tx->region, tx->region->shards[shard].timed);
    return shm_tx_set64(tx, &counts[db], count);
}
