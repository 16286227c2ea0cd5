/* emptied.h - a replica is empty because it has no copy of its primary.
 *
 * Either its first full sync has not come, or one has deleted its data and not loaded others. In
 * both cases it cannot tell whether a key exists, and has nothing to save.
 *
 * In the second case its files still have the former data, perhaps the only copy. So it begins no
 * rewrite either. That state ends with the next full sync, a promotion, or a start from files.
 * Unless a full sync continues those data, the persister keeps the files before it writes others.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_REPLICA_EMPTIED_H
#define KVSTASH_REPLICA_EMPTIED_H

#include "replication/replica/replica.h"

#define EMPTIED_TEXT "LOADING This replica has no data until a full sync from its primary is done"

/* Either case. The copy of an empty primary is a copy, also after a start from its files. */
static inline bool
emptied_awaits_copy(const struct shm_region *region)
{
    const struct control_sh *c = region->shared;
    const struct replica_sh *r = replica_shared(c);
    if (atomic_load(&r->upstream.data) != UPSTREAM_DATA_NONE || !replica_role(r).host[0] ||
        history_loaded(&r->history, control_changes(c)))
        return false;
    for (unsigned shard = 0; shard < region->nshards; shard++)
        for (unsigned db = 0; db < region->databases; db++)
            if (*(volatile uint64_t *)&shm_region_dbroot(region, shard, db)->tree.count != 0)
                return false;
    return true;
}

/* The second case. A load clears the history with the data. history_sh.loaded then records
 * where those ended. */
static inline bool
emptied_by_full_sync(const struct control_sh *c)
{
    const struct replica_sh *r = replica_shared(c);
    return atomic_load(&r->upstream.data) == UPSTREAM_DATA_NONE &&
        atomic_load(&r->history.now) != 0 && history_get(&r->history).count == 0;
}

/* A bit of persist_sh.other_log: the log has data that a full sync has deleted. Unlike bit 0, a
 * successful load clears it. */
#define EMPTIED_LOG 2u

/* Such a log is to be kept even if a load succeeds. */
static inline void
emptied_keep_log(struct persist_sh *p)
{
    uint32_t expected = EMPTIED_LOG;
    atomic_compare_exchange_strong(&p->other_log, &expected, EMPTIED_LOG | 1);
}

#endif
