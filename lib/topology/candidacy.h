/* candidacy.h - how a member of quorum-members gets elected, step by step.
 *
 *     RESTS      until it tries again
 *     ASKS       what do the others have, and would it win? Nobody has promised anything yet. Unless
 *                somebody ordered this server to lead, it rests while another one leads, or may; one that
 *                leads for some seconds, or for which it held already, it follows
 *     HOLDS      it has a new token, and asks the others to hold for it; then it waits until the last
 *                leader has certainly stopped
 *     COPIES     it copies what the member with the newest data has, and this server lacks
 *
 * If a voter has a newer list of members, the attempt begins anew with that one (membership.h).
 * An attempt that fails begins anew with a higher token. If two members were ordered to lead, the one that
 * holds for the other goes on as if it had no order: else they would overtake each other for ever.
 *
 * The caller sends the questions and fills in the answers. Process: any. Locks, clocks, sockets: none.
 */
#ifndef KVSTASH_TOPOLOGY_CANDIDACY_H
#define KVSTASH_TOPOLOGY_CANDIDACY_H

#include "lib/topology/election.h"

enum candidacy_step { CANDIDACY_RESTS, CANDIDACY_ASKS, CANDIDACY_VOTES, CANDIDACY_COPIES };

/* Why it rests. */
enum candidacy_why {
    CANDIDACY_NO_REASON,
    CANDIDACY_UNKNOWN,    /* no member's address leads to this server itself */
    CANDIDACY_LOSES,      /* `result` and `elected` say why */
    CANDIDACY_NOT_NEEDED, /* another one leads, or may */
    CANDIDACY_YIELDS,     /* it holds for another candidate */
    CANDIDACY_NO_COPY,    /* elected.winner does not send its data */
    CANDIDACY_NO_KEYS,    /* elected.winner has keys from before the group, and stands itself */
    CANDIDACY_NO_PRIMARY, /* it only looked who leads, and nobody does */
    CANDIDACY_NO_VOTE,    /* best_member has not voted */
};

struct candidacy {
    enum candidacy_step step;
    enum candidacy_why why;
    uint64_t token; /* 0: it only asks */
    /* The caller has election_by_vote fill this in with each question, and then the answers. */
    struct election election;
    unsigned open;  /* members whose answer may come yet */
    unsigned alive; /* members other than this one that lead, or whose leader lives */
    bool outdated;  /* the newest list that a voter has is not the one that was asked */
    int self;       /* which member this server is; -1: it has not heard itself */
    int primary;     /* the member other than this one that leads under the highest token */
    uint64_t leads; /* that token; 0: none has said that it leads */
    bool unserved;  /* that one has no lease */
    enum election_result result;
    struct elected elected;
    int64_t since_ms, enough_ms, again_ms;
    uint64_t found; /* `leads` in the last answers, and since when it is the same */
    int64_t found_ms;
    uint64_t best;     /* token of the data that would have won before anybody held */
    int best_member;   /* it has these data */
    bool best_excused; /* it cannot store its vote, and its data are the group's own */
};

struct candidacy_now {
    int64_t ms;         /* any clock that never goes back */
    uint64_t promised;  /* this server holds for that token */
    int64_t held_ms;    /* when it last promised something to another candidate */
    bool insists;       /* it has an order to lead, and has not yielded since */
    bool copies;        /* data come from elected.winner */
    bool looks;         /* its leader is silent: it asks who leads, and does not stand itself */
    bool overdue;       /* it looks, and sentinels should have replaced that leader long ago */
    bool expected;      /* the one that leads is the leader that the configuration names */
    bool surveys;       /* it is to report whom it reaches, so distant members count too */
    unsigned chance_ms; /* random, below CANDIDACY_CHANCE_MS */
};
#define CANDIDACY_CHANCE_MS 200u

enum candidacy_act {
    CANDIDACY_REST, /* nothing to do for now; `why` has changed perhaps */
    CANDIDACY_WAIT, /* call again soon */
    CANDIDACY_ASK,  /* ask all members, with token 0 */
    CANDIDACY_STAND, /* take a new token, store the promise, call candidacy_stand, and ask all members */
    CANDIDACY_COPY, /* copy from elected.winner, and then lead */
    CANDIDACY_PROMOTE,
    CANDIDACY_REPLICATE, /* follow `leader`: nobody else may tell this server to */
    CANDIDACY_LEAVE,  /* follow nobody any more, and stand for election as after a start */
};
enum candidacy_act candidacy_turn(struct candidacy *c, const struct candidacy_now *now);
void candidacy_stand(struct candidacy *c, uint64_t token, int64_t now_ms);
/* The attempt has failed, or is not wanted any more. */
enum candidacy_act candidacy_rest(
    struct candidacy *c, const struct candidacy_now *now, enum candidacy_why why);

#endif
