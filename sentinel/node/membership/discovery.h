/* discovery.h - how a node finds the engine's members when all of them have new addresses.
 *
 * Nodes read each other's addresses in the engine, and need these addresses to reach the engine.
 * If one node moves, it still reaches the others. If all move, as pods and containers do when they
 * restart, nobody reaches anybody. So a node that misses the engine and one of its members asks
 * every second at each address where another node may be:
 *
 *     the addresses in cluster-config-file         another node may have got one of them
 *     the names there (cluster-announce-hostname)  the name server has the new addresses
 *     the nodes of cluster-members
 *     the two ends of a CLUSTER MEET
 *     the addresses that other nodes tell
 *
 *     SENTINEL NODE WHERE ip port                  the asker's agent is there
 *         "id ip port [ip port ...]"               the node itself; where the members may be
 *
 * The node believes only what another one says of itself. The rest of an answer tells it where to
 * ask next, so an outdated address costs a question and never replaces a right one. It is enough
 * that the addresses above connect the nodes somehow. The engine's certificates keep a node of
 * another cluster out, as always.
 *
 * The members may also have moved to other nodes while this one was away (seats.h):
 *
 *     SENTINEL NODE MEMBERS id                     only a node that reaches the engine answers,
 *         {"revision", "record", "ways"}           and only to a node of its own cluster
 *
 * A node that forms or joins the cluster of cluster-members asks the same addresses what they have
 * (listed.h).
 *
 * Process: sentinel, as a cluster's node. Fails: silently, and it asks again; earlier versions
 * answer with an error.
 */
#ifndef KVSTASH_SENTINEL_DISCOVERY_H
#define KVSTASH_SENTINEL_DISCOVERY_H

#include "sentinel/node/node.h"

struct client;
struct request;

void discovery_open(struct sentinel *s);
void discovery_close(struct sentinel *s);
/* Each turn. */
void discovery_turn(struct sentinel *s);

/* Another node's agent may listen there. host: an address or a name. The node forgets all of them
 * when its engine answers the next time. */
void discovery_add(struct sentinel *s, const char *host, int port);
/* SENTINEL NODE WHERE */
void discovery_answer(struct client *c, const struct request *q);
/* SENTINEL NODE MEMBERS */
void discovery_answer_members(struct client *c, const struct request *q);

#endif
