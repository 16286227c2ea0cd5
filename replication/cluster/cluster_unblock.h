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

struct session;

void cluster_unblock(struct engine *e);
/* exec_cluster.redirect: for a blocked client whose key is gone from a slot that moves key by key. */
void cluster_unblock_redirect(
    struct engine *e, const struct session *s, uint64_t position, char *error, size_t room);

#endif
