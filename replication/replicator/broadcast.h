/* broadcast.h - what this node's clients publish, on its way to the other nodes of the cluster.
 *
 * Workers put each message into the replicator's mailbox, in the order of the commits
 * (pubsub/publish.h). It waits here once, however many nodes there are, until all of them have it; each
 * has a link of its own (node_link.h) and a place among the messages.
 *
 * So a slow node costs no memory of its own. What is older than cluster-node-timeout is dropped, and
 * the oldest when all take more than BROADCAST_BYTES or cluster-link-sendbuf-limit. The nodes that lack
 * it miss it; CLUSTER INFO counts that, and the log names the node.
 *
 * Process: replicator. Locks: none held between calls. Crash: messages that were taken out of the
 * mailbox are lost as far as nodes lack them; the successor reads on there. Fails: without private
 * memory a message is dropped and counted.
 */
#ifndef KVSTASH_REPLICATOR_BROADCAST_H
#define KVSTASH_REPLICATOR_BROADCAST_H

#include "replication/replicator/replicator.h"

#define BROADCAST_BYTES (32u << 20)

/* Opens the process's mailbox. Of a server without a cluster, and without private memory: NULL, with
 * which the others do nothing. */
struct broadcast *broadcast_open(struct replicator *r);
/* Sends what can be sent at once, and ends all links. */
void broadcast_close(struct broadcast *b);

/* Before the process waits: hands on what was published since the last call. */
void broadcast_turn(struct broadcast *b);
/* Behind that: the process is going to sleep. False: there is mail, it must not. */
bool broadcast_sleeps(const struct broadcast *b);
/* Ten times a second: the map of nodes, links that have ended, messages that nobody takes. */
void broadcast_watch(struct broadcast *b);

#endif
