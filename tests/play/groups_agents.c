/* groups_agents.c - runs the simulated sentinels as the agents of cluster nodes (see groups.h).
 *
 * They enter the cluster map, learn their addresses, watch their shard and hand over with the code
 * of sentinel/node. This file stands in for node_process.c, and for the code that handles slots,
 * peer links and etcd members.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/etcd/etcd_health.h"
#include "sentinel/etcd/etcd_transport.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"
#include "sentinel/need.h"
#include "sentinel/node/membership/planned_stop.h"
#include "sentinel/node/health/probes.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/slots/empty_primary.h"
#include "sentinel/node/slots/imports.h"
#include "sentinel/node/peer_links.h"
#include "sentinel/node/node_address.h"
#include "sentinel/node/node_shard.h"
#include "sentinel/node/membership/node_join.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/node/nodes_conf.h"
#include "sentinel/node/tasks/tasks_own.h"
#include "sentinel/route.h"
#include "tests/play/groups.h"

int shard_nodes;
static struct node nodes[FIRST_SENTINELS];
static struct task tasks[FIRST_SENTINELS];
/* each node's address in its cluster-config-file */
static char saved_ip[FIRST_SENTINELS][INET6_ADDRSTRLEN];

static void
take_item(struct sentinel *s, const struct store_item *item)
{
    if (strncmp(item->key, GROUP_KEY, strlen(GROUP_KEY)) == 0)
        node_primaries_take(s, item->key + strlen(GROUP_KEY), item);
    if (strcmp(item->key, NODE_MAP_KEY) == 0)
        map_edit_adopt(s, item->value, item->revision);
}

static void
restart(struct sentinel *s)
{
    s->node->map.revision = 0;
    s->node->state = NODE_JOINS;
    node_primaries_restart(s);
}

static struct stored_node
node_of(int i)
{
    struct stored_node n = {.port = server_port(i), .bus = SENTINEL_PORT};
    snprintf(n.id, sizeof n.id, "%040d", i);
    snprintf(n.group, sizeof n.group, "%040d", i < shard_nodes ? 0 : i);
    memcpy(n.ip, saved_ip[i], sizeof n.ip);
    return n;
}

/* A new node has just met all others. A restarted one knows only itself until it has read the
 * map. */
void
agent_open(struct sentinel *s, bool new)
{
    static struct node_hooks hooks = {.take = take_item, .restart = restart};
    int i = (int)(s - sentinels);
    struct node *n = s->node = &nodes[i];
    for (int k = 0; k < FIRST_SENTINELS && new; k++)
        snprintf(saved_ip[k], sizeof saved_ip[k], "%s", server_ip(k));
    stored_map_clear(&n->map);
    free(n->planned_stop);
    *n = (struct node){.state = NODE_JOINS,
        .self = node_of(i),
        .timeout_ms = DOWN_AFTER_MS,
        .validity = 10,
        .task = &tasks[i]};
    for (int k = 0; k < FIRST_SENTINELS; k++) {
        const struct stored_node other = node_of(k);
        if (new || k == i)
            stored_map_put(&n->map, &other);
    }
    memcpy(s->id, n->self.id, sizeof s->id);
    if (i >= shard_nodes) /* it has no server from which to learn its address */
        need_replace(&s->settings.announce_ip, n->self.ip);
    node_shard_set_hooks(&hooks);
    s->hooks = &hooks;
    planned_stop_open(s);
}

void
agent_turn(struct sentinel *s)
{
    int i = (int)(s - sentinels);
    map_edit_turn(s);
    node_join_turn(s);
    if (s->node->state == NODE_MEMBER && i < shard_nodes)
        node_shard_turn(s);
    node_address_turn(s);
    probes_turn(s);
    memcpy(saved_ip[i], s->node->self.ip, sizeof saved_ip[i]);
}

void
agent_close(struct sentinel *s)
{
    probes_close(s);
    json_decref(s->node->missed);
}

bool
agent_allows_stop(int i)
{
    static char away[] = "AWAY", end[] = "END", *words[] = {away, end, NULL};
    play_actor = i;
    tasks[i].words = words;
    tasks_planned_stop(&sentinels[i]);
    return strcmp(tasks[i].how, "done") == 0;
}

/* ---- stubs for other functions that the agent calls ------------------------------------------ */

bool
route_source(const char *other, char ip[INET6_ADDRSTRLEN])
{
    (void)other;
    snprintf(ip, INET6_ADDRSTRLEN, "%s", server_ip(play_actor));
    return true;
}

bool
tasks_primary_knows(const struct member *m)
{
    return member_is_in(m->group->record.members, m);
}

#pragma GCC diagnostic ignored "-Wunused-parameter"

struct peer *
node_connect(
    struct sentinel *s, const struct endpoint *to, bool tls, const struct peer_callbacks *callbacks)
{
    return peer_open(s->loop, to, "", NULL, callbacks);
}

void
peer_keep_login(struct peer *p, peer_login *log_in, void *arg)
{
}

uint64_t
own_server_update_map(struct sentinel *s)
{
    return 0;
}

void
own_server_note_fence(struct sentinel *s)
{
}

void
empty_primary_note_map(struct sentinel *s)
{
}

void
imports_prune(struct sentinel *s)
{
}

void
peer_links_notify(struct sentinel *s, int64_t revision)
{
}

void
peer_links_send_map(struct sentinel *s, const json_t *map, int64_t revision)
{
}

int64_t
peer_links_silent_ms(const struct sentinel *s, const char *id)
{
    return INT64_MAX;
}

bool
nodes_conf_save(struct sentinel *s)
{
    abort();
}

void
etcd_cluster_drop(struct sentinel *s)
{
    abort();
}

void
tasks_close_fds(struct sentinel *s)
{
    abort();
}

bool
etcd_members_hand_over(struct sentinel *s, const struct etcd_shutdown *stop)
{
    return true;
}

bool
etcd_members_leave(struct sentinel *s)
{
    abort();
}

const struct etcd_health *
etcd_health_get(struct sentinel *s)
{
    abort();
}

unsigned
transport_count_unreachable(
    const struct sentinel *s, int64_t before_ms, int64_t most_ms, unsigned *others)
{
    abort();
}

void
http_post(struct http *h, const char *url, json_t *question, const struct http_keys *keys,
    long timeout_ms, http_done *done, void *arg)
{
    abort();
}
