/* in_sync_keeper.h - maintains a group's list of in-sync replicas in etcd (write-quorum auto and
 * in-sync).
 *
 * topology/in_sync.h has the rules. A keeper asks the primary for each replica's offset, and writes
 * the next list if the group's record in etcd is unchanged. A failover's claim changes the record,
 * and so freezes the list. The list is in force if the primary asks for one.
 *
 * In a cluster the primary's own agent is the keeper, and each agent passes the list on to its own
 * server. Otherwise all sentinels do both, because any of them may die together with a replica.
 * They get the same facts from the primary, and etcd accepts one write for each revision.
 *
 * Process: sentinel. Crash: the next keeper measures the lag from its start. Fails: while etcd does
 * not answer, the list stays as it is.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_IN_SYNC_KEEPER_H
#define KVSTASH_SENTINEL_GROUPS_IN_SYNC_KEEPER_H

#include "sentinel/sentinel.h"

/* Each turn. */
void in_sync_keeper_turn(struct sentinel *s);
/* This node of a cluster is shutting down. Might its primary still wait for it? Asks again if
 * so. */
bool in_sync_keeper_is_awaited(struct group *g);

#endif
