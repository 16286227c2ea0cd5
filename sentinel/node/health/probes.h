/* probes.h - pings the servers of other nodes, so that the heartbeat can list the unreachable ones.
 *
 * A node always pings two primaries: its own, and that of the next shard. If any node cannot reach
 * a primary, or the primary's heartbeat is late, all nodes ping all servers of that shard. So a
 * healthy cluster needs two connections for each node. A shard without replicas cannot fail over,
 * and gets no pings.
 *
 * A node that does not reach etcd forgets its results, because it may be the one that is cut off.
 *
 * Process: sentinel, as a cluster's node. Fails: a failed connection counts as no reply.
 */
#ifndef KVSTASH_SENTINEL_PROBES_H
#define KVSTASH_SENTINEL_PROBES_H

#include "sentinel/node/node.h"

/* Each turn. */
void probes_turn(struct sentinel *s);
void probes_close(struct sentinel *s);
/* A new object with the ID of each node that does not reply. Its value is true once that has lasted
 * for cluster-node-timeout. */
json_t *probes_missed(const struct sentinel *s);

#endif
