/* lease_rules.c - see lease_rules.h. */
#include "lib/topology/lease_rules.h"

#include "lib/base/xassert.h"
#include "lib/topology/rule.h"

#define SILENT_MS 1000
#define SILENT_COPY_MS 3000 /* a primary sends a keepalive each second during the snapshot */

int64_t
lease_rules_promise(int64_t lasts)
{
    return RULE(PROMISE) ? lasts / 4 * 5 : lasts;
}

unsigned
lease_rules_others(unsigned quorum, bool listed)
{
    xassert(quorum >= 1);
    return listed || !RULE(OWN_VOTE) ? quorum - 1 : quorum;
}

uint64_t
lease_rules_confirmed(const uint64_t acked[], unsigned n, unsigned others)
{
    uint64_t most = 0;
    if (others == 0 || !RULE(CONFIRMED))
        return UINT64_MAX;
    for (unsigned i = 0; i < n; i++) {
        unsigned have = 0;
        for (unsigned k = 0; k < n; k++)
            have += acked[k] >= acked[i];
        if (have >= others && acked[i] > most)
            most = acked[i];
    }
    return most;
}

int64_t
lease_rules_end(int64_t had, int64_t since, int64_t lasts, int64_t now, bool for_good)
{
    xassert(lasts > 0 && since <= now);
    if (since == 0 || since + lasts <= had || (for_good && now >= had))
        return had;
    return since + lasts;
}

bool
lease_rules_may_replicate(uint64_t promised, uint64_t token)
{
    return token != 0 && (token >= promised || !RULE(FOLLOW_HIGHER));
}

bool
lease_rules_counts(bool forgets, bool answers)
{
    return !forgets || answers || !RULE(TAKEN_IN);
}

bool
lease_rules_is_alive(bool copies, int64_t silent_ms)
{
    return silent_ms < (copies ? SILENT_COPY_MS : SILENT_MS) || (copies && !RULE(BROKEN_COPY));
}
