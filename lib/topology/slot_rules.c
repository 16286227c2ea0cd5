/* slot_rules.c - see slot_rules.h. */
#include "lib/topology/slot_rules.h"

#include "lib/topology/rule.h"

bool
slot_consent_counts(const struct slot_consent *c)
{
    return c->same_owner && c->same_primary && (!c->struck || !RULE(STRUCK)) &&
        c->age_ms <= SLOT_CONSENT_MS;
}

bool
slot_must_drain(int64_t keys)
{
    return keys > 0 && RULE(LAST_KEYS);
}

bool
slot_must_fence(bool is_primary, bool was_primary)
{
    return is_primary && !was_primary && RULE(NEW_MASTER);
}

bool
slot_map_counts(uint64_t known, uint64_t began)
{
    return known >= began || !RULE(OLD_MAP);
}
