/* migration_abort.h - aborts a key-by-key migration: the slot stays with its owner, and loses its
 * MIGRATING and IMPORTING marks.
 *
 * The target may already have keys, which clients find only through the marks. So the target
 * decides:
 *
 *     1. its server refuses further keys, and then counts those that it has
 *     2. if it has some, the marks stay until the keys have gone back, or the target owns the slot
 *     3. otherwise its agent removes the marks from etcd
 *     4. its server may accept keys again only when the owner's server has the new map, so that no
 *        old map redirects a client to it
 *
 *     SENTINEL NODE CLOSE slot     to the target's agent, which answers "slot keys"; -1: ask again
 *     SENTINEL NODE KNOWS          to any agent: the revision of its server's cluster map
 *
 * Process: sentinel, as a cluster's node. Crash: the marks are either unchanged or removed.
 */
#ifndef KVSTASH_NODE_SLOTS_MIGRATION_ABORT_H
#define KVSTASH_NODE_SLOTS_MIGRATION_ABORT_H

#include "sentinel/node/node.h"

void migration_abort_open(struct sentinel *s);
void migration_abort_close(struct sentinel *s);

#define MIGRATION_ABORT_WAITS (-1)  /* call again */
#define MIGRATION_ABORT_SILENT (-2) /* the target is down or too old; the marks stay */
/* Asks this group's primary, the target, to abort. Returns its number of keys in the slot; 0: the
 * marks are removed. It handles one slot at a time, and others wait. */
int64_t migration_abort_at(struct sentinel *s, int slot, const char *group);
/* The same if this node is the target. */
int64_t migration_abort_here(struct sentinel *s, int slot);

/* Removes the IMPORTING mark from the map for this node's server, so that it refuses the keys. */
void migration_abort_apply(const struct sentinel *s, struct stored_map *shown);
/* The connection to this node's server was lost. */
void migration_abort_lost(struct sentinel *s);
/* Each turn. */
void migration_abort_turn(struct sentinel *s);

#endif
