/* replica_info.h - the section `replication` of INFO, as redis-server 7.0.15 writes it.
 *
 * Process: workers, exporter. Locks: none.
 */
#ifndef KVSTASH_REPLICA_REPLICA_INFO_H
#define KVSTASH_REPLICA_REPLICA_INFO_H

#include "lib/base/buf.h"
#include "replication/replica/replica.h"
#include "runtime/call/cmd.h"

/* Until the offset covers every write that was answered before: who finds a follower at the same
 * one may promote it. False: the command comes again. */
bool replica_info_wait(struct cmd *c);
void replica_info(struct engine *e, struct buf *text);
/* The role as clients are told it: a server that begins to lead says so when it takes writes. */
struct replica_role replica_reported_role(const struct engine *e);
/* The link's state as users see it: an open connection to an unreachable primary counts as none. */
enum upstream_state replica_info_link(const struct upstream_sh *l);

#endif
