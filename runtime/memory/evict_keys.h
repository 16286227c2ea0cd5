/* evict_keys.h - evicts one batch of keys: samples, then deletes the best candidates.
 *
 * A batch samples as many keys for each victim as a single eviction would. Most of its victims lie
 * in the shard that it sampled, and those of one shard share a transaction. It ends once it has
 * freed what was asked for, so batches evict no more than single steps.
 *
 * The module also implements evict_reclaim.
 *
 * Process: workers, housekeeper; e->evict must be open. Locks: takes one shard at a time. Crash: a
 * transaction deletes all its keys or none. Fails: a busy shard or a full log frees nothing.
 */
#ifndef KVSTASH_MEMORY_EVICT_KEYS_H
#define KVSTASH_MEMORY_EVICT_KEYS_H

#include "runtime/memory/evict_state.h"

/* Evicts up to EVICT_BATCH keys of e->evict->group, until *freed reaches `goal`, which must be
 * larger. Adds about their bytes to *freed. False: no key can be evicted. */
bool evict_keys_of_group(struct engine *e, uint64_t goal, uint64_t *freed);
/* The same for a random group. */
bool evict_keys(struct engine *e, uint64_t goal, uint64_t *freed);

#endif
