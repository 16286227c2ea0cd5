/* successors.h - maintains the list of replicas that may be promoted (the successors) in a group's
 * record in etcd.
 *
 * The sentinel first announces a new replica to the primary, which then cannot extend its own lease
 * without that replica's acknowledgement. Only then does the replica become a successor. A replica
 * that is down for ten minutes leaves in reverse order: it first ceases to be a successor, and then
 * the primary learns that. Each step is a new record (consensus.h), which the group's coordinator
 * writes.
 *
 * Process: sentinel. Source: tests/play.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_SUCCESSORS_H
#define KVSTASH_SENTINEL_GROUPS_SUCCESSORS_H

#include "sentinel/sentinel.h"

/* Each turn: starts to manage the group with leases, or updates its successors. */
void successors_turn(struct group *g);
/* Returns the successors if this server is the primary. The caller frees the list. */
char **successors_of(const struct group *g, const struct member *primary);
/* Have its servers had leases, perhaps from an etcd that is lost? */
bool successors_are_managed(const struct group *g);
/* May the primary continue under the record's token? If it has none of the group's data, only if no
 * other server has them: each replica has reported that, or is down. */
bool successors_primary_may_stay(const struct member *primary);
/* Has the primary never been a primary or a replica in this group, although the group is not new?
 * It has lost its region and its files, or another server has started at its address. Replicas
 * would replace their data with its empty data set. So it counts as down, and a replica must be
 * promoted. */
bool successors_primary_is_blank(const struct member *m);

#endif
