/* unwatch.h - SENTINEL REMOVE: stops watching a group, and releases its servers if no other
 * sentinel watches it.
 *
 * Released servers accept REPLICAOF again. The sentinel also deletes the group's record, so that
 * SENTINEL MONITOR may name another primary later. It knows that it is the last one only after the
 * others' next heartbeats. Until then it keeps the group in a separate list, with its connections.
 *
 * Process: sentinel. Crash: the servers are not released; KVSTASH ROLE token free releases them.
 */
#ifndef KVSTASH_SENTINEL_UNWATCH_H
#define KVSTASH_SENTINEL_UNWATCH_H

#include "sentinel/sentinel.h"

/* Does this sentinel still have to give the servers their roles, or the primary its lease? */
bool unwatch_should_wait(const struct group *g);
/* Is it between stopping a primary and recording the next one? An election that waits for a primary
 * which is down does not count, because it may never end. */
bool unwatch_must_wait(const struct group *g);
/* Stops watching the group. */
void unwatch_begin(struct group *g);
/* Each turn. */
void unwatch_turn(struct sentinel *s);

#endif
