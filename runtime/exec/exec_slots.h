/* exec_slots.h - checks for each request whether this cluster node serves the slot of its keys.
 *
 * Most requests are for slots that this node alone serves, and need only one bit
 * (exec_state.own_slots). The slot is the first bits of the key's position (its hash in the index),
 * which is known by then. The check `slot` of server/tbl_checks.h handles all other requests
 * (cluster/cluster_route.h).
 *
 * While a slot moves, its keys are on two nodes. A key may then leave between the check and the
 * command's locks, so the check runs again under them.
 *
 * Process: workers. Locks: as each function says.
 */
#ifndef KVSTASH_EXEC_EXEC_SLOTS_H
#define KVSTASH_EXEC_EXEC_SLOTS_H

#include "runtime/exec/exec.h"
#include "runtime/exec/exec_cluster.h"
#include "runtime/server/check.h"

/* Does this node alone serve the position's slot? Only in a cluster. */
static inline bool
exec_slots_has(const struct exec_state *x, uint64_t position)
{
    unsigned slot = shm_table_keyslot(position);
    return x->own_slots[slot / 64] >> (slot % 64) & 1;
}

/* Must the check `slot` look at the request? Only in a cluster. */
APART bool exec_slots_must_ask(const struct check_request *q);

/* Runs a command whose keys the check has found in a moving slot. It checks them again under the
 * locks, before the command's function. */
APART enum exec_result exec_slots_run(struct cmd *c);

#endif
