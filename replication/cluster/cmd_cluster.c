/* cmd_cluster.c - CLUSTER INFO, NODES, LINKS and other subcommands that report from the cluster
 * map.
 *
 * Process: workers. Locks: none.
 */
#include "replication/cluster/cmd_cluster.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/decimal.h"
#include "replication/cluster/cluster.h"
#include "replication/cluster/cluster_address.h"
#include "replication/cluster/cluster_tasks.h"
#include "replication/cluster/cluster_text.h"
#include "runtime/call/command_table.h"
#include "runtime/pubsub/publish.h"

#define FIRST_MAP_MS 2000
#define START_MS 10000 /* from the server's start: on a busy machine its agent starts slowly */

/* Waits for the first map. False: the command runs again. */
static bool
await_map(struct cmd *c)
{
    struct session *s = c->session;
    int64_t now = clock_ms();
    if (c->engine->map || c->inside)
        return true;
    int64_t starts = c->engine->control->started_ms + START_MS - clock_wall_ms();
    if (!s->awaits)
        s->awaits = CLUSTER_AWAITS_MAP |
            (uint64_t)(now + (starts > FIRST_MAP_MS && starts <= START_MS ? starts : FIRST_MAP_MS));
    c->again = now < (int64_t)(s->awaits & ~CLUSTER_AWAITS_MAP);
    return !c->again;
}

const struct cluster_map_sh *
cmd_cluster_map(struct cmd *c)
{
    if (!cluster_is_on(c) || !await_map(c))
        return NULL;
    c->session->awaits = 0;
    if (!c->engine->map)
        cmd_error(c,
            "CLUSTERDOWN This node has not received the cluster map from its agent yet; see the "
            "server log");
    return c->engine->map;
}

bool
cmd_cluster_slot(struct cmd *c, int arg, unsigned *slot)
{
    int64_t n;
    bool good = decimal_read(cmd_arg(c, arg), cmd_arg_len(c, arg), &n) && n >= 0 &&
        n < CLUSTER_SLOTS;
    if (good)
        *slot = (unsigned)n;
    else
        cmd_error(c, "ERR Invalid or out of range slot");
    return good;
}

void
cmd_cluster_help(struct cmd *c)
{
    if (cluster_is_on(c))
        cmd_help(c);
}

/* ---- the cluster ----------------------------------------------------------------------------- */

/* Omits a counter that is zero, as Redis does. */
static void
put_some(struct buf *text, const char *name, uint64_t n)
{
    if (n > 0)
        buf_printf(text, "cluster_%s:%lu\r\n", name, (unsigned long)n);
}

/* Nodes send each other what their clients publish; their agents' messages are not counted. */
static void
put_messages(const struct engine *e, struct buf *text)
{
    const struct publish_sh *p = publish_shared(e->control);
    uint64_t sent[2], received[2];
    for (unsigned kind = 0; kind < 2; kind++) {
        sent[kind] = atomic_load(&p->sent[kind]);
        received[kind] = atomic_load(&p->received[kind]);
    }
    put_some(text, "stats_messages_publish_sent", sent[CHANNELS_PLAIN]);
    put_some(text, "stats_messages_publishshard_sent", sent[CHANNELS_SHARD]);
    buf_printf(text, "cluster_stats_messages_sent:%lu\r\n", (unsigned long)(sent[0] + sent[1]));
    put_some(text, "stats_messages_publish_received", received[CHANNELS_PLAIN]);
    put_some(text, "stats_messages_publishshard_received", received[CHANNELS_SHARD]);
    buf_printf(text, "cluster_stats_messages_received:%lu\r\n",
        (unsigned long)(received[0] + received[1]));
    put_some(text, "stats_messages_dropped", atomic_load(&p->dropped));
    put_some(text, "publish_links", atomic_load(&p->links));
    buf_printf(text, "total_cluster_links_buffer_limit_exceeded:%lu\r\n",
        (unsigned long)atomic_load(&p->behind));
}

void
cmd_cluster_info(struct cmd *c)
{
    static struct cluster_map_sh none; /* not const: its zeros would enlarge the program file */
    struct buf text;
    if (!cluster_is_on(c) || !await_map(c))
        return;
    c->session->awaits = 0;
    const struct cluster_map_sh *m = c->engine->map ? c->engine->map : &none;
    const struct cluster_node_sh *n = cluster_map_myself(m);
    if (m != &none && n->master != CLUSTER_NOBODY)
        n = &m->node[n->master];
    bool fails = cluster_is_down(c->engine) || cluster_has_failed(c->engine, CLUSTER_NOBODY);
    buf_init(&text);
    buf_printf(&text, "cluster_state:%s\r\ncluster_slots_assigned:%u\r\n", fails ? "fail" : "ok",
        m->assigned);
    buf_printf(&text, "cluster_slots_ok:%u\r\ncluster_slots_pfail:%u\r\ncluster_slots_fail:%u\r\n",
        m->assigned - m->pfail - m->fail, m->pfail, m->fail);
    buf_printf(&text, "cluster_known_nodes:%u\r\ncluster_size:%u\r\n", m->nodes, m->masters);
    buf_printf(&text, "cluster_current_epoch:%lu\r\ncluster_my_epoch:%lu\r\n",
        (unsigned long)m->epoch, (unsigned long)n->epoch);
    put_messages(c->engine, &text);
    put_some(&text, "stray_keys", cluster_count_strays(c->engine));
    if (buf_failed(&text))
        cmd_error(c, "ERR out of process memory");
    else
        resp_out_verbatim(c->out, "txt", buf_head(&text), buf_pending(&text));
    buf_destroy(&text);
}

static void
put_link(struct resp_out *out, const char *direction, const struct cluster_node_sh *n)
{
    resp_out_map(out, 6);
    resp_out_bulk_str(out, "direction");
    resp_out_bulk_str(out, direction);
    resp_out_bulk_str(out, "node");
    resp_out_bulk(out, n->id, CLUSTER_ID);
    resp_out_bulk_str(out, "create-time");
    resp_out_int(out, n->met_ms);
    resp_out_bulk_str(out, "events");
    resp_out_bulk_str(out, "r");
    resp_out_bulk_str(out, "send-buffer-allocated");
    resp_out_int(out, 0);
    resp_out_bulk_str(out, "send-buffer-used");
    resp_out_int(out, 0);
}

/* There is no cluster bus with a link in each direction. But connected nodes exchange messages both
 * ways, so the reply lists two links for each. CLUSTER INFO has the counters of published
 * messages. */
void
cmd_cluster_links(struct cmd *c)
{
    const struct cluster_map_sh *m = cmd_cluster_map(c);
    size_t links = 0;
    for (unsigned i = 0; m && i < m->nodes; i++)
        links += m->node[i].met_ms ? 2 : 0;
    if (m)
        resp_out_array(c->out, links);
    for (unsigned i = 0; m && i < m->nodes; i++) {
        if (!m->node[i].met_ms)
            continue;
        put_link(c->out, "to", &m->node[i]);
        put_link(c->out, "from", &m->node[i]);
    }
}

/* ---- nodes ----------------------------------------------------------------------------------- */

void
cmd_cluster_myid(struct cmd *c)
{
    const struct cluster_map_sh *m = cmd_cluster_map(c);
    if (m)
        resp_out_bulk(c->out, cluster_map_myself(m)->id, CLUSTER_ID);
}

void
cmd_cluster_myshardid(struct cmd *c)
{
    const struct cluster_map_sh *m = cmd_cluster_map(c);
    if (!m)
        return;
    const struct cluster_node_sh *n = cluster_map_myself(m);
    const struct cluster_node_sh *first = n->master == CLUSTER_NOBODY ? n : &m->node[n->master];
    resp_out_bulk(c->out, n->shard[0] ? n->shard : first->id, CLUSTER_ID);
}

static void
put_node(const struct cmd *c, const struct cluster_map_sh *m, unsigned node, struct buf *text)
{
    const struct cluster_node_sh *n = &m->node[node];
    char ip[CLUSTER_IP_MAX], host[CLUSTER_HOST_MAX];
    cluster_text_node(m, node, cluster_address_ip(n, c->session, ip),
        cluster_address_port(n, c->session), cluster_address_host(c->engine, n, host), text);
}

void
cmd_cluster_nodes(struct cmd *c)
{
    const struct cluster_map_sh *m = cmd_cluster_map(c);
    struct buf text;
    if (!m)
        return;
    buf_init(&text);
    for (unsigned i = 0; i < m->nodes; i++) {
        put_node(c, m, i, &text);
        buf_append(&text, "\n", 1);
    }
    if (buf_failed(&text))
        cmd_error(c, "ERR out of process memory");
    else
        resp_out_verbatim(c->out, "txt", buf_head(&text), buf_pending(&text));
    buf_destroy(&text);
}

/* The node in argument 2; NULL: an error was replied, or the command runs again. */
static const struct cluster_node_sh *
named_node(struct cmd *c, const struct cluster_map_sh *m)
{
    unsigned node = m ? cluster_map_find(m, cmd_arg(c, 2), cmd_arg_len(c, 2)) : CLUSTER_NOBODY;
    if (node != CLUSTER_NOBODY)
        return &m->node[node];
    if (m)
        cmd_error(c, "ERR Unknown node %.*s", (int)cmd_arg_len(c, 2), cmd_arg(c, 2));
    return NULL;
}

void
cmd_cluster_replicas(struct cmd *c)
{
    const struct cluster_map_sh *m = cmd_cluster_map(c);
    const struct cluster_node_sh *n = named_node(c, m);
    struct buf text;
    if (!n)
        return;
    if (n->flags & CLUSTER_REPLICA) {
        cmd_error(c, "ERR The specified node is not a master");
        return;
    }
    buf_init(&text);
    resp_out_array(c->out, n->replicas);
    for (unsigned i = n->replica; i != CLUSTER_NOBODY; i = m->node[i].next_replica) {
        buf_clear(&text, SIZE_MAX);
        put_node(c, m, i, &text);
        c->out->buf->failed |= buf_failed(&text);
        resp_out_bulk(c->out, buf_head(&text), buf_pending(&text));
    }
    buf_destroy(&text);
}

/* Always 0: failures are decided through etcd, and nodes send no failure reports. */
void
cmd_cluster_reports(struct cmd *c)
{
    if (named_node(c, cmd_cluster_map(c)))
        resp_out_int(c->out, 0);
}
