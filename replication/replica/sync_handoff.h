/* sync_handoff.h - the handoff socket, which passes replicas' connections and the snapshot files of
 * full syncs to the replicator. Each message carries one file descriptor.
 *
 * Process: workers and the persister send; the replicator receives. Locks: none. Crash: queued
 * messages outlive the replicator, and the next one receives them.
 */
#ifndef KVSTASH_REPLICA_SYNC_HANDOFF_H
#define KVSTASH_REPLICA_SYNC_HANDOFF_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/fd_pass.h"
#include "lib/topology/membership.h"
#include "replication/replica/replica.h"

enum sync_handoff_kind {
    SYNC_HANDOFF_REPLICA,  /* a connection whose client has sent PSYNC or SYNC */
    SYNC_HANDOFF_SNAPSHOT, /* the snapshot file of a full sync */
};

enum sync_handoff_option {
    SYNC_HANDOFF_SYNC = 1 << 0,      /* it sent SYNC: no line precedes the snapshot */
    SYNC_HANDOFF_PSYNC2 = 1 << 1,    /* it accepts an ID after +CONTINUE */
    SYNC_HANDOFF_RDB_ONLY = 1 << 2,  /* only a snapshot: redis-cli --rdb */
    SYNC_HANDOFF_FUNCTIONS = 1 << 3, /* only functions */
    SYNC_HANDOFF_VOTES = 1 << 4,     /* it has sent its token (votes.h) */
    SYNC_HANDOFF_SLOTS = 1 << 5,     /* only the keys of slots that move to another node */
    SYNC_HANDOFF_MEMBER = 1 << 6,    /* it has stated its group */
    SYNC_HANDOFF_VALKEY = 1 << 7,    /* it has sent REPLCONF version, as Valkey and kv-stash do */
    SYNC_HANDOFF_READER = 1 << 8,    /* kvstash-cli move: it confirms no write, and nobody waits */
};

struct sync_handoff {
    uint32_t kind, options;
    uint64_t number; /* of the client, or of the snapshot */
    /* The first requested byte, counted from 1; 0: a full sync. For a snapshot: its offset. */
    uint64_t from;
    char id[REPLICA_ID + 1];        /* the requested replication ID, or the snapshot's */
    char ip[64];                    /* of the replica, as others reach it */
    uint32_t port;                  /* on which it listens */
    char node[REPLICA_ID + 1];      /* its ID in a cluster; "": it has sent none */
    char peer[64], local[64];       /* the connection's ends, for CLIENT LIST */
    struct membership_version list; /* with SYNC_HANDOFF_VOTES: of the list that it got */
    uint64_t group_id;              /* with SYNC_HANDOFF_MEMBER; 0: it has none */
    struct slot_set slots;          /* with SYNC_HANDOFF_SLOTS */
};

/* The caller keeps its fd, and closes it. False: the socket is full. */
static inline bool
sync_handoff_send(int socket, const struct sync_handoff *p, int fd)
{
    return fd_pass_give(socket, p, sizeof *p, fd);
}
/* False: no message is queued. */
static inline bool
sync_handoff_receive(int socket, struct sync_handoff *p, int *fd)
{
    return fd_pass_take(socket, p, sizeof *p, fd);
}

#endif
