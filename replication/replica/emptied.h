/* emptied.h - has a full sync deleted this replica's data, and not loaded others?
 *
 * Its files then still have the former data, perhaps the only copy. So it begins no save and no
 * rewrite by itself. The state ends with the next full sync, a promotion, or a start from files.
 *
 * Process: any. Locks: none.
 */
#ifndef KVSTASH_REPLICA_EMPTIED_H
#define KVSTASH_REPLICA_EMPTIED_H

#include "replication/replica/replica.h"

/* A load clears the history with the data. history_sh.loaded then says where those ended. */
static inline bool
emptied_by_full_sync(const struct control_sh *c)
{
    const struct replica_sh *r = replica_shared(c);
    return atomic_load(&r->leader.data) == LEADER_DATA_NONE && atomic_load(&r->history.now) != 0 &&
        history_get(&r->history).count == 0;
}

#endif
