/* evict_policy.h - finds each database's eviction policy, and sets up the access clocks that it
 * needs.
 *
 * The module also implements the functions of evict.h that concern policies and clocks.
 *
 * Process: all that use keys. Locks: may take CONFIG to read database-limit.
 */
#ifndef KVSTASH_MEMORY_EVICT_POLICY_H
#define KVSTASH_MEMORY_EVICT_POLICY_H

#include "runtime/memory/evict_rule.h"
#include "runtime/server/engine.h"

/* The policy of a triple of database-limit; for NULL, maxmemory-policy. Each policy has one constant
 * row, so the pointers can be compared. */
const struct evict_rule *evict_policy_of(const struct engine *e, const struct database_limit *own);
/* May every key of every database be evicted? Only such a server evicts before the data reach
 * maxmemory. Elsewhere the few evictable keys are often locks and sessions. */
bool evict_policy_is_cache(struct engine *e);

#endif
