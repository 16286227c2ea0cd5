/* shm_db_words.h - a table of a shard with one word for each database.
 *
 *     up to 1024 databases    root -> words
 *     more                    root -> offsets -> words of databases 0 to 1023
 *                                             -> words of databases 1024 to 2047 ...
 *
 * The root is a word of the shard. While it is 0, all words are 0 and take no memory. A table gets
 * all its blocks at once, so later changes need no memory.
 *
 * Process: all. Locks: the shard's, except for shm_db_words_get. Crash: class T. Fails: false with
 * tx->want.
 */
#ifndef KVSTASH_SHM_SHM_DB_WORDS_H
#define KVSTASH_SHM_SHM_DB_WORDS_H

#include "shm/tx/shm_tx.h"

#define SHM_DB_WORDS_PER_BLOCK (SHM_BLOCK_MAX / (unsigned)sizeof(uint64_t))

/* How many blocks of words a table has. If these are several, the root refers to their offsets. */
static inline unsigned
shm_db_words_blocks(const struct shm_region *r)
{
    return (r->databases + SHM_DB_WORDS_PER_BLOCK - 1) / SHM_DB_WORDS_PER_BLOCK;
}

/* The bytes of block number i of these. */
size_t shm_db_words_block_bytes(const struct shm_region *r, unsigned i);

/* The word of a database; db < r->databases. A reader without the lock gets a word that may be
 * outdated, and must not follow it. */
uint64_t shm_db_words_get(const struct shm_region *r, const uint64_t *root, unsigned db);
/* Makes the table if there is none. */
bool shm_db_words_provide(struct shm_tx *tx, unsigned shard, uint64_t *root);
/* The word of a database in a table that is there, for shm_tx_set64. */
uint64_t *shm_db_words_at(const struct shm_region *r, const uint64_t *root, unsigned db);
/* Frees the table if all its words are 0. */
bool shm_db_words_free_if_zero(struct shm_tx *tx, uint64_t *root);

#endif
