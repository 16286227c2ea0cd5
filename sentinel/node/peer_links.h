/* peer_links.h - connections to the other nodes' agents, which notify them of changes in etcd at
 * once.
 *
 * All agents read etcd each second anyway, so a lost message does no harm. With the messages, an
 * administrator who moves slots finds all nodes in agreement a moment later. The agent opens a
 * connection when it has something to send, and closes it when it has been idle for a while.
 *
 *     SENTINEL NODE ROSTER etcd-id revision map    the cluster map that etcd has now
 *     SENTINEL NODE CHANGED revision               of the map; 0: something else, like a primary
 *
 * A node that has received the map need not read it from etcd, which takes longer than the rest of
 * a slot's move. Large maps are not sent.
 *
 * While etcd does not answer, agents also PING each other: its members may just be restarting one
 * after the other, with no node down.
 *
 * Process: sentinel, as a cluster's node. Fails: silently.
 */
#ifndef KVSTASH_SENTINEL_NODE_PEER_LINKS_H
#define KVSTASH_SENTINEL_NODE_PEER_LINKS_H

#include "sentinel/node/node.h"
#include "sentinel/peer.h"

void peer_links_notify(struct sentinel *s, int64_t revision);
/* The same, and also sends the cluster map of that revision. */
void peer_links_send_map(struct sentinel *s, const json_t *map, int64_t revision);
/* Returns the connection to another node's agent. This module owns it, and it is valid until the
 * turn ends. If it breaks, no reply comes. */
struct peer *peer_links_get(struct sentinel *s, const struct stored_node *to);
/* Sends a command to all other nodes that are up, and ignores their replies. */
void peer_links_broadcast(
    struct sentinel *s, unsigned n, const char *const words[], const size_t len[]);
/* Returns true while a replica of this node may use an older map than this revision: call it again.
 * A replica that takes no new map is awaited for a second, and then no more until it takes one. */
bool peer_links_await_replicas(struct sentinel *s, int64_t revision);
/* For how long the node's agent has not answered a PING. It gets PINGs only while etcd is
 * silent. */
int64_t peer_links_silent_ms(const struct sentinel *s, const char *id);
/* Handles CHANGED from another node. */
void peer_links_take_notice(struct sentinel *s, int64_t revision);
/* Handles ROSTER from another node. Returns false if the text is no JSON object. */
bool peer_links_take_map(struct sentinel *s, uint64_t etcd_id, int64_t revision, const char *text);
/* Each turn. */
void peer_links_turn(struct sentinel *s);
void peer_links_close(struct sentinel *s);

#endif
