/* exec_cluster.h - the callbacks through which commands, expiry and eviction query the cluster
 * code, which is a higher layer.
 *
 * Process: any. Locks: as each function says.
 */
#ifndef KVSTASH_EXEC_EXEC_CLUSTER_H
#define KVSTASH_EXEC_EXEC_CLUSTER_H

#include "runtime/server/engine.h"

struct cmd;
struct session;

struct exec_cluster {
    /* Are the command's keys on this node? Needs their locks; for EXEC those of all queued
     * commands. False: an error was replied, or the transaction wants the command to run again. */
    bool (*has_keys)(struct cmd *c);
    /* Returns why a script may not call the command. Needs the locks too. NULL: it may. *slot is
     * the slot of the script's other keys, or -1 if there are none yet; pass NULL if they may have
     * different slots. */
    const char *(*refuses_call)(struct cmd *c, int *slot);
    /* Does another node serve the position's slot? A key there is moving here, or was left behind:
     * clients do not see it, and this node neither expires nor evicts it. Needs no lock. */
    bool (*is_elsewhere)(const struct engine *e, uint64_t position);
    /* The same for a replica too, whose keys are never `elsewhere`. */
    bool (*is_of_other_shard)(const struct engine *e, uint64_t position);
    /* Does the position's slot move key by key, so that each of two nodes has some keys? Needs no lock. */
    bool (*is_split)(const struct engine *e, uint64_t position);
    /* Writes the error that redirects the client to the node to which a key has just moved. */
    void (*redirect)(
        struct engine *e, const struct session *s, uint64_t position, char *error, size_t room);
    /* How many keys of other nodes are here, and how many in one shard? */
    uint64_t (*count_elsewhere)(const struct engine *e);
    uint64_t (*count_elsewhere_in)(const struct engine *e, unsigned shard);
    /* MIGRATE may have left a copy of the key at another node (cluster/in_doubt.h). */
    void (*note_in_doubt)(const struct engine *e, uint64_t position);
    const struct fanout *fanout; /* fanout.h */
};

/* is_elsewhere; false outside a cluster. */
static inline bool
exec_cluster_is_elsewhere(const struct engine *e, uint64_t position)
{
    return e->exec.cluster && e->exec.cluster->is_elsewhere(e, position);
}

/* is_split; false outside a cluster. */
static inline bool
exec_cluster_is_split(const struct engine *e, uint64_t position)
{
    return e->exec.cluster && e->exec.cluster->is_split(e, position);
}

/* count_elsewhere_in; 0 outside a cluster. */
static inline uint64_t
exec_cluster_count_elsewhere_in(const struct engine *e, unsigned shard)
{
    return e->exec.cluster ? e->exec.cluster->count_elsewhere_in(e, shard) : 0;
}

#endif
