/* cmd_kvstash_map.c - KVSTASH MAP generation text, which installs the agent's cluster map in the
 * server.
 *
 * The reply +OK guarantees that no running command was checked against an older map. So a slot that
 * the new map takes from this node may then be given to another.
 *
 * If the command's worker dies, the agent sends the command again, perhaps with the map that is
 * already current.
 *
 * Process: workers. Locks: CONFIG, while the map is written.
 */
#include "replication/cluster/cmd_kvstash_map.h"

#include "lib/base/crc.h"
#include "lib/base/decimal.h"
#include "replication/cluster/cluster_change.h"
#include "replication/cluster/cluster_text.h"
#include "replication/cluster/handover.h"
#include "replication/cluster/slot_saves.h"
#include "runtime/observe/slot_usage.h"

/* Does this node or its primary own the slot? */
static bool
has(const struct cluster_map_sh *m, unsigned slot)
{
    unsigned owner = m->owner[slot];
    return owner != CLUSTER_NOBODY &&
        (owner == m->myself || owner == cluster_map_myself(m)->master);
}

static bool
read_map(struct cmd *c, const struct cluster_map_sh *old, struct cluster_map_sh *new)
{
    char error[CLUSTER_ERROR_MAX];
    int64_t generation = 0;
    if (!cluster_text_read(new, cmd_arg(c, 3), cmd_arg_len(c, 3), error)) {
        cmd_error(c, "ERR %s", error);
        return false;
    }
    decimal_read(cmd_arg(c, 2), cmd_arg_len(c, 2), &generation); /* already validated */
    new->generation = (uint64_t)generation;
    cluster_map_set_link_times(old, new);
    if (old)
        handover_carry(old, new);
    slot_saves_note_map(c->engine, old, new);
    for (unsigned slot = 0; slot < CLUSTER_SLOTS && old; slot++)
        if (has(new, slot) && !has(old, slot))
            slot_usage_forget(c->engine, slot); /* it may have been here before */
    return true;
}

/* False: an error was replied. */
static bool
begin(struct cmd *c, uint64_t generation)
{
    const struct cluster_sh *s = cluster_shared(c->engine->control);
    uint64_t now = atomic_load(&s->now);
    const struct cluster_map_sh *m = &s->map[now % 2]; /* unchanged during this turn */
    if (now == 0 || generation > m->generation)
        return true;
    bool same = generation == m->generation && cmd_arg_len(c, 3) == m->text_bytes &&
        crc64(0, cmd_arg(c, 3), cmd_arg_len(c, 3)) == m->text_crc;
    if (same)
        cluster_change_await(c);
    else
        cmd_error(c, "STALE %lu", (unsigned long)m->generation);
    return same;
}

void
cmd_kvstash_map(struct cmd *c)
{
    int64_t generation;
    if (!cluster_is_on(c) ||
        !cmd_arg_int_range(
            c, 2, 1, INT64_MAX, &generation, "ERR The generation must be a positive integer"))
        return;
    if (cmd_arg_len(c, 3) > CLUSTER_TEXT_MAX) {
        cmd_error(c, "ERR The cluster map is longer than %u bytes", CLUSTER_TEXT_MAX);
        return;
    }
    if ((c->session->awaits || begin(c, (uint64_t)generation)) && cluster_change(c, read_map))
        resp_out_ok(c->out);
}
