/* startup_load.h - checks whether a server is still loading its own data files after a start.
 *
 * Until it has finished, votes_describe reports it as empty, although it may have the newest data
 * of its group.
 *
 * Process: workers. Locks: none.
 */
#ifndef KVSTASH_REPLICA_STARTUP_LOAD_H
#define KVSTASH_REPLICA_STARTUP_LOAD_H

#include "replication/replica/votes.h"
#include "runtime/server/loading.h"
#include "runtime/server/order.h"

/* True until a start has loaded its files and the replicator has taken their data over. A full sync
 * and DEBUG RELOAD do not count. Call it before votes_describe: the load may end in between. */
static inline bool
startup_load_is_running(const struct control_sh *c)
{
    if (loading_is_partial(&c->loading))
        return !order_is_open(order_of(c, ORDER_RELOAD));
    return atomic_load(&votes_shared(c)->from_files) &&
        atomic_load(&replica_shared(c)->upstream.data) == UPSTREAM_DATA_COPIED;
}

#endif
