/* node_join.c - see node_join.h. */
#include "sentinel/node/membership/node_join.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/topology/rule.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/etcd/etcd_members.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/groups/groups.h"
#include "sentinel/names.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/node_address.h"
#include "sentinel/node/map_edit.h"
#include "sentinel/node/nodes_conf.h"
#include "sentinel/node/tasks/tasks.h"

#define LEAVE_LAST_MS 1500 /* the other nodes read etcd each second */
#define AGAIN_MS 250       /* between two attempts to join */
#define FORGOTTEN "this node was asked to leave the cluster"

/* Clears the address of any other node whose address this node has now. */
static void
clear_address(struct stored_map *r, const struct stored_node *own)
{
    for (unsigned i = 0; i < r->count && own->ip[0]; i++) {
        struct stored_node *n = &r->nodes[i];
        if (strcmp(n->id, own->id) != 0 && strcmp(n->ip, own->ip) == 0 && n->bus == own->bus) {
            memcpy(n->former_ip, n->ip, sizeof n->ip);
            n->ip[0] = '\0';
            n->port = n->tls_port = n->bus = 0;
        }
    }
}

/* The node keeps those of its slots that have no owner in the cluster. */
static void
bring_slots(const struct sentinel *s, struct stored_map *r)
{
    const struct stored_map *own = &s->node->map;
    unsigned lost = 0;
    for (int slot = 0; slot < STORED_MAP_SLOTS; slot++) {
        if (!stored_map_owner(own, slot) || strcmp(stored_map_owner(own, slot), s->id) != 0)
            continue;
        if (!stored_map_owner(r, slot))
            stored_map_assign(r, slot, s->id);
        else
            lost += strcmp(stored_map_owner(r, slot), s->id) != 0;
    }
    if (lost > 0)
        log_warning(
            "%u slots of this node already have another owner in the cluster, which keeps them",
            lost);
}

/* Runs at each start, since the address may have changed. */
const char *
node_enter(struct sentinel *s, struct stored_map *r, void *arg)
{
    struct node *n = s->node;
    (void)arg;
    /* A new node has just learned its address (meet.h), unless its agent has restarted before it
     * saved that. Other agents ignore a first heartbeat without an address. */
    if ((stored_map_find(r, s->id) || !n->self.ip[0]) && RULE(OWN_ADDRESS))
        node_address_check(s, r);
    struct stored_node own = n->self;
    if (names_have(r->forgotten, s->id) && !n->invited) {
        n->others_remain = r->count > 0;
        return FORGOTTEN;
    }
    names_drop(&r->forgotten, s->id);
    if (r->count == 0 && n->map.count > 1) { /* etcd has lost its data */
        int64_t revision = r->revision;
        stored_map_copy(r, &n->map);
        r->revision = revision;
    }
    const struct stored_node *known = stored_map_find(r, s->id);
    memcpy(own.group, known ? known->group : s->id, sizeof own.group);
    if (known) {
        bool moved = known->ip[0] && strcmp(known->ip, own.ip) != 0;
        memcpy(own.former_ip, moved ? known->ip : known->former_ip, sizeof own.former_ip);
    }
    bool comes = n->is_new = !known;
    const char *waits = comes && n->place ? n->place(s, r, &own) : NULL;
    if (waits)
        return waits;
    clear_address(r, &own);
    if (!stored_map_find(r, s->id) && r->count == STORED_MAP_NODES_MAX)
        return "the cluster has reached its limit of 1000 nodes";
    r->fence++; /* saves a second edit, which all nodes would have to read too */
    own_server_note_fence(s);
    stored_map_put(r, &own);
    stored_map_claim_address(r, &own);
    if (comes)
        bring_slots(s, r);
    return NULL;
}

static void
entered(struct sentinel *s, void *arg, const char *wrong)
{
    struct node *n = s->node;
    (void)arg;
    n->enters = false;
    if (wrong && strcmp(wrong, FORGOTTEN) == 0) {
        node_begin_leave(s, false);
    } else if (wrong) {
        n->refused_ms = clock_ms();
        log_verbose("cannot join the cluster yet: %s", wrong);
    } else {
        if (n->state != NODE_MEMBER)
            log_notice("this node is a member of a cluster of %u node(s)", n->map.count);
        n->state = NODE_MEMBER;
        n->member_ms = clock_ms();
        n->invited = false;
        n->unread_nodes = 0;
        own_server_update_map(s);
    }
}

void
node_join_turn(struct sentinel *s)
{
    struct node *n = s->node;
    if (n->state != NODE_JOINS || n->enters || !etcd_store(s) || !consensus_is_fresh(s))
        return;
    if (n->refused_ms && clock_ms() - n->refused_ms < AGAIN_MS)
        return;
    n->enters = true;
    map_edit(s, node_enter, entered, NULL);
}

void
node_join(struct sentinel *s)
{
    s->node->state = NODE_JOINS;
    s->node->invited = true;
    consensus_sync_now(s);
}

void
node_begin_leave(struct sentinel *s, bool with_slots)
{
    struct node *n = s->node;
    struct stored_map lone = {0};
    struct stored_node own = n->self;
    const struct stored_node *known = stored_map_find(&n->map, s->id);
    const char *group = known ? known->group : s->id; /* another node may have created the shard */
    n->others_remain |= n->map.count > (known ? 1 : 0);
    memcpy(own.group, s->id, sizeof own.group);
    stored_map_put(&lone, &own);
    for (int slot = 0; slot < STORED_MAP_SLOTS && with_slots; slot++)
        if (stored_map_owner(&n->map, slot) && strcmp(stored_map_owner(&n->map, slot), group) == 0)
            stored_map_assign(&lone, slot, s->id);
    stored_map_clear(&n->map);
    n->map = lone;
    n->state = NODE_ALONE;
    n->leaves_ms = clock_ms();
    if (n->others_remain && etcd_of(s)->member)
        log_notice("this node has left the cluster, and is waiting until etcd no longer needs it");
    nodes_conf_save(s);
}

/* All that this process knows of etcd, its shard and the servers is obsolete. A new one starts from
 * the files. */
static _Noreturn void
restart_alone(struct sentinel *s)
{
    log_notice("this node is no longer in a cluster, and restarts as a new node");
    etcd_cluster_drop(s);
    tasks_close_fds(s);
    execl("/proc/self/exe", "kvstash-sentinel", "--node", s->settings.file, (char *)NULL);
    log_warning("cannot restart as a new node: %s", strerror(errno));
    _exit(1); /* the server's process "agent" starts a new one */
}

/* The node first removes its etcd member, however long that takes. If no other node is left, etcd
 * stops with this one, so it gives removed nodes the time to read of their removal. */
void
node_leave_turn(struct sentinel *s)
{
    int64_t since_ms = clock_ms() - s->node->leaves_ms;
    while (s->groups)
        group_remove(s->groups);
    bool ends = !etcd_of(s)->member || since_ms > LEAVE_LAST_MS;
    if (s->node->others_remain ? etcd_members_leave(s) : ends)
        restart_alone(s);
}

/* While this node leaves, the others may do so, too. */
void
node_check_others_remain(struct node *n, const struct store_item *map)
{
    struct stored_map r = {0};
    if (stored_map_parse(&r, map->value, map->revision))
        n->others_remain = r.count > 0;
    stored_map_clear(&r);
}
