/* test_promise.c - whether a member follows a primary whose data have diverged from its own. */
#include <criterion/criterion.h>

#include "lib/topology/ancestry.h"
#include "lib/topology/promise.h"

#define OWN_TOKEN 7
#define OFFERED_TOKEN 9

static enum promise_verdict
judge(uint64_t data, uint64_t promised, bool serves)
{
    const struct votes_sh member = {.promised = promised,
        .data = data,
        .ancestry = ancestry_fork(ANCESTRY_ROOT, 100),
        .list = {.version = {data, 1}, .named = true}};
    const struct promise_offer primary = {.token = OFFERED_TOKEN,
        .ancestry = ANCESTRY_ROOT,
        .votes = true,
        .is_primary = true,
        .named = true,
        .serves = serves};
    return promise_judge(&member, &primary);
}

Test(promise, a_primary_that_the_member_has_not_elected_needs_a_lease)
{
    cr_assert_eq(judge(OWN_TOKEN, OWN_TOKEN, false), PROMISE_DEPOSE);
    cr_assert_eq(judge(OWN_TOKEN, OWN_TOKEN, true), PROMISE_REPLICATE);
}

/* With more sides than an ancestry has tags, it would depose the winner of every takeover. */
Test(promise, a_member_follows_the_primary_that_it_has_elected)
{
    cr_assert_eq(judge(OWN_TOKEN, OFFERED_TOKEN, false), PROMISE_REPLICATE);
}

Test(promise, a_vote_for_a_takeover_with_the_same_token_does_not_count)
{
    cr_assert_eq(judge(OFFERED_TOKEN, OFFERED_TOKEN, false), PROMISE_DEPOSE);
}
