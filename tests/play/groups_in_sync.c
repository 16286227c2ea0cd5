/* groups_in_sync.c - tests that a shard with write-quorum in-sync loses no acknowledged write of
 * which a copy is left (see groups.h). Server 0 is the first primary. Part of test_groups.
 */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/groups/candidates.h"
#include "sentinel/groups/failover.h"
#include "tests/play/etcd.h"
#include "tests/play/groups.h"

#define SEEDS 8
#define BEGIN_MS 20000
#define BACK_MS 60000
#define WAIT_MS 20000
#define IN_SYNC 0 /* a value of write_quorum */
#define LAG 30    /* writes, of 10 ms each */

#define EXPECT(condition, what) cr_assert(condition, "seed %lu: " what, (unsigned long)seed)
#define RUN_UNTIL(condition, most_ms)                                                              \
    for (int ms = 0; ms < (most_ms) && !(condition); ms++)                                         \
    play_run_ms(1)

static uint64_t seed, last_seed;

static enum in_sync_state
state_of(int i, int agent)
{
    const struct group *g = sentinels[agent].groups;
    return g ? in_sync_state_of(&g->record.in_sync, writes_node_id(i)) : IN_SYNC_UNLISTED;
}

/* Would /ready succeed on each node? */
static bool
all_are_synced(void)
{
    for (int i = 0; i < shard_nodes; i++)
        if (state_of(i, i) != IN_SYNC_SYNCED || !servers[i].v.complete ||
            !(servers[i].linked || server_answers(i)))
            return false;
    return true;
}

static void
expect_writes(void)
{
    const int64_t since = play_now + 20 * MS;
    RUN_UNTIL(writes.replied > since, BACK_MS);
    EXPECT(!writes.are_lost, "acknowledged writes are lost");
    EXPECT(writes.replied > since, "the shard takes no writes");
    EXPECT(world_split_brain == 0, "two servers answered");
}

static void
expect_recovery(void)
{
    expect_writes();
    RUN_UNTIL(all_are_synced(), BACK_MS);
    EXPECT(all_are_synced(), "a replica stays out of sync");
    expect_writes();
}

static void
expect_wait(int agent, const char *command)
{
    char text[FAILOVER_RESULT_TEXT];
    RUN_UNTIL(world_primary() >= 0, WAIT_MS);
    EXPECT(world_primary() < 0, "a node leads that may lack acknowledged writes");
    play_actor = agent;
    EXPECT(candidates_explain_wait(sentinels[agent].groups, text, sizeof text) &&
            strstr(text, command),
        "the operator is not told what to do");
}

static bool
next_seed(int nodes, enum persistence persistence)
{
    const char *only = getenv("PLAY_SEED"), *many = getenv("PLAY_SEEDS");
    if (seed++ == 0) {
        seed = only ? strtoull(only, NULL, 10) : 1;
        last_seed = seed + (many ? strtoull(many, NULL, 10) : only ? 1 : SEEDS);
    }
    if (seed >= last_seed)
        return false;
    play_traces = getenv("PLAY_TELLS") != NULL;
    shard_nodes = nodes;
    servers_late = nodes == 2 ? 1u << 2 : 0;
    servers_durability = (struct durability){persistence, IN_SYNC};
    world_begin(seed);
    writes.are_played = true;
    play_run_ms(BEGIN_MS + play_between(0, 1000));
    EXPECT(server_answers(0) && all_are_synced(), "the new shard is not in sync");
    writes.pause = world_split_brain = 0;
    return true;
}

static void
stop(int i)
{
    server_end(i);
    if (sentinel_runs[i])
        sentinel_end(i);
}

static void
start(int i, enum kept kept)
{
    server_start(i, kept);
    if (!sentinel_runs[i])
        sentinel_start(i, false);
}

static void
shut_down(int i)
{
    servers[i].ends = true;
    for (int ms = 0; ms < 8000 && !agent_allows_stop(i); ms += 100)
        play_run_ms(100);
    stop(i);
}

static void
drop_replica(int i)
{
    play_cut(SERVER(i), SERVER(0), true);
    play_run_ms(4000);
    EXPECT(state_of(i, 0) == IN_SYNC_UNLISTED, "a silent replica stays listed");
}

/* A server that becomes primary meanwhile must have all acknowledged writes. */
static void
lose_primary_for_a_while(int i)
{
    stop(i);
    play_heal();
    for (struct server *x = servers; x < servers + SERVERS; x++)
        x->stalled = x->refuses_lists = false;
    play_run_ms(WAIT_MS);
    start(i, KEPT_REGION);
    expect_recovery();
}

/* ---- the in-sync list ---- */

Test(in_sync, a_dead_replica_pauses_writes_for_less_than_three_seconds)
{
    while (next_seed(2, PERSISTENCE_SNAPSHOTS)) {
        stop(1);
        play_run_ms(WAIT_MS);
        expect_writes();
        EXPECT(writes.pause < 3000 * MS, "the pause is too long");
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
        play_run_ms(1200);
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
        expect_wait(first, first == 0 ? "CLUSTER FORGET" : "CLUSTER FAILOVER FORCE");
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
restart_somehow(int i)
{
    static const enum kept kept[] = {KEPT_REGION, KEPT_FILES, KEPT_ALL_FILES};
    start(i, kept[play_random() % 3]);
}

static void
draw_fault(void)
{
    const int i = (int)play_between(0, shard_nodes), other = (i + 1) % shard_nodes;
    if (servers[i].dead) {
        restart_somehow(i);
        return;
    }
    play_actor = i;
    switch (play_random() % 9) {
    case 0:
        stop(i);
        return;
    case 1:
        server_end(i);
        return;
    case 2:
        shut_down(i);
        return;
    case 3:
        play_cut(SERVER(i), SERVER(other), true);
        return;
    case 4:
        play_isolate(i, true), play_isolate(SERVER(i), true);
        play_cut(i, SERVER(i), false);
        return;
    case 5:
        servers[i].lag = (unsigned)play_between(0, 250);
        return;
    case 6:
        if (sentinels[i].groups)
            failover_request(sentinels[i].groups, NULL, false);
        return;
    case 7:
        server_save(i);
        return;
    default:
        play_heal();
        return;
    }
}

static void
play_drawn_faults(int nodes, enum persistence persistence)
{
    static const int64_t pauses_ms[] = {30, 500, 3000, 8000};
    while (next_seed(nodes, persistence)) {
        for (int n = 0; n < 30; n++) {
            draw_fault();
            play_run_ms(play_between(0, pauses_ms[play_random() % 4]));
            EXPECT(!writes.are_lost, "acknowledged writes are lost");
        }
        play_heal();
        for (int i = 0; i < nodes; i++) {
            servers[i].lag = 0;
            if (servers[i].dead)
                restart_somehow(i);
        }
        expect_recovery();
    }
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
