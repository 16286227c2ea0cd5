/* candidacy.h - the steps of one attempt by a member of quorum-members to get elected as primary.
 *
 *     RESTS    It waits for its next attempt.
 *     ASKS     It asks which data the members have, to see whether it would win (a pre-vote).
 *              Without a promotion order, it goes no further while a primary may be alive. It
 *              becomes the replica of a primary that it has voted for, or has seen for seconds.
 *     VOTES    It takes a new token and requests votes. Then it waits until the previous primary
 *              has certainly stopped.
 *     COPIES   It copies the writes that it lacks from the member with the newest data.
 *
 * If a voter has a newer member list, the attempt restarts with that list (membership.h). A failed
 * attempt is repeated with a higher token. If two members have a promotion order, the one that
 * votes for the other continues as if it had none; otherwise they would outbid each other forever.
 *
 * The caller sends the requests and fills in the answers. Process: any. Locks, clocks, sockets:
 * none.
 */
#ifndef KVSTASH_TOPOLOGY_CANDIDACY_H
#define KVSTASH_TOPOLOGY_CANDIDACY_H

#include "lib/topology/election.h"

enum candidacy_step { CANDIDACY_RESTS, CANDIDACY_ASKS, CANDIDACY_VOTES, CANDIDACY_COPIES };

/* The reason why the last attempt ended. */
enum candidacy_why {
    CANDIDACY_NO_REASON,
    CANDIDACY_UNKNOWN,    /* none of the members' addresses reaches this server */
    CANDIDACY_LOSES,      /* `result` and `elected` have the reason */
    CANDIDACY_NOT_NEEDED, /* another server is the primary, or may be */
    CANDIDACY_YIELDS,     /* it has voted for another candidate */
    CANDIDACY_NO_COPY,    /* elected.winner does not send its data */
    CANDIDACY_NO_KEYS,    /* elected.winner has keys from before the group, and is a candidate */
    CANDIDACY_NO_PRIMARY, /* it only looked for a primary, and found none */
    CANDIDACY_NO_VOTE,    /* best_member has not voted */
};

struct candidacy {
    enum candidacy_step step;
    enum candidacy_why why;
    uint64_t token; /* 0 during the pre-vote */
    /* The caller initializes this with election_by_vote for each round, and adds the answers. */
    struct election election;
    unsigned open;          /* members whose answer may come yet */
    unsigned alive;         /* other members that are primaries, or have a live primary */
    bool outdated;          /* the newest list that a voter has is not the one that was asked */
    int self;               /* this server's index; -1: its own answer has not come */
    int primary;            /* the other member that is a primary with the highest token */
    uint64_t primary_token; /* that token; 0: no member claims to be the primary */
    bool unserved;          /* that primary has no lease */
    enum election_result result;
    struct elected elected;
    int64_t since_ms, enough_ms, again_ms;
    uint64_t found; /* `primary_token` in the last answers, and since when it is the same */
    int64_t found_ms;
    uint64_t best;     /* token of the data that won the pre-vote */
    int best_member;   /* it has these data */
    bool best_excused; /* it cannot store its vote, and its data are the group's own */
};

struct candidacy_now {
    int64_t ms;         /* any clock that never goes back */
    uint64_t promised;  /* the token that this server has promised */
    int64_t held_ms;    /* when it last voted for another candidate */
    bool insists;       /* it has a promotion order, and has not yielded since */
    bool copies;        /* data come from elected.winner */
    bool looks;         /* its primary is silent: it looks for one, but is no candidate */
    bool overdue;       /* it looks, and sentinels should have failed over long ago */
    bool expected;      /* the configuration names the primary that it has found */
    bool surveys;       /* it must report which members it reaches, so it waits for slow ones */
    unsigned chance_ms; /* random, below CANDIDACY_CHANCE_MS */
};
#define CANDIDACY_CHANCE_MS 200u

enum candidacy_act {
    CANDIDACY_REST, /* nothing to do for now; `why` has changed perhaps */
    CANDIDACY_WAIT, /* call again soon */
    CANDIDACY_ASK,  /* ask all members, with token 0 */
    /* take a new token, store the promise, call candidacy_stand, and ask all members */
    CANDIDACY_STAND,
    CANDIDACY_COPY, /* copy from elected.winner, and then become the primary */
    CANDIDACY_PROMOTE,
    CANDIDACY_REPLICATE, /* replicate `primary`: a REPLICAOF may never come */
    CANDIDACY_LEAVE,     /* stop replicating, and stand for election as after a start */
};
enum candidacy_act candidacy_turn(struct candidacy *c, const struct candidacy_now *now);
void candidacy_stand(struct candidacy *c, uint64_t token, int64_t now_ms);
/* The attempt has failed, or is not wanted any more. */
enum candidacy_act candidacy_rest(
    struct candidacy *c, const struct candidacy_now *now, enum candidacy_why why);

#endif
