/* eligibility.h - decides which servers a failover may promote, if the servers do not vote.
 *
 * That is the case in a cluster's shard, and under sentinels without quorum-members. The caller
 * describes all servers, and eligibility_decide lists each one's obstacles. Servers without an
 * obstacle are the candidates of election.h. README.md has the table of all cases.
 *
 * Process: any. Locks, clocks, sockets and files: none. Times are milliseconds.
 */
#ifndef KVSTASH_TOPOLOGY_ELIGIBILITY_H
#define KVSTASH_TOPOLOGY_ELIGIBILITY_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/topology/election.h"

enum obstacle {
    OBSTACLE_EXCLUDED = 1 << 0,        /* not even an order promotes it */
    OBSTACLE_MANUAL = 1 << 1,          /* only an order promotes it, whatever its data are */
    OBSTACLE_STALE = 1 << 2,           /* the primary may have old writes that this replica lacks */
    OBSTACLE_UNREACHED_RIVAL = 1 << 3, /* another agent must run the failover */
    OBSTACLE_OLDER = 1 << 4,           /* another candidate has newer data */
    OBSTACLE_OUT_OF_SYNC = 1 << 5,     /* it may lack acknowledged writes (in_sync.h) */
};

/* A server's data files. KVSTASH STATE and etcd carry these numbers, so they never change. */
enum persistence {
    PERSISTENCE_UNKNOWN = 0, /* not reported yet, or etcd has a renewal of 0.9.0 or older */
    PERSISTENCE_NONE = 1,
    PERSISTENCE_SNAPSHOTS = 2,
    PERSISTENCE_LOG = 3,
    PERSISTENCE_SYNCED_LOG = 4, /* appendfsync always */
};

/* The settings that decide which writes outlive a failure. */
struct durability {
    enum persistence persistence;
    unsigned write_quorum; /* 0: in-sync, or not known; 1 beside a list: auto */
};

struct eligibility_server {
    /* ---- settings, and etcd's record ---- */
    bool obeys;               /* it takes orders from these sentinels, and its data count */
    unsigned priority;        /* replica-priority */
    bool listed;              /* etcd lists it among the replicas that may be promoted */
    bool was_primary;         /* it was the last primary, perhaps at another address */
    bool was_linked;          /* it had a link at the last renewal of the primary's lease */
    bool ordered;             /* this failover is meant to promote it */
    bool forced;              /* and an operator has accepted the loss of writes */
    bool synced;              /* etcd's list marks it so (in_sync.h) */
    bool caught_up;           /* it has all writes of a primary that takes no more */
    bool missed;              /* most nodes do not reach it */
    bool manual;              /* that, or cluster-replica-no-failover */
    bool has_unreached_rival; /* etcd shows newer data on a server that the caller cannot reach */

    /* ---- its own report ---- */
    bool reported;      /* the fields below are known */
    bool answers;       /* they are from the last seconds */
    bool holds;         /* it has loaded its files, and has promised this election's token */
    bool complete;      /* it has all that it ever acknowledged */
    bool restored;      /* its data are a backup, and count as without in_sync */
    bool wrote_data;    /* it is or was the primary under `token` */
    bool takes_writes;  /* it still is, so `offset` may be outdated */
    bool from_files;    /* it has loaded its files, and has not caught up since */
    bool restarted;     /* it has neither had a link nor been the primary since its start */
    bool shut_down;     /* before that start it stopped with complete files */
    bool first_replica; /* it has replicated a new group's primary, which has sent no token yet */
    bool stated;        /* its files have stated `token`; else they may be of an earlier primary */
    uint64_t token;  /* of the primary that wrote its data; 0: none; UINT64_MAX: it still loads */
    uint64_t offset; /* its data reach at least so far in that primary's stream; 0: not known */
    struct durability durability;
    int64_t link_down_ms;
};

struct eligibility_group {
    /* Borrowed. The first one is at the primary's address in etcd. */
    const struct eligibility_server *servers;
    unsigned count;
    bool is_cluster;
    bool all_answer;       /* all nodes of the shard do, so the primary too, at whatever address */
    bool in_sync;          /* etcd has a list (in_sync.h) */
    unsigned synced;       /* then: the number of its synced nodes */
    bool all_compared;     /* then: each node has reported its position, or was replaced */
    bool had_lease;        /* this etcd has recorded a lease */
    bool replaces_primary; /* an order excludes the last primary */
    int64_t timeout_ms;    /* cluster-node-timeout, or down-after-milliseconds */
    int64_t validity;      /* cluster-replica-validity-factor */
    int64_t primary_down_ms;      /* how long the primary has counted as down; 0: it does not */
    struct durability durability; /* the primary's, at the last renewal of its lease */
};

struct eligibility {
    unsigned obstacles; /* enum obstacle; 0: it is a candidate */
    bool is_in_sync;    /* with in_sync: it has every acknowledged write */
    bool is_recent;     /* a planned failover may choose it */
    bool is_current;    /* the election need not wait for servers that are still loading */
    enum election_memory memory;
    unsigned rank; /* as in struct election_answer */
};

/* Does the group rather stay without a primary than lose writes that a silent node may have? This
 * does not read `servers`. */
bool eligibility_prefers_data(const struct eligibility_group *g);
/* Writes one result for each of the group's servers, in their order. */
void eligibility_decide(const struct eligibility_group *g, struct eligibility results[]);

#endif
