/* shard_acks.h - checks that this shard's replicas have acknowledged the keys that a migration has
 * brought.
 *
 * The source deletes its copies afterwards. A replica that took over without these keys would lose
 * them, however old they are. So the replicas in the map count, also while their link is down.
 *
 *     KVSTASH REPLICATED             replies a replication offset that covers all commits before
 *                                    this connection first asked. The connection must not write
 *     KVSTASH REPLICATED offset ms   1: all replicas that may take over have acknowledged the
 *                                    offset; 0: not yet. ms: how long the caller has waited. After
 *                                    repl-timeout an error names the missing replicas
 *
 * The code counts acknowledgements: with NAT a replica's link has another address than its node.
 *
 * Process: workers, during a turn. Locks: CONFIG, in the command. Crash: nothing is left.
 */
#ifndef KVSTASH_CLUSTER_SHARD_ACKS_H
#define KVSTASH_CLUSTER_SHARD_ACKS_H

#include "runtime/call/command_row.h"
#include "runtime/server/engine.h"

command_fn cmd_kvstash_replicated;

/* The replicas that must have keys which come by MIGRATE: all that have not failed. A failed one
 * does not count, because an interrupted move must be completed after a failover too. A list
 * (awaited.h) that names a replica replaces this number: no other one is promoted without an order,
 * and the source's writers wait too. Takes no lock. */
unsigned shard_acks_count(const struct engine *e);

#endif
