/* exec_tx.h - begins a command's transaction, takes its shards, and logs its effect.
 *
 * The effect is what replicas and the append-only file get. A running command may also ask here for
 * a shard that its keys did not name. If it cannot have that shard at once, it is undone and runs
 * again with it.
 *
 * Process: workers, loaders. Locks: exec_tx_enter takes shards. Crash: as the transaction.
 */
#ifndef KVSTASH_EXEC_EXEC_TX_H
#define KVSTASH_EXEC_EXEC_TX_H

#include "runtime/call/cmd.h"

/* Begins a command's transaction. False: not now (tx->want), for example because the server's role
 * has changed since the command passed its checks. */
bool exec_tx_begin(struct engine *e);
/* Takes shards: in the transaction if one is running, else for reading. The worker's other clients
 * wait meanwhile, so it gives up soon and sets SHM_WANT_LOCK. */
void exec_tx_enter(struct engine *e, const uint16_t *ids, unsigned n);
/* Turns a long read into a write while its marks protect the keys (long_read.h): a transaction
 * replaces the read locks, with the same shards and those of `set`. All the work is done, so it
 * waits for them as long as it takes. c's clock moves to that moment, unless c is part of a block.
 * False: tx->want, also if a marked key has expired meanwhile. */
bool exec_tx_change(struct cmd *c, const uint64_t set[EXEC_SHARD_WORDS]);
/* Notes that the running command needs a shard that it does not hold. The command must return at
 * once; exec undoes it, and runs it again with that shard too. */
void exec_tx_need_shard(struct engine *e, unsigned shard);
/* May the command use a shard that it has locked just now? Not if its clock is out of date: another
 * client may have seen a key expire there which the command would still find. The previous
 * millisecond is good enough as long as no command has used a later one. */
bool exec_tx_clock_is_current(const struct cmd *c);
/* Makes sure that the command holds this shard, without waiting. False: it has called
 * exec_tx_need_shard. A writing command needs CMD_FOLLOWS_LINKS for that, so that a loader gives it
 * all shards. */
bool exec_tx_reach_shard(struct cmd *c, unsigned shard);
/* Logs the command as it came, if it changed something and gave no other effect. */
void exec_tx_effect(struct cmd *c);

#endif
