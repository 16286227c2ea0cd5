/* bootstrap.h - forms a cluster from the nodes of cluster-members, without any CLUSTER command.
 *
 * The first listed node creates the cluster, the others join it, and the first one then assigns
 * slots and roles. lib/topology/formation.h decides; listed_nodes.h has the state of each node.
 *
 * Process: sentinel, as a cluster's node. Fails: it logs what it waits for, and tries again.
 */
#ifndef KVSTASH_NODE_MEMBERSHIP_BOOTSTRAP_H
#define KVSTASH_NODE_MEMBERSHIP_BOOTSTRAP_H

#include "sentinel/node/node.h"

/* Each turn. */
void bootstrap_turn(struct sentinel *s);
/* Does this node need the answers of the listed nodes now? */
bool bootstrap_needs_answers(const struct sentinel *s);

#endif
