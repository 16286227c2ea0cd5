/* discovery.h - finds the cluster's etcd members when all of them have new addresses.
 *
 * Nodes read each other's addresses in etcd, and need these addresses to reach etcd. If one node
 * moves, it still reaches the others. If all move, as pods and containers do when they restart,
 * nobody reaches anybody. So a node that gets no answer from etcd, and cannot reach one of its
 * members, asks every second at each address where another node may be:
 *
 *     the addresses in cluster-config-file         another node may have got one of them
 *     the names there (cluster-announce-hostname)  the name server has the new addresses
 *     the nodes of cluster-members
 *     the two ends of a CLUSTER MEET
 *     the addresses that other nodes report
 *
 *     SENTINEL NODE WHERE ip port                  the address of the sender's agent
 *         "id ip port [ip port ...]"               the node itself; where the members may be
 *
 * The node trusts only the address that another node reports for itself. The rest of a reply shows
 * where to ask next, so an outdated address costs a request and never replaces a correct one. It is
 * enough that the addresses above connect the nodes somehow. etcd's certificates keep a node of
 * another cluster out, as always.
 *
 * The members may also have moved to other nodes while this one was down (etcd_placement.h):
 *
 *     SENTINEL NODE MEMBERS id                     only a node that reaches etcd answers,
 *         {"revision", "record", "ways"}           and only to a node of its own cluster
 *
 * A node that forms or joins the cluster of cluster-members asks the same addresses for their state
 * (listed_nodes.h).
 *
 * Process: sentinel, as a cluster's node. Fails: silently, and it asks again.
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

/* Adds an address or host name at which another node's agent may listen. The node forgets all of
 * them the next time etcd answers. */
void discovery_add(struct sentinel *s, const char *host, int port);
/* SENTINEL NODE WHERE */
void discovery_answer(struct client *c, const struct request *q);
/* SENTINEL NODE MEMBERS */
void discovery_answer_members(struct client *c, const struct request *q);

#endif
