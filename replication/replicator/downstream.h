/* follower.h - a server that follows this one: its full copy, the stream, what it says of itself.
 *
 *     WAITS    the persister is asked for a copy; as soon as its offset is known the follower is told
 *     COPIES   it is sent the file
 *     ONLINE   it is sent the stream
 *
 * With a partial copy it is ONLINE at once. A follower that reads too slowly, or says nothing for
 * repl-timeout, is closed, and comes again.
 *
 * Process: replicator. Locks: none. Crash: the connections end with the process; followers come
 * again, and go on where they were.
 */
#ifndef KVSTASH_REPLICATOR_DOWNSTREAM_H
#define KVSTASH_REPLICATOR_DOWNSTREAM_H

#include "replication/replica/sync_handoff.h"
#include "replication/replicator/replicator.h"

/* A predecessor's followers are gone. The stream is kept for them for a while: they come again. */
void downstream_inherit(struct replicator *r);
/* Keeps it for no absent follower any more: a full sync needs that memory, and ends the stream. */
void downstream_forget_absent(struct replicator *r);
/* Takes the connection over. */
void downstream_begin(struct replicator *r, const struct sync_handoff *p, int fd);
/* A full copy's file has come. */
void downstream_take_snapshot(struct replicator *r, const struct sync_handoff *p, int fd);
/* There may be more of the stream, or a copy's offset: sends what can be sent. */
void downstream_serve_all(struct replicator *r);
/* Has everybody who is on the stream been sent all of it? */
bool downstream_all_sent(const struct replicator *r);
/* Ten times a second: signs of life, limits. */
void downstream_watch_all(struct replicator *r);
void downstream_close_all(struct replicator *r, const char *why);
/* Describes those that get the stream. Valid until one is closed. */
void downstream_links(const struct replicator *r, struct replica_links *links);
/* Wakes the workers whose clients wait for replicas (replica/cmd_wait.h, replica/quorum.h). */
void downstream_wake_workers(const struct replicator *r);

#endif
