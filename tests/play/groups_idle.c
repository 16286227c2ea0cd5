/* groups_idle.c - tests that the sentinels of a voting group hardly write to etcd, and still know
 * at each moment which of them are alive (sentinel/groups/keepalive.h). Part of test_groups.
 */
#include <criterion/criterion.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"
#include "tests/play/etcd.h"
#include "tests/play/groups.h"

#define SEEDS 20
#define BEGIN_MS 20000
#define STEP_MS 10
#define NOTICED_MS 3500 /* three periods on the slowest clock */
#define SETTLE_MS 6000
#define QUIET_MS 45000
#define QUIET_WRITES 12 /* one in five seconds, on the fastest clock */
#define PROBE_MS 7500   /* five seconds and a period, on the slowest */
#define SPARE 3         /* a fourth sentinel, without an etcd member */

#define EXPECT(condition) cr_assert(condition, "seed %" PRIu64 ": %s", seed, #condition)

static uint64_t seed, last;

/* Starts a group for the next seed, and runs it to a drawn moment. False: that was the last. */
static bool
next_group(void)
{
    const char *only = getenv("PLAY_SEED"), *many = getenv("PLAY_SEEDS");
    if (seed++ == 0) {
        seed = only ? strtoull(only, NULL, 10) : 1;
        last = seed + (many ? strtoull(many, NULL, 10) : only ? 1 : SEEDS);
    }
    if (seed >= last)
        return false;
    play_traces = getenv("PLAY_TELLS") != NULL;
    servers_vote = true;
    etcd_is_full = false;
    world_begin(seed);
    play_run_ms(BEGIN_MS + play_between(0, 2000));
    return true;
}

static bool
sees(int reader, int other)
{
    const struct other_sentinel *o = other_find(&sentinels[reader], sentinels[other].id);
    play_actor = reader;
    return o && consensus_is_alive(&sentinels[reader], o);
}

static int64_t
heartbeat_revision(int i)
{
    char key[sizeof "sentinel/" + SENTINEL_ID];
    int64_t revision;
    snprintf(key, sizeof key, "sentinel/%s", sentinels[i].id);
    etcd_get(etcd_store(&sentinels[0])->etcd, key, &revision);
    return revision;
}

static int64_t
newest_heartbeat(void)
{
    int64_t newest = 0;
    for (int i = 0; i < SENTINELS; i++)
        if (sentinel_runs[i] && heartbeat_revision(i) > newest)
            newest = heartbeat_revision(i);
    return newest;
}

/* Meanwhile no running sentinel may miss another. Returns how often they have written. */
static unsigned
run_watched(int64_t ms)
{
    unsigned count = 0;
    for (; ms > 0; ms -= STEP_MS) {
        const int64_t before = newest_heartbeat();
        play_run_ms(STEP_MS);
        count += (unsigned)(newest_heartbeat() - before);
        for (int a = 0; a < SENTINELS; a++)
            for (int b = 0; b < SENTINELS; b++)
                EXPECT(a == b || !sentinel_runs[a] || !sentinel_runs[b] || sees(a, b));
    }
    return count;
}

static void
expect_quiet(void)
{
    run_watched(SETTLE_MS);
    EXPECT(run_watched(QUIET_MS) <= QUIET_WRITES);
}

Test(groups_idle, the_group_writes_once_in_five_seconds)
{
    while (next_group()) {
        EXPECT(run_watched(QUIET_MS) <= QUIET_WRITES);
        EXPECT(run_watched(PROBE_MS) >= 1);
    }
}

Test(groups_idle, heartbeats_go_through_etcd_before_a_broken_link_is_missed)
{
    while (next_group()) {
        play_break((int)seed % 2, 1 - (int)seed % 2, seed & 2 ? LINK_DROPS : LINK_FIREWALL);
        run_watched(3 * SETTLE_MS);
        play_heal();
        expect_quiet();
    }
}

Test(groups_idle, a_dead_or_isolated_sentinel_is_missed_after_three_periods)
{
    while (next_group()) {
        if (seed % 2)
            sentinel_end(2);
        else
            play_isolate(2, true);
        play_run_ms(NOTICED_MS);
        EXPECT(!sees(0, 2) && !sees(1, 2) && sees(0, 1) && sees(1, 0));
    }
}

Test(groups_idle, a_sentinel_without_etcd_is_missed_by_one_that_it_reaches)
{
    while (next_group()) {
        sentinel_start(SPARE, true);
        play_run_ms(BEGIN_MS);
        expect_quiet();
        play_cut(SPARE, 0, true);
        play_cut(SPARE, 1, true);
        play_run_ms(NOTICED_MS);
        EXPECT(!sees(2, SPARE));
    }
}

Test(groups_idle, a_sentinel_that_is_long_gone_causes_no_writes_and_may_return)
{
    while (next_group()) {
        sentinel_end(2);
        play_run_ms(MEMBER_TIMEOUT_MS * 5 / 4);
        expect_quiet();
        sentinel_start(2, false);
        play_run_ms(2900); /* it must not conclude that the others are gone */
        expect_quiet();
    }
}

Test(groups_idle, a_full_etcd_counts_as_silent_after_the_probes)
{
    while (next_group()) {
        etcd_is_full = true;
        play_run_ms(2 * PROBE_MS + NOTICED_MS);
        for (play_actor = 0; play_actor < FIRST_SENTINELS; play_actor++)
            EXPECT(!consensus_is_fresh(&sentinels[play_actor]));
        etcd_is_full = false;
        play_run_ms(BEGIN_MS);
        expect_quiet();
    }
}

Test(groups_idle, sentinels_write_before_the_primary_counts_as_down)
{
    while (next_group()) {
        const int64_t before = heartbeat_revision(0);
        servers[world_primary()].stopped = true;
        play_run_ms(DOWN_AFTER_MS * 3 / 4);
        EXPECT(heartbeat_revision(0) != before && !sentinels[0].groups->primary->down);
    }
}
