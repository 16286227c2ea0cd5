/* ready.h - queues the keys at which a transaction serves blocked clients, and groups their waits
 * by client.
 *
 * Keys stand in a queue, each at most once at a time. A client may wait for many of them. One pass
 * over the keys' observers groups these by client, so nobody searches the keys for each client.
 * That pass goes only as far as the client that somebody asks for: most transactions serve a few of
 * the oldest clients, and must not pay for thousands behind them.
 *
 * Process: workers, housekeeper. Locks: needs the keys' shards. Crash: private memory only.
 */
#ifndef KVSTASH_WATCH_READY_H
#define KVSTASH_WATCH_READY_H

#include "lib/base/hash_table.h"
#include "shm/index/shm_observe.h"

struct ready_key {
    uint64_t position;
    unsigned shard, db;
    uint64_t wait; /* serve only this wait of this worker; 0: serve all */
};

struct ready_client {
    struct hash_table_node node;
    /* Its observers at the keys, in the order in which its command names them. One that the
     * transaction has removed stays readable until the commit. */
    const struct shm_observer_sh **wait;
    size_t waits, room;
    bool is_sorted;
    bool has_run; /* the caller's; a further wait resets it */
};

struct ready { /* all zero: empty */
    struct hash_table keys, clients;
    struct ready_entry *first, *last, *current; /* the queue, and the key taken from it last */
    struct ready_entry *ungrouped; /* keys with observers that are not in `clients` yet */
    int64_t grouped_ns;            /* `clients` has all waits that began before this time */
};

/* Queues the key, unless it is in the queue or is the current one. False: no private memory. */
bool ready_add(struct ready *r, const struct ready_key *key);
/* Takes the oldest key from the queue; NULL: it is empty. Valid until ready_close. */
const struct ready_key *ready_next(struct ready *r);
/* Were different keys added? */
static inline bool
ready_has_several(const struct ready *r)
{
    return r->keys.count > 1;
}
/* The client of `o`, an observer that waits for one of the keys. NULL: no private memory. */
struct ready_client *ready_client_of(
    struct ready *r, const struct shm_region *region, const struct shm_observer_sh *o);
void ready_close(struct ready *r);

#endif
