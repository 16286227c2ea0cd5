/* cluster_route.h - decides whether this node serves a request or redirects it, as redis-server
 * 7.0.15 does.
 *
 *     -MOVED 866 ip:port    another node owns the slot; a client remembers that
 *     -ASK 866 ip:port      the slot migrates there, and the keys have left: for this request only
 *     -TRYAGAIN             only some of the keys have left; or the slot is being handed over
 *     -CROSSSLOT            the keys are in several slots
 *     -CLUSTERDOWN          no node owns the slot, or the cluster is down
 *
 * A replica serves reads of its primary's slots to clients that have sent READONLY.
 *
 * Process: workers. Locks: shards, for a moment, to see which keys of a migrating slot are here.
 */
#ifndef KVSTASH_CLUSTER_CLUSTER_ROUTE_H
#define KVSTASH_CLUSTER_CLUSTER_ROUTE_H

#include "runtime/call/command_row.h"
#include "runtime/exec/exec_slots.h"

extern const struct exec_cluster cluster_exec_hooks;

/* The slot of the request's keys. False: it has none. */
bool cluster_route_slot(const struct check_request *r, unsigned *slot);

command_fn cmd_asking, cmd_readonly, cmd_readwrite;
/* ASKING holds for one request, or for all from MULTI to EXEC. */
void cluster_request_end(struct engine *e, struct session *s);

#endif
