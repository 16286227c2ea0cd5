/* emptied.c - see emptied.h. */
#include "sentinel/node/slots/emptied.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/slot_set.h"
#include "sentinel/node/home.h"
#include "sentinel/node/node_change.h"
#include "sentinel/node/node_leaders.h"
#include "sentinel/lines.h"

#define QUIET_MS 3000 /* without a new roster; redis-cli --cluster reshard has ended by then */

/* A slot of the group; -1: it has none. */
static int
find_slot(const struct roster *r, const char *group)
{
    int slot = ROSTER_SLOTS - 1;
    while (slot >= 0 && (!roster_owner(r, slot) || strcmp(roster_owner(r, slot), group) != 0))
        slot--;
    return slot;
}

/* Slots may be on their way to the group, or have left keys there. redis-cli says of each that moves key by key
 * who got it, to all that were masters at first; and a server that becomes a replica closes its connections. */
static bool
is_moving(const struct roster *r, const char *group)
{
    const struct slot_set *left = roster_leftovers(r, group);
    return r->marked > 0 || (left && slot_set_count(left) > 0);
}

/* The group that has the own one's last slot now. NULL: there is none, or it is too early. */
static const char *
find_heir(const struct sentinel *s, const struct roster *r)
{
    const struct node *n = s->node;
    const struct roster_node *own = roster_find(r, s->id);
    if (!own || !node_leads(s) || strcmp(own->group, n->served) != 0 ||
        find_slot(r, own->group) >= 0 || is_moving(r, own->group))
        return NULL;
    return roster_owner(r, n->served_slot);
}

static const char *
join(struct sentinel *s, struct roster *r, void *arg)
{
    char group[SENTINEL_ID + 1], id[SENTINEL_ID + 1];
    const char *heir = find_heir(s, r);
    (void)arg;
    if (!heir)
        return "the cluster has changed meanwhile";
    memcpy(group, heir, sizeof group); /* places in the roster change with each node that goes */
    for (unsigned i = 0; i < r->count;) {
        if (strcmp(r->nodes[i].group, s->node->served) != 0) {
            i++;
            continue;
        }
        memcpy(id, r->nodes[i].id, sizeof id);
        roster_move(r, id, group);
        i = 0;
    }
    return NULL;
}

static void
joined(struct sentinel *s, void *arg, const char *wrong)
{
    const struct roster_node *own = roster_find(&s->node->roster, s->id);
    const struct roster_node *master = own ? node_leader(s, own->group) : NULL;
    (void)arg;
    if (!wrong && master)
        log_notice(
            "this primary has no slots left and becomes a replica of %s, which took its last slot",
            master->id);
}

/* INFO of the own server's keys has come: it names only databases that have some. */
static void
counted(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    size_t len;
    if (v->type == RESP_BULK && !lines_value(v->text, "db0", &len) &&
        find_heir(s, &s->node->roster))
        node_change_led(s, s->node->served, join, joined, NULL);
}

void
emptied_look(struct sentinel *s)
{
    struct node *n = s->node;
    if (!n->migrates || n->roster.revision == n->served_revision)
        return;
    const struct roster_node *own = roster_find(&n->roster, s->id);
    int slot = own ? find_slot(&n->roster, own->group) : -1;
    n->served_revision = n->roster.revision;
    n->emptied_ms = clock_ms();
    if (slot < 0) {
        if (!roster_owner(&n->roster, n->served_slot))
            n->served[0] = '\0'; /* nobody got it */
        return;
    }
    memcpy(n->served, own->group, sizeof n->served);
    n->served_slot = slot;
}

void
emptied_by_order(struct sentinel *s)
{
    s->node->served[0] = '\0';
    s->node->served_revision = 0;
    emptied_look(s); /* the node may have kept other slots */
}

void
emptied_turn(struct sentinel *s)
{
    struct node *n = s->node;
    if (!n->migrates) {
        n->served[0] = '\0';
        n->served_revision = 0;
        return;
    }
    emptied_look(s); /* the setting may just have been turned on */
    if (n->state != NODE_MEMBER || !home_peer(s) || clock_ms() - n->emptied_ms < QUIET_MS)
        return;
    n->emptied_ms = clock_ms();
    if (find_heir(s, &n->roster))
        peer_ask(home_peer(s), counted, s, "INFO", "keyspace", NULL);
}
