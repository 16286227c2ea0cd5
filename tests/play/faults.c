/* faults.c - see faults.h. */
#include "tests/play/faults.h"

#include "tests/play/judge.h"
#include "tests/play/play.h"
#include "tests/play/voter.h"

static void
one_ends(int i, enum comes_back how)
{
    voter_end(i, how);
    if (odds(50))
        play_restart_in(i, between(20 * MS, 6 * SECOND));
}

static void
one_stops(int i, enum comes_back how)
{
    (void)how;
    trace("%d is stopped", i);
    group.server[i].stopped = true;
}

/* Cuts one direction or both. Some of the server's links may keep working. */
static void
one_is_cut_off(int i, enum comes_back how)
{
    bool in = odds(70), out = odds(70);
    (void)how;
    trace("%d is cut off%s%s", i, in ? ", hears nothing" : "", out ? ", is not heard" : "");
    for (int k = 0; k < group.n; k++) {
        if (k == i)
            continue;
        if (odds(85))
            world_cut(k, i, in);
        if (odds(85))
            world_cut(i, k, out);
    }
}

/* In one direction, or in both. All other links work. */
static void
one_link_breaks(int i, enum comes_back how)
{
    int k = (i + (int)between(1, group.n)) % group.n, ways = (int)between(1, 4);
    (void)how;
    trace("the link %d %s-%s %d breaks", i, ways & 2 ? "<" : "", ways & 1 ? ">" : "", k);
    world_cut(i, k, ways & 1);
    world_cut(k, i, ways & 2);
}

/* One member is down for maintenance. Another one gets a new disk while the primary reboots. */
static void
stale_member_meets_new_disk(int i, enum comes_back how)
{
    int stale = (i + 1) % group.n, replaced = (i + 2) % group.n;
    voter_end(stale, AFTER_SHUTDOWN);
    play_run(between(0, 3 * SECOND));
    voter_end(i, AFTER_SHUTDOWN);
    voter_end(replaced, WITH_NOTHING);
    group.server[replaced].foreign_disk = how == AFTER_SHUTDOWN;
    voter_start(stale);
    voter_start(replaced);
    play_restart_in(i, between(0, 15 * SECOND));
}

static void
all_end_at_once(int i, enum comes_back how)
{
    (void)i;
    for (int k = 0; k < group.n; k++) {
        voter_end(k, how == WITH_NOTHING ? AFTER_SHUTDOWN : how);
        if (odds(70))
            play_restart_in(k, between(20 * MS, 8 * SECOND));
    }
}

static void
all_restart_in_turn(int i, enum comes_back how)
{
    (void)i;
    for (int k = 0; k < group.n; k++) {
        voter_end(k, how == WITH_NOTHING ? AFTER_POWER_CUT : how);
        play_run(between(0, 3 * SECOND));
        if (odds(80))
            play_restart_in(k, between(20 * MS, 2 * SECOND));
    }
}

static void
another_is_promoted(int i, enum comes_back how)
{
    (void)how;
    for (int k = 0; k < group.n; k++) /* or several, if the sentinels disagree */
        if (k == (i + 1) % group.n || odds(30))
            voter_order(k);
}

/* The others may restart at that moment, and one of them gets the order to become primary. */
static void
primary_is_cut_off(int i, enum comes_back how)
{
    for (int k = 0; k < group.n; k++) {
        if (k == i)
            continue;
        world_cut(i, k, true);
        world_cut(k, i, true);
        if (how == WITH_REGION || group.server[k].dead)
            continue;
        voter_end(k, AFTER_SHUTDOWN);
        play_restart_in(k, between(2 * MS, 50 * MS));
    }
    voter_order((i + 1) % group.n);
}

/* The server that still has the data starts last. */
static void
most_lose_their_disks(int i, enum comes_back how)
{
    if (odds(70))
        return;
    for (int k = 0; k < group.n; k++)
        if (k != i) {
            voter_end(k, WITH_NOTHING);
            play_restart_in(k, between(2 * MS, 2 * SECOND));
        }
    if (how == WITH_REGION)
        return;
    voter_end(i, AFTER_SHUTDOWN);
    play_run(between(0, 20 * SECOND));
    voter_start(i);
}

static void
a_partition(int i, enum comes_back how)
{
    (void)how;
    trace("a partition");
    for (int a = 0; a < group.n; a++)
        for (int b = 0; b < group.n; b++)
            if ((a <= i) != (b <= i) && odds(95))
                world_cut(a, b, true);
}

/* A candidate dies while it is about to become primary. */
static void
winner_dies(int i, enum comes_back how)
{
    (void)how;
    for (int k = 0; k < group.n; k++)
        if (group.server[k].elector.vote.step >= CANDIDACY_VOTES)
            i = k;
    voter_end(i, AFTER_POWER_CUT);
    play_restart_in(i, between(2 * MS, 200 * MS));
}

/* The replica is out of memory. It keeps voting with the data that it has, and may get the order to
 * become primary. */
static void
a_replica_is_full(int i, enum comes_back how)
{
    int full = (i + 1) % group.n;
    trace("%d is full", full);
    group.server[full].full = true;
    play_run(between(0, 3 * SECOND));
    one_ends(i, how);
    play_run(between(0, 3 * SECOND));
    group.server[full].full = false;
}

void
faults_hand_over(int primary)
{
    const struct voter *x = &group.server[primary];
    int64_t right_at = world_now() + (odds(50) ? between(0, 8 * SECOND) : 0), wrote = world_now();
    unsigned lagging = (unsigned)between(0, 1 << group.n) & ~(1u << primary);
    tally.faults++;
    unsigned life = x->life;
    voter_resign(primary);
    while (!judge_has_failed && ((!x->dead && x->life == life) || wrote < world_now())) {
        for (int k = 0; k < group.n; k++)
            group.address[k] = (lagging >> k & 1) && world_now() < right_at ? NOWHERE : k;
        play_run(20 * MS);
        int serving = play_primary();
        if (serving >= 0 && world_clock(serving) >= group.server[serving].resign.paused_until)
            wrote = world_now();
        if (world_now() - wrote > 2 * SECOND)
            judge_fail(&tally.nobody, "writes stop for two seconds in a handover");
    }
    for (int k = 0; k < group.n; k++)
        group.address[k] = k;
}

void
faults_reuse_address(int primary)
{
    unsigned others = (1u << NODES) - (1u << group.n);
    int moved = odds(70) ? primary : (int)between(0, group.n);
    tally.faults++;
    for (int k = group.n; k < NODES; k++)
        voter_begin(k, others, odds(50) ? group.server[primary].file.promised : 0);
    play_run(6 * SECOND);
    voter_end(moved, AFTER_SHUTDOWN);
    group.address[moved] = (int)between(group.n, NODES);
    trace("%d of a second group gets the address of %d", group.address[moved], moved);
    play_run(between(SECOND, 8 * SECOND));
    for (int k = 0; k < NODES; k++)
        if (voter_members(k) & (k < group.n ? others : ~others))
            judge_fail(&tally.lost, "%d has changed to the other group", k);
    group.address[moved] = moved;
    for (int k = group.n; k < NODES; k++)
        voter_end(k, AFTER_SHUTDOWN);
}

void
faults_play(void)
{
    static void (*const faults[])(int, enum comes_back) = {one_ends, one_ends, one_stops,
        one_is_cut_off, one_is_cut_off, all_end_at_once, all_restart_in_turn, another_is_promoted,
        primary_is_cut_off, most_lose_their_disks, a_partition, winner_dies, a_replica_is_full,
        one_link_breaks, one_link_breaks, stale_member_meets_new_disk};
    int primary = play_primary();
    int i = primary >= 0 && odds(60) ? primary : (int)between(0, group.n);
    enum comes_back how = (enum comes_back)between(0, odds(25) ? 4 : 3);
    tally.faults++;
    faults[between(0, sizeof faults / sizeof faults[0])](i, how);
}
