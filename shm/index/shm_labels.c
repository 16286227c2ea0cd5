/* shm_labels.c - see shm_labels.h. */
#include "shm/index/shm_labels.h"

#include <string.h>

#include "shm/index/shm_seq.h"

_Static_assert(SHM_DATABASES_MAX * sizeof(uint64_t) <= SHM_BLOCK_MAX, "a word for each database");

static uint64_t *
roots_of(const struct shm_region *r, unsigned shard)
{
    shm_off off = r->shards[shard].series_labels;
    return off ? shm_at(r, off) : NULL;
}

struct shm_seq_sh *
shm_labels_of(const struct shm_region *r, unsigned shard, unsigned db)
{
    const uint64_t *roots = roots_of(r, shard);
    xassert(db < r->databases);
    return roots && roots[db] ? shm_at(r, roots[db]) : NULL;
}

/* If *word is 0, it gets the offset of a new block of n zeros. */
static bool
provide(struct shm_tx *tx, unsigned shard, uint64_t *word, size_t n)
{
    if (*word)
        return true;
    shm_off off = shm_tx_alloc(tx, shard, n);
    if (!off)
        return false;
    memset(shm_at(tx->region, off), 0, n);
    return shm_tx_set64(tx, word, off);
}

struct shm_seq_sh *
shm_labels_make(struct shm_tx *tx, unsigned shard, unsigned db)
{
    struct shm_region *r = tx->region;
    if (!provide(tx, shard, &r->shards[shard].series_labels, r->databases * sizeof(uint64_t)) ||
        !provide(tx, shard, &roots_of(r, shard)[db], sizeof(struct shm_seq_sh)))
        return NULL;
    return shm_labels_of(r, shard, db);
}

/* The shard's own block goes with its last index, so that an empty shard uses no memory. */
static bool
drop_roots_if_unused(struct shm_tx *tx, unsigned shard)
{
    struct shm_shard_sh *s = &tx->region->shards[shard];
    const uint64_t *roots = roots_of(tx->region, shard);
    for (unsigned db = 0; db < tx->region->databases; db++)
        if (roots[db])
            return true;
    shm_tx_free(tx, s->series_labels);
    return shm_tx_set64(tx, &s->series_labels, 0);
}

bool
shm_labels_drop(struct shm_tx *tx, unsigned shard, unsigned db)
{
    struct shm_region *r = tx->region;
    struct shm_seq index = {
        .region = r, .tx = tx, .shard = shard, .sh = shm_labels_of(r, shard, db)};
    if (!index.sh)
        return true;
    if (!shm_seq_free(&index))
        return false;
    shm_tx_free(tx, shm_off_of(r, index.sh));
    return shm_tx_set64(tx, &roots_of(r, shard)[db], 0) && drop_roots_if_unused(tx, shard);
}

bool
shm_labels_swap(struct shm_tx *tx, unsigned shard, unsigned a, unsigned b)
{
    uint64_t *roots = roots_of(tx->region, shard);
    if (!roots)
        return true;
    uint64_t of_a = roots[a];
    return shm_tx_set64(tx, &roots[a], roots[b]) && shm_tx_set64(tx, &roots[b], of_a);
}
