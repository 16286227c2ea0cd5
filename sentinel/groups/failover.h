/* failover.h - the state machine of a failover, automatic or manual.
 *
 *     CLAIMING        a write to etcd decides which sentinel runs the failover
 *     SELECTING       it selects the best replica, as redis-sentinel does. An automatic
 *                     failover with leases selects it in PROMISING instead
 *     CATCHING_UP     only in a manual failover with a live primary: it pauses writes, and waits
 *                     a limited time for the replica to catch up
 *     PROMISING       only with leases (lease.h): it collects promises, and waits until the old
 *                     primary has certainly stopped serving
 *     PROMOTING       it promotes the replica, and waits until that reports itself as primary
 *     RECORDING       it writes the new primary to etcd; after that, clients get its address
 *     RECONFIGURING   it points the other replicas at it, a few at a time (parallel-syncs)
 *
 * If the sentinel dies during a failover, another one starts over.
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_FAILOVER_H
#define KVSTASH_SENTINEL_GROUPS_FAILOVER_H

#include "sentinel/sentinel.h"

/* Each turn, for all groups. */
void failover_turn(struct sentinel *s);
/* Do clients wait for the next turn? */
bool failover_is_urgent(const struct sentinel *s);
/* Call it when a server's INFO has arrived. */
void failover_on_info(struct member *m);
/* Call it when a new record of the group (g->record) has arrived from etcd. */
void failover_on_record(struct group *g);
/* SENTINEL FAILOVER. wanted: promote only this replica, however old its data are; NULL: the best
 * one. If it is the primary, that stops waiting for silent replicas. may_lose: continue even if the
 * primary answers, and has writes that the replica does not get in time. Returns NULL, or an error
 * in redis-sentinel's form. */
const char *failover_request(struct group *g, struct member *wanted, bool may_lose);
/* SENTINEL RESET. It completes a failover whose new primary is already recorded, because etcd would
 * not report that record again. It drops any other failover. */
void failover_reset(struct group *g);
const char *failover_step_name(enum failover_step state);

#endif
