/* test_in_sync.c - the list of write-quorum in-sync: its text, and how replicas enter and leave. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "lib/topology/in_sync.h"

#define A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define C "cccccccccccccccccccccccccccccccccccccccc"

static struct in_sync_list list;
static struct in_sync_replica replica = {.id = B, .promotable = true};
static struct in_sync_primary primary = {.id = A, .replicas = &replica, .count = 1};

static enum in_sync_state
report(uint64_t acked, uint64_t end, int64_t elapsed_ms)
{
    replica.acked = acked;
    in_sync_observe(&replica, end, elapsed_ms);
    list = in_sync_next(&list, &primary);
    cr_assert_eq(in_sync_state_of(&list, A), IN_SYNC_SYNCED);
    return in_sync_state_of(&list, B);
}

Test(in_sync, a_list_is_read_as_it_was_written)
{
    char text[IN_SYNC_TEXT];
    cr_assert(in_sync_read(&list, A " " B " " C, C " " A));
    cr_expect_str_eq(in_sync_write(&list, IN_SYNC_AWAITED, text), A " " B " " C);
    cr_expect_str_eq(in_sync_write(&list, IN_SYNC_SYNCED, text), A " " C);
    cr_expect_eq(in_sync_state_of(&list, ""), IN_SYNC_UNLISTED);
    cr_expect(in_sync_read(&list, "", "") && list.count == 0);
}

Test(in_sync, bad_texts_are_refused)
{
    static const char *const bad[][2] = {{A, B}, {A, ""}, {"", A}, {A " " A, A}, {A B, A},
        {A "," B, A}, {"abc", "abc"}, {" " A, A}, {A, A "x"}};
    char many[2 * IN_SYNC_TEXT] = A, *end = many + IN_SYNC_ID;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        cr_expect(!in_sync_read(&list, bad[i][0], bad[i][1]) && list.count == 0, "%zu", i);
    for (unsigned count = 2; count <= IN_SYNC_NODES + 1; count++) {
        end += sprintf(end, " %040u", count);
        cr_expect_eq(in_sync_read(&list, many, A), count <= IN_SYNC_NODES);
    }
}

Test(in_sync, tokens_order_lists_before_revisions)
{
    const struct in_sync_version first = {1, 8}, second = {1, 9}, third = {2, 1};
    cr_expect(in_sync_is_newer(second, first) && in_sync_is_newer(third, second));
    cr_expect(!in_sync_is_newer(first, first) && !in_sync_is_newer(second, third));
}

static uint64_t
acked_by(const void *offsets, const char *id)
{
    return ((const uint64_t *)offsets)[id[0] - 'a'];
}

Test(in_sync, replies_wait_for_the_slowest_other_node)
{
    const uint64_t offsets[] = {0, 70, 50};
    cr_assert(in_sync_read(&list, A " " B " " C, A));
    cr_expect_eq(in_sync_confirmed(&list, A, acked_by, offsets), 50);
    list = in_sync_begin(A);
    cr_expect_eq(in_sync_confirmed(&list, A, acked_by, offsets), UINT64_MAX);
    cr_expect_eq(in_sync_confirmed(&list, B, acked_by, offsets), 0, "a deposed primary replies");
}

Test(in_sync, a_replica_is_awaited_before_it_is_synced)
{
    cr_expect_eq(report(90, 100, 200), IN_SYNC_UNLISTED);
    cr_expect_eq(report(100, 200, 200), IN_SYNC_AWAITED);
    primary.barrier = 50; /* of the previous list */
    cr_expect_eq(report(200, 300, 200), IN_SYNC_AWAITED);
    primary.has_list = true;
    primary.barrier = 0;
    cr_expect_eq(report(300, 400, 200), IN_SYNC_AWAITED);
    primary.barrier = 450;
    cr_expect_eq(report(449, 500, 200), IN_SYNC_AWAITED);
    cr_expect_eq(report(450, 500, 200), IN_SYNC_SYNCED);
    replica.leaves = true;
    cr_expect_eq(report(500, 500, 200), IN_SYNC_UNLISTED);
}

Test(in_sync, two_seconds_of_lag_drop_a_replica_that_answers)
{
    cr_assert(in_sync_read(&list, A " " B, A " " B));
    report(90, 100, 200);
    cr_expect_eq(report(90, 100, 60000), IN_SYNC_SYNCED, "the primary's machine has paused");
    report(100, 200, 200);
    for (int ms = 200; ms < IN_SYNC_DROP_MS; ms += 200)
        cr_expect_eq(report(100, 200, 200), IN_SYNC_SYNCED);
    cr_expect_eq(report(100, 200, 200), IN_SYNC_UNLISTED);
    cr_expect_eq(report(200, 900, 200), IN_SYNC_UNLISTED, "it has only reached an old goal");
    replica.promotable = false;
    cr_expect_eq(report(900, 950, 200), IN_SYNC_UNLISTED);
}

Test(in_sync, a_busy_replica_may_lag_for_longer_but_not_for_ever)
{
    cr_assert(in_sync_read(&list, A " " B, A " " B));
    report(90, 1000, 200);
    for (int ms = 200; ms < IN_SYNC_BUSY_MS; ms += 200) {
        replica.is_busy = ms < IN_SYNC_DROP_MS; /* later it runs the writes behind that command */
        cr_expect_eq(report(100, 1000, 200), IN_SYNC_SYNCED);
    }
    replica.is_busy = true;
    cr_expect_eq(report(100, 1000, 200), IN_SYNC_UNLISTED);
    cr_expect_eq(report(1000, 2000, 200), IN_SYNC_UNLISTED, "it is admitted although it is behind");
    cr_expect(!replica.was_busy, "it may lag for longer after it has caught up");
}

Test(in_sync, a_closed_link_drops_a_replica_after_a_while_or_if_it_is_gone)
{
    cr_assert(in_sync_read(&list, A " " B, A " " B));
    report(90, 100, 200);
    cr_expect_eq(report(0, 100, 500), IN_SYNC_SYNCED, "the link may just have closed");
    cr_expect_eq(report(0, 100, IN_SYNC_SILENT_MS - 200), IN_SYNC_SYNCED);
    cr_expect_eq(report(0, 100, 200), IN_SYNC_UNLISTED);
    cr_assert(in_sync_read(&list, A " " B, A " " B));
    replica.is_lost = true;
    cr_expect_eq(report(100, 100, 100), IN_SYNC_SYNCED, "the primary still reaches it");
    cr_expect_eq(report(0, 100, 100), IN_SYNC_UNLISTED);
}

Test(in_sync, a_replica_between_the_limits_for_a_spare_stays_where_it_is)
{
    struct in_sync_replica both[] = {
        {.id = B, .promotable = true, .acked = 1, .keeps_up = true, .delay_ms = 0},
        {.id = C, .promotable = true, .acked = 1, .keeps_up = true, .delay_ms = 8}};
    const struct in_sync_primary p = {.id = A, .replicas = both, .count = 2};
    cr_assert(in_sync_read(&list, A " " B, A " " B));
    cr_expect_eq(in_sync_next(&list, &p).count, 2);
    cr_assert(in_sync_read(&list, A " " B " " C, A " " B " " C));
    cr_expect_eq(in_sync_next(&list, &p).count, 3);
    both[1].delay_ms = 11;
    cr_expect_eq(in_sync_next(&list, &p).count, 2);
    both[0].leaves = true;
    list = in_sync_next(&list, &p);
    cr_expect_eq(in_sync_state_of(&list, C), IN_SYNC_SYNCED, "it is the last replica");
}

Test(in_sync, a_failover_carries_only_synced_nodes)
{
    struct in_sync_list next = in_sync_begin(B), expected;
    cr_assert(in_sync_read(&list, A " " B " " C, A " " B));
    for (unsigned i = 0; i < list.count; i++)
        in_sync_carry(&next, &list, list.nodes[i].id);
    cr_expect(in_sync_read(&expected, A " " B, A " " B) && in_sync_is_same(&next, &expected));
    next = in_sync_begin("");
    in_sync_carry(&next, &list, A);
    cr_expect_eq(next.count, 0, "a primary without an ID has a list");
}

Test(in_sync, an_idle_primary_keeps_its_last_replica_after_a_shutdown)
{
    for (unsigned cause = 0; cause < 3; cause++) {
        cr_assert(in_sync_read(&list, A " " B, A " " B));
        replica = (struct in_sync_replica){.id = B, .leaves = true, .shuts_down = true};
        primary.is_idle = true;
        cr_expect_eq(report(100, 100, 50), IN_SYNC_SYNCED);
        for (int64_t ms = 0; ms < IN_SYNC_STOPPED_MS; ms += 500)
            cr_assert_eq(report(0, 100, 500), IN_SYNC_SYNCED);
        primary.is_idle = cause != 0;
        replica.shuts_down = cause != 1;
        cr_expect_eq(report(0, 100, cause == 2 ? 500 : 0), IN_SYNC_UNLISTED, "%u", cause);
        primary.is_idle = replica.shuts_down = true;
        cr_expect_eq(report(100, 100, 50), IN_SYNC_UNLISTED, "it has returned to the list");
    }
}
