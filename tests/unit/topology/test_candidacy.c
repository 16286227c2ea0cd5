/* test_candidacy.c - when a member that nobody has told whom to follow follows the primary. */
#include <criterion/criterion.h>

#include "lib/topology/ancestry.h"
#include "lib/topology/elector.h"
#include "lib/topology/promise.h"

#define TOKEN 7
#define BEGIN_MS 1000000
#define WAIT_MS 3000 /* for a sentinel or an administrator to name the primary */
#define ROUND_MS 10

/* For how long the first member of three hears that the second one leads, until it follows. */
static int64_t
follows_after_ms(struct candidacy_now now)
{
    struct candidacy c = {.alive = 2, .primary = 1, .primary_token = TOKEN};
    election_by_vote(&c.election, 7, 2, false);
    for (now.ms = BEGIN_MS; now.ms < BEGIN_MS + 10 * WAIT_MS; now.ms += ROUND_MS)
        if (candidacy_turn(&c, &now) == CANDIDACY_REPLICATE)
            return now.ms - BEGIN_MS;
    return INT64_MAX;
}

static void
expect_one_wait(struct candidacy_now now)
{
    int64_t ms = follows_after_ms(now);
    cr_expect(ms >= WAIT_MS && ms < WAIT_MS * 3 / 2, "it follows after %ld ms", (long)ms);
}

Test(candidacy, a_member_that_missed_the_election_waits_once)
{
    expect_one_wait((struct candidacy_now){.promised = TOKEN - 1});
}

Test(candidacy, a_member_that_has_just_held_for_the_primary_waits_once)
{
    expect_one_wait((struct candidacy_now){.promised = TOKEN, .held_ms = BEGIN_MS});
}

Test(candidacy, a_member_that_follows_a_silent_primary_waits_once)
{
    expect_one_wait((struct candidacy_now){.promised = TOKEN - 1, .looks = true});
}

/* After a handover the new primary has no majority without it. */
Test(candidacy, a_replica_that_has_voted_for_the_primary_follows_it_at_once)
{
    struct candidacy_now now = {.promised = TOKEN, .held_ms = BEGIN_MS, .looks = true};
    cr_expect_leq(follows_after_ms(now), ROUND_MS);
}

Test(candidacy, a_candidate_waits_for_the_slow_vote_of_the_member_with_the_newest_data)
{
    struct candidacy c = {0};
    struct candidacy_now now = {.ms = BEGIN_MS, .promised = TOKEN};
    election_by_vote(&c.election, 7, 2, false);
    for (int i = 0; i < 3; i++)
        c.election.answer[i] = (struct election_answer){
            .holds = true, .memory = ELECTION_WHOLE, .data = i == 2 ? TOKEN - 1 : 1};
    cr_assert_eq(candidacy_turn(&c, &now), CANDIDACY_ASK);
    cr_assert_eq(candidacy_turn(&c, &now), CANDIDACY_STAND);
    candidacy_stand(&c, TOKEN, now.ms);
    c.open = 1u << 2;
    c.election.answer[2].holds = false;
    for (; now.ms < BEGIN_MS + 500; now.ms += ROUND_MS)
        cr_assert_eq(candidacy_turn(&c, &now), CANDIDACY_WAIT);
    c.open = 0;
    c.election.answer[2].holds = true;
    cr_assert_eq(candidacy_turn(&c, &now), CANDIDACY_COPY);
    cr_assert_eq(c.elected.winner, 2);
}

/* Otherwise the primary's writers wait for three seconds, until it tries the next replica. */
Test(candidacy, a_replica_that_has_yielded_an_order_accepts_a_handover)
{
    static const struct member_list list = {.version = {TOKEN, 1}, .text = "a:1 b:1 c:1"};
    static struct elector e = {.order = 1, .place = 2};
    const struct elector_facts f = {.now_ms = BEGIN_MS,
        .list = &list,
        .desired = list.text,
        .role = ELECTOR_REPLICA,
        .promised = TOKEN,
        .order = 1};
    elector_vote(&e, true, BEGIN_MS);
    cr_assert_eq(elector_step(&e, &f), ELECTOR_REST);
    elector_hear_handover(&e, MEMBERSHIP_PROBE + 2, BEGIN_MS);
    cr_assert_eq(elector_step(&e, &f), ELECTOR_ASK);
    cr_expect(e.vote.election.ordered, "it would not stand against the living primary");
}

Test(candidacy, a_server_that_has_joined_a_group_forgets_the_list_of_an_earlier_one)
{
    static const struct member_list list = {.version = {1, 1}, .id = 1, .text = "a:1 b:1 c:1"};
    static struct elector e = {.next = {.version = {TOKEN, 1}, .id = 2, .text = "b:1 c:1"}};
    const struct elector_facts f = {.now_ms = BEGIN_MS, .list = &list, .desired = list.text};
    cr_assert_eq(elector_step(&e, &f), ELECTOR_ASK);
    cr_expect_str_eq(e.asked, list.text);
}

/* The result of an election between a member with this step of the list, and a new disk. */
static enum election_result
beside_a_new_disk(uint64_t step, bool joins)
{
    const struct member_list list = {{TOKEN, step}, .id = 1, .named = true, .text = "a:1 b:1"};
    const struct elector_facts f = {.now_ms = BEGIN_MS,
        .run_id = "a",
        .list = &list,
        .desired = list.text,
        .promised = TOKEN,
        .data = TOKEN,
        .joins = joins};
    const uint64_t sum = elector_checksum(0, list.text);
    const struct votes_answer answers[] = {
        {.server = "a",
            .group = sum,
            .desired = sum,
            .promised = TOKEN,
            .data = TOKEN,
            .list = list},
        {.server = "b", .group = sum, .desired = sum, .memory = ELECTION_EMPTY},
    };
    struct elector e = {0};
    cr_assert_eq(elector_step(&e, &f), ELECTOR_ASK);
    for (unsigned i = 0; i < 2; i++)
        elector_hear(&e, &f, i, &answers[i]);
    elector_step(&e, &f);
    return e.vote.result;
}

/* The lost disk may have confirmed writes together with a server that this list does not have. */
Test(candidacy, half_the_disks_elect_nobody_while_the_members_change)
{
    cr_expect_eq(beside_a_new_disk(1, false), ELECTION_WON);
    cr_expect_eq(beside_a_new_disk(1, true), ELECTION_NEEDS_LIST);
    cr_expect_eq(beside_a_new_disk(1 + MEMBERSHIP_GROWS, false), ELECTION_NEEDS_LIST);
}

/* Otherwise it would vouch for the data that its primary's takeover has given up. */
Test(candidacy, a_member_in_its_first_copy_states_the_ancestry_of_its_primary)
{
    static const struct votes_sh v = {.promised = TOKEN, .next_ancestry = 5};
    struct votes_answer a = {.list.version = {TOKEN, 1}};
    promise_describe(&v, &(struct promise_facts){.follows = true, .syncs = true}, &a);
    cr_expect_eq(a.ancestry, 5);
}
