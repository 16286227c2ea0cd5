/* cluster_unblock.c - see cluster_unblock.h. */
#include "replication/cluster/cluster_unblock.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/keyslot.h"
#include "runtime/clients/clients.h"
#include "runtime/clients/subscriptions.h"
#include "runtime/clients/waiting.h"
#include "replication/cluster/cluster.h"
#include "replication/cluster/cluster_address.h"
#include "runtime/call/command_table.h"

/* The generation of the map against which this worker last checked its subscribers. */
static _Atomic uint64_t *
checked_generation(const struct engine *e)
{
    return part_of_worker(e->control, PART_cluster, e->slot);
}

/* Does this node serve the slot's channels, and with READONLY its reads? */
static bool
is_of_group(const struct cluster_map_sh *m, unsigned slot)
{
    unsigned owner = m->owner[slot];
    return owner != CLUSTER_NOBODY &&
        (owner == m->myself || owner == cluster_map_myself(m)->master);
}

/* ---- blocked clients ------------------------------------------------------------------------- */

static bool
only_reads(const struct session *s)
{
    const struct command_row *row = command_find_full(s->last_command, strlen(s->last_command));
    return (s->flags & SESSION_READONLY) && row && !(row->flags & CMD_WRITE);
}

void
cluster_unblock_redirect(
    struct engine *e, const struct session *s, uint64_t position, char *error, size_t room)
{
    const struct cluster_map_sh *m = e->map;
    const unsigned slot = shm_table_keyslot(position);
    const bool is_own = m->owner[slot] == m->myself;
    const unsigned to = is_own ? m->other[slot] : m->owner[slot];
    char own[CLUSTER_HOST_MAX];
    if (to != CLUSTER_NOBODY)
        snprintf(error, room, "%s %u %s:%u", is_own ? "ASK" : "MOVED", slot,
            cluster_address_endpoint(e, &m->node[to], s, own),
            cluster_address_port(&m->node[to], s));
    else if (is_own) /* the move has been cancelled since */
        snprintf(error, room, "TRYAGAIN The slot is being migrated to another node");
    else
        snprintf(error, room, "CLUSTERDOWN Hash slot not served");
}

static bool
must_unblock(struct engine *e, struct session *s, uint64_t position, char error[WAITING_ERROR_MAX])
{
    const struct cluster_map_sh *m = e->map;
    unsigned slot = shm_table_keyslot(position);
    if (cluster_is_down(e)) {
        snprintf(error, WAITING_ERROR_MAX, "CLUSTERDOWN The cluster is down");
        return true;
    }
    if (m->owner[slot] == m->myself ||
        (is_of_group(m, slot) ? only_reads(s) : m->other[slot] != CLUSTER_NOBODY))
        return false;
    cluster_unblock_redirect(e, s, position, error, WAITING_ERROR_MAX);
    return true;
}

/* ---- subscribers ----------------------------------------------------------------------------- */

static bool
has_left(struct engine *e, const char *channel, size_t len)
{
    const unsigned slot = keyslot_of(channel, len);
    return !is_of_group(e->map, slot) && e->map->other[slot] == CLUSTER_NOBODY;
}

static void
send_sunsubscribe(struct engine *e, struct session *s, const char *channel, size_t len)
{
    struct buf b;
    struct resp_out out = {.buf = &b, .version = s->resp};
    buf_init(&b);
    resp_out_push(&out, 3);
    resp_out_bulk_str(&out, "sunsubscribe");
    resp_out_bulk(&out, channel, len);
    resp_out_int(&out, s->listens[CHANNELS_SHARD].count);
    if (buf_failed(&b))
        s->flags |= SESSION_CLOSE_NOW; /* it would wait for messages that never come */
    else
        e->hooks.push(e->hooks.arg, s, buf_head(&b), buf_pending(&b));
    buf_destroy(&b);
    clients_update(e, s);
}

/* ---- both ------------------------------------------------------------------------------------ */

void
cluster_unblock(struct engine *e)
{
    if (!e->map)
        return;
    waiting_judge(e, must_unblock);
    uint64_t generation = e->map->generation;
    if (atomic_load_explicit(checked_generation(e), memory_order_relaxed) == generation)
        return;
    if (subscriptions_drop(e, CHANNELS_SHARD, has_left, send_sunsubscribe))
        atomic_store_explicit(checked_generation(e), generation, memory_order_relaxed);
}
