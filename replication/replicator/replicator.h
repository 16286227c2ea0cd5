/* replicator.h - the state that the modules of the replicator process share, such as the event loop
 * and the replication links. One thread; no locks.
 */
#ifndef KVSTASH_REPLICATOR_REPLICATOR_H
#define KVSTASH_REPLICATOR_REPLICATOR_H

#include <ev.h>
#include <stdbool.h>

#include "replication/replica/replica.h"
#include "replication/replica/votes.h"
#include "replication/replicator/greet.h"
#include "replication/replicator/lease.h"
#include "replication/replicator/lend.h"
#include "replication/replicator/members.h"
#include "replication/replicator/resign.h"
#include "runtime/server/control.h"
#include "runtime/server/engine.h"
#include "runtime/server/heritage.h"

struct broadcast;
struct candidate;
struct helper;
struct downstream;
struct upstream;

struct replicator {
    const struct heritage *heritage;
    struct ev_loop *loop;
    struct engine engine;
    struct replica_sh *sh;
    struct shm_stream stream; /* the backlog's writer, while this server is a replica */
    struct upstream *upstream;
    struct candidate *candidate;
    bool looks; /* the candidate only asks who the primary is (role.c) */
    struct helper *helper;
    struct broadcast *broadcast; /* NULL: this server is not a cluster node */
    struct token_file token;     /* a copy of kvstash.token, if has_token (token_store.c) */
    bool has_token;
    bool token_fault_logged; /* since the file was last written */
    uint64_t memory_told;    /* version of the sentinels' group data on the disk (managed.h) */
    struct lease lease;
    struct greet greet;
    struct members members;
    struct resign resign;
    struct downstream *replicas;
    struct lend lend;
    uint64_t owed;         /* the backlog is kept from this offset for disconnected replicas, */
    int64_t owed_until_ns; /* until this time */
    /* since when there has been no replica; 0: there is one, or repl-backlog-ttl does not apply */
    int64_t alone_since_ns;
    ev_io orders, wake, handoff;
    ev_prepare before_wait;
    ev_check after_wait;
    ev_timer cron, soon;
    /* the stream of a shard that this replica has left (lost_writes.h) */
    struct history_end left_shard;
    struct history_end demoted; /* where its stream ended when it last became a replica */
};

static inline void
replicator_count(struct replicator *r, size_t in, size_t out)
{
    replica_count_bytes(r->engine.control, r->engine.slot, in, out);
}

#endif
