/* keyspace_flush.c - see keyspace_flush.h.
 *
 * A database is a table root in each shard, so emptying it costs the same at any number of keys:
 * this clears the root, and the housekeeper frees the tree.
 */
#include "runtime/exec/keyspace_flush.h"

#include "runtime/exec/keyspace.h"
#include "runtime/long/long_read.h"
#include "runtime/server/control.h"
#include "runtime/server/part.h"
#include "shm/alloc/shm_account.h"
#include "shm/shm_keep.h"
#include "shm/index/shm_timed.h"
#include "shm/shm_wipe.h"

static bool
flush_slots(struct cmd *c, unsigned shard)
{
    unsigned n = SHM_KEYSLOTS / c->engine->region->nshards;
    uint32_t *first = c->engine->region->keyslots + shard * n;
    if (!shm_tx_note(c->tx, first, n * sizeof *first))
        return false;
    memset(first, 0, n * sizeof *first);
    return true;
}

/* Function libraries lie in a tree after the databases, and are not keys. */
static bool
notify_parts(struct cmd *c, unsigned shard, unsigned db)
{
    return db >= c->engine->region->databases || parts_db_flushed(c->engine, shard, db);
}

static uint64_t
count_keys(const struct shm_region *r, unsigned shard)
{
    uint64_t keys = 0;
    for (unsigned db = 0; db < r->databases; db++)
        keys += shm_region_dbroot(r, shard, db)->tree.count;
    return keys;
}

/* Estimates a database's bytes in a shard from its share of the shard's keys. *keys counts the
 * remaining keys, so that FLUSHALL need not add them up for each database; 0: not counted yet. */
static uint64_t
estimate_db_bytes(
    const struct shm_region *r, unsigned shard, const struct shm_dbroot_sh *d, uint64_t *keys)
{
    const struct shm_shard_sh *s = &r->shards[shard];
    uint64_t others = s->kept_bytes + s->unlinked_bytes, all = *keys ? *keys : count_keys(r, shard);
    *keys = all > d->tree.count ? all - d->tree.count : 0;
    return s->used_bytes > others && all > 0
        ? (uint64_t)((double)(s->used_bytes - others) * (double)d->tree.count / (double)all)
        : 0;
}

static bool
flush_tree(struct cmd *c, unsigned shard, unsigned db, uint64_t *keys)
{
    struct shm_dbroot_sh *d = shm_region_dbroot(c->engine->region, shard, db);
    bool taken;
    c->dirty += d->tree.count;
    if (long_read_refuses_all(c->engine, shard, db) || !notify_parts(c, shard, db))
        return false;
    shm_account_pay(c->tx, shm_payer_of_db(db));
    if (!shm_keep_flush(c->tx, shard, d, &taken))
        return false;
    if (d->tree.root &&
        !(shm_reclaim_expect(c->tx, shard, estimate_db_bytes(c->engine->region, shard, d, keys)) &&
            shm_reclaim_push(c->tx, shard, shm_table_off(d->tree.root))))
        return false;
    if (!taken && d->tree.root == 0)
        return true;
    return shm_tx_set64(c->tx, &d->tree.root, 0) && shm_tx_set64(c->tx, &d->tree.count, 0) &&
        shm_tx_set32(c->tx, &d->expires, 0) && shm_tx_set64(c->tx, &d->expiry_sum, 0) &&
        shm_tx_set32(c->tx, &d->arrays, 0) && shm_timed_set(c->tx, shard, db, 0) &&
        shm_account_flush(c->tx, shard, db) &&
        (!keyspace_counts_slots(c, db) || flush_slots(c, shard));
}

bool
keyspace_flush(struct cmd *c, unsigned shard, unsigned from, unsigned to)
{
    uint64_t keys = 0;
    for (unsigned db = from; db < to; db++)
        if (!flush_tree(c, shard, db, &keys))
            return false;
    return true;
}

void
keyspace_wipe(struct engine *e)
{
    shm_wipe(e->region);
    bool told = parts_db_flushed(e, PART_ALL, PART_ALL);
    xassert(told);
}
