/* shard_wait.c - see shard_wait.h. */
#include "replication/cluster/shard_wait.h"

#include "replication/cluster/cluster.h"
#include "replication/replica/awaited.h"
#include "replication/replica/votes.h"
#include "runtime/config/config.h"

/* NULL: the index names no node. */
static const struct cluster_node_sh *
node_of(const struct cluster_map_sh *map, const volatile uint16_t *index)
{
    const unsigned i = *index; /* read once, because the map may be rewritten */
    return i < CLUSTER_NODES_MAX ? &map->node[i] : NULL;
}

static const struct cluster_node_sh *
failed_replica(const struct cluster_map_sh *map)
{
    for (unsigned i = 0; i < map->nodes && i < CLUSTER_NODES_MAX; i++)
        if (map->node[i].master == map->myself && (map->node[i].flags & CLUSTER_FAIL))
            return &map->node[i];
    return NULL;
}

static void
put_wait(struct buf *text, const char *lead, const struct cluster_node_sh *n, const char *where)
{
    if (n && (n->flags & CLUSTER_FAIL))
        buf_printf(text,
            "%s %.*s:%u. Start that node, or give up the writes that only it has: "
            "run CLUSTER FAILOVER FORCE %s\n",
            lead, (int)sizeof n->ip, n->ip, n->port ? n->port : n->tls_port, where);
}

void
shard_wait_describe(const struct engine *e, struct buf *text)
{
    if (!e->cluster)
        return;
    const struct cluster_sh *s = cluster_shared(e->control);
    const uint64_t now = atomic_load(&s->now);
    const struct cluster_map_sh *map = &s->map[now % 2];
    const struct cluster_node_sh *own = now != 0 ? node_of(map, &map->myself) : NULL;
    if (own && (own->flags & CLUSTER_REPLICA))
        put_wait(text, "unless a replica takes over, this shard waits for its primary",
            node_of(map, &own->master), "here");
    else if (own && awaited_count(e) > 0 && !atomic_load(&votes_shared(e->control)->complete))
        put_wait(text, "this shard waits for its replica", failed_replica(map),
            SHARD_WAIT_FORCE_AT_PRIMARY);
}
