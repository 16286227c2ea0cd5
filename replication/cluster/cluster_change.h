/* cluster_change.h - replaces the server's cluster map, and waits until no worker uses the old one.
 *
 *     1. wait until all turns have ended that may still read the spare copy
 *     2. write that copy, and make it current
 *     3. wait until all turns have ended that used the old map
 *
 * While it waits, the command runs again each millisecond.
 *
 * Process: workers. Locks: CONFIG, while the map is written.
 */
#ifndef KVSTASH_CLUSTER_CLUSTER_CHANGE_H
#define KVSTASH_CLUSTER_CLUSTER_CHANGE_H

#include "replication/cluster/cluster.h"

/* Makes the new map, which begins as a copy of the old one; old: NULL: there is none yet. False: an
 * error was replied. */
typedef bool cluster_change_fn(
    struct cmd *c, const struct cluster_map_sh *old, struct cluster_map_sh *new);

/* Runs these steps; outside a cluster it replies an error. True: they are done, and stay done if
 * the command runs again. False: the command runs again, or an error was replied. */
bool cluster_change(struct cmd *c, cluster_change_fn *change);
/* After cluster_change has returned true: no commit under the old map has a higher log sequence
 * number than this. It stays the same if the command runs again. */
uint64_t cluster_change_ticket(const struct cmd *c);
/* Makes cluster_change run only step 3, because the map is already current. */
void cluster_change_await(struct cmd *c);

#endif
