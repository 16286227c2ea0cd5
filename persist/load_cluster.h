/* load_cluster.h - checks that a cluster node can serve what it has loaded at its start.
 *
 * The files may come from a server outside a cluster. The check looks at the loaded data, so it is
 * the same for snapshots and logs.
 *
 * Process: the first loader, after all have finished. Locks: none, because the gate is closed.
 */
#ifndef KVSTASH_PERSIST_LOAD_CLUSTER_H
#define KVSTASH_PERSIST_LOAD_CLUSTER_H

#include "persist/loader.h"

/* False, after loading_fail: there are keys or search indexes outside database 0. Logs the number
 * of compaction rules that a move of slots would end. Does nothing outside a cluster. */
bool load_cluster_check(const struct loader *l);

#endif
