/* passage.h - what the replicator is given by the server's other processes: connections of
 * followers, and files of full copies. Each is one message with its descriptor beside it.
 *
 * Process: workers and the persister give; the replicator takes. Locks: none. Crash: what waits in
 * the socket outlives the replicator, and is its successor's.
 */
#ifndef KVSTASH_REPLICA_SYNC_HANDOFF_H
#define KVSTASH_REPLICA_SYNC_HANDOFF_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/fd_pass.h"
#include "lib/topology/membership.h"
#include "replication/replica/replica.h"

enum sync_handoff_kind {
    SYNC_HANDOFF_REPLICA, /* a connection whose client has said PSYNC or SYNC */
    SYNC_HANDOFF_SNAPSHOT,     /* a full copy's file */
};

enum sync_handoff_option {
    SYNC_HANDOFF_SYNC = 1 << 0,      /* it said SYNC: no line comes before the copy */
    SYNC_HANDOFF_PSYNC2 = 1 << 1,    /* it takes an id behind +CONTINUE */
    SYNC_HANDOFF_RDB_ONLY = 1 << 2,      /* a copy, and no stream: redis-cli --rdb */
    SYNC_HANDOFF_FUNCTIONS = 1 << 3, /* functions alone */
    SYNC_HANDOFF_VOTES = 1 << 4,     /* it has told its token (votes.h) */
    SYNC_HANDOFF_SLOTS = 1 << 5,     /* a copy of some slots' keys: they move to another node */
    SYNC_HANDOFF_MEMBER = 1 << 6,    /* it has stated its group, so it is newer than 0.5.0 */
    SYNC_HANDOFF_VALKEY = 1 << 7,    /* it has sent REPLCONF version, as Valkey and kv-stash do */
};

struct sync_handoff {
    uint32_t kind, options;
    uint64_t number;          /* of the client, or of the copy */
    uint64_t from;            /* the first byte that is wanted, counted from 1; 0: a full copy.
                              * Of a copy: its offset */
    char id[REPLICA_ID + 1];  /* of the stream that it means */
    char ip[64];              /* of the follower, as others reach it */
    uint32_t port;            /* on which it listens */
    char peer[64], local[64]; /* the connection's ends, for CLIENT LIST */
    struct membership_version list; /* with PASSAGE_VOTES: of the members that it was told */
    uint64_t group_id;              /* with PASSAGE_MEMBER; 0: it has none */
    struct slot_set slots;          /* with PASSAGE_SLOTS */
};

/* The caller keeps its fd, and closes it. False: the socket is full. */
static inline bool
sync_handoff_send(int socket, const struct sync_handoff *p, int fd)
{
    return fd_pass_give(socket, p, sizeof *p, fd);
}
/* False: nothing waits. */
static inline bool
sync_handoff_receive(int socket, struct sync_handoff *p, int *fd)
{
    return fd_pass_take(socket, p, sizeof *p, fd);
}

#endif
