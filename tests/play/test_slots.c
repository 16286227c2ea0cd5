/* test_slots.c - tests slot migration in a simulated cluster whose nodes suffer faults (see
 * slots.h).
 *
 * At any moment at most one node takes writes of a key, and a client that gets a reply reads the
 * last value written. Soon after the faults each key is served. Once resharding has stopped,
 * redis-cli --cluster fix brings all keys of each slot together.
 *
 * One case is not simulated. An interrupted MIGRATE can leave a copy on the target. That copy
 * becomes valid again if a client deletes the key on the owner, during the transfer or later,
 * before MIGRATE sends it again (docs/details/cluster.md). So clients delete no such key here, and
 * none while fix moves keys back.
 *
 *     PLAY_SEED=7 PLAY_SEEDS=1000 tests/play/test_slots  1000 clusters, from seed 7 on
 *     PLAY_RULE=STRUCK tests/play/test_slots             without that rule of topology/tbl_rules.h
 *     PLAY_TELLS=1 PLAY_SEED=7 PLAY_SEEDS=1 ...          the nodes' logs
 */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/play/slots.h"
#include "lib/topology/rule.h"

#define SEEDS 30
#define ROUNDS 8
#define TICK 5 /* ms */
#define DOWN_AFTER_MS 3000
#define BEGIN_MS 3000
#define SERVED_MS 20000 /* after faults; an old primary may have released slots */
#define FIXED_MS 120000

enum rule rule_left_out;
static uint64_t seed;
static int64_t missed[GROUPS]; /* since when the group's primary is unreachable; 0: it is not */

bool
odds(int percent)
{
    return play_between(0, 100) < percent;
}

int
group_of(int node)
{
    return node % GROUPS;
}

int
partner_of(int node)
{
    return (node + GROUPS) % SERVERS;
}

const char *
node_id(int i)
{
    static char id[SERVERS][SENTINEL_ID + 1];
    snprintf(id[i], sizeof id[i], "%040d", i + 1);
    return id[i];
}

int
node_of(const char *id)
{
    return atoi(id + SENTINEL_ID - 2) - 1;
}

/* ---- failovers ------------------------------------------------------------------------------- */

static bool
is_here(int i)
{
    return !servers[i].dead && !servers[i].cut;
}

static void
promote(int group, int i)
{
    primary[group] = i;
    servers[i].began = agents_set_primary(group, i);
    if (play_traces)
        printf("%9.3f node %d leads\n", play_seconds(), i);
}

/* A promotion needs etcd and a running agent of the group. */
static bool
may_promote(int i)
{
    return is_here(i) && (agent_runs(i) || agent_runs(partner_of(i))) && !etcd_silent;
}

/* Promotes the replica of an unreachable primary, whose lease has expired by then. */
static void
elect(void)
{
    for (int g = 0; g < GROUPS; g++) {
        int other = partner_of(primary[g]);
        if (is_here(primary[g])) {
            missed[g] = 0;
            continue;
        }
        missed[g] = missed[g] ? missed[g] : play_now;
        if (play_now - missed[g] > DOWN_AFTER_MS * MS && may_promote(other))
            promote(g, other);
    }
}

/* ---- invariants ------------------------------------------------------------------------------ */

static void
use(void)
{
    int slot = (int)play_between(0, SLOTS), key = (int)play_between(0, KEYS);
    bool may_delete = odds(slot ? 60 : 20) && !keys_are_duplicated(slot, key) &&
        !redis_cli_is_fixing(); /* one slot is often empty */
    const char *wrong = keys_use(slot, key, may_delete);
    cr_assert(!wrong, "seed %lu, %.3f s: %s", (unsigned long)seed, play_seconds(), wrong);
    cr_assert(!keys_have_two_writers(), "seed %lu, %.3f s: two nodes take writes of a key",
        (unsigned long)seed, play_seconds());
}

enum tools { REST, RUN, FIX };

static void
run(int64_t ms, enum tools how)
{
    for (int64_t until = play_now + ms * MS; play_now < until;) {
        play_run_ms(TICK);
        elect();
        if (how != REST)
            redis_cli_turn(how == FIX);
        use();
    }
}

static void
expect_served(void)
{
    for (int k = 0; k < SLOTS * KEYS; k++)
        for (int64_t since = play_now; keys_find(k / KEYS, k % KEYS) == NOBODY; run(TICK, REST))
            cr_assert(play_now - since < SERVED_MS * MS,
                "seed %lu, %.3f s: nobody serves key %d:%d", (unsigned long)seed, play_seconds(),
                k / KEYS, k % KEYS);
}

static void
expect_fixed(void)
{
    int64_t since = play_now;
    redis_cli_stop(1);
    while (redis_cli_see_open_slots()) {
        run(100, FIX);
        cr_assert(play_now - since < FIXED_MS * MS, "seed %lu, %.3f s: fix does not mend the slots",
            (unsigned long)seed, play_seconds());
    }
    redis_cli_stop(1);
    expect_served();
}

/* ---- faults ---------------------------------------------------------------------------------- */

static void
begin_node(int i)
{
    server_start(i);
    agent_start(i);
}

/* Promotes node i, perhaps not for the first time, while its agent hangs and has missed changes of
 * the slots. */
static void
promote_with_stale_map(int i)
{
    int g = group_of(i), other = partner_of(i);
    if (!is_here(i) || !agent_runs(i) || !is_here(other) || !agent_runs(other))
        return;
    agent_hang(i, play_between(1000, 12000));
    if (primary[g] != other && may_promote(other))
        promote(g, other);
    run(play_between(TICK, 8000), RUN);
    if (primary[g] == other && may_promote(i))
        promote(g, i);
}

static void
make_fault(void)
{
    int i = (int)play_between(0, SERVERS), g = group_of(i);
    int percent = (int)play_between(0, 100);
    if (percent < 10) {
        promote_with_stale_map(i);
    } else if (percent < 40 && is_here(primary[g]) && may_promote(partner_of(primary[g]))) {
        promote(g, partner_of(primary[g])); /* CLUSTER FAILOVER */
    } else if (percent < 65) {
        agent_end(i);
    } else if (percent < 75) {
        etcd_silent = !etcd_silent;
    } else if (percent < 87) {
        servers[i].cut = true;
    } else if (!servers[partner_of(i)].dead) {
        agent_end(i);
        server_end(i);
    }
    if (play_traces)
        printf("%9.3f fault %d of node %d\n", play_seconds(), percent, i);
}

static void
repair(int percent)
{
    for (int i = 0; i < SERVERS; i++) {
        if (!odds(percent))
            continue;
        servers[i].cut = false;
        if (servers[i].dead)
            begin_node(i);
        else if (!agent_runs(i))
            agent_start(i);
    }
    etcd_silent &= !odds(percent);
}

/* ---- the play -------------------------------------------------------------------------------- */

static void
begin(void)
{
    for (int i = 0; i < SERVERS; i++)
        agent_end(i);
    play_seed(seed);
    memset(missed, 0, sizeof missed);
    servers_begin();
    keys_begin();
    redis_cli_begin();
    agents_begin();
    for (int i = 0; i < SERVERS; i++)
        begin_node(i);
    play_run_ms(BEGIN_MS);
    expect_served();
}

static uint64_t
number_of(const char *variable, uint64_t usual)
{
    const char *text = getenv(variable);
    return text ? strtoull(text, NULL, 10) : usual;
}

static enum rule
rule_of(const char *name)
{
    static const char *const names[RULE_COUNT] = {
#define RULE_ROW(name, play, text) [RULE_##name] = #name,
#include "lib/topology/tbl_rules.h"
#undef RULE_ROW
    };
    int i = name ? RULE_COUNT - 1 : 0;
    while (i > 0 && strcmp(names[i], name) != 0)
        i--;
    return (enum rule)i;
}

static uint64_t
first_seed(void)
{
    rule_left_out = rule_of(getenv("PLAY_RULE"));
    play_traces = getenv("PLAY_TELLS") != NULL;
    setvbuf(stdout, NULL, _IOLBF, 0); /* a failed assertion ends the process */
    return number_of("PLAY_SEED", 1);
}

Test(slots, move_while_nodes_die_and_tools_disagree)
{
    uint64_t first = first_seed(), last = first + number_of("PLAY_SEEDS", SEEDS);
    for (seed = first; seed < last; seed++) {
        begin();
        for (int round = 0; round < ROUNDS; round++) {
            for (int64_t n = play_between(1, 4); n > 0; n--) {
                make_fault();
                run(play_between(TICK, odds(30) ? 200 : 6000), RUN);
                redis_cli_stop(4);
                repair(30);
            }
            repair(100);
            run(play_between(0, 5000), RUN);
            expect_fixed();
        }
    }
}

static void
await_open_slot(void)
{
    for (int64_t until = play_now + SERVED_MS * MS;
         servers[primary[0]].other[0] == NOBODY && play_now < until;)
        play_run_ms(1);
}

/* Earlier versions could leave this state: the slot is stable, and a primary that does not own it
 * has a key. */
Test(slots, keys_that_another_master_has_are_found)
{
    uint64_t first = first_seed(), last = first + SEEDS;
    for (seed = first; seed < last; seed++) {
        begin();
        run(1000, REST);
        keys_misplace(0, 0, 0, 1);
        redis_cli_import(0, primary[1], primary[0]);
        await_open_slot();
        run(1000, REST);
        expect_fixed();
    }
}

/* Clients have written the key on the slot's owner since the copy was made. */
Test(slots, old_copies_go_when_they_are_sent_back)
{
    uint64_t first = first_seed(), last = first + SEEDS;
    for (seed = first; seed < last; seed++) {
        begin();
        run(1000, REST);
        keys_copy(0, 0, 0, 1);
        run(1000, REST);
        redis_cli_import(0, primary[1], primary[0]);
        await_open_slot();
        redis_cli_move(0, primary[1], primary[0]);
        cr_assert(keys_count(1, 0) == 0, "seed %lu: the old copy stays", (unsigned long)seed);
        expect_fixed();
    }
}

/* Each node might delete its key because the other one has it. */
Test(slots, copies_that_cross_leave_one)
{
    uint64_t first = first_seed(), last = first + SEEDS;
    for (seed = first; seed < last; seed++) {
        begin();
        run(1000, REST);
        keys_copy(0, 0, 0, 1);
        redis_cli_import(0, primary[1], primary[0]);
        await_open_slot();
        redis_cli_cross(0, primary[0], primary[1]);
        cr_assert(keys_count(0, 0) + keys_count(1, 0) > 0, "seed %lu: no key is left",
            (unsigned long)seed);
        run(1000, REST);
        expect_fixed();
    }
}

/* The owner has not marked the slot as migrating, so it would report moved keys as missing. */
Test(slots, keys_stay_when_the_slot_is_marked_at_the_other_master_alone)
{
    uint64_t first = first_seed(), last = first + SEEDS;
    for (seed = first; seed < last; seed++) {
        begin();
        run(1000, REST);
        redis_cli_import(0, primary[1], primary[0]);
        redis_cli_move(0, primary[0], primary[1]);
        run(1000, REST);
        expect_fixed();
    }
}

/* Sends CLUSTER SETSLOT for slot 0, and waits for the reply. */
static void
setslot(const char *word, int at, int other)
{
    for (redis_cli_setslot(word, 0, at, other); redis_cli_waits();)
        play_run_ms(1);
}

/* A server refuses each map in which it imports a slot that it owns. */
Test(slots, a_slot_that_is_to_leave_for_its_owner_stays)
{
    uint64_t first = first_seed(), last = first + SEEDS;
    for (seed = first; seed < last; seed++) {
        begin();
        run(1000, REST);
        setslot("MIGRATING", primary[0], primary[0]);
        run(1000, REST);
        cr_assert(!redis_cli_see_open_slots(), "seed %lu: the slot is open", (unsigned long)seed);
    }
}

/* The key has arrived without MIGRATING, as from an owner of an earlier version. redis-cli
 * --cluster fix finds it only by the IMPORTING mark. */
Test(slots, a_master_that_has_keys_goes_on_importing)
{
    uint64_t first = first_seed(), last = first + SEEDS;
    for (seed = first; seed < last; seed++) {
        begin();
        run(1000, REST);
        while (!redis_cli_see_open_slots())
            setslot("IMPORTING", primary[1], primary[0]);
        keys_copy(0, 0, 0, 1);
        setslot("STABLE", primary[1], NOBODY);
        play_run_ms(SERVED_MS);
        cr_assert(redis_cli_see_open_slots(), "seed %lu: the key is hidden", (unsigned long)seed);
    }
}

/* The owner cannot ask the other primary for its keys, and closes only its own side. */
Test(slots, a_master_that_was_down_shows_that_it_imports)
{
    uint64_t first = first_seed(), last = first + SEEDS;
    for (seed = first; seed < last; seed++) {
        begin();
        run(1000, REST);
        while (servers[primary[0]].other[0] == NOBODY)
            setslot("MIGRATING", primary[0], primary[1]);
        keys_misplace(0, 0, 0, 1);
        agent_end(primary[1]);
        while (servers[primary[0]].other[0] != NOBODY)
            setslot("STABLE", primary[0], NOBODY);
        agent_start(primary[1]);
        play_run_ms(SERVED_MS);
        cr_assert(redis_cli_see_open_slots(), "seed %lu: the key is hidden", (unsigned long)seed);
    }
}

/* The first command fails after the owner has marked the slot, and before a key has moved. */
Test(slots, a_slot_is_given_away_after_an_attempt_that_broke_off)
{
    uint64_t first = first_seed(), last = first + SEEDS;
    for (seed = first; seed < last; seed++) {
        begin();
        run(1000, REST);
        redis_cli_setslot("NODE", 0, primary[1], primary[1]);
        await_open_slot();
        agent_end(primary[1]);
        while (redis_cli_waits())
            play_run_ms(1);
        agent_start(primary[1]);
        setslot("STABLE", primary[0], NOBODY);
        for (int tries = 0; servers[primary[1]].owner[0] != primary[1]; tries++) {
            cr_assert(tries < ROUNDS, "seed %lu: the slot does not move", (unsigned long)seed);
            setslot("NODE", primary[1], primary[1]);
        }
    }
}

/* Group 2 keeps asking for the empty slot 0, and does not take it. The owner may serve the slot
 * again only after a rise of the fencing counter has revoked its last consent. */
static void
expect_consents_kept(int64_t ms)
{
    for (int64_t until = play_now + ms * MS, consent = -1; play_now < until; play_run_ms(1)) {
        if (agent_releases(primary[0], 0, 2, seed % 2))
            consent = agents_fencing_counter();
        cr_assert(servers[primary[0]].hands[0] || consent != agents_fencing_counter(),
            "seed %lu, %.3f s: the owner serves a slot that another master may take",
            (unsigned long)seed, play_seconds());
    }
}

/* The fencing counter has risen in etcd, and the owner's agent has not got the reply yet. */
Test(slots, no_consent_comes_between_a_strike_and_its_answer)
{
    uint64_t first = first_seed(), last = first + SEEDS;
    for (seed = first; seed < last; seed++) {
        begin();
        expect_consents_kept(7000);
    }
}

/* MIGRATING finds the slot free, but the agent releases it to a third primary before it runs that
 * command. */
Test(slots, an_offer_that_fails_ends_no_other_consent_without_a_strike)
{
    uint64_t first = first_seed(), last = first + SEEDS;
    for (seed = first; seed < last; seed++) {
        begin();
        redis_cli_setslot("MIGRATING", 0, primary[0], primary[1]);
        play_run_ms(3);
        expect_consents_kept(2000);
    }
}
