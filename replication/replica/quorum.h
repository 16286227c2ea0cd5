/* quorum.h - replies that wait until enough servers have the write (write-quorum).
 *
 * A client learns of a write, its own or another's, only when write-quorum servers have it, this
 * one included. If one of these leads next, the write stays. A new leader first waits until so many
 * servers have followed it to the offset where it began to lead: until then it replies nothing
 * about the data, because it cannot know which of the old leader's writes the others have.
 *
 * With write-quorum in-sync, replies wait for a list of replicas instead of a number (awaited.h).
 * A client may choose another number for its own replies: CLIENT WRITE-QUORUM (clients/cmd_self.c).
 *
 * Replies wait in their connections (worker/hold.h). The worker closes the connection, and never
 * sends them, after repl-timeout, or when the server follows another one.
 *
 * Process: workers. Locks: none.
 */
#ifndef KVSTASH_REPLICA_QUORUM_H
#define KVSTASH_REPLICA_QUORUM_H

#include "replication/replica/replica.h"
#include "runtime/server/engine.h"

/* What replies wait for. It is valid while this server leads without a break. */
struct quorum_goal {
    uint64_t ticket;
    uint64_t offset; /* behind that transaction; UINT64_MAX until quorum_has has found it */
};

/* Do enough servers have all up to the goal? own: as many as the client has chosen; 0: it has not.
 * In a group that votes the majority counts, if that is more. */
bool quorum_has(const struct engine *e, struct quorum_goal *goal, unsigned own);
/* Do the replies of all clients wait for some replica? */
bool quorum_needs_replicas(const struct engine *e);
/* Replicas with a link to this server, also during their full sync. */
unsigned quorum_count_connected(const struct replica_sh *r);
/* Replies begin to wait: followers are asked, unless they always are. */
void quorum_ask(struct engine *e);
/* The worker is woken when a follower says what it has, as long as replies wait. Called before the
 * last look at quorum_has. */
void quorum_await(const struct engine *e, bool waits);

#endif
