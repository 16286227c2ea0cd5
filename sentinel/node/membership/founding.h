/* founding.h - a node of cluster-members founds or joins its cluster, and the first one deals out
 * the slots. lib/topology/formation.h decides; listed.h has the facts.
 *
 * Process: sentinel, as a cluster's node. Fails: the log says what it waits for; it tries again.
 */
#ifndef KVSTASH_SENTINEL_FOUNDING_H
#define KVSTASH_SENTINEL_FOUNDING_H

#include "sentinel/node/node.h"

/* Each turn. */
void founding_turn(struct sentinel *s);
/* Does this node need the answers of the listed nodes now? */
bool founding_needs_answers(const struct sentinel *s);

#endif
