/* downstream.h - serves this server's replicas: sends them full syncs and the replication stream,
 * and reads their acknowledgements.
 *
 *     WAITS    the persister makes a snapshot; the replica gets the offset when the file is ready
 *     SYNCS    the replica receives the file
 *     ONLINE   the replica receives the stream
 *
 * With a partial sync a replica is ONLINE at once. The replicator disconnects a replica that reads
 * too slowly, or that sends nothing for repl-timeout; the replica then reconnects.
 *
 * Process: replicator. Locks: CONFIG, to read parameters. Crash: the connections close;
 * replicas reconnect and resume at their offsets.
 */
#ifndef KVSTASH_REPLICATOR_DOWNSTREAM_H
#define KVSTASH_REPLICATOR_DOWNSTREAM_H

#include "replication/replica/sync_handoff.h"
#include "replication/replicator/replicator.h"

/* Clears the previous replicator's list of replicas, and keeps the backlog for a while, since they
 * will reconnect. */
void downstream_inherit(struct replicator *r);
/* Stops keeping the backlog for disconnected replicas: an incoming full sync needs that memory, and
 * ends this stream. */
void downstream_forget_absent(struct replicator *r);
/* Takes over a connection on which a worker has received PSYNC or SYNC. */
void downstream_begin(struct replicator *r, const struct sync_handoff *p, int fd);
/* Takes the snapshot file from the persister, and starts sending it to the replicas that wait for
 * it. */
void downstream_take_snapshot(struct replicator *r, const struct sync_handoff *p, int fd);
/* Sends each replica as much of its snapshot or of the stream as is possible now. */
void downstream_serve_all(struct replicator *r);
/* Has the whole stream been sent to every online replica? */
bool downstream_all_sent(const struct replicator *r);
/* Sends keepalives, and checks timeouts and limits. Call it ten times a second. */
void downstream_watch_all(struct replicator *r);
void downstream_close_all(struct replicator *r, const char *why);
/* Describes the online replicas. The result is valid until one of them is closed. */
void downstream_links(const struct replicator *r, struct replica_links *links);

#endif
