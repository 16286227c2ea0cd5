/* voter.h - a simulated voting server (one with quorum-members).
 *
 * lib/topology makes all its decisions, on the same state as in a real server. The simulation
 * supplies the disk (voter_disk.c), the replication links (voter_link.c), and the loop (voter.c).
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

#define FOUND (8 * SECOND) /* until a server without a primary has found one on its own */
#define DOWN_AFTER (2 * SECOND)
#define NOWHERE (-1)
#define NEVER INT64_MAX

enum role { ALONE, REPLICA, PRIMARY };
enum comes_back { WITH_REGION, AFTER_SHUTDOWN, AFTER_POWER_CUT, WITH_NOTHING };
enum link_state { LINK_DOWN, LINK_DIALS, LINK_SYNCS, LINK_STREAMS };

/* Times are of the server's own clock, unless a field says otherwise. Sets of nodes are bits. */
struct voter {
    /* ---- known only to the simulation ---- */
    bool dead, stopped;
    bool full;   /* it has no memory for the stream, and drops its link */
    bool behind; /* the backlog no longer has what it lacks */
    unsigned life;
    enum comes_back comes;
    bool foreign_disk; /* WITH_NOTHING: its next disk comes from another group */
    int64_t wrote;     /* the true time of its last write */
    /* ---- on its disk ---- */
    unsigned desired; /* its quorum-members */
    struct history log;
    struct token_file file;
    struct token_position position; /* as recorded in its files */
    /* ---- in its shared memory ---- */
    struct votes_sh v; /* v.list is quorum-members while no list is in force */
    unsigned members;  /* v.list as bits */
    enum role role;
    int primary;     /* its primary's name, an index into group.address */
    int64_t down_at; /* since when it has had no stream; 0: it has one */
    /* ---- in its process, from `ordered` to the end ---- */
    bool ordered; /* it has an order to become primary */
    int64_t ordered_at;
    unsigned advised; /* its last KVSTASH TAKEOVER has failed, and named this server; a bit */
    bool served;      /* it has had a lease under its token */
    struct {
        enum link_state state;
        uint64_t number;
        int peer;            /* the node at the other end */
        int64_t dialed;      /* in true time */
        int64_t heard;       /* when the last message arrived */
        int64_t whole, sent; /* the stream's end when the link began, and in the last message */
        unsigned report;     /* the places that this server reaches, for its primary */
    } link;
    int64_t syncs_until; /* when its full sync ends, in true time; 0: none runs */
    struct {
        uint64_t number; /* of the link; 0: closed */
        struct replica_link link;
    } replica[NODES];
    int64_t list_since; /* its stream ended here when its list came into force */
    int64_t writes_at;  /* the true time of a primary's next write */
    unsigned asked;     /* elector.asked as bits */
    uint64_t question;  /* identifies the connections to those members */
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
    struct desired_members desired_lists[NODES]; /* its own quorum-members, and its replicas' */
};

/* The simulated group. */
struct group {
    int n;
    unsigned members; /* the newest quorum-members */
    unsigned former;  /* members of all lists that may still be in force; 0: no change is pending */
    unsigned quorum;  /* write-quorum, the primary included; 0: a majority of the list */
    bool changes;     /* its list of members changes often */
    bool always;      /* appendfsync always */
    bool large;       /* a full sync takes half a minute */
    bool joins;       /* quorum-bootstrap is no */
    bool unguided;    /* sentinels do not reconfigure servers that have no primary */
    bool unwatched;   /* the sentinels are down, so members watch their primary themselves */
    int64_t late_s;   /* the clock of a server that gets KVSTASH TAKEOVER is so far behind */
    uint64_t connections;       /* opened so far */
    int address[NODES];         /* the node that each name resolves to, or NOWHERE */
    struct voter server[NODES]; /* those from n on may be a second group */
};
extern struct group group;
static inline bool
is_member(int i)
{
    return group.members >> i & 1;
}

/* Starts a server without data. */
void voter_begin(int i, unsigned desired, uint64_t promised);
/* Does server i serve clients as a primary now? */
bool voter_answers(int i);
bool voter_runs(int i);
/* Adds the state of each server to `play show`. */
void voter_trace_all(void);
/* Does it have an order to become primary, which it pursues even if there is another primary? */
bool voter_insists(int i);
/* Handles the server's timer, and sets it again. */
void voter_tick(int i);
void voter_receive(const struct message *m);
/* The server gets REPLICAOF NO ONE. */
void voter_order(int i);
/* An operator sends KVSTASH TAKEOVER. */
void voter_force(int i);
/* The server gets REPLICAOF with this primary, or has found that primary itself. */
void voter_replicate(int i, int primary);
/* The server gets SIGTERM: it hands over, and then shuts down cleanly. */
void voter_resign(int i);
/* Converts places in a list of members to nodes; both are bits. */
unsigned voter_nodes(unsigned members, unsigned places);
void voter_end(int i, enum comes_back comes);
void voter_start(int i);
/* Sets the server's quorum-members. */
void voter_set_members(int i, unsigned members);
/* Returns the server's list in force, or else its quorum-members. */
unsigned voter_members(int i);
/* Returns how many servers of its list must have a write before the client gets the reply. */
unsigned voter_quorum(int i);

#endif
