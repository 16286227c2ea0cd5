/* test_select.c - which replica is to lead next, if no lease and no vote says more. */
#include <criterion/criterion.h>

#include "lib/base/clock.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/groups.h"
#include "sentinel/groups/server_state.h"
#include "sentinel/groups/select.h"

static struct sentinel s = {.periods = {.info = 10000, .ping = 1000}};
static struct group g = {.sentinel = &s, .down_after_ms = 5000};
static struct member primary = {.group = &g, .role = ROLE_PRIMARY}, newest, other;
static const struct member *old; /* the data of this one are */

static void
describe_replica(const struct member *m, struct eligibility_server *facts)
{
    facts->manual = m == old;
}

static void
describe_shard(const struct group *group, struct eligibility_group *facts)
{
    (void)group;
    facts->is_cluster = true;
}

static const struct node_hooks hooks = {.describe_shard = describe_shard,
    .describe_replica = describe_replica};

/* One that answers; nobody sends anything over its connections. */
static void
add(struct member *m, uint64_t offset)
{
    int64_t now = clock_ms();
    *m = (struct member){.group = &g,
        .next = g.replicas,
        .role = ROLE_REPLICA,
        .reported = ROLE_REPLICA,
        .commands = (struct peer *)&s,
        .hello = (struct peer *)&s,
        .good_ms = now,
        .info_ms = now,
        .priority = 100,
        .offset = offset};
    g.replicas = m;
}

static void
begin(void)
{
    g.primary = &primary;
    g.replicas = NULL;
    s.hooks = NULL;
    add(&newest, 2);
    add(&other, 1);
    cr_assert_eq(select_best(&g), &newest);
}

/* Its connection goes on, so it can be told to lead, and the other one lacks writes. */
Test(select, a_password_that_this_sentinel_lacks_costs_no_writes, .init = begin)
{
    newest.locked_out = true;
    cr_expect_eq(select_best(&g), &newest);
}

Test(select, who_gets_no_vote_leads_last, .init = begin)
{
    newest.info = "quorum_fault:masterauth does not log in\r\n";
    cr_expect_eq(select_best(&g), &other);
    other.info = newest.info;
    cr_expect_eq(select_best(&g), &newest, "perhaps it has the password by now");
}

Test(select, a_fault_makes_nobody_lead_who_declines, .init = begin)
{
    s.hooks = &hooks;
    old = &other;
    newest.info = "quorum_fault:masterauth does not log in\r\n";
    cr_expect_eq(select_best(&g), &newest);
}

static void
begin_voting(void)
{
    begin();
    primary.votes = newest.votes = other.votes = true;
    newest.state = other.state = (struct server_state){.at_ms = clock_ms(), .data = 1};
}

Test(select, a_member_without_data_gets_no_order, .init = begin_voting)
{
    cr_expect_eq(select_best(&g), &newest);
    newest.state.data = 0;
    cr_expect_eq(select_best(&g), &other);
    other.is_kvstash = true;
    other.state = (struct server_state){0};
    cr_expect_null(select_best(&g), "it has not reported its data yet");
}

Test(select, a_member_comes_before_a_promoted_copy, .init = begin_voting)
{
    newest.votes = false;
    newest.reported = ROLE_PRIMARY;
    cr_expect_eq(select_best(&g), &other);
    other.down = true;
    cr_expect_eq(select_best(&g), &newest, "the last server of a group goes on in this way");
}

/* The record's token is not known during a change, and new to a primary that has just ended. */
Test(select, the_last_primary_is_known_at_another_address)
{
    begin();
    newest.state.last_primary_token = 18;
    other.state.last_primary_token = 16;
    g.renewal.token = 18;
    cr_assert(candidates_was_primary(&newest) && !candidates_was_primary(&other));
    g.epoch = 21;
    cr_assert(candidates_was_primary(&newest) && !candidates_was_primary(&other));
    g.renewal.token = 17;
    g.epoch = 18; /* it has had no lease under this token yet */
    cr_assert(candidates_was_primary(&newest) && !candidates_was_primary(&other));
}

static bool
admits(const struct group *group, const char *host, int port)
{
    (void)group;
    (void)host;
    return port == 1;
}

/* A node that has just changed its group still names the old one for a moment. */
Test(select, another_groups_primary_at_the_old_address_does_not_count)
{
    static const struct node_hooks cluster = {.admits = admits};
    char state[] =
        "server:1\r\nmanaged:1\r\ngroup:other\r\ntoken:16\r\nleads:16\r\nrole:leader\r\n";
    const struct resp_value answer = {.type = RESP_BULK, .text = state};
    s.hooks = &cluster;
    g.name = "own";
    primary.at.port = 1;
    cr_assert(server_state_parse(&primary, &answer) && primary.state.primary_token == 16);
    primary.at.port = 2;
    cr_assert(!server_state_parse(&primary, &answer) && primary.state.is_foreign);
    cr_assert(primary.state.primary_token == 0 && !primary.state.is_primary);
}
