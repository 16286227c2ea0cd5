/* replica_rules.h - which servers a cluster's group must not take for its own, or for up to date.
 *
 * Process: any. Locks, clocks, sockets and files: none.
 */
#ifndef KVSTASH_TOPOLOGY_REPLICA_RULES_H
#define KVSTASH_TOPOLOGY_REPLICA_RULES_H

#include <stdbool.h>
#include <stdint.h>

/* A replica that started from its files, and has not caught up with its master since. */
struct restart_sight {
    bool ended_in_order; /* its files have all that it received; else it lost its power */
    bool was_linked;     /* it followed when the master's lease was last renewed */
    uint64_t offset;     /* of its data in the stream */
    bool master_answers; /* then the master tells: */
    bool master_has_data;
    uint64_t master_offset; /* 0: its files do not say */
};

/* May the master have writes that this replica lacks? A master goes on when its replica ends in
 * order. Only a power cut that hits both leaves the replica with about as much as the master. */
bool replica_is_behind(const struct restart_sight *r);

/* A replica whose master is to be replaced. Times are milliseconds. */
struct replica_sight {
    int64_t cut_off_ms; /* for how long it has had no master, */
    int64_t down_ms;    /* and for how long nobody had: the master is down; 0: it is not */
    int64_t timeout_ms; /* cluster-node-timeout */
    int64_t validity;   /* cluster-replica-validity-factor; 0: data are never too old */
    bool is_behind;     /* replica_is_behind */
};

/* Are its data too old to lead by itself? As in Redis: it was cut off for so many timeouts, and a
 * ping's period, before the master went down. */
bool replica_is_old(const struct replica_sight *r);

/* The server that answers at the address of a node. */
struct server_sight {
    bool knows_leader;     /* it still has a leader's token, */
    bool is_known;         /* and has told since when it runs */
    int64_t began_ms;      /* then */
    int64_t agent_seen_ms; /* the last sign of the node's agent; 0: there was none */
    int64_t late_ms;       /* signs are heard so much later */
};

/* Is it another one than the node's? Each server starts its agent. If the node's agent has been
 * silent since this server began, another node has the address, whose directory may be new. */
bool server_is_stranger(const struct server_sight *s);

#endif
