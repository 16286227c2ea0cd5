/* own_write.h - transactions that the server runs without a client, to delete expired keys and to
 * evict.
 *
 *     struct cmd c;
 *     if (own_write_begin(&c, e, &shard, 1, patience_us))
 *         done = change_keys(&c) && own_write_commit(&c);
 *
 * Between the two calls the functions of keyspace.h look keys up and change them, as in a command;
 * one transaction may change many. The commit serves clients that wait, sends events and
 * invalidations, and gives the log its effects. There is no client and no user, and no key counts
 * as used.
 *
 * Process: workers, housekeeper, persister. Locks: the named shards, from begin to commit. Crash:
 * as the transaction. Fails: e->tx.want says why.
 */
#ifndef KVSTASH_EXEC_OWN_WRITE_H
#define KVSTASH_EXEC_OWN_WRITE_H

#include "runtime/call/cmd.h"

/* Begins a transaction that holds these shards (ascending), or all, and may use the reserve of
 * memory. It waits patience_us for each lock; SHM_LOCK_PATIENT: as long as it takes. False: no
 * transaction has begun. */
#define OWN_WRITE_ALL UINT32_MAX
bool own_write_begin(
    struct cmd *c, struct engine *e, const uint16_t *shards, unsigned n, uint32_t patience_us);
/* False: all was undone. */
bool own_write_commit(struct cmd *c);

#endif
