/* lease_time.h - computes how long leases last, including those that a previous etcd granted.
 *
 * An unreachable primary may serve clients until its lease expires, so its successor waits for
 * that. etcd stores the length of its own leases (beat/NAME). If etcd is lost, the servers report
 * the length: each stores the longest that it has received (KVSTASH GROUP). So an operator can
 * raise down-after-milliseconds while the sentinels run: leases get longer only when all successors
 * know the new length.
 *
 * Process: sentinel. Source: tests/play.
 */
#ifndef KVSTASH_SENTINEL_LEASE_TIME_H
#define KVSTASH_SENTINEL_LEASE_TIME_H

#include "sentinel/sentinel.h"

/* The remaining time of the server's lease, by its latest report; 0: it has none. */
int64_t lease_time_left(const struct server_state *o);
/* The length of a lease that this sentinel grants. */
int64_t lease_time_given(const struct group *g);
/* The longest time from now that any lease may last, whichever sentinel granted it. */
int64_t lease_time_longest(const struct group *g);
/* The maximum lease length that the server should store. */
int64_t lease_time_to_keep(const struct member *m);
/* How much longer an unreachable old primary may serve clients. */
int64_t lease_time_left_elsewhere(const struct group *g);

#endif
