/* groups_etcd_lost.c - tests that new sentinels find a group and take it over after the old etcd
 * cluster is lost (see groups.h). It also tests restored servers and changes of the lease time.
 * Part of test_groups.
 */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "tests/play/etcd.h"
#include "tests/play/groups.h"

#define SEEDS 20
#define ROUNDS 10
#define BEGIN_MS 15000
#define SOON_MS (DOWN_AFTER_MS + 2000)
#define PAUSE_MS 500   /* until a primary has a lease from the new etcd cluster */
#define FOUND_MS 20000 /* until a new etcd cluster exists, and servers have reported the group */

static uint64_t seed, last;

static bool
next_seed(void)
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
    play_run_ms(BEGIN_MS);
    cr_assert(server_answers(0), "seed %lu: the new group has no leader", (unsigned long)seed);
    world_split_brain = 0;
    return true;
}

static void
replace_sentinels(void)
{
    for (int i = 0; i < FIRST_SENTINELS; i++)
        sentinel_end(i);
    for (int i = 0; i < FIRST_SENTINELS; i++)
        sentinel_start(i, true);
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

/* The sentinels' files name a server that never returns. After ten minutes the group has dropped
 * it, so the primary can go on without sentinels. */
static void
find_group_with_primary(void)
{
    while (next_seed()) {
        bool goes_on = servers_vote || seed % 4 == 0;
        server_end(0);
        play_run_ms(goes_on ? 680000 : 20000);
        expect_primary(0);
        int primary = world_primary(), pause_ms = 0;
        replace_sentinels();
        for (int64_t ms = 0; ms < FOUND_MS; ms += 10) {
            play_run_ms(10);
            pause_ms += world_primary() != primary ? 10 : 0;
        }
        cr_assert(!goes_on || pause_ms < PAUSE_MS, "seed %lu: the leader stopped for %d ms",
            (unsigned long)seed, pause_ms);
        expect_primary(0);
        primary = world_primary();
        for (int i = 0; i < FIRST_SENTINELS; i++)
            cr_assert(sentinels[i].groups->primary->at.port == SERVER_PORT + primary,
                "seed %lu: sentinel %d does not know who leads", (unsigned long)seed, i);
        if (servers_vote) { /* one server alone is no majority */
            server_start(0, KEPT_ALL_FILES);
            server_set_role(0, primary);
            play_run_ms(100);
        }
        server_end(primary);
        play_run_ms(100);
        expect_primary(SOON_MS);
    }
}

Test(groups_lost, the_first_server_is_gone_and_another_leads)
{
    find_group_with_primary();
}

Test(groups_lost, the_first_server_is_gone_and_another_leads_by_vote)
{
    servers_vote = true;
    find_group_with_primary();
}

/* The servers may not know the first new etcd cluster yet when that is lost, too. */
Test(groups_lost, sentinels_lose_their_disks_twice)
{
    while (next_seed()) {
        server_end(0);
        play_run_ms(20000);
        replace_sentinels();
        play_run_ms(play_between(0, 20000));
        replace_sentinels();
        play_run_ms(FOUND_MS);
        expect_primary(FOUND_MS);
    }
}

/* Two new sentinels have formed an etcd cluster. The third has just started, and is not a member
 * yet. */
static void
begin_third_member(void)
{
    for (int i = 0; i < FIRST_SENTINELS; i++)
        sentinel_end(i);
    sentinel_start(0, true);
    sentinel_start(2, true);
    play_run_ms(FOUND_MS);
    sentinel_start(1, true);
}

/* The primary's machine dies with one of etcd's two members. The sentinel with the other member may
 * restart before or after it has left that cluster or joined a new one. */
static void
lose_half_an_etcd(bool restarts)
{
    while (next_seed()) {
        begin_third_member();
        play_run_ms(play_between(200, 2000)); /* the new sentinel learns the replicas */
        server_end(0);
        sentinel_end(0);
        play_run_ms(100);
        if (restarts) {
            play_run_ms(play_between(0, 16000));
            sentinel_end(2);
            sentinel_start(2, false);
        }
        expect_primary(2 * FOUND_MS);
    }
}

Test(groups_lost, half_an_etcd_dies_with_the_primary)
{
    lose_half_an_etcd(false);
}

Test(groups_lost, half_an_etcd_dies_and_the_other_half_is_restarted)
{
    lose_half_an_etcd(true);
}

Test(groups_lost, half_an_etcd_dies_with_the_primary_of_voting_servers)
{
    servers_vote = true;
    lose_half_an_etcd(false);
}

/* The network splits just when etcd gets its third member. One side has the first and third members
 * and the primary. The other has the second member, a new sentinel and the replicas. */
Test(groups_lost, an_etcd_grows_and_its_second_member_is_cut_off)
{
    while (next_seed()) {
        begin_third_member();
        play_run_ms(play_between(0, 3000));
        for (int a = 0; a < NODES; a++)
            for (int b = 0; b < a; b++)
                play_cut(a, b, (a < 2 || a == SERVER(0)) != (b < 2 || b == SERVER(0)));
        sentinel_start(3, true);
        play_run_ms(60000);
        cr_assert(world_split_brain == 0, "seed %lu: two servers answered", (unsigned long)seed);
        for (int a = 0; a < NODES; a++)
            for (int b = 0; b < a; b++)
                play_cut(a, b, false);
        sentinel_end(3);
        play_run_ms(FOUND_MS);
        expect_primary(FOUND_MS);
    }
}

/* All servers stop, and the first one restarts from a backup. The sentinels keep running, or
 * restart too, or lose their disks. */
static void
restore_backup(bool new_disk)
{
    while (next_seed()) {
        if (seed % 2) { /* another server is the primary before the restore */
            server_end(0);
            play_run_ms(100);
            expect_primary(SOON_MS);
            server_start(0, KEPT_FILES);
            play_run_ms(20000);
        }
        for (int i = 0; i < SERVERS; i++)
            server_end(i);
        for (int i = 0; i < FIRST_SENTINELS && seed % 3; i++)
            sentinel_end(i);
        play_run_ms(play_between(0, 10000));
        server_restore(0, new_disk);
        for (int i = 0; i < FIRST_SENTINELS && seed % 3; i++)
            sentinel_start(i, seed % 3 == 2);
        for (int i = 1; i < SERVERS; i++) {
            play_run_ms(play_between(0, 3000));
            server_start(i, KEPT_FILES);
        }
        play_run_ms(60000);
        cr_assert(world_primary() >= 0, "seed %lu: nobody leads", (unsigned long)seed);
        cr_assert(world_split_brain == 0, "seed %lu: two servers answered", (unsigned long)seed);
        for (int i = 0; i < SERVERS; i++)
            cr_assert(servers[i].content == DATA_BACKUP,
                "seed %lu: server %d has what the backup was to replace", (unsigned long)seed, i);
    }
}

Test(groups_lost, a_backup_is_restored)
{
    restore_backup(false);
}

Test(groups_lost, a_backup_is_restored_on_a_new_disk)
{
    restore_backup(true);
}

static void
set_down_after(int64_t ms)
{
    for (int i = 0; i < FIRST_SENTINELS; i++)
        sentinels[i].groups->down_after_ms = ms;
}

/* This happens in an upgrade. The primary's lease expires because a replica is down, and the
 * sentinels must not wait for the long down-after-milliseconds. */
Test(groups_lost, most_sentinels_are_away_for_longer_than_a_lease)
{
    while (next_seed()) {
        set_down_after(10 * DOWN_AFTER_MS);
        play_run_ms(20000);
        server_end(2);
        for (int i = 0; i < 2; i++)
            sentinel_end(i);
        play_run_ms(30000);
        cr_assert(world_primary() < 0, "seed %lu: its lease goes on", (unsigned long)seed);
        for (int i = 0; i < 2; i++)
            sentinel_start(i, false);
        set_down_after(10 * DOWN_AFTER_MS);
        expect_primary(2 * SOON_MS);
        play_run_ms(60000); /* the group keeps a primary */
        expect_primary(0);
    }
}

/* SENTINEL SET has made leases longer, and the new sentinels' files lack that setting. */
static void
lengthen_leases(void)
{
    while (next_seed()) {
        set_down_after(20 * DOWN_AFTER_MS);
        play_run_ms(play_between(0, 20000));
        replace_sentinels();
        play_isolate(SERVER(0), true);
        play_run_ms(100000);
        expect_primary(0);
        play_isolate(SERVER(0), false);
        play_run_ms(20000);
        expect_primary(0);
    }
}

Test(groups_lost, leases_were_longer_than_the_new_sentinels_know)
{
    lengthen_leases();
}

Test(groups_lost, leases_are_made_longer_while_one_is_renewed)
{
    etcd_is_external = true; /* the new sentinels read the last lease time from etcd */
    lengthen_leases();
}

/* However large down-after-milliseconds is, the servers must get the list of successors and the
 * lease time. */
Test(groups_lost, leases_are_no_longer_than_servers_take)
{
    while (next_seed()) {
        set_down_after(2 * LEASE_MAX_MS);
        play_run_ms(60000);
        expect_primary(0);
        for (int i = 0; i < SERVERS; i++)
            cr_assert_eq(servers[i].disk.memory.leases_ms, LEASE_MAX_MS, "seed %lu: server %d",
                (unsigned long)seed, i);
    }
}

/* Leases get longer and shorter while etcd clusters are lost and primaries are cut off. */
Test(groups_lost, leases_change_while_etcds_are_lost)
{
    while (next_seed())
        for (int round = 0; round < ROUNDS; round++) {
            int primary = world_primary();
            set_down_after(play_between(DOWN_AFTER_MS / 2, 20 * DOWN_AFTER_MS));
            play_run_ms(play_between(0, 30000));
            if (play_random() % 2)
                replace_sentinels();
            if (primary >= 0)
                play_isolate(SERVER(primary), true);
            play_run_ms(play_between(0, 100000));
            cr_assert(
                world_split_brain == 0, "seed %lu: two servers answered", (unsigned long)seed);
            for (int i = 0; i < SERVERS; i++)
                play_isolate(SERVER(i), false);
            play_run_ms(play_between(10000, 60000));
            cr_assert(
                world_split_brain == 0, "seed %lu: two servers answered", (unsigned long)seed);
        }
}

/* Each copy of a write would cost a connection and a TLS handshake, and slow etcd down further. */
Test(groups_lost, a_failover_repeats_no_write_that_is_only_slow)
{
    while (next_seed()) {
        etcd_delay_ms = 700;
        etcd_repeats = 0;
        server_end(0);
        expect_primary(FOUND_MS);
        cr_assert_eq(etcd_repeats, 0, "seed %lu: %u writes were repeated", (unsigned long)seed,
            etcd_repeats);
    }
}
