/* evict_state.h - what a process remembers between evictions, and how long it may evict.
 *
 * Only the evict modules include this. The module also implements evict_turn and evict_close.
 *
 * Process: workers, housekeeper. Locks: may take CONFIG. Crash: all of it is private.
 */
#ifndef KVSTASH_MEMORY_EVICT_STATE_H
#define KVSTASH_MEMORY_EVICT_STATE_H

#include "runtime/memory/evict_policy.h"
#include "runtime/memory/evict_pool.h"

#define EVICT_PATIENCE_US 50u           /* for one shard's lock; then another shard's turn */
#define EVICT_MISSES_MAX 64u            /* looks that found nothing, one after the other */
#define EVICT_LIMIT_PART 512u           /* of the limit is kept free by the housekeeper */
#define EVICT_SURE_PART 16u             /* of what is left is shared out for a batch */
#define EVICT_BETWEEN_LOOKS (64u << 10) /* bytes evicted between two sums of all shards */
#define EVICT_OWN_STEPS 64u             /* of a command, after the turn's time is over */
#define EVICT_AHEAD_NS 1000000          /* of the housekeeper's turn */

/* Keys that go by one policy: those of a database in database-limit, or those of all others. */
struct evict_group {
    const struct evict_rule *policy; /* that the pool was filled by */
    const struct database_limit *of; /* NULL: all others */
    struct evict_pool pool;
    /* The database is surely below its limit until tx.live_grown reaches this, or the turn ends. */
    uint64_t sure_until;
    uint64_t grown_seen; /* tx.live_grown when a command last asked for room in it */
};

/* Keys that are no candidates, because a running snapshot would keep their memory. */
enum evict_spare {
    SPARE_NONE,
    SPARE_KEYS,  /* those that it has yet to save */
    SPARE_TREES, /* their whole trees: a full region needs spans, and these are not compacted */
};

struct evict {
    struct evict_group
        groups[1 + DATABASE_LIMITS_MAX]; /* all others, then as in exec_state.limits */
    unsigned ngroups;
    uint64_t limits_seen;      /* exec_state's, when the groups were made */
    bool counted;              /* this turn has seen that no shard waits for its accounts */
    struct evict_group *group; /* whose keys go now */
    enum evict_spare spare;
    int64_t uncharged_ns;  /* until then no keys go for a snapshot, because none was found */
    uint64_t victim_bytes; /* the mean size in the last transaction; 0: evict one key next */
    unsigned reclaim_shard;
    struct buf name;
    int64_t spent_ns; /* in this turn */
    int64_t prepaid;  /* bytes of room that the last command made before it ran */
    /* In a cluster: a recent count of the keys that may go in shards 0 to i, and draws from it. */
    uint64_t keys_through[SHM_SHARDS_MAX];
    unsigned shard_draws;
};

enum evict_worked {
    WORKED_ENOUGH, /* so much is free */
    WORKED_SOME,   /* the time is over */
    WORKED_OUT,    /* no key is left that may go */
};

/* Creates e->evict, and updates it after a change of parameters. False: no private memory. */
bool evict_state_open(struct engine *e);
/* How long one turn of the loop may evict, by maxmemory-eviction-tenacity. */
int64_t evict_turn_ns(const struct engine *e);
/* Has the monotonic clock reached until_ns? Also reports progress to the watchdog. */
bool evict_is_late(const struct engine *e, int64_t until_ns);

#endif
