/* election.h - counts the votes of a group's members, and chooses the next primary.
 *
 * Each election has a token, like a term in Raft. A server or a sentinel asks the members to vote:
 * to promise that they acknowledge nothing more to a primary with a lower token. It passes their
 * answers and its own time to election_decide. README.md has the rules and their reasons.
 *
 * Two kinds of groups use it. They differ in how many votes they need:
 *
 *     quorum-members     the members elect their primary: election_by_vote computes the number
 *     under sentinels    etcd gives each token to only one sentinel, so one vote is enough:
 *                        election_by_order
 *
 * Sets of members are bits of an unsigned: 1u << i is answer[i]. Times are milliseconds.
 *
 * Process: any. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_ELECTION_H
#define KVSTASH_TOPOLOGY_ELECTION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define ELECTION_MEMBERS 16u

/* How much a server still has of the writes that it has acknowledged. */
enum election_memory {
    ELECTION_WHOLE, /* everything */
    ELECTION_LACKS, /* maybe not the last writes: it came back from files after a power cut */
    ELECTION_EMPTY, /* nothing: it has lost its files, or is new */
};

/* The keys of a server whose data have no token. They are usually from before the group. */
enum election_keys {
    ELECTION_NO_KEYS,
    ELECTION_COPIED_KEYS, /* it is a replica of another server */
    ELECTION_OWN_KEYS,    /* it has no primary, so it stands for election itself */
};

struct election_answer {
    bool holds; /* it has voted: it acknowledges nothing more under a lower token */
    enum election_memory memory;
    enum election_keys keys;
    uint64_t origin; /* identifies the history of own keys from before the group; else 0 */
    uint64_t data;   /* token of the primary that wrote its data; 0: none */
    uint64_t offset; /* in that primary's stream; 0: not known */
    uint64_t last_primary_token; /* token of its last term as primary, which has ended */
    unsigned rank;               /* if two have the same `data`, the lower rank wins */
    bool new_disk; /* no primary of this group has admitted its disk, so it may have lost votes */
    uint64_t followed; /* it has acknowledged nothing under a higher token; 0: not known */
    /* It has sent an acknowledgement to the primary with this token, which may therefore serve
     * clients until this time on the caller's clock. */
    uint64_t bound_to;
    int64_t bound_until_ms;
};

struct election {
    struct election_answer answer[ELECTION_MEMBERS];
    unsigned members;      /* all members, including those that have not answered */
    unsigned running;      /* members that are up: no message advises starting them */
    unsigned candidates;   /* members that may become the primary */
    unsigned preferred;    /* this member wins a tie; 0: any */
    unsigned votes_needed; /* this many must vote, */
    unsigned whole_needed; /* and this many with complete data, unless all vote */
    bool ordered;          /* the preferred member has a promotion order */
    bool forced;           /* the writes that only absent members have may be given up */
    bool list_in_doubt;    /* the group may go on with other members than these */
    unsigned diverged;     /* members whose data only an operator can order (ancestry.h) */
    int64_t now_ms;
};

enum election_result {
    ELECTION_WON,
    ELECTION_NEEDS_MEMBERS,  /* too few members have voted */
    ELECTION_NEEDS_DATA,     /* the voters are empty, and others may have the data */
    ELECTION_NEEDS_CHOICE,   /* members of a new group have keys of different origins */
    ELECTION_NEEDS_WHOLE,    /* the voters may lack writes that the others have */
    ELECTION_NEEDS_LIST,     /* all have voted, but list_in_doubt is set */
    ELECTION_NEEDS_ANCESTRY, /* some have diverged */
    ELECTION_NEEDS_TIME,     /* the previous primary may serve for another wait_ms */
};

struct elected {
    int winner;      /* with ELECTION_WON and ELECTION_NEEDS_TIME; else -1 */
    bool may_lack;   /* confirmed writes may be missing: the operator must be warned */
    unsigned here;   /* members that have voted */
    unsigned needed; /* the number of votes needed */
    int64_t wait_ms; /* 0: time alone does not help */
};

/* Prepares an election among the members. write_quorum: this many servers, including the primary,
 * have a write before its client gets the reply. ordered: the candidate has a promotion order. */
void election_by_vote(struct election *e, unsigned members, unsigned write_quorum, bool ordered);
/* Prepares an election by a sentinel. etcd has given its token only to the caller. */
void election_by_order(struct election *e, unsigned members, unsigned write_quorum);

enum election_result election_decide(const struct election *e, struct elected *r);

/* Explains why no primary can be elected, and which servers would help, for the log, INFO and
 * replies. The sentence has no final period. name: a name or an address for each member. Returns
 * text. */
#define ELECTION_TEXT 512u
const char *election_explain(const struct election *e, const struct elected *r,
    enum election_result result, const char *const name[ELECTION_MEMBERS],
    char text[ELECTION_TEXT]);

/* A forced token is this far ahead of the seconds since 1970, which versions up to 0.6.0 stored as a
 * token after the loss of a disk. */
#define ELECTION_FORCED_STEP (1u << 20)

/* May a member that has promised the token `promised` vote for a candidate with `token`? */
bool election_may_vote(uint64_t promised, uint64_t token);
/* The token of a restored backup or a forced election. It is above `highest`, and above the unknown
 * tokens of absent members. now_s: seconds since 1970. 0: there is no higher number. */
uint64_t election_forced_token(uint64_t highest, uint64_t now_s);

#endif
