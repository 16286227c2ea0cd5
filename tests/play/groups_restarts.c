/* groups_restarts.c - tests rolling restarts in which servers return at new addresses, as pods do
 * (see groups.h): first in a cluster's shard, then in a voting group whose sentinels must track
 * the servers by host name. Part of test_groups.
 *
 * The primary takes a write every 10 ms. The shard's tests lose no disk, so each new primary must
 * have every acknowledged write.
 */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "sentinel/groups/groups.h"
#include "sentinel/node/node.h"
#include "sentinel/node/node_primaries.h"
#include "tests/play/groups.h"

#define SEEDS 20
#define BEGIN_MS 20000
#define STEP_MS 10
#define PATIENCE_MS 5000 /* a primary waits this long for a successor; less than the default */
#define BACK_MS 30000    /* until a shard whose nodes all run has a primary again */

static uint64_t seed, last_seed;
static uint64_t acknowledged; /* the offset after the last write */

#define EXPECT(condition, what) cr_assert(condition, "seed %lu: " what, (unsigned long)seed)

static bool
next_seed(void)
{
    const char *only = getenv("PLAY_SEED"), *many = getenv("PLAY_SEEDS");
    if (seed++ == 0) {
        seed = only ? strtoull(only, NULL, 10) : 1;
        last_seed = seed + (many ? strtoull(many, NULL, 10) : only ? 1 : SEEDS);
    }
    if (seed >= last_seed)
        return false;
    play_traces = getenv("PLAY_TELLS") != NULL;
    servers_late = shard_nodes == 2 ? 1u << 2 : 0;
    world_begin(seed);
    play_run_ms(BEGIN_MS);
    EXPECT(server_answers(0), "the new group has no leader");
    acknowledged = world_split_brain = 0;
    return true;
}

static void
run(int64_t ms)
{
    for (; ms > 0; ms -= STEP_MS) {
        play_run_ms(STEP_MS);
        int primary = world_primary();
        if (primary < 0)
            continue;
        if (servers[primary].offset < acknowledged)
            EXPECT(false, "acknowledged writes are lost");
        acknowledged = servers[primary].offset;
    }
}

static void
expect_primary(void)
{
    for (int ms = 0; ms < BACK_MS && world_primary() < 0; ms += STEP_MS)
        run(STEP_MS);
    EXPECT(world_primary() >= 0, "nobody leads");
    EXPECT(world_split_brain == 0, "two servers answered");
}

/* ---- a cluster's nodes ----------------------------------------------------------------------- */

static void
kill_node(int i)
{
    server_end(i);
    sentinel_end(i);
}

/* Handles SIGTERM as master/supervise/ending.c does: the agent hands over, and then the replicas
 * get the remaining writes. */
static void
end_node(int i, int64_t patience_ms)
{
    servers[i].ends = true;
    for (; patience_ms > 0 && !agent_allows_stop(i); patience_ms -= 10 * STEP_MS)
        run(10 * STEP_MS);
    servers[i].paused = INT64_MAX;
    run(2 * STEP_MS);
    kill_node(i);
    servers[i].paused = 0;
}

static void
start_node(int i, enum kept kept, bool moves)
{
    servers[i].networks += moves;
    server_start(i, kept);
    sentinel_start(i, false);
}

/* Would /ready succeed? */
static bool
is_ready(int i)
{
    return server_answers(i) || (servers[i].linked && !servers[i].v.from_files);
}

/* The next node stops at any time, whether or not the previous one is ready. */
Test(restarts, nodes_restart_in_turn_and_lose_no_write)
{
    for (shard_nodes = 2; next_seed(); shard_nodes = 2 + (int)(seed % 2)) {
        for (int turn = 2 * shard_nodes - 1; turn >= 0; turn--) {
            int i = turn % shard_nodes;
            end_node(i, play_random() % 2 ? PATIENCE_MS : 0);
            run(play_between(0, 8000));
            start_node(i, KEPT_ALL_FILES, play_random() % 4 != 0);
            run(play_between(0, play_random() % 2 ? 200 : 5000));
        }
        expect_primary();
    }
}

Test(restarts, a_master_hands_over_to_a_replica_that_has_just_moved)
{
    for (shard_nodes = 2; next_seed();) {
        end_node(1, PATIENCE_MS);
        run(play_between(0, 2000));
        start_node(1, KEPT_ALL_FILES, true);
        run(1000);
        end_node(0, PATIENCE_MS);
        EXPECT(
            node_is_primary(&sentinels[1]), "the master has ended, and the next one does not know");
        run(500);
        EXPECT(server_answers(1), "the master has ended, and its replica does not lead");
    }
}

Test(restarts, a_rolling_update_that_waits_for_each_node_comes_to_its_end)
{
    for (shard_nodes = 2; next_seed(); shard_nodes = 2 + (int)(seed % 2)) {
        for (int turn = 2 * shard_nodes - 1; turn >= 0; turn--) {
            int i = turn % shard_nodes;
            end_node(i, PATIENCE_MS);
            run(play_between(500, 8000));
            EXPECT(world_primary() >= 0, "a node has ended, and nobody leads");
            start_node(i, KEPT_ALL_FILES, true);
            for (int ms = 0; ms < BACK_MS && !is_ready(i); ms += STEP_MS)
                run(STEP_MS);
            EXPECT(is_ready(i), "a node does not become ready");
        }
    }
}

Test(restarts, a_replica_that_ended_first_waits_for_its_master)
{
    for (shard_nodes = 2; next_seed();) {
        end_node(1, PATIENCE_MS);
        run(play_between(100, 2000));
        end_node(0, 0);
        start_node(1, KEPT_ALL_FILES, seed % 2);
        run(BACK_MS);
        start_node(0, KEPT_ALL_FILES, seed % 4 < 2);
        expect_primary();
    }
}

/* The primary's files may lack its last writes, but the replica's lack more. */
Test(restarts, a_replica_that_ended_first_yields_to_a_master_that_was_killed)
{
    for (shard_nodes = 2; next_seed();) {
        end_node(1, PATIENCE_MS);
        run(play_between(500, 2000));
        kill_node(0);
        start_node(0, KEPT_FILES, false);
        acknowledged = servers[0].offset;
        start_node(1, KEPT_ALL_FILES, false);
        expect_primary();
    }
}

/* The primary shuts down before any node considers the replica down. */
Test(restarts, a_replica_that_was_killed_waits_for_a_master_that_ended_in_order)
{
    for (shard_nodes = 2; next_seed();) {
        kill_node(1);
        run(play_between(100, 300));
        end_node(0, 1500);
        start_node(1, KEPT_FILES, seed % 2);
        run(BACK_MS);
        start_node(0, KEPT_ALL_FILES, false);
        expect_primary();
    }
}

Test(restarts, a_replica_leads_if_its_master_does_not_return_from_their_power_cut)
{
    for (shard_nodes = 2; next_seed();) {
        kill_node(0);
        kill_node(1);
        start_node(1, KEPT_FILES, seed % 2);
        expect_primary();
    }
}

/* ---- a group with host names ----------------------------------------------------------------- */

static bool
lists_a_server_twice(const struct group *g)
{
    for (const struct member *a = NULL; (a = member_next(g, a));)
        for (const struct member *b = a; (b = member_next(g, b));)
            if (endpoint_is_same(&a->at, &b->at))
                return true;
    return false;
}

/* Sentinels do not reach the server under its name, so it sends them its address. */
Test(restarts, the_name_server_tells_a_new_address_late)
{
    servers_named = servers_vote = true;
    next_seed(); /* only one: endpoint.c would keep its DNS cache for the next seed */
    for (int round = 0; round < SEEDS; round++) {
        int i = 1 + round % 2;
        server_end(i);
        servers[i].networks++;
        server_start(i, KEPT_ALL_FILES);
        play_run_ms(play_between(5000, 20000));
        bool is_down = round % 4 >= 2; /* then no run id shows that the entries are one server */
        if (is_down)
            server_end(i);
        dns_update();
        play_run_ms(10000);
        for (int s = 0; s < FIRST_SENTINELS; s++)
            EXPECT(!lists_a_server_twice(sentinels[s].groups), "a sentinel lists one server twice");
        if (is_down)
            server_start(i, KEPT_ALL_FILES);
        play_run_ms(3000);
        for (int s = 0; s < FIRST_SENTINELS; s++) {
            const struct group *g = sentinels[s].groups;
            for (const struct member *m = NULL; (m = member_next(g, m));)
                EXPECT(m->at.host[0] == 'p' && !m->down, "a sentinel has lost a server's name");
        }
    }
}

/* Old addresses drop packets, as in Kubernetes. In a rolling update this server becomes primary a
 * few seconds later. */
Test(restarts, a_sentinel_does_not_wait_at_a_silent_old_address)
{
    servers_named = servers_vote = old_addresses_are_silent = true;
    next_seed();
    for (int round = 0; round < SEEDS; round++) {
        server_end(1);
        servers[1].networks++;
        play_run_ms(play_between(1000, 8000));
        server_start(1, KEPT_ALL_FILES);
        dns_update();
        play_run_ms(2500);
        for (int s = 0; s < FIRST_SENTINELS; s++)
            for (const struct member *m = NULL; (m = member_next(sentinels[s].groups, m));)
                EXPECT(m->commands && m->answered_ms >= m->commands_ms,
                    "a sentinel does not reach a server at its new address");
    }
}

/* The primary is down, and one sentinel has forgotten the replicas. It learns them from the
 * others. */
Test(restarts, sentinels_tell_each_other_names)
{
    servers_named = servers_vote = true;
    next_seed();
    servers[1].zero_priority = servers[2].zero_priority = true; /* prevents a failover */
    play_run_ms(11000);
    servers[1].hides_members = servers[2].hides_members = true;
    server_end(0);
    play_run_ms(2000);
    struct group *g = sentinels[0].groups;
    while (g->replicas)
        member_remove(g->replicas);
    play_run_ms(10000);
    EXPECT(member_count(g) == SERVERS - 1, "a sentinel has not heard of the followers");
    for (const struct member *m = g->replicas; m; m = m->next)
        EXPECT(m->at.host[0] == 'p', "a sentinel knows a server only by its address");
}

/* The primary of another group answers at a replica's address. One sentinel restarts meanwhile. */
Test(restarts, sentinels_leave_a_server_of_another_group_alone)
{
    servers_named = servers_vote = true;
    next_seed();
    server_end(1);
    server_start(1, KEPT_NOTHING);
    server_set_role(1, PRIMARY);
    servers[1].foreign = true;
    sentinel_end(0);
    sentinel_start(0, false);
    play_run_ms(30000);
    EXPECT(servers[1].meddled == 0, "a sentinel treats another group's server as its own");
    for (int s = 0; s < FIRST_SENTINELS; s++)
        EXPECT(sentinels[s].groups->primary->at.port == server_port(0), "the primary has changed");
    server_end(1);
    servers[1].foreign = false;
    server_start(1, KEPT_NOTHING);
    play_run_ms(5000);
    for (const struct member *m = NULL; (m = member_next(sentinels[0].groups, m));)
        EXPECT(!m->down, "the group's own server is not accepted again");
}
