/* voter.h - a played server of quorum-members.
 *
 * lib/topology makes all its decisions, on the same state as in a real server. The play supplies
 * the disk (voter_disk.c), the replication links (voter_link.c), and the loop (voter.c).
 */
#ifndef KVSTASH_PLAY_VOTER_H
#define KVSTASH_PLAY_VOTER_H

#include "tests/play/history.h"
#include "tests/play/message.h"
#include "tests/play/world.h"
#include "lib/topology/data_token.h"
#include "lib/topology/lease_state.h"
#include "lib/topology/ancestry.h"
#include "lib/topology/list_change.h"
#include "lib/topology/resignation.h"

#define FOUND (8 * SECOND) /* until a server that follows nobody has found its leader itself */
#define DOWN_AFTER (2 * SECOND)
#define NOWHERE (-1)
#define NEVER INT64_MAX

enum role { ALONE, REPLICA, PRIMARY };
enum comes_back { WITH_REGION, AFTER_SHUTDOWN, AFTER_POWER_CUT, WITH_NOTHING };
enum link_state { LINK_DOWN, LINK_DIALS, LINK_SYNCS, LINK_STREAMS };

/* Times are of the server's own clock, unless a field says otherwise. Sets of nodes are bits. */
struct voter {
    /* ---- what only the play knows ---- */
    bool dead, stopped;
    bool full;   /* it has no memory for the stream, and drops its link */
    bool behind; /* the backlog no longer has what it lacks */
    bool old;    /* a program from before topology/: it says and understands less */
    unsigned life;
    enum comes_back comes;
    bool foreign_disk; /* WITH_NOTHING: its next disk has left another group */
    int64_t wrote;     /* the world's time of its last write */
    /* ---- on its disk ---- */
    unsigned wish; /* its quorum-members */
    struct history log;
    struct token_file file;
    struct token_position position; /* that its files state */
    /* ---- in its region ---- */
    struct votes_sh v; /* v.list is the wish while no list is in force */
    unsigned members;  /* v.list */
    enum role role;
    int primary;      /* the name that it follows */
    int64_t down_at; /* since when it has had no stream; 0: it has one */
    /* ---- in its process, from `ordered` to the end ---- */
    bool ordered; /* to lead */
    int64_t ordered_at;
    unsigned advised; /* its last KVSTASH TAKEOVER has failed, and named this server; a bit */
    bool served;      /* it has had a lease under its token */
    struct {
        enum link_state state;
        uint64_t number;
        int peer;            /* the node that it leads to */
        int64_t dialed;      /* the world's time */
        int64_t heard;       /* the last message */
        int64_t whole, sent; /* the stream's end when the link began, and in the last message */
        unsigned report;     /* the places that this server reaches, for its primary */
    } link;
    int64_t syncs_until; /* the world's time: it gets a full copy; 0: it does not */
    struct {
        uint64_t number; /* of the link; 0: closed */
        struct replica_link link;
    } replica[NODES];
    int64_t list_since; /* its stream ended here when its list came into force */
    int64_t writes_at;  /* the world's time of a primary's next write */
    unsigned asked;     /* elector.asked */
    uint64_t question;  /* the number of the connections to them */
    bool looks;         /* elector_looks */
    bool copied;        /* the data of the newest member have arrived */
    struct {
        bool on;
        struct resignation state;
        int successor;
        int64_t paused_until, end; /* end: of the stream when writes paused */
    } resign;
    struct elector elector;
    struct lease_state lease;
    struct members_wish wishes[NODES]; /* its own, and those that replicas have sent */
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
    bool joins;       /* quorum-bootstrap is no */
    bool unguided;    /* sentinels do not tell servers that follow nobody whom to follow */
    bool unwatched;   /* the sentinels have failed: members look after their leader themselves */
    int64_t late_s;   /* the clock of a server that gets KVSTASH TAKEOVER is so far behind */
    uint64_t connections;       /* opened so far */
    int address[NODES];         /* the node to which each name leads, or NOWHERE */
    struct voter server[NODES]; /* those from n on may be a second group */
};
extern struct group group;
static inline bool
is_member(int i)
{
    return group.members >> i & 1;
}

/* Starts a server without data. */
void voter_begin(int i, unsigned wish, uint64_t promised);
/* Does a client get answers from it now? */
bool voter_answers(int i);
bool voter_runs(int i);
/* Adds the state of each server to `play show`. */
void voter_trace_all(void);
/* It was told to lead, and does so even if another one leads. */
bool voter_insists(int i);
/* Its timer has fired. Sets it again. */
void voter_tick(int i);
void voter_receive(const struct message *m);
/* Somebody says REPLICAOF NO ONE. */
void voter_order(int i);
/* An operator sends KVSTASH TAKEOVER. */
void voter_force(int i);
/* Somebody says REPLICAOF LEADER, or it has found that one itself. */
void voter_replicate(int i, int primary);
/* SIGTERM: it hands over, and then ends in order. */
void voter_resign(int i);
/* Converts places in a list of members to nodes; both are bits. */
unsigned voter_nodes(unsigned members, unsigned places);
void voter_end(int i, enum comes_back comes);
void voter_start(int i);
/* It has other quorum-members from now on. */
void voter_set_members(int i, unsigned members);
/* The members that it goes by: its list in force, or else its wish. */
unsigned voter_members(int i);
/* So many servers of its list have what a client is told. */
unsigned voter_quorum(int i);

#endif
