/* candidate.c - see candidate.h. */
#include "replication/replicator/candidate.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log/log.h"
#include "lib/base/rand.h"
#include "lib/base/xassert.h"
#include "replication/replica/failover.h"
#include "replication/replica/quorum.h"
#include "replication/replica/votes.h"
#include "replication/replicator/connect.h"
#include "replication/replicator/token_store.h"
#include "replication/replicator/upstream.h"
#include "replication/replicator/replicator.h"
#include "replication/replicator/peer_request.h"
#include "lib/topology/elector.h"
#include "lib/topology/list_change.h"

#define ANSWER_MAX 4096u
#define REASON_MAX CONNECT_WHY
#define TAKEOVER_ADVICE                                                                            \
    ". To give up the writes that only absent servers have, run KVSTASH TAKEOVER here"

struct ask {
    struct candidate *c;
    struct connection link; /* closed when the member has answered, or cannot be asked */
    bool up;
    bool resolving;          /* its name is being looked up */
    char reason[REASON_MAX]; /* why it has not answered; "": nothing is known */
};

struct candidate {
    struct replicator *r;
    struct elector elector;
    struct ask ask[VOTES_MEMBERS]; /* in the order of elector.peer */
    struct rand rand;
    char why[CANDIDATE_WHY]; /* the last reported reason why it cannot become primary */
};

static int64_t
down_after_ms(const struct engine *e)
{
    if (votes_priority(e) == 0)
        return 0;
    return config_value(&e->control->config.live, PARAM_GROUP)
        ? config_number(e, PARAM_SENTINEL_DOWN_AFTER)
        : (int64_t)managed_shared(e->control)->leases_ms * 5 / 4;
}

static struct elector_facts
gather_facts(struct candidate *c)
{
    const struct replicator *r = c->r;
    const struct votes_sh *v = votes_shared(r->engine.control);
    const struct upstream_sh *l = &r->sh->upstream;
    const struct replica_role role = replica_role(r->sh);
    struct elector_facts f = {.now_ms = clock_ms(),
        .wall_s = (uint64_t)(clock_wall_ms() / 1000),
        .random = rand_next(&c->rand),
        .run_id = r->engine.control->run_id,
        .list = &r->members.list,
        .desired = r->members.desired.text,
        .write_quorum = quorum_setting(&r->engine),
        .role = !role.host[0]       ? ELECTOR_PRIMARY
            : votes_is_alone(&role) ? ELECTOR_ALONE
                                    : ELECTOR_REPLICA,
        .promised = atomic_load(&v->promised),
        .data = atomic_load(&v->data),
        .primary_token = atomic_load(&v->primary_token),
        .ancestry = atomic_load(&v->ancestry),
        .heard = atomic_load(&v->heard),
        .forced = clock_boot_ns() < atomic_load(&v->forced_ns),
        .joins = !config_yes(&r->engine, PARAM_QUORUM_BOOTSTRAP),
        .looks = r->looks,
        .lacks_majority = r->lease.told,
        .fails_over = failover_state(r->sh) != FAILOVER_NONE,
        .resigns = r->resign.order != 0,
        .syncs = atomic_load(&l->state) == UPSTREAM_SYNC,
        .streams = atomic_load(&l->state) == UPSTREAM_CONNECTED,
        .applied = l->applied,
        .down_ms = atomic_load(&l->down_ms),
        .heard_ms = atomic_load(&l->heard_ms),
        .down_after_ms = down_after_ms(&r->engine)};
    for (unsigned i = 0; i < c->elector.members && c->elector.vote.step != CANDIDACY_RESTS; i++) {
        f.followed |= (unsigned)replica_role_is_same(&c->ask[i].link.to, &role) << i;
        f.configured |= (unsigned)replica_role_is_same(&c->ask[i].link.to, &l->configured) << i;
    }
    return f;
}

/* ---- asking one member ----------------------------------------------------------------------- */

static void
end_ask(struct ask *a)
{
    a->resolving = false;
    connect_end(&a->link);
}

/* Reads the member's replies. Skips the reply to AUTH, but keeps an error, which may explain a
 * missing vote. */
static void
take_lines(struct ask *a)
{
    unsigned i = (unsigned)(a - a->c->ask);
    struct elector_peer *p = &a->c->elector.peer[i];
    struct votes_answer answer;
    for (char *line; (line = connect_line(&a->link)) != NULL;) {
        p->foreign = strcmp(line, "-" VOTES_OTHER_GROUP) == 0;
        p->runs = !p->foreign;
        if (line[0] == '-')
            snprintf(a->reason, sizeof a->reason, "%s", line);
        if (p->foreign) {
            end_ask(a);
        } else if (strcmp(line, "-" VOTES_DISK_FAULT) == 0) {
            elector_hear_disk_fault(&a->c->elector, i);
            end_ask(a);
        } else if (line[0] == '+' && votes_read(line + 1, &answer)) {
            const struct elector_facts f = gather_facts(a->c);
            elector_hear(&a->c->elector, &f, i, &answer);
            a->reason[0] = '\0';
            end_ask(a);
        }
    }
}

/* False: the connection has failed. */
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
    a->up = false;
    a->reason[0] = '\0';
    enum connect_begun begun = connect_begin(&a->link);
    a->resolving = begun == CONNECT_LATER;
    if (begun != CONNECT_BEGINS) {
        snprintf(a->reason, sizeof a->reason, "%s", a->link.why);
        return;
    }
    snprintf(a->reason, sizeof a->reason, "it does not answer");
    snprintf(number, sizeof number, "%lu", (unsigned long)token);
    peer_request_auth(&a->c->r->engine, &a->link.out);
    /* 0.10.0 gives its whole answer only after "keys 2" */
    peer_request_add(&a->link.out,
        (const char *const[]){"REPLCONF", "kvstash-hold", number,
            a->c->elector.order ? "ordered" : "keys", "1", "kvstash-member",
            votes_write_group(&a->c->r->engine, group), "keys", "2", NULL});
}

/* ---- log messages ---------------------------------------------------------------------------- */

/* Names one member whose vote does not count, and the reason; "": none is known. A disk fault comes
 * first, because such a member seems to be healthy. */
static void
explain_missing_vote(const struct candidate *c, char text[REASON_MAX])
{
    text[0] = '\0';
    for (unsigned i = 0; i < c->elector.members; i++) {
        const struct ask *a = &c->ask[i];
        const struct elector_peer *p = &c->elector.peer[i];
        const char *reason = p->foreign ? "it belongs to another group"
            : p->answered_ms == 0       ? a->reason
            : p->vote != MEMBERSHIP_VOTE
            ? "its quorum-members or write-quorum differ from this server's"
            : elector_is_twice(&c->elector, i)
            ? "it is listed twice in quorum-members, under different addresses"
            : c->elector.vote.election.answer[i].holds ? ""
                                                       : "it has voted for another candidate";
        if (reason[0] && (!text[0] || strcmp(reason, "-" VOTES_DISK_FAULT) == 0))
            snprintf(
                text, REASON_MAX, "; %.100s:%u: %.120s", a->link.to.host, a->link.to.port, reason);
    }
}

static bool
needs_takeover(const struct candidacy *v)
{
    return v->result == ELECTION_NEEDS_WHOLE || v->result == ELECTION_NEEDS_DATA ||
        v->result == ELECTION_NEEDS_LIST;
}

static void
explain(const struct candidate *c, char why[CANDIDATE_WHY])
{
    char reason[REASON_MAX], text[ELECTION_TEXT], names[VOTES_MEMBERS][REPLICA_HOST_MAX + 8];
    const char *name[ELECTION_MEMBERS] = {0};
    explain_missing_vote(c, reason);
    const struct candidacy *v = &c->elector.vote;
    bool needs_operator = needs_takeover(v) || v->result == ELECTION_NEEDS_ANCESTRY;
    switch (v->why == CANDIDACY_NO_PRIMARY && needs_operator ? CANDIDACY_LOSES : v->why) {
    case CANDIDACY_NO_REASON:
        why[0] = '\0';
        break;
    case CANDIDACY_UNKNOWN:
        snprintf(why, CANDIDATE_WHY,
            "none of the addresses in quorum-members reaches this server%s", reason);
        break;
    case CANDIDACY_LOSES:
        for (unsigned i = 0; i < c->elector.members; i++) {
            snprintf(
                names[i], sizeof names[i], "%s:%u", c->ask[i].link.to.host, c->ask[i].link.to.port);
            name[i] = names[i];
        }
        election_explain(&c->elector.vote.election, &c->elector.vote.elected,
            c->elector.vote.result, name, text);
        snprintf(why, CANDIDATE_WHY, "%s%s%.180s", text, needs_takeover(v) ? TAKEOVER_ADVICE : "",
            reason);
        break;
    case CANDIDACY_NOT_NEEDED:
        snprintf(why, CANDIDATE_WHY, "another server is, or may still be, the primary");
        break;
    case CANDIDACY_YIELDS:
        snprintf(why, CANDIDATE_WHY, "it has voted for another candidate");
        break;
    case CANDIDACY_NO_COPY:
        snprintf(why, CANDIDATE_WHY, "it cannot sync from %s:%u",
            c->ask[c->elector.vote.elected.winner].link.to.host,
            c->ask[c->elector.vote.elected.winner].link.to.port);
        break;
    case CANDIDACY_NO_KEYS:
        snprintf(why, CANDIDATE_WHY, "it is empty, and %s:%u has keys from before the group%s",
            c->ask[c->elector.vote.elected.winner].link.to.host,
            c->ask[c->elector.vote.elected.winner].link.to.port,
            c->elector.forced ? ": to go on with those keys, run KVSTASH TAKEOVER there" : "");
        break;
    case CANDIDACY_NO_VOTE:
        snprintf(why, CANDIDATE_WHY,
            "%s:%u has the newest data, but has not voted. If this lasts, check its disk, or stop "
            "it to elect a primary without its data%s",
            c->ask[c->elector.vote.best_member].link.to.host,
            c->ask[c->elector.vote.best_member].link.to.port, reason);
        break;
    case CANDIDACY_NO_PRIMARY: /* an order would only compete with the failover that is due */
        snprintf(why, CANDIDATE_WHY,
            "the group has no primary: if no failover follows, start the last primary%s",
            down_after_ms(&c->r->engine) ? "" : ", or send REPLICAOF NO ONE to a running server");
        break;
    }
}

/* Returns a bit for each member that is running but refuses this server's login. */
static uint64_t
refusing(const struct candidate *c)
{
    uint64_t all = 0;
    for (unsigned i = 0; i < c->elector.members; i++) {
        const struct ask *a = &c->ask[i];
        bool refuses = strncmp(a->reason, "-NOAUTH", strlen("-NOAUTH")) == 0 ||
            strncmp(a->reason, "-WRONGPASS", strlen("-WRONGPASS")) == 0;
        all |= (refuses ? 1ull : 0) << i;
    }
    return all;
}

/* Reports why this server cannot become primary, and logs the reason when it changes. lease.c
 * reports why a primary serves no clients. */
static void
report_reason(struct candidate *c)
{
    char why[CANDIDATE_WHY] = "";
    struct votes_sh *v = votes_shared(c->r->engine.control);
    if (atomic_load(&v->primary_token) != 0) {
        bool same = strcmp(c->elector.asked, c->r->members.list.text) == 0;
        atomic_store(&v->refuse, same ? refusing(c) : 0);
        return;
    }
    if (c->elector.vote.why == CANDIDACY_NO_REASON && !c->r->looks)
        return; /* the attempt was only put off, so the last reason stands */
    explain(c, why);
    if (why[0] && strcmp(why, c->why) != 0)
        log_warning("%s%s", c->r->looks ? "" : "this server cannot become primary yet: ", why);
    memcpy(c->why, why, sizeof c->why);
    votes_set_why(&c->r->engine, why);
}

/* ---- actions --------------------------------------------------------------------------------- */

static void
end_all(struct candidate *c)
{
    for (unsigned i = 0; i < VOTES_MEMBERS; i++)
        end_ask(&c->ask[i]);
}

static enum candidate_result
ask_all(struct candidate *c)
{
    struct replica_role member[VOTES_MEMBERS];
    unsigned n = votes_split(c->elector.asked, member);
    xassert(n == c->elector.members);
    end_all(c);
    for (unsigned i = 0; i < n; i++) {
        c->ask[i].link.to = member[i];
        if (!c->elector.peer[i].foreign)
            ask_member(&c->ask[i], c->elector.vote.token);
    }
    return CANDIDATE_RUNS;
}

/* Stands for election: claims a new token, votes for itself, and asks the members. */
static enum candidate_result
stand(struct candidate *c)
{
    uint64_t token = votes_claim(&c->r->engine, c->elector.next_token - 1);
    upstream_reconnect(c->r->upstream);
    bool stored = token_store_promise(c->r, token);
    const struct elector_facts f = gather_facts(c); /* the disk may have taken long */
    if (!stored) {
        elector_fail(&c->elector, &f);
        votes_set_why(&c->r->engine, VOTES_DISK_FAULT);
        return CANDIDATE_RESTS;
    }
    xassert(f.promised >= token); /* its own vote is on its disk before it asks for others */
    if (f.forced) /* KVSTASH TAKEOVER would take the last reason for this attempt's failure */
        votes_set_why(&c->r->engine, "");
    elector_stand(&c->elector, &f, token);
    return ask_all(c);
}

static enum candidate_result
begin_copy(struct candidate *c)
{
    const struct replica_role *from = &c->ask[c->elector.vote.elected.winner].link.to;
    const struct votes_answer *newest = &c->elector.peer[c->elector.vote.elected.winner].answer;
    log_notice("%s:%u has newer data: copying what this server lacks", from->host, from->port);
    upstream_copy_from(c->r->upstream, from, newest->data, newest->offset);
    return CANDIDATE_RUNS;
}

/* This server has won, and has the data of the most up-to-date member. */
static enum candidate_result
win(struct candidate *c, const struct elector_facts *f)
{
    const struct votes_store s = token_store_handle(c->r);
    if (c->elector.vote.step == CANDIDACY_COPIES)
        data_token_set(&s, c->elector.peer[c->elector.vote.elected.winner].answer.data,
            data_token_stays_whole(s.sh));
    votes_shared(c->r->engine.control)->own = c->ask[c->elector.vote.self].link.to;
    if (!members_adopt(c->r, &c->elector.won)) {
        elector_fail(&c->elector, f);
        return CANDIDATE_RESTS; /* the reason is already in the log */
    }
    atomic_store(&s.sh->next_ancestry, c->elector.ancestry);
    for (unsigned i = 0; i < c->elector.members; i++)
        if (c->elector.overruled >> i & 1)
            log_warning("the data of %s:%u will be replaced: they have diverged from the group's "
                        "after a takeover",
                c->ask[i].link.to.host, c->ask[i].link.to.port);
    if (c->elector.vote.elected.may_lack)
        log_warning(
            "too many members have lost their memory or their disks, so the last writes may be "
            "missing: this server has the newest data of %s",
            c->elector.vote.elected.here == c->elector.vote.election.members
                ? "all members"
                : "those that voted after KVSTASH TAKEOVER");
    atomic_store(&votes_shared(c->r->engine.control)->lacks, c->elector.vote.elected.may_lack);
    return CANDIDATE_WINS;
}

static enum candidate_result
end_attempt(struct candidate *c, bool copied)
{
    if (c->elector.reports)
        upstream_report(c->r->upstream, c->elector.vote.elected.here);
    if (c->elector.explains)
        report_reason(c);
    end_all(c);
    if (copied)
        upstream_reconnect(c->r->upstream);
    return CANDIDATE_RESTS;
}

/* Asks the members whose names were being looked up, and notes who may still answer. */
static void
look_at_links(struct candidate *c)
{
    for (unsigned i = 0; i < c->elector.members; i++) {
        if (c->ask[i].resolving)
            ask_member(&c->ask[i], c->elector.vote.token);
        c->elector.peer[i].open = c->ask[i].link.fd >= 0 || c->ask[i].resolving;
    }
}

enum candidate_result
candidate_turn(struct candidate *c, uint64_t order)
{
    enum candidacy_step before = c->elector.vote.step;
    if (!votes_on(&c->r->engine)) { /* quorum-members has just been taken away */
        candidate_end(c);
        return CANDIDATE_RESTS;
    }
    if (order != 0 && c->elector.order == 0) /* an earlier reason is no answer to this order */
        candidate_end(c);
    if (before == CANDIDACY_ASKS || before == CANDIDACY_VOTES)
        look_at_links(c);
    struct elector_facts f = gather_facts(c);
    f.order = order;
    enum elector_action action = elector_step(&c->elector, &f);
    struct votes_sh *v = votes_shared(c->r->engine.control);
    int self = c->elector.vote.self;
    promise_hear(v, c->elector.deposed_by);
    list_change_note_self(v, f.list, &c->elector, self >= 0 ? &c->ask[self].link.to : NULL);
    switch (action) {
    case ELECTOR_REST:
        return CANDIDATE_RESTS;
    case ELECTOR_WAIT:
        return CANDIDATE_RUNS;
    case ELECTOR_ASK:
        return ask_all(c);
    case ELECTOR_STAND:
        return stand(c);
    case ELECTOR_COPY:
        return begin_copy(c);
    case ELECTOR_PROMOTE:
        return win(c, &f);
    case ELECTOR_REPLICATE:
        return CANDIDATE_FINDS;
    case ELECTOR_LEAVE:
        log_warning("the primary has not responded for twice down-after-milliseconds, and no "
                    "sentinel has replaced it: the servers are electing a new primary themselves");
        return CANDIDATE_LEAVES;
    case ELECTOR_END:
        return end_attempt(c, before == CANDIDACY_COPIES);
    }
    never_reached("unknown election action");
}

/* ---- public functions ------------------------------------------------------------------------ */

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
    end_all(c);
    elector_reset(&c->elector);
    c->why[0] = '\0';
    if (atomic_load(&votes_shared(c->r->engine.control)->primary_token) == 0)
        votes_set_why(&c->r->engine, "");
}

void
candidate_hear_handover(struct candidate *c, uint64_t request)
{
    elector_hear_handover(&c->elector, request, clock_ms());
}

void
candidate_vote(struct candidate *c, bool ordered)
{
    elector_vote(&c->elector, ordered, clock_ms());
}

bool
candidate_looks(struct candidate *c)
{
    if (!votes_on(&c->r->engine))
        return false;
    const struct elector_facts f = gather_facts(c);
    return elector_looks(&c->elector, &f);
}

struct replica_role
candidate_primary(const struct candidate *c)
{
    return c->ask[c->elector.vote.primary].link.to;
}

void
candidate_close(struct candidate *c)
{
    candidate_end(c);
    for (unsigned i = 0; i < VOTES_MEMBERS; i++)
        connect_close(&c->ask[i].link);
    free(c);
}
