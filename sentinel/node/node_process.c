/* node_process.c - see node_process.h. */
#include "sentinel/node/node_process.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/decimal.h"
#include "sentinel/groups/consensus.h"
#include "sentinel/node/membership/planned_stop.h"
#include "sentinel/node/acl_sync.h"
#include "sentinel/node/catalog.h"
#include "sentinel/node/slots/migration_abort.h"
#include "sentinel/node/membership/discovery.h"
#include "sentinel/node/slots/drain.h"
#include "sentinel/node/slots/in_doubt_slots.h"
#include "sentinel/node/slots/empty_primary.h"
#include "lib/base/log/log.h"
#include "sentinel/etcd/etcd_cluster.h"
#include "sentinel/node/node_settings.h"
#include "sentinel/node/membership/bootstrap.h"
#include "sentinel/groups/groups.h"
#include "sentinel/node/health/probes.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/slots/imports.h"
#include "sentinel/node/membership/listed_nodes.h"
#include "sentinel/node/membership/meet.h"
#include "sentinel/node/peer_links.h"
#include "sentinel/node/slots/moves.h"
#include "sentinel/need.h"
#include "sentinel/node/node_address.h"
#include "sentinel/node/node_shard.h"
#include "sentinel/node/map_edit.h"
#include "sentinel/node/membership/node_join.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/node/nodes_conf.h"
#include "sentinel/node/membership/replica_migration.h"
#include "sentinel/node/membership/etcd_placement.h"
#include "sentinel/node/membership/replacement.h"
#include "sentinel/node/tasks/tasks.h"
#include "sentinel/node/slots/release.h"
#include "sentinel/node/slots/libraries.h"
#include "sentinel/node/slots/restore.h"
#include "sentinel/node/slots/stray_keys.h"

/* ---- the configuration file ------------------------------------------------------------------ */

static bool
number(const char *word, int64_t most, int64_t *value)
{
    return decimal_read(word, strlen(word), value) && *value >= 0 && *value <= most;
}

/* "IP PORT yes|no" */
static bool
set_server(struct sentinel *s, int argc, char *const *argv)
{
    int64_t port;
    s->settings.tls_server = argc == 4 && strcmp(argv[3], "yes") == 0;
    return argc == 4 && number(argv[2], 65535, &port) &&
        endpoint_set(&s->node->server, argv[1], port, false) == ENDPOINT_OK;
}

/* "IP PORT TLS-PORT BUS-PORT", as announced to other nodes and clients; "" or 0: none */
static bool
set_announced(struct node *n, int argc, char *const *argv)
{
    int64_t port[3];
    if (argc != 5 || strlen(argv[1]) >= sizeof n->self.ip)
        return false;
    for (int i = 0; i < 3; i++)
        if (!number(argv[2 + i], 65535, &port[i]))
            return false;
    snprintf(n->self.ip, sizeof n->self.ip, "%s", argv[1]);
    n->announces_ip = argv[1][0] != '\0';
    n->self.port = (int)port[0];
    n->self.tls_port = (int)port[1];
    n->self.bus = (int)port[2];
    return true;
}

bool
node_set(struct sentinel *s, int argc, char *const *argv, char *why, size_t size)
{
    struct node *n = s->node;
    const char *name = argv[0];
    bool good = false;
    if (!n) {
        snprintf(why, size, "this directive is only valid with kvstash-sentinel --node");
        return false;
    }
    if (strcmp(name, "server") == 0) {
        good = set_server(s, argc, argv);
    } else if (strcmp(name, "announced") == 0) {
        good = set_announced(n, argc, argv);
    } else if (strcmp(name, "map") == 0 && argc == 2) {
        need_replace(&n->map_file, argv[1]);
        good = true;
    }
    if (!good)
        snprintf(why, size, "invalid node setting '%.64s'", name);
    return good;
}

bool
node_begin(struct sentinel *s, char *why, size_t size)
{
    struct node *n = s->node;
    need_replace(&n->map_file, n->map_file ? n->map_file : "nodes.conf");
    if (!nodes_conf_read(s, n->map_file, why, size))
        return false;
    if (!s->id[0])
        sentinel_make_id(s->id);
    memcpy(n->self.id, s->id, sizeof s->id);
    memcpy(n->self.group, s->id, sizeof s->id);
    stored_map_put(&n->map, &n->self);
    if (n->self.ip[0])
        need_replace(&s->settings.announce_ip, n->self.ip);
    s->settings.announce_port = n->self.bus;
    return true;
}

/* ---- items from etcd ------------------------------------------------------------------------- */

static void
take_item(struct sentinel *s, const struct store_item *item)
{
    struct node *n = s->node;
    if (strncmp(item->key, GROUP_KEY, strlen(GROUP_KEY)) == 0)
        node_primaries_take(s, item->key + strlen(GROUP_KEY), item);
    if (strncmp(item->key, RENEWAL_KEY, strlen(RENEWAL_KEY)) == 0)
        node_primaries_take_renewal(n, item->key + strlen(RENEWAL_KEY), item->value);
    planned_stop_take(s, item);
    catalog_take(s, item);
    acl_sync_take(s, item);
    if (strcmp(item->key, NODE_MAP_KEY) != 0)
        return;
    if (n->leaves_ms)
        node_check_others_remain(n, item);
    map_edit_adopt(s, item->value, item->revision);
}

static void
restart(struct sentinel *s)
{
    struct node *n = s->node;
    if (n->state == NODE_ALONE)
        return;
    n->map.revision = 0;
    n->state = NODE_JOINS;
    node_primaries_restart(s);
    planned_stop_restart(s);
    catalog_restart(s);
    acl_sync_restart(s);
}

/* ---- turns ----------------------------------------------------------------------------------- */

void
node_turn(struct sentinel *s)
{
    struct node *n = s->node;
    if (!n)
        return;
    if (n->leaves_ms) {
        probes_close(s);
        node_leave_turn(s);
        return;
    }
    node_settings_turn(s);
    listed_nodes_turn(s);
    map_edit_turn(s);
    discovery_turn(s);
    bootstrap_turn(s);
    node_join_turn(s);
    if (n->state == NODE_MEMBER)
        node_shard_turn(s);
    nodes_conf_turn(s);
    node_address_turn(s);
    probes_turn(s);
    catalog_turn(s);  /* the first map must show whether the catalog is missing */
    acl_sync_turn(s); /* the users come before a map that lets the server serve */
    own_server_turn(s);
    migration_abort_turn(s);
    release_turn(s);
    in_doubt_slots_turn(s);
    libraries_turn(s);
    stray_keys_turn(s);
    restore_turn(s->node->restore);
    moves_turn(s);
    meet_turn(s);
    peer_links_turn(s);
    replica_migration_turn(s);
    empty_primary_turn(s);
    etcd_placement_turn(s);
    planned_stop_turn(s);
}

void
node_open(struct sentinel *s)
{
    static struct node_hooks hooks = {.take = take_item, .restart = restart};
    node_shard_set_hooks(&hooks);
    s->node = need(sizeof *s->node);
    s->node->timeout_ms = 15000;
    s->node->place = replacement_place;
    s->hooks = &hooks;
    listed_nodes_open(s);
}

/* The other members reach a member through the ID of the node that added it. */
static void
warn_of_former_member(const struct sentinel *s)
{
    const struct etcd_cluster *e = etcd_of(s);
    if (e->member && strcmp(e->process.name, s->id) != 0)
        log_warning("this node has a new ID, but the etcd member of the node %s: stop the server, "
                    "and put that node's %s back, or else delete %s",
            e->process.name, s->node->map_file, e->process.dir);
}

void
node_start(struct sentinel *s)
{
    struct node *n = s->node;
    if (!n)
        return;
    own_server_open(s);
    migration_abort_open(s);
    drain_open(s);
    in_doubt_slots_open(s);
    libraries_open(s);
    catalog_open(s);
    acl_sync_open(s);
    stray_keys_open(s);
    s->node->restore = restore_open(s);
    moves_open(s);
    meet_open(s);
    discovery_open(s);
    planned_stop_open(s);
    tasks_open(s);
    warn_of_former_member(s);
    if (etcd_of(s)->store)
        n->state = NODE_JOINS;
    else
        n->unread_nodes = 0; /* without etcd it is in no cluster with them */
}

void
node_close(struct sentinel *s)
{
    if (!s->node)
        return;
    tasks_close(s);
    planned_stop_close(s);
    peer_links_close(s);
    probes_close(s);
    json_decref(s->node->missed);
    imports_close(s);
    libraries_close(s);
    catalog_close(s);
    acl_sync_close(s);
    restore_close(s->node->restore);
    stray_keys_close(s);
    moves_close(s);
    discovery_close(s);
    meet_close(s);
    in_doubt_slots_close(s);
    drain_close(s);
    migration_abort_close(s);
    own_server_close(s);
    listed_nodes_close(s);
}
