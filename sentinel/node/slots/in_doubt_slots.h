/* in_doubt_slots.h - completes the MIGRATE of keys that are at both a slot's owner and its target.
 *
 * With write-quorum in-sync the server lets no client change a slot's keys while the target may
 * have copies of them (replication/cluster/in_doubt.h). For one such slot at a time the agent
 *
 *     1. scans the target's keys of the slot
 *     2. sends their names to its server in a MIGRATE with REPLACE, which skips those that it lacks
 *     3. ends the doubt
 *
 * All other keys stay, and so does the slot. The agent deletes no copy: another MIGRATE may have
 * made it the only one meanwhile.
 *
 * Process: sentinel, as a cluster's node. Crash: the next agent begins again. Fails: logged; it
 * tries again.
 */
#ifndef KVSTASH_NODE_SLOTS_IN_DOUBT_SLOTS_H
#define KVSTASH_NODE_SLOTS_IN_DOUBT_SLOTS_H

#include "sentinel/node/node.h"

void in_doubt_slots_open(struct sentinel *s);
void in_doubt_slots_close(struct sentinel *s);
/* Each turn. */
void in_doubt_slots_turn(struct sentinel *s);

#endif
