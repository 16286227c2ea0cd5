/* evict_account.c - see evict_account.h. */
#include "runtime/memory/evict_account.h"

#include "lib/base/xassert.h"

#define LEFT_PART 16u /* of the room that is left: all credits from one measurement */
#define SLACK_MAX (32u << 10)

static uint64_t
least_of(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static uint64_t
credit_max(const struct evict_usage *u)
{
    xassert(u->writers > 0);
    return u->limit / EVICT_LIMIT_PART / u->writers;
}

/* At the limit nothing is left, so every write would measure and evict one key. Instead a cache
 * evicts this much more than it needs. Other servers evict this much later. */
static uint64_t
slack_of(const struct evict_usage *u)
{
    return least_of(credit_max(u), SLACK_MAX);
}

static uint64_t
evicting_bytes(const struct evict_usage *u)
{
    return u->used + (u->is_cache ? u->fragmentation : 0);
}

uint64_t
evict_account_reserve(const struct evict_usage *u)
{
    return u->is_cache ? u->limit / EVICT_LIMIT_PART : 0;
}

uint64_t
evict_account_goal(const struct evict_usage *u, uint64_t room)
{
    const uint64_t needed = evicting_bytes(u) + room;
    if (needed <= u->limit)
        return 0;
    return needed - u->limit + (u->is_cache && room == 0 ? slack_of(u) : 0);
}

void
evict_account_grant(
    struct evict_account *a, const struct evict_usage *u, uint64_t stored, bool has_evicted)
{
    xassert(evict_account_goal(u, 0) == 0);
    const uint64_t left = u->limit - least_of(u->limit, evicting_bytes(u) + u->unlinked);
    const uint64_t share = least_of(left / LEFT_PART / u->writers, credit_max(u));
    const uint64_t slack = u->is_cache ? least_of(left, slack_of(u)) : has_evicted * slack_of(u);
    *a = (struct evict_account){
        .limit = u->limit, .stored = stored, .credit = share > slack ? share : slack};
}

uint64_t
evict_account_charge(struct evict_account *a, uint64_t limit, uint64_t stored, uint64_t bytes)
{
    xassert(stored >= a->stored);
    const int64_t debt = a->limit == limit ? (int64_t)(stored - a->stored) - a->paid : 0;
    *a = (struct evict_account){.limit = limit, .stored = stored, .paid = (int64_t)bytes};
    return bytes + (debt > 0 ? (uint64_t)debt : 0);
}

bool
evict_account_carry(struct evict_account *a, uint64_t owed)
{
    if (owed > EVICT_DEBT_MAX)
        return false;
    a->paid -= (int64_t)owed;
    return true;
}
