/* shm_observe.h - records the clients that observe keys of a shard: they watch them, or wait for
 * them.
 *
 * There is one record for each client and key, in the key's shard. Watchers come first, so that a
 * writer need not pass the waiters, which follow in the order of their arrival. The number of
 * records lies beside the shard's lock, so a writer sees at no cost that there are none.
 *
 * Records identify keys by database and position: 64 bits of keyed hash, or 50 and the slot in a
 * cluster. So two keys might be taken for one, once in many lifetimes: an observer then learns of a
 * change to another key.
 *
 * Records are class T, under the shard's lock. The client's worker removes them. A record's
 * generation shows whether that worker lives, and a sweep removes the records of dead ones.
 */
#ifndef KVSTASH_SHM_OBSERVE_H
#define KVSTASH_SHM_OBSERVE_H

#include "shm/shm_check.h"
#include "shm/tx/shm_tx.h"

enum shm_observer_kind { SHM_OBSERVER_WATCHES, SHM_OBSERVER_WAITS };

/* In a waiter's state: its client is also woken when the key is deleted. */
#define SHM_OBSERVER_NEEDS_KEY (1u << 4)
/* In the state of a watcher: its client may still use it after its worker's death. */
#define SHM_OBSERVER_LASTS (1u << 5)

struct shm_observer_sh {
    uint64_t next, prev; /* in its chain; 0: its ends */
    uint64_t position;   /* of the key */
    uint64_t id;         /* the worker's number for the client */
    uint32_t generation; /* of the worker */
    uint16_t slot, kind; /* the worker's; enum shm_observer_kind */
    uint32_t db;
    uint32_t state;          /* what has happened to the key; clients/watch.h */
    struct shm_blob_sh what; /* the request that waits; command/wait.h */
};

/* Adds a record with these members, except for the links: a waiter after all others of its key, a
 * watcher before them. NULL: tx->want. */
struct shm_observer_sh *shm_observe_add(struct shm_tx *tx, unsigned shard,
    const struct shm_observer_sh *like, const char *what, size_t len);
bool shm_observe_remove(struct shm_tx *tx, unsigned shard, struct shm_observer_sh *o);
/* Moves the record that was just added for this position ahead of those of its key and kind that have
 * a higher rank, and returns it; NULL: tx->want. The search takes a step for each record from `near`
 * on, which is another record of the key, or NULL for the last one. */
typedef int64_t shm_observe_rank_fn(const struct shm_region *r, const struct shm_observer_sh *o);
struct shm_observer_sh *shm_observe_sort_last(struct shm_tx *tx, unsigned shard, uint64_t position,
    shm_observe_rank_fn *rank, struct shm_observer_sh *near);

/* The key's next observer after `o`, or its first one if `o` is NULL. */
struct shm_observer_sh *shm_observe_next(const struct shm_region *r, unsigned shard, unsigned db,
    uint64_t position, const struct shm_observer_sh *o);
/* The same among all observers of the shard. */
struct shm_observer_sh *shm_observe_next_of_all(
    const struct shm_region *r, unsigned shard, const struct shm_observer_sh *o);

static inline bool
shm_observe_any(const struct shm_region *r, unsigned shard)
{
    return __builtin_expect(r->locks[shard].observers != 0, 0);
}
/* How many keys of the shard clients wait for, and for how many of these some client needs the key.
 * Without the lock, these are numbers of a moment ago. A version that did not count may have left
 * observers: they do not count either. */
struct shm_awaited {
    uint32_t keys, needed;
};
static inline struct shm_awaited
shm_observe_awaited(const struct shm_region *r, unsigned shard)
{
    const volatile struct shm_shard_sh *s = &r->shards[shard];
    return shm_observe_any(r, shard) ? (struct shm_awaited){s->awaited, s->awaited_needed}
                                     : (struct shm_awaited){0};
}
/* Does the observer's worker live? */
static inline bool
shm_observe_lives(const struct shm_region *r, const struct shm_observer_sh *o)
{
    return atomic_load_explicit(&r->slots[o->slot].generation, memory_order_relaxed) ==
        o->generation;
}

/* Removes some observers whose workers are gone, in a transaction that holds the shard. A watcher
 * with SHM_OBSERVER_LASTS stays if its generation is spared[its slot] or later; NULL spares none.
 * True: there may be more. */
bool shm_observe_sweep(struct shm_tx *tx, unsigned shard, const uint32_t *spared);

/* For the region check: reaches all blocks. */
struct shm_observe_check {
    void *(*reach)(void *arg, shm_off off, size_t n, const char *what);
    bool (*ref)(void *arg, enum shm_ref kind, shm_off block, const void *what);
    void *arg;
    struct shm_check_result *result;
};
void shm_observe_check(
    const struct shm_region *r, unsigned shard, const struct shm_observe_check *k);

#endif
