/* node_process.c - see node_process.h. */
#include "sentinel/node/node_process.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/decimal.h"
#include "sentinel/groups/agree.h"
#include "sentinel/node/membership/away.h"
#include "sentinel/node/acl_spread.h"
#include "sentinel/node/catalog.h"
#include "sentinel/node/slots/closing.h"
#include "sentinel/node/membership/discovery.h"
#include "sentinel/node/slots/drain.h"
#include "sentinel/node/slots/emptied.h"
#include "lib/base/log/log.h"
#include "sentinel/engine/engine.h"
#include "sentinel/node/facts.h"
#include "sentinel/node/membership/founding.h"
#include "sentinel/groups/groups.h"
#include "sentinel/node/health/probes.h"
#include "sentinel/node/home.h"
#include "sentinel/node/slots/imports.h"
#include "sentinel/node/membership/listed.h"
#include "sentinel/node/membership/meet.h"
#include "sentinel/node/mesh.h"
#include "sentinel/node/slots/moves.h"
#include "sentinel/need.h"
#include "sentinel/node/node_address.h"
#include "sentinel/node/node_group.h"
#include "sentinel/node/node_change.h"
#include "sentinel/node/membership/node_join.h"
#include "sentinel/node/node_leaders.h"
#include "sentinel/node/nodes_conf.h"
#include "sentinel/node/membership/orphans.h"
#include "sentinel/node/membership/seats.h"
#include "sentinel/node/membership/succession.h"
#include "sentinel/node/tasks/tasks.h"
#include "sentinel/node/slots/release.h"
#include "sentinel/node/slots/libraries.h"
#include "sentinel/node/slots/restore.h"
#include "sentinel/node/slots/strays.h"

/* ---- the file -------------------------------------------------------------------------------- */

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
        endpoint_set(&s->node->server, argv[1], port, false) == ENDPOINT_RIGHT;
}

/* "IP PORT TLS-PORT BUS-PORT", as other nodes and clients are told; "" or 0: none */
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
    } else if (strcmp(name, "login") == 0 && argc == 3) {
        /* the file of an earlier server */
        good = facts_set(s, "user", argv[1]) && facts_set(s, "password", argv[2]);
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
    roster_put(&n->roster, &n->self);
    if (n->self.ip[0])
        need_replace(&s->settings.announce_ip, n->self.ip);
    s->settings.announce_port = n->self.bus;
    return true;
}

/* ---- the engine's items ---------------------------------------------------------------------- */

static void
take_item(struct sentinel *s, const struct store_item *item)
{
    struct node *n = s->node;
    if (strncmp(item->key, GROUP_KEY, strlen(GROUP_KEY)) == 0)
        node_leaders_take(s, item->key + strlen(GROUP_KEY), item);
    if (strncmp(item->key, BEAT_KEY, strlen(BEAT_KEY)) == 0)
        node_leaders_beat(n, item->key + strlen(BEAT_KEY), item->value);
    away_take(s, item);
    catalog_take(s, item);
    acl_spread_take(s, item);
    if (strcmp(item->key, NODE_MAP_KEY) != 0)
        return;
    if (n->leaves_ms)
        node_look_for_heirs(n, item);
    node_take_roster(s, item->value, item->revision);
}

static void
restart(struct sentinel *s)
{
    struct node *n = s->node;
    if (n->state == NODE_ALONE)
        return;
    n->roster.revision = 0;
    n->state = NODE_JOINS;
    node_leaders_restart(s);
    away_restart(s);
    catalog_restart(s);
    acl_spread_restart(s);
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
        node_leave(s);
        return;
    }
    facts_turn(s);
    listed_turn(s);
    node_change_turn(s);
    discovery_turn(s);
    founding_turn(s);
    node_join_turn(s);
    if (n->state == NODE_MEMBER)
        node_group_turn(s);
    nodes_conf_turn(s);
    node_address_turn(s);
    probes_turn(s);
    catalog_turn(s);    /* the first map must say whether the catalog is missing */
    acl_spread_turn(s); /* the users come before a map that lets the server serve */
    home_turn(s);
    closing_turn(s);
    release_turn(s);
    libraries_turn(s);
    strays_turn(s);
    restore_turn(s->node->restore);
    moves_turn(s);
    meet_turn(s);
    mesh_turn(s);
    orphans_turn(s);
    emptied_turn(s);
    seats_turn(s);
    away_turn(s);
}

void
node_open(struct sentinel *s)
{
    static struct node_hooks hooks = {.take = take_item, .restart = restart};
    node_group_answer(&hooks);
    s->node = need(sizeof *s->node);
    s->node->timeout_ms = 15000;
    s->node->place = succession_place;
    s->hooks = &hooks;
    listed_open(s);
}

/* The other members reach a member through the ID of the node that added it. */
static void
warn_of_former_member(const struct sentinel *s)
{
    const struct engine *e = engine_of(s);
    if (e->member && strcmp(e->etcd.name, s->id) != 0)
        log_warning("this node has a new ID, but the etcd member of the node %s: stop the server, "
                    "and put that node's %s back, or else delete %s",
            e->etcd.name, s->node->map_file, e->etcd.dir);
}

void
node_start(struct sentinel *s)
{
    struct node *n = s->node;
    if (!n)
        return;
    home_open(s);
    closing_open(s);
    drain_open(s);
    libraries_open(s);
    catalog_open(s);
    acl_spread_open(s);
    strays_open(s);
    s->node->restore = restore_open(s);
    moves_open(s);
    meet_open(s);
    discovery_open(s);
    away_open(s);
    tasks_open(s);
    warn_of_former_member(s);
    if (engine_of(s)->store)
        n->state = NODE_JOINS;
    else
        n->unread_nodes = 0; /* it is in no cluster with them */
}

void
node_close(struct sentinel *s)
{
    if (!s->node)
        return;
    tasks_close(s);
    away_close(s);
    mesh_close(s);
    probes_close(s);
    json_decref(s->node->missed);
    imports_close(s);
    libraries_close(s);
    catalog_close(s);
    acl_spread_close(s);
    restore_close(s->node->restore);
    strays_close(s);
    moves_close(s);
    discovery_close(s);
    meet_close(s);
    drain_close(s);
    closing_close(s);
    home_close(s);
    listed_close(s);
}
