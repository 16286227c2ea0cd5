/* cluster_address.h - where a client finds a node: it depends on how the client has come, and on
 * cluster-preferred-endpoint-type.
 *
 * Who came over TLS is sent to the port for TLS, if there is one, others to the plain one.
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
/* A node that does not know its own address has that which the client has connected to. `own` is room
 * for it. */
const char *cluster_address_ip(
    const struct cluster_node_sh *n, const struct session *s, char own[CLUSTER_IP_MAX]);
/* "": it has none. This node's own is the one that was set last, before the others learn it; `own` is room
 * for it. */
const char *cluster_address_host(
    struct engine *e, const struct cluster_node_sh *n, char own[CLUSTER_HOST_MAX]);
/* As the parameter wants it: "?" where there is no name, "" for what clients are to know themselves. */
const char *cluster_address_endpoint(struct engine *e, const struct cluster_node_sh *n,
    const struct session *s, char own[CLUSTER_HOST_MAX]);

#endif
