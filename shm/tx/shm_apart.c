/* shm_apart.c - see shm_apart.h. */
#include "shm/tx/shm_apart.h"

#include <stdlib.h>

#include "shm/alloc/shm_alloc.h"
#include "shm/alloc/shm_reclaim.h"

bool
shm_apart_open(struct shm_apart *a, const struct shm_region *r, unsigned slot, unsigned shard,
    shm_tx_rest *rest, void *arg)
{
    *a = (struct shm_apart){.region = *r, .shard = shard};
    a->region.shards = calloc(shm_region_common(r) + 1, sizeof *a->region.shards);
    a->tx = (struct shm_tx){.region = &a->region,
        .slot = slot,
        .active = true,
        .bare = true,
        .rest = rest,
        .rest_arg = arg,
        .rover = slot * 7,
        .used_delta = calloc(shm_region_common(r) + 1, sizeof *a->tx.used_delta)};
    a->tx.locked_bits[shard / 64] = 1ull << (shard % 64); /* it owns the private copy of the head */
    if (a->region.shards && a->tx.used_delta)
        return true;
    shm_apart_close(a);
    return false;
}

/* Moves to the shard's reclaim list the parts that the builder has released, and that were too
 * large to free at once. */
static bool
join_reclaim(struct shm_apart *a, struct shm_tx *tx)
{
    struct shm_shard_sh *own = &a->region.shards[a->shard];
    while (own->reclaim_head) {
        shm_off thing = own->reclaim_head;
        const struct shm_reclaimable_sh *t = shm_at(tx->region, thing);
        own->reclaim_head = shm_reclaim_next(t);
        if (!shm_reclaim_push(tx, a->shard, thing))
            return false;
    }
    return own->unlinked_bytes == 0 || shm_reclaim_expect(tx, a->shard, own->unlinked_bytes);
}

bool
shm_apart_join(struct shm_apart *a, struct shm_tx *tx)
{
    return shm_alloc_adopt(tx, &a->tx, a->shard) && join_reclaim(a, tx);
}

void
shm_apart_close(struct shm_apart *a)
{
    shm_alloc_release_claims(&a->tx, 0);
    free(a->region.shards);
    free(a->tx.used_delta);
    free(a->tx.claims);
    free(a->tx.freed);
    free(a->tx.emptied);
    *a = (struct shm_apart){0};
}
