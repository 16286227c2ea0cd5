/* exec_timer.h - measures the processor time of a script or a transaction (exec_offload.h).
 *
 * Elapsed time would also count the wait for a core, so a loaded machine would undo short work and
 * run it twice. Reading the processor time takes a system call, so the caller reads the cheap tick
 * counter and checks only at intervals. Short work ends before its first check.
 *
 * Process: any that runs commands. Locks: none.
 */
#ifndef KVSTASH_LONG_EXEC_TIMER_H
#define KVSTASH_LONG_EXEC_TIMER_H

#include "lib/base/ticks.h"

#define EXEC_TIMER_INTERVAL_NS 250000u

struct exec_timer {
    uint64_t ns_per_tick;   /* as in ticks.h */
    uint64_t checked_ticks; /* at the last check, or at the start */
    int64_t checked_cpu_ns; /* processor time at the last check; 0 before the first one */
    int64_t used_ns;        /* from the first check to the last one */
    int64_t longest_ns;     /* the most between two checks, or before the first one */
    bool is_decided; /* for exec_offload.c: the work has proved slow, and stays in this process */
};

static inline struct exec_timer
exec_timer_start(uint64_t ns_per_tick)
{
    return (struct exec_timer){.ns_per_tick = ns_per_tick, .checked_ticks = ticks_now(ns_per_tick)};
}

/* Is it time for the next check? */
static inline bool
exec_timer_is_due(const struct exec_timer *t, uint64_t now_ticks)
{
    return ticks_to_ns(t->ns_per_tick, now_ticks - t->checked_ticks) >= EXEC_TIMER_INTERVAL_NS;
}

/* Brings used_ns and longest_ns up to date, unless is_decided is set. */
void exec_timer_check(struct exec_timer *t);

/* The processor time that this thread has used. */
int64_t exec_timer_cpu_ns(void);

#endif
