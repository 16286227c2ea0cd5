/* evict_state.h - a process's private eviction state, and its time budget for each turn.
 *
 * Only the evict modules include this. The module also implements evict_turn and evict_close.
 *
 * Process: workers, housekeeper. Locks: may take CONFIG. Crash: all of it is private.
 */
#ifndef KVSTASH_MEMORY_EVICT_STATE_H
#define KVSTASH_MEMORY_EVICT_STATE_H

#include "runtime/memory/evict_account.h"
#include "runtime/memory/evict_policy.h"
#include "runtime/memory/evict_pool.h"

#define EVICT_PATIENCE_US 50u /* for one shard's lock; then another shard's turn */

/* Keys that share one policy: those of a database in database-limit, or those of all others. */
struct evict_group {
    const struct evict_rule *policy; /* that the pool was filled by */
    const struct database_limit *of; /* NULL: all others */
    struct evict_pool pool;
    struct evict_account account; /* for the database's limit; without `of`, for maxmemory */
};

struct evict {
    struct evict_group
        groups[1 + DATABASE_LIMITS_MAX]; /* all others, then as in exec_state.limits */
    unsigned ngroups;
    uint64_t limits_seen;      /* exec_state's, when the groups were made */
    bool counted;              /* this turn has seen that no shard waits for its accounts */
    struct evict_group *group; /* whose keys are being evicted */
    enum evict_reason reason;  /* the limit that demands it */
    uint64_t victim_bytes;     /* the mean size in the last transaction; 0: evict one key next */
    unsigned reclaim_shard;
    struct buf name;
    int64_t spent_ns;      /* in this turn */
    uint64_t buffer_bytes; /* of this worker's clients: the least since it last measured for them */
    /* In a cluster: a recent count of the evictable keys in shards 0 to i, and draws from it. */
    uint64_t keys_through[SHM_SHARDS_MAX];
    unsigned shard_draws;
};

/* Creates e->evict, and updates it after a change of parameters. False: no private memory. */
bool evict_state_open(struct engine *e);
/* How long one turn of the loop may evict, by maxmemory-eviction-tenacity. */
int64_t evict_turn_ns(const struct engine *e);
/* Has the monotonic clock reached until_ns? Also reports progress to the watchdog. */
bool evict_is_late(const struct engine *e, int64_t until_ns);

#endif
