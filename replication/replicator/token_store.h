/* token_store.h - maintains kvstash.token: stores this server's promises to candidates
 * (replica/votes.h) and to sentinels (replica/managed.h), and makes a deposed primary step down.
 *
 * With a promise, a server stops acknowledging any primary that has a lower token. The file also
 * has the member list, and records how much of the stream is safe on the disk.
 *
 * Process: replicator. Locks: CONFIG, for a moment. Crash: the next replicator carries out an open
 * ORDER_HOLD.
 */
#ifndef KVSTASH_REPLICATOR_TOKEN_STORE_H
#define KVSTASH_REPLICATOR_TOKEN_STORE_H

#include "replication/replica/managed.h"
#include "replication/replicator/replicator.h"
#include "replication/replicator/fsync_offset.h"
#include "lib/topology/data_token.h"

/* Reads the file, which has the promises from before a loss of the region. */
void token_store_open(struct replicator *r);
/* Handles requests for a promise, and demotes a primary that has learned of a higher token. Call it
 * in each loop turn. True: call again soon. */
bool token_store_turn(struct replicator *r);
/* Makes a promise for this token, and stores it on the disk. False: it cannot be stored. */
bool token_store_promise(struct replicator *r, uint64_t token);
/* Stores the member list on the disk, and then in the region (members.h). False: it cannot be
 * stored. */
bool token_store_save_list(struct replicator *r, const struct member_list *list);
/* Must the server obey this order to change its role? Accepting a sentinel's order makes it a
 * managed server. */
bool token_store_accept_order(struct replicator *r, const struct managed_order *by);
/* Returns this server's voting state in the region and in the file, for one call of
 * lib/topology. */
struct votes_store token_store_handle(struct replicator *r);
/* The server replicates from a primary, so a backup that was restored here no longer counts. */
void token_store_drop_backup(struct replicator *r);
/* Does everything that this server acknowledges outlive a power cut (appendfsync always)? */
bool token_store_is_durable(const struct replicator *r);
/* Removes the record in kvstash.token that the disk has all acknowledged writes. False: the file
 * cannot be written. */
bool token_store_clear_end(struct replicator *r);
/* Records how much of the stream is on the disk. False: the file cannot be written, so a start
 * after a power cut would not know it. */
bool token_store_save_end(struct replicator *r, const struct fsync_offset *s);
/* Records in kvstash.token whether a power cut could lose acknowledged writes. With appendfsync
 * always, a primary's append-only file has every write that it acknowledges from now on. Call it
 * regularly. */
void token_store_watch(struct replicator *r);
/* Gives a server under sentinels a new ID (awaited.h). That is safe at any time: it must then be
 * listed again. */
void token_store_renew_node_id(struct replicator *r);
/* A full sync is about to replace the data, and the files will keep the old ones for a while. */
void token_store_note_full_sync(struct replicator *r);

#endif
