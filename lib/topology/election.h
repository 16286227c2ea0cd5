/* election.h - which member of a group may lead next.
 *
 * A server or a sentinel that looks for a new leader asks the members to hold for its token, and passes
 * what they answered, with its own time, to election_decide. README.md has the rules and their reasons.
 *
 * Two kinds of groups use it. They differ in how many members have to hold:
 *
 *     quorum-members     the members elect their leader: election_by_vote fills in how many it takes
 *     under sentinels    the sentinels' store gives a token to one sentinel alone, so one member that
 *                        holds is enough: election_by_order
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

/* What a server has of all that it has ever acknowledged. */
enum election_memory {
    ELECTION_WHOLE, /* everything */
    ELECTION_LACKS, /* maybe not the last writes: it came back from files after a power cut */
    ELECTION_EMPTY, /* nothing: it has lost its files, or is new */
};

/* Keys of a server whose data are no leader's: mostly from before the group. */
enum election_keys {
    ELECTION_NO_KEYS,
    ELECTION_COPIED_KEYS, /* it is a replica of another server */
    ELECTION_OWN_KEYS,    /* it follows nobody, so it stands for election itself */
};

struct election_answer {
    bool holds; /* it acknowledges nothing more to a leader with a lower token */
    enum election_memory memory;
    enum election_keys keys;
    uint64_t origin; /* identifies the history of own keys from before the group; else 0 */
    uint64_t data;   /* token of the leader whose data it has; 0: no leader's */
    uint64_t offset; /* in that leader's stream; 0: not known */
    uint64_t led;    /* the last token under which it led; it leads no more */
    unsigned rank;   /* of two with data of the same leader the one with the lower rank leads */
    bool new_disk;   /* no primary of this group has admitted its disk, so it may have forgotten */
    uint64_t followed; /* it has acknowledged nothing under a higher token; 0: not known */
    /* It has acknowledged something to the leader with this token, which may answer clients until then.
     * The caller's clock. */
    uint64_t bound_to;
    int64_t bound_until_ms;
};

struct election {
    struct election_answer answer[ELECTION_MEMBERS];
    unsigned members;      /* all members of the group, those too that have not answered */
    unsigned running;      /* those that run, whatever they answer: nobody is told to start them */
    unsigned candidates;   /* those of them that may lead */
    unsigned preferred;    /* of equals this one leads; 0: any */
    unsigned votes_needed; /* so many must hold, */
    unsigned whole_needed; /* and so many with whole data, unless all members hold */
    bool ordered;          /* somebody told the preferred one to lead */
    bool forced;           /* the writes that only absent members have may be given up */
    bool list_in_doubt;    /* the group may go on with other members than these */
    unsigned diverged;     /* members whose data only an operator can order (ancestry.h) */
    int64_t now_ms;
};

enum election_result {
    ELECTION_WON,
    ELECTION_NEEDS_MEMBERS,  /* too few members hold */
    ELECTION_NEEDS_DATA,     /* those that hold are empty, and others may have the data */
    ELECTION_NEEDS_CHOICE,   /* members of a new group have keys of different origins */
    ELECTION_NEEDS_WHOLE,    /* those that hold may lack writes that the others have */
    ELECTION_NEEDS_LIST,     /* all hold, but list_in_doubt */
    ELECTION_NEEDS_ANCESTRY, /* some have diverged */
    ELECTION_NEEDS_TIME,     /* the last leader may answer clients for wait_ms yet */
};

struct elected {
    int winner;      /* with ELECTION_WON and ELECTION_NEEDS_TIME; else -1 */
    bool may_lack;   /* confirmed writes may be missing: clients' operators must be told so */
    unsigned here;   /* members that hold */
    unsigned needed; /* so many must */
    int64_t wait_ms; /* 0: time alone does not help */
};

/* The members elect their leader. write_quorum: so many servers have what a client is told, the leader
 * included. ordered: somebody told the candidate to lead. */
void election_by_vote(struct election *e, unsigned members, unsigned write_quorum, bool ordered);
/* The caller alone has this token, from a store outside the group. */
void election_by_order(struct election *e, unsigned members, unsigned write_quorum);

enum election_result election_decide(const struct election *e, struct elected *r);

/* Why nobody can lead, and which servers help, as one sentence without its end: for log, INFO and commands.
 * name: a name or an address for each member. Returns text. */
#define ELECTION_TEXT 512u
const char *election_explain(const struct election *e, const struct elected *r,
    enum election_result result, const char *const name[ELECTION_MEMBERS],
    char text[ELECTION_TEXT]);

/* A forced token is so far ahead of the seconds since 1970, which versions up to 0.6.0 take as a
 * token after the loss of a disk. */
#define ELECTION_FORCED_STEP (1u << 20)

/* May a member that holds for a token promise this one to a candidate? */
bool election_may_vote(uint64_t promised, uint64_t token);
/* The token of a restored backup or a forced election. It is above `highest`, and above the unknown
 * tokens of absent members. now_s: seconds since 1970. 0: there is no higher number. */
uint64_t election_forced_token(uint64_t highest, uint64_t now_s);

#endif
