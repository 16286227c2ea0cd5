/* groups_mixed.c - tests groups with mixed or changing members: redis-servers beside kv-stash, a
 * server that is too old, and servers that return empty or at new addresses (see groups.h). Part
 * of test_groups.
 */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "sentinel/groups/failover.h"
#include "sentinel/groups/groups.h"
#include "tests/play/groups.h"

#define SEEDS 20
#define BEGIN_MS 15000 /* until a new group has leases */
#define SOON_MS (DOWN_AFTER_MS + 2000)
#define START_MS (SOON_MS + 10000)
#define COPY_MS 30000 /* until all replicas have synced */

static uint64_t seed, last;

/* Starts a group for the next seed; its third server may be a redis-server. Returns false after the
 * last seed. */
static bool
next_group(bool redis, int64_t begin_ms)
{
    const char *only = getenv("PLAY_SEED"), *many = getenv("PLAY_SEEDS");
    if (seed == 0) {
        seed = only ? strtoull(only, NULL, 10) : 1;
        last = seed + (many ? strtoull(many, NULL, 10) : only ? 1 : SEEDS);
    } else {
        seed++;
    }
    if (seed >= last)
        return false;
    play_traces = getenv("PLAY_TELLS") != NULL;
    world_begin(seed);
    servers[2].redis = redis;
    play_run_ms(begin_ms);
    world_split_brain = 0;
    return true;
}

static void
expect_primary(int64_t ms)
{
    cr_assert(world_wait_primary(ms) >= 0, "seed %lu: nobody leads after %ld ms",
        (unsigned long)seed, (long)ms);
    cr_assert(world_split_brain == 0, "seed %lu: two servers answered", (unsigned long)seed);
    cr_assert(servers[world_primary()].content == DATA_FIRST, "seed %lu: the data are lost",
        (unsigned long)seed);
}

static void
expect_replicas(void)
{
    play_run_ms(COPY_MS);
    expect_primary(0);
    for (int i = 0, primary = world_primary(); i < SERVERS; i++)
        cr_assert(i == primary || !server_runs(i) ||
                (servers[i].role == primary && servers[i].content == DATA_FIRST),
            "seed %lu: server %d does not follow, or has other data", (unsigned long)seed, i);
}

/* ---- redis-servers among the replicas -------------------------------------------------------- */

/* The sentinel's connections to the primary may just have been closed, as happens at a
 * promotion. */
Test(groups_mixed, redis_servers_lose_no_write_when_their_primary_is_changed_by_order)
{
    while (next_group(true, 0)) {
        servers[0].redis = servers[1].redis = true;
        play_run_ms(BEGIN_MS);
        servers[0].process++;
        play_run_ms(play_between(0, 1500));
        play_actor = 0;
        cr_assert(failover_request(sentinels[0].groups, NULL, false) == NULL);
        play_run_ms(5000);
        cr_assert(world_primary() > 0, "seed %lu: the leader stays", (unsigned long)seed);
        cr_assert(servers[world_primary()].content == DATA_FIRST,
            "seed %lu: writes of the last leader are lost", (unsigned long)seed);
        cr_assert(!servers[0].stuck, "seed %lu: orders wait behind PUBLISH", (unsigned long)seed);
    }
}

/* The chosen replica has caught up, but gets its promotion only after the first pause of writes
 * would have ended. */
Test(groups_mixed, redis_servers_lose_no_write_when_the_next_primary_stands_still)
{
    while (next_group(true, 0)) {
        struct group *g = sentinels[0].groups;
        servers[0].redis = servers[1].redis = true;
        for (int i = 0; i < FIRST_SENTINELS; i++)
            sentinels[i].groups->down_after_ms = 30000;
        play_run_ms(BEGIN_MS);
        play_actor = 0;
        cr_assert(failover_request(g, NULL, false) == NULL);
        while (g->failover.state != FAILOVER_PROMOTING && g->failover.state != FAILOVER_IDLE)
            play_run_ms(1);
        cr_assert(g->failover.chosen != NULL, "seed %lu: nobody is chosen", (unsigned long)seed);
        int next = server_at(g->failover.chosen->at.port);
        servers[next].stopped = true;
        play_run_ms(play_between(3500, 8000));
        servers[next].stopped = false;
        play_run_ms(5000);
        cr_assert(servers[next].content == DATA_FIRST,
            "seed %lu: writes of the last leader are lost", (unsigned long)seed);
        cr_assert(world_primary() == next, "seed %lu: it does not lead", (unsigned long)seed);
    }
}

Test(groups_mixed, a_redis_server_follows_whoever_leads)
{
    while (next_group(true, BEGIN_MS)) {
        server_end(0);
        play_run_ms(100);
        expect_primary(SOON_MS);
        cr_assert(
            world_primary() == 1, "seed %lu: a server without leases leads", (unsigned long)seed);
        expect_replicas();
        server_start(0, play_random() % 2 ? KEPT_REGION : KEPT_FILES);
        expect_replicas();
        play_actor = 0;
        cr_assert(failover_request(sentinels[0].groups, NULL, false) == NULL);
        play_run_ms(5000);
        expect_primary(SOON_MS);
        cr_assert(world_primary() == 0, "seed %lu: the order was in vain", (unsigned long)seed);
        expect_replicas();
    }
}

/* The redis-server has all writes, but cannot take over. */
Test(groups_mixed, a_planned_failover_waits_for_the_replica_that_will_lead)
{
    while (next_group(true, BEGIN_MS)) {
        servers[1].stalled = true;
        play_run_ms(11000);
        play_actor = 0;
        cr_assert(failover_request(sentinels[0].groups, NULL, false) == NULL);
        play_run_ms(START_MS);
        cr_assert(world_primary() == 0, "seed %lu: writes are lost", (unsigned long)seed);
    }
}

/* ---- an upgrade of the sentinels ------------------------------------------------------------- */

Test(groups_mixed, sentinels_are_upgraded_one_by_one_while_primaries_die)
{
    while (next_group(false, 0)) {
        play_run_ms(BEGIN_MS);
        expect_primary(0);
        for (int i = 0; i < FIRST_SENTINELS; i++) {
            play_run_ms(play_between(0, 10000));
            sentinel_end(i);
            play_run_ms(play_between(0, 3000));
            sentinel_start(i, false);
            play_run_ms(play_between(0, 5000));
            int primary = world_primary();
            if (primary >= 0)
                server_end(primary);
            play_run_ms(100);
            expect_primary(START_MS);
            if (primary >= 0)
                server_start(primary, KEPT_FILES);
            expect_replicas();
        }
    }
}

/* Its reports lack facts that an election needs. */
Test(groups_mixed, a_server_that_is_too_old_prevents_failovers_while_it_runs)
{
    while (next_group(false, BEGIN_MS)) {
        servers[2].is_too_old = true;
        play_run_ms(START_MS);
        cr_assert(world_primary() == 0, "seed %lu: the lease has ended", (unsigned long)seed);
        play_actor = 0;
        cr_assert(strstr(failover_request(sentinels[0].groups, NULL, true), "is older than"));
        server_end(0);
        play_run_ms(START_MS);
        cr_assert(world_primary() < 0, "seed %lu: there was a failover", (unsigned long)seed);
        server_end(2);
        expect_primary(START_MS);
    }
}

static void
lose_primary_with_new_sentinel(void)
{
    while (next_group(false, BEGIN_MS)) {
        int new = (int)(play_random() % FIRST_SENTINELS);
        sentinel_end(new);
        sentinel_start(new, true);
        play_run_ms(play_between(0, 20));
        server_end(world_primary());
        play_run_ms(100);
        expect_primary(START_MS);
    }
}

Test(groups_mixed, a_sentinel_has_just_come_when_the_primary_dies)
{
    lose_primary_with_new_sentinel();
}

Test(groups_mixed, a_sentinel_of_a_given_etcd_has_just_come_when_the_primary_dies)
{
    etcd_is_external = true;
    lose_primary_with_new_sentinel();
}

/* ---- servers that return empty, or at new addresses ------------------------------------------ */

/* The data survive, whichever server is emptied and however fast it returns. */
Test(groups_mixed, servers_are_emptied_one_after_the_other)
{
    while (next_group(seed % 2 == 0, BEGIN_MS))
        for (int n = 0; n < SERVERS; n++) {
            int i = (int)(seed + (uint64_t)n) % SERVERS;
            server_end(i);
            play_run_ms(play_between(0, play_random() % 2 ? 300 : 20000));
            server_start(i, KEPT_NOTHING);
            play_run_ms(START_MS);
            expect_replicas();
        }
}

/* Sentinels find a moved replica in its primary's INFO, and can then promote it. */
Test(groups_mixed, replicas_get_new_addresses)
{
    while (next_group(false, BEGIN_MS)) {
        for (int i = 1; i < SERVERS; i++) {
            server_move(i);
            play_run_ms(play_between(12000, 20000)); /* sentinels send INFO every ten seconds */
        }
        expect_replicas();
        server_end(0);
        play_run_ms(100);
        expect_primary(SOON_MS);
        server_start(0, KEPT_REGION);
        expect_replicas();
    }
}

/* The primaries move in turn, as when machines are replaced. Sentinels know only the old address,
 * and nobody else informs the moved server of the failover. */
Test(groups_mixed, primaries_get_new_addresses)
{
    while (next_group(false, BEGIN_MS))
        for (int n = 0; n < SERVERS; n++) {
            server_move(world_primary());
            play_run_ms(100);
            play_run_ms(SOON_MS);
            expect_primary(SOON_MS);
            expect_replicas();
        }
}

/* This happens with NAT, or with two networks. No server may be ordered to replicate itself. */
Test(groups_mixed, servers_name_another_address_than_their_group)
{
    while (next_group(false, BEGIN_MS)) {
        for (int i = 0; i < SERVERS; i++)
            servers[i].has_two_addresses = true;
        for (int i = 0; i < FIRST_SENTINELS; i++)
            sentinel_end(i);
        play_run_ms(play_between(0, 20000));
        for (int i = 0; i < FIRST_SENTINELS; i++)
            sentinel_start(i, play_random() % 2);
        play_run_ms(START_MS);
        expect_replicas();
        server_end(world_primary());
        play_run_ms(100);
        expect_primary(SOON_MS);
        for (int i = 0; i < SERVERS; i++)
            if (servers[i].dead)
                server_start(i, KEPT_FILES);
        expect_replicas();
    }
}

/* Runs SENTINEL REMOVE and SENTINEL MONITOR on each sentinel. */
static void
monitor_again(int primary)
{
    const char *wrong;
    for (int i = 0; i < FIRST_SENTINELS; i++) {
        play_actor = i;
        group_remove(sentinels[i].groups);
        struct group *g = group_add(
            &sentinels[i], "mymaster", "10.0.0.1", server_port(primary), 2, &wrong);
        g->overrides = OVERRIDE_COMMAND;
        play_run_ms(play_between(1, 2000));
    }
}

/* No sentinel reaches a server until the servers announce their addresses. An operator may help. */
Test(groups_mixed, all_servers_get_new_addresses)
{
    while (next_group(false, BEGIN_MS)) {
        for (int i = 0; i < SERVERS; i++)
            server_move(i);
        if (play_random() % 2) {
            play_run_ms(play_between(1000, 30000));
            monitor_again(0);
        }
        play_run_ms(SOON_MS);
        expect_primary(START_MS);
        expect_replicas();
    }
}

/* No server knows the others' new addresses, and the new sentinels know only the old address of
 * server 0. */
Test(groups_mixed, all_servers_get_new_addresses_and_all_sentinels_are_lost)
{
    while (next_group(false, BEGIN_MS)) {
        for (int i = 0; i < SERVERS; i++) {
            server_end(i);
            server_move(i);
            server_start(i, KEPT_FILES);
        }
        play_run_ms(play_between(0, 10000));
        for (int i = 0; i < FIRST_SENTINELS; i++)
            sentinel_end(i);
        play_run_ms(play_between(0, 10000));
        for (int i = 0; i < FIRST_SENTINELS; i++)
            sentinel_start(i, true);
        play_run_ms(SOON_MS);
        expect_primary(2 * START_MS);
        expect_replicas();
    }
}

/* etcd has the group's first record, and no server has had a lease. There is no majority without
 * the primary. */
static void
lose_first_primary(bool redis)
{
    while (next_group(redis, 0)) {
        const struct group *g = sentinels[0].groups;
        for (int64_t ms = 0; ms < BEGIN_MS && !g->record.leases; ms++)
            play_run_ms(1);
        cr_assert(g->record.leases, "seed %lu: the group is not taken over", (unsigned long)seed);
        server_end(0);
        play_run_ms(100);
        world_split_brain = 0;
        expect_primary(SOON_MS);
    }
}

/* The third server has no vote, or there is none. */
Test(groups_mixed, the_primary_dies_before_its_first_lease)
{
    lose_first_primary(true);
}

Test(groups_mixed, one_of_two_servers_dies_before_its_first_lease)
{
    servers_late = 1u << 2;
    lose_first_primary(false);
}

/* The primary dies during its first lease, before any replica has received its token. */
Test(groups_mixed, the_primary_dies_with_its_first_lease)
{
    while (next_group(false, 0)) {
        play_run_ms(500);
        servers[1].stalled = servers[2].stalled = true;
        for (int64_t ms = 0; ms < BEGIN_MS && servers[0].v.lease_ns <= 0; ms += 10)
            play_run_ms(10);
        cr_assert(servers[0].v.lease_ns > 0, "seed %lu: the first leader gets no lease",
            (unsigned long)seed);
        server_end(0);
        servers[1].stalled = servers[2].stalled = false;
        play_run_ms(100);
        world_split_brain = 0;
        expect_primary(SOON_MS);
    }
}
