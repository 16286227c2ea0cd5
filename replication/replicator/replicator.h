/* replicator.h - what the replicator's modules share: the loop, the followers. One thread; no
 * locks. */
#ifndef KVSTASH_REPLICATOR_REPLICATOR_H
#define KVSTASH_REPLICATOR_REPLICATOR_H

#include <ev.h>
#include <stdbool.h>

#include "replication/replica/replica.h"
#include "replication/replica/votes.h"
#include "replication/replicator/greet.h"
#include "replication/replicator/lease.h"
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
    struct shm_stream stream; /* while this server follows another one */
    struct upstream *upstream;
    struct candidate *candidate;
    bool looks; /* the candidate only looks who leads (role.c) */
    struct helper *helper;
    struct broadcast *broadcast; /* NULL: this server is no node of a cluster */
    struct token_file token;     /* as the file is, once it was read or written (hold.c) */
    bool has_token;
    bool token_fault_logged; /* since the file was last written */
    uint64_t memory_told; /* which word of sentinels about their group the disk has (managed.h) */
    struct lease lease;
    struct greet greet;
    struct members members;
    struct resign resign;
    struct downstream *replicas;
    uint64_t owed; /* from here on the stream is kept for followers whose links have broken, */
    int64_t owed_until_ns; /* until then */
    /* there is no follower since then; 0: there is one, or nobody keeps a stream */
    int64_t alone_since_ns;
    ev_io orders, wake, handoff;
    ev_prepare before_wait;
    ev_check after_wait;
    ev_timer cron, soon;
    struct history_end left_shard; /* the stream of a shard that this replica has left (lost.h) */
    struct history_end demoted;    /* where its stream ended when it last became a replica */
};

/* INFO's bytes of replication: so many came from the leader, or went to a follower. */
static inline void
replicator_count(struct replicator *r, size_t in, size_t out)
{
    struct control_slot_sh *own = &r->engine.control->slot[r->engine.slot];
    atomic_fetch_add_explicit(&own->bytes_in, in, memory_order_relaxed);
    atomic_fetch_add_explicit(&own->repl_in, in, memory_order_relaxed);
    atomic_fetch_add_explicit(&own->bytes_out, out, memory_order_relaxed);
    atomic_fetch_add_explicit(&own->repl_out, out, memory_order_relaxed);
}

#endif
