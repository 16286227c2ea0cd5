/* voter.h - a played server of quorum-members. It runs the replicator's state machines
 * (topology/elector.h, resignation.h) over a model of the disk and the replication stream.
 *
 * Its fields stand in the order of what they survive: the disk, the region, the process.
 */
#ifndef KVSTASH_PLAY_VOTER_H
#define KVSTASH_PLAY_VOTER_H

#include "tests/play/history.h"
#include "tests/play/message.h"
#include "tests/play/world.h"
#include "lib/topology/elector.h"
#include "lib/topology/resignation.h"

#define LEASE (1 * SECOND)
#define FOUND (8 * SECOND) /* until a server that follows nobody has found its leader itself */
#define DOWN_AFTER (2 * SECOND)
#define NOWHERE (-1)
#define NEVER INT64_MAX

enum role { ALONE, FOLLOWS, LEADS };
enum comes_back { WITH_REGION, IN_ORDER, AFTER_POWER_CUT, WITH_NOTHING };

struct voter {
    /* ---- on its disk ---- */
    uint64_t promised;
    uint64_t data, led; /* tokens: of the leader whose data it has; under which it led last */
    bool forgets;       /* it has lost its promises, and made none since */
    struct history log;
    enum election_memory memory;
    struct list list;   /* in force */
    unsigned wish;      /* its quorum-members: bits */
    int64_t wish_since; /* the world's time when they last changed; 0: never */
    /* ---- in its region ---- */
    enum role role;
    int leader, peer; /* the name that it follows; the node that its link leads to, or NOWHERE */
    int64_t down_at;  /* since when that link is down; 0: it is up */
    int64_t led_at;   /* when it began to lead */
    uint64_t leads;   /* its token; 0: it does not lead */
    int64_t lease;    /* it answers until then; this time and those below are its own clock's */
    bool may_lack;    /* it was elected so, and no majority follows it yet */
    uint64_t acked[NODES];  /* as a leader: when the newest stream was sent that each one has */
    int64_t has[NODES];     /* and how much that is */
    unsigned wishes[NODES]; /* what each one has told of its quorum-members */
    int64_t wishes_since[NODES];
    int64_t list_since;   /* its stream ended here when its list came into force */
    int64_t heard;        /* something from its leader */
    uint64_t heard_clock; /* the leader's clock then */
    int64_t alone_since;  /* there was a leader that answered */
    int64_t bound_until;
    int64_t copies_until; /* the world's time: it gets a full copy; 0: it does not */
    bool ordered;         /* to lead */
    int64_t ordered_at;
    /* ---- in its process ---- */
    struct elector elector;
    struct list asked; /* elector.asked, as nodes */
    bool looks;        /* elector_looks */
    bool copied;       /* the data of the newest member have arrived */
    uint64_t highest;  /* token that a replica has stated */
    unsigned report;   /* the places that it reaches, for its primary */
    struct {
        bool on;
        struct resignation state;
        int64_t paused_until;
        unsigned reaches[NODES];
    } resign;
    /* ---- what only the play knows ---- */
    bool dead, stopped;
    bool full; /* it has no memory for the stream, and drops its link */
    bool old;  /* a program from before topology/: it says and understands less */
    unsigned life;
    enum comes_back comes;
    int64_t hurt;  /* a disk has lost what it had behind so many writes; NEVER */
    int64_t wrote; /* the world's time of its last tick */
};

/* The group that is played. */
struct group {
    int n;
    unsigned members; /* the newest quorum-members */
    unsigned former;  /* those of all lists that may still be in force; 0: the change is complete */
    unsigned quorum;  /* write-quorum, the leader included; 0: a majority of the list */
    bool changes;     /* its list of members changes often */
    bool always;      /* appendfsync */
    bool large;       /* a full copy takes half a minute */
    bool mixed;       /* some programs are old: they do not stand lost disks */
    bool unguided;    /* sentinels do not tell servers that follow nobody whom to follow */
    bool unwatched;   /* the sentinels have failed: members look after their leader themselves */
    int address[NODES];         /* the node to which each name leads, or NOWHERE */
    struct voter server[NODES]; /* those from n on may be a second group */
};
extern struct group group;
static inline bool
is_member(int i)
{
    return group.members >> i & 1;
}

void voter_begin(int i);
/* Does a client get answers from it now? */
bool voter_answers(int i);
bool voter_runs(int i);
/* It was told to lead, and does so even if another one leads. */
bool voter_insists(int i);
/* 0.1 s have passed; a candidate's time runs faster. */
void voter_tick(int i);
void voter_hear(const struct message *m);
/* Somebody says REPLICAOF NO ONE. */
void voter_order(int i);
/* Somebody says REPLICAOF LEADER, or it has found that one itself. */
void voter_follow(int i, int leader);
/* SIGTERM: it hands over, and then ends in order. */
void voter_resign(int i);
/* Converts places in a list of members to nodes; both are bits. */
unsigned voter_nodes(unsigned members, unsigned places);
void voter_end(int i, enum comes_back comes);
void voter_start(int i);
/* It has other quorum-members from now on. */
void voter_wish(int i, unsigned members);
/* The members that it goes by: its list in force, or else its wish. */
unsigned voter_members(int i);
/* So many servers of its list have what a client is told. */
unsigned voter_quorum(int i);
/* So many besides it, if it leads. */
unsigned voter_others(int i);
/* It starts with data from a backup, which are to replace those of all others. */
void voter_restore(int i, struct history backup);

#endif
