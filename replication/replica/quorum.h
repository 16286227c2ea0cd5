/* quorum.h - delays replies until enough servers have the write (write-quorum).
 *
 * A client learns of a write, its own or another's, only when write-quorum servers have it,
 * including this one. If one of these is the next primary, the write survives. A new primary first
 * waits until that many servers have reached the offset of its promotion. Until then it sends no
 * reply about the data, because it cannot know which of the old primary's writes the others have.
 *
 * With write-quorum in-sync, replies wait for a list of replicas instead of a number (awaited.h). A
 * client may choose another number for its own replies: CLIENT WRITE-QUORUM (clients/cmd_self.c).
 *
 * Replies wait in their connections (worker/hold.h). The worker closes the connection without
 * sending them after repl-timeout, or when the server becomes a replica.
 *
 * Process: workers. Locks: none.
 */
#ifndef KVSTASH_REPLICA_QUORUM_H
#define KVSTASH_REPLICA_QUORUM_H

#include "replication/replica/replica.h"
#include "runtime/server/engine.h"

/* The position that replies wait for. It is valid only while this server stays the primary. */
struct quorum_goal {
    uint64_t ticket;
    uint64_t offset; /* after that transaction; UINT64_MAX until quorum_has has found it */
};

/* Have enough servers reached the goal? own: the number that the client has chosen; 0: none. In a
 * group that votes the majority counts, if that is more. */
bool quorum_has(const struct engine *e, struct quorum_goal *goal, unsigned own);
/* Do the replies of all clients wait for some replica? */
bool quorum_needs_replicas(const struct engine *e);
/* Replicas with a link to this server, also during their full sync. */
unsigned quorum_count_connected(const struct replica_sh *r);
/* Call it when replies begin to wait. It requests acknowledgements, unless each write does so
 * anyway. */
void quorum_ask(struct engine *e);
/* While `waits` is set, each acknowledgement wakes this worker. Call it before the last call of
 * quorum_has. */
void quorum_await(const struct engine *e, bool waits);

#endif
