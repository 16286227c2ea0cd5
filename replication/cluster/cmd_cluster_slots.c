/* cmd_cluster_slots.c - CLUSTER SLOTS and CLUSTER SHARDS, which list the nodes that serve each
 * slot.
 *
 * Process: workers. Locks: none.
 */
#include "replication/cluster/cluster.h"
#include "replication/cluster/cluster_address.h"
#include "replication/cluster/cmd_cluster.h"
#include "replication/replica/replica.h"
#include "runtime/call/cmd.h"

/* Returns the replication offset. 0: the node has no data yet, or is another node, whose offset is
 * unknown. */
static int64_t
offset_of(const struct engine *e, const struct cluster_node_sh *n)
{
    const struct replica_sh *r = replica_shared(e->control);
    bool mine = n->flags & CLUSTER_MYSELF;
    return mine && replica_has_data(r) ? (int64_t)replica_offset(r) : 0;
}

/* Would a client find data there? This node knows its own state before the map shows it. */
static bool
has_data(const struct engine *e, const struct cluster_node_sh *n)
{
    const struct replica_sh *r = replica_shared(e->control);
    bool copies = n->flags & CLUSTER_MYSELF ? !replica_has_data(r) : n->copies;
    return !(n->flags & CLUSTER_REPLICA) || !copies;
}

static bool
is_available(const struct engine *e, const struct cluster_node_sh *n)
{
    return !(n->flags & CLUSTER_FAIL) && has_data(e, n);
}

/* ---- SLOTS ----------------------------------------------------------------------------------- */

static void
put_field(struct resp_out *out, const char *name, const char *value)
{
    resp_out_bulk_str(out, name);
    resp_out_bulk_str(out, value);
}

/* Address, port, id, and what else is known of the address. */
static void
put_node(struct cmd *c, const struct cluster_node_sh *n)
{
    enum cluster_endpoint type = cluster_address_type(c->engine);
    char own_ip[CLUSTER_IP_MAX], own_host[CLUSTER_HOST_MAX], own[CLUSTER_HOST_MAX];
    const char *ip = cluster_address_ip(n, c->session, own_ip);
    const char *host = cluster_address_host(c->engine, n, own_host);
    bool shows_ip = type != CLUSTER_ENDPOINT_IP;
    bool shows_host = type != CLUSTER_ENDPOINT_HOST && host[0];
    resp_out_array(c->out, 4);
    if (type == CLUSTER_ENDPOINT_UNKNOWN)
        resp_out_null(c->out);
    else
        resp_out_bulk_str(c->out, cluster_address_endpoint(c->engine, n, c->session, own));
    resp_out_int(c->out, cluster_address_port(n, c->session));
    resp_out_bulk(c->out, n->id, CLUSTER_ID);
    resp_out_map(c->out, (size_t)shows_ip + shows_host);
    if (shows_ip)
        put_field(c->out, "ip", ip);
    if (shows_host)
        put_field(c->out, "hostname", host);
}

static void
put_range(struct cmd *c, const struct cluster_map_sh *m, const struct cluster_range *range)
{
    const struct cluster_node_sh *master = &m->node[range->owner];
    struct resp_deferred place = resp_out_deferred_begin(c->out);
    size_t n = 3;
    resp_out_int(c->out, range->from);
    resp_out_int(c->out, range->to);
    put_node(c, master);
    for (unsigned i = master->replica; i != CLUSTER_NOBODY; i = m->node[i].next_replica) {
        if (!is_available(c->engine, &m->node[i]))
            continue;
        put_node(c, &m->node[i]);
        n++;
    }
    resp_out_deferred_array(c->out, place, n);
}

void
cmd_cluster_slots(struct cmd *c)
{
    const struct cluster_map_sh *m = cmd_cluster_map(c);
    struct cluster_range range;
    size_t n = 0;
    if (!m)
        return;
    struct resp_deferred place = resp_out_deferred_begin(c->out);
    for (unsigned from = 0; cluster_map_range(m, from, CLUSTER_NOBODY, &range); n++) {
        put_range(c, m, &range);
        from = range.to + 1;
    }
    resp_out_deferred_array(c->out, place, n);
}

/* ---- SHARDS ---------------------------------------------------------------------------------- */

static void
put_details(struct cmd *c, const struct cluster_node_sh *n)
{
    char own_ip[CLUSTER_IP_MAX], own_host[CLUSTER_HOST_MAX], own[CLUSTER_HOST_MAX];
    const char *host = cluster_address_host(c->engine, n, own_host);
    bool replica = n->flags & CLUSTER_REPLICA;
    resp_out_map(c->out, 6u + (n->port != 0) + (n->tls_port != 0) + (host[0] != '\0'));
    resp_out_bulk_str(c->out, "id");
    resp_out_bulk(c->out, n->id, CLUSTER_ID);
    if (n->port) {
        resp_out_bulk_str(c->out, "port");
        resp_out_int(c->out, n->port);
    }
    if (n->tls_port) {
        resp_out_bulk_str(c->out, "tls-port");
        resp_out_int(c->out, n->tls_port);
    }
    put_field(c->out, "ip", cluster_address_ip(n, c->session, own_ip));
    put_field(c->out, "endpoint", cluster_address_endpoint(c->engine, n, c->session, own));
    if (host[0])
        put_field(c->out, "hostname", host);
    put_field(c->out, "role", replica ? "replica" : "master");
    resp_out_bulk_str(c->out, "replication-offset");
    resp_out_int(c->out, offset_of(c->engine, n));
    put_field(c->out, "health",
        n->flags & CLUSTER_FAIL      ? "fail"
            : has_data(c->engine, n) ? "online"
                                     : "loading");
}

/* Writes a primary with its slots and replicas. */
static void
put_shard(struct cmd *c, const struct cluster_map_sh *m, unsigned node)
{
    const struct cluster_node_sh *master = &m->node[node];
    struct cluster_range range = {0};
    size_t n = 0;
    resp_out_map(c->out, 2);
    resp_out_bulk_str(c->out, "slots");
    struct resp_deferred place = resp_out_deferred_begin(c->out);
    unsigned from = master->first_slot;
    for (unsigned left = master->slots; left > 0; left -= range.to - range.from + 1, n += 2) {
        cluster_map_range(m, from, node, &range);
        resp_out_int(c->out, range.from);
        resp_out_int(c->out, range.to);
        from = range.to + 1;
    }
    resp_out_deferred_array(c->out, place, n);
    resp_out_bulk_str(c->out, "nodes");
    resp_out_array(c->out, 1u + master->replicas);
    put_details(c, master);
    for (unsigned i = master->replica; i != CLUSTER_NOBODY; i = m->node[i].next_replica)
        put_details(c, &m->node[i]);
}

void
cmd_cluster_shards(struct cmd *c)
{
    const struct cluster_map_sh *m = cmd_cluster_map(c);
    size_t n = 0;
    if (!m)
        return;
    struct resp_deferred place = resp_out_deferred_begin(c->out);
    for (unsigned i = 0; i < m->nodes; i++) {
        if (!(m->node[i].flags & CLUSTER_MASTER))
            continue;
        put_shard(c, m, i);
        n++;
    }
    resp_out_deferred_array(c->out, place, n);
}
