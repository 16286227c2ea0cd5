/* evict_rule.h - the table that says how each maxmemory-policy chooses keys.
 *
 * Process: all. Locks: none.
 */
#ifndef KVSTASH_MEMORY_EVICT_RULE_H
#define KVSTASH_MEMORY_EVICT_RULE_H

#include "shm/index/shm_clock.h"

/* In the order of maxmemory-policy's words. */
enum evict_policy {
    EVICT_VOLATILE_LRU,
    EVICT_VOLATILE_LFU,
    EVICT_VOLATILE_RANDOM,
    EVICT_VOLATILE_TTL,
    EVICT_ALLKEYS_LRU,
    EVICT_ALLKEYS_LFU,
    EVICT_ALLKEYS_RANDOM,
    EVICT_NEVER,
    EVICT_ALLKEYS_LRFU,
    EVICT_VOLATILE_LRM,
    EVICT_ALLKEYS_LRM,
};

struct evict_rule {
    bool volatile_only;
    enum { BY_CLOCK, BY_EXPIRY, BY_CHANCE, BY_NOTHING } by; /* BY_NOTHING: no eviction */
    enum shm_clock_kind clock;
    bool changes_only; /* reads leave the clock as it is */
};

/* The constant row of an enum evict_policy. */
const struct evict_rule *evict_rule_of(unsigned policy);
/* May that policy evict keys without a time to live? */
bool evict_rule_takes_any_key(unsigned policy);

#endif
