/* cmd_cluster_keys.c - CLUSTER KEYSLOT, COUNTKEYSINSLOT, GETKEYSINSLOT: slots and the keys in them.
 *
 * The keys of a slot lie together, in one shard, because their positions begin with it.
 *
 * Process: workers. Locks: the slot's shard.
 */
#include "lib/base/keyslot.h"
#include "replication/cluster/cluster.h"
#include "replication/cluster/cmd_cluster.h"
#include "runtime/call/cmd.h"
#include "runtime/exec/cmd_enter.h"
#include "runtime/exec/departure.h"
#include "runtime/exec/exec_tx.h"

void
cmd_cluster_keyslot(struct cmd *c)
{
    if (cluster_is_on(c))
        resp_out_int(c->out, keyslot_of(cmd_arg(c, 2), cmd_arg_len(c, 2)));
}

void
cmd_cluster_countkeys(struct cmd *c)
{
    int64_t slot;
    if (!cluster_is_on(c) || !cmd_arg_int(c, 2, &slot))
        return;
    if (slot < 0 || slot >= CLUSTER_SLOTS) {
        cmd_error(c, "ERR Invalid slot");
        return;
    }
    resp_out_int(c->out, departure_slot_keys(c->engine, (unsigned)slot));
}

struct listing {
    struct cmd *cmd;
    uint64_t slot;
    uint64_t left; /* keys that are still wanted */
    size_t n;
};

static void
list_key(void *arg, uint64_t position, struct shm_place *p)
{
    struct listing *l = arg;
    struct string_view name;
    if (l->left == 0 || shm_table_keyslot(position) != l->slot)
        return;
    type_string_view_key(&name, l->cmd->engine->region, p->entry);
    cmd_out_view(l->cmd, &name);
    l->left--;
    l->n++;
}

void
cmd_cluster_getkeys(struct cmd *c)
{
    struct shm_region *r = c->engine->region;
    int64_t slot, most;
    if (!cluster_is_on(c) || !cmd_arg_int(c, 2, &slot) || !cmd_arg_int(c, 3, &most))
        return;
    if (slot < 0 || slot >= CLUSTER_SLOTS || most < 0) {
        cmd_error(c, "ERR Invalid slot or number of keys");
        return;
    }
    struct listing l = {.cmd = c, .slot = (uint64_t)slot, .left = (uint64_t)most};
    uint64_t cursor = shm_table_keyslot_begin(l.slot);
    unsigned shard = shm_region_shard(r, cursor);
    if (c->inside && !shm_tx_holds(c->tx, shard)) {
        exec_tx_need_shard(c->engine, shard);
        return;
    }
    if (!cmd_enter_read(c, shard))
        return;
    struct shm_tree t = shm_tree_of_db(r, shard, 0);
    struct resp_deferred place = resp_out_deferred_begin(c->out);
    while (l.left > 0 && shm_table_keyslot(cursor) == l.slot &&
        shm_table_scan(&t, &cursor, list_key, &l))
        cmd_progress(c);
    resp_out_deferred_array(c->out, place, l.n);
    if (!c->inside)
        cmd_leave_read(c);
}
