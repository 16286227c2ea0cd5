/* candidacy.c - see candidacy.h. */
#include "lib/topology/candidacy.h"

#include "lib/base/xassert.h"
#include "lib/topology/rule.h"

#define ASK_MS 1000      /* a member that has not answered by then is not waited for */
#define LATER_MS 50      /* for the others, once enough members have answered */
#define AGAIN_MS 200     /* before the next attempt, and up to CANDIDACY_CHANCE_MS more */
#define COPY_MS 1500     /* for a sync that does not begin, or stalls */
#define PATIENCE_MS 3000 /* for the candidate that this server has voted for */
#define FOLLOW_MS 3000   /* for sentinels or administrators to send REPLICAOF */

static void
begin_step(struct candidacy *c, enum candidacy_step step, int64_t now_ms)
{
    c->step = step;
    c->since_ms = now_ms;
    c->enough_ms = 0;
}

enum candidacy_act
candidacy_rest(struct candidacy *c, const struct candidacy_now *now, enum candidacy_why why)
{
    /* after a split vote, the candidate with an order goes first */
    bool hurries = now->insists && c->step == CANDIDACY_VOTES && why == CANDIDACY_LOSES;
    begin_step(c, CANDIDACY_RESTS, now->ms);
    c->why = why;
    /* the candidate that it has just voted for may have no majority without this replica */
    bool expects = now->looks && now->ms - now->held_ms < PATIENCE_MS;
    c->again_ms = now->ms + (expects ? LATER_MS : (hurries ? 0 : AGAIN_MS) + now->chance_ms);
    return CANDIDACY_REST;
}

void
candidacy_stand(struct candidacy *c, uint64_t token, int64_t now_ms)
{
    xassert(c->step == CANDIDACY_ASKS && token != 0);
    c->token = token;
    begin_step(c, CANDIDACY_VOTES, now_ms);
}

static bool
could_win(const struct candidacy *c)
{
    return c->result == ELECTION_WON || c->result == ELECTION_NEEDS_TIME;
}

/* Is the vote of the member with the newest data missing? It may have a slow disk, or stand itself.
 * If its disk has failed, the others go on, provided that they have every confirmed write. */
static bool
lacks_best(const struct candidacy *c)
{
    xassert(could_win(c) && c->elected.winner >= 0);
    return c->step == CANDIDACY_VOTES && c->election.answer[c->elected.winner].data < c->best &&
        (!c->best_excused || c->elected.may_lack);
}

/* Have all answered that will, or whose answer would change anything? */
static bool
is_settled(struct candidacy *c, const struct candidacy_now *now)
{
    int64_t later = c->step == CANDIDACY_ASKS && now->insists ? 0 : LATER_MS;
    bool enough = c->self >= 0 && could_win(c) && !lacks_best(c) && !now->surveys;
    if (enough && c->enough_ms == 0)
        c->enough_ms = now->ms;
    return c->open == 0 || now->ms - c->since_ms > ASK_MS ||
        (enough && now->ms - c->enough_ms >= later);
}

/* Has the same member been the primary for a while? Without this server it may have no majority,
 * and serve no client. This server does not wait if it has voted for that primary, or is configured
 * to replicate it. */
static bool
finds_primary(struct candidacy *c, const struct candidacy_now *now)
{
    bool known = now->expected || c->primary_token == now->promised;
    if (c->primary_token != c->found)
        c->found_ms = now->ms;
    c->found = c->primary_token;
    return c->primary_token != 0 && (known || now->ms - c->found_ms >= FOLLOW_MS) && RULE(FIND);
}

/* A replica that is cut off stays a replica, and keeps serving reads. */
static bool
is_last_resort(const struct candidacy *c, const struct candidacy_now *now)
{
    xassert(now->looks || !now->overdue);
    return now->overdue && !c->alive && c->self >= 0 && could_win(c) && RULE(LAST_RESORT);
}

/* Keys from before the group may belong to no replication stream, so that no candidate can copy
 * them. Each attempt would also delay their server's own candidacy. */
static bool
lacks_keys(const struct candidacy *c)
{
    return c->election.answer[c->elected.winner].keys == ELECTION_OWN_KEYS &&
        c->election.answer[c->self].keys == ELECTION_NO_KEYS;
}

/* A candidate that lacks data would retry forever, while a primary without a majority waits for
 * it. */
static bool
is_needed_as_replica(const struct candidacy *c)
{
    bool empty = c->election.answer[c->self].memory == ELECTION_EMPTY;
    bool waits = c->result == ELECTION_NEEDS_WHOLE || c->result == ELECTION_NEEDS_ANCESTRY;
    bool lacks = could_win(c) ? lacks_keys(c) : empty || waits;
    return lacks && c->primary_token != 0 && c->unserved && RULE(NEEDED);
}

static enum candidacy_act
evaluate_answers(struct candidacy *c, const struct candidacy_now *now)
{
    if (c->outdated && RULE(NEWEST_LIST)) {
        candidacy_rest(c, now, CANDIDACY_NO_REASON);
        c->again_ms = now->ms;
        return CANDIDACY_REST;
    }
    c->election.now_ms = now->ms;
    c->result = election_decide(&c->election, &c->elected);
    if (!is_settled(c, now))
        return CANDIDACY_WAIT;
    bool insists = now->insists && c->self >= 0; /* no order helps a server that is no member */
    if (c->step == CANDIDACY_ASKS && (insists ? is_needed_as_replica(c) : finds_primary(c, now)))
        return CANDIDACY_REPLICATE;
    if (c->step == CANDIDACY_ASKS && is_last_resort(c, now))
        return CANDIDACY_LEAVE;
    if (c->step == CANDIDACY_ASKS && now->looks)
        return candidacy_rest(
            c, now, c->primary_token ? CANDIDACY_NO_REASON : CANDIDACY_NO_PRIMARY);
    if (c->self < 0)
        return candidacy_rest(c, now, CANDIDACY_UNKNOWN);
    if (!could_win(c))
        return candidacy_rest(c, now, CANDIDACY_LOSES);
    if (lacks_keys(c))
        return candidacy_rest(c, now, CANDIDACY_NO_KEYS);
    if (c->step == CANDIDACY_ASKS) {
        c->best_member = c->elected.winner;
        c->best = c->election.answer[c->best_member].data;
        c->best_excused = false;
    }
    if (lacks_best(c))
        return candidacy_rest(c, now, CANDIDACY_NO_VOTE);
    if (c->step == CANDIDACY_ASKS)
        return c->alive && !now->insists ? candidacy_rest(c, now, CANDIDACY_NOT_NEEDED)
                                         : CANDIDACY_STAND;
    xassert(c->step == CANDIDACY_VOTES && c->token == now->promised);
    if (c->result == ELECTION_NEEDS_TIME)
        return CANDIDACY_WAIT;
    if (c->elected.winner == c->self)
        return CANDIDACY_PROMOTE;
    begin_step(c, CANDIDACY_COPIES, now->ms);
    return CANDIDACY_COPY;
}

enum candidacy_act
candidacy_turn(struct candidacy *c, const struct candidacy_now *now)
{
    if (c->step > CANDIDACY_ASKS && now->promised != c->token)
        return candidacy_rest(c, now, CANDIDACY_YIELDS);
    switch (c->step) {
    case CANDIDACY_RESTS:
        if (now->ms < c->again_ms ||
            (!now->insists && !now->looks && now->ms - now->held_ms < PATIENCE_MS))
            return CANDIDACY_REST;
        c->token = 0;
        begin_step(c, CANDIDACY_ASKS, now->ms);
        return CANDIDACY_ASK;
    case CANDIDACY_ASKS:
    case CANDIDACY_VOTES:
        return evaluate_answers(c, now);
    case CANDIDACY_COPIES:
        if (now->copies)
            c->since_ms = now->ms;
        return now->ms - c->since_ms > COPY_MS ? candidacy_rest(c, now, CANDIDACY_NO_COPY)
                                               : CANDIDACY_WAIT;
    }
    never_reached("invalid election step");
}
