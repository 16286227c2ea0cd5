/* in_sync_keeper.h - maintains a shard's list of in-sync replicas in etcd (write-quorum in-sync).
 *
 * topology/in_sync.h has the rules. The primary's own agent asks its server for each replica's
 * offset, and writes the next list if the shard's record in etcd is unchanged. A failover's claim
 * changes the record, and so freezes the list. Every agent passes each record's list on to its own
 * server.
 *
 * The option is in force if the primary has the setting.
 *
 * Process: sentinel, as a cluster's node. Crash: the next agent measures the lag from its start.
 * Fails: while etcd does not answer, the list stays as it is.
 */
#ifndef KVSTASH_SENTINEL_IN_SYNC_KEEPER_H
#define KVSTASH_SENTINEL_IN_SYNC_KEEPER_H

#include "sentinel/sentinel.h"

/* The initial state is all zeros. */
struct in_sync_keeper {
    struct in_sync_replica replicas[2 * IN_SYNC_NODES]; /* those that are listed, or may be */
    unsigned count;
    uint64_t token;                /* of the primary when it reported on them */
    int64_t asked_ms, reported_ms; /* the last request to it, and its last reply */
    int64_t written_ms, given_ms;  /* when a list last went to etcd, and to the server */
    int64_t given_revision;
    struct in_sync_list logged;
};

/* Each turn, for the node's own shard. */
void in_sync_keeper_turn(struct group *g);
/* This node is shutting down. Might its primary still wait for it? Asks again if so. */
bool in_sync_keeper_is_awaited(struct group *g);

#endif
