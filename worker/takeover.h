/* takeover.h - takes over the connections of the dead worker whose slot this worker has taken.
 *
 * Their sockets are still open (connections/descriptors.h), and their records say how far each had
 * got (connections/conn_table.h, progress.h). After any death the kernel knows the rest: how many
 * bytes were read from a socket, and how many were written to it.
 *
 *     state at the death                          what the successor does
 *     idle, or half a request had arrived         keeps the connection as it was
 *     a request had arrived and had not run       runs it
 *     a write had committed                       only sends the rest of its reply
 *     a read had run, its reply was not sent      runs it again
 *     MIGRATE was sending keys                    runs it again, and takes them over (departure.h)
 *     a new connection, not served yet            serves it
 *
 * The successor closes a connection if the outcome of its last request is unknown, or if only the
 * dead worker's private memory had its state, as with TLS before 1.3. docs/details/clients.md lists
 * these cases, and tests/server/worker/test_disconnections.py has a test for each. As a guard, it
 * also closes a subscriber whose channels the region no longer lists, because it may have missed
 * messages.
 *
 * A blocked client keeps its deadline and its place in the queue, and in XREAD the id that $ meant.
 * Data that were popped for it and did not reach it are put back first (clients/waiting.h). A
 * subscriber gets each message once, in the same order as the others (inbox.h). A client that
 * tracks keys (CLIENT TRACKING), or is a redirect target, is told to forget everything. A client in
 * MULTI continues there, and keeps watching its keys unless they are many (clients/watch.h).
 * Replies that were held for the disk or for replicas are held again (hold.h).
 *
 * Process: worker. Locks: none. Crash: until a request runs, nothing that a takeover needs is
 * changed, so the next successor repeats it. If several successors die during a takeover, or
 * workers crash repeatedly, all connections of the slot are closed. Fails: without memory for a
 * connection, it is closed.
 */
#ifndef KVSTASH_WORKER_TAKEOVER_H
#define KVSTASH_WORKER_TAKEOVER_H

#include "worker/worker.h"

/* The slot was just taken, and the worker has no descriptors of its own yet. */
void takeover_begin(struct worker *w, unsigned slot);
/* Between takeover_begin and takeover_finish: how many clients the dead worker had. They keep their
 * places among maxclients meanwhile. Otherwise new clients would take these, and the descriptors
 * that the master needs. */
unsigned takeover_count(unsigned slot);
/* Likewise: has a client of the dead worker got the answer to this wait (waiting_name)? If not, and
 * `again` is false, the client will be closed. */
bool takeover_was_answered(unsigned slot, uint64_t wait, bool again);
/* Restores the connections. Call it when the worker is ready to serve. */
void takeover_finish(struct worker *w);
/* Restores one connection that another worker has moved to this one. It was at rest, and its record
 * has the byte counts: a serving worker may not ask the kernel for them. */
void takeover_one(struct worker *w, int fd);

#endif
