/* elector.h - the state machine by which a voting server finds or becomes its group's primary.
 *
 * The replicator and tests/play both run it. The caller reports events, calls elector_step with the
 * server's current state, and carries out the returned action. The machine decides when to look for
 * a primary, which addresses to ask, which answers count, and which member list and group ID a
 * winner uses. candidacy.h has the steps of one attempt, and resignation.h the primary's side of a
 * handover.
 *
 * Members are numbered by their position in `asked`; sets of them are bits. Times are milliseconds
 * of one monotonic clock. The initial state is all zeros.
 *
 * Process: any. Locks, clocks, sockets and files: none. Crash: the state may be lost at any moment,
 * because the caller stores promises and lists before it acts on them.
 */
#ifndef KVSTASH_TOPOLOGY_ELECTOR_H
#define KVSTASH_TOPOLOGY_ELECTOR_H

#include "lib/topology/candidacy.h"
#include "lib/topology/votes_answer.h"

enum elector_role { ELECTOR_ALONE, ELECTOR_REPLICA, ELECTOR_PRIMARY };

/* The server at this moment. Pointers are borrowed for the call. */
struct elector_facts {
    int64_t now_ms;
    uint64_t wall_s, random;
    const char *run_id;
    const struct member_list *list; /* in force; at first quorum-members, with version 0 */
    const char *desired;            /* quorum-members */
    unsigned write_quorum;          /* the parameter */
    enum elector_role role;
    uint64_t promised, data, primary_token; /* tokens, as in struct votes_answer */
    uint64_t ancestry;                      /* of its data (ancestry.h) */
    uint64_t heard;                         /* the highest token that a replica has stated */
    uint64_t order;                         /* the number of a pending promotion order; 0: none */
    bool forced;              /* an operator gives up the writes that only absent members have */
    bool joins;               /* quorum-bootstrap is no */
    bool looks;               /* elector_looks returned true, and there is no order */
    bool lacks_majority;      /* it is a primary, and has had no lease for a while */
    bool fails_over, resigns; /* FAILOVER is running; it is shutting down */
    /* ---- its link to the primary, or to the member that it copies ---- */
    bool syncs, streams;           /* a full sync arrives; the stream does */
    uint64_t applied;              /* offset in that stream */
    int64_t down_ms;               /* since when the link is down; 0: it is up */
    int64_t heard_ms;              /* when the last byte came */
    int64_t down_after_ms;         /* of the sentinels; 0: unknown, or this server must not stand */
    unsigned followed, configured; /* its current primary and its configured one, as bits */
};

/* One member during an attempt. */
struct elector_peer {
    /* ---- the caller sets these ---- */
    bool open; /* its answer may still come */
    bool runs; /* it has sent something */
    /* ---- elector_hear sets these ---- */
    enum membership_vote vote;
    bool foreign; /* it is in another group, and must not be asked to vote */
    bool related; /* it counts as this group's primary if it is one, even without a vote */
    int64_t answered_ms;
    struct votes_answer answer;
};

struct elector {
    struct candidacy vote;
    char asked[MEMBER_LIST_TEXT]; /* the addresses of this attempt */
    unsigned members;             /* how many they are */
    struct elector_peer peer[ELECTION_MEMBERS];
    /* ---- results of the last step ---- */
    uint64_t deposed_by;    /* a primary with a lower token must step down */
    bool counted, unlisted; /* answers were counted; all came, and none from this server */
    uint64_t next_token;    /* ELECTOR_STAND */
    struct member_list won; /* ELECTOR_PROMOTE */
    uint64_t ancestry;      /* ELECTOR_PROMOTE: of the new term */
    unsigned overruled;     /* ELECTOR_PROMOTE: voters with diverged data */
    bool explains, reports; /* ELECTOR_END: log vote.why; send vote.elected.here to the primary */
    /* ---- private ---- */
    struct member_list list, next;  /* the newest when the attempt began, and since */
    uint64_t id;                    /* the group's, from this server or a voter; 0: none has one */
    uint64_t order, seen;           /* seen: the highest token in any answer */
    uint64_t newest;                /* likewise, in this attempt */
    uint64_t surveyed;              /* likewise, in its last report to a still active primary */
    bool forced;                    /* this attempt is a takeover */
    bool deferred;                  /* it has let a rival go first, and not stood since */
    uint64_t list_sum, desired_sum; /* elector_checksum, when the attempt began */
    bool desired_answered;          /* all of quorum-members did, when it last asked there */
    struct election_answer joiner;  /* then: the newest of those that the list does not have */
    bool asks_desired;              /* it asks at quorum-members: the members may have moved */
    bool yielded;                   /* since its order it has voted for another ordered candidate */
    int64_t held_ms;                /* its last vote for another candidate */
    int64_t probed_ms, invited_ms;  /* the primary's requests in a handover; 0: none */
    unsigned place;                 /* its own, from 1 on, in its last report; 0: unknown */
};

enum elector_action {
    ELECTOR_REST,    /* nothing to do for now */
    ELECTOR_WAIT,    /* step again soon */
    ELECTOR_ASK,     /* ask all members with vote.token, which is 0 */
    ELECTOR_STAND,   /* drop the link, store a promise of at least next_token; then elector_stand */
    ELECTOR_COPY,    /* copy from vote.elected.winner */
    ELECTOR_PROMOTE, /* store `won`, and become the primary with vote.token */
    ELECTOR_REPLICATE, /* replicate vote.primary */
    ELECTOR_LEAVE,     /* stop replicating, and so stand for election */
    ELECTOR_END,       /* the attempt is over: close its connections */
};

/* Should a server without a promotion order ask the members for the primary? */
bool elector_looks(const struct elector *e, const struct elector_facts *f);
/* Call it while the server looks for a primary, has none, or has a promotion order. */
enum elector_action elector_step(struct elector *e, const struct elector_facts *f);

/* ---- events ---- */

/* Member i has answered the last question. */
void elector_hear(struct elector *e, const struct elector_facts *f, unsigned i,
    const struct votes_answer *answer);
/* Member i has replied that it cannot store its vote. */
void elector_hear_disk_fault(struct elector *e, unsigned i);
/* The promise is stored. The caller now requests the votes of all members that are not foreign. */
void elector_stand(struct elector *e, const struct elector_facts *f, uint64_t token);
/* The promise or the list could not be stored. */
void elector_fail(struct elector *e, const struct elector_facts *f);
/* The server has voted for another candidate. ordered: that one has a promotion order. */
void elector_vote(struct elector *e, bool ordered, int64_t now_ms);
/* The primary's stream has brought this request (MEMBERSHIP_PROBE). */
void elector_hear_handover(struct elector *e, uint64_t request, int64_t now_ms);
/* The server has a new role, or has stopped looking. */
void elector_reset(struct elector *e);

/* ---- queries ---- */

/* Does an earlier address reach the same server as address i? */
bool elector_is_twice(const struct elector *e, unsigned i);
/* Turns the list that a primary with this token has sent into the one that its replica stores.
 * False: the replica keeps `had`, which is newer. */
bool elector_take_list(
    struct member_list *sent, uint64_t token, const struct member_list *had, const char *desired);
/* The number of servers that must have a write, including the primary. */
unsigned elector_quorum(unsigned write_quorum, unsigned members);
/* The checksum of a list and its quorum; 1 for an empty list. */
uint64_t elector_checksum(unsigned write_quorum, const char *text);
/* A token far above the promised one is garbage, and would use up all numbers. */
bool elector_is_token(uint64_t promised, uint64_t token);

#endif
