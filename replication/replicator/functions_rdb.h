/* functions_copy.h - an RDB file with the libraries of functions alone: redis-cli --functions-rdb.
 *
 * Process: replicator. Locks: CHANNELS, for a moment. Crash: the file has no name.
 */
#ifndef KVSTASH_REPLICATOR_FUNCTIONS_RDB_H
#define KVSTASH_REPLICATOR_FUNCTIONS_RDB_H

#include "runtime/server/engine.h"

/* Opens it; -1: errno tells why not. */
int functions_rdb_open(struct engine *e);

#endif
