/* test_groups.c - tests that a simulated group under sentinels survives crashes, partitions and
 * lost disks (see groups.h).
 *
 * Two primaries must never serve clients at once. Soon after each fault one must serve, and have
 * the data.
 *
 *     PLAY_TELLS=1 PLAY_SEED=7 tests/play/test_groups --filter 'groups/any*'  the sentinels' logs
 *     PLAY_SEED=1000 PLAY_SEEDS=500 tests/play/test_groups                    other seeds
 *     PLAY_RULE=KNOWN tests/play/test_groups --fail-fast  without that rule of topology/tbl_rules.h
 */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/topology/eligibility.h"
#include "sentinel/groups/failover.h"
#include "sentinel/groups/reconf.h"
#include "sentinel/groups/groups.h"
#include "tests/play/groups.h"

#define SEEDS 20       /* for each play */
#define BEGIN_MS 15000 /* until a new group has leases */
#define SOON_MS (DOWN_AFTER_MS + 2000)
#define START_MS (SOON_MS + 10000) /* sentinels also create an etcd cluster and find the group */

static uint64_t seed;

static uint64_t
number_of(const char *variable, uint64_t usual)
{
    const char *text = getenv(variable);
    return text ? strtoull(text, NULL, 10) : usual;
}

static uint64_t
first_seed(void)
{
    return number_of("PLAY_SEED", 1);
}

static uint64_t
last_seed(void)
{
    return first_seed() + number_of("PLAY_SEEDS", getenv("PLAY_SEED") ? 1 : SEEDS) - 1;
}

static void
begin(void)
{
    play_traces = getenv("PLAY_TELLS") != NULL;
    world_begin(seed);
    play_run_ms(BEGIN_MS);
    cr_assert(server_answers(0) && servers[0].v.primary_token,
        "seed %lu: the new group has no leader with a "
        "lease",
        (unsigned long)seed);
    world_split_brain = 0;
}

/* Checks that a primary with the data serves within that time, and that there were never two. */
static void
expect_primary(int64_t ms)
{
    int64_t waited = world_wait_primary(ms);
    cr_assert(waited >= 0, "seed %lu: nobody leads after %ld ms", (unsigned long)seed, (long)ms);
    cr_assert(world_split_brain == 0, "seed %lu: two servers answered", (unsigned long)seed);
    cr_assert(servers[world_primary()].content == DATA_FIRST, "seed %lu: the data are lost",
        (unsigned long)seed);
}

/* Checks that all other running servers replicate the primary, and have its data. */
static void
expect_replicas(int content)
{
    int primary = world_primary();
    for (int i = 0; i < SERVERS; i++)
        cr_assert(i == primary || !server_runs(i) ||
                (servers[i].role == primary && servers[i].content == content),
            "seed %lu: server %d does not follow, or has other data", (unsigned long)seed, i);
}

static void
end_sentinels(int from, int to)
{
    for (int i = from; i < to; i++)
        sentinel_end(i);
}

static void
start_sentinels(int from, int to, bool new)
{
    for (int i = from; i < to; i++)
        sentinel_start(i, new);
}

/* Switches all servers off. After a while those in the bit set `back` restart from their files. */
static void
restart_servers(unsigned back, enum kept kept)
{
    for (int i = 0; i < SERVERS; i++)
        server_end(i);
    play_run_ms(5000);
    for (int i = 0; i < SERVERS; i++)
        if (back & 1u << i)
            server_start(i, kept);
}

#define PLAY(name)                                                                                 \
    static void name(void);                                                                        \
    Test(groups, name)                                                                             \
    {                                                                                              \
        servers_vote = strncmp(#name, "voting", 6) == 0;                                           \
        servers_late = strncmp(#name, "joining", 7) == 0 ? 1u << 2 : 0;                            \
        for (seed = first_seed(); seed <= last_seed(); seed++) {                                   \
            begin();                                                                               \
            name();                                                                                \
        }                                                                                          \
    }                                                                                              \
    static void name(void)

PLAY(the_primary_dies)
{
    server_end(0);
    play_run_ms(100);
    expect_primary(SOON_MS);
}

/* The restarted server briefly reports that it is not the primary, which causes one failover. There
 * must be no second one. */
PLAY(a_primary_restarts_and_is_replaced_once)
{
    server_end(0);
    play_run_ms(play_between(100, 2500));
    server_start(0, KEPT_FILES);
    play_run_ms(100);
    expect_primary(SOON_MS);
    int primary = world_primary();
    uint64_t token = servers[primary].v.primary_token;
    play_run_ms(20000);
    cr_assert(world_primary() == primary && servers[primary].v.primary_token == token,
        "seed %lu: server %d led, and then %d", (unsigned long)seed, primary, world_primary());
}

/* Returns the sentinel that points the replicas to the new primary, or -1. */
static int
repointing_sentinel(void)
{
    for (int i = 0; i < FIRST_SENTINELS; i++)
        if (sentinels[i].groups->failover.state == FAILOVER_RECONFIGURING)
            return i;
    return -1;
}

/* This happens when another sentinel adds a server to the record. A real primary would step down if
 * a replica had a higher token than its own. */
PLAY(the_record_gets_a_new_token_before_a_replica_is_told)
{
    for (int i = 0; i < FIRST_SENTINELS; i++)
        sentinels[i].groups->parallel_syncs = 0; /* no replica is reconfigured yet */
    server_end(0);
    while (repointing_sentinel() < 0)
        play_run_ms(1);
    play_actor = repointing_sentinel();
    struct group *g = sentinels[play_actor].groups;
    int primary = server_at(g->failover.chosen->at.port), other = primary == 1 ? 2 : 1;
    g->record.epoch++;
    g->parallel_syncs = 1;
    reconf_replicas(g);
    for (int ms = 0; ms < SOON_MS && servers[other].role != primary; ms++)
        play_run_ms(1);
    cr_assert(servers[other].role == primary &&
            servers[other].disk.promised <= servers[primary].v.primary_token,
        "seed %lu: the follower was not told, or with a token that its leader lacks",
        (unsigned long)seed);
}

PLAY(the_last_server_goes_on)
{
    server_end(0);
    play_run_ms(100);
    expect_primary(SOON_MS);
    play_run_ms(5000);
    server_end(world_primary());
    play_run_ms(100);
    expect_primary(SOON_MS);
}

PLAY(all_restart_and_the_sentinels_keep_their_disks)
{
    end_sentinels(0, FIRST_SENTINELS);
    restart_servers(7, KEPT_FILES);
    start_sentinels(0, FIRST_SENTINELS, false);
    expect_primary(START_MS);
}

PLAY(all_restart_and_the_sentinels_have_new_disks)
{
    end_sentinels(0, FIRST_SENTINELS);
    restart_servers(7, KEPT_FILES);
    start_sentinels(0, FIRST_SENTINELS, true);
    expect_primary(START_MS);
    play_run_ms(20000);
    expect_replicas(DATA_FIRST);
}

PLAY(all_restart_and_a_replica_stays_away)
{
    end_sentinels(0, FIRST_SENTINELS);
    restart_servers(3, KEPT_FILES);
    start_sentinels(0, FIRST_SENTINELS, true);
    expect_primary(START_MS + 10000);
}

PLAY(all_restart_and_the_primary_stays_away)
{
    end_sentinels(0, FIRST_SENTINELS);
    restart_servers(6, KEPT_FILES);
    start_sentinels(0, FIRST_SENTINELS, false);
    expect_primary(START_MS + 10000);
}

PLAY(new_sentinels_know_only_a_server_that_never_returns)
{
    end_sentinels(0, FIRST_SENTINELS);
    restart_servers(6, KEPT_FILES);
    start_sentinels(0, FIRST_SENTINELS, true);
    expect_primary(START_MS + 10000);
    play_run_ms(20000);
    expect_replicas(DATA_FIRST);
}

PLAY(all_sentinels_are_replaced_and_later_the_primary_dies)
{
    end_sentinels(0, FIRST_SENTINELS);
    start_sentinels(0, FIRST_SENTINELS, true);
    play_run_ms(20000);
    expect_primary(0);
    server_end(0);
    play_run_ms(100);
    expect_primary(SOON_MS);
}

PLAY(all_sentinels_are_replaced_and_the_primary_dies_at_any_time)
{
    end_sentinels(0, FIRST_SENTINELS);
    start_sentinels(0, FIRST_SENTINELS, true);
    play_run_ms(play_between(0, 12000));
    server_end(0);
    play_run_ms(100);
    expect_primary(START_MS + 10000);
}

/* The new etcd cluster has no record of the possible successors yet. */
PLAY(a_new_etcd_has_just_got_the_primary_which_dies)
{
    char last[sizeof servers[0].disk.memory.etcd];
    memcpy(last, servers[0].disk.memory.etcd, sizeof last);
    end_sentinels(0, FIRST_SENTINELS);
    start_sentinels(0, FIRST_SENTINELS, true);
    while (strcmp(servers[0].disk.memory.etcd, last) == 0)
        play_run_ms(10);
    play_run_ms(play_between(0, 1000));
    server_end(0);
    play_run_ms(100);
    expect_primary(START_MS + 10000);
}

PLAY(sentinels_come_back_elsewhere_and_later_the_primary_dies)
{
    end_sentinels(0, FIRST_SENTINELS);
    start_sentinels(FIRST_SENTINELS, SENTINELS, true);
    play_run_ms(40000);
    expect_primary(0);
    server_end(0);
    play_run_ms(100);
    expect_primary(SOON_MS);
}

PLAY(the_primary_dies_long_before_the_sentinels_return)
{
    end_sentinels(0, FIRST_SENTINELS);
    server_end(0);
    play_run_ms(20 * DOWN_AFTER_MS);
    start_sentinels(0, FIRST_SENTINELS, false);
    expect_primary(START_MS);
}

PLAY(voting_servers_lose_their_primary_long_before_the_sentinels_return)
{
    end_sentinels(0, FIRST_SENTINELS);
    server_end(0);
    play_run_ms(20 * DOWN_AFTER_MS);
    start_sentinels(0, FIRST_SENTINELS, false);
    expect_primary(START_MS);
}

PLAY(voting_servers_get_new_sentinels_and_lose_their_primary)
{
    end_sentinels(0, FIRST_SENTINELS);
    start_sentinels(0, FIRST_SENTINELS, true);
    play_run_ms(20000);
    server_end(0);
    play_run_ms(100);
    expect_primary(SOON_MS);
}

PLAY(sentinels_are_replaced_one_by_one)
{
    for (int i = 0; i < FIRST_SENTINELS; i++) {
        sentinel_end(i);
        sentinel_start(FIRST_SENTINELS + i, true);
        play_run_ms(20000);
    }
    expect_primary(0);
    server_end(0);
    play_run_ms(100);
    expect_primary(SOON_MS);
}

/* One side of a partition has the old etcd cluster and the primary. The other has new sentinels and
 * the replicas. */
PLAY(a_new_etcd_beside_the_old_one)
{
    for (int a = 0; a < NODES; a++)
        for (int b = 0; b < NODES; b++)
            if ((a < FIRST_SENTINELS || a == SERVER(0)) != (b < FIRST_SENTINELS || b == SERVER(0)))
                play_cut(a, b, true);
    start_sentinels(FIRST_SENTINELS, SENTINELS, true);
    play_run_ms(120000);
    expect_primary(0);
    for (int a = 0; a < NODES; a++)
        for (int b = 0; b < NODES; b++)
            play_cut(a, b, false);
    play_run_ms(30000);
    expect_primary(0);
    expect_replicas(DATA_FIRST);
}

PLAY(the_primary_is_emptied_while_sentinels_are_new)
{
    end_sentinels(0, FIRST_SENTINELS);
    start_sentinels(0, FIRST_SENTINELS, true);
    play_run_ms(play_between(200, 6000));
    server_end(0);
    play_run_ms(play_between(0, 1000));
    server_start(0, KEPT_NOTHING);
    play_run_ms(START_MS + 10000);
    expect_primary(0);
    expect_replicas(DATA_FIRST);
}

/* ---- shards of a cluster, whose sentinels are the nodes' agents (sentinel/node) ---- */

static bool
never(const struct member *m)
{
    (void)m;
    return false;
}

static void
describe_shard(const struct group *g, struct eligibility_group *facts)
{
    (void)g;
    facts->is_cluster = true; /* with cluster-replica-validity-factor 0 */
}

static void
describe_replica(const struct member *m, struct eligibility_server *facts)
{
    (void)m;
    facts->manual = false;
}

static bool
admit(const struct group *g, const char *host, int port)
{
    (void)g;
    (void)host;
    (void)port;
    return true;
}

static void
take_nothing(struct sentinel *s, const struct store_item *item)
{
    (void)s;
    (void)item;
}

static void
begin_nothing(struct sentinel *s)
{
    (void)s;
}

static json_t *
report_nothing(struct sentinel *s)
{
    (void)s;
    return NULL;
}

static void
read_nothing(const struct sentinel *s, struct report *to, const json_t *value)
{
    (void)s;
    (void)to;
    (void)value;
}

/* groups_shards.c tests the real failure detection. */
static bool
confirm_down(const struct group *g)
{
    (void)g;
    return true;
}

static struct member *
find_nobody(const struct group *g, const char *id)
{
    (void)g, (void)id;
    return NULL;
}

static void
make_agents(void)
{
    static const struct node_hooks hooks = {take_nothing, begin_nothing, report_nothing,
        read_nothing, confirm_down, admit, never, describe_shard, describe_replica, never,
        .find_member = find_nobody};
    static int node; /* sentinel/groups only asks whether there is one */
    for (int i = 0; i < FIRST_SENTINELS; i++) {
        sentinels[i].hooks = &hooks;
        sentinels[i].node = (struct node *)&node;
        sentinels[i].groups->quorum = 1;
    }
    play_run_ms(5000);
}

/* Acts as the emptied server's own agent, which knows no cluster yet. If another node's agent
 * manages the server, it promotes the server under a token of its own, and then makes it unmanaged
 * (own_server.c). */
static void
promote_alone(struct server *x)
{
    if (!server_runs((int)(x - servers)) || !x->disk.managed || x->role == PRIMARY)
        return;
    server_promise(x, x->v.promised + 1);
    server_promote(x);
    x->v.primary_token = 0;
    x->disk.managed = false;
}

/* Its files do not record which primary wrote them (votes_loaded). */
PLAY(a_master_with_its_files_leads_when_its_replicas_are_dead)
{
    make_agents();
    server_end(1);
    server_end(2);
    play_run_ms(play_between(100, 8000));
    server_end(0);
    play_run_ms(play_between(0, 1000));
    server_start(0, KEPT_FILES);
    servers[0].v.data = servers[0].v.last_primary_token = 0;
    expect_primary(START_MS + 10000);
}

PLAY(an_emptied_master_never_leads_while_its_replicas_stand_still)
{
    make_agents();
    server_end(0);
    play_run_ms(play_between(0, 1000));
    server_start(0, KEPT_NOTHING);
    servers[1].stopped = servers[2].stopped = true;
    for (int64_t ms = play_between(0, 15000); ms > 0; ms -= 100) {
        play_run_ms(100);
        if (play_random() % 8 == 0)
            promote_alone(&servers[0]);
    }
    servers[1].stopped = servers[2].stopped = false;
    play_run_ms(START_MS);
    cr_assert(servers[1].content == DATA_FIRST && servers[2].content == DATA_FIRST,
        "seed %lu: the replicas have copied the emptiness", (unsigned long)seed);
    cr_assert(servers[1].role == PRIMARY || servers[2].role == PRIMARY,
        "seed %lu: no replica leads", (unsigned long)seed);
}

/* Partitions the network into the nodes of the bit set `side` and all others. */
static void
split_network(unsigned side)
{
    for (int a = 0; a < NODES; a++)
        for (int b = 0; b < a; b++)
            play_cut(a, b, (side >> a & 1) != (side >> b & 1));
}

/* The old primary still has its lease when the successor is ready. */
PLAY(a_primary_that_is_cut_off_is_changed_by_order)
{
    play_isolate(SERVER(0), true);
    play_actor = 0;
    cr_assert(failover_request(sentinels[0].groups, NULL, false) == NULL);
    play_run_ms(10000);
    expect_primary(0);
    play_isolate(SERVER(0), false);
    play_run_ms(20000);
    expect_primary(0);
    expect_replicas(DATA_FIRST);
}

/* Its clients would write until its lease ends, and lose all of that. */
PLAY(a_planned_failover_keeps_a_live_primary_that_the_sentinel_cannot_pause)
{
    for (int i = 0; i < FIRST_SENTINELS; i++)
        sentinels[i].groups->down_after_ms = 30000;
    play_run_ms(15000);
    servers[0].full = true;
    servers[0].process++; /* the sentinel notices that only after the order */
    play_actor = 0;
    cr_assert(failover_request(sentinels[0].groups, NULL, false) == NULL);
    play_run_ms(3000);
    servers[0].full = false;
    play_run_ms(45000);
    cr_assert(world_primary() == 0, "seed %lu: writes are lost", (unsigned long)seed);
}

PLAY(a_replica_with_priority_0_never_leads)
{
    servers[1].zero_priority = true;
    play_run_ms(3000); /* sentinels hear of it */
    server_end(0);
    play_run_ms(100);
    expect_primary(SOON_MS);
    server_end(2);
    play_run_ms(30000);
    cr_assert(
        world_primary() < 0, "seed %lu: it leads though its priority is 0", (unsigned long)seed);
    server_start(2, KEPT_FILES);
    expect_primary(START_MS + 10000); /* its files may lack what the other one has */
}

/* The old primary still reaches its first replica, and would not learn of the new server's
 * promotion. */
PLAY(joining_server_is_cut_off_with_the_sentinels)
{
    server_start(2, KEPT_NOTHING);
    play_run_ms(play_between(0, 5000));
    split_network(1u << SERVER(0) | 1u << SERVER(1));
    play_run_ms(30000);
    expect_primary(SOON_MS);
    split_network(0);
    play_run_ms(30000);
    expect_primary(0);
    expect_replicas(DATA_FIRST);
}

/* A primary with a new token serves no client until it has a lease under that token. */
PLAY(joining_server_is_cut_off_when_the_primary_has_just_heard_of_it)
{
    uint64_t token = servers[0].disk.promised;
    server_start(2, KEPT_NOTHING);
    while (servers[0].disk.promised == token)
        play_run_ms(1);
    play_run_ms(play_between(20, 60));
    split_network(1u << SERVER(0) | 1u << SERVER(1));
    play_run_ms(30000);
    expect_primary(SOON_MS);
}

PLAY(joining_server_leads_when_the_others_are_gone)
{
    server_start(2, KEPT_NOTHING);
    play_run_ms(play_between(15000, 20000)); /* sentinels look for new replicas every ten seconds */
    server_end(0);
    play_run_ms(100);
    expect_primary(SOON_MS);
    play_run_ms(5000);
    server_end(1);
    play_run_ms(100);
    expect_primary(SOON_MS);
}

/* Runs SENTINEL RESET on each sentinel. */
static void
reset_sentinels(void)
{
    for (int i = 0; i < FIRST_SENTINELS; i++) {
        play_actor = i;
        failover_reset(sentinels[i].groups);
        play_run_ms(play_between(1, 2000));
    }
}

/* Perhaps the sentinels have just been restarted. */
static void
forget_dead_server(void)
{
    server_end(1);
    play_run_ms(play_between(0, 30000));
    if (play_random() % 2) {
        end_sentinels(0, FIRST_SENTINELS);
        start_sentinels(0, FIRST_SENTINELS, false);
    }
    play_run_ms(play_between(5000, 35000));
    reset_sentinels();
    play_run_ms(40000);
    expect_primary(0);
    for (int i = 0; i < FIRST_SENTINELS; i++)
        cr_assert(member_count(sentinels[i].groups) == 1,
            "seed %lu: sentinel %d has %u followers, and one lives", (unsigned long)seed, i,
            member_count(sentinels[i].groups));
}

PLAY(a_dead_server_is_forgotten)
{
    forget_dead_server();
}

PLAY(voting_servers_forget_a_dead_one)
{
    forget_dead_server();
}

/* The sentinels do not know that one server was removed from quorum-members. */
PLAY(voting_servers_lose_their_primary_and_one_has_no_vote)
{
    servers[1 + seed % 2].unlisted = true;
    server_end(0);
    play_run_ms(100);
    expect_primary(SOON_MS);
}

static void
expect_all_name(int primary)
{
    for (int i = 0; i < FIRST_SENTINELS; i++)
        cr_assert(
            !sentinel_runs[i] || sentinels[i].groups->primary->at.port == server_port(primary),
            "seed %lu: sentinel %d names another leader", (unsigned long)seed, i);
}

/* The sentinel that runs a failover gets SENTINEL RESET at a random step of it. */
static void
reset_during_failover(void)
{
    enum failover_step step = (enum failover_step)play_between(
        FAILOVER_CLAIMING, FAILOVER_RECONFIGURING + 1);
    int acting = -1;
    server_end(0);
    for (int ms = 0; acting < 0 && ms < SOON_MS; ms++) {
        play_run_ms(1);
        for (int i = 0; i < FIRST_SENTINELS; i++)
            acting = sentinels[i].groups->failover.state >= step ? i : acting;
    }
    if (acting >= 0) { /* else the servers elected a primary before any sentinel acted */
        play_actor = acting;
        failover_reset(sentinels[acting].groups);
    }
    play_run_ms(sentinels[0].groups->failover_timeout_ms + SOON_MS);
    expect_primary(SOON_MS);
    expect_all_name(world_primary());
}

PLAY(a_sentinel_is_reset_during_its_failover)
{
    reset_during_failover();
}

PLAY(voting_servers_have_a_sentinel_that_is_reset_during_its_failover)
{
    reset_during_failover();
}

/* The sentinels report the new primary long before down-after-milliseconds, even if etcd is lost,
 * and none of them demotes it. */
PLAY(voting_servers_hand_over_before_their_primary_ends)
{
    int next = 1 + (int)(seed % 2);
    if (seed % 3 == 0)
        end_sentinels(1, FIRST_SENTINELS);
    play_run_ms(play_between(0, 10000));
    server_hand_over(0, next);
    play_run_ms(play_between(0, 300));
    server_end(0);
    play_run_ms(DOWN_AFTER_MS / 3);
    expect_all_name(next);
    play_run_ms(15000);
    expect_all_name(next);
    cr_assert(world_primary() == next, "seed %lu: the leader was changed", (unsigned long)seed);
}

/* The primary reports one address of a replica, and an operator has configured the other. */
PLAY(voting_servers_with_two_addresses_are_listed_once)
{
    const char *wrong;
    struct group *g = sentinels[0].groups;
    servers[1].has_two_addresses = true;
    member_add(g, server_ip(1), server_own_port(1), &wrong);
    play_run_ms(3000);
    for (int second = 0; second < 25; second++, play_run_ms(1000))
        cr_assert(member_count(g) == SERVERS - 1, "seed %lu: a server is listed twice",
            (unsigned long)seed);
}

/* The group drops a dead server after ten minutes. The server returns at that moment, and is cut
 * off together with the sentinels. */
PLAY(a_server_returns_when_the_group_gives_it_up)
{
    if (seed % 4) /* ten minutes are slow to simulate */
        return;
    server_end(2);
    play_run_ms(play_between(600000, 610000));
    server_start(2, KEPT_REGION);
    play_run_ms(play_between(0, 2000));
    split_network(1u << SERVER(0) | 1u << SERVER(1));
    play_run_ms(30000);
    expect_primary(SOON_MS);
    split_network(0);
    play_run_ms(30000);
    expect_primary(0);
    expect_replicas(DATA_FIRST);
}

/* ---- random faults --------------------------------------------------------------------------- */

#define ROUNDS 40

enum fault {
    SERVER_DIES,
    SERVER_STOPS,
    SERVER_CUT,
    SERVER_MOVES,
    SENTINEL_ENDS,
    SENTINEL_CUT,
    SPLIT,
    FAULTS
};

static bool has_moved;

static void
move(int i)
{
    has_moved = true;
    server_move(i);
}

/* The old address counts as a server until SENTINEL RESET. */
static void
forget_old_address(void)
{
    if (!has_moved)
        return;
    play_run_ms(30000);
    reset_sentinels();
    play_run_ms(20000);
    has_moved = false;
}

/* lost: servers that come back without files, in this round. */
static void
make_fault(enum fault what, unsigned *lost)
{
    int server = (int)(play_random() % SERVERS), sentinel = (int)(play_random() % FIRST_SENTINELS);
    if (play_traces)
        printf("%9.3f ---- fault %d, server %d, sentinel %d\n", play_seconds(), (int)what, server,
            sentinel);
    if (what == SERVER_DIES && !servers[server].dead) {
        server_end(server);
        *lost |= play_random() % 8 == 0 ? 1u << server : 0;
    } else if (what == SERVER_STOPS) {
        servers[server].stopped = true;
    } else if (what == SERVER_CUT) {
        play_isolate(SERVER(server), true);
    } else if (what == SERVER_MOVES) {
        move(server);
    } else if (what == SENTINEL_ENDS && sentinel_runs[sentinel]) {
        sentinel_end(sentinel);
    } else if (what == SENTINEL_CUT) {
        play_isolate(sentinel, true);
    } else if (what == SPLIT) {
        split_network((unsigned)play_random());
    }
}

/* new: stopped sentinels return with empty disks. That needs servers that store their group, which
 * those of the previous version do not. */
static void
repair(unsigned lost, bool new)
{
    for (int i = 0; i < SERVERS; i++) {
        bool files = play_random() % 2;
        servers[i].stopped = false;
        if (servers[i].dead)
            server_start(i, lost == 1u << i ? KEPT_NOTHING : files ? KEPT_FILES : KEPT_REGION);
    }
    split_network(0);
    for (int i = 0; i < FIRST_SENTINELS; i++)
        if (!sentinel_runs[i])
            sentinel_start(i, new);
}

Test(groups, any_faults)
{
    for (seed = first_seed(); seed <= last_seed(); seed++) {
        begin();
        has_moved = false;
        for (int round = 0; round < ROUNDS; round++) {
            unsigned lost = 0;
            for (int64_t n = play_between(1, 5); n > 0; n--) {
                make_fault((enum fault)(play_random() % FAULTS), &lost);
                play_run_ms(play_between(1, 8000));
            }
            repair(lost, play_random() % 2);
            expect_primary(45000); /* etcd may be lost, which takes long to detect */
            play_run_ms(play_between(5000, 30000));
            forget_old_address();
        }
    }
}
