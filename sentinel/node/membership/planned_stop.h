/* away.h - the node's server is about to end, or to become another program: the cluster is to bear that.
 *
 *     AWAY        another program takes over: clients wait for a moment
 *     AWAY END    the server ends: if it is a master, one of its replicas leads before
 *
 * The server asks for this as for a client's order (tasks.h). While the answer is "failed" it asks again, but not
 * for ever. If it stays after all, it asks no more, and no replica is told to lead.
 *
 * With the server the engine's member is away for some seconds, and the engine bears the absence of one. So the
 * node waits until the others run. Of several nodes that get another program at once one goes after the other: the
 * engine's key `away` names the one whose turn it is. Who ends does not wait for its turn, since all may end.
 * It may never return, so it gives its member up if etcd needs that (grow_hand_over).
 *
 * Process: sentinel, as a cluster's node. Crash: a turn that is not given back is over after some seconds.
 */
#ifndef KVSTASH_NODE_MEMBERSHIP_PLANNED_STOP_H
#define KVSTASH_NODE_MEMBERSHIP_PLANNED_STOP_H

#include "sentinel/etcd/store.h"
#include "sentinel/node/node.h"

void planned_stop_open(struct sentinel *s);
void planned_stop_close(struct sentinel *s);
/* The engine's item, if it is this one. */
void planned_stop_take(struct sentinel *s, const struct store_item *item);
/* The engine has lost its data, or is another one. */
void planned_stop_restart(struct sentinel *s);
/* Is it some node's turn to become another program? */
bool planned_stop_is_locked(const struct sentinel *s);
/* Each turn: gives the turn back. */
void planned_stop_turn(struct sentinel *s);

#endif
