/* meet.h - how nodes come together: CLUSTER MEET.
 *
 *     SENTINEL NODE MEET id ip port nodes     said to the other agent's port. nodes: how many share the
 *                                             asker's engine; 0: it has none
 *         where the engine is                 the asker joins it. A node that has none founds one first
 *         JOINS                               the other one has none, and joins the asker's
 *         WAIT                                ask again soon
 *     SENTINEL NODE COME id nodes             both have one: who is alone in its own gives that up
 *         WAIT, GO                            the other one does; or the asker is to
 *
 * Nodes that meet each other at the same moment would found two engines. So one that is about to meet
 * somebody founds one only for a node with a higher id.
 *
 * A client waits for some seconds, and is told OK then if the other node is there, but busy. cluster-config-file has
 * that promise, so the agent's next process goes on.
 *
 * Process: sentinel, as a cluster's node. Fails: returned, in words for a client.
 */
#ifndef KVSTASH_SENTINEL_MEET_H
#define KVSTASH_SENTINEL_MEET_H

#include "sentinel/node/node.h"

void meet_open(struct sentinel *s);
void meet_close(struct sentinel *s);
/* Each turn. */
void meet_turn(struct sentinel *s);

/* wrong: NULL: both are in one cluster now, or will be as soon as the engine has begun. */
typedef void meet_done(struct sentinel *s, const char *wrong);
/* at: the other agent's port. False: another meeting is under way. */
bool meet_begin(struct sentinel *s, const struct endpoint *at, meet_done *done);

#endif
