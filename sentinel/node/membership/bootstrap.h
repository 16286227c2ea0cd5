/* founding.h - a node of cluster-members founds or joins its cluster, and the first one deals out
 * the slots. lib/topology/formation.h decides; listed.h has the facts.
 *
 * Process: sentinel, as a cluster's node. Fails: the log says what it waits for; it tries again.
 */
#ifndef KVSTASH_NODE_MEMBERSHIP_BOOTSTRAP_H
#define KVSTASH_NODE_MEMBERSHIP_BOOTSTRAP_H

#include "sentinel/node/node.h"

/* Each turn. */
void bootstrap_turn(struct sentinel *s);
/* Does this node need the answers of the listed nodes now? */
bool bootstrap_needs_answers(const struct sentinel *s);

#endif
