/* promise.h - decides which vote requests, primaries and sentinel orders a server accepts.
 *
 * To vote is to promise a token: the server then acknowledges nothing to a primary with a lower
 * one. A vote takes three steps. A worker calls promise_ask. The replicator steps down, drops its
 * links and stores `asked` as `promised`. The worker then replies with promise_describe and
 * promise_answer. elector.h is the candidate's side.
 *
 * Process: workers and the replicator. Locks: the caller holds CONFIG for promise_ask and
 * promise_claim. Clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_PROMISE_H
#define KVSTASH_TOPOLOGY_PROMISE_H

#include "lib/topology/votes_answer.h"
#include "lib/topology/votes_state.h"

/* ---- votes ---- */

/* A candidate asks for a vote. ordered: it has a promotion order. True: the replicator must promise
 * this token, which no other candidate gets. */
bool promise_ask(struct votes_sh *v, uint64_t token, bool ordered);
/* Before that promise is stored: does it go to a candidate with an order? */
bool promise_yields(const struct votes_sh *v);
/* Reserves a token for this server's own candidacy, higher than `above`. */
uint64_t promise_claim(struct votes_sh *v, uint64_t above);

/* The server's data and its link to the primary. */
struct promise_facts {
    int64_t now_ns;
    bool has_data;       /* false in the middle of loading a full sync */
    uint64_t offset;     /* of its data in the replication stream */
    bool follows;        /* its role names a primary */
    bool streams, syncs; /* the stream arrives; a full sync does, */
    bool loads;          /* and is being loaded, so that nobody reads the link */
    int64_t silent_ms;   /* since the link's last byte */
    bool outside_keys;   /* it has keys that no primary of a group is known to have written, */
    uint64_t origin;     /* and this identifies their history */
};
/* Fills in an answer. The caller has set list, group, desired, write_quorum and server. */
void promise_describe(
    const struct votes_sh *v, const struct promise_facts *f, struct votes_answer *a);
/* Completes it for a candidate. stored: the token that was promised to this one; 0: none. */
void promise_answer(const struct votes_sh *v, uint64_t stored, struct votes_answer *a);

/* ---- a primary ---- */

/* Another server has promised this token, or is the primary with it. */
void promise_hear(struct votes_sh *v, uint64_t token);
/* A replica that has promised this token connects. listed: it may be a member. */
void promise_hear_replica(struct votes_sh *v, uint64_t token, bool listed, int64_t now_ns);
/* Must the primary step down because of these? */
bool promise_is_deposed(const struct votes_sh *v);
/* The token that a server states to those that want its data. */
uint64_t promise_token(const struct votes_sh *v);
/* The ancestry that goes with that token. */
uint64_t promise_ancestry(const struct votes_sh *v);

/* ---- a replica ---- */

/* The other server's first reply on a link, and this server's circumstances. */
struct promise_offer {
    uint64_t token, ancestry;
    bool is_primary, serves; /* it is a primary, or is being asked to become one; it has a lease */
    bool named;              /* its list names this server */
    bool has_list;           /* it has a list in force */
    bool same_list;          /* its list has the same text as this server's */
    bool votes;              /* this server has quorum-members */
};
enum promise_verdict {
    PROMISE_REPLICATE,  /* store its token and list before any acknowledgement */
    PROMISE_NO_PRIMARY, /* this one and the rest refuse the link */
    PROMISE_BAD_TOKEN,
    PROMISE_SPLIT_OFF, /* servers of another list have gone on without asking this member */
    PROMISE_FORGOTTEN, /* it needs this server, which has lost its promises */
    PROMISE_DEPOSE,    /* likewise, but it cannot know: promise the token after its own */
};
enum promise_verdict promise_judge(const struct votes_sh *v, const struct promise_offer *o);
/* Call it before an acknowledgement leaves. copies: the link is a candidate's. False: it must state
 * the offset 0, and binds this server to nothing. */
bool promise_acknowledge(struct votes_sh *v, bool votes, bool copies, int64_t now_ns);

/* ---- under sentinels (replica/managed.h) ---- */

struct promise_order {
    uint64_t token;
    bool promotes, adopts; /* KVSTASH ROLE LEAD; ADOPT */
    uint64_t held;         /* token of the last HOLD, if the server has got no role since */
    bool is_primary, loads;
};
enum promise_refusal {
    PROMISE_OBEY,
    PROMISE_STALE,
    PROMISE_TOO_HIGH,
    PROMISE_LOADING,
    PROMISE_NOT_HELD,
    PROMISE_NOT_PROMOTED,
};
enum promise_refusal promise_check_order(const struct votes_sh *v, const struct promise_order *o);

#endif
