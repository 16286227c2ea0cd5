/* cluster_address.h - chooses the address and port that replies give a client for a node.
 *
 * They depend on the client's connection and on cluster-preferred-endpoint-type. A TLS client gets
 * the TLS port if there is one, and other clients get the plain port.
 *
 * Process: workers. Locks: none.
 */
#ifndef KVSTASH_CLUSTER_CLUSTER_ADDRESS_H
#define KVSTASH_CLUSTER_CLUSTER_ADDRESS_H

#include "replication/cluster/cluster_map.h"
#include "runtime/call/session.h"
#include "runtime/server/engine.h"

enum cluster_endpoint { /* in the order of the parameter's words */
    CLUSTER_ENDPOINT_IP,
    CLUSTER_ENDPOINT_HOST,
    CLUSTER_ENDPOINT_UNKNOWN,
};
enum cluster_endpoint cluster_address_type(const struct engine *e);

unsigned cluster_address_port(const struct cluster_node_sh *n, const struct session *s);
/* If this node does not know its own address, it reports the one that the client has connected to.
 * `own` is a buffer for that. */
const char *cluster_address_ip(
    const struct cluster_node_sh *n, const struct session *s, char own[CLUSTER_IP_MAX]);
/* Returns the host name, or "". For this node it returns the current setting, which other nodes may
 * not know yet; `own` is a buffer for that. */
const char *cluster_address_host(
    struct engine *e, const struct cluster_node_sh *n, char own[CLUSTER_HOST_MAX]);
/* Returns the endpoint that the setting asks for: "?" for a missing host name, "" for
 * unknown-endpoint. */
const char *cluster_address_endpoint(struct engine *e, const struct cluster_node_sh *n,
    const struct session *s, char own[CLUSTER_HOST_MAX]);

#endif
