/* watchdog.h - finds children that make no progress while they stand in the way of others.
 *
 * Who is ready to run, and has had hardly a turn on a busy machine, is not stuck: that is judged by the processor time that it used.
 * In the way is: a journal not IDLE, a lock held, a long command that keeps writers from its keys (long/long_read.h), a ticket
 * that long commands wait for (long/long_queue.h), a slot
 * taken over but not served, an epoch word that keeps memory back while there is none, the housekeeper while somebody waits for
 * memory, and the persister while the log holds records. Nobody else is judged, and nobody when the master itself was late.
 *
 * Process: master. Locks: none; reads lock words and slots. Crash: nothing is left.
 */
#ifndef KVSTASH_MASTER_WATCHDOG_H
#define KVSTASH_MASTER_WATCHDOG_H

#include "runtime/server/heritage.h"

struct watchdog_slot {
    uint64_t progress; /* what was seen at since_ns */
    uint32_t state, owner;
    uint64_t commit_wanted;
    int64_t since_ns;
    int64_t
        ran_ms; /* processor time after a quarter of the timeout without progress; -1: not yet */
};

struct watchdog {
    const struct heritage *heritage;
    unsigned slots;
    int64_t looked_ns; /* the last look */
    int64_t orphan_ns; /* since when some slot waits for an heir; 0: none does */
    struct watchdog_slot slot[SHM_SLOTS_MAX];
    uint8_t shard_state[SHM_SHARDS_MAX]; /* as logged last */
};

void watchdog_init(struct watchdog *w, const struct heritage *h, unsigned slots);
/* A child to be killed, which made no progress for timeout_ms; 0: none. Call it several times a second.
 * *state is then that child's state as ps shows it, such as 'D', or '?'. */
pid_t watchdog_look(struct watchdog *w, int64_t timeout_ms, char *state);
/* Is a child in the way that has made no progress for a quarter of the timeout? */
bool watchdog_suspects_any(const struct watchdog *w);
/* True if a slot has been waiting for an heir for so long that the standbys cannot be well. */
bool watchdog_orphan(struct watchdog *w, int64_t timeout_ms);
/* Lets the workers that are well accept for those whose loop stands still. */
void watchdog_queues(const struct watchdog *w);
/* Does a process own (or take over) a slot? */
bool watchdog_owns_slot(const struct watchdog *w, pid_t pid);
/* Logs shards that recoveries have made read-only since the last call. */
void watchdog_shards(struct watchdog *w);

#endif
