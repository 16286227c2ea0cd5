/* imports.h - slots of which the own server takes keys that are sent here one by one.
 *
 * A program that moves slots says CLUSTER SETSLOT IMPORTING to the new master, then MIGRATING to the old one.
 * Only the latter marks the slot in the engine, for both sides, as a replica that leads next must know of keys
 * that are gone. What was said with IMPORTING only this process knows, and its server: when the slot is empty
 * it needs no mark at all (offers.h).
 *
 * The old master sends clients away only by a mark that the engine has. So whoever leads the other group takes
 * them by that same mark, and no client is sent to and fro.
 *
 * Process: sentinel, as a cluster's node. Crash: IMPORTING is forgotten if the slot was not marked yet.
 */
#ifndef KVSTASH_SENTINEL_IMPORTS_H
#define KVSTASH_SENTINEL_IMPORTS_H

#include "sentinel/node/node.h"

/* The own group takes keys of this slot from that other one, until the slot has another owner, or
 * this node another group. */
void imports_note(struct sentinel *s, int slot, const char *from);
/* It does not any more. */
void imports_drop(struct sentinel *s, int slot);
/* That other group; NULL: the own one was not told to take any. */
const char *imports_from(const struct sentinel *s, int slot);
/* Adds marks to the roster that the own server is shown: also of slots that other groups mark as leaving for
 * this one. Not if copies of an earlier move lie here, which are deleted first. */
void imports_add_marks(const struct sentinel *s, struct stored_map *shown);
/* The node's roster has changed: a slot that goes straight back would seem to come here again. */
void imports_prune(struct sentinel *s);
void imports_close(struct sentinel *s);

#endif
