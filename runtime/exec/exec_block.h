/* exec_block.h - runs several commands (a "block": MULTI or a script) in one atomic and isolated
 * transaction.
 *
 *     exec_block_expect   for each command that is known beforehand: notes the shards that it needs
 *     exec_block_enter    begins the transaction with all of them
 *     exec_block_run      runs one command after the other
 *     cmd_leave_read      drops the locks, if nothing was changed (cmd_enter.h)
 *     exec_dispatch_end        commits, or has everything run again (exec_dispatch.h)
 *
 * The block reads the clock once. In an offload worker it may begin with marks on its keys instead
 * of a transaction, and release the locks between steps until its first change (long_read.h).
 *
 * If a command finds no memory, the whole block is undone, and then refused or run again. If it
 * needs a shard which nobody expected and whose lock is busy, the whole is undone and runs again
 * with that shard as well (exec_tx_reach_shard).
 *
 * A block must not contain anything that may not run twice or under locks: see cmd_multi.c.
 *
 * Process: workers. Locks: the shards, from exec_block_enter to exec_dispatch_end. Crash: the
 * transaction's.
 */
#ifndef KVSTASH_EXEC_EXEC_BLOCK_H
#define KVSTASH_EXEC_EXEC_BLOCK_H

#include "runtime/call/cmd.h"

struct exec_block {
    struct cmd *outer; /* EXEC or the script's command; it counts the changes of all */
    uint64_t shards[SHM_SHARDS_MAX / 64];
    /* Returns why a command may not run, or NULL; called under the command's locks. Without this
     * function all may run. */
    const char *(*refuses)(struct exec_block *b, struct cmd *c);
    const char *refused; /* its result for the last command */
};

void exec_block_init(struct exec_block *b, struct cmd *outer);
/* False: no private memory. */
bool exec_block_expect(
    struct exec_block *b, const struct command_row *row, int argc, const struct resp_arg *argv);
/* The same for the command that runs next. It keeps its keys for exec_block_run, so nobody may look
 * for another command's keys in between. */
bool exec_block_expect_next(struct exec_block *b, struct cmd *c);
/* Takes the expected shards, with marks if the block suits them; no lock if none is expected.
 * False: tx->want. */
bool exec_block_enter(struct exec_block *b);
/* Runs the command in c's row, argc, argv and out, unless it is refused. False: the block cannot
 * continue (tx->want). */
bool exec_block_run(struct exec_block *b, struct cmd *c);

#endif
