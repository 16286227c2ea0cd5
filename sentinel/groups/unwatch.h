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

/* Stops watching the group. */
void unwatch_begin(struct group *g);
/* Each turn. */
void unwatch_turn(struct sentinel *s);

#endif
