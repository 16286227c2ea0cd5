/* receipts.h - keeps a forgotten --restore-from on a new disk from replacing a group's data.
 *
 * A server on a new disk cannot know that it belongs to a group, nor that its argument has been
 * used. So it loads the backup, whose token is higher than that of any data. But the other servers
 * store a receipt, a checksum, for each argument with which a server of the group runs
 * (stored_group.h), as the data of a group that votes do (lib/format/restore_receipts.h). If a
 * server with data has the receipt, the one with the backup counts as empty, and does not become
 * the primary: the group waits for the other one, if that is eligible. The sentinel drops a receipt
 * when no server runs with its argument any more.
 *
 * A sentinel remembers the receipts of servers that are down. The group's record (consensus.h) has
 * a copy of the primary's, for a sentinel that has restarted or lost its disk too. If a sentinel
 * knows of no receipt for the argument, it waits for these servers for five seconds at most.
 *
 * A shard needs no receipts. A node on a new disk has a new ID, so it only has the address of one
 * of the shard's nodes, and its backup never counts against their data.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_RECEIPTS_H
#define KVSTASH_SENTINEL_RECEIPTS_H

#include "sentinel/sentinel.h"

/* Parses the lines on receipts in a server's state, after server_state_parse has parsed the others.
 * It may change `data`, `complete` and `is_forgotten` of each server of the group that has a
 * backup. had_lease: a primary of the group has had a lease. */
void receipts_take(struct member *m, const char *state, bool had_lease);
/* Lists the receipts that the servers should store: checksums in hexadecimal, in ascending
 * order. */
void receipts_list(const struct group *g, char text[RECEIPTS_TEXT]);
/* Do the primary's receipts differ from those in the group's record? */
bool receipts_are_unrecorded(const struct group *g);

#endif
