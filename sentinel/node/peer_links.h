/* mesh.h - what a node tells all others at once: what it has changed in the engine.
 *
 * They look there each second anyway. So a message that gets lost does no harm, and an administrator who
 * moves slots finds all nodes of one mind a moment later. Connections are made when there is something to
 * tell, and closed when there was nothing for a while.
 *
 *     SENTINEL NODE ROSTER engine revision roster    as the engine has it now
 *     SENTINEL NODE CHANGED revision                 of the roster; 0: another node leads a group
 *
 * A node that has got the roster itself need not read it from the engine, which takes longer than the
 * rest of a slot's move. Long rosters are not sent, and nodes of earlier versions know CHANGED alone.
 *
 * While the engine is silent nodes also ask each other whether they live (PING): its members may just be restarted,
 * one after the other, and no node is dead.
 *
 * Process: sentinel, as a cluster's node. Fails: nobody is told.
 */
#ifndef KVSTASH_SENTINEL_NODE_PEER_LINKS_H
#define KVSTASH_SENTINEL_NODE_PEER_LINKS_H

#include "sentinel/node/node.h"
#include "sentinel/peer.h"

void peer_links_notify(struct sentinel *s, int64_t revision);
/* The same, with the roster that the engine has since then. */
void peer_links_send_map(struct sentinel *s, const json_t *map, int64_t revision);
/* The connection to another node's agent, for a question. It is the mesh's, and valid until the turn ends.
 * If it is lost, no answer comes. */
struct peer *peer_links_get(struct sentinel *s, const struct stored_node *to);
/* The words of a command to all living nodes, whatever they answer. */
void peer_links_broadcast(struct sentinel *s, unsigned n, const char *const words[], const size_t len[]);
/* For how long the node's agent has not answered; it is only asked while the engine is silent. */
int64_t peer_links_silent_ms(const struct sentinel *s, const char *id);
/* Another node has told this one. */
void peer_links_take_notice(struct sentinel *s, int64_t revision);
/* Another node has sent the roster, as text. False: it is none. */
bool peer_links_take_map(struct sentinel *s, uint64_t etcd_id, int64_t revision, const char *text);
/* Each turn. */
void peer_links_turn(struct sentinel *s);
void peer_links_close(struct sentinel *s);

#endif
