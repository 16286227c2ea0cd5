/* candidate.c - see candidate.h. */
#include "replication/replicator/candidate.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/rand.h"
#include "lib/base/xassert.h"
#include "replication/replica/votes.h"
#include "replication/replicator/connect.h"
#include "replication/replicator/hold.h"
#include "replication/replicator/leader.h"
#include "replication/replicator/replicator.h"
#include "replication/replicator/say.h"
#include "lib/topology/candidacy.h"

#define MS 1000000LL
#define ANSWER_MAX 4096u
#define SAID_MAX CONNECT_WHY
#define ELECTED_NS (3000 * MS) /* the candidate that this server has voted for leads by then */
#define LOADING_NS (ELECTION_PATIENCE_MS * MS) /* silent for so long, a loading member is absent */
#define PROBE_NS (1000 * MS) /* a primary that hands over repeats its request sooner */
#define BACKUP_S 60          /* for sentinels and administrators to say whom its server follows */

struct ask {
    struct candidate *c;
    struct connection link; /* ends when it has answered, or cannot be asked */
    bool up;
    bool seeks;    /* its name is being looked up */
    bool runs;     /* it has said something, */
    bool answered; /* and that counts as a vote, */
    bool related;  /* or at least tells who leads this group */
    enum membership_vote vote;
    int64_t at_ns;
    int64_t loading_ns; /* when it last said that it loads its files; 0: it has answered since */
    struct votes_answer answer;
    char said[SAID_MAX]; /* why it does not count; "": nothing is known */
};

struct candidate {
    struct replicator *r;
    struct candidacy vote; /* the answers in the order of `ask` */
    uint64_t order;        /* to lead; 0: there is none */
    int64_t ordered_ns;
    int64_t probed_ns, invited_ns; /* when the primary asked whom it reaches, and to lead; 0: not */
    unsigned place;                /* its own, from 1 on, in the last report */
    uint64_t seen;                 /* the highest token that somebody has told */
    bool forget;                   /* somebody has lost its promises */
    uint64_t id;                   /* the group's, as this server or a voter has it; 0: none has */
    unsigned members;
    struct member_list list; /* the newest that this server or a voter has */
    struct member_list next; /* a newer one that an answer has brought */
    bool by_wish; /* it asks at the addresses of quorum-members, as the members may have moved */
    char asked[MEMBER_LIST_TEXT]; /* the addresses of this attempt */
    struct ask ask[VOTES_MEMBERS];
    struct rand rand;
    char why[CANDIDATE_WHY]; /* why it cannot lead, as told last */
};

/* ---- asking one member ----------------------------------------------------------------------- */

static void
end_ask(struct ask *a)
{
    a->seeks = false;
    connect_end(&a->link);
}

/* Does it vote in this group, and does it know of a newer list? */
static void
weigh_answer(struct ask *a)
{
    struct candidate *c = a->c;
    const struct engine *e = &c->r->engine;
    const struct votes_answer *said = &a->answer;
    const char *wish = c->r->members.wish.text;
    struct group_id peer = {
        said->list.id, said->list.text, said->wish == votes_group(e, wish) ? wish : ""};
    if (!group_id_matches(&(struct group_id){c->id, c->list.text, wish}, &peer)) {
        snprintf(a->said, sizeof a->said, "it belongs to another group");
        a->answer = (struct votes_answer){0};
        return;
    }
    bool related = member_list_is_related(said->list.text, c->list.text) ||
        member_list_is_related(said->list.text, wish);
    a->vote = membership_vote(
        &(struct membership_voter){.same_list = said->group == votes_group(e, c->list.text),
            .same_wish = said->group == votes_group(e, wish),
            .related = related && said->write_quorum == config_number(e, PARAM_WRITE_QUORUM),
            .in_force = said->list.version.token != 0});
    a->answered = a->vote != MEMBERSHIP_NO_VOTE;
    if (a->answered && c->id == 0)
        c->id = said->list.id;
    a->related = related || a->answered || said->wish == votes_group(e, wish);
    if (!a->answered)
        snprintf(a->said, sizeof a->said,
            "its quorum-members or write-quorum differ from this server's");
    else if (membership_is_newer(said->list.version, c->next.version) &&
        votes_is_token(e, said->list.version.token))
        c->next = said->list;
}

/* The answer to AUTH passes by, but for an error, which may tell why there is no other. */
static void
take_lines(struct ask *a)
{
    for (char *line; (line = connect_line(&a->link)) != NULL;) {
        a->runs = true;
        if (line[0] == '-')
            snprintf(a->said, sizeof a->said, "%s", line);
        if (strncmp(line, "-LOADING", strlen("-LOADING")) == 0)
            a->loading_ns = clock_ns();
        if (strcmp(line, "-" VOTES_OTHER_GROUP) == 0) {
            snprintf(a->said, sizeof a->said, "it belongs to another group");
            a->runs = false;
            end_ask(a);
        } else if (line[0] == '+' && votes_read(line + 1, &a->answer)) {
            weigh_answer(a);
            a->loading_ns = 0;
            a->at_ns = clock_ns();
            end_ask(a);
        }
    }
}

/* False: it cannot be used any more. */
static bool
go_on_asking(struct ask *a, int events)
{
    if (!a->up && config_yes(&a->link.r->engine, PARAM_TLS_REPLICATION) &&
        !connect_secure(&a->link))
        return false;
    a->up = true;
    if ((events & EV_WRITE) && !fd_send(a->link.fd, &a->link.out))
        return false;
    ssize_t n = events & EV_READ ? connect_receive(&a->link, ANSWER_MAX) : 1;
    if (n == 0 || (n < 0 && errno != EAGAIN && errno != EINTR))
        return false;
    take_lines(a);
    return buf_pending(&a->link.in) <= ANSWER_MAX;
}

static void
on_event(struct ev_loop *loop, ev_io *io, int events)
{
    struct ask *a = io->data;
    (void)loop;
    if (!go_on_asking(a, events))
        end_ask(a);
    if (a->link.fd >= 0)
        connect_wait(&a->link, EV_READ | (buf_pending(&a->link.out) > 0 ? EV_WRITE : 0));
}

static void
ask_member(struct ask *a, uint64_t token)
{
    char number[24], group[GROUP_ID_TEXT];
    end_ask(a);
    a->answered = a->related = a->runs = a->up = false;
    a->answer = (struct votes_answer){0};
    a->said[0] = '\0';
    enum connect_begun begun = connect_begin(&a->link);
    a->seeks = begun == CONNECT_LATER;
    if (begun != CONNECT_BEGINS) {
        snprintf(a->said, sizeof a->said, "%s", a->link.why);
        return;
    }
    snprintf(a->said, sizeof a->said, "it does not answer");
    snprintf(number, sizeof number, "%lu", (unsigned long)token);
    say_login(&a->c->r->engine, &a->link.out);
    say_command(&a->link.out,
        (const char *const[]){"REPLCONF", "kvstash-hold", number, a->c->order ? "ordered" : "keys",
            "1", "kvstash-member", votes_write_group(&a->c->r->engine, group), "keys", "1", NULL});
}

static bool
is_self(const struct ask *a)
{
    return a->answered && strcmp(a->answer.server, a->c->r->engine.control->run_id) == 0;
}

/* Has an earlier address led to the same server? */
static bool
is_twice(const struct ask *a)
{
    for (const struct ask *b = a->c->ask; b < a; b++)
        if (b->answered && strcmp(a->answer.server, b->answer.server) == 0)
            return true;
    return false;
}

/* ---- counting -------------------------------------------------------------------------------- */

/* A member that still loads its files; NULL: there is none. An earlier attempt may have heard it:
 * this one does not wait for a late answer. */
static const struct ask *
find_loading(const struct candidate *c)
{
    for (const struct ask *a = c->ask; a < c->ask + c->members; a++)
        if (a->loading_ns != 0 && clock_ns() - a->loading_ns < LOADING_NS)
            return a;
    return NULL;
}

/* What a member has said, as topology/election.h wants it. While another one loads its files, the
 * patience of those that may lack writes does not run. */
static struct election_answer
read_answer(const struct candidate *c, const struct ask *a)
{
    const struct votes_answer *said = &a->answer;
    return (struct election_answer){.holds = is_self(a) || c->vote.token == 0 || said->granted,
        .memory = said->memory,
        .keys = said->keys,
        .origin = said->origin,
        .data = said->data,
        .offset = said->offset,
        .led = said->led,
        .needs_all = a->vote == MEMBERSHIP_VOTE_IF_ALL,
        .bound_to = said->data ? said->data : UINT64_MAX,
        .bound_until_ms = a->at_ns / MS + said->lasts_ms,
        .alone_ms = find_loading(c) ? 0 : said->alone_ms};
}

/* Does another member lead, or its leader live? One with another list has no vote here, but while
 * it leads and answers clients this server does not stand against it. */
static void
look_for_leader(struct candidate *c, unsigned i, uint64_t own_token)
{
    struct candidacy *v = &c->vote;
    const struct ask *a = &c->ask[i];
    const struct votes_answer *said = &a->answer;
    if (a->answered ? said->alive : said->leads != 0 && said->alone_ms == 0)
        v->alive |= 1u << i;
    if (a->related && said->leads > v->leads && said->leads > own_token) {
        v->leads = said->leads;
        v->leader = (int)i;
    }
}

/* Is it a member of the list in force, at an address that the list does not have? */
static bool
has_moved(const struct candidate *c, const struct ask *a)
{
    return a->answer.list.named && strcmp(a->answer.list.text, c->list.text) == 0 &&
        !votes_names(c->list.text, &a->link.to);
}

/* What INFO, errors and sentinels say of this server's place holds for the stored list alone. */
static void
note_place(const struct candidate *c, unsigned answered)
{
    struct votes_sh *v = votes_shared(c->r->engine.control);
    if (strcmp(c->asked, c->r->members.list.text) != 0)
        return;
    if (c->vote.self >= 0) {
        atomic_store(&v->self, (uint64_t)c->vote.self + 1);
        atomic_store(&v->unlisted, 0);
        v->own = c->ask[c->vote.self].link.to;
    } else if (answered == c->members) { /* each of them is another server */
        atomic_store(&v->unlisted, 1);
    }
}

static void
count_answers(struct candidate *c)
{
    struct candidacy *v = &c->vote;
    uint64_t own = atomic_load(&votes_shared(c->r->engine.control)->leads);
    struct replica_role listed[VOTES_MEMBERS];
    unsigned forget = 0, answered = 0, moved = 0;
    v->open = v->alive = v->election.running = 0;
    v->self = -1;
    v->leads = 0;
    for (unsigned i = 0; i < c->members; i++) {
        const struct ask *a = &c->ask[i];
        v->open |= (a->link.fd >= 0 || a->seeks ? 1u : 0u) << i;
        v->election.running |= (a->runs ? 1u : 0u) << i;
        if (!is_self(a) && !is_twice(a))
            look_for_leader(c, i, own);
        if (!a->answered || is_twice(a))
            continue;
        v->election.answer[i] = read_answer(c, a);
        if (is_self(a)) {
            v->self = (int)i;
            v->election.preferred = 1u << i;
        }
        if (a->answer.promised > c->seen && votes_is_token(&c->r->engine, a->answer.promised))
            c->seen = a->answer.promised;
        forget += a->answer.forgets != 0;
        moved += v->election.answer[i].holds && has_moved(c, a);
        answered++;
    }
    if (own != 0) /* it has no majority: it steps down at once for a later leader (hold.c) */
        votes_hear(&c->r->engine, v->leads);
    note_place(c, answered);
    v->outdated = strcmp(c->next.text, c->list.text) != 0;
    bool may_stand = !c->by_wish || membership_has_moved(votes_split(c->list.text, listed), moved);
    v->election.candidates = may_stand ? v->election.members : 0;
    if (own != 0 && c->by_wish && may_stand) /* its list will never have a majority again */
        votes_hear(&c->r->engine, own + 1);
    c->forget = forget > 0 &&
        (forget < answered || answered < c->members); /* else the group is new */
}

/* ---- words ----------------------------------------------------------------------------------- */

/* One of those that do not count, and why; "": nothing is known. */
static void
complain(const struct candidate *c, char text[SAID_MAX])
{
    text[0] = '\0';
    for (unsigned i = 0; i < c->members && !text[0]; i++) {
        const struct ask *a = &c->ask[i];
        const char *said = !a->answered ? a->said
            : is_twice(a) ? "it is listed twice in quorum-members, under different addresses"
            : c->vote.election.answer[i].holds ? ""
                                               : "it has voted for another candidate";
        if (said[0])
            snprintf(text, SAID_MAX, "; %.100s:%u: %.120s", a->link.to.host, a->link.to.port, said);
    }
}

static void
explain(const struct candidate *c, char why[CANDIDATE_WHY])
{
    char said[SAID_MAX], text[ELECTION_TEXT], names[VOTES_MEMBERS][REPLICA_HOST_MAX + 8];
    const char *name[ELECTION_MEMBERS] = {0};
    const struct ask *loading = find_loading(c);
    complain(c, said);
    switch (c->vote.why) {
    case CANDIDACY_NO_REASON:
        why[0] = '\0';
        break;
    case CANDIDACY_UNKNOWN:
        snprintf(why, CANDIDATE_WHY,
            "none of the addresses in quorum-members reaches this server%s", said);
        break;
    case CANDIDACY_LOSES:
        if (loading && c->vote.result == ELECTION_NEEDS_WHOLE) {
            snprintf(why, CANDIDATE_WHY,
                "waiting for %s:%u to load its files, which may contain the latest writes",
                loading->link.to.host, loading->link.to.port);
            break;
        }
        for (unsigned i = 0; i < c->members; i++) {
            snprintf(
                names[i], sizeof names[i], "%s:%u", c->ask[i].link.to.host, c->ask[i].link.to.port);
            name[i] = names[i];
        }
        election_explain(&c->vote.election, &c->vote.elected, c->vote.result, name, text);
        snprintf(why, CANDIDATE_WHY, "%s%s", text, said);
        break;
    case CANDIDACY_NOT_NEEDED:
        snprintf(why, CANDIDATE_WHY, "another server is, or may still be, the primary");
        break;
    case CANDIDACY_YIELDS:
        snprintf(why, CANDIDATE_WHY, "it has voted for another candidate");
        break;
    case CANDIDACY_NO_COPY:
        snprintf(why, CANDIDATE_WHY, "it cannot sync from %s:%u",
            c->ask[c->vote.elected.winner].link.to.host,
            c->ask[c->vote.elected.winner].link.to.port);
        break;
    case CANDIDACY_NO_KEYS:
        snprintf(why, CANDIDATE_WHY, "it is empty, and %s:%u has keys from before the group",
            c->ask[c->vote.elected.winner].link.to.host,
            c->ask[c->vote.elected.winner].link.to.port);
        break;
    case CANDIDACY_LEADERLESS:
        snprintf(why, CANDIDATE_WHY,
            "the group has no primary: start the last primary, or send REPLICAOF NO ONE to a "
            "running server");
        break;
    }
}

/* The members that run, and do not let this server in. */
static uint64_t
refusing(const struct candidate *c)
{
    uint64_t all = 0;
    for (unsigned i = 0; i < c->members; i++) {
        const struct ask *a = &c->ask[i];
        bool refuses = strncmp(a->said, "-NOAUTH", strlen("-NOAUTH")) == 0 ||
            strncmp(a->said, "-WRONGPASS", strlen("-WRONGPASS")) == 0;
        all |= (!a->answered && refuses ? 1ull : 0) << i;
    }
    return all;
}

/* Told once for each reason in a row; how long it waits yet makes none. Why a leader answers nobody is told
 * elsewhere (lease.c). */
static void
tell_why(struct candidate *c)
{
    char why[CANDIDATE_WHY] = "";
    struct votes_sh *v = votes_shared(c->r->engine.control);
    if (atomic_load(&v->leads) != 0) {
        bool same = strcmp(c->asked, c->r->members.list.text) == 0;
        atomic_store(&v->refuse, same ? refusing(c) : 0);
        return;
    }
    explain(c, why);
    size_t same = strcspn(why, "0123456789");
    bool waits = c->vote.why == CANDIDACY_LOSES && c->vote.result == ELECTION_NEEDS_WHOLE &&
        !find_loading(c);
    if (why[0] && (waits ? strncmp(why, c->why, same) != 0 : strcmp(why, c->why) != 0))
        log_warning("%s%s", c->r->looks ? "" : "this server cannot become primary yet: ", why);
    memcpy(c->why, why, sizeof c->why);
    votes_tell_why(&c->r->engine, why);
}

/* ---- steps ----------------------------------------------------------------------------------- */

/* Does it make others stop? Not if another one was told to lead too, and has this server's vote since:
 * they would overtake each other for ever. */
static bool
insists(const struct candidate *c)
{
    if (c->invited_ns != 0)
        return true;
    return c->order != 0 && c->r->yielded_ns < c->ordered_ns;
}

/* An attempt begins. */
static void
choose_list(struct candidate *c)
{
    const struct members *m = &c->r->members;
    if (!membership_is_newer(c->next.version, m->list.version))
        c->next = m->list;
    c->list = c->next;
    c->id = m->list.id;
    c->by_wish &= c->list.version.token != 0 && strcmp(c->list.text, m->wish.text) != 0;
    memcpy(c->asked, c->by_wish ? m->wish.text : c->list.text, sizeof c->asked);
}

static void
ask_all(struct candidate *c)
{
    struct replica_role member[VOTES_MEMBERS];
    c->members = votes_split(c->asked, member);
    election_by_vote(&c->vote.election, (1u << c->members) - 1,
        votes_quorum(&c->r->engine, c->members), insists(c));
    for (unsigned i = 0; i < c->members; i++) {
        c->ask[i].link.to = member[i];
        ask_member(&c->ask[i], c->vote.token);
    }
}

/* Do data come from the member that has the newest? */
static bool
copies(const struct candidate *c)
{
    uint32_t state = atomic_load(&c->r->sh->leader.state);
    return state == LEADER_SYNC || state == LEADER_CONNECTED;
}

static struct candidacy_now
look(struct candidate *c)
{
    const struct replica_role found = candidate_leader(c);
    return (struct candidacy_now){.ms = clock_ns() / MS,
        .promised = atomic_load(&votes_shared(c->r->engine.control)->promised),
        .held_ms = c->r->held_ns / MS,
        .insists = insists(c),
        .copies = copies(c),
        .looks = c->r->looks && !c->invited_ns,
        .overdue = c->r->looks && !c->invited_ns && !c->r->resign.order &&
            candidate_is_overdue(c->r),
        .expected = replica_role_is_same(&found, &c->r->sh->leader.configured),
        .chance_ms = (unsigned)rand_below(&c->rand, CANDIDACY_CHANCE_MS)};
}

/* A new token, which this server is the first to hold for. */
static enum candidate_result
stand(struct candidate *c)
{
    const struct votes_sh *v = votes_shared(c->r->engine.control);
    uint64_t heard = atomic_load(&v->heard), highest = heard > c->seen ? heard : c->seen;
    uint64_t next = election_next_token(highest, c->forget, (uint64_t)(clock_wall_ms() / 1000));
    uint64_t token = votes_claim(&c->r->engine, next - 1);
    leader_follow(c->r->leader);
    if (!hold_promise(c->r, token)) {
        struct candidacy_now now = look(c);
        candidacy_rest(&c->vote, &now, CANDIDACY_NO_REASON);
        return CANDIDATE_RESTS; /* the log tells why it cannot be stored */
    }
    candidacy_stand(&c->vote, token, clock_ns() / MS);
    ask_all(c);
    return CANDIDATE_RUNS;
}

static enum candidate_result
begin_copy(struct candidate *c)
{
    const struct ask *newest = &c->ask[c->vote.elected.winner];
    log_notice("%s:%u has newer data: copying what this server lacks", newest->link.to.host,
        newest->link.to.port);
    leader_copy_from(c->r->leader, &newest->link.to, newest->answer.data, newest->answer.offset);
    return CANDIDATE_RUNS;
}

/* It may lead, with the data of the newest member. */
static enum candidate_result
win(struct candidate *c)
{
    struct member_list list = {.version = {.token = c->vote.token, .step = 1}, .named = true};
    xassert(c->vote.self >= 0);
    list.id = group_id_choose(
        c->id, c->vote.elected.here == c->vote.election.members, rand_next(&c->rand));
    snprintf(list.text, sizeof list.text, "%s", c->asked);
    votes_shared(c->r->engine.control)->own = c->ask[c->vote.self].link.to;
    if (!members_adopt(c->r, &list)) {
        struct candidacy_now now = look(c);
        candidacy_rest(&c->vote, &now, CANDIDACY_NO_REASON);
        return CANDIDATE_RESTS; /* the log tells why it cannot be stored */
    }
    if (c->vote.elected.may_lack)
        log_warning(
            "all available members restarted from their files after a power cut: up to a second of "
            "writes may be missing with appendfsync everysec, and more with appendfsync no");
    atomic_store(&votes_shared(c->r->engine.control)->lacks, c->vote.elected.may_lack);
    return CANDIDATE_WINS;
}

static enum candidate_result
wait_for_copy(struct candidate *c)
{
    const struct leader_sh *l = &c->r->sh->leader;
    const struct votes_answer *newest = &c->ask[c->vote.elected.winner].answer;
    if (atomic_load(&l->state) != LEADER_CONNECTED || l->applied < newest->offset)
        return CANDIDATE_RUNS;
    hold_data(c->r, newest->data, false);
    return win(c);
}

/* Those that were not asked yet, because their names were being looked up. */
static void
ask_late(struct candidate *c)
{
    for (unsigned i = 0; i < c->members; i++)
        if (c->ask[i].seeks)
            ask_member(&c->ask[i], c->vote.token);
}

/* Others lead, and nobody has told this server to follow them, which would settle whose data count (terms.c): a
 * backup must not replace theirs some day. */
static void
leave_old_backup(const struct candidate *c)
{
    uint64_t backup = hold_backup(c->r);
    if (c->vote.why == CANDIDACY_NOT_NEEDED && c->vote.alive && backup &&
        clock_wall_ms() / 1000 - token_file_restored_s(backup) > BACKUP_S)
        hold_leave_backup(c->r);
}

static enum candidate_result
rest(struct candidate *c, enum candidacy_step before)
{
    if (before == CANDIDACY_RESTS)
        return CANDIDATE_RESTS;
    if (c->probed_ns != 0 && strcmp(c->asked, c->r->members.list.text) == 0) {
        c->place = (unsigned)(c->vote.self + 1);
        leader_report(c->r->leader, c->vote.elected.here);
    }
    leave_old_backup(c);
    bool has_voted = c->r->looks && clock_ns() - c->r->held_ns < ELECTED_NS;
    if (!c->by_wish && !has_voted)
        tell_why(c);
    /* nobody leads at these addresses, or can: the next attempt tries the other ones */
    c->by_wish ^= c->vote.why != CANDIDACY_NO_REASON && c->vote.leads == 0;
    for (unsigned i = 0; i < c->members; i++)
        end_ask(&c->ask[i]);
    if (before == CANDIDACY_COPIES)
        leader_follow(c->r->leader);
    return CANDIDATE_RESTS;
}

/* Is the leader that was found the one that this server follows already? */
static bool
is_followed(const struct candidate *c)
{
    const struct replica_role now = replica_role(c->r->sh), found = candidate_leader(c);
    return replica_role_is_same(&now, &found);
}

static enum candidate_result
go_on(struct candidate *c)
{
    enum candidacy_step before = c->vote.step;
    if (before != CANDIDACY_RESTS &&
        !votes_on(&c->r->engine)) { /* quorum-members has just been taken away */
        candidate_end(c);
        return CANDIDATE_RESTS;
    }
    if (before == CANDIDACY_ASKS || before == CANDIDACY_HOLDS) {
        ask_late(c);
        count_answers(c);
    }
    if (c->r->held_ns > c->invited_ns ||
        c->seen > votes_highest(votes_shared(c->r->engine.control)) ||
        (before == CANDIDACY_RESTS && clock_ns() - c->invited_ns > ELECTED_NS))
        c->invited_ns = 0;
    if (c->probed_ns != 0 &&
        c->r->held_ns > c->probed_ns) /* the successor needs this replica now */
        c->probed_ns = c->vote.again_ms = 0;
    struct candidacy_now now = look(c);
    switch (candidacy_turn(&c->vote, &now)) {
    case CANDIDACY_REST:
        return rest(c, before);
    case CANDIDACY_ASK:
        choose_list(c);
        ask_all(c);
        return CANDIDATE_RUNS;
    case CANDIDACY_STAND:
        return stand(c);
    case CANDIDACY_COPY:
        return begin_copy(c);
    case CANDIDACY_LEAD:
        return win(c);
    case CANDIDACY_FOLLOW:
        if (atomic_load(&votes_shared(c->r->engine.control)->leads) == 0 && !is_followed(c))
            return CANDIDATE_FINDS;
        candidacy_rest(&c->vote, &now, CANDIDACY_NO_REASON); /* the link has another fault */
        return rest(c, before);
    case CANDIDACY_LEAVE:
        log_warning("the primary has not responded for twice down-after-milliseconds, and no "
                    "sentinel has replaced it: the servers are electing a new primary themselves");
        return CANDIDATE_LEAVES;
    case CANDIDACY_WAIT:
        return c->vote.step == CANDIDACY_COPIES ? wait_for_copy(c) : CANDIDATE_RUNS;
    }
    never_reached("unknown election action");
}

/* ---- from outside ---------------------------------------------------------------------------- */

struct candidate *
candidate_open(struct replicator *r)
{
    struct candidate *c = calloc(1, sizeof *c);
    if (!c)
        return NULL;
    c->r = r;
    for (unsigned i = 0; i < VOTES_MEMBERS; i++) {
        c->ask[i].c = c;
        connect_open(&c->ask[i].link, r, on_event, &c->ask[i]);
    }
    return c;
}

void
candidate_end(struct candidate *c)
{
    for (unsigned i = 0; i < VOTES_MEMBERS; i++)
        end_ask(&c->ask[i]);
    c->vote.step = CANDIDACY_RESTS;
    c->vote.again_ms = 0;
    c->vote.found = 0;
    c->order = 0;
    c->probed_ns = c->invited_ns = 0;
    c->place = 0;
    c->next.version = (struct membership_version){0};
    c->by_wish = false;
    c->why[0] = '\0';
    if (atomic_load(&votes_shared(c->r->engine.control)->leads) == 0)
        votes_tell_why(&c->r->engine, "");
}

void
candidate_hear_handover(struct candidate *c, uint64_t request)
{
    if (c->place != 0 && request == MEMBERSHIP_PROBE + c->place && !c->invited_ns && !c->order) {
        candidate_end(c);
        c->invited_ns = clock_ns();
    }
    c->probed_ns = clock_ns();
}

bool
candidate_in_handover(const struct candidate *c)
{
    return c->invited_ns != 0 || (c->probed_ns != 0 && clock_ns() - c->probed_ns < PROBE_NS);
}

bool
candidate_is_overdue(struct replicator *r)
{
    const struct engine *e = &r->engine;
    const struct leader_sh *l = &r->sh->leader;
    int64_t down_ms = atomic_load(&l->down_ms);
    int64_t down_after_ms = config_value(&e->control->config.live, PARAM_GROUP)
        ? config_number(e, PARAM_SENTINEL_DOWN_AFTER)
        : (int64_t)managed_shared(e->control)->leases_ms * 5 / 4;
    return down_after_ms != 0 && replica_role(r->sh).host[0] && votes_priority(e) != 0 &&
        atomic_load(&l->state) != LEADER_SYNC &&
        clock_ms() - (down_ms ? down_ms : atomic_load(&l->heard_ms)) > 2 * down_after_ms;
}

struct replica_role
candidate_leader(const struct candidate *c)
{
    return c->ask[c->vote.leader].link.to;
}

void
candidate_close(struct candidate *c)
{
    candidate_end(c);
    for (unsigned i = 0; i < VOTES_MEMBERS; i++)
        connect_close(&c->ask[i].link);
    free(c);
}

enum candidate_result
candidate_turn(struct candidate *c, uint64_t order)
{
    if (order != c->order) {
        if (c->order == 0) /* whatever it does: now it is to lead */
            candidate_end(c);
        c->order = order;
        c->ordered_ns = clock_ns();
        c->vote.again_ms = 0;
    }
    return go_on(c);
}
