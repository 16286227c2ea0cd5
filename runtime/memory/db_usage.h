/* db_usage.h - counts the bytes, evictions and refusals of each database, while database-limit is
 * set.
 *
 * The bytes are in the shards' accounts (shm/alloc/shm_account.h). A shard gets them by one walk
 * over its keys, under its lock; from then on transactions keep them. A load asks for them while
 * the shards are still empty. When the parameter is empty again, the accounts are removed. A shard
 * in which a snapshot keeps old versions has to wait for both until the snapshot is over.
 *
 * Process: the housekeeper, workers and loaders count; all read. Locks: one shard at a time. Crash:
 * each shard is a transaction of its own.
 */
#ifndef KVSTASH_EXEC_DB_USAGE_H
#define KVSTASH_EXEC_DB_USAGE_H

#include "runtime/server/engine.h"

struct db_usage {
    uint64_t bytes;   /* of its keys, values and index, in the shards that have accounts */
    uint64_t limit;   /* bytes; 0: none */
    unsigned policy;  /* enum evict_policy: its own, else maxmemory-policy */
    uint64_t evicted; /* keys, for whatever limit */
    uint64_t refused; /* commands, for its own limit */
};

/* The limits as they are now. It may take the lock CONFIG. */
const struct database_limits *db_usage_limits(struct engine *e);
/* False: there is nothing to report, because database-limit is empty, or the database has neither a
 * triple nor bytes nor counts. Calls db_usage_limits. */
bool db_usage_of(struct engine *e, unsigned db, struct db_usage *to);
/* How many shards have no accounts. */
unsigned db_usage_uncounted(const struct engine *e);

/* Creates or removes the shards' accounts, as the parameter asks: for at least one shard, and for
 * more until until_ns. True: another call will get further. The caller must hold no lock. */
bool db_usage_count(struct engine *e, int64_t until_ns);

void db_usage_note_evicted(struct engine *e, unsigned db);
void db_usage_note_refused(struct engine *e, unsigned db);
/* CONFIG RESETSTAT. */
void db_usage_reset(struct engine *e);

#endif
