/* shm_db_words.c - see shm_db_words.h. */
#include "shm/index/shm_db_words.h"

#include <string.h>

_Static_assert(SHM_DATABASES_MAX <= SHM_DB_WORDS_PER_BLOCK * SHM_DB_WORDS_PER_BLOCK,
    "the offsets fit one block");

size_t
shm_db_words_block_bytes(const struct shm_region *r, unsigned i)
{
    xassert(i < shm_db_words_blocks(r));
    const unsigned left = r->databases - i * SHM_DB_WORDS_PER_BLOCK;
    return (left < SHM_DB_WORDS_PER_BLOCK ? left : SHM_DB_WORDS_PER_BLOCK) * sizeof(uint64_t);
}

/* The offset of block number i of the table that begins at `top`. */
static shm_off
block_of(const struct shm_region *r, shm_off top, unsigned i)
{
    return shm_db_words_blocks(r) == 1 ? top : ((const volatile shm_off *)shm_at(r, top))[i];
}

/* A block is not used again while the root refers to it. So the second load of the root proves to a
 * reader without the lock that it has read an offset. */
uint64_t
shm_db_words_get(const struct shm_region *r, const uint64_t *root, unsigned db)
{
    xassert(db < r->databases);
    /* acquire: pairs with the fence in shm_db_words_provide */
    const shm_off top = __atomic_load_n(root, __ATOMIC_ACQUIRE);
    if (!top)
        return 0;
    const shm_off block = block_of(r, top, db / SHM_DB_WORDS_PER_BLOCK);
    atomic_thread_fence(memory_order_acquire); /* the offset, then the second load */
    if (__atomic_load_n(root, __ATOMIC_RELAXED) != top)
        return 0;
    return ((const volatile uint64_t *)shm_at(r, block))[db % SHM_DB_WORDS_PER_BLOCK];
}

uint64_t *
shm_db_words_at(const struct shm_region *r, const uint64_t *root, unsigned db)
{
    xassert(*root != 0 && db < r->databases);
    uint64_t *words = shm_at(r, block_of(r, *root, db / SHM_DB_WORDS_PER_BLOCK));
    return &words[db % SHM_DB_WORDS_PER_BLOCK];
}

/* The block is fresh, so its bytes need no notes. 0: tx->want. */
static shm_off
new_zeros(struct shm_tx *tx, unsigned shard, size_t bytes)
{
    const shm_off off = shm_tx_alloc(tx, shard, bytes);
    if (off)
        memset(shm_at(tx->region, off), 0, bytes);
    return off;
}

static shm_off
new_table(struct shm_tx *tx, unsigned shard)
{
    const struct shm_region *r = tx->region;
    const unsigned blocks = shm_db_words_blocks(r);
    if (blocks == 1)
        return new_zeros(tx, shard, shm_db_words_block_bytes(r, 0));
    const shm_off top = new_zeros(tx, shard, blocks * sizeof(shm_off));
    for (unsigned i = 0; top && i < blocks; i++) {
        const shm_off block = new_zeros(tx, shard, shm_db_words_block_bytes(r, i));
        if (!block)
            return 0;
        ((shm_off *)shm_at(r, top))[i] = block;
    }
    return top;
}

bool
shm_db_words_provide(struct shm_tx *tx, unsigned shard, uint64_t *root)
{
    if (*root)
        return true;
    const shm_off top = new_table(tx, shard);
    atomic_thread_fence(memory_order_release); /* pairs with the first load in shm_db_words_get */
    return top && shm_tx_set64(tx, root, top);
}

bool
shm_db_words_free_if_zero(struct shm_tx *tx, uint64_t *root)
{
    const struct shm_region *r = tx->region;
    const unsigned blocks = shm_db_words_blocks(r);
    xassert(*root != 0);
    /* From the end, because FLUSHALL clears the words from the beginning. */
    for (unsigned db = r->databases; db-- > 0;)
        if (*shm_db_words_at(r, root, db) != 0)
            return true;
    for (unsigned i = 0; blocks > 1 && i < blocks; i++)
        shm_tx_free(tx, block_of(r, *root, i));
    shm_tx_free(tx, *root);
    return shm_tx_set64(tx, root, 0);
}
