/* cluster_address.c - see cluster_address.h. */
#include "replication/cluster/cluster_address.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/host_port.h"
#include "runtime/config/config.h"
#include "runtime/server/control.h"

enum cluster_endpoint
cluster_address_type(const struct engine *e)
{
    return (enum cluster_endpoint)config_number(e, PARAM_CLUSTER_PREFERRED_ENDPOINT_TYPE);
}

unsigned
cluster_address_port(const struct cluster_node_sh *n, const struct session *s)
{
    bool tls = n->tls_port != 0 && ((s->flags & SESSION_TLS) || n->port == 0);
    return tls ? n->tls_port : n->port;
}

const char *
cluster_address_ip(
    const struct cluster_node_sh *n, const struct session *s, char own[CLUSTER_IP_MAX])
{
    const struct host_port local = host_port_split(s->local);
    if (n->ip[0] || !(n->flags & CLUSTER_MYSELF) || (s->flags & SESSION_UNIX) || !local.port)
        return n->ip;
    return host_port_copy_host(&local, own, CLUSTER_IP_MAX) ? own : n->ip;
}

const char *
cluster_address_host(struct engine *e, const struct cluster_node_sh *n, char own[CLUSTER_HOST_MAX])
{
    char text[PARAM_TEXT_MAX];
    if (!(n->flags & CLUSTER_MYSELF))
        return n->host;
    config_read_text(e, PARAM_CLUSTER_ANNOUNCE_HOSTNAME, text);
    snprintf(own, CLUSTER_HOST_MAX, "%.*s", (int)CLUSTER_HOST_MAX - 1, text);
    return own;
}

const char *
cluster_address_endpoint(struct engine *e, const struct cluster_node_sh *n, const struct session *s,
    char own[CLUSTER_HOST_MAX])
{
    const char *host;
    switch (cluster_address_type(e)) {
    case CLUSTER_ENDPOINT_HOST:
        host = cluster_address_host(e, n, own);
        return host[0] ? host : "?";
    case CLUSTER_ENDPOINT_UNKNOWN:
        return "";
    default:
        return cluster_address_ip(n, s, own);
    }
}
