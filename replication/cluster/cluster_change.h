/* cluster_change.h - replaces the map, and waits until nobody goes by the old one.
 *
 *     1. wait until all turns have ended that may still look at the copy which is to be written
 *     2. write it, and have it count
 *     3. wait until all turns have ended that went by the old one
 *
 * The command comes again meanwhile, each millisecond.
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

/* Only in a cluster; else an error is replied. True: it is done, and stays so if the command comes again. False: it comes again, or an error was
 * replied. */
bool cluster_change(struct cmd *c, cluster_change_fn *change);
/* After cluster_change has returned true: no commit by the old map has a higher log sequence number.
 * It stays the same if the command comes again. */
uint64_t cluster_change_ticket(const struct cmd *c);
/* The map counts already: cluster_change has step 3 left. */
void cluster_change_await(struct cmd *c);

#endif
