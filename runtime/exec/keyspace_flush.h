/* keyspace_flush.h - empties databases of one shard, or everything before a load.
 *
 * Process: workers. Locks: the shard's, in a transaction. Crash: the transaction's.
 */
#ifndef KVSTASH_EXEC_KEYSPACE_FLUSH_H
#define KVSTASH_EXEC_KEYSPACE_FLUSH_H

#include "runtime/call/cmd.h"

/* Detaches this shard's keys of the databases from `from` to before `to`. The housekeeper frees
 * them in steps, once a running snapshot is done with them. It notifies the parts (db_flushed in
 * runtime/server/part.h). False: tx->want. */
bool keyspace_flush(struct cmd *c, unsigned shard, unsigned from, unsigned to);
/* Empties all shards as shm_wipe does, and notifies the parts. The process that loads calls it
 * while the gate is closed, without a lock or a transaction. */
void keyspace_wipe(struct engine *e);

#endif
