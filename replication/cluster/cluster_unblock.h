/* cluster_unblock.h - redirects blocked clients, and unsubscribes shard channels, when their slot
 * has left this node.
 *
 * These clients send no new request, so routing never sees them. A client that is blocked on a key
 * gets the redirection that its command would get now. A subscriber of a shard channel gets
 * "sunsubscribe", and can subscribe at another node.
 *
 * Process: workers, ten times a second, each for its own clients. Locks: CHANNELS, for a moment.
 */
#ifndef KVSTASH_CLUSTER_CLUSTER_UNBLOCK_H
#define KVSTASH_CLUSTER_CLUSTER_UNBLOCK_H

#include "runtime/server/engine.h"

void cluster_unblock(struct engine *e);

#endif
