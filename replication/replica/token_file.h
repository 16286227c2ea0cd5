/* token_file.h - reads and writes kvstash.token, the file that stores a server's election state.
 *
 * The file outlives the server's region. It is in the data directory, and has these lines:
 *
 *     promised TOKEN       the server's promise (votes.h); it counts once the file is on the disk
 *     managed GROUP        kvstash-sentinel chooses the primary (managed.h)
 *     data TOKEN OFFSET    the primary that last wrote the data, and where its stream began. After
 *                          a power cut the files may be older, so a position that they state counts
 *                          first. With `restored`, the second number is the backup's first log
 *                          sequence number: older files are not the backup's
 *     ancestry HEX TOKEN   the takeovers that the data descend from since that token
 *                          (topology/ancestry.h)
 *     copied               files that state no position are from before a full sync
 *     node ID              under sentinels: its ID in their list of the servers in sync
 *     led TOKEN            its last term as primary: its files have the writes that it confirmed
 *     whole NUMBER OFFSET ID REGION
 *                          if the files have all records before this log sequence number, they have
 *                          all that the server has acknowledged: the stream with this ID up to this
 *                          offset. Written at a clean shutdown, and with appendfsync always before
 *                          each acknowledgement. The next start removes it before it acknowledges
 *                          anything. Version 6b70a199 does not, so the line counts only if no other
 *                          region has had the data since
 *     selected DATABASE    with `whole`: the stream's database at that offset. Versions up to 0.9.0
 *                          lack this line. Without it, a start from a log needs a full sync
 *     restored             the data come from --restore-from. Their token is above all that were
 *                          issued, so sentinels prefer them when the whole group restarts. A voting
 *                          member counts them as keys from outside its group
 *     argument HEX         with `restored`, on a new disk: the checksum of that --restore-from
 *     receipts HEX ..      the arguments with which the group's servers have run
 *                          (sentinel/groups/receipts.h)
 *     engine TEXT          the server's etcd cluster, for sentinels that have lost their state
 *     engine-at ADDRESS .. the sentinels that run the etcd members
 *     members ADDRESS ..   the servers that may become the primary, including this one
 *     known-as NAME        the sentinels' name for the group
 *     sentinels ADDRESS .. all sentinels that monitor the group
 *     leases MS            the longest lease that these sentinels grant
 *     wish CHECKSUM MS     of its quorum-members, and when they last changed; 0: never
 *     list TOKEN STEP NAMED ADDRESS ..
 *                          the members in force (topology/membership.h); NAMED is 1 if this server
 *                          is one of them
 *     id HEX               the group's ID (topology/group_id.h)
 *
 * Process: the replicator; the master reads it at a start. Locks: none. Crash: a new file replaces
 * the old one by rename.
 */
#ifndef KVSTASH_REPLICA_TOKEN_FILE_H
#define KVSTASH_REPLICA_TOKEN_FILE_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/topology/votes_state.h"

/* A directory without the file gives zeros. False, with errno: it cannot be read, or is not ours
 * (EINVAL). */
bool token_file_read(struct token_file *f, const char *dir);
/* False, with errno: the file is unchanged, unless only the sync of the directory has failed. */
bool token_file_write(const struct token_file *f, const char *dir);
/* Call it before the files are loaded; `region` had their data last. It removes a `whole` line that
 * names another region. False, with errno: the file is as it was. */
bool token_file_check_end(const char *dir, uint64_t region);
/* Copies the file to kvstash.token.former, before a restore changes anything. False: errno. */
bool token_file_keep(const char *dir);
/* Call it before a backup is loaded into a region whose log sequence numbers begin at `first`. If
 * the whole group was shut down, this server becomes the next primary, with these data. On a new
 * disk the server does not know yet whether sentinels manage it, so it stores the checksum of its
 * argument for them. False, with errno: the file is as it was. */
bool token_file_restore(const char *dir, uint64_t first, uint64_t argument);
/* The server has only files that end at the log sequence number `last`. If a restore began after
 * that, they get their former token back. False, with errno: the file is as it was. */
bool token_file_undo_restore(const char *dir, uint64_t last);
bool token_memory_is_same(const struct token_memory *a, const struct token_memory *b);

#endif
