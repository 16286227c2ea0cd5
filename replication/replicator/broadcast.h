/* broadcast.h - forwards the Pub/Sub messages of this node's clients to the other nodes of the
 * cluster.
 *
 * Workers put each message into the replicator's mailbox, in commit order (pubsub/publish.h). One
 * queue (pubsub_queue.h) holds a single copy of it until it has been sent to all nodes. Each node has
 * its own link (pubsub_link.h) and its own position in the queue.
 *
 * So a slow node needs no buffer of its own. While a node that still reads is far behind, the
 * clients that publish much wait (publish_must_wait). The replicator drops messages that are older
 * than cluster-node-timeout, and the oldest ones when the queue exceeds publish_queue_limit, or
 * PUBLISH_SHARE_OVERSHOOT times that while their node still reads. CLUSTER INFO counts the messages
 * that nodes miss in this way, and the log names the nodes.
 *
 * Process: replicator. Locks: none held between calls. Crash: unsent messages in the queue are
 * lost; the next replicator counts them, and continues with the mailbox. Fails: without private
 * memory a message is dropped and counted.
 */
#ifndef KVSTASH_REPLICATOR_BROADCAST_H
#define KVSTASH_REPLICATOR_BROADCAST_H

#include "replication/replicator/replicator.h"

/* Opens the process's mailbox. Returns NULL outside a cluster, or without private memory; the other
 * functions then do nothing. */
struct broadcast *broadcast_open(struct replicator *r);
/* Sends what it can without waiting, and closes all links. */
void broadcast_close(struct broadcast *b);

/* Forwards the messages published since the last call. Call it before the event loop waits. */
void broadcast_turn(struct broadcast *b);
/* Announces that the process will sleep; call it after broadcast_turn. False: it must not, because
 * there is mail. */
bool broadcast_sleeps(const struct broadcast *b);
/* Checks the cluster map, reconnects links and drops old messages. Call it ten times a second. */
void broadcast_watch(struct broadcast *b);

#endif
