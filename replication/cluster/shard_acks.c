/* shard_acks.c - see shard_acks.h. */
#include "replication/cluster/shard_acks.h"

#include <string.h>

#include "lib/base/buf.h"
#include "lib/base/xassert.h"
#include "replication/cluster/cluster.h"
#include "replication/replica/managed.h"
#include "replication/replica/quorum.h"
#include "runtime/config/config.h"

/* This node's replica after `n`, or its first one. NULL: there is no more. */
static const struct cluster_node_sh *
next_replica(const struct cluster_map_sh *m, const struct cluster_node_sh *n)
{
    const unsigned next = n ? n->next_replica : m ? cluster_map_myself(m)->replica : CLUSTER_NOBODY;
    xassert(next == CLUSTER_NOBODY || next < m->nodes);
    return next == CLUSTER_NOBODY ? NULL : &m->node[next];
}

static bool
is_at(const struct cluster_node_sh *n, const char *ip, uint32_t port)
{
    return (port == n->port || port == n->tls_port) && strcmp(ip, n->ip) == 0;
}

/* A failed replica may return and take over, as long as the lease lists it as a successor. */
static bool
may_take_over(const struct cluster_node_sh *n, const struct managed_successors *named)
{
    for (unsigned i = 0; i < named->n; i++)
        if (is_at(n, named->at[i].host, named->at[i].port))
            return true;
    return !(n->flags & CLUSTER_FAIL);
}

unsigned
shard_acks_count(const struct engine *e)
{
    unsigned replicas = 0;
    for (const struct cluster_node_sh *n = NULL; (n = next_replica(e->map, n));)
        replicas += !(n->flags & CLUSTER_FAIL);
    return replicas;
}

/* ---- KVSTASH REPLICATED ---------------------------------------------------------------------- */

/* Other clients go on writing, so a request that runs again keeps the number of its first run. */
static void
reply_offset(struct cmd *c)
{
    const struct replica_sh *r = replica_shared(c->engine->control);
    if (c->session->written == 0)
        c->session->written = atomic_load(&c->engine->region->header->ticket) - 1;
    if (!replica_is_written(r, c->session->written + 1)) {
        c->again = true;
        return;
    }
    resp_out_int(c->out, (int64_t)replica_offset(r));
    quorum_ask(c->engine);
}

static bool
has_acknowledged(const struct replica_sh *r, const struct cluster_node_sh *n, uint64_t offset)
{
    for (const struct downstream_sh *f = r->downstream; f < r->downstream + DOWNSTREAM_MAX; f++)
        if (atomic_load(&f->state) == DOWNSTREAM_ONLINE && atomic_load(&f->acked) >= offset &&
            is_at(n, f->ip, f->port))
            return true;
    return false;
}

static void
reply_timeout(struct cmd *c, const struct managed_successors *named, uint64_t offset)
{
    const struct replica_sh *r = replica_shared(c->engine->control);
    struct buf names;
    buf_init(&names);
    for (const struct cluster_node_sh *n = NULL; (n = next_replica(c->engine->map, n));)
        if (may_take_over(n, named) && !has_acknowledged(r, n, offset))
            buf_printf(&names, " %s:%u", n->ip, (unsigned)(n->port ?: n->tls_port));
    cmd_error(c,
        "NOREPLICAS The target's replica%.*s lacks the keys after repl-timeout: start it, repair "
        "its link, or remove it with CLUSTER FORGET",
        (int)buf_pending(&names), buf_pending(&names) ? buf_head(&names) : "");
    buf_destroy(&names);
}

static void
reply_progress(struct cmd *c, uint64_t offset, int64_t waited_ms)
{
    struct engine *e = c->engine;
    const struct replica_sh *r = replica_shared(e->control);
    config_enter(e);
    const struct managed_successors named = managed_shared(e->control)->others;
    config_leave(e);
    unsigned needed = 0;
    for (const struct cluster_node_sh *n = NULL; (n = next_replica(e->map, n));)
        needed += may_take_over(n, &named);
    const unsigned have = replica_count(r, REPLICA_HAS, offset);
    const bool is_done = have >= needed && have >= quorum_count_connected(r);
    if (is_done || waited_ms / 1000 < config_number(e, PARAM_REPL_TIMEOUT))
        resp_out_int(c->out, is_done);
    else
        reply_timeout(c, &named, offset);
}

void
cmd_kvstash_replicated(struct cmd *c)
{
    int64_t offset, waited_ms;
    if (!cluster_is_on(c))
        return;
    if (c->argc == 2)
        reply_offset(c);
    else if (c->argc != 4)
        cmd_error_syntax(c);
    else if (cmd_arg_int_range(c, 2, 0, INT64_MAX, &offset, NULL) &&
        cmd_arg_int_range(c, 3, 0, INT64_MAX, &waited_ms, NULL))
        reply_progress(c, (uint64_t)offset, waited_ms);
}
