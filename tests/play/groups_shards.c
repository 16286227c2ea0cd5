/* groups_shards.c - tests failovers of a cluster's shard while single links are broken, in one
 * direction or both (see groups.h). Part of test_groups.
 *
 * There are three nodes; the shard has two of them with an even seed, else all. The primary takes a
 * write every 10 ms. A write is confirmed when all replicas have it, and must then never be lost.
 */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "sentinel/node/health/probes.h"
#include "sentinel/node/health/report.h"
#include "sentinel/node/node_primaries.h"
#include "tests/play/groups.h"

#define SEEDS 12
#define BEGIN_MS 12000
#define STEP_MS 10
#define BACK_MS 30000
#define STALE_MS (10 * DOWN_AFTER_MS + 25000) /* beyond cluster-replica-validity-factor */

static uint64_t seed, last_seed;
static struct history {
    int primary;
    uint64_t acknowledged, confirmed; /* offsets */
    unsigned failovers, losses;       /* losses: of acknowledged writes */
    int64_t unserved_ms;
} seen;

#define EXPECT(condition, what)                                                                    \
    do {                                                                                           \
        if (!(condition))                                                                          \
            cr_assert_fail("seed %lu: " what, (unsigned long)seed);                                \
    } while (0)

/* `nodes` is the size of the shard; with 0 the seed decides. */
static bool
next_seed(int nodes)
{
    const char *only = getenv("PLAY_SEED"), *many = getenv("PLAY_SEEDS");
    if (seed++ == 0) {
        seed = only ? strtoull(only, NULL, 10) : 1;
        last_seed = seed + (many ? strtoull(many, NULL, 10) : only ? 1 : SEEDS);
    }
    if (seed >= last_seed)
        return false;
    play_traces = getenv("PLAY_TELLS") != NULL;
    shard_nodes = nodes ?: 2 + (int)(seed % 2);
    servers_late = shard_nodes == 2 ? 1u << 2 : 0;
    world_begin(seed);
    play_run_ms(BEGIN_MS + play_between(0, 1000));
    EXPECT(server_answers(0), "the new shard has no primary");
    seen = (struct history){0};
    world_split_brain = 0;
    return true;
}

/* ---- invariants ---- */

static bool
all_replicate(int primary)
{
    for (int i = 0; i < shard_nodes; i++)
        if (i != primary && !(server_runs(i) && servers[i].linked && servers[i].role == primary))
            return false;
    return primary >= 0;
}

static void
run(int64_t ms)
{
    for (; ms > 0; ms -= STEP_MS) {
        play_run_ms(STEP_MS);
        const int primary = world_primary();
        EXPECT(world_split_brain == 0, "two primaries answered");
        if (primary < 0) {
            seen.unserved_ms += STEP_MS;
            continue;
        }
        EXPECT(servers[primary].offset >= seen.confirmed, "confirmed writes are lost");
        if (all_replicate(primary))
            seen.confirmed = servers[primary == 0].offset;
        seen.losses += servers[primary].offset < seen.acknowledged;
        seen.acknowledged = servers[primary].offset;
        seen.failovers += primary != seen.primary;
        seen.primary = primary;
    }
}

static void
await_primary(void)
{
    for (int ms = 0; ms < BACK_MS && world_primary() < 0; ms += STEP_MS)
        run(STEP_MS);
    EXPECT(world_primary() >= 0, "the shard has no primary");
}

static void
heal(void)
{
    play_heal();
    for (int ms = 0; ms < BACK_MS && !all_replicate(world_primary()); ms += STEP_MS)
        run(STEP_MS);
    EXPECT(all_replicate(world_primary()), "the shard does not recover");
}

/* Does the map of that node flag the first primary as failed? */
static bool
is_flagged_by(int i)
{
    const struct sentinel *s = &sentinels[i];
    play_actor = i;
    return node_is_down(s, stored_map_find(&s->node->map, sentinels[0].id), false);
}

/* ---- faults ---- */

/* Breaks the links between two nodes, for both their agents and their servers. */
static void
break_link(int from, int to, enum link_fault fault)
{
    for (int ends = 0; ends < 4; ends++)
        play_break(ends & 1 ? SERVER(from) : from, ends & 2 ? SERVER(to) : to, fault);
}

static void
cut_nodes(int a, int b)
{
    break_link(a, b, LINK_DROPS);
    break_link(b, a, LINK_DROPS);
}

static void
break_any_link(void)
{
    const int from = (int)play_between(0, FIRST_SENTINELS),
              to = (from + (int)play_between(1, FIRST_SENTINELS)) % FIRST_SENTINELS;
    const int64_t kind = play_between(0, 3);
    if (kind == 0)
        cut_nodes(from, to);
    else
        break_link(from, to, kind == 1 ? LINK_DROPS : LINK_FIREWALL);
}

static void
close_client_port(int i)
{
    for (int from = 0; from < NODES; from++)
        if (from != i && from != SERVER(i))
            play_break(from, SERVER(i), LINK_FIREWALL);
}

static json_t *
report_highest_token(struct sentinel *s)
{
    return report_write(s, &(struct member){.state.data = INT64_MAX});
}

/* The node of the other shard enters the map with the first primary's address. It has no server in
 * this play, so its report is made up. */
static void
give_address_to_other_shard(void)
{
    static struct node_hooks hooks;
    struct sentinel *s = &sentinels[2];
    hooks = *s->hooks;
    hooks.write_report = report_highest_token;
    s->hooks = &hooks;
    snprintf(s->node->self.ip, sizeof s->node->self.ip, "%s", server_ip(0));
    s->node->self.port = server_port(0);
    s->node->announces_ip = true;
    s->node->state = NODE_JOINS;
}

/* ---- the plays ---- */

Test(shards, one_broken_link_deposes_no_primary)
{
    while (next_seed(0)) {
        break_any_link();
        run(play_between(5000, 25000));
        EXPECT(seen.losses == 0, "one link is broken, and acknowledged writes are lost");
        EXPECT(!is_flagged_by(1) && !is_flagged_by(2), "a healthy primary is flagged");
        heal();
        EXPECT(seen.failovers == 0 && seen.unserved_ms == 0, "a healthy primary was deposed");
    }
}

/* The primary's lease expires, as it would if the broken link also carried its requests to etcd. */
Test(shards, a_primary_keeps_its_writes_if_etcd_pauses_while_a_link_is_broken)
{
    while (next_seed(2)) {
        cut_nodes(0, 1);
        run(play_between(100, 6000));
        play_cut(0, 2, true);
        play_cut(1, 2, seed % 2);
        run(play_between(2000, seed % 2 ? 20000 : 5000));
        play_cut(0, 2, false);
        play_cut(1, 2, false);
        run(15000);
        EXPECT(world_primary() == 0 && seen.losses == 0, "acknowledged writes are lost");
    }
}

Test(shards, a_replica_that_was_isolated_deposes_no_primary)
{
    while (next_seed(0)) {
        cut_nodes(1, 0);
        cut_nodes(1, 2);
        run(play_between(1000, 20000));
        heal();
        run(5000);
        EXPECT(seen.failovers == 0 && seen.unserved_ms == 0, "a healthy primary was deposed");
    }
}

Test(shards, a_primary_without_etcd_hands_over_to_its_replica)
{
    while (next_seed(0)) {
        cut_nodes(0, 2);
        play_cut(0, 1, true); /* the agents, which run etcd */
        run(25000);
        EXPECT(seen.failovers == 1 && world_primary() == 1, "the replica has not taken over");
        EXPECT(seen.losses == 0, "acknowledged writes are lost");
        heal();
    }
}

Test(shards, a_primary_that_reaches_only_etcd_is_replaced_once)
{
    while (next_seed(0)) {
        close_client_port(0);
        run(25000);
        EXPECT(seen.failovers == 1 && world_primary() > 0, "not exactly one failover");
        heal();
    }
}

Test(shards, an_unreachable_replica_replaces_no_primary)
{
    while (next_seed(0)) {
        for (int i = 0; i < shard_nodes; i++)
            close_client_port(i);
        run(15000);
        EXPECT(!is_flagged_by(1) && !is_flagged_by(2), "a primary that serves is flagged");
        EXPECT(seen.failovers == 0, "a replica has taken over");
        heal();
    }
}

Test(shards, a_dead_primary_without_a_successor_is_flagged_although_its_agent_lives)
{
    while (next_seed(0)) {
        for (int i = 0; i < shard_nodes; i++)
            server_end(i);
        run(15000);
        EXPECT(is_flagged_by(1) && is_flagged_by(2), "a dead primary is not flagged");
    }
}

Test(shards, a_replica_at_maxclients_takes_over)
{
    while (next_seed(0)) {
        for (int i = 1; i < shard_nodes; i++)
            servers[i].full = true;
        server_end(0);
        await_primary();
    }
}

/* The other nodes make new connections after they have lost etcd for a while. */
Test(shards, a_primary_at_maxclients_is_not_down)
{
    while (next_seed(0)) {
        servers[0].full = true;
        for (int i = 1; i < FIRST_SENTINELS; i++) {
            play_actor = i;
            probes_close(&sentinels[i]);
        }
        run(20000);
        EXPECT(!is_flagged_by(1) && !is_flagged_by(2), "a full primary is flagged");
        EXPECT(seen.failovers == 0, "a full primary was deposed");
    }
}

Test(shards, a_replica_that_was_isolated_for_long_is_too_old)
{
    while (next_seed(2)) {
        cut_nodes(1, 0);
        cut_nodes(1, 2);
        run(STALE_MS);
        server_end(0);
        sentinel_end(0);
        play_heal();
        run(20000);
        EXPECT(seen.failovers == 0, "a stale replica has taken over");
    }
}

Test(shards, a_replica_takes_over_after_etcd_was_away_for_long)
{
    while (next_seed(2)) {
        cut_nodes(1, 2);
        server_end(0);
        sentinel_end(0);
        run(STALE_MS);
        play_heal();
        await_primary();
    }
}

Test(shards, the_newest_replica_wins_although_the_other_one_does_not_reach_it)
{
    while (next_seed(3)) {
        const int stale = 1 + (int)(seed % 2), newest = 3 - stale;
        play_cut(SERVER(stale), SERVER(0), true);
        play_cut(stale, SERVER(newest), true);
        run(play_between(100, 8000));
        server_end(0);
        sentinel_end(0);
        await_primary();
        EXPECT(world_primary() == newest, "a write that a running replica had is lost");
    }
}

Test(shards, another_shards_node_at_the_primarys_address_is_no_rival)
{
    while (next_seed(2)) {
        server_end(0);
        sentinel_end(0);
        give_address_to_other_shard();
        await_primary();
    }
}

Test(shards, a_failover_takes_little_more_than_the_timeout)
{
    while (next_seed(0)) {
        server_end(0);
        if (seed % 4 < 2)
            sentinel_end(0);
        await_primary();
        if (play_traces)
            printf("no primary for %ld ms\n", (long)seen.unserved_ms);
        EXPECT(seen.unserved_ms < DOWN_AFTER_MS + 2000, "the failover is late");
    }
}

Test(shards, random_faults_lose_no_confirmed_write)
{
    while (next_seed(0)) {
        for (int faults = 0; faults < 5; faults++) {
            const int i = (int)play_between(0, shard_nodes);
            const int64_t kind = play_between(0, 8);
            if (play_random() % 3 == 0)
                play_heal();
            if (kind >= 4)
                break_any_link();
            if (kind == 3)
                close_client_port(i);
            if (kind <= 1)
                sentinel_end(i);
            if (kind == 0)
                server_end(i);
            servers[i].stopped = kind == 2;
            run(play_between(100, 12000));
            servers[i].stopped = false;
            if (kind == 0)
                server_start(i, KEPT_REGION);
            if (kind <= 1)
                sentinel_start(i, false);
        }
        heal();
    }
}
