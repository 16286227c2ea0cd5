/* own_server.h - the agent's connection to its own server, over which it sends each new cluster
 * map.
 *
 * The agent numbers the maps in the order in which it makes them (`version`). Code that takes a
 * slot away from the server waits until the server uses the version without that slot. tasks.h
 * fetches CLUSTER commands over the same connection.
 *
 * Process: sentinel, as a cluster's node. Fails: logged; it keeps trying.
 */
#ifndef KVSTASH_SENTINEL_NODE_OWN_SERVER_H
#define KVSTASH_SENTINEL_NODE_OWN_SERVER_H

#include "sentinel/node/node.h"
#include "sentinel/peer.h"

void own_server_open(struct sentinel *s);
void own_server_close(struct sentinel *s);
/* Each turn. */
void own_server_turn(struct sentinel *s);
/* Call this when the map has changed: it sends the map as soon as possible. Returns the new
 * version. */
uint64_t own_server_update_map(struct sentinel *s);
/* The version of the newest map, which the server may not have yet. */
uint64_t own_server_map_version(const struct sentinel *s);
/* Does the server use this version, or a newer one? */
bool own_server_has_map(const struct sentinel *s, uint64_t version);
/* The revision of the stored map that the server has taken last; 0: none. */
int64_t own_server_map_revision(const struct sentinel *s);
/* Will the server use this version before it reads the agent's next command? It runs commands in
 * order, so the result of a task that is sent now arrives after the map. */
bool own_server_map_is_sent(const struct sentinel *s, uint64_t version);
/* The connection; NULL: there is none now. */
struct peer *own_server_peer(const struct sentinel *s);
/* Sends `KVSTASH what slots word` to the server; `word` may be NULL. Returns false if there is no
 * connection now. */
bool own_server_send_slots(struct sentinel *s, peer_answer *answer, void *arg, const char *what,
    const struct slot_set *slots, const char *word);
/* Opens a connection to any server of the cluster, and logs in (sentinel/login.h). */
struct peer *node_connect(struct sentinel *s, const struct endpoint *to, bool tls,
    const struct peer_callbacks *callbacks);
/* The same for the bus port of another node's agent. */
struct peer *node_connect_agent(
    struct sentinel *s, const struct endpoint *to, const struct peer_callbacks *callbacks);
/* Notes that a map edit is about to raise the fencing counter. The server may then get maps without
 * a separate transaction for that. */
void own_server_note_fence(struct sentinel *s);
/* Are the server's keys only those that it replicated in a cluster that this node has left? False
 * once the node has had slots or another cluster since, and after a restart of the agent. */
bool own_server_was_replica(const struct sentinel *s);
/* Makes the server delete its data if it replicated them in a cluster that this node has left. */
void own_server_flush(struct sentinel *s);

#endif
