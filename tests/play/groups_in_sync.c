/* groups_in_sync.c - tests that a shard with write-quorum in-sync loses no acknowledged write of
 * which a copy is left (see groups.h). Server 0 is the first primary. Part of test_groups.
 */
#include <criterion/criterion.h>

#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/failover.h"
#include "tests/play/etcd.h"
#include "tests/play/groups_losses.h"

#define LAG 30 /* writes, of 10 ms each */

static bool
next_seed(int nodes, enum persistence persistence)
{
    return losses_next_seed(nodes, true, (struct durability){persistence, IN_SYNC});
}

/* ---- the in-sync list ---- */

Test(in_sync, a_dead_replica_pauses_writes_for_less_than_a_second)
{
    while (next_seed(2, PERSISTENCE_SNAPSHOTS)) {
        stop(1);
        play_run_ms(WAIT_MS);
        expect_writes();
        EXPECT(writes.pause < 1000 * MS, "the pause is too long");
        servers[1].networks += seed & 1;
        start(1, seed & 2 ? KEPT_FILES : KEPT_REGION);
        expect_recovery();
        stop(0);
        expect_writes();
    }
}

Test(in_sync, a_primary_without_etcd_drops_nobody)
{
    while (next_seed(2, PERSISTENCE_LOG)) {
        servers[1].stalled = true;
        play_cut(0, 1, true), play_cut(0, 2, true);
        play_run_ms(3500);
        lose_primary_for_a_while(0);
    }
}

Test(in_sync, writes_go_on_while_etcd_is_down)
{
    while (next_seed(2, PERSISTENCE_LOG)) {
        play_cut(0, 1, true), play_cut(0, 2, true), play_cut(1, 2, true);
        play_run_ms(WAIT_MS);
        expect_writes();
        EXPECT(writes.pause < 100 * MS, "writes have paused");
    }
}

Test(in_sync, a_returning_replica_must_be_awaited_and_catch_up)
{
    while (next_seed(2, PERSISTENCE_LOG)) {
        drop_replica(1);
        servers[0].refuses_lists = seed & 1;
        servers[1].lag = LAG;
        play_heal();
        RUN_UNTIL(state_of(1, 0) == IN_SYNC_AWAITED, BACK_MS);
        servers[1].stalled = !servers[0].refuses_lists;
        play_run_ms(servers[1].stalled ? 450 : 1200); /* before its silence drops it */
        lose_primary_for_a_while(0);
    }
}

Test(in_sync, either_of_two_replicas_has_all_writes)
{
    while (next_seed(3, PERSISTENCE_LOG)) {
        const int slow = 1 + (int)(seed % 2);
        servers[slow].lag = LAG;
        play_run_ms(WAIT_MS);
        EXPECT(all_are_synced(), "a slow replica was dropped");
        server_end(0), server_end(3 - slow);
        expect_writes();
    }
}

static void
restart_in_turn(int nodes)
{
    while (next_seed(nodes, PERSISTENCE_LOG)) {
        for (int n = 0; n < shard_nodes; n++) {
            const int i = (int)((seed + (unsigned)n) % (unsigned)nodes);
            shut_down(i);
            play_run_ms(play_between(0, 4000));
            servers[i].networks += seed & 1;
            start(i, KEPT_ALL_FILES);
            expect_recovery();
        }
        EXPECT(writes.pause < 1000 * MS, "writes have paused");
    }
}

Test(in_sync, a_rolling_restart_with_one_replica_pauses_no_writer_for_a_second)
{
    restart_in_turn(2);
}

Test(in_sync, a_rolling_restart_with_two_replicas_pauses_no_writer_for_a_second)
{
    restart_in_turn(3);
}

Test(in_sync, the_option_ends_only_when_etcd_has_recorded_that)
{
    while (next_seed(2, PERSISTENCE_LOG)) {
        play_cut(0, 1, true), play_cut(0, 2, true);
        servers_durability.write_quorum = 1;
        play_run_ms(1000);
        EXPECT(servers[0].list.nodes.count == 2, "the primary has stopped waiting");
        play_heal();
        play_run_ms(WAIT_MS);
        EXPECT(!servers[0].list.nodes.count && !servers[1].list.nodes.count, "a list is left");
        servers_durability.write_quorum = IN_SYNC;
        expect_recovery();
    }
}

Test(in_sync, a_restored_etcd_gets_a_new_list)
{
    etcd_is_external = true;
    while (next_seed(2, PERSISTENCE_LOG)) {
        struct etcd *backup = etcd_create(), *live = etcd_store(&sentinels[0])->etcd;
        etcd_copy(backup, live, 0);
        play_run_ms(BACK_MS);
        drop_replica(1);
        play_heal();
        expect_recovery();
        etcd_copy(live, backup, 0);
        etcd_destroy(backup);
        play_run_ms(WAIT_MS);
        expect_recovery();
        writes.pause = 0;
        stop(1 - world_primary());
        expect_writes();
        EXPECT(writes.pause < 3000 * MS, "the primary takes no new list");
    }
}

/* ---- elections ---- */

Test(in_sync, a_dropped_replica_leads_only_by_force)
{
    while (next_seed(2, PERSISTENCE_LOG)) {
        struct group *g = sentinels[1].groups;
        drop_replica(1);
        stop(0);
        play_heal();
        expect_wait(1, "CLUSTER FAILOVER FORCE");
        if (seed % 2) {
            writes.owed = 0;
            EXPECT(!failover_request(g, candidates_newest(g), true), "FORCE is refused");
            expect_writes();
        }
        start(0, seed & 2 ? KEPT_FILES : KEPT_REGION);
        expect_recovery();
    }
}

Test(in_sync, the_operator_learns_that_priority_0_bars_the_only_node_in_sync)
{
    while (next_seed(2, PERSISTENCE_LOG)) {
        stop(0);
        servers[1].zero_priority = true;
        if (seed % 2)
            start(0, KEPT_FILES);
        expect_wait(1, "CONFIG SET replica-priority");
        servers[1].zero_priority = false;
        expect_writes();
    }
}

Test(in_sync, force_promotes_a_replica_in_sync_that_has_moved_twice)
{
    while (next_seed(2, PERSISTENCE_LOG)) {
        stop(0), stop(1);
        for (int n = 0; n < 2; n++) {
            servers[1].networks++;
            start(1, KEPT_REGION);
            servers[1].zero_priority = n == 0;
            expect_wait(1, n == 0 ? "replica-priority" : "its address has changed");
            if (n == 0)
                stop(1);
        }
        struct group *g = sentinels[1].groups;
        struct member *own = g->replicas;
        while (!candidates_answers(own))
            own = own->next;
        EXPECT(!failover_request(g, own, true), "FORCE is refused");
        expect_writes();
    }
}

Test(in_sync, after_a_power_cut_each_node_waits_for_the_other)
{
    while (next_seed(2, PERSISTENCE_LOG)) {
        const int first = (int)(seed % 2);
        stop(0), stop(1);
        start(first, KEPT_FILES);
        expect_wait(first, first == 0 ? "Waiting for the replica" : "Waiting for the primary");
        servers[1 - first].networks += (seed & 2) != 0;
        start(1 - first, seed & 4 ? KEPT_FILES : KEPT_REGION);
        expect_recovery();
    }
}

Test(in_sync, a_cache_returns_when_all_its_nodes_do)
{
    while (next_seed(2, PERSISTENCE_NONE)) {
        stop(0), stop(1);
        start(0, KEPT_FILES), start(1, KEPT_FILES);
        expect_recovery();
    }
}

Test(in_sync, a_failover_does_not_list_a_dropped_replica)
{
    while (next_seed(3, PERSISTENCE_LOG)) {
        play_cut(SERVER(2), SERVER(1), true);
        drop_replica(2);
        server_end(0);
        RUN_UNTIL(server_answers(1), BACK_MS);
        server_end(1);
        expect_wait(2, "CLUSTER FAILOVER FORCE");
    }
}

Test(in_sync, a_new_primary_waits_although_its_own_agent_has_sent_no_list)
{
    while (next_seed(3, PERSISTENCE_LOG)) {
        sentinel_end(1);
        servers[1].list = (struct server_list){0};
        servers[1].priority = 10;
        play_cut(SERVER(2), SERVER(1), true);
        play_run_ms(100);
        server_end(0);
        RUN_UNTIL(world_primary() >= 0, BACK_MS);
        play_run_ms(200);
        server_end(1);
        expect_writes();
    }
}

Test(in_sync, the_list_stays_if_the_winner_dies_before_etcd_records_it)
{
    while (next_seed(3, PERSISTENCE_LOG)) {
        drop_replica(2);
        server_end(0);
        RUN_UNTIL(servers[1].role == PRIMARY, BACK_MS);
        play_cut(0, 1, true), play_cut(0, 2, true), play_cut(1, 2, true);
        play_run_ms(10);
        server_end(1);
        play_run_ms(5000);
        play_heal();
        expect_wait(2, "CLUSTER FAILOVER FORCE");
    }
}

/* The snapshot has writes of the first term that are acknowledged only in the third term. */
Test(in_sync, an_abandoned_promotion_does_not_outrank_newer_data)
{
    while (next_seed(2, PERSISTENCE_SNAPSHOTS)) {
        play_cut(SERVER(1), SERVER(0), true);
        play_run_ms(500);
        server_save(0);
        stop(0);
        RUN_UNTIL(servers[1].role == PRIMARY, BACK_MS);
        const bool is_recorded = sentinels[1].groups->failover.state > FAILOVER_PROMOTING;
        stop(1);
        if (is_recorded)
            continue;
        play_heal();
        start(0, KEPT_ALL_FILES);
        expect_writes();
        stop(0);
        start(0, KEPT_FILES), start(1, KEPT_ALL_FILES);
        expect_recovery();
    }
}

/* ---- random faults ---- */

static void
play_drawn_faults(int nodes, enum persistence persistence)
{
    while (next_seed(nodes, persistence))
        draw_faults();
}

Test(in_sync, drawn_faults_with_one_replica_and_snapshots)
{
    play_drawn_faults(2, PERSISTENCE_SNAPSHOTS);
}

Test(in_sync, drawn_faults_with_one_replica_and_logs)
{
    play_drawn_faults(2, PERSISTENCE_LOG);
}

Test(in_sync, drawn_faults_with_two_replicas)
{
    play_drawn_faults(3, PERSISTENCE_LOG);
}
