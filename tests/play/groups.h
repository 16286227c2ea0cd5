/* groups.h - a group of three data servers under three sentinels, played in one thread.
 *
 * The sentinels are the program's own code (sentinel/groups); time, network, data servers and the
 * engine are the play's. Everything follows from one seed, so a failure comes again with its seed.
 *
 *     groups_net.c       questions of sentinels to servers, and their answers (sentinel/peer.h)
 *     groups_server.c    data servers: their disks, and their replies to sentinels
 *     groups_link.c      their replication links
 *     groups_writes.c    their single writes and their lists, for write-quorum in-sync
 *     groups_votes.c     their elections, if they vote
 *     groups_engine.c    engines, each of which answers while most of its members are there (etcd.h)
 *     groups_names.c     a name server, which may tell new addresses late
 *     groups_nodes.c     sentinels that are the agents of a cluster's nodes, with sentinel/node's code
 *     groups_world.c     begins, faults, and what must hold at each moment
 */
#ifndef KVSTASH_TESTS_PLAY_GROUPS_H
#define KVSTASH_TESTS_PLAY_GROUPS_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/topology/data_token.h"
#include "lib/topology/elector.h"
#include "lib/topology/lease_state.h"
#include "lib/topology/promise.h"
#include "sentinel/sentinel.h"
#include "tests/play/events.h"

#define SENTINELS 6 /* three from the beginning; the others come where a play wants them */
#define FIRST_SENTINELS 3
#define SERVERS 3
#define NODES (SENTINELS + SERVERS) /* sentinels come first */
#define SERVER(i) (SENTINELS + (i)) /* a data server's number among all nodes */
#define SERVER_PORT 7000
#define SENTINEL_PORT 26379
#define DOWN_AFTER_MS 3000
#define LEASE_MAX_MS 86400000 /* servers take no longer ones */

/* ---- network (groups_net.c) ---- */

extern bool old_addresses_are_silent; /* else a connection to one is refused */
void network_begin(void);
bool play_reaches(int from, int to);
void play_cut(int a, int b, bool cut); /* both directions */
void play_isolate(int node, bool cut); /* from all others */
enum link_fault {
    LINK_DROPS,    /* all packets in this direction, so also replies to the other side */
    LINK_FIREWALL, /* only the connections that `from` makes */
};
void play_break(int from, int to, enum link_fault fault);
void play_heal(void);                            /* all links */
void play_publish(int server, const char *text); /* to the sentinels that listen there */

/* ---- data servers (groups_server.c) ---- */

#define PRIMARY (-1)
#define ALONE (-2)
#define DATA_NONE 0 /* of struct server's content */
#define DATA_FIRST 1
#define DATA_BACKUP 2

struct server {
    bool dead, stopped;
    bool full;        /* it is at maxclients, and closes new connections */
    bool zero_priority; /* replica-priority 0 */
    bool unlisted;    /* quorum-members does not name it, which it finds out when it is to lead */
    bool old;         /* 6b70a199, which keeps no members for sentinels that have lost everything */
    bool redis;       /* a redis-server: it knows no leases, and never leads where others can */
    bool stalled;    /* its replicator stands still: it believes to be linked, and copies nothing */
    int moves;    /* how often it has got another address */
    int networks; /* how often it has got another IP address, with the same port, as a pod does */
    bool has_two_addresses; /* addresses: it names another one than its group does */
    unsigned process; /* which one: no connection outlives it */
    char run_id[SENTINEL_ID + 1];
    struct token_file disk;
    struct votes_sh v;
    struct lease_state lease;
    uint64_t pings,
        acked;   /* PINGs that it has sent; those of its primary that it has acknowledged */
    int role;    /* LEADS, ALONE, or whom it follows, */
    int follows; /* and the port that it was told, */
    char primary_host[INET6_ADDRSTRLEN]; /* and the address */
    bool ends;                         /* it has got SIGTERM */
    uint64_t held;                     /* by this token's order it may lead */
    uint64_t offset;                   /* of its data in the stream */
    int content;                       /* which data it has */
    bool linked;                       /* it follows a leader that answers */
    int64_t spoken; /* own clock: until when its engine's sentinels had something to say */
    int64_t down, began, held_at;
    int64_t paused; /* until then a redis-server takes no writes (CLIENT PAUSE), */
    int pauser;     /* by this sentinel's order, */
    bool stuck;     /* which then sent PUBLISH: that waits, too, and its next orders behind it */
    int64_t looked; /* when a sentinel last asked for its state */
    bool knows;     /* its lease goes on while those of `other` acknowledge */
    struct replica_role other[MEMBER_LIST_MOST];
    unsigned others;
    /* ---- its settings and files ---- */
    unsigned priority;              /* replica-priority; 0: the default */
    struct token_position snapshot; /* token 0: it has none */
    bool is_0_9_0; /* 0.9.0, which reports no durability, and whose files state no position */
    /* ---- write-quorum in-sync ---- */
    unsigned write;        /* the last one that it has (groups_writes.c); 0: none */
    unsigned saved_write;  /* the last one in its snapshot */
    unsigned lag;          /* its link delivers all but so many writes */
    uint64_t acked_offset; /* as its primary has heard */
    struct server_list {
        struct in_sync_version version;
        struct in_sync_list nodes;
        uint64_t barrier;
        bool received;
    } list;
    bool refuses_lists;
    /* ---- if the servers vote ---- */
    struct elector elector;
    uint64_t order;   /* as in struct elector_facts */
    bool foreign;     /* a server of another group answers at its address, */
    unsigned meddled; /* and has got so many orders and hello messages */
};
extern struct server servers[SERVERS];
/* They are of quorum-members: sentinels give them no lease, and order a promotion as redis-sentinel does. */
extern bool servers_vote;

/* Those that are not there when a play begins: bits. */
extern unsigned servers_late;

/* The settings of all servers; set before a play begins. By default they have a log. */
extern struct durability servers_durability;

/* KEPT_FILES: after a power cut, which leaves most of a log, or else the last snapshot.
 * KEPT_ALL_FILES: after an orderly end. */
enum kept { KEPT_REGION, KEPT_FILES, KEPT_NOTHING, KEPT_ALL_FILES };
void server_end(int i);
void server_save(int i); /* a snapshot */
void server_set_role(int i, int role);
struct votes_store server_disk(struct server *x);
void server_promise(struct server *x, uint64_t token);
/* It leads under the token that it has promised. */
void server_promote(struct server *x);
bool server_needs_lease(const struct server *x);
/* promise_describe; the caller has set the list. */
void server_describe(int i, struct votes_answer *a);
const char *server_host(int i); /* as it announces itself */
void server_vote(int i);        /* 10 ms pass for its elector */
/* Servers that vote change their leader without a sentinel. */
void server_hand_over(int from, int to);
void server_start(int i, enum kept kept);
/* It has another port from now on, and is not told where that is known. */
void server_move(int i);
int server_port(int i);
/* Valid until the next call for the same server. */
const char *server_ip(int i);
/* As it says itself. */
int server_own_port(int i);
/* Who has it; -1: nobody any more. */
int server_at(int port);
/* It begins with a backup (--restore-from); new_disk: without a kvstash.token. */
void server_restore(int i, bool new_disk);
bool server_runs(int i);
bool server_answers(int i); /* clients */
void servers_tick(void);     /* 10 ms pass: followers copy, leases end */
/* A command of a sentinel. Returns the reply's type (resp_read.h); the text has room for 4,096 bytes. */
int server_run_command(int i, int argc, char *const argv[], char *text);

/* ---- writes (groups_writes.c) ---- */

extern struct writes {
    bool are_played;        /* set after world_begin; otherwise only offsets stand for them */
    bool are_lost;          /* a primary has replied without a write that it had to have */
    unsigned count, owed;   /* all so far; the last acknowledged one of which a copy is left */
    int64_t replied, pause; /* when `owed` last grew; the longest time until it did, in ns */
} writes;
void writes_add(int i);     /* a client has written to this primary */
void writes_confirm(int i); /* it sends the replies that its list allows */
/* A replica with a link gets its primary's writes. is_new: the link has just begun. */
void writes_copy(int i, bool is_new);
void writes_restart(int i, enum kept kept); /* after the server has got its new offset */
const char *writes_node_id(int i);
/* KVSTASH IN-SYNC. False: the server refuses it. */
bool writes_take_list(int i, char *const argv[]);
/* More lines for KVSTASH STATE. */
void writes_describe(int i, char *text, size_t size);

/* ---- names (groups_names.c) ---- */

/* Servers announce the names "p0", "p1" and "p2", and sentinels use them; set before a play begins. */
extern bool servers_named;
/* The name server learns the present addresses. */
void dns_update(void);

/* ---- nodes (groups_nodes.c) ---- */

/* Sentinel i is the agent of server i, and so many of these nodes are one shard; the others only run
 * a member of the engine. 0: there is no cluster. Set before a play begins. */
extern int shard_nodes;
void agent_open(struct sentinel *s, bool new);
void agent_close(struct sentinel *s);
void agent_turn(struct sentinel *s);
/* Asks the agent whether its server may end now, as a server does after SIGTERM. */
bool agent_allows_stop(int i);

/* ---- engines (groups_engine.c) ---- */

extern bool etcd_is_external; /* somebody else runs one, which never fails; set before a play begins */
void etcd_clusters_begin(void);
bool etcd_works(int sentinel); /* does the engine that it uses answer it? */
void etcd_lose_member(int sentinel);  /* its part of the engine is gone with its disk */

/* ---- the whole (groups_world.c) ---- */

extern struct sentinel sentinels[SENTINELS];
extern bool sentinel_runs[SENTINELS];
extern bool sentinel_old[SENTINELS]; /* 6b70a199: it does not ask what servers keep for new ones */
void world_begin(uint64_t seed);
void sentinel_end(int i);
/* new: with an empty disk, a new id, and a file that names server 0. */
void sentinel_start(int i, bool new);
/* Who answers clients; -1: nobody. */
int world_primary(void);
/* Milliseconds until somebody answers; -1: nobody does within that time. */
int64_t world_wait_primary(int64_t ms);
extern unsigned world_split_brain; /* moments in which two servers answered */

#endif
