/* replica_info.h - the section `replication` of INFO, as redis-server 7.0.15 writes it.
 *
 * Process: workers, exporter. Locks: none.
 */
#ifndef KVSTASH_REPLICA_REPLICA_INFO_H
#define KVSTASH_REPLICA_REPLICA_INFO_H

#include "lib/base/buf.h"
#include "replication/replica/replica.h"
#include "runtime/call/cmd.h"

/* Waits until the offset covers every write that has been answered, because a client may promote a
 * replica that shows the same offset. False: the command runs again later. */
bool replica_info_wait(struct cmd *c);
void replica_info(struct engine *e, struct buf *text);
/* The role as clients see it. A promoted server reports itself as primary only once it accepts
 * writes. */
struct replica_role replica_reported_role(const struct engine *e);
/* The link's state as users see it: an open connection to an unreachable primary counts as none. */
enum upstream_state replica_info_link(const struct upstream_sh *l);

#endif
