/* failover_start.h - decides whether a group needs a failover, and whether this sentinel may start
 * it now.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_FAILOVER_START_H
#define KVSTASH_SENTINEL_GROUPS_FAILOVER_START_H

#include "sentinel/sentinel.h"

/* Is it the group's primary, but has reported for some time that it waits for a role? Its lease
 * expired during an etcd outage, or it restarted from its files. The failover then need not wait
 * for down-after-milliseconds. Cluster nodes use a hook instead (node_hooks), because a new node
 * also waits for its role. */
bool failover_start_awaits_role(const struct member *m);
/* Each turn: sets g->odown to whether enough sentinels consider the primary down. */
void failover_start_update_odown(struct group *g);
/* Is another live sentinel running a failover that has not timed out? */
bool failover_start_is_claimed(const struct group *g);
/* Should this sentinel start a failover now? */
bool failover_start_is_due(const struct group *g);
/* Clears the record's `changing` flag if the primary is healthy, and the failover was aborted or
 * its sentinel died. */
void failover_start_clear_claim(struct group *g);
/* Servers that vote may elect a primary without a sentinel, when the old one shuts down or etcd is
 * lost. Returns the server that reports itself as primary and has a lease; NULL: none does. */
const struct member *failover_start_find_elected(const struct group *g);
/* A new etcd knows the primary only from a sentinel's file. Returns another server that is the
 * actual primary; NULL: none. */
const struct member *failover_start_find_primary(const struct group *g);
/* Records that server in etcd as the primary. */
void failover_start_record_primary(struct group *g, const struct member *m);

#endif
