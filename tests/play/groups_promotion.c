/* groups_promotion.c - tests which server becomes primary after failures, and when a shard or group
 * waits for newer data instead (see groups.h).
 *
 * These plays check the table in lib/topology/README.md. Server 0 is the primary, and takes a write
 * every 10 ms. They are part of test_groups.
 */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "sentinel/groups/candidates.h"
#include "sentinel/groups/failover.h"
#include "tests/play/groups.h"

#define SEEDS 16
#define BEGIN_MS 20000
#define SOON_MS (DOWN_AFTER_MS + 5000)
#define BACK_MS 25000
#define STALE_MS (10 * DOWN_AFTER_MS + 25000) /* beyond the limits for a link's age */
#define NO_CLUSTER 0

#define EXPECT(condition, what) cr_assert(condition, "seed %lu: " what, (unsigned long)seed)

static uint64_t seed, last_seed;

static bool
next_seed(int nodes, enum persistence persistence)
{
    const char *only = getenv("PLAY_SEED"), *many = getenv("PLAY_SEEDS");
    if (seed++ == 0) {
        seed = only ? strtoull(only, NULL, 10) : 1;
        last_seed = seed + (many ? strtoull(many, NULL, 10) : only ? 1 : SEEDS);
    }
    if (seed >= last_seed) {
        seed = 0;
        return false;
    }
    play_traces = getenv("PLAY_TELLS") != NULL;
    for (int i = 0; i < SENTINELS; i++) /* before shard_nodes changes */
        if (sentinel_runs[i])
            sentinel_end(i);
    shard_nodes = nodes;
    servers_late = nodes == 2 ? 1u << 2 : 0;
    servers_durability = (struct durability){persistence, 1};
    world_begin(seed);
    play_run_ms(BEGIN_MS + play_between(0, 1000));
    EXPECT(server_answers(0), "the new group has no primary");
    world_split_brain = 0;
    return true;
}

static void
stop(int i)
{
    server_end(i);
    if (shard_nodes)
        sentinel_end(i);
}

static void
start(int i, enum kept kept)
{
    server_start(i, kept);
    if (shard_nodes)
        sentinel_start(i, false);
}

static void
save(int i)
{
    server_save(i);
    play_run_ms(play_between(500, 2000));
}

static void
break_link(int replica, int64_t ms)
{
    play_cut(SERVER(replica), SERVER(0), true);
    play_run_ms(ms);
}

static void
expect_primary(int i, int64_t within_ms)
{
    EXPECT(world_wait_primary(within_ms) >= 0, "nobody leads");
    EXPECT(world_primary() == i, "older data have won");
    const uint64_t token = servers[i].v.primary_token;
    play_run_ms(DOWN_AFTER_MS);
    EXPECT(world_primary() == i && world_split_brain == 0, "the election was reversed");
    EXPECT(shard_nodes || servers[i].v.primary_token == token, "a second election has followed");
}

static void
expect_wait(int sentinel, int awaited, const char *command)
{
    char text[FAILOVER_RESULT_TEXT], address[ENDPOINT_TEXT];
    for (int ms = 0; ms < BACK_MS; ms += 100) {
        play_run_ms(100);
        EXPECT(world_primary() < 0, "older data have replaced a silent server's");
    }
    play_actor = sentinel;
    snprintf(address, sizeof address, "%s:%d", server_ip(awaited), server_port(awaited));
    EXPECT(candidates_explain_wait(sentinels[sentinel].groups, text, sizeof text) &&
            strstr(text, address) && strstr(text, command),
        "the operator is not told what to do");
}

/* Server 1 waits, until the primary returns or an operator gives it up. */
static void
expect_wait_for_primary(void)
{
    expect_wait(1, 0, shard_nodes ? "CLUSTER FAILOVER FORCE" : "SENTINEL FAILOVER mymaster FORCE");
    struct group *g = sentinels[1].groups;
    if (seed % 2) {
        start(0, KEPT_ALL_FILES);
        expect_primary(0, BACK_MS);
    } else {
        EXPECT(!failover_request(g, candidates_newest(g), true), "FORCE is refused");
        expect_primary(1, SOON_MS);
    }
}

/* ---- the primary is silent ---- */

Test(copies, a_killed_replica_waits_if_its_primary_went_on)
{
    while (next_seed(2, PERSISTENCE_SNAPSHOTS)) {
        stop(1);
        play_run_ms(play_between(5000, 20000));
        stop(0);
        start(1, KEPT_REGION);
        expect_wait_for_primary();
    }
}

Test(copies, a_replica_that_shut_down_waits_although_it_has_its_region)
{
    while (next_seed(2, PERSISTENCE_SNAPSHOTS)) {
        servers[1].ends = true;
        stop(1);
        play_run_ms(100);
        stop(0);
        start(1, KEPT_REGION);
        expect_wait_for_primary();
    }
}

Test(copies, a_replica_with_its_region_leads_if_both_were_killed_together)
{
    while (next_seed(2, PERSISTENCE_SNAPSHOTS)) {
        stop(0), stop(1);
        start(1, KEPT_REGION);
        expect_primary(1, BACK_MS);
    }
}

Test(copies, a_rebooted_replica_without_a_log_waits)
{
    while (next_seed(2, PERSISTENCE_SNAPSHOTS)) {
        servers[1].states_no_position = seed & 4;
        if (seed & 2)
            save(1);
        stop(0), stop(1);
        start(1, KEPT_FILES);
        expect_wait_for_primary();
    }
}

Test(copies, half_a_cache_comes_back)
{
    while (next_seed(2, PERSISTENCE_NONE)) {
        play_run_ms(DOWN_AFTER_MS);
        stop(0), stop(1);
        start(1, KEPT_FILES);
        expect_primary(1, BACK_MS);
    }
}

Test(copies, sentinels_wait_if_the_replica_lost_its_link_long_ago)
{
    while (next_seed(NO_CLUSTER, PERSISTENCE_SNAPSHOTS)) {
        break_link(1, STALE_MS);
        stop(0);
        play_run_ms(seed & 2 ? DOWN_AFTER_MS / 2 : 0); /* then a failover begins, and stays open */
        stop(2);
        expect_wait_for_primary();
    }
}

Test(copies, sentinels_promote_an_empty_replica_only_by_force)
{
    while (next_seed(NO_CLUSTER, PERSISTENCE_SNAPSHOTS)) {
        stop(0), stop(1), stop(2);
        start(1, KEPT_FILES);
        expect_wait_for_primary();
    }
}

Test(copies, sentinels_promote_an_empty_primary_only_by_force)
{
    while (next_seed(NO_CLUSTER, PERSISTENCE_SNAPSHOTS)) {
        struct group *g = sentinels[1].groups;
        const int awaited = server_at(g->replicas->at.port);
        stop(0), stop(1), stop(2);
        start(0, KEPT_FILES);
        expect_wait(1, awaited, "SENTINEL FAILOVER mymaster FORCE");
        if (seed % 2)
            start(awaited, KEPT_REGION);
        else
            EXPECT(!failover_request(g, candidates_newest(g), true), "FORCE is refused");
        expect_primary(seed % 2 ? awaited : 0, BACK_MS);
    }
}

Test(copies, sentinels_promote_the_newest_snapshot_of_rebooted_replicas)
{
    while (next_seed(NO_CLUSTER, PERSISTENCE_SNAPSHOTS)) {
        const int newest = 1 + (int)(seed % 2);
        save(3 - newest), save(newest);
        stop(0), stop(1), stop(2);
        start(1, KEPT_FILES), start(2, KEPT_FILES);
        expect_primary(newest, BACK_MS);
    }
}

/* ---- both answer ---- */

Test(copies, a_primarys_log_beats_a_lagging_replica_without_a_wait_for_a_third_server)
{
    for (int nodes = NO_CLUSTER; nodes <= 3; nodes += 3) {
        while (next_seed(nodes, PERSISTENCE_LOG)) {
            servers[1].stalled = servers[2].stalled = true;
            servers[1].priority = 10;
            if (seed % 2)
                server_end(2);
            play_run_ms(play_between(500, 5000));
            stop(0);
            start(0, KEPT_FILES);
            expect_primary(0, SOON_MS);
        }
    }
}

Test(copies, priority_beats_newer_data_only_under_sentinels)
{
    for (int nodes = NO_CLUSTER; nodes <= 3; nodes += 3) {
        while (next_seed(nodes, PERSISTENCE_SNAPSHOTS)) {
            const int preferred = 1 + (int)(seed % 2);
            const bool lags = seed & 2;
            servers[preferred].priority = 10;
            servers[preferred].stalled = lags;
            play_run_ms(2000);
            stop(0);
            expect_primary(nodes && lags ? 3 - preferred : preferred, BACK_MS);
        }
    }
}

Test(copies, a_stale_replica_leads_if_the_primary_returns_with_less)
{
    for (int nodes = NO_CLUSTER; nodes <= 2; nodes += 2) {
        while (next_seed(nodes, PERSISTENCE_SNAPSHOTS)) {
            if (seed % 2)
                save(0);
            break_link(1, STALE_MS);
            stop(0), server_end(2);
            play_run_ms(play_between(0, 10000));
            start(0, KEPT_FILES);
            expect_primary(1, BACK_MS);
        }
    }
}

/* The replica returns first, perhaps both at new addresses. */
Test(copies, after_a_power_cut_the_newer_snapshot_leads)
{
    while (next_seed(2, PERSISTENCE_SNAPSHOTS)) {
        const int newest = (int)(seed % 2);
        if (seed & 2)
            save(1 - newest);
        save(newest);
        stop(0), stop(1);
        servers[0].networks += (seed & 4) != 0;
        servers[1].networks += (seed & 8) != 0;
        start(1, KEPT_FILES);
        play_run_ms(play_between(0, 15000));
        start(0, KEPT_FILES);
        expect_primary(newest, BACK_MS);
    }
}

Test(copies, a_log_without_a_position_is_not_taken_for_a_short_one)
{
    for (int nodes = NO_CLUSTER; nodes <= 2; nodes += 2) {
        while (next_seed(nodes, PERSISTENCE_LOG)) {
            servers[0].states_no_position = servers[1].stalled = true;
            play_run_ms(2000);
            stop(0), stop(1), server_end(2);
            start(0, KEPT_FILES), start(1, KEPT_FILES);
            expect_primary(0, BACK_MS);
        }
    }
}
