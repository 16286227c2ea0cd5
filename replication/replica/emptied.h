/* emptied.h - has a full sync deleted this replica's data, and not loaded others?
 *
 * Its files then still have the former data, perhaps the only copy. So it begins no save and no
 * rewrite by itself. The state ends with the next full sync, a promotion, or a start from files.
 * Unless a full sync continues those data, the persister keeps the files before it writes others.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_REPLICA_EMPTIED_H
#define KVSTASH_REPLICA_EMPTIED_H

#include "replication/replica/replica.h"

/* A load clears the history with the data. history_sh.loaded then records where those ended. */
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
