/* other_versions.h - finds out whether another sentinel is too old to work with (version.h).
 *
 * A sentinel states its version in its heartbeat (etcd_advert.h). 0.10.0 and older ones do not, so
 * this sentinel asks each of their processes once, with INFO. It runs no failover of a group that
 * an older one watches (group_older_peer).
 *
 * Process: sentinel. Fails: a sentinel that refuses INFO counts as 0.10.0.
 */
#ifndef KVSTASH_SENTINEL_GROUPS_OTHER_VERSIONS_H
#define KVSTASH_SENTINEL_GROUPS_OTHER_VERSIONS_H

#include "sentinel/sentinel.h"

void other_versions_turn(struct sentinel *s);
/* Does a replica or a sentinel of the group run the previous release, or an older one? In doubt,
 * the answer leaves the group with or without its in-sync list, as it is. So the caller asks all
 * servers for INFO when a list has begun or ended. */
bool other_versions_has_previous(const struct group *g);

#endif
