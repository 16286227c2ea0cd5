/* hold.h - promises to candidates (replica/votes.h), and to sentinels (replica/managed.h).
 *
 * Process: replicator. Locks: none. Crash: an order to hold is carried out by the successor.
 */
#ifndef KVSTASH_REPLICATOR_TOKEN_STORE_H
#define KVSTASH_REPLICATOR_TOKEN_STORE_H

#include "replication/replica/managed.h"
#include "replication/replicator/replicator.h"
#include "replication/replicator/fsync_offset.h"
#include "lib/topology/data_token.h"

/* Reads what was promised before a loss of the region. */
void token_store_open(struct replicator *r);
/* Each turn: orders to hold, and leaders that have heard of a higher token. True: it wants to be
 * called again soon. */
bool token_store_turn(struct replicator *r);
/* This server holds for the token, and the disk has that. False: it cannot be stored. */
bool token_store_promise(struct replicator *r, uint64_t token);
/* The disk gets this list of members, and then the region (members.h). False: it cannot be stored. */
bool token_store_save_list(struct replicator *r, const struct member_list *list);
/* Is the server to take the role that it is told to? From a sentinel's order on it is managed. */
bool token_store_accept_order(struct replicator *r, const struct managed_order *by);
/* This server's region and file, for one call of lib/topology. */
struct votes_store token_store_handle(struct replicator *r);
/* The server follows a primary, so a backup that was restored here does not count any more. */
void token_store_drop_backup(struct replicator *r);
/* Does everything that this server acknowledges outlive a power cut (appendfsync always)? */
bool token_store_is_durable(const struct replicator *r);
/* It does not, and kvstash.token does not say so. False: that cannot be written. */
bool token_store_clear_end(struct replicator *r);
/* The disk has so much of the stream. False: that cannot be written down, so a start after a power cut would not
 * know it. */
bool token_store_save_end(struct replicator *r, const struct fsync_offset *s);
/* Regularly: the disk knows whether a power cut would take something. With appendfsync always the log of a leader
 * has all that its clients are told from now on. */
void token_store_watch(struct replicator *r);
/* A full sync is about to replace the data, and the files will keep the old ones for a while. */
void token_store_note_full_sync(struct replicator *r);

#endif
