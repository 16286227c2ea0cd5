/* evict_policy.h - what each maxmemory-policy means, and which access clocks it needs.
 *
 * The module also implements the functions of evict.h that concern policies and clocks.
 *
 * Process: all that use keys. Locks: may take CONFIG to read database-limit.
 */
#ifndef KVSTASH_MEMORY_EVICT_POLICY_H
#define KVSTASH_MEMORY_EVICT_POLICY_H

#include "runtime/server/engine.h"

struct evict_rule {
    bool volatile_only;
    enum { BY_CLOCK, BY_EXPIRY, BY_CHANCE, BY_NOTHING } by; /* BY_NOTHING: no key may go */
    enum shm_clock_kind clock;
    bool changes_only; /* reads leave the clock as it is */
};

/* The policy of a triple of database-limit; for NULL, maxmemory-policy. Each policy has one constant
 * row, so the pointers can be compared. */
const struct evict_rule *evict_policy_of(const struct engine *e, const struct database_limit *own);
/* May this enum evict_policy evict keys without a time to live? */
bool evict_policy_takes_any_key(unsigned policy);
/* May every key of every database be evicted? Only such a server evicts before the data reach
 * maxmemory. Elsewhere the few keys that may go are often locks and sessions. */
bool evict_policy_is_cache(struct engine *e);

#endif
