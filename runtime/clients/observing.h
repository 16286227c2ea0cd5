/* observing.h - keeps the list of keys that one client watches or blocks on. Each key, given by
 * database and position, has an observer in its shard (shm_observe.h), and all these observers have
 * one id.
 *
 * The transaction that ends the watch or wait removes the observers, or a separate one does. If the
 * shards are busy then, the worker's regular work removes them.
 *
 * Process: workers. Locks: as each function says. Crash: the list is private and ends with its
 * worker; its observers are swept.
 */
#ifndef KVSTASH_CLIENTS_OBSERVING_H
#define KVSTASH_CLIENTS_OBSERVING_H

#include "runtime/server/engine.h"
#include "shm/index/shm_observe.h"

struct observed_key {
    uint64_t position;
    unsigned db;
};

struct observing {
    struct observing *next; /* of those to be removed */
    uint64_t id;            /* of its observers, */
    uint32_t generation;    /* and the worker that made the list: the observers end with it, */
    uint16_t slot;          /* also if the client has moved to another one (watch.h) */
    bool saved;             /* the saved session has a copy of the list */
    enum shm_observer_kind kind;
    unsigned count, room; /* room: a power of 2 */
    unsigned observed;    /* so many keys are of earlier WATCHes, and have had observers */
    uint64_t request;     /* the client's count of commands at its last WATCH */
    /* of observing_note: 2 * room numbers of keys, from 1 on, by their hash; or NULL */
    uint32_t *place;
    struct observed_key key[];
};

/* Private memory that it takes; 0 for NULL. */
static inline size_t
observing_bytes(const struct observing *o)
{
    return o ? sizeof *o + o->room * (sizeof o->key[0] + (o->place ? 2 * sizeof *o->place : 0)) : 0;
}

/* Makes room for one more key in *o, and creates the list if *o is NULL. False: no private
 * memory. */
bool observing_make_room(struct engine *e, struct observing **o, enum shm_observer_kind kind);
/* Adds a key for which there is room, unless it is in the list. All keys of the list are added so.
 * False: no private memory. */
bool observing_note(struct observing *o, const struct observed_key *k);
/* The index in `key` of the key that observing_note has just taken. */
unsigned observing_index(const struct observing *o, const struct observed_key *k);
void observing_free(struct observing *o);
/* The observer of a key; NULL: there is none. Needs its shard. */
struct shm_observer_sh *observing_find(
    const struct engine *e, const struct observing *o, const struct observed_key *k);
/* Adds one; for a key that is in the list. Needs its shard, in a transaction. False: tx->want. */
bool observing_add(struct engine *e, const struct observing *o, const struct observed_key *k,
    uint32_t state, const char *what, size_t len);

/* Adds the shards of all keys to a set. */
void observing_add_shards(
    const struct engine *e, const struct observing *o, uint64_t set[EXEC_SHARD_WORDS]);
/* Removes all observers that are left, in a transaction that holds these shards. False:
 * tx->want. */
bool observing_remove(struct engine *e, const struct observing *o);
/* Frees the list and removes its observers: now, or later if a transaction is running. */
void observing_end(struct engine *e, struct observing *o);
/* Regular work: removes the observers that could not be removed earlier. */
void observing_cron(struct engine *e);

#endif
