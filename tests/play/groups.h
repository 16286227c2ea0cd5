/* groups.h - simulates three data servers under three sentinels or cluster agents, in one thread.
 *
 * The sentinels run the real code (sentinel/groups). Time, network, data servers and etcd are
 * simulated. One seed determines a whole run (a "play"), so the seed reproduces a failure.
 *
 *     groups_net.c: the sentinels' requests, and the replies (sentinel/peer.h)
 *     groups_server.c: data servers, their disks, and their replies to sentinels
 *     groups_link.c: their replication links
 *     groups_writes.c: their individual writes and their in-sync lists
 *     groups_votes.c: their elections, if they vote
 *     groups_etcd_cluster.c: etcd clusters, which answer while they have a majority
 *     groups_dns.c: a DNS server, which may learn new addresses late
 *     groups_agents.c: sentinels as the agents of cluster nodes, with the code of sentinel/node
 *     groups_world.c: setup, restarts of sentinels, and the check for two primaries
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

#define SENTINELS 6 /* three run from the start; some plays start the others */
#define FIRST_SENTINELS 3
#define SERVERS 3
#define NODES (SENTINELS + SERVERS) /* sentinels come first */
#define SERVER(i) (SENTINELS + (i)) /* a data server's number among all nodes */
#define SERVER_PORT 7000
#define SENTINEL_PORT 26379
#define DOWN_AFTER_MS 3000
#define MEMBER_TIMEOUT_MS 600000 /* then sentinels no longer expect a silent one */
#define LEASE_MAX_MS 86400000    /* servers refuse longer leases */

/* ---- network (groups_net.c) ---- */

extern bool old_addresses_are_silent; /* else a connection to one is refused */
void network_begin(void);
bool play_reaches(int from, int to);
/* The sentinels notice at once that the server has died; otherwise their next request shows it. */
void play_reset_connections(int server);
void play_cut(int a, int b, bool cut); /* both directions */
void play_isolate(int node, bool cut); /* from all others */
enum link_fault {
    LINK_DROPS,    /* all packets in this direction, so also replies to the other side */
    LINK_FIREWALL, /* only the connections that `from` makes */
};
void play_break(int from, int to, enum link_fault fault);
void play_heal(void);                            /* repairs all links */
void play_publish(int server, const char *text); /* to the sentinels that subscribe there */

/* ---- data servers (groups_server.c) ---- */

#define PRIMARY (-1)
#define ALONE (-2)
#define DATA_NONE 0 /* of struct server's content */
#define DATA_FIRST 1
#define DATA_BACKUP 2

struct server {
    bool dead, stopped;
    bool full;          /* it is at maxclients, and closes new connections */
    bool zero_priority; /* replica-priority 0 */
    bool unlisted;      /* it is not in quorum-members, and notices that at its promotion */
    bool hides_members; /* it does not report the group's members */
    bool is_too_old;    /* its INFO names a version that sentinels refuse */
    bool is_previous;   /* it runs 0.10.0, which under sentinels has no node ID and no list */
    bool redis;   /* a redis-server: it has no leases, and is promoted only as a last resort */
    bool stalled; /* its replicator hangs: the link seems up, but no data arrive */
    int moves;    /* how often its port has changed */
    int networks; /* how often its IP address has changed, as a pod's does */
    bool has_two_addresses; /* it announces another address than its group uses */
    unsigned process;       /* the number of its process; a change ends all connections */
    char run_id[SENTINEL_ID + 1];
    struct token_file disk;
    struct votes_sh v;
    struct lease_state lease;
    uint64_t pings,
        acked;   /* PINGs that it has sent; its primary's PINGs that it has acknowledged */
    int role;    /* PRIMARY, ALONE, or the index of its primary */
    int follows; /* the port that it was given for its primary */
    char primary_host[INET6_ADDRSTRLEN]; /* the host that it was given */
    bool ends;                           /* it has got SIGTERM */
    uint64_t held;   /* the token of the last HOLD, under which it may be promoted */
    uint64_t offset; /* of its data in the stream */
    int content;     /* which data it has */
    bool linked;     /* its replication link is up */
    int64_t spoken;  /* on its own clock: the last order of a sentinel, or the end of its lease */
    int64_t down, began, held_at;
    int64_t paused; /* it takes no writes until then (CLIENT PAUSE) */
    int pauser;     /* the sentinel that has paused it */
    bool stuck;     /* that sentinel then sent PUBLISH, which blocks its later orders */
    int64_t looked; /* when a sentinel last asked for its state */
    bool knows;     /* it renews its lease while the servers in `other` acknowledge */
    struct replica_role other[MEMBER_LIST_MOST];
    unsigned others;
    /* ---- its settings and files ---- */
    unsigned priority;              /* replica-priority; 0: the default */
    struct token_position snapshot; /* token 0: it has none */
    bool states_no_position;        /* its files are as 0.9.0 wrote them */
    /* ---- write-quorum auto and in-sync ---- */
    unsigned ids;          /* under sentinels: how often it has drawn a new node ID */
    int64_t heard;         /* when it last acknowledged */
    bool is_busy;          /* it has reported a large command */
    unsigned delay_ms;     /* of its acknowledgements, beside that of `lag` */
    unsigned write;        /* the last write that it has (groups_writes.c); 0: none */
    unsigned saved_write;  /* the last one in its snapshot */
    unsigned lag;          /* it stays this many writes behind its primary */
    uint64_t acked_offset; /* the offset that it has acknowledged to its primary */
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
    bool foreign;     /* a server of another group answers at its address */
    unsigned meddled; /* the orders and hello messages that this foreign server got */
};
extern struct server servers[SERVERS];
/* The servers have quorum-members: sentinels give them no lease, and order a promotion as
 * redis-sentinel does. */
extern bool servers_vote;

/* A bit for each server that is down when a play begins. */
extern unsigned servers_late;

/* The settings of all servers; set before a play begins. By default they have a log. */
extern struct durability servers_durability;

/* The data that survive a restart. KEPT_FILES: a power cut leaves most of the log, or else the last
 * snapshot. KEPT_ALL_FILES: a clean shutdown leaves complete files. */
enum kept { KEPT_REGION, KEPT_FILES, KEPT_NOTHING, KEPT_ALL_FILES };
void server_end(int i);
void server_save(int i); /* saves a snapshot */
void server_set_role(int i, int role);
struct votes_store server_disk(struct server *x);
void server_promise(struct server *x, uint64_t token);
/* Makes the server primary under the token that it has promised. */
void server_promote(struct server *x);
bool server_needs_lease(const struct server *x);
/* Calls promise_describe. The caller has set the list. */
void server_describe(int i, struct votes_answer *a);
const char *server_host(int i); /* as it announces itself */
void server_vote(int i);        /* 10 ms pass for its elector */
/* Voting servers fail over without a sentinel. */
void server_hand_over(int from, int to);
void server_start(int i, enum kept kept);
/* Gives the server a new port, and informs no other node. */
void server_move(int i);
int server_port(int i);
/* Valid until the next call for the same server. */
const char *server_ip(int i);
/* Returns the port that the server announces. */
int server_own_port(int i);
/* Returns the server with this port, or -1 if none has it any more. */
int server_at(int port);
/* Starts the server from a backup (--restore-from). new_disk: it has no kvstash.token. */
void server_restore(int i, bool new_disk);
bool server_runs(int i);
bool server_answers(int i); /* does it serve clients as a primary? */
void servers_tick(void);    /* 10 ms pass: replicas get data, and leases expire */
/* Runs a sentinel's command. Returns the reply's type (resp_read.h). `text` must have room for
 * 4,096 bytes. */
int server_run_command(int i, int argc, char *const argv[], char *text);

/* ---- writes (groups_writes.c) ---- */

extern struct writes {
    bool are_played;        /* set after world_begin; otherwise only offsets are tracked */
    bool is_auto;           /* write_quorum 1 stands for auto */
    bool is_idle;           /* no client sends a request */
    bool are_lost;          /* a primary has replied while it lacked an acknowledged write */
    unsigned count, owed;   /* all writes so far; the last acknowledged one that still has a copy */
    int64_t replied, pause; /* when `owed` last grew; the longest wait for that, in ns */
} writes;
void writes_add(int i);     /* a client has written to this primary */
void writes_confirm(int i); /* sends the replies that its in-sync list allows */
/* A replica with a link gets its primary's writes. is_new: the link has just begun. */
void writes_copy(int i, bool is_new);
void writes_restart(int i, enum kept kept); /* after the server has got its new offset */
const char *writes_node_id(int i);
/* Runs KVSTASH IN-SYNC. Returns false if the server refuses it. */
bool writes_take_list(int i, char *const argv[]);
/* Writes the in-sync lines of KVSTASH STATE. */
void writes_describe(int i, char *text, size_t size);

/* ---- DNS (groups_dns.c) ---- */

/* Servers announce the names "p0", "p1" and "p2", and sentinels use them; set before a play
 * begins. */
extern bool servers_named;
/* The DNS server learns the current addresses. */
void dns_update(void);

/* ---- nodes (groups_agents.c) ---- */

/* The number of nodes in the shard; the other nodes only run an etcd member. Sentinel i is the
 * agent of server i. 0: there is no cluster. Set before a play begins. */
extern int shard_nodes;
void agent_open(struct sentinel *s, bool new);
void agent_close(struct sentinel *s);
void agent_turn(struct sentinel *s);
/* Asks the agent whether its server may shut down now, as a server does after SIGTERM. */
bool agent_allows_stop(int i);

/* ---- etcd clusters (groups_etcd_cluster.c) ---- */

extern bool etcd_is_external; /* etcd is external and never fails; set before a play begins */
extern int64_t etcd_delay_ms; /* added to each transaction; set after world_begin */
void etcd_clusters_begin(void);
bool etcd_works(int sentinel);       /* does its etcd cluster answer it? */
void etcd_lose_member(int sentinel); /* it loses its disk, and with it its etcd member */

/* ---- setup and sentinels (groups_world.c) ---- */

extern struct sentinel sentinels[SENTINELS];
extern bool sentinel_runs[SENTINELS];
extern unsigned sentinel_process[SENTINELS]; /* changes when it ends, as its connections do */

void world_begin(uint64_t seed);
void sentinel_end(int i);
/* new: with an empty disk, a new id, and a file that names server 0. */
void sentinel_start(int i, bool new);
/* Returns the server that serves clients as the primary, or -1. */
int world_primary(void);
/* Runs until a primary serves clients. Returns the milliseconds that took, or -1 after `ms`. */
int64_t world_wait_primary(int64_t ms);
extern unsigned world_split_brain; /* ticks in which two primaries served clients */

#endif
