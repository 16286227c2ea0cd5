/* voter.c - see voter.h. */
#include "tests/play/voter.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "tests/play/judge.h"
#include "lib/topology/group_id.h"
#include "lib/topology/lease_rules.h"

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

/* Node 2 has the address "c:1". */
static const char *
text_of(unsigned members)
{
    static char texts[1 << NODES][4 * NODES + 1];
    char *text = texts[members];
    if (text[0])
        return text;
    for (int k = 0, n = 0; k < NODES; k++)
        if (members >> k & 1)
            n += snprintf(text + n, sizeof *texts - (size_t)n, "%s%c:1", n ? " " : "", 'a' + k);
    return text;
}

static uint64_t
checksum_of(unsigned members)
{
    static uint64_t sums[NODES + 1][1 << NODES];
    uint64_t *sum = &sums[group.quorum][members];
    if (*sum == 0)
        *sum = elector_checksum(group.quorum, text_of(members));
    return *sum;
}

static unsigned
members_of(const char *text)
{
    unsigned members = 0;
    for (; *text; text++)
        members |= *text >= 'a' ? 1u << (*text - 'a') : 0;
    return members;
}

static void
spell_list(struct member_list *to, struct list list, int holder)
{
    const char *text = text_of(list.members);
    to->version = list.version;
    to->id = list.id;
    to->named = list.version.token != 0 && (list.members >> holder & 1);
    memcpy(to->text, text, strlen(text) + 1);
}

static struct list
list_from(const struct member_list *list)
{
    return (struct list){list->version, members_of(list->text), list->id};
}

static int
node_at(unsigned members, unsigned place)
{
    for (; place > 0; place--)
        members &= members - 1;
    return __builtin_ctz(members);
}

unsigned
voter_nodes(unsigned members, unsigned places)
{
    unsigned nodes = 0;
    for (unsigned p = 0; places >> p; p++)
        nodes |= (places >> p & 1) << node_at(members, p);
    return nodes;
}

static bool
is_own_group(const struct voter *x, const struct message *m)
{
    return group_id_matches(
        &(struct group_id){x->list.id, text_of(x->list.members), text_of(x->wish)},
        &(struct group_id){m->list.id, text_of(m->list.members), text_of(m->members)});
}

static void
drop_link(int i)
{
    struct voter *x = &group.server[i];
    x->down_at = x->down_at ? x->down_at : world_own(i);
    x->peer = group.address[x->leader];
    x->heard = 0;
    x->report = 0;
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
    return x->ordered && (x->elector.order != (uint64_t)x->ordered_at || !x->elector.yielded);
}

static void
say(int from, int to, struct message m)
{
    if (to == NOWHERE)
        return;
    m.members = group.server[from].wish;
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
    elector_reset(&x->elector);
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
    if (i < group.n)
        judge_elected(i, may_lack);
    x->led_at = world_own(i);
    x->log = history_lead(x->log);
    x->role = LEADS;
    x->leads = x->led = x->promised;
    x->lease = 0;
    x->forgets = x->ordered = false;
    x->copies_until = 0;
    x->may_lack = may_lack && !x->old;
    adopt_list(x, x->old ? (struct list){.members = x->asked.members} : x->asked);
    if (!x->may_lack)
        count_own_data(x);
    elector_reset(&x->elector);
}

static void
renew(int i)
{
    struct voter *x = &group.server[i];
    int64_t own = world_own(i);
    uint64_t acked[NODES];
    for (int k = 0; k < NODES; k++)
        acked[k] = voter_members(i) >> k & 1 ? x->acked[k] : 0;
    int64_t since = (int64_t)lease_rules_confirmed(acked, NODES, voter_others(i));
    if (since > own) /* nobody has to acknowledge anything */
        since = own;
    bool first = x->lease == 0, had = voter_answers(i);
    int64_t end = lease_rules_end(x->lease, since, LEASE, own, false);
    if (end == x->lease || end <= own)
        return;
    if (x->may_lack)
        count_own_data(x);
    x->lease = end;
    if (!had && i < group.n)
        judge_renews(i);
    if (first && i < group.n)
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
    for (int k = 0; k < NODES; k++) {
        unsigned have = 0;
        for (int j = 0; j < group.n; j++)
            have += j != i && (voter_members(i) >> j & 1) && x->has[j] >= x->has[k];
        if (k != i && have >= voter_others(i) && x->has[k] > best)
            best = x->has[k];
    }
    if (best > 0 && i < group.n)
        judge_confirms(x->log, best);
}

/* As replicator/members.c does it. */
static void
step_towards_wish(int i)
{
    struct voter *x = &group.server[i];
    unsigned wish = x->wish, caught_up = 1u << i;
    int64_t since = x->wish_since;
    for (int k = 0; k < NODES; k++) {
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
    adopt_list(x, (struct list){{x->leads, x->list.version.step + 1}, next, x->list.id});
}

static void
lead(int i)
{
    struct voter *x = &group.server[i];
    bool answers = voter_answers(i);
    uint64_t request = x->resign.on ? MEMBERSHIP_PROBE : 0;
    if (world_own(i) < x->resign.paused_until) {
        unsigned chosen = x->resign.state.chosen;
        request += x->has[node_at(voter_members(i), chosen)] == x->log.end ? chosen + 1 : 0;
    } else {
        x->log.end += (world_now() - x->wrote) / MS;
    }
    if (answers)
        x->alone_since = world_own(i);
    if (answers && !x->old)
        step_towards_wish(i);
    for (int k = 0; k < NODES; k++)
        if (k != i && group.server[k].role == FOLLOWS && group.server[k].peer == i)
            say(i, k,
                (struct message){.kind = MESSAGE_STREAM,
                    .token = x->leads,
                    .clock = world_own(i),
                    .log = x->log,
                    .list = x->list,
                    .handover = request,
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
    x->resign.reaches[m->from] = (unsigned)m->handover;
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
        .handover = x->report,
        .since = x->wish_since};
    if (x->role != FOLLOWS || x->peer != m->from || x->full || !is_own_group(x, m))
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
    struct member_list sent, had;
    spell_list(&sent, m->list, m->to);
    spell_list(&had, list_of(x), m->to);
    if (!x->old && elector_take_list(&sent, m->token, &had, text_of(x->wish)))
        x->list = list_from(&sent);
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
        x->down_at = 0;
        if (m->handover)
            elector_hear_handover(&x->elector, m->handover, world_own(m->to) / MS);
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
    drop_link(i);
    x->heard_clock = 0;
    x->copies_until = 0;
    elector_vote(&x->elector, m->yes, world_own(i) / MS);
}

static void
answer(const struct message *m)
{
    struct voter *x = &group.server[m->to];
    int64_t own = world_own(m->to);
    if (!is_own_group(x, m))
        return;
    bool granted = m->token == 0 || (m->from == m->to && x->promised == m->token);
    if (m->token != 0 && m->from != m->to && election_may_hold(x->promised, m->token)) {
        promise(m->to, m);
        granted = true;
    }
    bool tells = !x->old;
    struct message a = {.kind = MESSAGE_ANSWER,
        .token = m->token,
        .clock = m->clock,
        .place = m->place,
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
            .keys = x->data == 0 && x->log.end > 0 ? ELECTION_OWN_KEYS : ELECTION_NO_KEYS,
            .offset = x->data ? (uint64_t)x->log.end : 0,
            .led = x->role == LEADS ? 0 : x->led,
            .bound_until_ms = (x->bound_until - own) / MS + 1,
            .alone_ms = !tells         ? -1
                : voter_answers(m->to) ? 0
                                       : (own - x->alone_since) / MS}};
    say(m->to, m->from, a);
}

/* Valid until the next call. */
static struct elector_facts
facts_of(int i)
{
    static struct member_list list;
    const struct voter *x = &group.server[i];
    int64_t own = world_own(i), served = x->lease ? x->lease : x->led_at;
    unsigned leader = x->role == FOLLOWS ? x->asked.members & 1u << x->leader : 0;
    spell_list(&list, list_of(x), i);
    return (struct elector_facts){.now_ms = own / MS,
        .wall_s = (uint64_t)(world_now() / SECOND),
        .random = (uint64_t)between(0, 1LL << 40),
        .run_id = text_of(1u << i),
        .list = &list,
        .wish = text_of(x->wish),
        .write_quorum = group.quorum,
        .role = x->role == LEADS ? ELECTOR_PRIMARY
            : x->role == ALONE   ? ELECTOR_ALONE
                                 : ELECTOR_REPLICA,
        .promised = x->promised,
        .data = x->data,
        .leads = x->leads,
        .heard = x->highest,
        .order = x->ordered ? (uint64_t)x->ordered_at : 0,
        .looks = x->looks,
        .lacks_majority = own - served > LEASE * 3 / 2,
        .fails_over = own < x->resign.paused_until,
        .resigns = x->resign.on,
        .syncs = x->copies_until != 0 && x->elector.vote.step != CANDIDACY_COPIES,
        .streams = x->copied,
        .applied = (uint64_t)x->log.end,
        .down_ms = x->down_at / MS,
        .heard_ms = x->heard / MS,
        .down_after_ms = group.unwatched ? DOWN_AFTER / MS : 0,
        .followed = leader ? 1u << size_of(x->asked.members & (leader - 1)) : 0};
}

static void
ask_all(int i)
{
    struct voter *x = &group.server[i];
    x->asked.members = members_of(x->elector.asked);
    x->copied = false;
    for (unsigned p = 0; p < x->elector.members; p++)
        if (!x->elector.peer[p].foreign)
            say(i, group.address[node_at(x->asked.members, p)],
                (struct message){.kind = MESSAGE_ASK,
                    .token = x->elector.vote.token,
                    .clock = x->elector.vote.since_ms,
                    .place = p,
                    .list = x->list,
                    .yes = x->ordered});
}

static void
hear_member(const struct message *m)
{
    struct voter *x = &group.server[m->to];
    const struct candidacy *c = &x->elector.vote;
    if ((c->step != CANDIDACY_ASKS && c->step != CANDIDACY_HOLDS) || m->token != c->token ||
        m->clock != c->since_ms)
        return; /* that connection is closed */
    struct votes_answer a = {.granted = m->answer.holds,
        .promised = m->promised,
        .data = m->answer.data,
        .offset = m->answer.offset,
        .led = m->answer.led,
        .lasts_ms = m->answer.bound_until_ms,
        .alive = m->alive,
        .group = checksum_of(m->list.members),
        .memory = m->answer.memory,
        .alone_ms = m->answer.alone_ms,
        .forgets = m->yes && !x->old,
        .leads = x->old ? 0 : m->leads,
        .wish = checksum_of(m->members),
        .write_quorum = group.quorum,
        .keys = m->answer.keys};
    memcpy(a.server, text_of(1u << m->from), sizeof "a:1");
    spell_list(&a.list, m->list, m->from);
    const struct elector_facts f = facts_of(m->to);
    elector_hear(&x->elector, &f, m->place, &a);
}

static void
run_elector(int i)
{
    struct voter *x = &group.server[i];
    struct elector *e = &x->elector;
    struct elector_facts f = facts_of(i);
    f.looks = !x->ordered && !x->old && elector_looks(e, &f);
    if (x->looks && !f.looks)
        elector_reset(e);
    x->looks = f.looks;
    if (x->role != ALONE && !x->ordered && !x->looks)
        return;
    switch (elector_step(e, &f)) {
    case ELECTOR_ASK:
        ask_all(i);
        break;
    case ELECTOR_STAND:
        x->promised = e->next_token > x->promised ? e->next_token : x->promised + 1;
        x->forgets = false;
        tell("%d stands under %" PRIu64, i, x->promised);
        drop_link(i);
        elector_stand(e, &f, x->promised);
        ask_all(i);
        break;
    case ELECTOR_COPY:
        say(i, group.address[node_at(x->asked.members, (unsigned)e->vote.elected.winner)],
            (struct message){.kind = MESSAGE_FETCH,
                .token = e->vote.token,
                .list = x->list,
                .log.end = (int64_t)e->peer[e->vote.elected.winner].answer.offset});
        break;
    case ELECTOR_LEAD:
        x->asked = list_from(&e->won);
        begin_to_lead(i, e->vote.elected.may_lack);
        break;
    case ELECTOR_FOLLOW:
        voter_follow(i, node_at(x->asked.members, (unsigned)e->vote.leader));
        break;
    case ELECTOR_LEAVE:
        tell("%d gives its silent leader up", i);
        x->role = ALONE;
        elector_reset(e);
        break;
    case ELECTOR_END:
        x->report = e->reports ? e->vote.elected.here : x->report;
        break;
    case ELECTOR_WAIT:
    case ELECTOR_REST:
        break;
    }
    if (x->role == LEADS && e->deposed_by > x->leads)
        step_down(i, "it has found a later leader");
}

/* A candidate copies from this server, unless that holds for another one, or has lost something since. */
static void
give(const struct message *m)
{
    const struct voter *x = &group.server[m->to];
    if (x->promised == m->token && x->log.end >= m->log.end && is_own_group(x, m))
        say(m->to, m->from,
            (struct message){
                .kind = MESSAGE_GIVE, .token = m->token, .log = x->log, .data = x->data});
}

static void
take(const struct message *m)
{
    struct voter *x = &group.server[m->to];
    const struct candidacy *c = &x->elector.vote;
    if (c->step != CANDIDACY_COPIES || c->token != m->token || x->promised != m->token)
        return;
    x->log = m->log;
    x->data = m->data;
    x->memory = ELECTION_LACKS;
    x->copied = true;
    run_elector(m->to);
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

void
voter_resign(int i)
{
    tell("%d gets SIGTERM", i);
    group.server[i].resign.on = true;
}

static void
run_resignation(int i)
{
    struct voter *x = &group.server[i];
    struct resignation_facts f = {.now_ms = world_own(i) / MS,
        .leads = x->role == LEADS,
        .paused = world_own(i) < x->resign.paused_until,
        .awaits_primary = x->role == ALONE,
        .quorum = voter_quorum(i)};
    for (unsigned p = 0; p < size_of(voter_members(i)); p++) {
        int k = node_at(voter_members(i), p);
        f.staying |= world_own(i) - (int64_t)x->acked[k] < 3 * SECOND ? 1u << p : 0;
        f.reaches[p] = x->resign.reaches[k];
        f.acked[p] = (uint64_t)x->has[k];
    }
    f.willing = f.staying;
    enum resignation_action action = resignation_step(&x->resign.state, &f);
    if (action == RESIGNATION_TRY)
        x->resign.paused_until = world_own(i) + RESIGNATION_TRY_MS * MS;
    if (action == RESIGNATION_GIVE_UP || action == RESIGNATION_DONE)
        voter_end(i, IN_ORDER);
}

/* A link that is down dials its name again. An open one outlives changes of names. */
static void
watch_link(int i)
{
    struct voter *x = &group.server[i];
    const struct voter *peer = x->peer == NOWHERE ? NULL : &group.server[x->peer];
    bool closed = !peer || x->full ||
        ((peer->dead || peer->role != LEADS) && world_hears(x->peer, i));
    if (!closed && (x->down_at == 0 || x->peer == group.address[x->leader]))
        return;
    if (x->peer != group.address[x->leader])
        x->heard_clock = 0;
    drop_link(i);
    x->copies_until = 0;
}

void
voter_tick(int i)
{
    struct voter *x = &group.server[i];
    if (x->role == LEADS)
        lead(i);
    else if (x->role == FOLLOWS)
        watch_link(i);
    run_elector(i);
    x->wrote = world_now();
    if (x->resign.on)
        run_resignation(i);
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
    drop_link(i);
    x->heard_clock = 0;
    x->copies_until = 0;
    x->ordered = false;
    elector_reset(&x->elector);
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
    memset(&x->elector, 0, sizeof x->elector);
    memset(&x->resign, 0, sizeof x->resign);
    x->ordered = false; /* who gave the order has lost the connection */
    if (x->comes == WITH_REGION)
        return;
    voter_begin(i);
    x->life = was.life + 1;
    x->wish = was.wish; /* the configuration is no part of the data */
    x->old = was.old;
    x->hurt = 0;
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
    x->asked.version = (struct membership_version){x->promised, 1};
    judge_restored(x->log);
    begin_to_lead(i, false);
}
