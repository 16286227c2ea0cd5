/* node_address.c - see node_address.h. */
#include "sentinel/node/node_address.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "sentinel/groups/groups.h"
#include "sentinel/need.h"
#include "sentinel/node/own_server.h"
#include "sentinel/route.h"

#define ADDRESS_MS 10000 /* between two checks of the address */

void
node_address_learn(struct sentinel *s, const char *other_ip)
{
    struct node *n = s->node;
    char ip[INET6_ADDRSTRLEN];
    if (n->announces_ip || !route_source(other_ip, ip) || strcmp(ip, n->self.ip) == 0)
        return;
    log_notice("other nodes reach this one at %s", ip);
    snprintf(n->self.ip, sizeof n->self.ip, "%s", ip);
    need_replace(&s->settings.announce_ip, ip);
    if (n->state != NODE_ALONE)
        return; /* node_enter writes the address into the map */
    stored_map_find(&n->map, s->id)[0] = n->self;
    own_server_update_map(s);
}

void
node_address_relearn(struct sentinel *s, const char *other_ip)
{
    const char *own = s->node->self.ip;
    char ip[INET6_ADDRSTRLEN];
    bool has_own = route_source(own, ip) && strcmp(ip, own) == 0;
    bool is_loopback = strncmp(other_ip, "127.", 4) == 0 || strcmp(other_ip, "::1") == 0;
    if (!has_own && !is_loopback)
        node_address_learn(s, other_ip);
}

void
node_address_check(struct sentinel *s, const struct stored_map *r)
{
    for (unsigned i = 0; i < r->count; i++) {
        if (strcmp(r->nodes[i].id, s->id) != 0 && r->nodes[i].ip[0]) {
            node_address_learn(s, r->nodes[i].ip);
            return;
        }
    }
    const char *former = s->node->self.ip;
    char ip[INET6_ADDRSTRLEN];
    if (s->node->state == NODE_ALONE || s->node->announces_ip || !former[0])
        return;
    if (route_source(former, ip))
        node_address_relearn(s, former);
    else
        log_warning("this node has lost its address %s, and cannot find out its new one: set "
                    "cluster-announce-ip",
            former);
}

/* The machine may have got another address. */
void
node_address_turn(struct sentinel *s)
{
    struct node *n = s->node;
    const struct stored_node *own = stored_map_find(&n->map, s->id);
    if (n->announces_ip || clock_ms() - n->looked_ms < ADDRESS_MS)
        return;
    n->looked_ms = clock_ms();
    node_address_check(s, &n->map);
    if (n->state != NODE_MEMBER || !own || strcmp(own->ip, n->self.ip) == 0)
        return;
    n->state = NODE_JOINS; /* it writes its entry again */
    if (s->groups)
        group_remove(s->groups);
}
