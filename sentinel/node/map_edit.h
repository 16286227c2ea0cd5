/* map_edit.h - edits the cluster map in etcd with compare-and-swap.
 *
 * An edit is a function that changes a copy of the newest map. etcd accepts the result only if
 * nobody has changed the map meanwhile; otherwise the function runs again, on the new map. A node
 * writes one edit at a time and queues the others, since etcd would refuse them.
 *
 * Process: sentinel, as a cluster's node. Fails: reported to the edit's callback.
 */
#ifndef KVSTASH_SENTINEL_NODE_MAP_EDIT_H
#define KVSTASH_SENTINEL_NODE_MAP_EDIT_H

#include "sentinel/node/node.h"

#define NODE_MAP_KEY "map" /* the cluster map's key in etcd */

/* Changes r, which is a copy of the newest map. Returns NULL, or an error text for the client. It
 * runs again if another node was faster, so it must accept a map that already has its change. */
typedef const char *map_edit_fn(struct sentinel *s, struct stored_map *r, void *arg);
typedef void map_edit_done(struct sentinel *s, void *arg, const char *wrong);
void map_edit(struct sentinel *s, map_edit_fn *edit, map_edit_done *done, void *arg);
/* The same, but etcd accepts the write only if neither this shard nor the node's own one has begun
 * a failover since the edit ran. */
void map_edit_guarded(
    struct sentinel *s, const char *group, map_edit_fn *edit, map_edit_done *done, void *arg);

/* Only raises the map's fencing counter, so that a delayed transaction fails. */
void map_edit_fence(struct sentinel *s, map_edit_done *done, void *arg);
/* Reads the newest map, and changes nothing. */
void map_edit_refresh(struct sentinel *s, map_edit_done *done, void *arg);

/* Adopts a map that etcd has or had, if it is newer than the node's. */
void map_edit_adopt(struct sentinel *s, const json_t *map, int64_t revision);

/* Each turn. */
void map_edit_turn(struct sentinel *s);

#endif
