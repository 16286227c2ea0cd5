/* groups_etcd_restore.c - tests that a group still fails over after its etcd was restored from a
 * backup (see groups.h). Part of test_groups.
 */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"
#include "tests/play/etcd.h"
#include "tests/play/groups.h"

#define SEEDS 20
#define BEGIN_MS 15000
#define FAILOVER_MS (DOWN_AFTER_MS + 10000)
#define BUMP 1000000

static uint64_t seed;

#define EXPECT(condition, what) cr_assert(condition, "seed %lu: " what, (unsigned long)seed)

static struct etcd *
live_etcd(void)
{
    return etcd_store(&sentinels[0])->etcd;
}

static void
expect_agreement(void)
{
    const int primary = world_primary();
    int64_t revision;
    EXPECT(primary >= 0 && world_split_brain == 0, "not exactly one primary");
    EXPECT(servers[primary].content == DATA_FIRST, "the data are lost");
    for (int i = 0; i < FIRST_SENTINELS; i++)
        EXPECT(group_primary_address(sentinels[i].groups)->port == server_port(primary),
            "a sentinel names another primary");
    char key[sizeof GROUP_KEY + GROUP_NAME_MAX];
    snprintf(key, sizeof key, GROUP_KEY "%s", sentinels[0].groups->name);
    const json_t *record = etcd_get(live_etcd(), key, &revision);
    EXPECT(json_integer_value(json_object_get(record, "port")) == server_port(primary),
        "etcd names another primary");
}

static void
fail_over(void)
{
    const int old = world_primary();
    EXPECT(old >= 0, "no primary");
    server_end(old);
    play_run_ms(FAILOVER_MS);
    expect_agreement();
    server_start(old, KEPT_REGION);
    play_run_ms(BEGIN_MS);
}

/* The backup is older than the last failover, or than the group. The primary may fail before any
 * sentinel has noticed the restore. */
static void
restore_etcd(void)
{
    struct etcd *backup = etcd_create();
    world_begin(seed);
    play_run_ms(BEGIN_MS);
    world_split_brain = 0;
    if (play_random() % 4)
        etcd_copy(backup, live_etcd(), 0);
    fail_over();
    etcd_copy(live_etcd(), backup, play_random() % 4 ? BUMP : 0);
    etcd_destroy(backup);
    if (play_random() % 2) {
        play_run_ms(FAILOVER_MS);
        expect_agreement();
    }
    play_run_ms(play_between(0, 1500));
    fail_over();
}

static void
write_negative_epoch(void)
{
    char key[sizeof GROUP_KEY + GROUP_NAME_MAX];
    int64_t revision;
    world_begin(seed);
    play_run_ms(BEGIN_MS);
    world_split_brain = 0;
    snprintf(key, sizeof key, GROUP_KEY "%s", sentinels[0].groups->name);
    json_t *record = json_deep_copy(etcd_get(live_etcd(), key, &revision));
    json_object_set_new(record, "epoch", json_integer(seed % 2 ? -1 : INT64_MIN));
    etcd_put(live_etcd(), key, record);
    play_run_ms(BEGIN_MS);
    for (int i = 0; i < FIRST_SENTINELS; i++)
        EXPECT(sentinels[i].epoch <= INT64_MAX, "a sentinel has taken the epoch");
    fail_over();
}

static void
play_seeds(void (*play)(void))
{
    const char *only = getenv("PLAY_SEED"), *many = getenv("PLAY_SEEDS");
    const uint64_t first = only ? strtoull(only, NULL, 10) : 1;
    const uint64_t count = many ? strtoull(many, NULL, 10) : only ? 1 : SEEDS;
    play_traces = getenv("PLAY_TELLS") != NULL;
    etcd_is_external = true;
    for (seed = first; seed < first + count; seed++)
        play();
}

Test(groups_etcd, a_group_with_leases_fails_over_after_a_restore_of_etcd)
{
    play_seeds(restore_etcd);
}

Test(groups_etcd, a_group_that_votes_fails_over_after_a_restore_of_etcd)
{
    servers_vote = true;
    play_seeds(restore_etcd);
}

Test(groups_etcd, a_group_fails_over_after_somebody_has_written_a_negative_epoch)
{
    play_seeds(write_negative_epoch);
}
