/* in_doubt_slots.h - migrates the remaining keys of a slot whose MIGRATE was interrupted.
 *
 * With write-quorum in-sync the server lets no client change those keys, because the target may
 * have copies of them (replication/cluster/in_doubt.h). The agent drains such a slot, which
 * replaces the copies. The slot stays open, and keeps its owner.
 *
 * Process: sentinel, as a cluster's node. Crash: the next agent goes on. Fails: logged; it tries
 * again.
 */
#ifndef KVSTASH_NODE_SLOTS_IN_DOUBT_SLOTS_H
#define KVSTASH_NODE_SLOTS_IN_DOUBT_SLOTS_H

#include "sentinel/node/node.h"

void in_doubt_slots_open(struct sentinel *s);
void in_doubt_slots_close(struct sentinel *s);
/* Each turn. */
void in_doubt_slots_turn(struct sentinel *s);

#endif
