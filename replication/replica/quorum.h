/* quorum.h - decides when a write is acknowledged (write-quorum).
 *
 * A client learns of a write, its own or another's, only when enough servers have it. If one of
 * these is the next primary, the write survives. The setting, a voting group's members and etcd's
 * list (awaited.h) come down to one value, struct quorum_rule. A client may change that for its own
 * replies: CLIENT WRITE-QUORUM (clients/cmd_client_options.c).
 *
 * A new primary first waits until these servers have reached the offset of its promotion. Until
 * then it sends no reply about the data, because it cannot know which of the old primary's writes
 * the others have.
 *
 * Replies wait in their connections (worker/hold.h). The worker closes the connection without
 * sending them after repl-timeout, or when the server becomes a replica.
 *
 * Process: workers; all may read the rule. Locks: none.
 */
#ifndef KVSTASH_REPLICA_QUORUM_H
#define KVSTASH_REPLICA_QUORUM_H

#include "replication/replica/replica.h"
#include "runtime/call/session.h"
#include "runtime/server/engine.h"

/* What a reply needs before it may leave. */
struct quorum_rule {
    bool needs_lease;
    unsigned listed;           /* all nodes of etcd's list have the write; 0: no list is in force */
    unsigned replicas;         /* so many replicas have it, */
    enum replica_fact counted; /* of those that meet this condition */
};

/* The rule for a client that has chosen nothing. It takes a few loads, so nobody keeps a copy that
 * a setting, a role or a list could outdate. */
struct quorum_rule quorum_rule(const struct engine *e);

/* write-quorum as servers and sentinels report it to each other. 0: in-sync; 1: also auto. Voting
 * members of all versions compare this number, and use no list, so they report 1 for both words. */
unsigned quorum_setting(const struct engine *e);
bool quorum_is_auto(const struct engine *e);
/* Does this server ask its sentinels for a list? With 1 it does not, nor a cache with auto. */
bool quorum_wants_list(const struct engine *e);
/* Should no client wait for this replica? It is shutting down, or may not be promoted. Except
 * with in-sync, that includes one that only an operator promotes. */
bool quorum_leaves_list(const struct engine *e);
/* Does the server have in-sync, and no sentinel yet? It may be a primary that has lost its disk,
 * so it takes no writes. A cluster's node has no slots in that case. */
bool quorum_awaits_sentinel(const struct engine *e);

/* The position that replies wait for. It is valid only while this server stays the primary. */
struct quorum_goal {
    uint64_t ticket;
    uint64_t offset; /* after that transaction; UINT64_MAX until quorum_has has found it */
};

/* May the session's replies up to the goal leave? shard_replicas: the number that QUORUM_SHARD
 * stands for (cluster/shard_acks.h). */
bool quorum_has(const struct engine *e, const struct session *s, struct quorum_goal *goal,
    unsigned (*shard_replicas)(const struct engine *e));
/* Is a lease all that the rule needs, and has this primary one now? */
bool quorum_lease_is_enough(const struct engine *e);
/* Would the session's replies have to pass quorum_has if this server were the primary? */
bool quorum_applies(const struct engine *e, const struct session *s);
/* Do the replies of all clients wait for some replica? */
bool quorum_needs_replicas(const struct engine *e);
/* Replicas with a link to this server, also during their full sync. */
unsigned quorum_count_connected(const struct replica_sh *r);
/* Requests acknowledgements for all commits so far, unless each write does so anyway. The worker
 * passes the request on before it waits (worker/push.h). */
void quorum_ask(struct engine *e);
/* While `waits` is set, each acknowledgement wakes this worker. Call it before the last call of
 * quorum_has. */
void quorum_await(const struct engine *e, bool waits);

#endif
