/* evict_account.h - computes how many bytes a process must free for a limit, and when it must
 * measure again.
 *
 * To measure the memory in use reads a cache line of every shard, and all writers change these
 * lines. So a measurement grants a credit: the process may store that much before it measures
 * again. The credits of all workers together stay below 1/512 of the limit.
 *
 * Above the limit a write is charged instead: it has to free as much as it brings. A short request
 * may store much, as COPY does; the next write is charged for the difference.
 *
 *     if (!evict_account_covers(a, limit, stored, bytes)) {
 *         measure;
 *         if (evict_account_goal(&usage, 0) == 0)  evict_account_grant(...);
 *         else  owed = evict_account_charge(...), free memory, evict_account_carry(the rest);
 *     }
 *
 * All numbers are bytes. `stored` is a count of all that the process has stored, and never falls.
 * The module is pure: it has no clock, no random numbers and no shared memory.
 *
 * Process: any; an account is private. Locks: none.
 */
#ifndef KVSTASH_MEMORY_EVICT_ACCOUNT_H
#define KVSTASH_MEMORY_EVICT_ACCOUNT_H

#include <stdbool.h>
#include <stdint.h>

#define EVICT_LIMIT_PART 512u      /* of the limit: all credits, and what a cache keeps free */
#define EVICT_DEBT_MAX (16u << 10) /* that a write may leave to the next one */

/* One measurement. */
struct evict_usage {
    uint64_t limit;
    uint64_t used;          /* counts for the limit */
    uint64_t fragmentation; /* makes a cache evict, but refuses no write */
    uint64_t unlinked;      /* is deleted and not yet freed; not in `used` */
    unsigned writers;       /* processes with an account; at least 1 */
    bool is_cache;          /* every key can be evicted, so eviction may begin below the limit */
};

/* Starts as zeros. */
struct evict_account {
    uint64_t limit;  /* for which the rest holds */
    uint64_t stored; /* at the last grant or charge */
    uint64_t credit; /* may be stored beyond that without a measurement */
    int64_t paid;    /* accounted for beyond that; below 0: a debt */
};

/* May the process store `bytes` more without a measurement? */
static inline bool
evict_account_covers(const struct evict_account *a, uint64_t limit, uint64_t stored, uint64_t bytes)
{
    return stored - a->stored + bytes < a->credit && a->limit == limit;
}

/* How much the housekeeper keeps free. */
uint64_t evict_account_reserve(const struct evict_usage *u);
/* How much to free so that `room` bytes of the limit are left; 0: they are. */
uint64_t evict_account_goal(const struct evict_usage *u, uint64_t room);
/* The limit holds, so this cancels any debt and sets the credit. has_evicted: for this write. */
void evict_account_grant(
    struct evict_account *a, const struct evict_usage *u, uint64_t stored, bool has_evicted);
/* The limit is exceeded. Ends the credit, and returns how much a write of `bytes` has to free. */
uint64_t evict_account_charge(
    struct evict_account *a, uint64_t limit, uint64_t stored, uint64_t bytes);
/* A write still owes `owed`. True: it may run, and the next one is charged with that. */
bool evict_account_carry(struct evict_account *a, uint64_t owed);

#endif
