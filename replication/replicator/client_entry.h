/* listed.h - the replicator's connections stand among the clients: CLIENT LIST shows them, and
 * CLIENT KILL closes them
 * (clients/clients.h).
 *
 * Process: replicator. Locks: none. Crash: as clients.h says. Fails: without memory a connection is
 * not shown.
 */
#ifndef KVSTASH_REPLICATOR_CLIENT_ENTRY_H
#define KVSTASH_REPLICATOR_CLIENT_ENTRY_H

#include "replication/replicator/replicator.h"
#include "runtime/call/session.h"

/* flag: SESSION_FOLLOWER or SESSION_LEADER. The session tells the rest: fd, id (0: a new one), peer
 * and local ("": the socket is asked). */
void client_entry_begin(struct replicator *r, struct session *s, uint32_t flag);
/* It says something, or is said something. */
void client_entry_update(struct replicator *r, struct session *s);
void client_entry_end(struct replicator *r, struct session *s);
/* Is it to be closed? */
bool client_entry_killed(const struct session *s);

#endif
