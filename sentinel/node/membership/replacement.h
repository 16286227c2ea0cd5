/* replacement.h - lets a new node of cluster-members replace the old node of the same name.
 *
 * The new node becomes a replica in the old node's shard. If the whole shard has lost its data, it
 * takes over the slots, which start empty. If no node has its name, it becomes a replica of a shard
 * that lacks one. lib/topology/formation.h decides. Until it can replace the old node, it waits
 * outside the cluster map, and so is not ready: an orchestrator takes no further node down
 * meanwhile.
 *
 * Process: sentinel, as a cluster's node. Fails: it logs what it waits for.
 */
#ifndef KVSTASH_NODE_MEMBERSHIP_REPLACEMENT_H
#define KVSTASH_NODE_MEMBERSHIP_REPLACEMENT_H

#include "sentinel/node/node.h"

/* Runs within the edit that adds a new node to the cluster map. Sets own->group, and removes the
 * replaced node from r. Returns NULL, or why the node cannot join yet. */
const char *replacement_place(struct sentinel *s, struct stored_map *r, struct stored_node *own);

#endif
