/* shard_wait.h - reports which failed node this shard waits for, in /ready and on the status page.
 *
 * The agent decides that (lib/topology/eligibility.h), and logs its reason. The server sees the
 * result in its cluster map.
 *
 * Process: any. Locks: none; while the map is rewritten, the text may name a wrong address.
 */
#ifndef KVSTASH_CLUSTER_SHARD_WAIT_H
#define KVSTASH_CLUSTER_SHARD_WAIT_H

#include "lib/base/buf.h"
#include "runtime/server/engine.h"

/* Where to run CLUSTER FAILOVER FORCE. Only the agent can compare a primary with its replicas. */
#define SHARD_WAIT_FORCE_AT_PRIMARY "here, or on the replica that its error names as newer"

/* Appends one line with the awaited node and the command that goes on without it, or nothing. */
void shard_wait_describe(const struct engine *e, struct buf *text);

#endif
