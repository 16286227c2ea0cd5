/* token_file.h - kvstash.token: what a server of a group keeps over a loss of its region.
 *
 * Lines of text in the data directory:
 *
 *     promised TOKEN       it holds for that one (votes.h); counts when the file is on the disk
 *     managed GROUP        kvstash-sentinel says who leads (managed.h)
 *     data TOKEN OFFSET    whose data it had last, and where that leader's stream began. After a power
 *                          cut the files may be older, so a position that they state counts first.
 *                          With `restored`, the second number is the backup's first log sequence
 *                          number: older files are not the backup's
 *     ancestry HEX TOKEN   the takeovers that the data descend from since that token
 *                          (topology/ancestry.h)
 *     copied               files that state no position are from before a full sync
 *     led TOKEN            the last one under which it led: its files have what it told clients
 *     whole NUMBER OFFSET ID REGION  if the files have all records before this log sequence number, they have
 *                          all that the server has acknowledged: up to this offset of the stream with this id.
 *                          Written at an orderly end, and with appendfsync always before each
 *                          acknowledgement; the next start takes it out before it acknowledges anything. One of
 *                          6b70a199 leaves it there, so it counts only if no other region had the data since
 *     restored             these data come from a backup by order (--restore-from). Their token is higher
 *                          than all that were given, so sentinels prefer them when the group begins
 *                          again. A member that votes counts them as keys from outside its group
 *     argument HEX         with `restored`, on a new disk: the checksum of that --restore-from
 *     receipts HEX ..      those with which the group's servers have run (sentinel/groups/receipts.h)
 *     engine TEXT          the sentinels' engine to which it belongs, for sentinels that have lost all
 *     engine-at ADDRESS .. where the sentinels are that run its members
 *     members ADDRESS ..   servers that may lead, this one too
 *     known-as NAME        the sentinels' name of the group
 *     sentinels ADDRESS .. where all are that watch it
 *     leases MS            no lease that the engine gives is longer
 *     wish CHECKSUM MS     of its quorum-members, and when they last changed; 0: never
 *     list TOKEN STEP NAMED ADDRESS ..  the members in force (topology/membership.h); NAMED is 1
 *                          if this server is one of them
 *     id HEX               the group's ID (topology/group_id.h); 0.5.0 drops this line
 *
 * 6b70a199 reads the first four, from the file's first 319 bytes, and drops the others.
 *
 * Process: the replicator; the master reads it at a start. Locks: none. Crash: a new file takes the old
 * one's place by rename.
 */
#ifndef KVSTASH_REPLICA_TOKEN_FILE_H
#define KVSTASH_REPLICA_TOKEN_FILE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/topology/votes_state.h"

/* A directory without the file gives zeros. False, with errno: it cannot be read, or is not ours
 * (EINVAL). */
bool token_file_read(struct token_file *f, const char *dir);
/* False, with errno: it is as it was. */
bool token_file_write(const struct token_file *f, const char *dir);
/* Call it before the files are loaded; `region` had their data last. What kvstash.token says of their end with another
 * region does not count, and is removed. False, with errno: the file is as it was. */
bool token_file_check_end(const char *dir, uint64_t region);
/* Copies the file to kvstash.token.former, before a restore changes anything. False: errno. */
bool token_file_keep(const char *dir);
/* Call it before a backup is loaded into a region whose log sequence numbers begin at `first`: if
 * the whole group was ended, this server leads next, with these data. On a new disk the server does
 * not know yet whether sentinels manage it, so it stores the checksum of its argument for them.
 * False, with errno: the file is as it was. */
bool token_file_restore(const char *dir, uint64_t first, uint64_t argument);
/* The server has only files that end at the log sequence number `last`. If a restore began after
 * that, they get their former token back. False, with errno: the file is as it was. */
bool token_file_undo_restore(const char *dir, uint64_t last);
bool token_memory_is_same(const struct token_memory *a, const struct token_memory *b);

#endif
