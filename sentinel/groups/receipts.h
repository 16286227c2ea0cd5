/* receipts.h - a forgotten --restore-from on a new disk does not replace a group's data.
 *
 * A server on a new disk cannot know that it belongs to a group, nor that its argument has been
 * used. So it loads the backup, whose token is higher than that of any data. But the other servers
 * keep a receipt for each argument with which a server of the group runs (memory.h), as the data of
 * a group that votes do (lib/format/restore_receipts.h). If a server with data has the receipt, the
 * one with the backup counts as empty, and does not lead: the group waits for the other one, if that
 * may lead. A receipt goes when no server runs with its argument any more.
 *
 * A sentinel remembers the receipts of servers that are down. The group's record (agree.h) has a
 * copy of the leader's, for a sentinel that has restarted or lost its disk too. If a sentinel knows
 * of no receipt for the argument, it waits for these servers for five seconds at most.
 *
 * A shard needs no receipts. A node on a new disk has a new ID, so it only has the address of one of
 * the shard's nodes, and its backup never counts against their data.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_RECEIPTS_H
#define KVSTASH_SENTINEL_RECEIPTS_H

#include "sentinel/sentinel.h"

/* Takes these lines of a server's state, after orders_take has taken the others. It may change
 * `data`, `complete` and `is_forgotten` of each server of the group that has a backup. had_lease: a
 * leader of the group has had one. */
void receipts_take(struct member *m, const char *state, bool had_lease);
/* The receipts that the servers are to keep: checksums in hexadecimal, in ascending order. */
void receipts_list(const struct group *g, char text[RECEIPTS_TEXT]);
/* Does the leader keep other receipts than the group's record has? */
bool receipts_are_unrecorded(const struct group *g);

#endif
