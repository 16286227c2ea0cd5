/* succession.h - the place of a new node of cluster-members in a cluster that exists.
 *
 * It replaces the node that had its name, or becomes a replica of a shard that lacks one.
 * lib/topology/formation.h decides. The node waits outside the roster, where it is not ready, so
 * an orchestrator takes no further node away meanwhile.
 *
 * Process: sentinel, as a cluster's node. Fails: the log says what it waits for.
 */
#ifndef KVSTASH_NODE_MEMBERSHIP_REPLACEMENT_H
#define KVSTASH_NODE_MEMBERSHIP_REPLACEMENT_H

#include "sentinel/node/node.h"

/* A part of the change by which a node enters a roster that lacks it. Sets own->group, and takes
 * the predecessor out of r. Returns NULL, or why the node cannot enter yet. */
const char *replacement_place(struct sentinel *s, struct stored_map *r, struct stored_node *own);

#endif
