/* groups_auto.c - tests write-quorum auto, in a cluster and under sentinels (see groups_losses.h).
 * Part of test_groups.
 */
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/failover.h"
#include "sentinel/groups/groups.h"
#include "tests/play/groups_losses.h"

#define DISTANT 8 /* writes, of 10 ms each */
#define GONE_MS 660000

/* Defines a play for a cluster, and the same for sentinels. */
#define BOTH(name)                                                                                 \
    static void name(void);                                                                        \
    Test(auto_cluster, name)                                                                       \
    {                                                                                              \
        is_cluster = true;                                                                         \
        name();                                                                                    \
    }                                                                                              \
    Test(auto_sentinels, name)                                                                     \
    {                                                                                              \
        name();                                                                                    \
    }                                                                                              \
    static void name(void)

static bool is_cluster;

static bool
next_seed(int nodes, enum persistence persistence)
{
    return losses_next_seed(nodes, is_cluster, (struct durability){persistence, 1});
}

/* The operator has accepted the loss of what only the others have. */
static void
force(int sentinel)
{
    struct group *g = sentinels[sentinel].groups;
    writes.owed = 0;
    play_actor = sentinel;
    EXPECT(!failover_request(g, candidates_newest(g), true), "FORCE is refused");
    expect_writes();
}

/* ---- the list ---- */

BOTH(a_primary_that_is_cut_off_loses_no_write)
{
    while (next_seed(2, PERSISTENCE_SNAPSHOTS)) {
        play_isolate(0, true), play_isolate(SERVER(0), true);
        play_cut(0, SERVER(0), false);
        play_run_ms(2000);
        stop(0);
        expect_writes();
    }
}

BOTH(a_silent_replica_pauses_writes_for_less_than_a_second)
{
    while (next_seed(2, PERSISTENCE_LOG)) {
        servers[1].stalled = true;
        if (seed % 2)
            sentinel_end(1);
        play_run_ms(WAIT_MS);
        expect_writes();
        EXPECT(writes.pause < 1000 * MS, "the pause is too long");
    }
}

BOTH(a_replica_that_closes_its_connections_leaves_the_list_at_once)
{
    while (next_seed(2, PERSISTENCE_LOG)) {
        server_end(1);
        play_reset_connections(1);
        servers[1].linked = false;
        play_run_ms(WAIT_MS);
        expect_writes();
        EXPECT(writes.pause < 400 * MS, "the pause is too long");
    }
}

BOTH(a_replica_stays_listed_through_a_large_value)
{
    while (next_seed(2, PERSISTENCE_LOG)) {
        servers[1].stalled = servers[1].is_busy = true;
        RUN_UNTIL(state_of(1, 0) != IN_SYNC_SYNCED, 4000);
        EXPECT(state_of(1, 0) == IN_SYNC_SYNCED, "a healthy replica was dropped");
    }
}

static void
expect_limited_wait_for_transfer(int count, int64_t limit_ms)
{
    while (next_seed(count, PERSISTENCE_LOG)) {
        servers[1].stalled = servers[1].is_busy = true;
        play_run_ms(WAIT_MS);
        expect_writes();
        EXPECT(writes.pause < (limit_ms + 1000) * MS, "the pause is too long");
    }
}

BOTH(an_endless_transfer_to_the_last_replica_pauses_writes_for_a_limited_time)
{
    expect_limited_wait_for_transfer(2, IN_SYNC_BUSY_MS);
}

BOTH(a_transfer_gets_no_more_time_beside_a_prompt_replica)
{
    expect_limited_wait_for_transfer(3, IN_SYNC_DROP_MS);
}

BOTH(a_distant_replica_is_listed_only_without_the_near_one)
{
    while (next_seed(3, PERSISTENCE_LOG)) {
        servers[2].lag = DISTANT;
        servers[2].priority = 10;
        play_run_ms(WAIT_MS);
        EXPECT(state_of(2, 0) == IN_SYNC_UNLISTED, "clients wait for the distant replica");
        EXPECT(state_of(1, 0) == IN_SYNC_SYNCED, "the near replica is not in sync");
        server_end((int)(seed % 2));
        play_run_ms(WAIT_MS);
        expect_writes();
        EXPECT(state_of(2, 2) == IN_SYNC_SYNCED, "new writes have one copy");
    }
}

static void
fail_over_to_distant_replica(void)
{
    struct group *g = sentinels[2].groups;
    struct member *wanted = g->replicas;
    servers[2].lag = DISTANT;
    servers[2].priority = 10;
    play_run_ms(WAIT_MS);
    while (wanted->at.port != server_port(2))
        wanted = wanted->next;
    play_actor = 2;
    EXPECT(!failover_request(g, is_cluster ? wanted : NULL, false), "the failover is refused");
}

BOTH(a_planned_failover_loses_no_write_if_a_client_ends_its_pause)
{
    while (next_seed(3, PERSISTENCE_LOG)) {
        fail_over_to_distant_replica();
        for (int ms = 0; ms < 5000; ms++) {
            servers[0].paused = 0;
            play_run_ms(1);
        }
        expect_writes();
    }
}

BOTH(a_planned_failover_promotes_a_distant_replica)
{
    while (next_seed(3, PERSISTENCE_LOG)) {
        fail_over_to_distant_replica();
        servers[2].lag = 0; /* here a replica lags by writes, even if no more of them come */
        servers[2].delay_ms = 10 * DISTANT;
        play_run_ms(WAIT_MS);
        expect_writes();
        EXPECT(world_primary() == 2, "another server leads");
    }
}

/* ---- who waits ---- */

BOTH(a_dropped_replica_leads_only_by_force)
{
    while (next_seed(2, PERSISTENCE_SNAPSHOTS)) {
        drop_replica(1);
        stop(0);
        play_heal();
        expect_wait(1, "FORCE");
        if (seed % 2)
            force(1);
        start(0, seed & 2 ? KEPT_FILES : KEPT_REGION);
        expect_recovery();
    }
}

BOTH(a_restarted_primary_waits_for_its_synced_replica)
{
    while (next_seed(2, PERSISTENCE_LOG)) {
        stop(0), stop(1);
        start(0, KEPT_FILES);
        expect_wait(0, "FORCE");
        if (seed % 2)
            force(0);
        start(1, KEPT_REGION);
        expect_recovery();
    }
}

BOTH(without_data_files_a_dropped_replica_takes_over)
{
    while (next_seed(2, PERSISTENCE_NONE)) {
        drop_replica(1);
        stop(0);
        play_heal();
        writes.owed = 0;
        expect_writes();
    }
}

BOTH(the_only_copy_goes_on_with_its_log)
{
    while (next_seed(2, PERSISTENCE_LOG)) {
        stop(1);
        play_run_ms(WAIT_MS);
        stop(0);
        start(0, KEPT_FILES);
        expect_writes();
    }
}

/* The dropped replica may have confirmed writes that the primary's log lacks. */
BOTH(with_a_number_the_only_listed_node_waits_although_it_has_a_log)
{
    while (losses_next_seed(2, is_cluster, (struct durability){PERSISTENCE_LOG, 2})) {
        stop(1);
        play_run_ms(WAIT_MS);
        stop(0);
        start(0, KEPT_FILES);
        expect_wait(0, "Waiting for the replica");
        start(1, KEPT_REGION);
        expect_recovery();
    }
}

BOTH(with_a_number_a_rebooted_replica_waits_although_it_has_a_log)
{
    while (losses_next_seed(2, is_cluster, (struct durability){PERSISTENCE_LOG, 2})) {
        stop(0), stop(1);
        start(1, KEPT_FILES);
        expect_wait(1, "Waiting for the primary");
        start(0, KEPT_REGION);
        expect_recovery();
    }
}

BOTH(a_snapshot_waits_for_a_dropped_replica_until_that_is_given_up)
{
    while (next_seed(2, PERSISTENCE_SNAPSHOTS) && seed <= 2) {
        server_save(0);
        stop(1);
        play_run_ms(seed % 2 ? WAIT_MS : GONE_MS);
        stop(0);
        start(0, KEPT_FILES);
        if (seed % 2) {
            expect_wait(0, "Waiting for the replica");
            start(1, KEPT_REGION);
        }
        expect_writes();
    }
}

/* ---- a cluster that shuts down ---- */

static void
stop_clients_and_then_replica(void)
{
    writes.is_idle = true;
    play_run_ms(IN_SYNC_IDLE_MS);
    shut_down(1);
    play_run_ms(play_between(0, 10000));
}

Test(auto_cluster, a_replica_that_shut_down_before_its_idle_primary_takes_over)
{
    is_cluster = true;
    while (next_seed(2, PERSISTENCE_LOG)) {
        stop_clients_and_then_replica();
        stop(0);
        start(1, KEPT_ALL_FILES);
        writes.is_idle = false;
        expect_writes();
    }
}

Test(auto_cluster, it_does_not_if_the_primary_has_taken_writes_since)
{
    is_cluster = true;
    while (next_seed(2, PERSISTENCE_LOG)) {
        stop_clients_and_then_replica();
        writes.is_idle = false;
        expect_writes();
        stop(0);
        start(1, KEPT_ALL_FILES);
        expect_wait(1, "FORCE");
        start(0, KEPT_REGION);
        expect_recovery();
    }
}

/* ---- under sentinels, a server may return with a new disk or a new address ---- */

Test(auto_sentinels, an_emptied_primary_waits_for_its_silent_replica)
{
    while (next_seed(2, PERSISTENCE_SNAPSHOTS)) {
        stop(0), stop(1);
        play_run_ms(play_between(0, 6000));
        start(0, KEPT_NOTHING);
        play_run_ms(3000);
        EXPECT(!server_answers(0), "the emptied primary takes writes");
        expect_wait(2, "FORCE");
        start(1, KEPT_REGION);
        expect_recovery();
    }
}

Test(auto_sentinels, an_emptied_primary_stops_within_a_moment)
{
    while (next_seed(2, PERSISTENCE_SNAPSHOTS)) {
        server_end(0);
        play_run_ms(play_between(0, 2000));
        server_start(0, KEPT_NOTHING);
        RUN_UNTIL(!server_answers(0), 400); /* turns of 100 ms to connect, ask and order */
        EXPECT(!server_answers(0), "the emptied primary takes writes");
        expect_recovery();
    }
}

/* Server 0 has the configuration of a primary, also after a failover. */
static void
expect_fence_after_loss_of_disk(void)
{
    server_start(0, KEPT_NOTHING);
    RUN_UNTIL(!server_answers(0), 2500); /* sentinels try a server that is down once a second */
    EXPECT(!server_answers(0), "the emptied server takes writes");
    world_split_brain = 0;
    for (int ms = 0; ms < WAIT_MS; ms++) {
        play_run_ms(1);
        EXPECT(!server_answers(0), "the emptied server takes writes again");
    }
}

static void
move_primary_to_server_1(void)
{
    play_actor = 1;
    EXPECT(!failover_request(sentinels[1].groups, NULL, false), "the failover is refused");
    RUN_UNTIL(world_primary() == 1, WAIT_MS);
    expect_recovery();
    play_run_ms(WAIT_MS);
}

Test(auto_sentinels, an_emptied_server_stops_while_etcd_has_no_majority)
{
    while (next_seed(2, PERSISTENCE_SNAPSHOTS)) {
        if (seed % 2)
            move_primary_to_server_1();
        stop(0);
        play_isolate(2, true);
        play_run_ms(play_between(0, 10000));
        expect_fence_after_loss_of_disk();
        play_heal();
        sentinel_start(0, false);
        expect_recovery();
    }
}

Test(auto_sentinels, an_emptied_former_primary_stops_while_the_primary_is_down)
{
    while (next_seed(2, PERSISTENCE_SNAPSHOTS)) {
        move_primary_to_server_1();
        server_end(0), server_end(1);
        play_run_ms(play_between(0, 10000));
        expect_fence_after_loss_of_disk();
        server_start(1, seed % 2 ? KEPT_REGION : KEPT_NOTHING);
        expect_recovery();
    }
}

Test(auto_sentinels, servers_that_have_all_lost_their_disks_begin_again)
{
    while (next_seed(2, PERSISTENCE_SNAPSHOTS)) {
        server_end(0), server_end(1);
        server_start(0, KEPT_NOTHING), server_start(1, KEPT_NOTHING);
        expect_recovery();
    }
}

Test(auto_sentinels, servers_return_from_a_power_cut_with_new_addresses)
{
    while (next_seed(2, PERSISTENCE_LOG)) {
        server_end(0), server_end(1);
        server_move(0), server_move(1);
        server_start(0, KEPT_FILES), server_start(1, KEPT_FILES);
        expect_recovery();
    }
}

/* ---- an upgrade from 0.10.0 under sentinels ---- */

#define OLD 2 /* the last server to upgrade */

/* By the newest record that a sentinel has. */
static bool
has_list(void)
{
    const struct record *newest = &sentinels[0].groups->record;
    for (int i = 1; i < FIRST_SENTINELS; i++)
        if (sentinels[i].groups->record.revision > newest->revision)
            newest = &sentinels[i].groups->record;
    return newest->in_sync.count > 0;
}

/* How often does the list begin or end in this time? Each new list has only the primary at first,
 * whose death would then stop the group. */
static unsigned
count_changes(int64_t ms)
{
    unsigned changes = 0;
    for (bool had_list = has_list(); ms > 0; ms--) {
        play_run_ms(1);
        changes += has_list() != had_list;
        had_list = has_list();
    }
    return changes;
}

/* Sentinels that have started at different times ask for INFO at different times. */
static bool
next_seed_with_old_server(void)
{
    if (!next_seed(3, PERSISTENCE_LOG))
        return false;
    for (int i = 0; i < FIRST_SENTINELS; i++) {
        sentinel_end(i);
        sentinel_start(i, false);
        play_run_ms(play_between(1000, 5000));
    }
    servers[OLD].is_previous = true;
    servers[OLD].list = (struct server_list){0};
    RUN_UNTIL(!has_list(), WAIT_MS);
    play_run_ms(WAIT_MS);
    EXPECT(!has_list(), "the list stays beside an old server");
    return true;
}

static void
request_failover(int sentinel, int to)
{
    struct group *g = sentinels[sentinel].groups;
    struct member *wanted = g->replicas;
    while (wanted->at.port != server_port(to))
        wanted = wanted->next;
    play_actor = sentinel;
    EXPECT(!failover_request(g, wanted, false), "the failover is refused");
}

/* The sentinel that runs a failover calls the former primary its primary until all replicas follow
 * the new one. */
Test(auto_upgrade, no_list_begins_while_the_old_server_hands_over)
{
    while (next_seed_with_old_server()) {
        request_failover(0, OLD);
        EXPECT(count_changes(WAIT_MS) == 0, "a list has begun under the old primary");
        request_failover((int)(seed % FIRST_SENTINELS), 0);
        EXPECT(count_changes(WAIT_MS) == 0, "a list has begun beside the former primary");
    }
}

Test(auto_upgrade, the_successor_of_the_old_server_dies_at_once)
{
    while (next_seed_with_old_server()) {
        request_failover(0, OLD);
        play_run_ms(WAIT_MS);
        request_failover((int)(seed % FIRST_SENTINELS), 0);
        RUN_UNTIL(world_primary() == 0, WAIT_MS);
        RUN_UNTIL(has_list(), play_between(0, 2000));
        server_end(0);
        EXPECT(world_wait_primary(WAIT_MS) >= 0, "there is no failover");
    }
}

Test(auto_upgrade, a_restarted_sentinel_waits_for_the_version_of_a_slow_server)
{
    while (next_seed_with_old_server()) {
        sentinel_end(0);
        servers[OLD].stopped = true;
        sentinel_start(0, seed % 2);
        EXPECT(count_changes(DOWN_AFTER_MS - 500) == 0, "a list has begun");
        servers[OLD].stopped = false;
        EXPECT(count_changes(WAIT_MS) == 0, "a list has begun");
    }
}

/* Only the other sentinels know that the dead server is old. */
Test(auto_upgrade, the_list_of_a_restarted_sentinel_stays_until_the_old_server_returns)
{
    while (next_seed_with_old_server()) {
        stop(OLD);
        sentinel_start(OLD, false);
        EXPECT(count_changes(WAIT_MS) == 1, "the list comes and goes");
        server_start(OLD, KEPT_REGION);
        EXPECT(count_changes(WAIT_MS) == 1, "the list does not end once");
    }
}

Test(auto_upgrade, the_list_begins_once_with_the_last_upgrade_and_ends_once_with_a_downgrade)
{
    while (next_seed_with_old_server()) {
        if (seed % 2) {
            server_end(OLD);
            server_start(OLD, KEPT_REGION);
        }
        servers[OLD].is_previous = false;
        EXPECT(count_changes(WAIT_MS) == 1 && all_are_synced(), "the list does not begin once");
        servers[OLD].is_previous = true;
        EXPECT(count_changes(WAIT_MS) == 1, "the list does not end once");
    }
}

/* Each sentinel that has seen the new version may begin one list, if it has missed the others. */
Test(auto_upgrade, the_list_ends_soon_after_a_rollback)
{
    while (next_seed_with_old_server()) {
        servers[OLD].is_previous = false;
        RUN_UNTIL(has_list(), WAIT_MS);
        servers[OLD].is_previous = true;
        EXPECT(count_changes(3000) < 2 * FIRST_SENTINELS, "the list comes and goes");
        EXPECT(!has_list() && count_changes(WAIT_MS) == 0, "the list has not ended");
    }
}

Test(auto_upgrade, an_old_server_that_is_gone_for_good_neither_prevents_nor_ends_the_list)
{
    while (next_seed_with_old_server() && seed <= 2) {
        server_end(OLD);
        EXPECT(count_changes(GONE_MS) == 1, "the list does not begin once");
        request_failover(0, 1);
        EXPECT(count_changes(WAIT_MS) == 0, "a failover has ended the list");
    }
}

/* ---- random faults ---- */

/* With a log, auto accepts that the only copy loses its last writes. */
BOTH(drawn_faults_with_one_replica)
{
    while (next_seed(2, PERSISTENCE_SNAPSHOTS))
        draw_faults();
}

BOTH(drawn_faults_with_two_replicas)
{
    while (next_seed(3, PERSISTENCE_SNAPSHOTS))
        draw_faults();
}
