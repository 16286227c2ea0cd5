/* evict_pool.h - the pool of the best candidates for eviction that sampling has found, in order of
 * rank.
 *
 * A candidate names a slot of the index and its content. Nothing keeps it valid: the process that
 * evicts it checks the slot again. So sampling need not read or hash a key.
 *
 * Process: any; a pool is private. Locks: none.
 */
#ifndef KVSTASH_MEMORY_EVICT_POOL_H
#define KVSTASH_MEMORY_EVICT_POOL_H

#include <stdbool.h>
#include <stdint.h>

#define EVICT_BATCH 8u                      /* keys that are chosen at once, at most */
#define EVICT_POOL_SIZE (16u + EVICT_BATCH) /* a batch leaves as many as Redis's pool has */

struct evict_candidate {
    uint64_t rank;   /* larger is evicted sooner */
    uint64_t prefix; /* of its segment */
    uint64_t word;   /* that its slot held */
    uint16_t bucket : 8, slot : 8;
    uint16_t shard, db, clock;
};

/* All zero: empty. */
struct evict_pool {
    struct evict_candidate key[EVICT_POOL_SIZE]; /* the best one last */
    unsigned n;
};

/* Is there a place for a candidate of this rank? */
static inline bool
evict_pool_wants(const struct evict_pool *p, uint64_t rank)
{
    return p->n < EVICT_POOL_SIZE || rank > p->key[0].rank;
}
/* Adds a candidate that the pool wants, unless it is there with the same rank. A full pool drops
 * its worst one. */
void evict_pool_add(struct evict_pool *p, const struct evict_candidate *k);
/* Removes the best candidate of a shard into *k. False: none is among the `best` ones of all. */
bool evict_pool_take(
    struct evict_pool *p, unsigned shard, unsigned best, struct evict_candidate *k);

#endif
