/* cmd_enter.h - takes locks for commands that name no keys, but read or change data.
 *
 * Inside a transaction of several commands (exec_block.h) all locks are held already, and stay so.
 *
 * A command can also wait here until no other process acts on what it read before the command's
 * change (cmd_await_others).
 *
 * Process: workers. Locks: as each function says.
 */
#ifndef KVSTASH_EXEC_CMD_ENTER_H
#define KVSTASH_EXEC_CMD_ENTER_H

#include "runtime/call/cmd.h"

/* Waits until no other process acts on what it read before this command's change. Call it after the
 * change, and first of all when the command runs again (session->awaits is set). False: return; the
 * command runs again. */
bool cmd_await_others(struct cmd *c);
/* Call it before such a change. False: a script has run for so long that the others might never
 * answer; -BUSY was replied. If a script takes as long while the command waits, cmd_await_others
 * replies that; the change stays, and the client may ask for it again. */
bool cmd_others_answer(struct cmd *c);

/* Begins a transaction over all shards. Exec commits or aborts it after the function. False:
 * tx->want. */
bool cmd_enter_all(struct cmd *c);
/* Lock all shards, or one, for reading, until cmd_leave_read. False: another process holds a lock
 * too long (tx->want). Return without a reply, and the command runs again. */
bool cmd_enter_all_read(struct cmd *c);
bool cmd_enter_read(struct cmd *c, unsigned shard);
/* Drops these locks. A reading command with keys may also call it when it has finished reading the
 * region. */
void cmd_leave_read(struct cmd *c);
/* Begin and commit a short transaction over one shard. False: tx->want; nothing has changed. */
bool cmd_begin(struct cmd *c, unsigned shard);
bool cmd_commit(struct cmd *c);

#endif
