/* evict_rule.c - see evict_rule.h. */
#include "runtime/memory/evict_rule.h"

#include "lib/base/xassert.h"

static const struct evict_rule policies[] = {
    [EVICT_VOLATILE_LRU] = {true, BY_CLOCK, SHM_CLOCK_WHEN},
    [EVICT_VOLATILE_LFU] = {true, BY_CLOCK, SHM_CLOCK_HOW_OFTEN},
    [EVICT_VOLATILE_RANDOM] = {true, BY_CHANCE, SHM_CLOCK_WHEN},
    [EVICT_VOLATILE_TTL] = {true, BY_EXPIRY, SHM_CLOCK_WHEN},
    [EVICT_ALLKEYS_LRU] = {false, BY_CLOCK, SHM_CLOCK_WHEN},
    [EVICT_ALLKEYS_LFU] = {false, BY_CLOCK, SHM_CLOCK_HOW_OFTEN},
    [EVICT_ALLKEYS_RANDOM] = {false, BY_CHANCE, SHM_CLOCK_WHEN},
    [EVICT_NEVER] = {false, BY_NOTHING, SHM_CLOCK_WHEN},
    [EVICT_ALLKEYS_LRFU] = {false, BY_CLOCK, SHM_CLOCK_BOTH},
    [EVICT_VOLATILE_LRM] = {true, BY_CLOCK, SHM_CLOCK_WHEN, .changes_only = true},
    [EVICT_ALLKEYS_LRM] = {false, BY_CLOCK, SHM_CLOCK_WHEN, .changes_only = true},
};

const struct evict_rule *
evict_rule_of(unsigned policy)
{
    xassert(policy < sizeof policies / sizeof *policies);
    return &policies[policy];
}

bool
evict_rule_takes_any_key(unsigned policy)
{
    const struct evict_rule *p = evict_rule_of(policy);
    return p->by != BY_NOTHING && !p->volatile_only;
}
