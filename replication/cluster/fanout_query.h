/* fanout_query.h - sends a query to all shards and gathers their parts (the coordinator of
 * runtime/exec/fanout.h).
 *
 * A round divides the slots by this node's map, and asks each owner. Slots that a node refuses, or
 * whose node does not answer, are divided again a moment later, by the map of that moment.
 *
 * The owner of a slot that moves key by key names the target, and the keys that it still has. Only
 * then is the target asked, for all other keys of the slot. So no key that moves to the target is
 * missed or counted twice. If the target does not answer, or has sent keys back meanwhile, as after
 * `redis-cli --cluster fix`, the whole round begins again.
 *
 * Process: workers. Locks: those of this node's own part. Crash: all state is private.
 */
#ifndef KVSTASH_CLUSTER_FANOUT_QUERY_H
#define KVSTASH_CLUSTER_FANOUT_QUERY_H

#include "runtime/exec/fanout.h"

extern const struct fanout cluster_fanout;

/* Frees what the session's command has gathered, and closes the links on which it waits. */
void fanout_query_end(struct session *s);
/* Regular work: ends queries whose requests were refused on a later try, and closes idle links. */
void fanout_query_tidy(void);

#endif
