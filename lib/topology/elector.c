/* elector.c - see elector.h. */
#include "lib/topology/elector.h"

#include <string.h>

#include "lib/base/crc.h"
#include "lib/base/xassert.h"
#include "lib/topology/group_id.h"
#include "lib/topology/ancestry.h"
#include "lib/topology/rule.h"

#define SILENT_MS 1000  /* a link that is down for longer will not be back at once */
#define PROBE_MS 1000   /* a primary that hands over repeats its request sooner */
#define ELECTED_MS 3000 /* a candidate that has its votes is the primary by then */
#define TOKENS_AHEAD (1ull << 32)

/* ---- lists and tokens ------------------------------------------------------------------------ */

static void
copy_addresses(char to[MEMBER_LIST_TEXT], const char *from)
{
    size_t size = strlen(from) + 1;
    xassert(size <= MEMBER_LIST_TEXT);
    memcpy(to, from, size);
}

unsigned
elector_quorum(unsigned write_quorum, unsigned members)
{
    return write_quorum > 1 ? write_quorum : members / 2 + 1;
}

uint64_t
elector_checksum(unsigned write_quorum, const char *text)
{
    unsigned quorum = elector_quorum(write_quorum, member_list_count(text));
    return text[0] ? crc64(quorum, text, strlen(text)) : 1;
}

bool
elector_is_token(uint64_t promised, uint64_t token)
{
    return token < promised + TOKENS_AHEAD;
}

bool
elector_take_list(
    struct member_list *sent, uint64_t token, const struct member_list *had, const char *desired)
{
    if (sent->version.token == 0) { /* early versions have no list in force */
        *sent = (struct member_list){.version.token = token, .named = true};
        copy_addresses(sent->text, desired);
    }
    sent->id = had->id ? had->id : sent->id;
    if (!membership_is_newer(sent->version, had->version)) /* it stays a member if it has moved */
        sent->named |= had->named;
    return !membership_is_newer(had->version, sent->version);
}

/* ---- answers --------------------------------------------------------------------------------- */

void
elector_hear(
    struct elector *e, const struct elector_facts *f, unsigned i, const struct votes_answer *answer)
{
    xassert(i < e->members && ancestry_is_valid(answer->ancestry));
    struct elector_peer *p = &e->peer[i];
    const struct member_list *list = &answer->list;
    uint64_t desired = e->desired_sum;
    const struct group_id stated = {
        list->id, list->text, answer->desired == desired ? f->desired : ""};
    p->foreign = !group_id_matches(&(struct group_id){e->id, e->list.text, f->desired}, &stated);
    p->open = false;
    p->runs = !p->foreign;
    if (p->foreign)
        return;
    bool related = member_list_is_related(list->text, e->list.text) ||
        member_list_is_related(list->text, f->desired);
    p->answer = *answer;
    p->answered_ms = f->now_ms;
    p->vote = membership_vote(&(struct membership_voter){.same_list = answer->group == e->list_sum,
        .same_desired = answer->group == desired,
        .related = related && answer->write_quorum == f->write_quorum,
        .in_force = list->version.token != 0});
    p->related = related || p->vote != MEMBERSHIP_NO_VOTE || answer->desired == desired;
    if (p->vote != MEMBERSHIP_NO_VOTE && e->id == 0)
        e->id = list->id;
}

/* Data without a list in force may exist nowhere else. */
void
elector_hear_disk_fault(struct elector *e, unsigned i)
{
    xassert(i < e->members);
    if ((int)i == e->vote.best_member)
        e->vote.best_excused = e->peer[i].answer.list.version.token != 0;
}

static bool
votes_as(const struct elector_peer *p, const char *run_id)
{
    return p->vote != MEMBERSHIP_NO_VOTE && strcmp(p->answer.server, run_id) == 0;
}

bool
elector_is_twice(const struct elector *e, unsigned i)
{
    for (unsigned k = 0; k < i; k++)
        if (votes_as(&e->peer[k], e->peer[i].answer.server))
            return true;
    return false;
}

/* A primary admits a disk by giving it the list. Versions without lists have only their data to
 * show. */
static bool
is_admitted(const struct elector_peer *p)
{
    const struct votes_answer *reply = &p->answer;
    return p->vote == MEMBERSHIP_VOTE &&
        (reply->list.version.token != 0 || (reply->data != 0 && !reply->outside));
}

static struct election_answer
ballot_of(const struct elector *e, const struct elector_facts *f, const struct elector_peer *p)
{
    const struct votes_answer *reply = &p->answer;
    return (struct election_answer){
        .holds = e->vote.token == 0 || reply->granted || votes_as(p, f->run_id),
        .memory = reply->memory,
        .keys = RULE(KEYS_FIRST) ? reply->keys : ELECTION_NO_KEYS,
        .origin = reply->origin,
        .data = reply->data,
        .offset = reply->offset,
        .last_primary_token = reply->last_primary_token,
        .new_disk = !is_admitted(p),
        .followed = reply->list.version.token,
        .bound_to = reply->data ? reply->data : UINT64_MAX,
        .bound_until_ms = p->answered_ms + reply->lasts_ms};
}

/* A member with another list has no vote, but while it serves clients nobody stands against it. */
static void
note_primary(struct elector *e, unsigned i, uint64_t own_token)
{
    const struct elector_peer *p = &e->peer[i];
    const struct votes_answer *reply = &p->answer;
    if (p->vote != MEMBERSHIP_NO_VOTE ? reply->alive
                                      : reply->primary_token != 0 && !reply->unserved)
        e->vote.alive |= 1u << i;
    if (p->related && reply->primary_token > e->vote.primary_token &&
        reply->primary_token > own_token) {
        e->vote.primary_token = reply->primary_token;
        e->vote.primary = (int)i;
        e->vote.unserved = reply->unserved;
    }
}

/* Have most members of the list in force voted at addresses that are not in it? */
static bool
members_have_moved(const struct elector *e)
{
    unsigned stayed = member_list_common(e->asked, e->list.text), moved = 0;
    for (unsigned i = 0; i < e->members; i++) {
        const struct member_list *list = &e->peer[i].answer.list;
        moved += e->vote.election.answer[i].holds && !(stayed >> i & 1) && list->named &&
            strcmp(list->text, e->list.text) == 0;
    }
    return membership_has_moved(member_list_count(e->list.text), moved);
}

static bool
has_more(const struct election_answer *a, const struct election_answer *b)
{
    return a->data != b->data ? a->data > b->data : a->data != 0 && a->offset > b->offset;
}

/* The ballot with the newest data among the admitted voters in this set; all zeros if none has
 * data. */
static struct election_answer
newest_ballot(const struct elector *e, unsigned set)
{
    struct election_answer newest = {0};
    for (unsigned i = 0; i < e->members; i++) {
        const struct election_answer *ballot = &e->vote.election.answer[i];
        if ((set >> i & 1) && ballot->holds && !ballot->new_disk && has_more(ballot, &newest))
            newest = *ballot;
    }
    return newest;
}

static void
ignore_data(struct election_answer *ballot)
{
    ballot->memory = ELECTION_EMPTY;
    ballot->new_disk = true;
    ballot->data = ballot->offset = ballot->last_primary_token = 0;
    ballot->bound_to = UINT64_MAX;
}

/* Tokens from outside only order servers that form a new group together. They are ignored if a
 * voter has the group's own data. After a takeover the group may have no ID yet, and then its
 * ancestry tag identifies these data. */
static void
ignore_outside_tokens(struct elector *e)
{
    struct election_answer *ballot = e->vote.election.answer;
    bool has_data = false;
    for (unsigned i = 0; i < e->members; i++) {
        const struct votes_answer *reply = &e->peer[i].answer;
        bool tagged = reply->ancestry > ANCESTRY_ROOT;
        has_data |= ballot[i].holds && (reply->list.id != 0 || tagged) &&
            (ballot[i].data != 0 || ballot[i].keys != ELECTION_NO_KEYS);
    }
    for (unsigned i = 0; i < e->members && has_data && RULE(OWN_TOKEN); i++)
        if (e->peer[i].answer.outside)
            ignore_data(&ballot[i]);
}

/* ---- data that have diverged (ancestry.h) ---------------------------------------------------- */

/* The token that goes with a voter's ancestry; 0: it has no data. */
static uint64_t
ancestry_token(const struct votes_answer *a)
{
    return a->data != 0 && a->data < a->ancestry_since ? a->ancestry_since : a->data;
}

static bool
passes_over(const struct votes_answer *a, const struct votes_answer *b)
{
    return ancestry_token(a) >= ancestry_token(b) && ancestry_misses(a->ancestry, b->ancestry);
}

/* Those of `some` whose data have diverged from those of one of `others`. */
static unsigned
diverged_from(const struct elector *e, unsigned some, unsigned others)
{
    unsigned found = 0;
    for (unsigned i = 0; some >> i; i++) {
        for (unsigned k = 0; (some >> i & 1) && others >> k; k++) {
            const struct votes_answer *a = &e->peer[i].answer, *b = &e->peer[k].answer;
            if ((others >> k & 1) && a->ancestry != b->ancestry &&
                (passes_over(a, b) || passes_over(b, a)))
                found |= 1u << i;
        }
    }
    return found;
}

/* Those of `voters` that have the same last tag as member i. */
static unsigned
side_of(const struct elector *e, unsigned voters, unsigned i)
{
    unsigned side = 0;
    for (unsigned k = 0; voters >> k; k++)
        if (ancestry_last(e->peer[k].answer.ancestry) == ancestry_last(e->peer[i].answer.ancestry))
            side |= 1u << k;
    return side & voters;
}

/* Is this side a majority of its own newest list, with complete data on at least one member? */
static bool
is_majority(const struct elector *e, unsigned side)
{
    const struct member_list *newest = NULL;
    bool whole = false;
    for (unsigned i = 0; side >> i; i++) {
        const struct member_list *list = &e->peer[i].answer.list;
        if ((side >> i & 1) && (!newest || membership_is_newer(list->version, newest->version)))
            newest = list;
        whole |= (side >> i & 1) && e->peer[i].answer.memory == ELECTION_WHOLE;
    }
    return newest && whole && 2 * (unsigned)__builtin_popcount(side) > e->members &&
        strcmp(newest->text, e->list.text) == 0;
}

/* A confirmed write leaves its tag on a majority, so the side with a majority was the last to
 * confirm writes. Without such a side the operator chooses. 0: no side is chosen. */
static unsigned
choose_side(const struct elector *e, unsigned voters, unsigned diverged)
{
    for (unsigned i = 0; voters >> i; i++)
        if (is_majority(e, side_of(e, voters, i)))
            return side_of(e, voters, i);
    int self = e->vote.self;
    return e->forced && self >= 0 && (diverged >> self & 1) ? side_of(e, voters, (unsigned)self)
                                                            : 0;
}

static void
settle_divergence(struct elector *e)
{
    struct election *election = &e->vote.election;
    unsigned listed = 0, emptied = 0;
    for (unsigned i = 0; i < e->members; i++) {
        const struct votes_answer *reply = &e->peer[i].answer;
        if (!election->answer[i].holds || reply->ancestry == 0)
            continue;
        if (reply->data == 0)
            emptied |= 1u << i;
        else
            listed |= 1u << i;
    }
    unsigned diverged = diverged_from(e, listed, listed);
    unsigned side = diverged ? choose_side(e, listed, diverged) : 0;
    e->overruled = side ? diverged & ~side : 0;
    election->diverged = side ? 0 : diverged;
    xassert((diverged & ~listed) == 0 && (side & ~listed) == 0);
    /* a member that has lost its data must not vouch for those of another ancestry */
    unsigned ignored = e->overruled | diverged_from(e, emptied, listed & ~e->overruled);
    for (unsigned i = 0; ignored >> i; i++)
        if (ignored >> i & 1)
            ignore_data(&election->answer[i]);
}

/* Have the servers of another list gone on without asking this member? They have the group's ID,
 * but are another group. self: its place as a bit; 0: not known. */
static bool
is_split_off(const struct elector *e, const struct elector_facts *f,
    const struct votes_answer *reply, unsigned self)
{
    return f->list->named && reply->list.version.token != 0 &&
        ancestry_misses(f->ancestry, reply->ancestry) && strcmp(reply->list.text, e->asked) != 0 &&
        !(member_list_common(e->asked, reply->list.text) & self);
}

/* ---- counting votes -------------------------------------------------------------------------- */

static void
note_list(struct elector *e, const struct elector_facts *f, const struct votes_answer *reply)
{
    bool diverged = f->list->version.token != 0 && reply->data >= f->data &&
        ancestry_misses(reply->ancestry, f->ancestry);
    if (membership_is_newer(reply->list.version, e->next.version) && !diverged &&
        elector_is_token(f->promised, reply->list.version.token) && RULE(NEWEST_LIST))
        e->next = reply->list;
}

static unsigned
count_admitted(const struct elector *e)
{
    unsigned admitted = 0;
    for (unsigned i = 0; i < e->members; i++)
        admitted += e->vote.election.answer[i].holds && is_admitted(&e->peer[i]);
    return admitted;
}

/* A majority stores each list before the next one is made. If half the disks are new, they may have
 * forgotten a change, and only the settings still show it. */
static bool
is_list_in_doubt(const struct elector *e, const struct elector_facts *f)
{
    unsigned admitted = count_admitted(e);
    bool changing = e->next.version.step & MEMBERSHIP_GROWS;
    for (unsigned i = 0; i < e->members; i++) {
        const struct elector_peer *p = &e->peer[i];
        if (!e->vote.election.answer[i].holds)
            continue;
        changing |= p->answer.desired != 0 && p->answer.desired != e->list_sum;
    }
    const struct election_answer newest = newest_ballot(e, ~0u);
    return 2 * admitted <= e->members &&
        (f->joins || (changing && (!e->desired_answered || has_more(&e->joiner, &newest))));
}

static void
count_answers(struct elector *e, const struct elector_facts *f)
{
    struct candidacy *v = &e->vote;
    unsigned replied = 0, answered = 0, self = 0;
    for (unsigned i = 0; i < e->members; i++)
        self |= (unsigned)votes_as(&e->peer[i], f->run_id) << i;
    v->open = v->alive = v->election.running = 0;
    v->self = -1;
    v->primary_token = 0;
    for (unsigned i = 0; i < e->members; i++) {
        struct elector_peer *p = &e->peer[i];
        if (p->answered_ms != 0)
            p->foreign = is_split_off(e, f, &p->answer, self);
        v->open |= (unsigned)p->open << i;
        v->election.running |= (unsigned)(p->runs && !p->foreign) << i;
        v->election.answer[i].holds = false; /* an earlier address may have answered since */
        replied += p->answered_ms != 0 || p->foreign;
        if (p->answered_ms == 0 || p->foreign || elector_is_twice(e, i))
            continue;
        if (votes_as(p, f->run_id)) {
            v->self = (int)i;
            v->election.preferred = 1u << i;
        } else {
            note_primary(e, i, f->primary_token);
        }
        if (p->vote == MEMBERSHIP_NO_VOTE)
            continue;
        note_list(e, f, &p->answer);
        v->election.answer[i] = ballot_of(e, f, p);
        if (p->answer.promised > e->newest && elector_is_token(f->promised, p->answer.promised))
            e->newest = p->answer.promised;
        answered++;
    }
    if (e->asks_desired) {
        e->desired_answered = replied == e->members;
        e->joiner = newest_ballot(e, ~member_list_common(e->asked, e->list.text));
    }
    ignore_outside_tokens(e);
    if (v->step == CANDIDACY_ASKS) /* the token depends on it, so it lasts for the attempt */
        e->forced = f->forced;
    v->election.forced = e->forced;
    settle_divergence(e);
    v->election.list_in_doubt = is_list_in_doubt(e, f) && RULE(ONE_GROUP);
    e->seen = e->newest > e->seen ? e->newest : e->seen;
    bool moved = e->asks_desired && members_have_moved(e);
    v->outdated = strcmp(e->next.text, e->list.text) != 0;
    v->election.candidates = !e->asks_desired || moved ? v->election.members : 0;
    if (f->primary_token != 0) /* after a move its list will never have a majority again */
        e->deposed_by = v->primary_token == 0 && moved ? f->primary_token + 1 : v->primary_token;
    e->unlisted = v->self < 0 && answered == e->members;
}

/* ---- when to look for a primary -------------------------------------------------------------- */

/* Sentinels should have replaced a primary that has been silent for so long. */
static bool
is_overdue(const struct elector_facts *f)
{
    return f->down_after_ms != 0 && f->role == ELECTOR_REPLICA && !f->syncs && !f->resigns &&
        f->now_ms - (f->down_ms ? f->down_ms : f->heard_ms) > 2 * f->down_after_ms;
}

static bool
is_probed(const struct elector *e, const struct elector_facts *f)
{
    return e->probed_ms != 0 && f->now_ms - e->probed_ms < PROBE_MS;
}

bool
elector_looks(const struct elector *e, const struct elector_facts *f)
{
    if (f->role == ELECTOR_ALONE) /* it must not stand against its own successor */
        return f->resigns;
    if (f->fails_over)
        return false;
    if (f->role == ELECTOR_PRIMARY)
        return f->lacks_majority;
    bool silent = !f->syncs && f->down_ms != 0 &&
        (e->held_ms >= f->down_ms || f->now_ms - f->down_ms > SILENT_MS);
    return silent || is_overdue(f) || e->invited_ms != 0 || is_probed(e, f);
}

/* ---- steps ----------------------------------------------------------------------------------- */

/* May it depose a live primary? Two candidates with orders must not outbid each other forever. */
static bool
insists(const struct elector *e)
{
    return e->invited_ms != 0 || (e->order != 0 && !e->yielded);
}

static struct candidacy_now
situation(const struct elector *e, const struct elector_facts *f)
{
    bool looks = f->looks && e->invited_ms == 0;
    return (struct candidacy_now){.ms = f->now_ms,
        .promised = f->promised,
        .held_ms = e->held_ms,
        .insists = insists(e),
        .copies = f->syncs || f->streams,
        .looks = looks,
        .overdue = looks && is_overdue(f),
        .expected = f->configured >> e->vote.primary & 1,
        .surveys = looks && is_probed(e, f),
        .chance_ms = (unsigned)(f->random % CANDIDACY_CHANCE_MS)};
}

static void
begin_round(struct elector *e, const struct elector_facts *f)
{
    election_by_vote(&e->vote.election, (1u << e->members) - 1,
        elector_quorum(f->write_quorum, e->members), insists(e));
    for (struct elector_peer *p = e->peer; p < e->peer + e->members; p++) {
        p->foreign &= e->vote.token != 0;
        p->open = !p->foreign;
        p->runs = p->related = false;
        p->vote = MEMBERSHIP_NO_VOTE;
        p->answered_ms = 0;
    }
}

static enum elector_action
begin_attempt(struct elector *e, const struct elector_facts *f)
{
    /* before it joined this group, it may have heard the list of an earlier one */
    bool is_foreign = e->next.id != 0 && f->list->id != 0 && e->next.id != f->list->id;
    if (is_foreign || !membership_is_newer(e->next.version, f->list->version))
        member_list_copy(&e->next, f->list);
    member_list_copy(&e->list, &e->next);
    e->id = f->list->id;
    e->newest = 0;
    e->list_sum = elector_checksum(f->write_quorum, e->list.text);
    e->desired_sum = elector_checksum(f->write_quorum, f->desired);
    e->asks_desired &= e->list.version.token != 0 && strcmp(e->list.text, f->desired) != 0;
    copy_addresses(e->asked, e->asks_desired ? f->desired : e->list.text);
    e->members = member_list_count(e->asked);
    xassert(e->members < ELECTION_MEMBERS);
    begin_round(e, f);
    return ELECTOR_ASK;
}

static enum elector_action
end_attempt(struct elector *e, const struct elector_facts *f)
{
    e->reports = e->probed_ms != 0 && strcmp(e->asked, f->list->text) == 0;
    if (e->reports)
        e->place = (unsigned)(e->vote.self + 1);
    if (e->reports && e->vote.primary_token == f->promised)
        e->surveyed = e->newest;
    e->explains = !e->asks_desired && !(f->looks && f->now_ms - e->held_ms < ELECTED_MS);
    /* If these addresses have no primary and cannot elect one, the next attempt tries the other
     * list. Against a live primary an order can only be carried out with the list in force. */
    bool needs_list = e->asks_desired && insists(e) && e->vote.self >= 0;
    bool failed = e->vote.why != CANDIDACY_NO_REASON && e->vote.why != CANDIDACY_NO_VOTE;
    e->asks_desired ^= failed && (e->vote.primary_token == 0 || needs_list);
    return ELECTOR_END;
}

/* New disks alone need no tag, because they get a new ID. */
static uint64_t
next_ancestry(const struct elector *e, const struct elector_facts *f)
{
    uint64_t ancestry = e->peer[e->vote.elected.winner].answer.ancestry;
    ancestry = ancestry ? ancestry : ANCESTRY_ROOT;
    if (e->forced || (e->next.version.token != 0 && 2 * count_admitted(e) <= e->members))
        ancestry = ancestry_fork(ancestry, f->random);
    for (unsigned i = 0; i < e->members; i++)
        if (e->vote.elected.here >> i & 1)
            ancestry = ancestry_merge(ancestry, e->peer[i].answer.ancestry);
    xassert(ancestry != 0 && ancestry_is_valid(ancestry));
    return ancestry;
}

static enum elector_action
win_election(struct elector *e, const struct elector_facts *f)
{
    xassert(e->vote.self >= 0 && e->vote.token == f->promised);
    xassert(e->vote.elected.winner >= 0 && (e->vote.elected.here >> e->vote.elected.winner & 1));
    /* keys without the group's token, if it has had a primary, may be only a part of its data */
    const struct votes_answer *winner = &e->peer[e->vote.elected.winner].answer;
    e->vote.elected.may_lack |= e->next.version.token != 0 &&
        (winner->keys != ELECTION_NO_KEYS || winner->outside);
    e->ancestry = next_ancestry(e, f);
    e->id = group_id_choose(e->id, e->vote.elected.here == e->vote.election.members, f->random);
    e->won = (struct member_list){.version = {e->vote.token, 1}, .id = e->id, .named = true};
    copy_addresses(e->won.text, e->asked);
    return ELECTOR_PROMOTE;
}

static bool
has_copied(const struct elector *e, const struct elector_facts *f)
{
    return e->vote.step == CANDIDACY_COPIES && f->streams &&
        f->applied >= e->peer[e->vote.elected.winner].answer.offset;
}

static void
take_order(struct elector *e, uint64_t order)
{
    if (order == e->order)
        return;
    if (e->order == 0)
        elector_reset(e);
    e->order = order;
    e->yielded = false;
    e->vote.again_ms = 0;
}

/* A request that arrives late must not depose the primary that was elected meanwhile. A token from
 * before the request shows no such election: a member may have failed to store it long ago. */
static bool
invitation_is_over(const struct elector *e, const struct elector_facts *f)
{
    uint64_t rival = e->newest > e->surveyed ? e->newest : e->vote.primary_token;
    return (rival > f->promised && rival > f->data) ||
        (e->vote.step == CANDIDACY_RESTS && f->now_ms - e->invited_ms > ELECTED_MS);
}

/* Members have promised a token that no primary has used, so its candidate may be about to win. A
 * primary that was just deposed, or a server that has just started, lets it go first, but only
 * once. */
static bool
defers_to_rival(const struct elector *e, const struct elector_facts *f)
{
    if (insists(e) || !RULE(RIVAL))
        return false;
    if (e->held_ms >= e->vote.since_ms) /* it has voted since it asked, so the answers are stale */
        return true;
    return !e->deferred && e->newest > f->promised &&
        e->newest > e->peer[e->vote.elected.winner].answer.data;
}

static uint64_t
next_token(const struct elector *e, const struct elector_facts *f)
{
    uint64_t highest = f->heard > e->seen ? f->heard : e->seen;
    return f->forced ? election_forced_token(highest, f->wall_s) : highest + 1;
}

enum elector_action
elector_step(struct elector *e, const struct elector_facts *f)
{
    take_order(e, f->order);
    enum candidacy_step before = e->vote.step;
    e->deposed_by = 0;
    e->counted = before == CANDIDACY_ASKS || before == CANDIDACY_VOTES;
    if (e->counted)
        count_answers(e, f);
    if (invitation_is_over(e, f))
        e->invited_ms = 0;
    const struct candidacy_now now = situation(e, f);
    switch (candidacy_turn(&e->vote, &now)) {
    case CANDIDACY_REST:
        return before == CANDIDACY_RESTS ? ELECTOR_REST : end_attempt(e, f);
    case CANDIDACY_ASK:
        return begin_attempt(e, f);
    case CANDIDACY_STAND:
        e->deferred = defers_to_rival(e, f);
        if (e->deferred) {
            elector_fail(e, f);
            return end_attempt(e, f);
        }
        e->next_token = next_token(e, f);
        return ELECTOR_STAND;
    case CANDIDACY_COPY:
        return ELECTOR_COPY;
    case CANDIDACY_PROMOTE:
        return win_election(e, f);
    case CANDIDACY_REPLICATE:
        if (f->primary_token == 0 && !(f->followed >> e->vote.primary & 1))
            return ELECTOR_REPLICATE;
        elector_fail(e, f); /* a new link would not help */
        return end_attempt(e, f);
    case CANDIDACY_LEAVE:
        return ELECTOR_LEAVE;
    case CANDIDACY_WAIT:
        return has_copied(e, f) ? win_election(e, f) : ELECTOR_WAIT;
    }
    never_reached("unknown election action");
}

/* ---- other events ---------------------------------------------------------------------------- */

void
elector_stand(struct elector *e, const struct elector_facts *f, uint64_t token)
{
    candidacy_stand(&e->vote, token, f->now_ms);
    begin_round(e, f);
}

void
elector_fail(struct elector *e, const struct elector_facts *f)
{
    const struct candidacy_now now = situation(e, f);
    candidacy_rest(&e->vote, &now, CANDIDACY_NO_REASON);
}

void
elector_vote(struct elector *e, bool ordered, int64_t now_ms)
{
    if (e->probed_ms != 0) /* the successor needs this replica at once */
        e->vote.again_ms = 0;
    e->probed_ms = e->invited_ms = 0;
    e->held_ms = now_ms;
    e->yielded |= ordered;
}

void
elector_hear_handover(struct elector *e, uint64_t request, int64_t now_ms)
{
    if (e->place != 0 && request == MEMBERSHIP_PROBE + e->place && !insists(e)) {
        uint64_t order = e->order; /* an order stays pending after it has yielded */
        elector_reset(e);
        e->order = order;
        e->invited_ms = now_ms;
    }
    e->probed_ms = now_ms;
}

void
elector_reset(struct elector *e)
{
    e->vote.step = CANDIDACY_RESTS;
    e->vote.again_ms = e->probed_ms = e->invited_ms = 0;
    e->vote.found = e->order = e->newest = 0;
    e->place = 0;
    e->next.version = (struct membership_version){0};
    e->asks_desired = e->desired_answered = e->deferred = false;
}
