/* moves_sweep.h - deletes the copies that moves leave behind: at the node that had the slots, or, if a
 * move was broken off, at the one that was to get them.
 *
 * The roster lists them (roster_leftovers): a move is noted there for its target before the first key is
 * copied, and for its source by the change that gives the slots away. Nothing else that a node has of other
 * nodes' slots is deleted: keys that were moved one by one, for instance, may be the only copy.
 *
 * Of these, only what no transaction can give to this node any more is deleted:
 *
 *     1. the agent asks its server who was the last to copy slots to it
 *     2. it reads the newest roster. The transactions of an agent before this one are void: this one has
 *        changed the roster since, to enter itself. So are those of another leader of the group, which
 *        compare the group's record. If the engine has not answered the last attempt of this agent to
 *        take slots, it may still do it: then the roster is not read but changed (node_strike), and the
 *        late transaction fails
 *     3. when the server goes by that roster, it clears the slots whose new master lives and has saved
 *        them (moves_saved.h, KVSTASH CLEAR); then it saves too
 *     4. the slots are taken off the list
 *
 * If a new move begins meanwhile, its program first says that it copies slots. Then the server refuses to
 * clear by what it answered before (cluster/handover.h). If the agent dies, the next one goes on.
 *
 * Process: sentinel, as a cluster's node. Fails: it tries again.
 */
#ifndef KVSTASH_NODE_SLOTS_MOVES_CLEANUP_H
#define KVSTASH_NODE_SLOTS_MOVES_CLEANUP_H

#include "sentinel/node/node.h"

struct moves_cleanup;

struct moves_cleanup *moves_cleanup_open(struct sentinel *s);
void moves_cleanup_close(struct moves_cleanup *w);
/* Each turn. */
void moves_cleanup_turn(struct moves_cleanup *w);
/* The engine may still give slots to this group: it has not answered in time. */
void moves_cleanup_require_fence(struct moves_cleanup *w);

#endif
