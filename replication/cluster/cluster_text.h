/* cluster_text.h - a cluster's map as text: what the agent tells (KVSTASH MAP), what CLUSTER NODES
 * answers.
 *
 * A line for each node, as in Redis's nodes.conf, with some more facts behind the name of the host;
 * the last line has the newest epoch:
 *
 *     ID IP:PORT@BUS[,HOST][,FACT=VALUE ...] FLAGS MASTER PING PONG EPOCH LINK [SLOTS ...]
 *     vars currentEpoch N lastVoteEpoch 0
 *
 * Facts are tls-port=N, shard-id=ID, copies=yes for a replica that has no data yet, and heir=yes for a
 * failed master in whose place a replica is about to lead. The node itself has catalog=no until it
 * has got the cluster's search indexes.
 * FLAGS are names with commas between them, MASTER is an id or -, LINK connected or disconnected.
 * SLOTS are N or N-M; the node itself also has [N->-ID] for a slot that goes to another node, and
 * [N-<-ID] for one that comes from there.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_CLUSTER_CLUSTER_TEXT_H
#define KVSTASH_CLUSTER_CLUSTER_TEXT_H

#include "lib/base/buf.h"
#include "replication/cluster/cluster_map.h"

#define CLUSTER_TEXT_MAX (4u << 20)
#define CLUSTER_ERROR_MAX 256u

/* Makes the map of a text, all but its generation. False, with the reason, which begins with
 * "line N: ". */
bool cluster_text_read(
    struct cluster_map_sh *m, const char *text, size_t len, char error[CLUSTER_ERROR_MAX]);
/* The text of which the same map can be made. */
void cluster_text_write(const struct cluster_map_sh *m, struct buf *text);
/* A node's line as Redis 7.0 shows it, without its end. Its address depends on who asks. */
void cluster_text_node(const struct cluster_map_sh *m, unsigned node, const char *ip, unsigned port,
    const char *host, struct buf *text);

#endif
