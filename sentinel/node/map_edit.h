/* node_change.h - how a node changes the cluster's roster in the engine.
 *
 * A change is a function that edits a copy of the newest roster. The engine takes the result only
 * if nobody has changed the roster meanwhile; else the function runs again, on the new one. A node
 * makes one change at a time: the others wait for its end, since the engine would refuse them.
 *
 * Process: sentinel, as a cluster's node. Fails: told to who ordered the change.
 */
#ifndef KVSTASH_SENTINEL_NODE_MAP_EDIT_H
#define KVSTASH_SENTINEL_NODE_MAP_EDIT_H

#include "sentinel/node/node.h"

#define NODE_MAP_KEY "map" /* of the roster */

/* Changes r, which is a copy of the newest roster. NULL; or why it cannot be, as clients are told.
 * It runs again if another node was faster, so what is done already is no mistake. */
typedef const char *map_edit_fn(struct sentinel *s, struct stored_map *r, void *arg);
typedef void map_edit_done(struct sentinel *s, void *arg, const char *wrong);
void map_edit(struct sentinel *s, map_edit_fn *edit, map_edit_done *done, void *arg);
/* The same, and only as long as nobody else has begun to lead this group, or the own one. */
void map_edit_guarded(
    struct sentinel *s, const char *group, map_edit_fn *edit, map_edit_done *done, void *arg);

/* Changes only the roster's number of strikes, so that a transaction which is late fails. */
void map_edit_fence(struct sentinel *s, map_edit_done *done, void *arg);
/* Reads the newest roster, and changes nothing. */
void map_edit_refresh(struct sentinel *s, map_edit_done *done, void *arg);

/* The engine has, or had, this roster; an older one than is known changes nothing. */
void map_edit_adopt(struct sentinel *s, const json_t *map, int64_t revision);

/* Each turn. */
void map_edit_turn(struct sentinel *s);

#endif
