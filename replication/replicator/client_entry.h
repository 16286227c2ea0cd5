/* client_entry.h - registers replication links as clients, so that CLIENT LIST shows them and
 * CLIENT KILL closes them (clients/clients.h).
 *
 * Process: replicator. Locks: none. Crash: see clients.h. Fails: without memory a connection is not
 * shown.
 */
#ifndef KVSTASH_REPLICATOR_CLIENT_ENTRY_H
#define KVSTASH_REPLICATOR_CLIENT_ENTRY_H

#include "replication/replicator/replicator.h"
#include "runtime/call/session.h"

/* flag: SESSION_REPLICA or SESSION_PRIMARY. The session supplies the rest: fd, id (0: assign a new
 * one), peer and local ("": read them from the socket). */
void client_entry_begin(struct replicator *r, struct session *s, uint32_t flag);
/* Records activity on the connection. */
void client_entry_update(struct replicator *r, struct session *s);
void client_entry_end(struct replicator *r, struct session *s);
/* Has CLIENT KILL asked to close it? */
bool client_entry_killed(const struct session *s);

#endif
