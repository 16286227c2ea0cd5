/* restoring.h - tells whether `kvstash-cli restore` is replacing the data. Other clients then get
 * -LOADING.
 *
 * Two things keep clients from the data. A connection that has begun a restore does so on this
 * server alone, until it ends; the data are still the old ones then. The mark (restore_mark.h) does
 * so wherever the data go: to replicas, to files, and to the next primary. command/cmd_restore.h
 * has the steps. A member also keeps its own clients out while its --restore-from is undecided, and
 * for the first seconds of its lease while another member's is.
 *
 * Process: any. Locks: readers need none. Crash: the mark is the transaction's; a start forgets
 * the connections.
 */
#ifndef KVSTASH_SERVER_RESTORING_H
#define KVSTASH_SERVER_RESTORING_H

#include "runtime/server/control.h"

#define RESTORING_CLIENTS                                                                          \
    32u /* the tool has one connection for each of 16 databases, and its own */
#define RESTORING_TEXT                                                                             \
    "LOADING A restore is replacing the dataset; if it was interrupted, run kvstash-cli restore "  \
    "again"
#define RESTORING_SILENCE_S 30
/* Bits that say whose --restore-from may be about to replace the data. */
#define RESTORING_OWN 1u       /* the master sets and clears it */
#define RESTORING_ANNOUNCED 2u /* any member's: a worker sets it, and either clears it */

/* The shared piece of the part `functions`, whose store holds the mark. */
struct restoring_sh {
    /* T, under CHANNELS: 1 while the store has the mark. A stale 0 is harmless, because no key
     * changes until every reader has seen the 1. */
    uint64_t marked;
    _Atomic uint32_t awaited; /* RESTORING_OWN, RESTORING_ANNOUNCED */
    _Atomic uint32_t looked;  /* C: 0 in a new page, until a worker has searched the store */
    uint64_t run;             /* under CONFIG: the number that the tool has chosen for its run */
    /* IDs of the tool's connections, 0: none. The first has begun the run. Filled under CONFIG,
     * and cleared by the worker that closes the connection. */
    _Atomic uint64_t client[RESTORING_CLIENTS];
    uint64_t receipt; /* T, under CHANNELS: the ID of the store's newest receipt; 0: it has none */
    /* The master writes this: clock_boot_ns when this member first had a lease or a primary. 0: it
     * has had neither since its start. */
    _Atomic int64_t served_ns;
    _Atomic uint64_t spent; /* likewise: its argument, once that is decided; else 0 */
    uint64_t users; /* T, under CHANNELS: 1 while the store has a list of users (user_list.h) */
    /* For each of `client`: a hash of the key that it sends in pieces; 0: none. Its worker writes
     * this before the first piece, so a reader needs the lock of the key's shard. */
    _Atomic uint64_t building[RESTORING_CLIENTS];
    /* T, under CHANNELS: the client whose run has deleted the former data. A new run stores 0. */
    uint64_t cleared_by;
    /* ---- moving.h ---- */
    /* T, under CHANNELS: the time of the store's record of a move, or MOVING_NO_TIME; 0: it has no
     * record. A stale 0 is harmless, because the tool then waits for all workers. */
    uint64_t move_ms;
    _Atomic uint64_t mover; /* the client that has sent KVSTASH MOVE BEGIN last; 0: none */
    _Atomic uint64_t mover_from_redis; /* the same client, if Redis has written its commands */
};

static inline struct restoring_sh *
restoring_shared(const struct control_sh *c)
{
    return part_shared(c, PART_functions);
}

/* May the data be incomplete? Then changes cause no events, and only the housekeeper evicts. */
static inline bool
restoring_is_marked(const struct control_sh *c)
{
    return __builtin_expect(*(const volatile uint64_t *)&restoring_shared(c)->marked != 0, 0);
}

static inline uint64_t
restoring_receipt(const struct control_sh *c)
{
    return *(const volatile uint64_t *)&restoring_shared(c)->receipt;
}

/* Has a connection begun a run? */
static inline bool
restoring_runs(const struct control_sh *c)
{
    return atomic_load_explicit(&restoring_shared(c)->client[0], memory_order_acquire) != 0;
}

/* Does this member wait for the decision on its own --restore-from? */
static inline bool
restoring_is_awaited(const struct control_sh *c)
{
    return (atomic_load(&restoring_shared(c)->awaited) & RESTORING_OWN) != 0;
}

/* Are all clients but the tool's kept from the data? Each write calls this, so it has only one
 * branch. It reads the run first, because the run's connection sets the mark before it closes. */
static inline bool
restoring_is_on(const struct control_sh *c)
{
    const struct restoring_sh *r = restoring_shared(c);
    const uint64_t client = atomic_load_explicit(&r->client[0], memory_order_acquire);
    const uint64_t marked = *(const volatile uint64_t *)&r->marked;
    return (client | marked | atomic_load_explicit(&r->awaited, memory_order_relaxed)) != 0;
}

/* For how many seconds has this member been part of a serving group? -1: it has not been yet. */
int64_t restoring_served_s(const struct control_sh *c);
/* Must the server keep its last snapshot, because a new one would have incomplete data? Not while a
 * failed save makes it refuse writes: only a save ends that, and a restore needs writes. */
bool restoring_bars_saves(const struct control_sh *c);
/* Does the client with this ID belong to the current run? */
bool restoring_admits(const struct control_sh *c, uint64_t client);
/* Has the current run deleted the former data, so that all keys are its own? */
bool restoring_has_cleared(const struct control_sh *c);
/* Notes the key that this client sends in pieces, by its position in the index. NULL: it sends none
 * any more. False: the client belongs to no run. */
bool restoring_set_building(
    const struct control_sh *c, uint64_t client, unsigned db, const uint64_t *position);
/* Is this key incomplete? Then nobody may evict it, because the next piece would create it again
 * without its beginning. Needs the lock of its shard. */
bool restoring_is_building(const struct control_sh *c, unsigned db, uint64_t position);
/* Is this client kept from the data? */
bool restoring_refuses(const struct control_sh *c, uint64_t client);
/* Is it the client that has begun the run, has it been silent for too long, and are the data whole?
 * Logs why if so; the caller closes the connection. */
bool restoring_gives_up(const struct control_sh *c, uint64_t client, double silent_s);
/* The client leaves its run, if it has one, or its connection has ended. */
void restoring_forget(const struct control_sh *c, uint64_t client);
/* The master, before it forks: no connection belongs to a run. */
void restoring_start(struct control_sh *c);
/* Logs what to do, if a start has found the mark. */
void restoring_warn(const struct control_sh *c);

#endif
