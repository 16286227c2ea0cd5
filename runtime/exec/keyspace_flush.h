/* keyspace_flush.h - empties one database of one shard.
 *
 * Process: workers. Locks: the shard's, in a transaction. Crash: the transaction's.
 */
#ifndef KVSTASH_EXEC_KEYSPACE_FLUSH_H
#define KVSTASH_EXEC_KEYSPACE_FLUSH_H

#include "runtime/server/cmd.h"

/* Detaches what the database has there; the housekeeper frees it in steps, once a running snapshot
 * is done with it. Clients that watch its keys or wait for them are told. False: tx->want. */
bool keyspace_flush(struct cmd *c, unsigned shard, unsigned db);

#endif
