/* hold.h - promises to candidates (replica/votes.h), and to sentinels (replica/managed.h).
 *
 * Process: replicator. Locks: none. Crash: an order to hold is carried out by the successor.
 */
#ifndef KVSTASH_REPLICATOR_HOLD_H
#define KVSTASH_REPLICATOR_HOLD_H

#include "replication/replica/managed.h"
#include "replication/replicator/replicator.h"
#include "replication/replicator/synced.h"
#include "lib/topology/data_token.h"

/* Reads what was promised before a loss of the region. */
void hold_open(struct replicator *r);
/* Each turn: orders to hold, and leaders that have heard of a higher token. True: it wants to be
 * called again soon. */
bool hold_turn(struct replicator *r);
/* This server holds for the token, and the disk has that. False: it cannot be stored. */
bool hold_promise(struct replicator *r, uint64_t token);
/* The disk gets this list of members, and then the region (members.h). False: it cannot be stored. */
bool hold_list(struct replicator *r, const struct member_list *list);
/* Is the server to take the role that it is told to? From a sentinel's order on it is managed. */
bool hold_obeys(struct replicator *r, const struct managed_order *by);
/* This server's region and file, for one call of lib/topology. */
struct votes_store hold_store(struct replicator *r);
/* The server follows a primary, so a backup that was restored here does not count any more. */
void hold_leave_backup(struct replicator *r);
/* Does everything that this server acknowledges outlive a power cut (appendfsync always)? */
bool hold_keeps_all(const struct replicator *r);
/* It does not, and kvstash.token does not say so. False: that cannot be written. */
bool hold_may_lack(struct replicator *r);
/* The disk has so much of the stream. False: that cannot be written down, so a start after a power cut would not
 * know it. */
bool hold_has(struct replicator *r, const struct synced *s);
/* Regularly: the disk knows whether a power cut would take something. With appendfsync always the log of a leader
 * has all that its clients are told from now on. */
void hold_watch(struct replicator *r);
/* A full sync is about to replace the data, and the files will keep the old ones for a while. */
void hold_note_copy(struct replicator *r);

#endif
