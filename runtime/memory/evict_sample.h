/* evict_sample.h - finds candidates for eviction, and ranks them by their group's policy.
 *
 * A group is the keys that share one policy: those of a database in database-limit, or all others
 * (evict_state.h).
 *
 * The index is ordered by hash, so neighbours are as good as keys drawn one by one, and one lock
 * and a few cache lines show them all. LRU and LFU read nothing but the index.
 *
 * Process: workers, housekeeper; e->evict must be open. Locks: evict_sample takes one shard for
 * reading; counting keys takes none, so a count may be stale. Crash: nothing is changed.
 */
#ifndef KVSTASH_MEMORY_EVICT_SAMPLE_H
#define KVSTASH_MEMORY_EVICT_SAMPLE_H

#include "runtime/memory/evict_state.h"

/* How many of a group's keys in this shard may be evicted. */
uint64_t evict_sample_count(const struct engine *e, const struct evict_group *g, unsigned shard);
/* Does any shard have such a key? */
bool evict_sample_any(const struct engine *e, const struct evict_group *g);
/* The shard to sample first: of two random ones, that with more of the present group's keys. With
 * one draw, the shards' sizes would drift apart. The small ones would then lose young keys, and
 * leave spans to compact. In a cluster, hash tags make shards differ by any factor, so each is
 * drawn in proportion to its keys. May return a shard without such keys. */
unsigned evict_sample_shard(struct engine *e);
/* Sets e->evict->group at random, in proportion to these counts. False: all are 0. */
bool evict_sample_group(struct engine *e, unsigned shard);
/* How many keys the present group's policy samples for each one that it evicts. */
unsigned evict_sample_size(const struct engine *e);
/* Offers the pool up to `most` keys of each of the present group's databases in the shard. Returns
 * how many it sampled; 0 also if the shard is busy. */
unsigned evict_sample(struct engine *e, uint16_t shard, unsigned most, struct evict_pool *pool);

#endif
