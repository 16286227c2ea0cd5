/* shm_labels.c - see shm_labels.h. */
#include "shm/index/shm_labels.h"

#include <string.h>

#include "shm/index/shm_db_words.h"
#include "shm/index/shm_seq.h"

struct shm_seq_sh *
shm_labels_of(const struct shm_region *r, unsigned shard, unsigned db)
{
    shm_off off = shm_db_words_get(r, &r->shards[shard].series_labels, db);
    return off ? shm_at(r, off) : NULL;
}

struct shm_seq_sh *
shm_labels_make(struct shm_tx *tx, unsigned shard, unsigned db)
{
    struct shm_region *r = tx->region;
    uint64_t *roots = &r->shards[shard].series_labels;
    struct shm_seq_sh *index = shm_labels_of(r, shard, db);
    if (index)
        return index;
    shm_off off = shm_db_words_provide(tx, shard, roots) ? shm_tx_alloc(tx, shard, sizeof *index)
                                                         : 0;
    if (!off)
        return NULL;
    index = memset(shm_at(r, off), 0, sizeof *index);
    return shm_tx_set64(tx, shm_db_words_at(r, roots, db), off) ? index : NULL;
}

/* The shard's own table goes with its last index, so that an empty shard uses no memory. */
bool
shm_labels_drop(struct shm_tx *tx, unsigned shard, unsigned db)
{
    struct shm_region *r = tx->region;
    uint64_t *roots = &r->shards[shard].series_labels;
    struct shm_seq index = {
        .region = r, .tx = tx, .shard = shard, .sh = *roots ? shm_labels_of(r, shard, db) : NULL};
    if (!index.sh)
        return true;
    if (!shm_seq_free(&index))
        return false;
    shm_tx_free(tx, shm_off_of(r, index.sh));
    return shm_tx_set64(tx, shm_db_words_at(r, roots, db), 0) &&
        shm_db_words_free_if_zero(tx, roots);
}

bool
shm_labels_swap(struct shm_tx *tx, unsigned shard, unsigned a, unsigned b)
{
    const struct shm_region *r = tx->region;
    const uint64_t *roots = &r->shards[shard].series_labels;
    if (*roots == 0)
        return true;
    uint64_t *of_a = shm_db_words_at(r, roots, a), *of_b = shm_db_words_at(r, roots, b);
    uint64_t was = *of_a;
    return shm_tx_set64(tx, of_a, *of_b) && shm_tx_set64(tx, of_b, was);
}
