/* test_election.c - who may lead next, and until when a primary may answer. */
#include <criterion/criterion.h>
#include <string.h>

#include "lib/topology/election.h"
#include "lib/topology/lease_rules.h"

/* Three members that vote; the first one led under token 5, and nobody holds yet. */
static struct election
three(void)
{
    struct election e;
    election_by_vote(&e, 7, 2, true);
    for (unsigned i = 0; i < 3; i++)
        e.answer[i] = (struct election_answer){.data = 5, .offset = 100};
    e.now_ms = 1000000;
    return e;
}

static void
expect(const struct election *e, enum election_result result, int winner, bool may_lack)
{
    struct elected r;
    cr_expect_eq(election_decide(e, &r), result);
    cr_expect_eq(r.winner, winner);
    cr_expect_eq(r.may_lack, may_lack);
}

Test(election, two_of_three_are_enough)
{
    struct election e = three();
    e.answer[1].holds = true;
    expect(&e, ELECTION_NEEDS_MEMBERS, -1, false);
    e.answer[2].holds = true;
    e.answer[2].offset = 101;
    expect(&e, ELECTION_WON, 2, false);
}

Test(election, a_newer_primary_counts_more_than_an_offset)
{
    struct election e = three();
    e.answer[0].holds = e.answer[1].holds = true;
    e.answer[0].offset = 1000;
    e.answer[1].data = 6;
    expect(&e, ELECTION_WON, 1, false);
}

Test(election, the_last_primary_has_its_whole_stream)
{
    struct election e = three();
    e.answer[0].holds = e.answer[1].holds = true;
    e.answer[0].last_primary_token = 5;
    e.answer[0].offset = 0; /* its files do not say how far they are */
    expect(&e, ELECTION_WON, 0, false);
}

Test(election, after_a_power_cut_all_must_answer)
{
    static const char *const name[ELECTION_MEMBERS] = {"kv1", "kv2", "kv3"};
    struct election e = three();
    struct elected r;
    char text[ELECTION_TEXT];
    for (unsigned i = 0; i < 3; i++)
        e.answer[i].memory = ELECTION_LACKS;
    e.answer[0].holds = e.answer[1].holds = true;
    enum election_result result = election_decide(&e, &r);
    cr_expect_str_eq(election_explain(&e, &r, result, name, text),
        "the servers that can vote may lack the last writes: start kv3");
    e.answer[2].holds = true;
    e.answer[2].offset++;
    expect(&e, ELECTION_WON, 2, true);
}

Test(election, a_new_disk_completes_a_majority_only_by_force)
{
    struct election e = three();
    e.forced = e.answer[0].holds = true;
    expect(&e, ELECTION_NEEDS_MEMBERS, -1, false);
    e.answer[1].holds = e.answer[1].new_disk = true;
    expect(&e, ELECTION_WON, 0, true);
    e.forced = false;
    expect(&e, ELECTION_NEEDS_WHOLE, -1, false);
}

Test(election, a_member_that_lacks_writes_counts_if_the_winner_must_have_them)
{
    struct election e = three();
    e.answer[0].holds = e.answer[1].holds = true;
    e.answer[1].memory = ELECTION_LACKS;
    e.answer[1].followed = 4;
    expect(&e, ELECTION_WON, 0, false);
    e.answer[1].followed = 5;
    expect(&e, ELECTION_NEEDS_WHOLE, -1, false);
    e.answer[0].last_primary_token = 5;
    expect(&e, ELECTION_WON, 0, false);
    e.answer[1].followed = 6;
    expect(&e, ELECTION_NEEDS_WHOLE, -1, false);
}

Test(election, empty_servers_lead_only_if_all_are_empty)
{
    struct election e = three();
    for (unsigned i = 0; i < 3; i++)
        e.answer[i] = (struct election_answer){.memory = ELECTION_EMPTY, .holds = i < 2};
    expect(&e, ELECTION_NEEDS_DATA, -1, false);
    e.answer[2].holds = true;
    expect(&e, ELECTION_WON, 0, false); /* a new group */
}

Test(election, a_new_group_begins_with_the_keys_of_one_origin)
{
    struct election e = three();
    for (unsigned i = 0; i < 3; i++)
        e.answer[i] = (struct election_answer){.memory = ELECTION_EMPTY, .holds = true};
    e.preferred = 1;
    e.answer[0].offset = 500;
    e.answer[1].keys = ELECTION_OWN_KEYS;
    e.answer[1].origin = 7;
    expect(&e, ELECTION_WON, 1, false);
    e.answer[2] = e.answer[1];
    e.answer[2].offset = 100;
    expect(&e, ELECTION_WON, 2, false);
    e.answer[2].origin = 9;
    expect(&e, ELECTION_NEEDS_CHOICE, -1, false);
    e.preferred = 2;
    expect(&e, ELECTION_WON, 1, false);
    e.ordered = false;
    expect(&e, ELECTION_NEEDS_CHOICE, -1, false);
}

/* replica-priority 0 */
Test(election, who_may_not_lead_does_not_keep_the_others_from_it)
{
    struct election e = three();
    e.candidates = 2;
    e.answer[0].holds = e.answer[1].holds = true;
    e.answer[1].memory = ELECTION_LACKS;
    expect(&e, ELECTION_NEEDS_WHOLE, -1, false);
    e.forced = true;
    expect(&e, ELECTION_WON, 1, true);
    e.answer[1].memory = ELECTION_EMPTY;
    expect(&e, ELECTION_NEEDS_MEMBERS, -1, false);
}

Test(election, the_last_primary_is_silent_first)
{
    struct election e = three();
    struct elected r;
    e.answer[1].holds = e.answer[2].holds = true;
    e.answer[1].bound_to = 5;
    e.answer[1].bound_until_ms = e.now_ms + 700;
    cr_expect_eq(election_decide(&e, &r), ELECTION_NEEDS_TIME);
    cr_expect_eq(r.wait_ms, 700);
    e.answer[0].holds = true;
    e.answer[0].last_primary_token = 5;
    expect(&e, ELECTION_WON, 0, false);
}

Test(election, one_sentinel_needs_one_member)
{
    struct election e = three();
    election_by_order(&e, 7, 1);
    e.answer[2] = (struct election_answer){.holds = true, .data = 5, .offset = 90};
    expect(&e, ELECTION_WON, 2, false);
    e.answer[1] = (struct election_answer){.holds = true, .data = 5, .offset = 100, .rank = 1};
    expect(&e, ELECTION_WON, 2, false);
    e.candidates = 2;
    expect(&e, ELECTION_WON, 1, false);
}

Test(election, a_reason_names_who_is_missing)
{
    static const char *const name[ELECTION_MEMBERS] = {"kv1", "kv2", "kv3"};
    struct election e = three();
    struct elected r;
    char text[ELECTION_TEXT];
    e.answer[1].holds = true;
    enum election_result result = election_decide(&e, &r);
    cr_expect_str_eq(election_explain(&e, &r, result, name, text),
        "1 of 3 servers can vote, but electing a primary needs 2: start kv1 or kv3");
    e.running = 2 | 4; /* it loads its data */
    cr_expect_str_eq(election_explain(&e, &r, result, name, text),
        "1 of 3 servers can vote, but electing a primary needs 2: start kv1, or wait for kv3");
    e.running = 7;
    cr_expect_str_eq(election_explain(&e, &r, result, name, text),
        "1 of 3 servers can vote, but electing a primary needs 2: wait for kv1 or kv3");
}

Test(election, tokens_rise)
{
    cr_expect(election_may_vote(5, 6));
    cr_expect_not(election_may_vote(5, 5));
    cr_expect_eq(election_forced_token(5, 1700000000), 1700000000 + ELECTION_FORCED_STEP);
    cr_expect_eq(election_forced_token(1800000000, 1700000000), 1800000001);
    cr_expect_eq(election_forced_token(UINT64_MAX, 1700000000), 0, "a member says anything");
}

Test(lease_rules, what_enough_members_have)
{
    const uint64_t acked[4] = {10, 30, 20, 0};
    cr_expect_eq(lease_rules_confirmed(acked, 4, 1), 30);
    cr_expect_eq(lease_rules_confirmed(acked, 4, 2), 20);
    cr_expect_eq(lease_rules_confirmed(acked, 4, 3), 10);
    cr_expect_eq(lease_rules_confirmed(acked, 4, 4), 0);
    cr_expect_eq(lease_rules_confirmed(acked, 4, 0), UINT64_MAX);
}

Test(lease_rules, a_lease_counts_from_when_members_followed)
{
    cr_expect_eq(lease_rules_end(-7, 1000, 100, 1050, false), 1100);
    cr_expect_eq(lease_rules_end(1100, 950, 100, 1050, false), 1100);
    cr_expect_eq(lease_rules_end(1100, 0, 100, 1050, false), 1100);
    cr_expect_eq(lease_rules_end(1100, 1190, 100, 1200, false), 1290);
    cr_expect_eq(lease_rules_end(1100, 1190, 100, 1200, true), 1100, "another one may lead");
    cr_expect_eq(lease_rules_promise(1000), 1250);
}

Test(lease_rules, nobody_follows_an_older_primary)
{
    cr_expect(lease_rules_may_replicate(5, 5));
    cr_expect_not(lease_rules_may_replicate(6, 5));
    cr_expect_not(lease_rules_may_replicate(0, 0));
}
