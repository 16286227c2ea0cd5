/* functions_rdb.h - builds an RDB file with only the function libraries, for redis-cli
 * --functions-rdb.
 *
 * Process: replicator. Locks: CHANNELS, for a moment. Crash: the file has no name, so nothing is
 * left.
 */
#ifndef KVSTASH_REPLICATOR_FUNCTIONS_RDB_H
#define KVSTASH_REPLICATOR_FUNCTIONS_RDB_H

#include "runtime/server/engine.h"

/* Returns the descriptor of a new in-memory file. -1: see errno. */
int functions_rdb_open(struct engine *e);

#endif
