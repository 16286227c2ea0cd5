/* cluster_leave.h - clients who wait or listen for something in a slot that has left this node.
 *
 * They have asked nothing since, so no check has sent them on. Who waits for a key gets the
 * redirection that its command would get now. Who listens to a shard channel is told that it does so
 * no more ("sunsubscribe"), and asks another node.
 *
 * Process: workers, ten times a second, each for its own clients. Locks: CHANNELS, for a moment.
 */
#ifndef KVSTASH_CLUSTER_CLUSTER_UNBLOCK_H
#define KVSTASH_CLUSTER_CLUSTER_UNBLOCK_H

#include "runtime/server/engine.h"

void cluster_unblock(struct engine *e);

#endif
