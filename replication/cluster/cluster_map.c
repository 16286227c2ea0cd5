/* cluster_map.c - see cluster_map.h. */
#include "replication/cluster/cluster_map.h"

#include <string.h>
#include <strings.h>

#include "lib/base/clock.h"
#include "lib/topology/slot_rules.h"

bool
cluster_map_handover_is_late(const struct cluster_map_sh *m)
{
    return m->handover_ms != 0 && clock_ms() - m->handover_ms >= SLOT_HANDOVER_MS;
}

/* Sets the bits of `own` for the range's slots that are neither migrating nor in handover. */
static void
settle_own(struct cluster_map_sh *m, const struct cluster_range *r)
{
    for (unsigned slot = r->from; slot <= r->to; slot++)
        if (m->other[slot] == CLUSTER_NOBODY && !cluster_map_in_handover(m, slot))
            m->own[slot / 64] |= 1ull << (slot % 64);
}

/* Counts by ranges for speed: after each migration, however small, every node recounts all
 * slots. */
static void
settle_slots(struct cluster_map_sh *m)
{
    struct cluster_range r;
    for (unsigned from = 0; cluster_map_range(m, from, CLUSTER_NOBODY, &r); from = r.to + 1) {
        struct cluster_node_sh *n = &m->node[r.owner];
        uint16_t count = (uint16_t)(r.to - r.from + 1);
        if (n->slots == 0) {
            n->first_slot = (uint16_t)r.from;
            m->masters++;
        }
        n->slots += count;
        m->assigned += count;
        m->fail += n->flags & CLUSTER_FAIL ? count : 0;
        m->lost += (n->flags & CLUSTER_FAIL) && !n->has_successor ? count : 0;
        m->pfail += (n->flags & (CLUSTER_FAIL | CLUSTER_PFAIL)) == CLUSTER_PFAIL ? count : 0;
        if (r.owner == m->myself)
            settle_own(m, &r);
    }
}

/* Finds the node in the old map, where it usually has the same index. */
static const struct cluster_node_sh *
find_before(const struct cluster_map_sh *old, unsigned place, const char *id)
{
    if (place < old->nodes && memcmp(old->node[place].id, id, CLUSTER_ID) == 0)
        return &old->node[place];
    unsigned node = cluster_map_find(old, id, CLUSTER_ID);
    return node == CLUSTER_NOBODY ? NULL : &old->node[node];
}

void
cluster_map_set_link_times(const struct cluster_map_sh *old, struct cluster_map_sh *new)
{
    int64_t now = clock_wall_ms();
    for (unsigned i = 0; i < new->nodes; i++) {
        struct cluster_node_sh *n = &new->node[i];
        const struct cluster_node_sh *before = old ? find_before(old, i, n->id) : NULL;
        if (n->connected && i != new->myself)
            n->met_ms = before && before->met_ms ? before->met_ms : now;
    }
}

void
cluster_map_derive(struct cluster_map_sh *m)
{
    m->masters = m->assigned = m->pfail = m->fail = m->lost = 0;
    memset(m->own, 0, sizeof m->own);
    for (unsigned i = 0; i < m->nodes; i++) {
        m->node[i].slots = m->node[i].first_slot = m->node[i].replicas = 0;
        m->node[i].replica = m->node[i].next_replica = CLUSTER_NOBODY;
    }
    settle_slots(m);
    for (unsigned i = m->nodes; i-- > 0;) {
        struct cluster_node_sh *n = &m->node[i];
        if (n->master == CLUSTER_NOBODY)
            continue;
        struct cluster_node_sh *master = &m->node[n->master];
        n->next_replica = master->replica;
        master->replica = (uint16_t)i;
        master->replicas++;
    }
}

unsigned
cluster_map_find(const struct cluster_map_sh *m, const char *id, size_t len)
{
    for (unsigned i = 0; len == CLUSTER_ID && i < m->nodes; i++)
        if (strncasecmp(m->node[i].id, id, CLUSTER_ID) == 0)
            return i;
    return CLUSTER_NOBODY;
}

bool
cluster_map_range(
    const struct cluster_map_sh *m, unsigned from, unsigned owner, struct cluster_range *range)
{
    while (from < CLUSTER_SLOTS &&
        (m->owner[from] == CLUSTER_NOBODY || (owner != CLUSTER_NOBODY && m->owner[from] != owner)))
        from++;
    if (from == CLUSTER_SLOTS)
        return false;
    *range = (struct cluster_range){.from = from, .to = from, .owner = m->owner[from]};
    while (range->to + 1 < CLUSTER_SLOTS && m->owner[range->to + 1] == range->owner)
        range->to++;
    return true;
}
