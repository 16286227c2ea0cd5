/* cluster_text.h - parses and writes the cluster map as text, for KVSTASH MAP and CLUSTER NODES.
 *
 * Each node has a line, as in Redis's nodes.conf, with auxiliary fields after the host name. The
 * last line has the newest epoch:
 *
 *     ID IP:PORT@BUS[,HOST][,FIELD=VALUE ...] FLAGS MASTER PING PONG EPOCH LINK [SLOTS ...]
 *     vars currentEpoch N lastVoteEpoch 0
 *
 * The fields are tls-port=N, shard-id=ID, copies=yes for a replica that has no data yet, and
 * heir=yes for a failed primary whose replica is about to take over. The node itself has catalog=no
 * until it has received the cluster's search indexes. If it is a replica, it has migrating=N:ID for
 * each slot that its primary migrates.
 *
 * FLAGS are separated by commas, MASTER is an ID or -, LINK is connected or disconnected. SLOTS are
 * N or N-M. The node itself also has [N->-ID] for a migrating slot, and [N-<-ID] for an importing
 * one.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_CLUSTER_CLUSTER_TEXT_H
#define KVSTASH_CLUSTER_CLUSTER_TEXT_H

#include "lib/base/buf.h"
#include "replication/cluster/cluster_map.h"

#define CLUSTER_TEXT_MAX (4u << 20)
#define CLUSTER_ERROR_MAX 256u

/* Parses a text into all of the map except its generation. False: `error` has the reason, which
 * begins with "line N: ". */
bool cluster_text_read(
    struct cluster_map_sh *m, const char *text, size_t len, char error[CLUSTER_ERROR_MAX]);
/* Appends a text from which cluster_text_read makes the same map. */
void cluster_text_write(const struct cluster_map_sh *m, struct buf *text);
/* Appends a node's line as Redis 7.0 shows it, without the newline. The caller passes the address,
 * which depends on the client. */
void cluster_text_node(const struct cluster_map_sh *m, unsigned node, const char *ip, unsigned port,
    const char *host, struct buf *text);

#endif
