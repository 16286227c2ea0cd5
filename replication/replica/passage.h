/* passage.h - what the replicator is given by the server's other processes: connections of
 * followers, and files of full copies. Each is one message with its descriptor beside it.
 *
 * Process: workers and the persister give; the replicator takes. Locks: none. Crash: what waits in
 * the socket outlives the replicator, and is its successor's.
 */
#ifndef KVSTASH_REPLICA_PASSAGE_H
#define KVSTASH_REPLICA_PASSAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/fd_pass.h"
#include "lib/topology/membership.h"
#include "replication/replica/replica.h"

enum passage_kind {
    PASSAGE_FOLLOWER, /* a connection whose client has said PSYNC or SYNC */
    PASSAGE_COPY,     /* a full copy's file */
};

enum passage_option {
    PASSAGE_SYNC = 1 << 0,      /* it said SYNC: no line comes before the copy */
    PASSAGE_PSYNC2 = 1 << 1,    /* it takes an id behind +CONTINUE */
    PASSAGE_ONCE = 1 << 2,      /* a copy, and no stream: redis-cli --rdb */
    PASSAGE_FUNCTIONS = 1 << 3, /* functions alone */
    PASSAGE_VOTES = 1 << 4,     /* it has told its token (votes.h) */
    PASSAGE_SLOTS = 1 << 5,     /* a copy of some slots' keys: they move to another node */
    PASSAGE_MEMBER = 1 << 6,    /* it has stated its group, so it is newer than 0.5.0 */
    PASSAGE_VALKEY = 1 << 7,    /* it has sent REPLCONF version, as Valkey and kv-stash do */
};

struct passage {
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
passage_give(int socket, const struct passage *p, int fd)
{
    return fd_pass_give(socket, p, sizeof *p, fd);
}
/* False: nothing waits. */
static inline bool
passage_take(int socket, struct passage *p, int *fd)
{
    return fd_pass_take(socket, p, sizeof *p, fd);
}

#endif
