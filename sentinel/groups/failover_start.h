/* begin.h - does a group's leader have to be changed, and may this sentinel do it now?
 *
 * Process: sentinel.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_FAILOVER_START_H
#define KVSTASH_SENTINEL_GROUPS_FAILOVER_START_H

#include "sentinel/sentinel.h"

/* Does it lead its group, and has it said for some time that it waits for an order? Its lease has ended while the
 * engine did not answer, or it was started anew from its files: nobody need wait for down-after-milliseconds.
 * A cluster's nodes have a hook for it (node_hooks), since a new node also waits to be told to lead. */
bool failover_start_awaits_role(const struct member *m);
/* Each turn: do enough sentinels hold the leader for down (g->odown)? */
void failover_start_update_odown(struct group *g);
/* Does another sentinel change the leader, live, and still have time for that? */
bool failover_start_is_claimed(const struct group *g);
/* Is it time for this sentinel to change the leader? */
bool failover_start_is_due(const struct group *g);
/* If a change was given up, or its sentinel died, and the leader is well, the leader stays. */
void failover_start_clear_claim(struct group *g);
/* Servers that vote may change their leader without a sentinel: when it ends, or when the engine is
 * lost. Returns the one that says that it leads and has a lease; NULL: none does. */
const struct member *failover_start_find_elected(const struct group *g);
/* A new engine knows the leader from a sentinel's file alone. Returns another server that leads; NULL: none. */
const struct member *failover_start_find_primary(const struct group *g);
/* Writes that leader into the engine. */
void failover_start_record_primary(struct group *g, const struct member *m);

#endif
