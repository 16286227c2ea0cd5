/* closing.h - a slot that has begun to leave key by key stays with its owner, and is marked no more.
 *
 * The master that was to get it may have some keys by then, which clients find by the marks alone. So
 * that one decides:
 *
 *     1. its server refuses further keys, and then counts those that it has
 *     2. if there are some, the marks stay until the keys have come back, or the slot has followed them
 *     3. else its agent takes the marks out of the engine
 *     4. and only when the owner's server has heard of that, this one may take keys again: nobody is
 *        sent to it by an old map
 *
 *     SENTINEL NODE CLOSE slot     said to its agent, which answers "slot keys"; -1: ask again
 *     SENTINEL NODE KNOWS          said to the owner's: the revision of the roster by which its server goes
 *
 * Process: sentinel, as a cluster's node. Crash: the marks are there as before, or gone.
 */
#ifndef KVSTASH_NODE_SLOTS_MIGRATION_ABORT_H
#define KVSTASH_NODE_SLOTS_MIGRATION_ABORT_H

#include "sentinel/node/node.h"

void migration_abort_open(struct sentinel *s);
void migration_abort_close(struct sentinel *s);

#define MIGRATION_ABORT_WAITS (-1)  /* to be called again */
#define MIGRATION_ABORT_SILENT (-2) /* a node is down, or of an earlier version: the marks are there */
/* How many keys this group's master has. 0: the marks are gone. One slot at a time: others wait. */
int64_t migration_abort_at(struct sentinel *s, int slot, const char *group);
/* The same for the own one. */
int64_t migration_abort_here(struct sentinel *s, int slot);

/* Shows the own server a roster by which it refuses the keys. */
void migration_abort_apply(const struct sentinel *s, struct stored_map *shown);
/* The connection to the own server has ended. */
void migration_abort_lost(struct sentinel *s);
/* Each turn. */
void migration_abort_turn(struct sentinel *s);

#endif
