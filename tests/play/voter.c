/* voter.c - see voter.h. */
#include "tests/play/voter.h"

#include <inttypes.h>
#include <string.h>

#include "tests/play/judge.h"
#include "lib/topology/lease_rules.h"
#include "lib/topology/rule.h"

struct group group;

static struct list
list_of(const struct voter *x)
{
    return x->list.version.token ? x->list : (struct list){.members = x->wish};
}

unsigned
voter_members(int i)
{
    return list_of(&group.server[i]).members;
}

static unsigned
size_of(unsigned members)
{
    return (unsigned)__builtin_popcount(members);
}

static unsigned
quorum_of(unsigned members)
{
    return group.quorum ? group.quorum : size_of(members) / 2 + 1;
}

static bool
are_related(unsigned a, unsigned b)
{
    return membership_is_related(size_of(a), size_of(b), size_of(a & b));
}

unsigned
voter_quorum(int i)
{
    return quorum_of(voter_members(i));
}

unsigned
voter_others(int i)
{
    return lease_rules_others(voter_quorum(i), voter_members(i) >> i & 1);
}

bool
voter_runs(int i)
{
    return !group.server[i].dead && !group.server[i].stopped;
}

bool
voter_answers(int i)
{
    const struct voter *x = &group.server[i];
    return voter_runs(i) && x->role == LEADS && world_own(i) < x->lease;
}

bool
voter_insists(int i)
{
    const struct voter *x = &group.server[i];
    return x->ordered && x->yielded_at < x->ordered_at;
}

static void
say(int from, int to, struct message m)
{
    m.from = from;
    m.to = to;
    m.life = group.server[to].life;
    world_send(&m);
}

/* ---- leading --------------------------------------------------------------------------------- */

static void
step_down(int i, const char *why)
{
    struct voter *x = &group.server[i];
    tell("%d leads no more: %s", i, why);
    x->led = x->leads;
    x->leads = 0;
    x->lease = 0;
    x->role = ALONE;
}

/* The data are this leader's own from now on, which every later election sees. */
static void
count_own_data(struct voter *x)
{
    x->data = x->leads;
    x->memory = ELECTION_WHOLE;
    x->may_lack = false;
}

/* Its links begin anew. */
static void
adopt_list(struct voter *x, struct list list)
{
    x->list = list;
    x->list_since = x->log.end;
    memset(x->acked, 0, sizeof x->acked);
    memset(x->has, 0, sizeof x->has);
}

static void
begin_to_lead(int i, bool may_lack)
{
    struct voter *x = &group.server[i];
    tell("%d leads under %" PRIu64 "%s", i, x->promised, may_lack ? ", and may lack writes" : "");
    judge_elected(i, may_lack);
    x->log = history_lead(x->log);
    x->role = LEADS;
    x->leads = x->led = x->promised;
    x->lease = 0;
    x->forgets = x->ordered = false;
    x->copies_until = 0;
    x->may_lack = may_lack && !x->old;
    adopt_list(x, (struct list){{x->old ? 0 : x->leads, !x->old}, x->asked.members});
    if (!x->may_lack)
        count_own_data(x);
    memset(&x->candidacy, 0, sizeof x->candidacy);
}

static void
renew(int i)
{
    struct voter *x = &group.server[i];
    int64_t own = world_own(i);
    uint64_t acked[NODES];
    for (int k = 0; k < group.n; k++)
        acked[k] = voter_members(i) >> k & 1 ? x->acked[k] : 0;
    int64_t since = (int64_t)lease_rules_confirmed(acked, (unsigned)group.n, voter_others(i));
    if (since > own) /* nobody has to acknowledge anything */
        since = own;
    bool first = x->lease == 0, had = voter_answers(i);
    int64_t end = lease_rules_end(x->lease, since, LEASE, own, false);
    if (end == x->lease || end <= own)
        return;
    if (x->may_lack)
        count_own_data(x);
    x->lease = end;
    if (!had)
        judge_renews(i);
    if (first)
        judge_answers(i);
}

/* What enough servers have is told to clients. */
static void
confirm(int i)
{
    struct voter *x = &group.server[i];
    int64_t best = 0;
    if (!voter_answers(i))
        return;
    for (int k = 0; k < group.n; k++) {
        unsigned have = 0;
        for (int j = 0; j < group.n; j++)
            have += j != i && (voter_members(i) >> j & 1) && x->has[j] >= x->has[k];
        if (k != i && have >= voter_others(i) && x->has[k] > best)
            best = x->has[k];
    }
    if (best > 0)
        judge_confirms(x->log, best);
}

/* As replicator/members.c does it. */
static void
step_towards_wish(int i)
{
    struct voter *x = &group.server[i];
    unsigned wish = x->wish, caught_up = 1u << i;
    int64_t since = x->wish_since;
    for (int k = 0; k < group.n; k++) {
        if (x->acked[k] == 0 || world_own(i) - (int64_t)x->acked[k] > SECOND)
            continue;
        caught_up |= x->has[k] >= x->list_since ? 1u << k : 0;
        if (membership_wish_wins(x->list.members >> k & 1, x->wishes_since[k], since)) {
            wish = x->wishes[k];
            since = x->wishes_since[k];
        }
    }
    unsigned next = membership_next(x->list.members, wish, caught_up, NODES);
    if (next == x->list.members)
        return;
    tell("%d puts the list %x in force", i, next);
    adopt_list(x, (struct list){{x->leads, x->list.version.step + 1}, next});
}

static void
lead(int i)
{
    struct voter *x = &group.server[i];
    bool answers = voter_answers(i);
    x->log.end += (world_now() - x->wrote) / MS;
    if (answers)
        x->alone_since = world_own(i);
    if (answers && !x->old)
        step_towards_wish(i);
    for (int k = 0; k < group.n; k++)
        if (k != i)
            say(i, k,
                (struct message){.kind = MESSAGE_STREAM,
                    .token = x->leads,
                    .clock = world_own(i),
                    .log = x->log,
                    .list = x->list,
                    .alive = answers});
}

static void
hear_follower(const struct message *m)
{
    struct voter *x = &group.server[m->to];
    if (m->promised > x->highest)
        x->highest = m->promised;
    if (x->role != LEADS || m->token != x->leads)
        return;
    if (m->promised > x->leads) {
        step_down(m->to, "a member holds for a higher token");
        return;
    }
    if (m->alive && !voter_answers(m->to) && (voter_members(m->to) >> m->from & 1)) {
        step_down(m->to, "it has no lease, and a member has lost its promises");
        return;
    }
    if (!m->yes || membership_is_newer(x->list.version, m->list.version))
        return;
    x->wishes[m->from] = m->members;
    x->wishes_since[m->from] = m->since;
    if ((uint64_t)m->clock > x->acked[m->from])
        x->acked[m->from] = (uint64_t)m->clock;
    if (m->log.end > x->has[m->from])
        x->has[m->from] = m->log.end;
    renew(m->to);
    confirm(m->to);
}

/* ---- following ------------------------------------------------------------------------------- */

/* A full copy replaces what the leader lacks. Until it has come the old data stay. */
static void
begin_copy(int i)
{
    int64_t takes = group.large ? between(20 * SECOND, 40 * SECOND)
        : odds(80)              ? between(MS, 100 * MS)
                                : between(MS, 3 * SECOND);
    group.server[i].copies_until = world_now() + takes;
    tell("%d gets a full copy", i);
}

static void
hear_leader(const struct message *m)
{
    struct voter *x = &group.server[m->to];
    struct message ack = {.kind = MESSAGE_ACK,
        .token = m->token,
        .clock = m->clock,
        .list = m->list,
        .members = x->wish,
        .since = x->wish_since};
    if (x->role != FOLLOWS || x->leader != m->from)
        return; /* they have no connection */
    if (!lease_rules_follows(x->promised, m->token)) {
        ack.promised = x->promised;
        say(m->to, m->from, ack);
        return;
    }
    if ((uint64_t)m->clock < x->heard_clock)
        return; /* a connection keeps the order */
    if (m->token > x->promised)
        x->promised = m->token;
    if (!x->old)
        x->list = m->list.version.token ? m->list : (struct list){{m->token, 0}, x->wish};
    x->heard = world_own(m->to);
    x->heard_clock = (uint64_t)m->clock;
    bool differs = history_shared(x->log, m->log) < x->log.end;
    if (x->copies_until == 0 && (differs || (x->log.end == 0 && m->log.end > 0)))
        begin_copy(m->to);
    ack.promised = x->promised;
    bool counts = x->old || lease_rules_counts(x->forgets, m->alive);
    ack.yes = counts && x->copies_until <= world_now();
    ack.alive = !counts;
    if (ack.yes) {
        x->forgets = false;
        x->copies_until = 0;
        x->log = m->log;
        x->data = m->token;
        x->memory = ELECTION_WHOLE;
        x->hurt = NEVER;
        x->bound_to = m->token;
        x->bound_until = world_own(m->to) + lease_rules_promise(LEASE);
        if (m->alive)
            x->alone_since = world_own(m->to);
    }
    ack.log = x->log;
    say(m->to, m->from, ack);
}

/* ---- voting ---------------------------------------------------------------------------------- */

static void
promise(int i, const struct message *m)
{
    struct voter *x = &group.server[i];
    if (x->role == LEADS)
        step_down(i, "it holds for a candidate");
    x->promised = m->token;
    x->forgets = false;
    x->heard = 0;
    x->heard_clock = 0;
    x->copies_until = 0;
    x->held_at = world_own(i);
    if (m->yes)
        x->yielded_at = x->held_at;
}

static void
answer(const struct message *m)
{
    struct voter *x = &group.server[m->to];
    int64_t own = world_own(m->to);
    bool granted = m->token == 0 || (m->from == m->to && x->promised == m->token);
    if (m->token != 0 && m->from != m->to && election_may_hold(x->promised, m->token)) {
        promise(m->to, m);
        granted = true;
    }
    bool tells = !x->old;
    struct message a = {.kind = MESSAGE_ANSWER,
        .token = m->token,
        .clock = m->clock,
        .promised = x->promised,
        .alive = x->role == LEADS ||
            (x->role == FOLLOWS && x->heard &&
                lease_rules_lives(x->copies_until != 0, (own - x->heard) / MS)),
        .yes = x->forgets && tells,
        .list = list_of(x),
        .leads = tells ? x->leads : 0,
        .answer = {.holds = granted,
            .memory = x->memory,
            .data = x->data,
            .offset = (uint64_t)x->log.end,
            .led = x->role == LEADS ? 0 : x->led,
            .bound_to = x->bound_to,
            .bound_until_ms = (x->bound_until - own) / MS + 1,
            .alone_ms = tells ? (own - x->alone_since) / MS : -1}};
    say(m->to, m->from, a);
}

static void
ask_all(int i)
{
    struct voter *x = &group.server[i];
    struct candidacy *c = &x->candidacy;
    election_by_vote(&c->election, x->asked.members, quorum_of(x->asked.members), voter_insists(i));
    if (x->old)
        c->election.patience_ms = NEVER;
    c->open = x->asked.members;
    c->outdated = false;
    c->alive = 0;
    c->leads = 0;
    c->self = -1;
    for (int k = 0; k < group.n; k++)
        if (x->asked.members >> k & 1)
            say(i, k,
                (struct message){.kind = MESSAGE_ASK,
                    .token = c->token,
                    .clock = c->since_ms,
                    .yes = x->ordered});
}

/* As replicator/candidate.c does it. */
static void
look_for_leader(struct voter *x, const struct message *m, bool counts, bool related)
{
    struct candidacy *c = &x->candidacy;
    if (counts ? m->alive : m->leads != 0 && m->answer.alone_ms < LEASE / MS / 4)
        c->alive |= 1u << m->from;
    if ((counts || related) && m->leads > c->leads && !x->old) {
        c->leads = m->leads;
        c->leader = m->from;
    }
}

static void
hear_member(const struct message *m)
{
    struct voter *x = &group.server[m->to];
    struct candidacy *c = &x->candidacy;
    struct election_answer *a = &c->election.answer[m->from];
    if (m->promised > x->highest)
        x->highest = m->promised;
    x->others_forget |= m->yes;
    if ((c->step != CANDIDACY_ASKS && c->step != CANDIDACY_HOLDS) || m->token != c->token ||
        m->clock != c->since_ms)
        return;
    bool related = are_related(m->list.members, x->asked.members) ||
        are_related(m->list.members, x->wish);
    enum membership_vote vote = membership_vote(
        &(struct membership_voter){.same_list = m->list.members == x->asked.members,
            .same_wish = m->list.members == x->wish,
            .related = related,
            .in_force = m->list.version.token != 0});
    if (m->from != m->to)
        look_for_leader(x, m, vote != MEMBERSHIP_NO_VOTE, related);
    c->open &= ~(1u << m->from);
    if (vote == MEMBERSHIP_NO_VOTE)
        return;
    if (!x->old && membership_is_newer(m->list.version, x->newest.version) && RULE(NEWEST_LIST)) {
        x->newest = m->list;
        c->outdated = x->newest.members != x->asked.members;
    }
    *a = m->answer;
    a->needs_all = vote == MEMBERSHIP_VOTE_IF_ALL;
    a->bound_until_ms += world_own(m->to) / MS;
    if (m->from == m->to) {
        c->self = m->from;
        c->election.preferred = 1u << m->from;
    }
}

/* A new token, which this server is the first to hold for. */
static void
stand(int i)
{
    struct voter *x = &group.server[i];
    uint64_t highest = x->highest > x->promised ? x->highest : x->promised;
    uint64_t now_s = (uint64_t)(world_now() / SECOND);
    x->promised = election_next_token(highest, !x->old && (x->forgets || x->others_forget), now_s);
    x->highest = x->promised;
    x->forgets = false;
    x->heard = 0;
    candidacy_stand(&x->candidacy, x->promised, world_own(i) / MS);
    ask_all(i);
}

static void
stand_for_election(int i)
{
    struct voter *x = &group.server[i];
    struct candidacy *c = &x->candidacy;
    struct candidacy_now now = {.ms = world_own(i) / MS,
        .promised = x->promised,
        .held_ms = x->held_at / MS,
        .insists = voter_insists(i),
        .looks = x->looks,
        .overdue = x->looks,
        .chance_ms = (unsigned)between(0, CANDIDACY_CHANCE_MS)};
    switch (candidacy_turn(c, &now)) {
    case CANDIDACY_ASK:
        if (!membership_is_newer(x->newest.version, x->list.version))
            x->newest = list_of(x);
        x->asked = x->newest;
        ask_all(i);
        break;
    case CANDIDACY_STAND:
        stand(i);
        break;
    case CANDIDACY_COPY:
        say(i, c->elected.winner,
            (struct message){.kind = MESSAGE_FETCH,
                .token = c->token,
                .log.end = (int64_t)c->election.answer[c->elected.winner].offset});
        break;
    case CANDIDACY_LEAD:
        begin_to_lead(i, c->elected.may_lack);
        break;
    case CANDIDACY_FOLLOW:
        voter_follow(i, c->leader);
        break;
    case CANDIDACY_LEAVE:
        tell("%d gives its silent leader up", i);
        x->role = ALONE;
        break;
    case CANDIDACY_WAIT:
    case CANDIDACY_REST:
        break;
    }
}

/* A candidate copies from this server, unless that holds for another one, or has lost something since. */
static void
give(const struct message *m)
{
    const struct voter *x = &group.server[m->to];
    if (x->promised == m->token && x->log.end >= m->log.end)
        say(m->to, m->from,
            (struct message){
                .kind = MESSAGE_GIVE, .token = m->token, .log = x->log, .data = x->data});
}

static void
take(const struct message *m)
{
    struct voter *x = &group.server[m->to];
    const struct candidacy *c = &x->candidacy;
    if (c->step != CANDIDACY_COPIES || c->token != m->token || x->promised != m->token)
        return;
    x->log = m->log;
    x->data = m->data;
    x->memory = ELECTION_LACKS;
    begin_to_lead(m->to, c->elected.may_lack);
}

void
voter_hear(const struct message *m)
{
    switch (m->kind) {
    case MESSAGE_STREAM:
        hear_leader(m);
        break;
    case MESSAGE_ACK:
        hear_follower(m);
        break;
    case MESSAGE_ASK:
        answer(m);
        break;
    case MESSAGE_ANSWER:
        hear_member(m);
        break;
    case MESSAGE_FETCH:
        give(m);
        break;
    case MESSAGE_GIVE:
        take(m);
        break;
    case MESSAGE_TICK:
    case MESSAGE_LIST:
    case MESSAGE_BACK:
        break;
    }
}

/* ---- its life -------------------------------------------------------------------------------- */

void
voter_begin(int i)
{
    group.server[i] = (struct voter){.wish = group.members,
        .memory = ELECTION_EMPTY,
        .forgets = true,
        .hurt = NEVER,
        .alone_since = world_own(i),
        .held_at = world_own(i) - 10 * SECOND,
        .wrote = world_now()};
}

void
voter_wish(int i, unsigned members)
{
    struct voter *x = &group.server[i];
    if (x->wish == members)
        return;
    tell("%d has other quorum-members: %x", i, members);
    x->wish = members;
    x->wish_since = world_now();
}

static bool
is_overdue(int i)
{
    const struct voter *x = &group.server[i];
    return group.unwatched && !x->old && x->role == FOLLOWS && !x->ordered &&
        world_own(i) - x->alone_since > 2 * DOWN_AFTER;
}

void
voter_tick(int i)
{
    struct voter *x = &group.server[i];
    if (x->looks != is_overdue(i) && !x->ordered)
        memset(&x->candidacy, 0, sizeof x->candidacy);
    x->looks = is_overdue(i);
    if (x->role == LEADS)
        lead(i);
    else if (x->role == ALONE || x->ordered || x->looks)
        stand_for_election(i);
    x->wrote = world_now();
}

void
voter_order(int i)
{
    struct voter *x = &group.server[i];
    if (x->role == LEADS)
        return;
    tell("%d is told to lead", i);
    x->ordered = true;
    x->ordered_at = world_own(i);
    if (x->candidacy.step == CANDIDACY_RESTS)
        x->candidacy.again_ms = 0;
}

void
voter_follow(int i, int leader)
{
    struct voter *x = &group.server[i];
    if (x->role == LEADS)
        step_down(i, "it is to follow another one");
    tell("%d follows %d", i, leader);
    x->role = FOLLOWS;
    x->leader = leader;
    x->heard = 0;
    x->heard_clock = 0;
    x->copies_until = 0;
    x->ordered = false;
    memset(&x->candidacy, 0, sizeof x->candidacy);
}

void
voter_end(int i, enum comes_back comes)
{
    static const char *const how[] = {
        "is killed", "ends in order", "loses its power", "dies with its disk"};
    struct voter *x = &group.server[i];
    if (x->dead)
        return;
    comes = comes == WITH_NOTHING && group.mixed ? AFTER_POWER_CUT : comes;
    tell("%d %s", i, how[comes]);
    x->dead = true;
    x->stopped = false;
    x->comes = comes;
    if (comes != AFTER_POWER_CUT || group.always)
        return;
    int64_t lost = between(0, 1000) - (world_now() - x->wrote) / MS;
    if (lost > 0 && x->log.end > 0) {
        x->log = history_cut(x->log, x->log.end > lost ? x->log.end - lost : 0);
        x->hurt = x->log.end < x->hurt ? x->log.end : x->hurt;
    }
    if (x->memory == ELECTION_WHOLE)
        x->memory = ELECTION_LACKS;
}

void
voter_start(int i)
{
    static const char *const how[] = {
        "with its region", "from files", "from files, after a power cut", "with nothing"};
    struct voter *x = &group.server[i], was = *x;
    if (!x->dead)
        return;
    tell("%d is back %s", i, how[x->comes]);
    judge_starts(i);
    x->dead = false;
    x->life++;
    x->wrote = world_now();
    memset(&x->candidacy, 0, sizeof x->candidacy);
    x->ordered = false; /* who gave the order has lost the connection */
    if (x->comes == WITH_REGION)
        return;
    voter_begin(i);
    x->life = was.life + 1;
    x->wish = was.wish; /* the configuration is no part of the data */
    x->old = was.old;
    x->hurt = 0;
    x->bound_to = UINT64_MAX;
    x->bound_until = world_own(i) +
        lease_rules_promise(LEASE); /* it may have acknowledged something just now */
    if (was.comes == WITH_NOTHING)
        return;
    x->promised = was.promised;
    x->data = was.data;
    x->led = was.leads ? was.leads : was.led;
    x->forgets = was.forgets;
    x->list = was.list;
    x->wish_since = was.wish_since;
    x->log = was.log;
    x->memory = was.old && was.memory == ELECTION_WHOLE ? ELECTION_LACKS : was.memory;
    x->hurt = was.hurt;
    x->bound_to = was.data;
}

void
voter_restore(int i, struct history backup)
{
    struct voter *x = &group.server[i];
    uint64_t highest = x->promised;
    x->log = backup;
    x->comes = IN_ORDER;
    voter_start(i);
    x->promised = election_next_token(highest, true, (uint64_t)(world_now() / SECOND));
    x->asked = list_of(x); /* the others tell it the list in force */
    judge_restored(x->log);
    begin_to_lead(i, false);
}
