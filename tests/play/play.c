/* play.c - drives simulated groups of voting servers through faults and membership changes, and
 * acts as their sentinels and operator (scripts/play).
 *
 * It checks two properties after every few faults. Safety: two primaries never serve clients at
 * once, and no confirmed write is lost that a member's disk has, unless an operator forced that.
 * Liveness: the group has a primary within down-after + 2 s whenever a majority with complete data
 * runs, and soon after all members run.
 */
#include "tests/play/play.h"

#include <inttypes.h>
#include <limits.h>
#include <string.h>

#include "tests/play/faults.h"
#include "tests/play/judge.h"
#include "tests/play/restores.h"
#include "tests/play/voter_internal.h"

#define LIMIT (DOWN_AFTER + 2 * SECOND)
#define FAILOVER_TIMEOUT (180 * SECOND)
#define PLANNED (SECOND / 2)
#define GUIDED (SECOND / 2)
#define SETTLES (60 * SECOND)      /* until a new quorum-members is in force, if all servers run */
#define ELECTS_AGAIN (11 * SECOND) /* extra time if members have lost data or promises */
#define TAKEOVERS 4
#define ROUNDS 50
#define SENTINELS NODES /* the index of their timer */
#define ALL UINT_MAX

/* ---- simulated sentinels and the event loop -------------------------------------------------- */

static int64_t primary_seen_at; /* when sentinels last saw a primary */
static int64_t ordered_at;      /* when they last ordered a promotion */
static int chosen;              /* the server that got that order; -1: none */
static unsigned chosen_life;
static int64_t guided_at; /* when they last checked each server's primary */
static int64_t back_at;   /* when a server last restarted */
static unsigned side;     /* bits: the servers on the sentinels' side of a partition */
static bool no_orders; /* sentinels order no promotion while the servers can elect on their own */

static bool
is_here(int i)
{
    return side >> i & 1;
}

int
play_primary(void)
{
    for (int i = 0; i < group.n; i++)
        if (is_here(i) && voter_answers(i)) /* a cut-off primary may still have a lease */
            return i;
    return -1;
}

static int
count_members(void)
{
    return __builtin_popcount(group.members);
}

static unsigned
list_quorum(void)
{
    return group.quorum ? group.quorum : (unsigned)count_members() / 2 + 1;
}

/* Sentinels do not mix groups. Members that have all lost their disks are a new one. */
static bool
are_foreign(int a, int b)
{
    uint64_t id = group.server[a].v.list.id, other = group.server[b].v.list.id;
    return id != other && id != 0 && other != 0;
}

/* Was server i removed without learning of it, and has it missed a takeover since? */
static bool
is_left_behind(int i, int primary)
{
    const struct votes_sh *v = &group.server[i].v;
    return v->list.named && !(voter_members(primary) >> i & 1) &&
        ancestry_misses(v->ancestry, group.server[primary].v.ancestry);
}

/* Does server i have working links, in both directions, to a majority of the members? */
static bool
is_seen(int i)
{
    unsigned members = group.server[i].role == PRIMARY ? voter_members(i) : group.members;
    int others = 0;
    for (int k = 0; k < group.n; k++)
        others += k != i && (members >> k & 1) && voter_runs(k) && world_hears(i, k) &&
            world_hears(k, i) && !are_foreign(i, k);
    return voter_runs(i) && is_here(i) && others >= __builtin_popcount(members) / 2;
}

/* Does the server log that it cannot determine the members or the newest data? The operator then
 * acts in place of the sentinels. */
static bool
asks_for_operator(int i)
{
    enum election_result result = group.server[i].elector.vote.result;
    return result == ELECTION_NEEDS_LIST || result == ELECTION_NEEDS_ANCESTRY;
}

static bool
may_get_order(int i)
{
    return voter_runs(i) && is_here(i) && ((group.members | group.former) >> i & 1);
}

/* Sentinels order a promotion once. They wait for the result as long as that server runs and does
 * not report that it has no vote. */
static bool
is_awaited(void)
{
    if (chosen < 0 || world_now() - ordered_at > FAILOVER_TIMEOUT)
        return false;
    const struct voter *x = &group.server[chosen];
    for (int k = 0; k < group.n; k++) /* it has no vote there */
        if ((group.former >> k & 1) && is_left_behind(chosen, k))
            return false;
    return may_get_order(chosen) && x->ordered && x->life == chosen_life &&
        !asks_for_operator(chosen) &&
        (x->asked >> chosen & 1 || x->elector.vote.since_ms * MS < x->ordered_at);
}

/* Is a server looking for a primary on its own? A replica of a dead primary waits for an order, and
 * so does a server that still considers itself the primary. */
static bool
can_choose(void)
{
    bool looks = false;
    for (int i = 0; i < group.n; i++) {
        const struct voter *x = &group.server[i];
        if (!is_member(i) || !is_here(i) || !voter_runs(i))
            continue;
        if (x->role == PRIMARY)
            return false;
        looks |= x->role == ALONE;
    }
    return looks;
}

/* Orders a running server to become primary when none was seen for a while, as sentinels do. A
 * primary that waits for a replica's full sync is left alone. */
static void
look_for_primary(void)
{
    int64_t now = world_now();
    int i = (int)between(0, group.n);
    for (int k = 0; k < group.n; k++)
        if (group.server[k].role == PRIMARY && is_seen(k))
            primary_seen_at = now;
    if (chosen >= 0 && group.server[chosen].role == PRIMARY)
        chosen = -1; /* this failover is over, whatever orders that server gets later */
    /* a series of unlucky draws must not use up the time that the servers have */
    for (int k = 0;
         k < group.n && now - primary_seen_at > DOWN_AFTER + SECOND / 5 && !may_get_order(i); k++)
        i = (i + 1) % group.n;
    if (now - primary_seen_at < DOWN_AFTER || now - ordered_at < DOWN_AFTER || !may_get_order(i) ||
        is_awaited() || (no_orders && can_choose()))
        return;
    ordered_at = now;
    chosen = i;
    chosen_life = group.server[i].life;
    voter_order(i);
}

/* Returns the primary with the highest token that sentinels see, or -1. */
static int
newest_primary(void)
{
    int newest = -1;
    for (int i = 0; i < group.n; i++)
        if (group.server[i].role == PRIMARY && is_seen(i) &&
            (newest < 0 || group.server[i].v.primary_token > group.server[newest].v.primary_token))
            newest = i;
    return newest;
}

/* Orders former primaries and their replicas to replicate the new primary, as sentinels do. */
static void
repoint_replicas(void)
{
    int primary = world_now() - guided_at < GUIDED ? -1 : newest_primary();
    if (primary < 0)
        return;
    guided_at = world_now();
    for (int i = 0; i < group.n; i++) {
        const struct voter *x = &group.server[i];
        bool strays = x->role == ALONE ? !group.unguided
                                       : x->role == PRIMARY || x->primary != primary;
        bool stands = voter_insists(i) && x->elector.vote.why != CANDIDACY_UNKNOWN &&
            !asks_for_operator(i);
        if (i != primary && strays && !stands && is_seen(i) && !are_foreign(i, primary))
            voter_replicate(i, primary);
    }
}

/* All members run, and no side has a majority: the operator chooses the newest data. */
static void
choose_ancestry(void)
{
    for (int i = 0; i < group.n; i++) {
        const struct voter *x = &group.server[i];
        const struct candidacy *v = &x->elector.vote;
        if (!v->election.diverged || !v->election.candidates ||
            v->elected.here != v->election.members || !voter_runs(i) ||
            world_clock(i) - v->since_ms * MS > SECOND / 2)
            continue;
        int best = judge_best(voter_nodes(x->asked, v->election.diverged));
        if (voter_runs(best) && newest_primary() < 0 &&
            group.server[best].v.forced_ns / 1000 < world_clock(best))
            voter_force(best);
    }
}

/* The ID of a removed primary that still ran when all members had lost their disks; else 0. */
static uint64_t outlived_id;

static void
note_removed_primary(int i)
{
    for (int k = 0; k < group.n; k++) {
        const struct voter *x = &group.server[k];
        if (is_member(k) && x->v.list.id != 0 && !(x->dead && x->comes == WITH_NOTHING))
            return;
    }
    outlived_id = group.server[i].v.list.id;
}

static void
tick(int i)
{
    if (i < group.n && group.server[i].role == PRIMARY && !is_member(i))
        note_removed_primary(i);
    if (i == SENTINELS) {
        if (!group.unwatched) {
            look_for_primary();
            repoint_replicas();
        }
        choose_ancestry();
        restores_tick();
        bool idle = primary_seen_at == world_now() && guided_at == world_now();
        /* the skipped checks must not hasten an order */
        primary_seen_at += idle ? GUIDED - 100 * MS : 0;
        world_set_timer(i, idle ? GUIDED : between(80 * MS, 120 * MS));
    } else if (voter_runs(i)) {
        voter_tick(i);
    } else if (!group.server[i].dead) {
        world_set_timer(i, 100 * MS);
    }
}

static void
start(int i)
{
    back_at = world_now();
    voter_start(i);
}

static bool
deliver(const struct message *m)
{
    const struct voter *x = &group.server[m->to];
    if (m->kind == MESSAGE_BACK && x->dead)
        start(m->to);
    if (m->kind == MESSAGE_LIST && m->desired == group.members)
        voter_set_members(m->to, m->desired);
    if (m->kind <= MESSAGE_BACK || m->life != x->life || x->dead)
        return true;
    if (x->stopped || !world_hears(m->from, m->to))
        return false;
    voter_receive(m);
    return true;
}

void
play_run(int64_t us)
{
    world_run(us, tick, deliver);
}

void
play_restart_in(int server, int64_t us)
{
    world_send_later(MESSAGE_BACK, server, us);
}

/* ---- a group --------------------------------------------------------------------------------- */

static void
begin_group(uint64_t seed)
{
    world_begin(seed);
    history_begin();
    judge_begin();
    restores_begin();
    group = (struct group){
        .n = odds(70) ? 3 : (int)between(2, NODES + 1), .always = odds(40), .large = odds(10)};
    group.changes = odds(30);
    if (group.changes)
        group.n = (int)between(4, NODES + 1);
    else if (odds(20))
        group.quorum = (unsigned)between(group.n / 2 + 1, group.n + 1);
    group.members = (1u << group.n) - 1;
    group.unguided = !group.changes && odds(30);
    for (int i = 0; i < group.n; i++)
        voter_begin(i, group.members, 0);
    world_set_timer(SENTINELS, 0);
    for (int i = 0; i < NODES; i++)
        group.address[i] = i;
    if (odds(30)) { /* one member was a single server before */
        struct history *keys = &group.server[between(0, group.n)].log;
        keys->end = 1000;
        judge_begins_with(*keys);
        world_calm(true);
    }
    primary_seen_at = ordered_at = guided_at = back_at = world_now();
    trace("seed %" PRIu64 ": %d servers, write-quorum %u, appendfsync %s", seed, group.n,
        voter_quorum(0), group.always ? "always" : "everysec");
}

static int
count_alive(void)
{
    int alive = 0;
    for (int i = 0; i < group.n; i++)
        alive += is_member(i) && is_here(i) && !group.server[i].dead;
    return alive;
}

/* Partitions the network. A quorum of the members, in whatever state, stays on the sentinels'
 * side. */
static void
split(void)
{
    int others = (int)between(1, count_members()); /* may be too many */
    side = group.members;
    for (int k = 0, i = (int)between(0, group.n); k < group.n && others > 0;
         k++, i = (i + 1) % group.n)
        if (is_member(i) && __builtin_popcount(side) > (int)list_quorum() && others-- > 0)
            side &= ~(1u << i);
    trace("the network splits: %x can go on", side);
}

/* Ends all faults except a partition. Afterwards at least a majority runs on the sentinels'
 * side. */
static void
end_faults(void)
{
    world_heal();
    for (int a = 0; a < group.n; a++)
        for (int b = 0; b < group.n; b++)
            world_cut(a, b, is_here(a) != is_here(b));
    int needed = (int)list_quorum();
    world_calm(true);
    for (int i = 0; i < group.n; i++)
        group.server[i].stopped &= !is_here(i);
    for (int k = 0, i = (int)between(0, group.n); k < group.n; k++, i = (i + 1) % group.n)
        if (is_here(i) && group.server[i].dead &&
            ((is_member(i) && count_alive() < needed) || odds(50))) {
            play_run(odds(50) ? 0 : between(0, 3 * SECOND));
            start(i);
        }
    trace("the faults are over; %d of %d run", count_alive(), count_members());
}

/* Have the data of two running members diverged, so that their tokens do not show which are
 * newer? */
static bool
have_diverged(void)
{
    for (int i = 0; i < group.n; i++)
        for (int k = 0; k < group.n; k++) {
            const struct voter *a = &group.server[i], *b = &group.server[k];
            if (is_member(i) && is_member(k) && !a->dead && !b->dead && b->v.data != 0 &&
                a->v.data >= b->v.data && ancestry_misses(a->v.ancestry, b->v.ancestry))
                return true;
        }
    return false;
}

/* Does a running non-member have a higher token from another group? It can become a replica only
 * after one more election. */
static bool
has_outside_token(void)
{
    uint64_t members = 0, outside = 0;
    for (int i = 0; i < group.n; i++) {
        const struct votes_sh *v = &group.server[i].v;
        if (is_member(i) && v->promised > members)
            members = v->promised;
        if (!is_member(i) && voter_runs(i) && v->list.version.token == 0 && v->promised > outside)
            outside = v->promised;
    }
    return outside > members;
}

/* Returns the time within which the group must have a primary. It is longer if the running members
 * may lack writes, or have lost their promises, so that an old primary gets no lease and must be
 * elected again. It is also longer if they must find the primary without sentinels. */
static int64_t
limit(void)
{
    int whole = 0, forget = 0, all = count_alive();
    for (int i = 0; i < group.n; i++) {
        const struct voter *x = &group.server[i];
        if (!is_member(i) || !is_here(i))
            continue;
        whole += !x->dead && data_token_memory(&x->v) == ELECTION_WHOLE &&
            x->v.list.version.token != 0;
        forget += !x->dead && x->v.promised == 0;
    }
    int most = count_members(), needed = most - (int)list_quorum() + 1;
    needed = needed > most / 2 + 1 ? needed : most / 2 + 1;
    whole = have_diverged() ? 0 : whole;
    if (all < most && whole < needed)
        return NEVER; /* the others are needed */
    int64_t again = whole < needed || forget || has_outside_token() ? ELECTS_AGAIN : 0;
    return LIMIT + again + (group.unguided ? FOUND : 0);
}

bool
play_has_full_sync(void)
{
    for (int i = 0; i < group.n; i++)
        if (voter_runs(i) && group.server[i].syncs_until > world_now())
            return true;
    return false;
}

static unsigned
running_members(void)
{
    unsigned running = 0;
    for (int i = 0; i < group.n; i++)
        running |= (unsigned)voter_runs(i) << i;
    return running & group.members;
}

/* The operator sends KVSTASH TAKEOVER to this member, or to the one that its last reply has
 * named. */
static void
send_takeover(int i)
{
    const unsigned advised = group.server[i].advised & running_members();
    group.server[i].advised = 0;
    voter_force(advised ? __builtin_ctz(advised) : i);
}

/* The operator gives the absent members up, and repeats the command if it fails. */
static void
take_over(void)
{
    group.late_s = odds(50) ? between(0, 3600) : 0;
    for (int tries = 0; play_primary() < 0; tries += !play_has_full_sync()) {
        int i = (int)between(0, group.n);
        while (!is_member(i) || !voter_runs(i))
            i = (i + 1) % group.n;
        if (have_diverged())
            i = judge_best(running_members());
        if (tries == TAKEOVERS) {
            judge_fail(&tally.nobody, "nobody leads after KVSTASH TAKEOVER");
            return;
        }
        int primary = newest_primary(); /* candidates do not find one that was removed */
        if ((primary < 0 || (!is_member(primary) && tries > 0)) && group.server[i].role != PRIMARY)
            send_takeover(i);
        play_run(FOUND);
    }
}

static void
expect_primary(void)
{
    int64_t since = world_now(), most = limit();
    for (; play_primary() < 0 && world_now() - since <= most && most != NEVER; play_run(20 * MS)) {
        if (play_has_full_sync()) /* nothing is confirmed before that has ended */
            since = world_now();
        since = back_at > since ? back_at : since;
        most = limit() > most ? limit() : most;
    }
    if (play_primary() < 0 && most == NEVER && side != ALL)
        return;
    if (play_primary() < 0 && most == NEVER) {
        if (odds(30)) /* no server may become primary without the absent members' writes */
            play_run(20 * SECOND);
        if (odds(30))
            take_over();
        for (int i = 0; i < group.n; i++)
            start(i);
        expect_primary();
        return;
    }
    if (play_primary() < 0)
        judge_fail(&tally.nobody, "nobody leads after %.1f s", (double)most / SECOND);
    else if (most == LIMIT && world_now() - since > tally.longest_us)
        tally.longest_us = world_now() - since;
}

/* Tests a planned failover. The old primary runs, so its successor must not have to wait until a
 * lease expires. */
static void
planned_failover(void)
{
    int primary = play_primary(), next = (primary + 1) % group.n;
    if (primary < 0 || !voter_runs(next) || !is_member(next) || !is_member(primary) ||
        play_has_full_sync())
        return;
    voter_order(next);
    int64_t until = world_now() + PLANNED;
    while (group.server[next].role != PRIMARY && world_now() < until)
        play_run(10 * MS);
    for (int i = 0; i < group.n; i++)
        if (i != next && voter_runs(i))
            voter_replicate(i, next);
    play_run(until - world_now());
    /* a server that has returned meanwhile may bring a higher token */
    if (play_primary() < 0 && !play_has_full_sync() && back_at < until - PLANNED)
        judge_fail(&tally.nobody, "nobody leads %d ms after a planned change", (int)(PLANNED / MS));
}

/* Does the primary have the newest member list, and do all other members replicate it and have its
 * data? */
static bool
is_healthy(int primary)
{
    for (int i = 0; i < group.n; i++) {
        const struct voter *x = &group.server[i];
        if (is_member(i) &&
            (!voter_runs(i) || x->link.state == LINK_SYNCS ||
                (i != primary && (x->role != REPLICA || x->primary != primary))))
            return false;
    }
    return primary >= 0 && voter_members(primary) == group.members && !play_has_full_sync();
}

/* Have all members stored the newest quorum-members as their list in force, with no further growth
 * pending? */
static bool
is_settled(void)
{
    for (int i = 0; i < group.n; i++)
        if (is_member(i) &&
            (group.server[i].v.list.version.token == 0 || voter_members(i) != group.members ||
                (group.server[i].v.list.version.step & MEMBERSHIP_GROWS)))
            return false;
    return play_primary() >= 0 && is_healthy(play_primary());
}

/* The ID of an earlier group, if the current change adds a server that still has it; else 0. */
static uint64_t returning_id;

/* If all members have lost their disks, they are a new group. A server that was removed before has
 * the old ID, so the operator empties it before it can be added again. If it has revived the old
 * group by then, the operator empties the members that have the other ID. */
static void
empty_former_members(int64_t waited)
{
    int primary = play_primary();
    /* by its old list, whose members are gone */
    bool blocked = primary < 0 && waited > SETTLES / 2;
    for (int i = 0; i < group.n; i++)
        blocked &= !(group.former >> i & 1) || group.server[i].v.list.version.token == 0;
    for (int i = 0; i < group.n && (primary >= 0 || blocked); i++) {
        uint64_t id = group.server[i].v.list.id;
        bool kept = primary >= 0 && (voter_members(primary) >> i & 1) &&
            group.server[primary].v.list.id != returning_id;
        bool foreign = id != 0 && (blocked || (are_foreign(i, primary) && !kept));
        if (!foreign && !(primary >= 0 && is_member(i) && is_left_behind(i, primary)))
            continue;
        voter_end(i, WITH_NOTHING);
        start(i);
    }
}

/* docs/details/group.md: some members have founded a new group, and others replicate a removed
 * primary. The operator empties the side that does not serve, or else the old one. */
static void
empty_split_members(void)
{
    int primary = play_primary();
    bool is_split = false;
    for (int i = 0; i < group.n; i++)
        for (int k = 0; k < group.n && is_member(i); k++)
            is_split |= is_member(k) && are_foreign(i, k) &&
                group.server[i].v.list.id == outlived_id;
    for (int i = 0; i < group.n && is_split; i++) {
        if (primary >= 0 ? !are_foreign(i, primary) : group.server[i].v.list.id != outlived_id)
            continue;
        voter_end(i, WITH_NOTHING);
        start(i);
    }
}

/* Does a primary run, or does the newest list name a server that still has its disk? Otherwise the
 * operator lets the members found a new group. */
static bool
has_survivor(void)
{
    unsigned admitted = 0;
    int newest = __builtin_ctz(group.former);
    for (int i = 0; i < group.n; i++) {
        const struct voter *x = &group.server[i];
        if (x->role == PRIMARY)
            return true;
        bool of_earlier_group = false;
        for (int k = 0; k < group.n && !(group.former >> i & 1); k++)
            of_earlier_group |= (group.former >> k & 1) && are_foreign(i, k);
        if (of_earlier_group)
            continue;
        /* it may have heard of its removal from a member that has lost its disk since */
        const struct member_list *heard = &x->elector.list;
        bool removed = membership_is_newer(heard->version, x->v.list.version) &&
            !(nodes_of(heard->text) >> i & 1);
        admitted |= x->v.list.version.token != 0 && !removed ? 1u << i : 0;
        if (membership_is_newer(x->v.list.version, group.server[newest].v.list.version))
            newest = i;
    }
    return (admitted & voter_members(newest)) != 0;
}

/* The operator confirms that a list with mostly new disks is current, unless one of these servers
 * has a newer one. */
static void
take_over_at_survivor(unsigned compared)
{
    for (int i = 0; i < group.n; i++) {
        const struct voter *x = &group.server[i];
        bool current = ((group.former | group.members) >> i & 1) && x->v.list.version.token != 0 &&
            x->elector.vote.result == ELECTION_NEEDS_LIST && x->elector.vote.self >= 0 &&
            strcmp(x->elector.asked, x->elector.list.text) == 0;
        for (int k = 0; k < group.n && current; k++)
            current = group.server[k].role != PRIMARY &&
                group.server[k].v.forced_ns / 1000 < world_clock(k) &&
                (!(compared >> k & 1) || are_foreign(i, k) || voter_members(k) == x->asked ||
                    !membership_is_newer(group.server[k].v.list.version, x->elector.list.version));
        if (current)
            send_takeover(i);
    }
}

/* A member without a disk votes only for its own quorum-members, unless all members run. So the
 * membership change is complete only when all servers are back. `written` has the servers on which
 * the operator has set the new list. */
static void
expect_list(unsigned written)
{
    int64_t since = world_now();
    world_heal();
    world_calm(true);
    for (int i = 0; i < group.n; i++) {
        group.server[i].stopped = false;
        if (written >> i & 1)
            voter_set_members(i, group.members);
        start(i);
    }
    for (; !is_settled() && world_now() - since < SETTLES; play_run(100 * MS)) {
        since = play_has_full_sync() ? world_now() : since;
        if (group.joins && !has_survivor()) {
            group.joins = false;
            judge_lists(group.members); /* with that, the operator gives the other servers up */
        }
        if (group.joins || world_now() - since > SETTLES / 3)
            take_over_at_survivor(world_now() - since > SETTLES / 2 ? group.members : ALL);
        empty_former_members(world_now() - since);
        if (world_now() - since > SETTLES / 2)
            empty_split_members();
    }
    if (!is_settled())
        judge_fail(&tally.nobody, "the list in force does not become %x", group.members);
    for (int i = 0; i < group.n; i++)
        if (is_member(i)) /* removed servers keep their setting */
            voter_set_members(i, group.members);
    group.former = 0;
    group.joins = false;
    returning_id = 0;
}

/* For a while these servers do not reach the others, and sentinels order them to become primary. */
static void
cut_off(unsigned some, int64_t us)
{
    trace("%x are cut off", some);
    for (int a = 0; a < group.n; a++)
        for (int b = 0; b < group.n; b++)
            world_cut(a, b, (some >> a & 1) != (some >> b & 1));
    for (int i = 0; i < group.n; i++)
        if (some >> i & 1)
            voter_order(i);
    play_run(us);
    world_heal();
}

/* Only the primary gets the new list, and at about that moment it is cut off from the other old
 * members. */
static void
change_at_primary(int primary)
{
    voter_set_members(primary, group.members);
    play_run(between(0, 300 * MS));
    cut_off(group.former & ~(1u << primary), 5 * SECOND);
    expect_list(group.members | group.former);
}

/* One member stops at about the moment at which the list grows. Later it returns, and reaches only
 * the other old members, which have new disks and the old quorum-members. */
static void
grow_past_a_member(int primary)
{
    int stale = __builtin_ctz(group.former & ~(1u << primary));
    voter_set_members(primary, group.members);
    play_run(between(0, 400 * MS));
    voter_end(stale, AFTER_SHUTDOWN);
    play_run(2 * SECOND);
    for (int i = 0; i < group.n; i++)
        if (i != stale)
            voter_end(i, group.former >> i & 1 ? WITH_NOTHING : AFTER_SHUTDOWN);
    voter_set_members(primary, group.former);
    for (int i = 0; i < group.n; i++)
        if (group.former >> i & 1)
            start(i);
    play_run(5 * SECOND);
    expect_list(group.members);
}

/* Servers are removed while they are down. They return with their old list, and reach only a member
 * that has lost its disk. */
static void
remove_dead_servers(int primary)
{
    unsigned removed = group.former & ~group.members;
    int empty = __builtin_ctz(group.members & ~(1u << primary));
    for (int i = 0; i < group.n; i++) {
        if (removed >> i & 1)
            voter_end(i, AFTER_SHUTDOWN);
        else
            voter_set_members(i, group.members);
    }
    play_run(3 * SECOND);
    voter_end(empty, WITH_NOTHING);
    for (int i = 0; i < group.n; i++)
        start(i);
    cut_off(removed | 1u << empty, 20 * SECOND);
    expect_list(group.members);
}

/* All servers of a shorter list restart with that list and with new disks, cut off from the
 * others. */
static void
shrink_with_new_disks(void)
{
    for (int i = 0; i < group.n; i++) {
        if (!is_member(i))
            continue;
        voter_end(i, WITH_NOTHING);
        voter_set_members(i, group.members);
        start(i);
    }
    cut_off(group.members, 10 * SECOND);
    expect_list(group.members | group.former);
}

/* Returns the new members that have neither the group's ID nor a related quorum-members. The group
 * is right to refuse them until they get the new list. */
static unsigned
strangers(int primary)
{
    unsigned set = 0;
    for (int i = 0; i < group.n; i++) {
        const struct voter *x = &group.server[i];
        bool has_lost_disk = x->dead && x->comes == WITH_NOTHING; /* v is cleared at its start */
        bool lacks_id = has_lost_disk || x->v.list.id == 0 || are_foreign(i, primary) ||
            is_left_behind(i, primary);
        set |= lacks_id && __builtin_popcount(x->desired & group.former) < 2 ? 1u << i : 0;
    }
    return set & group.members & ~group.former;
}

/* The operator changes quorum-members on the servers while the next faults happen. The new list may
 * add, remove and replace several servers at once. In some runs only one server gets it, and no
 * fault happens. */
static void
change_list(void)
{
    int primary = play_primary(),
        who = odds(50) && primary >= 0 ? primary : (int)between(0, group.n);
    unsigned next = odds(40) ? group.members ^ 1u << who : (unsigned)between(0, 1 << group.n);
    if (group.quorum || group.unguided || next == group.members ||
        __builtin_popcount(next & group.members) < 2 || !is_healthy(primary))
        return;
    trace("the members are to be %x", next);
    group.former = group.members;
    group.members = next;
    group.joins = (group.former & ~next) != 0; /* as docs/group.md says */
    for (int i = 0; i < group.n; i++)
        if (((next & ~group.former) >> i & 1) && are_foreign(i, primary))
            returning_id = group.server[i].v.list.id;
    if (group.joins && odds(10)) {
        shrink_with_new_disks();
        return;
    }
    if (((next & group.former) >> who & 1) && group.server[who].desired != next && odds(20)) {
        expect_list(1u << who | strangers(primary));
        return;
    }
    if ((next & group.former) >> primary & 1 && odds(60)) {
        if (!group.joins && odds(20))
            grow_past_a_member(primary);
        else if (next & ~group.former)
            change_at_primary(primary);
        else
            remove_dead_servers(primary);
        return;
    }
    for (int i = 0; i < group.n; i++)
        if (is_member(i) || i == primary)
            world_send_later(MESSAGE_LIST, i, between(0, odds(50) ? SECOND : 10 * SECOND))
                ->desired = next;
}

/* The primary stops while all sentinels are down. */
static void
lose_sentinels(void)
{
    int primary = play_primary();
    if (!is_healthy(primary) || !is_member(primary) || (int)list_quorum() >= count_members())
        return;
    trace("the sentinels fail");
    tally.faults++;
    group.unwatched = true;
    voter_end(primary, AFTER_SHUTDOWN);
    int64_t until = world_now() + 2 * DOWN_AFTER + 3 * FOUND;
    for (; play_primary() < 0 && world_now() < until; play_run(100 * MS))
        until += play_has_full_sync() ? 100 * MS : 0;
    if (play_primary() < 0)
        judge_fail(&tally.nobody, "nobody leads without sentinels");
    group.unwatched = false;
    primary_seen_at = world_now();
}

/* One side of a partition must get a primary, without the sentinels' help if it can. */
static void
play_split(void)
{
    end_faults();
    no_orders = group.unguided;
    expect_primary();
    no_orders = false;
    side = ALL;
}

/* Two members have restarted: one is in a full sync, and the other is looking for the primary. Then
 * the primary is cut off. */
static void
split_during_sync(void)
{
    int primary = play_primary(), copies = (primary + 1) % group.n, looks = (primary + 2) % group.n;
    if (!group.unguided || group.n != 3 || primary < 0 || !is_healthy(primary) ||
        (int)list_quorum() == group.n)
        return;
    tally.faults += 3;
    voter_end(copies, odds(30) ? WITH_NOTHING : AFTER_SHUTDOWN);
    group.server[copies].behind = true;
    play_run(between(0, SECOND));
    start(copies);
    voter_replicate(copies, primary);
    play_run(between(0, SECOND));
    voter_end(looks, AFTER_SHUTDOWN);
    start(looks);
    side = ALL & ~(1u << primary);
    play_split();
    end_faults();
    expect_primary();
}

/* The primary is given up twice, and each time the third member has a new disk. So the second
 * takeover knows nothing of the first one, whose primary returns. */
static void
take_over_twice(void)
{
    int first = play_primary(), second = (first + 1) % group.n, third = (first + 2) % group.n;
    if (group.quorum || group.n != 3 || count_members() != 3 || !is_healthy(first))
        return;
    for (int k = 0; k < 2; k++) {
        tally.faults += 2;
        voter_end(k ? second : first, odds(50) ? AFTER_SHUTDOWN : WITH_REGION);
        voter_end(third, WITH_NOTHING);
        start(k ? first : second);
        start(third);
        take_over();
    }
    start(second);
}

static void
restart_with_list(int i, enum comes_back comes)
{
    tally.faults++;
    voter_end(i, comes);
    voter_set_members(i, group.members);
    start(i);
}

/* A restarted server must find its primary without sentinels, because a rolling restart waits for
 * that. */
static void
expect_replica(int i, int primary)
{
    const struct voter *x = &group.server[i];
    group.unguided = true;
    play_run(FOUND);
    group.unguided = false;
    if (play_primary() == primary && (x->role != REPLICA || x->primary != primary))
        judge_fail(&tally.nobody, "%d does not follow a leader with another list", i);
}

/* For a while the servers with the new list, and the sentinels, do not reach the others. */
static void
split_by_list(void)
{
    for (int a = 0; a < group.n; a++)
        for (int b = 0; b < group.n; b++)
            world_cut(a, b, group.server[a].desired != group.server[b].desired);
    for (int i = 0; i < group.n; i++)
        if (is_member(i) && odds(30))
            voter_order(i);
    play_run(between(0, 30 * SECOND));
    world_heal();
}

/* A StatefulSet of three becomes one of five: the new servers start with the long list, and then
 * the old ones are restarted with it in turn. */
static void
grow_by_two(void)
{
    unsigned old = group.members;
    int primary = play_primary();
    bool calm = odds(50);
    if (!group.changes || group.n != 5 || count_members() != 3 || !is_healthy(primary) ||
        !is_member(primary))
        return;
    group.former = old;
    group.members = (1u << group.n) - 1;
    trace("the members are to be %x, by restarts", group.members);
    world_calm(calm);
    for (int i = 0; i < group.n; i++)
        if (!(old >> i & 1))
            restart_with_list(i, WITH_NOTHING);
    for (int k = 0, i = (int)between(0, group.n); k < group.n; k++, i = (i + 1) % group.n) {
        if (!(old >> i & 1))
            continue;
        primary = play_primary();
        restart_with_list(i, AFTER_SHUTDOWN);
        if (!calm)
            split_by_list();
        else if (primary >= 0 && primary != i)
            expect_replica(i, primary);
        play_run(between(0, 3 * SECOND));
    }
    expect_list(group.members);
    world_calm(false);
}

/* Is a full sync or an ordered promotion pending, which may still cause a failover? */
static bool
is_unsettled(void)
{
    bool some = play_has_full_sync();
    for (int i = 0; i < group.n; i++)
        some |= voter_runs(i) && voter_insists(i);
    return some;
}

/* The primary hears of the successor's token from a replica, before it is asked for its vote. */
static void
depose_through_replica(int primary)
{
    int next = (primary + 1) % group.n;
    const struct voter *old = &group.server[primary], *x = &group.server[next];
    int64_t until = world_now() + SECOND;
    tally.faults++;
    world_cut(next, primary, true);
    voter_order(next);
    while (old->role == PRIMARY && world_now() < until)
        play_run(MS);
    play_run(150 * MS);
    if (old->v.promised > x->elector.vote.token && x->elector.vote.token != 0)
        judge_fail(&tally.restless, "%d stands against its successor at once", primary);
    world_heal();
}

static void
replace_pod(void)
{
    int primary = play_primary();
    if (group.quorum || count_members() < 3 || !is_healthy(primary) || !is_member(primary))
        return;
    if (group.n == 3 && odds(50))
        faults_reuse_address(primary);
    else if (group.n == 3 && odds(20) && !is_unsettled())
        depose_through_replica(primary);
    else
        faults_hand_over(primary);
}

/* A disk from another group may have a higher token. Its server deposes the primary when it
 * connects as a replica, which may be seconds after its start. */
static bool
is_outranked_from_outside(int primary)
{
    for (int i = 0; i < group.n; i++)
        if (voter_runs(i) && group.server[i].v.list.version.token == 0 &&
            group.server[i].v.promised > group.server[primary].v.primary_token)
            return true;
    return false;
}

/* Checks that no failover happens without a fault. Then runs some special scenarios at random. */
static void
rest(void)
{
    empty_split_members();
    play_run(3 * SECOND + (group.unguided ? FOUND : 0));
    int primary = play_primary();
    int64_t since = world_now();
    bool unsettled = is_unsettled() || (primary >= 0 && is_outranked_from_outside(primary));
    play_run(between(SECOND / 2, 5 * SECOND));
    if (primary >= 0 && !unsettled && !play_has_full_sync() && back_at < since &&
        play_primary() != primary)
        judge_fail(&tally.restless, "the leader changes, and nothing has happened");
    if (odds(10) && back_at < since)
        planned_failover();
    else if (odds(5) && back_at < since && !is_unsettled())
        lose_sentinels();
    else if (odds(20) && back_at < since && !unsettled)
        replace_pod();
    else if (odds(2) && back_at < since && !unsettled)
        take_over_twice();
    world_calm(false);
    if (odds(5))
        split_during_sync();
    if (odds(30))
        grow_by_two();
    if (odds(group.changes ? 60 : 5))
        change_list();
}

void
play_group(uint64_t seed, uint64_t faults)
{
    side = ALL;
    chosen = -1;
    returning_id = outlived_id = 0;
    begin_group(seed);
    play_run(5 * SECOND);
    world_calm(false);
    for (int round = 0; round < ROUNDS && !judge_has_failed && tally.faults < faults; round++) {
        if (odds(3) && !group.former)
            restores_start_from_backup();
        for (int64_t k = between(1, 4); k > 0; k--) {
            if (odds(8)) {
                restores_play();
                play_run(between(0, 10 * SECOND));
            }
            faults_play();
            play_run(
                odds(30) ? between(0, 200 * MS) : between(0, odds(10) ? 40 * SECOND : 6 * SECOND));
        }
        if (group.former && odds(50))
            split_by_list();
        if (group.former)
            expect_list(group.members | group.former);
        if (odds(20)) {
            split();
            play_split();
        }
        end_faults();
        expect_primary();
        rest();
    }
}
