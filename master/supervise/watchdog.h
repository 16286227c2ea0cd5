/* watchdog.h - finds children that make no progress while they block others.
 *
 * A child that is runnable but hardly gets a turn on a busy machine is not stuck, so the watchdog
 * also checks the processor time that it has used. A child blocks others if it has: a journal that
 * is not IDLE, a lock, a long command that keeps writers from its keys (long/long_read.h), a ticket
 * that long commands wait for (long/long_queue.h), a slot that it has taken over but does not
 * serve, or an old epoch that holds memory back while memory is short. The housekeeper also blocks
 * others while somebody waits for memory, and the persister while the log holds records. The
 * watchdog judges no other child, and none if the master itself was late.
 *
 * Process: master. Locks: none; reads lock words and slots. Crash: nothing is left.
 */
#ifndef KVSTASH_MASTER_WATCHDOG_H
#define KVSTASH_MASTER_WATCHDOG_H

#include "runtime/server/heritage.h"

struct watchdog_slot {
    uint64_t progress; /* its value at since_ns */
    uint32_t state, owner;
    uint64_t commit_wanted;
    int64_t since_ns;
    int64_t
        ran_ms; /* processor time after a quarter of the timeout without progress; -1: not yet */
};

struct watchdog {
    const struct heritage *heritage;
    unsigned slots;
    int64_t looked_ns; /* the last check */
    int64_t steady_ns; /* since when the checks have followed each other closely */
    int64_t orphan_ns; /* since when some slot waits for a successor; 0: none does */
    struct watchdog_slot slot[SHM_SLOTS_MAX];
    uint8_t shard_state[SHM_SHARDS_MAX]; /* as logged last */
};

void watchdog_init(struct watchdog *w, const struct heritage *h, unsigned slots);
/* Returns a child to kill, which has made no progress for timeout_ms; 0: none. Call it several
 * times a second. *state is then that child's state as ps shows it, such as 'D', or '?', and
 * *still_ms the time without progress. That is a tenth of a second for a child that a signal has
 * stopped with the lock STREAM. */
pid_t watchdog_find_stuck(struct watchdog *w, int64_t timeout_ms, char *state, int64_t *still_ms);
/* Does a child block others, and has it made no progress for a quarter of the timeout? */
bool watchdog_suspects_any(const struct watchdog *w);
/* True if a slot has waited so long for a successor that the standbys must be stuck. */
bool watchdog_orphan(struct watchdog *w, int64_t timeout_ms);
/* Tells the responsive workers to accept the clients of workers whose loop has stalled. */
void watchdog_queues(const struct watchdog *w);
/* Does a process own (or take over) a slot? */
bool watchdog_owns_slot(const struct watchdog *w, pid_t pid);
/* Logs shards that recoveries have made read-only since the last call. */
void watchdog_shards(struct watchdog *w);

#endif
