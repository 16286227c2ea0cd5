/* groups_losses.c - see groups_losses.h. */
#include "tests/play/groups_losses.h"

#include <stdlib.h>
#include <string.h>

#include "sentinel/groups/candidates.h"
#include "sentinel/groups/failover.h"

#define SEEDS 8
#define BEGIN_MS 20000

uint64_t seed;
static uint64_t last_seed;
static int nodes;

enum in_sync_state
state_of(int i, int sentinel)
{
    const struct group *g = sentinels[sentinel].groups;
    return g ? in_sync_state_of(&g->record.in_sync, writes_node_id(i)) : IN_SYNC_UNLISTED;
}

/* Would /ready succeed on each node? */
bool
all_are_synced(void)
{
    for (int i = 0; i < nodes; i++)
        if (state_of(i, i) != IN_SYNC_SYNCED || !servers[i].v.complete ||
            !(servers[i].linked || server_answers(i)))
            return false;
    return true;
}

void
expect_writes(void)
{
    const int64_t since = play_now + 20 * MS;
    RUN_UNTIL(writes.replied > since, BACK_MS);
    EXPECT(!writes.are_lost, "acknowledged writes are lost");
    EXPECT(writes.replied > since, "the shard takes no writes");
    EXPECT(world_split_brain == 0, "two servers answered");
}

void
expect_recovery(void)
{
    expect_writes();
    RUN_UNTIL(all_are_synced(), BACK_MS);
    EXPECT(all_are_synced(), "a replica stays out of sync");
    expect_writes();
}

void
expect_wait(int sentinel, const char *words)
{
    char text[FAILOVER_RESULT_TEXT];
    RUN_UNTIL(world_primary() >= 0, WAIT_MS);
    EXPECT(world_primary() < 0, "a node leads that may lack acknowledged writes");
    play_actor = sentinel;
    EXPECT(candidates_explain_wait(sentinels[sentinel].groups, text, sizeof text) &&
            strstr(text, words),
        "the operator is not told what to do");
}

bool
losses_next_seed(int count, bool is_cluster, struct durability durability)
{
    const char *only = getenv("PLAY_SEED"), *many = getenv("PLAY_SEEDS");
    if (seed++ == 0) {
        seed = only ? strtoull(only, NULL, 10) : 1;
        last_seed = seed + (many ? strtoull(many, NULL, 10) : only ? 1 : SEEDS);
    }
    if (seed >= last_seed)
        return false;
    play_traces = getenv("PLAY_TELLS") != NULL;
    nodes = count;
    shard_nodes = is_cluster ? count : 0;
    servers_late = nodes == 2 ? 1u << 2 : 0;
    servers_durability = durability;
    world_begin(seed);
    writes.are_played = true;
    writes.is_auto = durability.write_quorum == 1;
    play_run_ms(BEGIN_MS + play_between(0, 1000));
    EXPECT(server_answers(0) && all_are_synced(), "the new shard is not in sync");
    writes.pause = world_split_brain = 0;
    return true;
}

void
stop(int i)
{
    server_end(i);
    if (sentinel_runs[i])
        sentinel_end(i);
}

void
start(int i, enum kept kept)
{
    server_start(i, kept);
    if (!sentinel_runs[i])
        sentinel_start(i, false);
}

void
shut_down(int i)
{
    servers[i].ends = true;
    for (int ms = 0; shard_nodes && ms < 8000 && !agent_allows_stop(i); ms += 100)
        play_run_ms(100);
    stop(i);
}

void
drop_replica(int i)
{
    play_cut(SERVER(i), SERVER(0), true);
    play_run_ms(4000);
    EXPECT(state_of(i, 0) == IN_SYNC_UNLISTED, "a silent replica stays listed");
}

void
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
    const int i = (int)play_between(0, nodes), other = (i + 1) % nodes;
    writes.is_idle = play_random() % 4 == 0;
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

void
draw_faults(void)
{
    static const int64_t pauses_ms[] = {30, 500, 3000, 8000};
    for (int n = 0; n < 30; n++) {
        draw_fault();
        play_run_ms(play_between(0, pauses_ms[play_random() % 4]));
        EXPECT(!writes.are_lost, "acknowledged writes are lost");
    }
    play_heal();
    writes.is_idle = false;
    for (int i = 0; i < nodes; i++) {
        servers[i].lag = 0;
        if (servers[i].dead)
            restart_somehow(i);
    }
    expect_recovery();
}
