/* imports.h - remembers the slots that this node imports key by key (CLUSTER SETSLOT IMPORTING).
 *
 * A resharding tool sends IMPORTING to the target, then MIGRATING to the source. Only MIGRATING
 * marks the slot in etcd, for both sides, because a replica that takes over must know that keys
 * have left. IMPORTING is known only to this process and its server, since an empty slot needs no
 * mark at all (offers.h).
 *
 * The source redirects clients only by a mark that is in etcd. Any primary of the target group
 * accepts them by the same mark, so no client is sent back and forth.
 *
 * Process: sentinel, as a cluster's node. Crash: IMPORTING is forgotten if the slot was not marked
 * yet.
 */
#ifndef KVSTASH_SENTINEL_IMPORTS_H
#define KVSTASH_SENTINEL_IMPORTS_H

#include "sentinel/node/node.h"

/* Notes that this node imports the slot from the group `from`, until the slot changes its owner or
 * this node its group. */
void imports_note(struct sentinel *s, int slot, const char *from);
/* Forgets the import. */
void imports_drop(struct sentinel *s, int slot);
/* Returns the source group; NULL: this group does not import the slot. */
const char *imports_from(const struct sentinel *s, int slot);
/* Adds IMPORTING marks to the map for this node's server, also for slots that other groups mark as
 * migrating to this one. It skips slots with leftovers of an earlier move, which are deleted
 * first. */
void imports_add_marks(const struct sentinel *s, struct stored_map *shown);
/* Drops outdated imports. Call it for each new cluster map, or a slot that moves straight back
 * would seem to be importing again. */
void imports_prune(struct sentinel *s);
void imports_close(struct sentinel *s);

#endif
