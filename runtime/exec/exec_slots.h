/* exec_slots.h - a node of a cluster asks of each request whether it has the slot of its keys.
 *
 * Most requests are for slots that the node has for itself, and are not asked any more than that: a
 * bit for each slot tells (exec_state's own_slots), and the slot is the beginning of the key's
 * position, which is known by then. The check `slot` has the whole answer (cluster/cluster_route.h).
 *
 * While a slot moves, its keys are on two nodes. Then what the check has found may be over when the
 * command takes its locks, so it is asked again under them.
 *
 * Process: workers. Locks: as told.
 */
#ifndef KVSTASH_EXEC_EXEC_SLOTS_H
#define KVSTASH_EXEC_EXEC_SLOTS_H

#include "runtime/exec/exec.h"
#include "runtime/exec/exec_cluster.h"
#include "runtime/server/check.h"

/* Has this node the position's slot for itself, and serves it? Only in a cluster. */
static inline bool
exec_slots_has(const struct exec_state *x, uint64_t position)
{
    unsigned slot = shm_table_keyslot(position);
    return x->own_slots[slot / 64] >> (slot % 64) & 1;
}

/* Must the check `slot` look at the request? Only in a cluster. */
APART bool exec_slots_must_ask(const struct check_request *q);

/* Runs a command whose keys the check has found, though they may go: asks once more before the
 * command's function. */
APART enum exec_result exec_slots_run(struct cmd *c);

#endif
