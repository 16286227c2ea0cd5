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
#include "runtime/server/check.h"

/* The cluster's answers, from a folder above this one. */
struct exec_cluster {
    /* Under the locks of the command's keys, or of all that EXEC will run: are they here? False: an
     * error was replied, or the transaction wants the command to run again. */
    bool (*has_keys)(struct cmd *c);
    /* Under the locks, too: why may a script not call the command? NULL: it may. *slot is that of the
     * script's other keys, -1: there are none yet; NULL: they need not have the same. */
    const char *(*refuses_call)(struct cmd *c, int *slot);
    /* Does another node serve the position's slot? A key there is on its way here, or was left behind:
     * clients do not see it, and this node neither expires nor evicts it. Any process, without locks. */
    bool (*is_elsewhere)(const struct engine *e, uint64_t position);
    /* How many such keys are there, and how many in one shard? */
    uint64_t (*count_elsewhere)(const struct engine *e);
    uint64_t (*count_elsewhere_in)(const struct engine *e, unsigned shard);
    /* MIGRATE may have left a copy of the key at another node (cluster/in_doubt.h). */
    void (*note_in_doubt)(const struct engine *e, uint64_t position);
    const struct fanout *fanout; /* fanout.h */
};

/* is_elsewhere, also outside a cluster. */
static inline bool
exec_slots_is_elsewhere(const struct engine *e, uint64_t position)
{
    return e->exec.cluster && e->exec.cluster->is_elsewhere(e, position);
}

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
