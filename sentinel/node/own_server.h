/* home.h - the node's own server: it is told each new map, and asked for tasks.
 *
 * Maps are numbered in the order in which they are made here (`version`). Who takes a slot away from
 * the own server waits until that goes by the map without it.
 *
 * Process: sentinel, as a cluster's node. Fails: logged; it goes on trying.
 */
#ifndef KVSTASH_SENTINEL_NODE_OWN_SERVER_H
#define KVSTASH_SENTINEL_NODE_OWN_SERVER_H

#include "sentinel/node/node.h"
#include "sentinel/peer.h"

void own_server_open(struct sentinel *s);
void own_server_close(struct sentinel *s);
/* Each turn. */
void own_server_turn(struct sentinel *s);
/* The map has changed: tells it. Returns its version. */
uint64_t own_server_update_map(struct sentinel *s);
/* The version of all that this node knows now. */
uint64_t own_server_map_version(const struct sentinel *s);
/* Does the server go by this version, or a newer one? */
bool own_server_has_map(const struct sentinel *s, uint64_t version);
/* Will it, before it reads what it is told next? It takes one command after the other, so an answer that is
 * sent now is given behind the map. */
bool own_server_map_is_sent(const struct sentinel *s, uint64_t version);
/* The connection; NULL: there is none now. */
struct peer *own_server_peer(const struct sentinel *s);
/* KVSTASH what slots word, to the own server; word: NULL: none. False: there is no connection now. */
bool own_server_send_slots(struct sentinel *s, peer_answer *answer, void *arg, const char *what,
    const struct slot_set *slots, const char *word);
/* A connection to another node's server or agent; tls: over TLS. It has logged in. */
struct peer *node_connect(struct sentinel *s, const struct endpoint *to, bool tls,
    const struct peer_callbacks *callbacks);
/* A change of the roster is about to raise its strikes, so that the server may have maps behind it. */
void own_server_note_fence(struct sentinel *s);
/* If its data are copies of another node's, which this one has left, it is to give them up. */
void own_server_flush(struct sentinel *s);

#endif
