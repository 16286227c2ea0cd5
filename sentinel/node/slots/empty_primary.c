/* empty_primary.c - see empty_primary.h. */
#include "sentinel/node/slots/empty_primary.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/log/log.h"
#include "lib/base/slot_set.h"
#include "sentinel/node/own_server.h"
#include "sentinel/node/map_edit.h"
#include "sentinel/node/node_primaries.h"
#include "sentinel/lines.h"

#define QUIET_MS 3000 /* without a new map; redis-cli --cluster reshard has ended by then */

/* A slot of the group; -1: it has none. */
static int
find_slot(const struct stored_map *r, const char *group)
{
    int slot = STORED_MAP_SLOTS - 1;
    while (
        slot >= 0 && (!stored_map_owner(r, slot) || strcmp(stored_map_owner(r, slot), group) != 0))
        slot--;
    return slot;
}

/* Does the group import slots or have leftovers, or is any slot migrating key by key? redis-cli
 * sends SETSLOT NODE for each such slot to all nodes that were primaries when it began, and a
 * server that becomes a replica closes its connections. */
static bool
is_moving(const struct stored_map *r, const char *group)
{
    const struct slot_set *left = stored_map_leftovers(r, group);
    return r->marked > 0 || (left && slot_set_count(left) > 0);
}

/* Returns the group that now owns this group's last slot. NULL: there is none, or it is too
 * early. */
static const char *
find_new_owner(const struct sentinel *s, const struct stored_map *r)
{
    const struct node *n = s->node;
    const struct stored_node *own = stored_map_find(r, s->id);
    if (!own || !node_is_primary(s) || strcmp(own->group, n->served) != 0 ||
        find_slot(r, own->group) >= 0 || is_moving(r, own->group))
        return NULL;
    return stored_map_owner(r, n->served_slot);
}

static const char *
join(struct sentinel *s, struct stored_map *r, void *arg)
{
    char group[SENTINEL_ID + 1], id[SENTINEL_ID + 1];
    const char *new_owner = find_new_owner(s, r);
    (void)arg;
    if (!new_owner)
        return "the cluster has changed meanwhile";
    memcpy(group, new_owner, sizeof group); /* each stored_map_move may shift the map's entries */
    for (unsigned i = 0; i < r->count;) {
        if (strcmp(r->nodes[i].group, s->node->served) != 0) {
            i++;
            continue;
        }
        memcpy(id, r->nodes[i].id, sizeof id);
        stored_map_move(r, id, group);
        i = 0;
    }
    return NULL;
}

static void
joined(struct sentinel *s, void *arg, const char *wrong)
{
    const struct stored_node *own = stored_map_find(&s->node->map, s->id);
    const struct stored_node *primary = own ? node_primary(s, own->group) : NULL;
    (void)arg;
    if (!wrong && primary)
        log_notice(
            "this primary has no slots left and becomes a replica of %s, which took its last slot",
            primary->id);
}

/* Handles the reply to INFO keyspace, which lists only databases that have keys. */
static void
counted(void *arg, const struct resp_value *v)
{
    struct sentinel *s = arg;
    size_t len;
    if (v->type == RESP_BULK && !lines_value(v->text, "db0", &len) &&
        find_new_owner(s, &s->node->map))
        map_edit_guarded(s, s->node->served, join, joined, NULL);
}

void
empty_primary_note_map(struct sentinel *s)
{
    struct node *n = s->node;
    if (!n->migrates || n->map.revision == n->served_revision)
        return;
    const struct stored_node *own = stored_map_find(&n->map, s->id);
    int slot = own ? find_slot(&n->map, own->group) : -1;
    n->served_revision = n->map.revision;
    n->emptied_ms = clock_ms();
    if (slot < 0) {
        if (!stored_map_owner(&n->map, n->served_slot))
            n->served[0] = '\0'; /* the last slot is unassigned */
        return;
    }
    memcpy(n->served, own->group, sizeof n->served);
    n->served_slot = slot;
}

void
empty_primary_note_delslots(struct sentinel *s)
{
    s->node->served[0] = '\0';
    s->node->served_revision = 0;
    empty_primary_note_map(s); /* the node may have kept other slots */
}

void
empty_primary_turn(struct sentinel *s)
{
    struct node *n = s->node;
    if (!n->migrates) {
        n->served[0] = '\0';
        n->served_revision = 0;
        return;
    }
    empty_primary_note_map(s); /* the setting may just have been turned on */
    if (n->state != NODE_MEMBER || !own_server_peer(s) || clock_ms() - n->emptied_ms < QUIET_MS)
        return;
    n->emptied_ms = clock_ms();
    if (find_new_owner(s, &n->map))
        peer_ask(own_server_peer(s), counted, s, "INFO", "keyspace", NULL);
}
