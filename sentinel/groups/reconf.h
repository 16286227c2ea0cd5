/* reconf.h - points replicas at their group's primary, after a failover or when they are
 * misconfigured.
 *
 * After a failover the sentinel reconfigures a few replicas at a time (parallel-syncs), because
 * each may need a full sync. It skips a replica that does not answer or does not start to sync in
 * time, and corrects it later.
 *
 * A replica is misconfigured if it acts as a primary, or replicates a server other than the group's
 * primary. But another sentinel may just have promoted it, and sentinels read etcd only about once
 * a second. So before a correction the sentinel checks in etcd that the group's record is
 * unchanged. Every failover changes the record first.
 *
 * The group's coordinator (consensus_is_coordinator) corrects servers at once. If it is alive but
 * does not reach the server, the other sentinels do so some seconds later.
 *
 * Where the servers vote, a replica that is no member may be a second site's copy. If an operator
 * promotes it, it has left the group: the sentinel forgets it, and never corrects it.
 *
 * Process: sentinel. Fails: if etcd does not answer, the server stays as it is.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_RECONF_H
#define KVSTASH_SENTINEL_GROUPS_RECONF_H

#include "sentinel/sentinel.h"

/* Makes the server replicate this primary, by KVSTASH ROLE or REPLICAOF. */
void reconf_send(struct member *m, const struct endpoint *primary);
/* Does it report that it replicates this primary? */
bool reconf_replicates(const struct member *m, const struct endpoint *primary);
/* Points further replicas at the promoted server. True: all are done, or failover-timeout has
 * passed. */
bool reconf_replicas(struct group *g);
/* Updates a replica's progress in that step from its new INFO. */
void reconf_track_progress(struct member *m);
/* Corrects a replica if its new INFO shows that it is misconfigured. */
void reconf_check(struct member *m);
/* Removes one replica that has left the group. Call it between failovers, and not while handling
 * a server's reply. True: the caller must save the configuration file. */
bool reconf_forget_leaver(struct group *g);

#endif
