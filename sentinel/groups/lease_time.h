/* lease_time.h - how long leases last, and how long one from another engine may still run.
 *
 * A leader that nobody reaches may answer clients until its lease is over, so the next one waits for that. The
 * engine knows how long its own leases last (beat/NAME). If it is lost, the servers tell how long they were: each
 * keeps the longest that it was told (KVSTASH GROUP). So down-after-milliseconds can be lengthened while the
 * sentinels run: a lease is longer only when all that may lead next have heard it.
 *
 * Process: sentinel. Source: tests/play.
 */
#ifndef KVSTASH_SENTINEL_LEASE_TIME_H
#define KVSTASH_SENTINEL_LEASE_TIME_H

#include "sentinel/sentinel.h"

/* How long the server's lease lasts from now on, by what it told last; 0: it has none. */
int64_t lease_time_left(const struct server_state *o);
/* How long a lease lasts that this sentinel gives. */
int64_t lease_time_given(const struct group *g);
/* How long leases may last from now on, this one and those that others gave. */
int64_t lease_time_longest(const struct group *g);
/* What the server is to keep: no lease is longer. */
int64_t lease_time_to_keep(const struct member *m);
/* For how long an old leader that this engine does not reach may answer clients yet. */
int64_t lease_time_left_elsewhere(const struct group *g);

#endif
