/* change.h - changes a group's leader: because enough sentinels hold it for down, or by order.
 *
 *     CLAIMS    the engine lets one sentinel act
 *     SELECTS   the best follower, as redis-sentinel chooses it
 *     CATCHES   only if the leader lives: it takes no writes until the follower has all
 *     HOLDS     only with leases (lease.h): until the old leader surely answers nobody
 *     PROMOTES  that one is told to lead, until it says that it does
 *     RECORDS   the engine gets to know the new leader; from then on clients are told
 *     FOLLOWS   the others are told to follow it, some at a time (parallel-syncs)
 *
 * A sentinel that dies on the way is replaced by another one, which begins anew.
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
/* INFO of a server has come. */
void failover_on_info(struct member *m);
/* The engine has a new record of the group (g->record). */
void failover_on_record(struct group *g);
/* SENTINEL FAILOVER. wanted: only this follower is to lead, however old its data are; NULL: the best one.
 * If that is the primary, it waits no longer for silent replicas.
 * may_lose: go on also if the leader answers, and has writes that the follower does not get in time.
 * NULL, or an error as redis-sentinel has it. */
const char *failover_request(struct group *g, struct member *wanted, bool may_lose);
/* SENTINEL RESET. A failover that the engine has recorded ends with its new leader: the engine would
 * not name that one again. Any other is dropped. */
void failover_reset(struct group *g);
const char *failover_step_name(enum failover_step state);

#endif
