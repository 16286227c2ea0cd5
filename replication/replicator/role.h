/* role.h - switches this server between primary and replica: carries out REPLICAOF
 * (ORDER_REPLICAOF).
 *
 *     to replica   clients' writes stop committing; the persister completes the stream, so its last
 *                  offset is known; then the server asks the new primary for what comes after that
 *     to primary   the link closes; the stream gets a new replication ID, and the old one stays
 *                  valid up to here; the persister feeds the stream; then clients may write
 *
 * Process: replicator. Locks: CONFIG, for a moment; each shard's, one after the other. Crash: the
 * next replicator starts the order again; each step may be repeated.
 */
#ifndef KVSTASH_REPLICATOR_ROLE_H
#define KVSTASH_REPLICATOR_ROLE_H

#include "replication/replicator/replicator.h"

/* Resumes the role that the region records, when the process starts. */
void role_open(struct replicator *r);
/* Demotes a group's primary. It commits no more writes, has no primary, and waits to be elected or
 * to be given one. False: not done yet. */
bool role_step_down(struct replicator *r);
/* Disconnects the clients of a group's former primary, including those that are moving between
 * workers (clients/moving_clients.h). Call it regularly. */
void role_close_clients(struct replicator *r);
/* The link to the primary has come up, so this server has data to serve. */
void role_note_link(const struct replicator *r);
/* Advances a role change. Call it before each wait. True: call again soon. */
bool role_turn(struct replicator *r);

#endif
