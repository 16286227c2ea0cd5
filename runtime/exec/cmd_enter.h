/* cmd_enter.h - locks for commands without keys, which look at data or change them all the same.
 *
 * Inside a transaction of several commands (exec_block.h) all locks are held already, and stay so.
 *
 * Process: workers. Locks: as told.
 */
#ifndef KVSTASH_EXEC_CMD_ENTER_H
#define KVSTASH_EXEC_CMD_ENTER_H

#include "runtime/call/cmd.h"

/* Waits until no other process acts on what it read before this command's change. Call it after the
 * change, and first of all when the command runs again (session->awaits is set). False: return; the
 * command comes again. */
bool cmd_await_others(struct cmd *c);
/* Call it before such a change. False: a script has run for so long that the others might never
 * answer; -BUSY was replied. If a script takes as long while the command waits, cmd_await_others
 * replies that; the change stands, and the client may ask for it again. */
bool cmd_others_answer(struct cmd *c);

/* A transaction over all shards. Exec commits or aborts it after the function. False: tx->want. */
bool cmd_enter_all(struct cmd *c);
/* All shards, or one, for reading, until cmd_leave_read. False: somebody keeps a lock (tx->want).
 * Return without a reply, and the command runs again. */
bool cmd_enter_all_read(struct cmd *c);
bool cmd_enter_read(struct cmd *c, unsigned shard);
/* Also for a reading command with keys that will look at nothing of the region any more. */
void cmd_leave_read(struct cmd *c);
/* A short transaction over one shard, and its end. False: tx->want; nothing has changed. */
bool cmd_begin(struct cmd *c, unsigned shard);
bool cmd_commit(struct cmd *c);

#endif
