/* elect.h - elects the next primary of a group with leases: it collects the servers' promises, and
 * topology/election.h decides.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_ELECT_H
#define KVSTASH_SENTINEL_ELECT_H

#include "sentinel/sentinel.h"

/* Each turn of a failover: asks the servers to promise the new token (HOLD). Returns the server
 * that is safe to promote; NULL: none yet. */
struct member *elect_choose(struct group *g);
/* Have the primary and all other connected servers refused the promise, as with full disks? Then
 * the replicas keep their links, the primary keeps its lease, and nobody can be elected. */
bool elect_is_refused(const struct group *g);
/* Each turn. A present or former primary on a new disk takes writes as a single server does. This
 * stops it as soon as it has reported that, if the group would not go on with it anyway. Without
 * etcd, a server with the group's data must answer. */
void elect_fence_at_once(struct group *g);

#endif
